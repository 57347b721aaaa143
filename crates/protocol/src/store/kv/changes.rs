//! The changes of a store, for [watches](crate::node::Node::watch).

use crate::terms::command::{Key, Value};

/// The new content of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The key.
    pub key: Key,
    /// The value, or `None` if the key was deleted.
    pub value: Option<Value>,
}

impl Change {
    /// Returns the bytes of the key and the value.
    pub(crate) fn size(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Value::len)
    }
}

/// Changes in the order of their execution, each with whether it belongs to the same command as the previous one.
#[derive(Debug, Default)]
pub(crate) struct ChangeLog(Vec<(Change, bool)>);

impl ChangeLog {
    /// Returns the changes of each command.
    pub(crate) fn commands(&self) -> impl Iterator<Item = impl Iterator<Item = &Change> + Clone> {
        let commands = self.0.chunk_by(|_, (_, is_same_command)| *is_same_command);
        commands.map(|changes| changes.iter().map(|(change, _)| change))
    }
}

/// Collects changes while it is on. It is no part of the state: all recorders are equal, and a copy is off.
#[derive(Debug, Default)]
pub(super) struct Recorder(pub Option<ChangeLog>);

impl Recorder {
    pub(crate) fn record(&mut self, key: &Key, value: Option<&Value>) {
        if let Some(ChangeLog(changes)) = &mut self.0 {
            changes.push((Change { key: key.clone(), value: value.cloned() }, false));
        }
    }

    /// Returns the index of the next change.
    pub(crate) fn position(&self) -> usize {
        self.0.as_ref().map_or(0, |log| log.0.len())
    }

    /// Records that one command has made the changes from the index `first` on.
    pub(crate) fn join_from(&mut self, first: usize) {
        let later = self.0.iter_mut().flat_map(|log| log.0[first..].iter_mut().skip(1));
        later.for_each(|(_, is_same_command)| *is_same_command = true);
    }
}

impl Clone for Recorder {
    fn clone(&self) -> Self {
        Self(None)
    }
}

impl PartialEq for Recorder {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Recorder {}
