//! The conflicts among the visible entries. Logs may differ in the order of all others, so the eye needs
//! help to find the order that they share.

use std::collections::{BTreeMap, BTreeSet};

use crate::context::Context;
use crate::context::checks::PropertyStatus;
use epaxos_core::check::Property;
use epaxos_core::observe::interference::AccessedKeys;
use epaxos_core::observe::view::{InstanceView, View};
use epaxos_protocol::command::{Key, Payload};
use epaxos_protocol::id::InstanceId;
use epaxos_protocol::instance::Phase;

/// Marks an entry that interferes with the selected instance.
pub(super) const MARK: &str = "•";

/// The conflicts in a frame.
#[derive(Default)]
pub(super) struct Conflicts<'a> {
    /// The keys that several instances access, and at least one writes.
    contended: BTreeSet<&'a Key>,
    /// The instances that interfere with the selected one.
    marked: BTreeSet<InstanceId>,
    /// Whether a log shows the selected instance or a marked one as waiting, and so not at its place.
    has_waiting: bool,
}

impl<'a> Conflicts<'a> {
    /// Finds the conflicts among entries.
    pub fn among(entries: &[(InstanceId, &'a InstanceView)], cx: &Context) -> Self {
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
        let own = cx.view.best_known(selected).map(|it| &it.payload);
        if let Some(own) = own.or(distinct.get(&selected).copied()).map(AccessedKeys::of) {
            let others = distinct.iter().filter(|(id, _)| **id != selected);
            let others = others.filter(|(_, payload)| own.interference(payload).is_some());
            conflicts.marked = others.map(|(id, _)| *id).collect();
        }
        conflicts.has_waiting = entries.iter().any(|(id, known)| {
            known.phase != Phase::Executed && (*id == selected || conflicts.marked.contains(id))
        });
        conflicts
    }

    /// Whether an entry interferes with the selected instance. It may be a no-op in only some logs.
    pub fn is_marked(&self, id: InstanceId, known: &InstanceView) -> bool {
        known.payload != Payload::Noop && self.marked.contains(&id)
    }

    /// Whether an entry has a key for which several visible instances contend.
    pub fn is_contended(&self, known: &InstanceView) -> bool {
        known.payload.accesses().take(KEYS_MAX).any(|(key, _)| self.contended.contains(key))
    }

    /// Whether all replicas have executed the selected instance and the marked ones in one order. Two
    /// marked ones need not interfere with each other, and may then differ.
    fn has_one_order(&self, selected: InstanceId, view: &View) -> bool {
        let ids = || self.marked.iter().copied().chain([selected]);
        view.replicas.iter().all(|one| {
            let mut own: Vec<_> =
                ids().filter_map(|id| Some((one.instance(id)?.order?, id))).collect();
            own.sort_unstable();
            let mut same =
                view.replicas.iter().filter(|it| it.membership.number() == one.membership.number());
            same.all(|other| {
                own.iter().filter_map(|(_, id)| other.instance(*id)?.order).is_sorted()
            })
        })
    }

    /// Explains the marks, or else the colour of contended keys. None if the logs show no conflict.
    pub fn remark(&self, cx: &Context) -> Option<String> {
        let is_sound = cx.checks.status(Property::Order) != PropertyStatus::Broken;
        match cx.selection.instance.filter(|_| !self.marked.is_empty()) {
            Some(id) if !self.has_waiting && self.has_one_order(id, &cx.view) => {
                Some(format!("{MARK} interferes with {id}: same order in every log"))
            }
            Some(id) => {
                Some(format!("{MARK} interferes with {id}; executed in order, then waiting"))
            }
            None => (is_sound && !self.contended.is_empty())
                .then(|| "bold: contended key, whose writes execute in one order".to_owned()),
        }
    }
}

/// The number of keys of a batch that count as contended. A batch can have thousands.
const KEYS_MAX: usize = 16;
