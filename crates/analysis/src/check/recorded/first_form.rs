//! Converts a line of a trace of the first release to the present form.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use epaxos_observe::text::former_names::Named;
use epaxos_protocol::store::component::neighbours;

/// The fields of a line, in order.
type LineFields = Vec<(String, Value)>;

/// The text of each proposed operation, by its request.
pub(super) type Operations = BTreeMap<String, String>;

/// Converts the fields of a line. Returns whether they lacked what only the first form lacks.
pub(super) fn convert(fields: &mut LineFields, operations: &Operations) -> bool {
    for (name, value) in fields.iter_mut() {
        let kind = match name.as_str() {
            "event" => Named::Event,
            "message" => Named::Message,
            "reason" => Named::Reason,
            "rule" => Named::Rule,
            _ => {
                rename(name, Named::Field);
                continue;
            }
        };
        if let Value::String(word) = value {
            rename(word, kind);
        }
    }
    let added = missing_in_report(fields).or_else(|| missing_in_execution(fields));
    let Some(added) = added.or_else(|| missing_in_reply(fields, operations)) else { return false };
    for (name, value) in added {
        fields.retain(|(own, _)| own != name);
        fields.push((name.to_owned(), value));
    }
    true
}

fn rename(word: &mut String, kind: Named) {
    if let Some((_, present)) = kind.renamed().find(|(former, _)| former == word) {
        present.clone_into(word);
    }
}

fn field<'a>(fields: &'a LineFields, name: &str) -> Option<&'a Value> {
    fields.iter().find(|(own, _)| own == name).map(|(_, value)| value)
}

/// Returns these fields if the line has none of them.
fn unless_present<const N: usize>(
    fields: &LineFields,
    added: [(&'static str, Value); N],
) -> Option<Vec<(&'static str, Value)>> {
    added.iter().all(|(name, _)| field(fields, name).is_none()).then(|| added.into())
}

/// A progress report named only the executed prefixes.
fn missing_in_report(fields: &LineFields) -> Option<Vec<(&'static str, Value)>> {
    let executed = field(fields, "executed")?;
    let none = json!(vec![-1; executed.as_array()?.len()]);
    let added = [("decided", executed.clone()), ("truncated", none), ("catching_up", json!(false))];
    unless_present(fields, added)
}

/// An execution named all members of its component.
fn missing_in_execution(fields: &LineFields) -> Option<Vec<(&'static str, Value)>> {
    let (members, instance) = (field(fields, "component")?.as_array()?, field(fields, "instance")?);
    let (size, place) = (members.len(), members.iter().position(|member| member == instance)?);
    let added = [("component_size", json!(size)), ("component_place", json!(place))];
    let mut added = unless_present(fields, added)?;
    added.push(("component", json!(members[neighbours(place, size)])));
    Some(added)
}

/// A reply named only its request.
fn missing_in_reply(
    fields: &LineFields,
    operations: &Operations,
) -> Option<Vec<(&'static str, Value)>> {
    field(fields, "event").filter(|event| *event == "reply")?;
    let operation = operations.get(field(fields, "request")?.as_str()?)?;
    unless_present(fields, [("command", json!(operation))])
}
