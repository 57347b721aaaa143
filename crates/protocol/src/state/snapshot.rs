//! The state of a replica after the installation of a snapshot, for observers. The messages that
//! carry a snapshot are in [`message`](crate::terms::message).

use serde::{Deserialize, Serialize};

use crate::terms::attributes::Dependencies;
use crate::terms::command::{Key, Value};
use crate::terms::id::InstanceId;
use crate::terms::instance::Instance;

/// The state of a replica right after it has installed a snapshot, before it executes anything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstalledState {
    /// For each row, the slots that are no longer in the log.
    pub truncated: Dependencies,
    /// The log.
    pub instances: Vec<(InstanceId, Instance)>,
    /// The keys and their values, in key order.
    pub values: Vec<(Key, Value)>,
    /// The number of instances whose effects the values contain.
    pub executed: u64,
    /// What `instances` and `values` lack, in the copy for a monitor in another process.
    #[serde(default, skip_serializing_if = "Omitted::is_nothing")]
    pub omitted: Omitted,
}

impl InstalledState {
    /// Returns the bytes of all keys and values, in the log and in the store.
    pub fn bytes(&self) -> u64 {
        let instances: u64 = self.instances.iter().map(|(_, instance)| instance.bytes()).sum();
        let values: usize = self.values.iter().map(|(key, value)| key.len() + value.len()).sum();
        instances + values as u64
    }
}

/// What a copy of a state leaves out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Omitted {
    /// The number of keys.
    pub keys: u64,
    /// The first of them. The copy has all keys before this one.
    pub first_key: Option<Key>,
    /// The number of instances.
    pub instances: u64,
}

impl Omitted {
    /// Returns whether the copy has all keys and instances.
    pub fn is_nothing(&self) -> bool {
        self.keys == 0 && self.instances == 0
    }

    /// Returns whether a key that the copy lacks may have a value.
    pub fn may_contain(&self, key: &str) -> bool {
        self.first_key.as_ref().is_some_and(|first| first.as_str() <= key)
    }
}
