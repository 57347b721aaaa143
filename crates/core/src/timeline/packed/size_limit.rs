//! How much the states and messages of one recording may unpack to.
//!
//! A few compressed bytes can stand for millions of elements, each of which takes far more memory than its byte.
//! A token is compressed twice. The limits therefore follow the length of what the user has passed.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

/// The bytes and the elements that are left.
#[derive(Debug)]
pub(in crate::timeline) struct Allowance {
    pub(super) bytes: usize,
    pub(super) elements: usize,
    pub is_exceeded: bool,
}

impl Allowance {
    /// Returns the allowance of a file or a token with so many characters. One layer of deflate cannot exceed
    /// its bytes. Real states have fewer than ten elements for each character.
    pub(crate) fn of(length: usize) -> Self {
        let scaled = |base: usize, factor| base.saturating_add(length.saturating_mul(factor));
        Self { bytes: scaled(32 << 20, 800), elements: scaled(500_000, 32), is_exceeded: false }
    }

    pub(super) fn take_elements(&mut self, count: usize) -> Result<(), &'static str> {
        self.is_exceeded |= count > self.elements;
        self.elements = self.elements.checked_sub(count).ok_or("it has too many elements")?;
        Ok(())
    }
}

/// Takes one element for each value in MessagePack, and allocates nothing.
impl<'de> DeserializeSeed<'de> for &mut Allowance {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.take_elements(1).map_err(D::Error::custom)?;
        deserializer.deserialize_any(self)
    }
}

macro_rules! accept {
    ($($method:ident($($type:ty)?)),*) => {
        $(fn $method<E: Error>(self $(, _: $type)?) -> Result<(), E> {
            Ok(())
        })*
    };
}

impl<'de> Visitor<'de> for &mut Allowance {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    accept!(visit_unit(), visit_bool(bool), visit_i64(i64), visit_u64(u64), visit_f64(f64));
    accept!(visit_str(&str), visit_bytes(&[u8]));

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while entries.next_key_seed(&mut *self)?.is_some() {
            entries.next_value_seed(&mut *self)?;
        }
        Ok(())
    }
}
