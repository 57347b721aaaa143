//! Computes the execution order of a committed log, for `epaxos-tui order FILE`.
//!
//! A log is a JSON array with one object for each committed instance, in any order:
//!
//! ```json
//! {"instance": "R0.0", "seq": 1, "deps": [-1, -1, 0], "command": {"put": ["x", "1"]}}
//! ```
//!
//! `deps` has one entry per replica: the last slot of its row that the instance depends on, or -1.
//! `command` is `{"put": [KEY, VALUE]}`, `{"get": KEY}` or `{"del": KEY}`, an array of these for a
//! batch, or `"noop"`.

mod file;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt::Write;

pub use crate::tools::order::file::parse;
use epaxos_protocol::store::execution::Execution;
use epaxos_protocol::store::keys::Keys;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

/// A committed instance of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The name of the instance.
    pub instance: InstanceId,
    /// Its final attributes.
    pub attributes: Attributes,
    /// Its commands, or a no-op.
    pub payload: Payload,
}

/// The execution order of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExecutionOrder {
    /// The strongly connected components in execution order, each with its members in order.
    pub components: Vec<Vec<InstanceId>>,
    /// The blocked instances in order, each with an uncommitted instance that it waits for.
    pub blocked: Vec<(InstanceId, InstanceId)>,
}

/// Computes the execution order of a log. If the log contains an instance twice, the first one
/// counts. A parsed log has no duplicates.
pub fn order(log: &[Committed]) -> ExecutionOrder {
    let rows = |entry: &Committed| {
        let deps = entry.attributes.deps.iter().map(|id| id.replica.index());
        deps.chain([entry.instance.replica.index()]).max()
    };
    let last = log.iter().filter_map(rows).max();
    let mut execution = Execution::new(last.map_or(0, |last| last + 1));
    let mut keys = Keys::default();
    for entry in log {
        if !execution.is_committed(entry.instance) {
            let accesses = keys.accesses(&entry.payload);
            execution.commit(entry.instance, entry.attributes, accesses);
        }
    }
    let pass = execution.advance();
    let mut blocked: Vec<_> =
        pass.blocked.iter().map(|blocked| (blocked.instance, blocked.on)).collect();
    blocked.sort_unstable();
    let components = pass.components.iter().map(<[_]>::to_vec).collect();
    ExecutionOrder { components, blocked }
}

/// Formats the order as text: one instance per line, with an empty line between components.
pub fn to_text(log: &[Committed], order: &ExecutionOrder) -> String {
    let entries: BTreeMap<_, _> = log.iter().map(|entry| (entry.instance, entry)).collect();
    let mut text = String::new();
    for (index, component) in order.components.iter().enumerate() {
        if index > 0 {
            text.push('\n');
        }
        for entry in component.iter().filter_map(|instance| entries.get(instance)) {
            let Committed { instance, attributes, payload } = entry;
            writeln!(text, "{instance} {attributes} {payload}").expect("infallible");
        }
    }
    text
}

/// Formats the order as one line of JSON: an array of components, each an array of instance names.
pub fn to_json(order: &ExecutionOrder) -> String {
    let name =
        |component: &Vec<InstanceId>| component.iter().map(ToString::to_string).collect::<Vec<_>>();
    let names: Vec<_> = order.components.iter().map(name).collect();
    serde_json::to_string(&names).expect("names are plain text")
}

/// Describes the blocked instances, one per line. Returns an empty string if none is blocked.
pub fn blocked_text(order: &ExecutionOrder) -> String {
    let mut text = String::new();
    for (instance, blocker) in &order.blocked {
        writeln!(text, "{instance} waits for {blocker}, which is not committed")
            .expect("infallible");
    }
    text
}
