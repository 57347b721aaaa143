//! JSON objects whose field names may have any case. Programs in Go write `"Host"` or `"host"`, and
//! read both.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, Error, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, forward_to_deserialize_any};

use epaxos_observe::text::nearest::nearest;

/// A struct that is read from an object with field names in any case. An unknown field is an error,
/// which suggests the most similar field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnyCase<T>(pub T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for AnyCase<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(CaseInsensitive(deserializer)).map(Self)
    }
}

/// A deserializer that converts field names to the spelling of the struct.
struct CaseInsensitive<D>(D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for CaseInsensitive<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.0.deserialize_struct(name, fields, ObjectVisitor { fields, visitor })
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

struct ObjectVisitor<V> {
    fields: &'static [&'static str],
    visitor: V,
}

impl<'de, V: Visitor<'de>> Visitor<'de> for ObjectVisitor<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.visitor.expecting(f)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        self.visitor.visit_map(FieldAccess { fields: self.fields, map })
    }
}

struct FieldAccess<A> {
    fields: &'static [&'static str],
    map: A,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for FieldAccess<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        self.map.next_key_seed(FieldName { fields: self.fields, seed })
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// Reads the name of a field.
struct FieldName<K> {
    fields: &'static [&'static str],
    seed: K,
}

impl<'de, K: DeserializeSeed<'de>> DeserializeSeed<'de> for FieldName<K> {
    type Value = K::Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<K::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'de, K: DeserializeSeed<'de>> Visitor<'de> for FieldName<K> {
    type Value = K::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a field")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<K::Value, E> {
        let Some(field) = self.fields.iter().find(|field| field.eq_ignore_ascii_case(name)) else {
            return Err(unknown(name, self.fields));
        };
        let field: StrDeserializer<'_, E> = field.into_deserializer();
        self.seed.deserialize(field)
    }
}

fn unknown<E: Error>(name: &str, fields: &'static [&'static str]) -> E {
    let known = fields.iter().map(|field| (field.to_lowercase(), field));
    match nearest(&name.to_lowercase(), known, MIN_SIMILARITY) {
        Some(field) => E::custom(format!("unknown field `{name}`, did you mean `{field}`?")),
        None => E::unknown_field(name, fields),
    }
}

/// The minimum similarity of two names for a suggestion, from 0 to 1.
const MIN_SIMILARITY: f64 = 0.6;

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize, PartialEq)]
    #[serde(rename_all = "PascalCase")]
    struct Lamp {
        colour: String,
        watts: u8,
    }

    fn lamp(text: &str) -> Result<(String, u8), String> {
        let lamp: Result<AnyCase<Lamp>, _> = serde_json::from_str(text);
        lamp.map(|AnyCase(lamp)| (lamp.colour, lamp.watts)).map_err(|error| error.to_string())
    }

    #[test]
    fn field_names_may_have_any_case() {
        let red = Ok(("red".to_owned(), 9));
        for names in [["Colour", "Watts"], ["colour", "watts"], ["COLOUR", "wATTS"]] {
            let [colour, watts] = names;
            assert_eq!(lamp(&format!(r#"{{"{colour}":"red","{watts}":9}}"#)), red);
        }
    }

    #[test]
    fn errors_name_the_field_and_its_position() {
        for (text, message) in [
            (
                "{\"colour\":\"red\",\n \"color\":\"red\"}",
                "unknown field `color`, did you mean `Colour`? at line 2 column 8",
            ),
            (
                r#"{"size":"red"}"#,
                "unknown field `size`, expected `Colour` or `Watts` at line 1 column 7",
            ),
            (r#"{"watts":1,"Watts":2}"#, "duplicate field `Watts` at line 1 column 18"),
            (r#"{"watts":1}"#, "missing field `Colour` at line 1 column 11"),
            (r#"["red",9]"#, "invalid type: sequence, expected struct Lamp at line 1 column 1"),
        ] {
            assert_eq!(lamp(text).unwrap_err(), message);
        }
    }
}
