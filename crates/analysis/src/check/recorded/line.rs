//! One line of a trace, validated against the [schema](epaxos_observe::text::schema).

use std::fmt;
use std::str::FromStr;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value;
use serde_json::error::Category;

use crate::check::recorded::error::NotATrace;
use crate::check::recorded::first_form::{self, Operations};
use crate::check::recorded::notation::request;
use epaxos_observe::text::json_error::name_comment;
use epaxos_observe::text::nearest::nearest;
use epaxos_observe::text::schema::{
    EVENTS, EventSchema, Field, FieldType, NameKind, Presence, Vocabulary,
};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId, ReplicaId};

/// A line that has exactly the fields of its event, with valid values.
#[derive(Debug)]
pub struct Line {
    schema: &'static EventSchema,
    fields: Fields,
    /// Whether the line shows that the first release has written the trace.
    pub(super) is_first_form: bool,
}

/// The fields of an object, in order.
#[derive(Debug)]
struct Fields {
    all: Vec<(String, Value)>,
    /// The first field name that occurs twice.
    repeated: Option<String>,
}

impl Fields {
    fn get(&self, name: &str) -> Option<&Value> {
        self.all.iter().find(|(own, _)| own == name).map(|(_, value)| value)
    }
}

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(FieldsVisitor)
    }
}

struct FieldsVisitor;

impl<'de> Visitor<'de> for FieldsVisitor {
    type Value = Fields;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Fields, A::Error> {
        let mut fields = Fields { all: Vec::new(), repeated: None };
        while let Some((name, value)) = map.next_entry::<String, Value>()? {
            // No event has so many fields, and each search reads all earlier ones.
            if fields.repeated.is_none() && fields.all.len() < 100 && fields.get(&name).is_some() {
                fields.repeated = Some(name.clone());
            }
            fields.all.push((name, value));
        }
        Ok(fields)
    }
}

impl Line {
    /// Parses a line. The error names the event and the field.
    pub fn read(text: &[u8]) -> Result<Self, NotATrace> {
        Self::read_after(text, &Operations::new())
    }

    /// Like [`Line::read`]. `proposed` completes a reply of the first form.
    pub(super) fn read_after(text: &[u8], proposed: &Operations) -> Result<Self, NotATrace> {
        let mut fields: Fields =
            serde_json::from_slice(text).map_err(|error| not_json(&name_comment(error, text)))?;
        let is_first_form = first_form::convert(&mut fields.all, proposed);
        let event = fields.get("event").ok_or_else(|| wrong("the field \"event\" is missing"))?;
        let event = event.as_str().ok_or_else(|| wrong("\"event\" must be a text"))?;
        let Some(schema) = EventSchema::of(event) else {
            let near = suggestion(event, EVENTS.iter().map(|schema| schema.event));
            return Err(wrong(format!("event \"{event}\" is unknown{near}")));
        };
        check(schema, &fields).map_err(|why| wrong(format!("\"{event}\": {why}")))?;
        Ok(Self { schema, fields, is_first_form })
    }

    /// Returns the name of the event.
    pub fn event(&self) -> &'static str {
        self.schema.event
    }

    /// Returns the fields of a type, with their names.
    pub(super) fn of_type(&self, holds: FieldType) -> impl Iterator<Item = (&'static str, &Value)> {
        let fields = self.schema.fields().filter(move |field| field.holds == holds);
        fields.filter_map(|field| Some((field.name, self.fields.get(field.name)?)))
    }

    /// Returns the value of a field.
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.fields.get(name)
    }

    fn required<'a, T>(
        &'a self,
        name: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<T, NotATrace> {
        let value = self.get(name).and_then(read);
        value.ok_or_else(|| self.wrong(&format!("the field \"{name}\" is missing")))
    }

    /// Returns the text in a field.
    pub(super) fn text(&self, name: &str) -> Result<&str, NotATrace> {
        self.required(name, Value::as_str)
    }

    /// Returns the number in a field.
    pub(super) fn number(&self, name: &str) -> Result<u64, NotATrace> {
        self.required(name, Value::as_u64)
    }

    /// Returns the id in a field, such as that of a replica or an instance.
    pub(super) fn named<T: FromStr>(&self, name: &str) -> Result<T, NotATrace> {
        self.required(name, |value| value.as_str()?.parse().ok())
    }

    /// Returns the texts in an array field.
    pub(super) fn texts(&self, name: &str) -> Result<Vec<&str>, NotATrace> {
        self.required(name, |value| value.as_array()?.iter().map(Value::as_str).collect())
    }

    /// Returns the booleans in an array field.
    pub(super) fn booleans(&self, name: &str) -> Result<Vec<bool>, NotATrace> {
        self.required(name, |value| value.as_array()?.iter().map(Value::as_bool).collect())
    }

    /// Returns the slots in an array field: the last slot of each row.
    pub(super) fn slots(&self, name: &str) -> Result<Dependencies, NotATrace> {
        self.required(name, slots)
    }

    /// Returns an error for this line.
    pub(super) fn wrong(&self, why: &str) -> NotATrace {
        wrong(format!("\"{}\": {why}", self.event()))
    }
}

fn slots(value: &Value) -> Option<Dependencies> {
    let slots: Option<Vec<i64>> = value.as_array()?.iter().map(Value::as_i64).collect();
    Dependencies::from_vector(&slots?)
}

fn wrong(why: impl Into<String>) -> NotATrace {
    NotATrace::Wrong(why.into())
}

/// Converts a JSON error. The parser sees only this line, so its line number is removed.
fn not_json(error: &serde_json::Error) -> NotATrace {
    let text = error.to_string();
    let reason = text.split(" at line ").next().unwrap_or_default();
    let reason = format!("{reason}, at column {}", error.column());
    match error.classify() {
        Category::Eof => NotATrace::CutOff(reason),
        _ => NotATrace::Wrong(reason),
    }
}

/// Checks that an object has exactly the fields of an event.
fn check(schema: &EventSchema, fields: &Fields) -> Result<(), String> {
    if let Some(name) = &fields.repeated {
        return Err(format!("the field \"{name}\" occurs twice"));
    }
    let is_known = |name: &str| schema.fields().any(|field| field.name == name);
    if let Some((name, _)) = fields.all.iter().find(|(name, _)| !is_known(name)) {
        let missing = schema.fields().filter(|field| fields.get(field.name).is_none());
        let near = suggestion(name, missing.map(|field| field.name));
        return Err(format!("the field \"{name}\" is unknown{near}"));
    }
    for Field { name, holds, present } in schema.fields() {
        let is_due = present.holds(|other| fields.get(other)?.as_str());
        match fields.get(name) {
            Some(value) if is_due || *present == Presence::NonZero => {
                check_type(name, *holds, value)?;
            }
            None if !is_due => {}
            None => return Err(format!("the field \"{name}\" is missing")),
            Some(_) => {
                return Err(format!(
                    "the field \"{name}\" is not allowed: it is present {present}"
                ));
            }
        }
    }
    Ok(())
}

fn check_type(name: &str, holds: FieldType, value: &Value) -> Result<(), String> {
    let all = |is: fn(&Value) -> bool| value.as_array().is_some_and(|all| all.iter().all(is));
    let fits = match holds {
        FieldType::Number => value.is_u64(),
        FieldType::NumberOrNull => value.is_u64() || value.is_null(),
        FieldType::Boolean => value.is_boolean(),
        FieldType::Text => value.is_string(),
        FieldType::Slots => slots(value).is_some(),
        FieldType::Texts => all(Value::is_string),
        FieldType::Booleans => all(Value::is_boolean),
        FieldType::Word(vocabulary) => match value.as_str() {
            Some(word) => return check_word(name, vocabulary, word),
            None => false,
        },
        FieldType::NameOrNull(_) if value.is_null() => true,
        FieldType::Name(of) | FieldType::NameOrNull(of) => match value.as_str() {
            Some(text) => return check_name(name, of, text),
            None => false,
        },
        FieldType::Names(of) if all(Value::is_string) => {
            let mut texts = value.as_array().into_iter().flatten().filter_map(Value::as_str);
            return texts.try_for_each(|text| check_name(name, of, text));
        }
        FieldType::Names(_) => false,
    };
    if fits {
        return Ok(());
    }
    Err(format!("\"{name}\" must be {} {holds}, not {}", article(holds), short(value)))
}

fn article(holds: FieldType) -> &'static str {
    match holds {
        FieldType::Slots | FieldType::Names(_) | FieldType::Texts | FieldType::Booleans => "an",
        _ => "a",
    }
}

/// Returns a value as JSON, truncated after [`SHORT`] characters.
fn short(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(SHORT) {
        None => text,
        Some((end, _)) => format!("{}…", &text[..end]),
    }
}

/// The maximum number of characters of a value that an error message shows.
const SHORT: usize = 40;

fn check_word(name: &str, vocabulary: Vocabulary, word: &str) -> Result<(), String> {
    let words = vocabulary.words();
    if words.contains(&word) {
        return Ok(());
    }
    let near = suggestion(word, words.iter().copied());
    let near = if near.is_empty() { format!("; it is one of {}", words.join(", ")) } else { near };
    Err(format!("\"{name}\" cannot be \"{word}\"{near}"))
}

fn check_name(name: &str, of: NameKind, text: &str) -> Result<(), String> {
    fn read<T: FromStr<Err: fmt::Display>>(text: &str) -> Result<(), String> {
        text.parse::<T>().map(drop).map_err(|error| error.to_string())
    }
    let read = match of {
        NameKind::Replica => read::<ReplicaId>(text),
        NameKind::Instance => read::<InstanceId>(text),
        NameKind::Ballot => read::<Ballot>(text),
        NameKind::Message => read::<MessageId>(text),
        NameKind::Request => {
            let request: Option<RequestId> = request(text);
            request.map(drop).ok_or_else(|| format!("\"{text}\" is not a request, such as alice#7"))
        }
    };
    read.map_err(|why| format!("in \"{name}\", {why}"))
}

/// Returns a question that suggests the most similar known word, or an empty text if none is
/// similar.
fn suggestion<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> String {
    match nearest(word, known.map(|name| (name, name)), NEAR) {
        Some(known) => format!(" (did you mean \"{known}\"?)"),
        None => String::new(),
    }
}

/// The minimum similarity of a suggestion, from 0 to 1.
const NEAR: f64 = 0.6;
