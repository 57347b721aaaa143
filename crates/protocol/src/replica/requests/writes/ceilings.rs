//! Upper bounds for the swept numbers, known before a sweep has worked them out.
//!
//! A write above its client's *ceiling* cannot be a dropped one, so it need not wait for a running sweep. A ceiling
//! covers the numbers that its client had used at the previous sweep. It also rises between sweeps, whenever a write
//! leaves the latest 100 of a key that has a watermark. One delayed write can therefore pause a replica, if its client
//! has since written a hot key 150 times. From about 250,000 clients on, the ceilings of other clients count too.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crate::replica::requests::writes::swept::group;
use crate::replica::requests::writes::{Older, Writes};
use crate::util::thresholds::{Threshold, Thresholds};

/// For each client, at least the highest of its numbers that is swept, or that the next sweep or compaction may drop.
///
/// A bound that is too high only costs time. The bounds are therefore no part of the state, and all are equal.
#[derive(Clone, Debug, Default)]
pub(in crate::replica::requests) struct Ceilings(BTreeMap<u8, GroupCeilings>);

/// The bounds of one [group] of clients.
#[derive(Clone, Debug)]
struct GroupCeilings {
    highest: u64,
    /// `None` once they are too many.
    clients: Option<BTreeMap<Arc<str>, u64>>,
}

impl Ceilings {
    fn raise(&mut self, client: &Arc<str>, number: u64) {
        let new = || GroupCeilings { highest: 0, clients: Some(BTreeMap::new()) };
        let group = self.0.entry(group(client)).or_insert_with(new);
        group.highest = group.highest.max(number);
        let Some(clients) = &mut group.clients else { return };
        if let Some(ceiling) = clients.get_mut(client) {
            *ceiling = number.max(*ceiling);
        } else if (clients.len() as u64) < Threshold::RememberedClients.default_value() {
            clients.insert(client.clone(), number);
        } else {
            group.clients = None;
        }
    }

    /// Covers the numbers of a record if it has a mark or a watermark. No other record loses any.
    pub(crate) fn cover(&mut self, writes: &Writes) {
        if writes.is_marked || writes.watermark.is_some() {
            writes.recent.iter().for_each(|write| self.raise(&write.client, write.number));
            writes.older.iter().for_each(|older| self.cover_older(older));
        }
    }

    /// Covers the write that one more would push out of the recent ones. It would thereby pass a watermark.
    pub(crate) fn cover_oldest(&mut self, writes: &Writes, thresholds: &Thresholds) {
        if writes.watermark.is_some()
            && writes.recent.len() as u64 == thresholds[Threshold::RememberedWrites]
            && let Some(oldest) = writes.recent.front()
        {
            self.raise(&oldest.client, oldest.number);
        }
    }

    pub(super) fn cover_older(&mut self, older: &Older) {
        for (client, used) in &older.clients {
            self.raise(client, used.numbers.highest().unwrap_or_default());
        }
    }

    /// Returns whether the next sweep or compaction may add this number to the swept ones.
    pub(crate) fn covers(&self, client: &str, number: u64, thresholds: &Thresholds) -> bool {
        let Some(group) = self.0.get(&group(client)) else { return false };
        match &group.clients {
            Some(clients) if clients.len() as u64 <= thresholds[Threshold::RememberedClients] => {
                clients.get(client).is_some_and(|ceiling| number <= *ceiling)
            }
            // The group may drop a client, whose highest number then applies to all.
            _ => number <= group.highest,
        }
    }

    /// Returns the bound of the whole group of a client.
    pub(crate) fn highest(&self, client: &str) -> Option<u64> {
        self.0.get(&group(client)).map(|group| group.highest)
    }
}

impl PartialEq for Ceilings {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Ceilings {}

impl Hash for Ceilings {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
