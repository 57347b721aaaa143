//! The request numbers of the records that sweeps have dropped.

use std::collections::BTreeMap;

use crate::command::Key;
use crate::fnv::{OFFSET, fnv};
use crate::replica::requests::writes::{Older, Writes};
use crate::stored_writes::StoredWrites;
use crate::thresholds::Thresholds;

/// The numbers that clients may have used for keys whose records are dropped. The set only grows.
///
/// A hash of its name puts each client into one of 256 groups. A group has the limits of the older writes of one
/// key, so it fits into one message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::replica::requests) struct Swept(BTreeMap<u8, Older>);

impl Swept {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn may_contain(&self, client: &str, number: u64) -> bool {
        !self.is_empty()
            && self.0.get(&group(client)).is_some_and(|it| it.may_contain(client, number))
    }

    /// Returns the highest number in the group of a client.
    pub fn highest(&self, client: &str) -> Option<u64> {
        self.0.get(&group(client))?.highest()
    }

    /// Adds all numbers of these records, which have no floor. Their order does not matter.
    pub fn add(&mut self, records: impl Iterator<Item = Writes>, thresholds: &Thresholds) {
        let mut ranges = Vec::new();
        for Writes { recent, older, .. } in records {
            ranges.extend(recent.into_iter().map(|it| ((it.number, it.number), it.client)));
            for (client, used) in older.into_iter().flat_map(|older| older.clients) {
                ranges.extend(used.numbers.as_ranges().iter().map(|it| (*it, client.clone())));
            }
        }
        ranges.sort_unstable();
        for (range, client) in ranges {
            self.0.entry(group(&client)).or_default().insert(client, range, thresholds);
        }
        // The floor applies to all keys. One client with huge numbers must not raise it for all others.
        for group in self.0.values_mut().filter(|group| group.excess(thresholds) > 0) {
            let clients =
                group.clients.iter().map(|(name, it)| (it.numbers.highest(), name.clone()));
            let mut clients: Vec<_> = clients.collect();
            clients.sort_unstable();
            for (_, client) in clients.into_iter().take(group.excess(thresholds)) {
                group.drop_client(&client);
            }
        }
    }

    /// Returns each group as a [record of the empty key](StoredWrites::is_swept).
    pub fn to_stored(&self) -> impl Iterator<Item = StoredWrites> {
        self.0.values().map(|older| {
            let writes = Writes { older: Some(Box::new(older.clone())), ..Writes::default() };
            writes.to_stored(&Key::default())
        })
    }

    /// Takes over a result of [`Swept::to_stored`]. `None` if it is invalid.
    pub fn restore(&mut self, stored: StoredWrites) -> Option<()> {
        let group = group(&stored.older.first()?.client);
        self.0.insert(group, *Writes::from_stored(stored)?.older?);
        Some(())
    }
}

/// Returns the group of a client. Stored states depend on this function.
fn group(client: &str) -> u8 {
    fnv(OFFSET, client.as_bytes()).to_le_bytes()[0]
}
