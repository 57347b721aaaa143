//! When a replica asks for a decision that blocks its execution.

use std::collections::BTreeMap;

use crate::image::{AskImage, RunningImage};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::time::Time;

/// The next request for each row. Only the first undecided slot of a row blocks an execution.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Asks {
    rows: BTreeMap<ReplicaId, Ask>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Ask {
    slot: u64,
    /// The first step from this time on sends the request.
    due: Time,
    /// The number of earlier requests for the slot.
    tries: u32,
}

impl Asks {
    /// Plans the first request for an instance, unless one is planned.
    pub(crate) fn plan(&mut self, id: InstanceId, due: Time) {
        if self.get_mut(id).is_none() {
            self.rows.insert(id.replica, Ask { slot: id.slot, due, tries: 0 });
        }
    }

    /// Moves the request for an instance to another time, if one is planned.
    pub(crate) fn postpone(&mut self, id: InstanceId, due: Time) {
        if let Some(ask) = self.get_mut(id) {
            ask.due = due;
        }
    }

    /// Counts a request for an instance.
    pub(crate) fn count(&mut self, id: InstanceId) {
        if let Some(ask) = self.get_mut(id) {
            ask.tries = ask.tries.saturating_add(1);
        }
    }

    /// Forgets an instance that no longer blocks.
    pub(crate) fn forget(&mut self, id: InstanceId) {
        if self.get_mut(id).is_some() {
            self.rows.remove(&id.replica);
        }
    }

    /// Returns an instance whose request is due, and the number of earlier requests.
    pub(crate) fn next_due(&self, now: Time) -> Option<(InstanceId, u32)> {
        let (row, ask) = self.rows.iter().find(|(_, ask)| ask.due <= now)?;
        Some((InstanceId::new(*row, ask.slot), ask.tries))
    }

    fn get_mut(&mut self, id: InstanceId) -> Option<&mut Ask> {
        self.rows.get_mut(&id.replica).filter(|ask| ask.slot == id.slot)
    }

    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        for (row, &Ask { slot, due, tries }) in &self.rows {
            image.asks.push(AskImage { instance: InstanceId::new(*row, slot), due, tries });
        }
    }

    pub(crate) fn restore(&mut self, image: &RunningImage) {
        for &AskImage { instance, due, tries } in &image.asks {
            self.rows.insert(instance.replica, Ask { slot: instance.slot, due, tries });
        }
    }
}
