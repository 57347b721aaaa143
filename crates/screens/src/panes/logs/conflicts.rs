//! The conflicts among the visible entries. Logs may differ in the order of all others, so the eye needs
//! help to find the order that they share.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::context::Context;
use epaxos_observe::view::InstanceView;
use epaxos_observe::view::interference::AccessedKeys;
use epaxos_protocol::terms::command::{Key, Payload};
use epaxos_protocol::terms::id::InstanceId;

/// Marks an entry that interferes with the selected instance.
pub(super) const MARK: &str = "•";

/// The conflicts in a frame.
#[derive(Default)]
pub(super) struct Conflicts<'a> {
    /// The keys that several instances access, and at least one writes.
    contended: BTreeSet<&'a Key>,
    /// The instances that interfere with the selected one.
    marked: BTreeSet<InstanceId>,
}

impl<'a> Conflicts<'a> {
    /// Finds the conflicts among entries.
    pub(crate) fn among(entries: &[(InstanceId, &'a InstanceView)], cx: &Context) -> Self {
        let with_commands = entries.iter().filter(|(_, it)| it.payload != Payload::Noop);
        let distinct: BTreeMap<_, _> = with_commands.map(|(id, it)| (*id, &it.payload)).collect();
        // For each key: its first instance, whether another one has it too, and whether any writes it.
        let mut keys: BTreeMap<&Key, (InstanceId, bool, bool)> = BTreeMap::new();
        for (id, payload) in &distinct {
            for (key, is_write) in payload.accesses().take(KEYS_MAX) {
                let (first, is_shared, is_written) = keys.entry(key).or_insert((*id, false, false));
                *is_shared |= first != id;
                *is_written |= is_write;
            }
        }
        keys.retain(|_, (_, is_shared, is_written)| *is_shared && *is_written);
        let mut conflicts = Self { contended: keys.into_keys().collect(), ..Self::default() };
        let Some(selected) = cx.selection.instance else { return conflicts };
        let own = cx.view().best_known(selected).map(|it| &it.payload);
        if let Some(own) = own.or(distinct.get(&selected).copied()).map(AccessedKeys::of) {
            let others = distinct.iter().filter(|(id, _)| **id != selected);
            let others = others.filter(|(_, payload)| own.interference(payload).is_some());
            conflicts.marked = others.map(|(id, _)| *id).collect();
        }
        conflicts
    }

    /// Whether an entry interferes with the selected instance. It may be a no-op in only some logs.
    pub(crate) fn is_marked(&self, id: InstanceId, known: &InstanceView) -> bool {
        known.payload != Payload::Noop && self.marked.contains(&id)
    }

    /// Whether an entry has a key for which several visible instances contend.
    pub(crate) fn is_contended(&self, known: &InstanceView) -> bool {
        known.payload.accesses().take(KEYS_MAX).any(|(key, _)| self.contended.contains(key))
    }
}

/// The number of keys of a batch that count as contended. A batch can have thousands.
const KEYS_MAX: usize = 16;
