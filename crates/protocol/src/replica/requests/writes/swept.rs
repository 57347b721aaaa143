//! The request numbers of the records that sweeps have dropped.
//!
//! A hash of its name puts each client into one of 256 groups. Each group has the limits of one key's sets, but drops
//! the clients with the lowest numbers.
//!
//! A sweep keeps a record that has dropped a client, since its highest number applies to all clients. Such records are
//! not bounded, but each needs more than 1,000 named clients that write one key.

use std::collections::BTreeMap;

use crate::replica::requests::writes::dropped::UsedRange;
use crate::replica::requests::writes::{Ceilings, Older, Writes};
use crate::terms::command::Key;
use crate::terms::stored_writes::StoredWrites;
use crate::util::fnv::{OFFSET, fnv};
use crate::util::thresholds::Thresholds;

/// The numbers that clients may have used for keys whose records are dropped. The set only grows.
///
/// A hash of its name puts each client into one of 256 groups. A group has the limits of the older writes of one
/// key, so it fits into one message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::replica::requests) struct Swept(BTreeMap<u8, Older>);

impl Swept {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn may_contain(&self, client: &str, number: u64) -> bool {
        !self.is_empty()
            && self.0.get(&group(client)).is_some_and(|it| it.may_contain(client, number))
    }

    /// Returns the highest number in the group of a client.
    pub(crate) fn highest(&self, client: &str) -> Option<u64> {
        self.0.get(&group(client))?.highest()
    }

    /// Adds a range. A sweep adds all its ranges in ascending order, and then trims all groups.
    pub(crate) fn insert(&mut self, (range, client): UsedRange, thresholds: &Thresholds) {
        self.0.entry(group(&client)).or_default().insert(client, range, thresholds);
    }

    /// Drops the excess clients of one group. Returns how many clients it had, or `None` if no group has too many.
    pub(crate) fn trim_one_group(&mut self, thresholds: &Thresholds) -> Option<usize> {
        let group = self.0.values_mut().find(|group| group.excess(thresholds) > 0)?;
        // The floor applies to all keys. One client with huge numbers must not raise it for all others.
        let clients = group.clients.iter().map(|(name, it)| (it.numbers.highest(), name.clone()));
        let mut clients: Vec<_> = clients.collect();
        clients.sort_unstable();
        for (_, client) in &clients[..group.excess(thresholds)] {
            group.drop_client(client);
        }
        Some(clients.len())
    }

    /// Returns bounds that cover these numbers.
    pub(crate) fn ceilings(&self) -> Ceilings {
        let mut ceilings = Ceilings::default();
        self.0.values().for_each(|group| ceilings.cover_older(group));
        ceilings
    }

    /// Returns each group as a [record of the empty key](StoredWrites::is_swept).
    pub(crate) fn to_stored(&self) -> impl Iterator<Item = StoredWrites> {
        self.0.values().map(|older| {
            let writes = Writes { older: Some(Box::new(older.clone())), ..Writes::default() };
            writes.to_stored(&Key::default())
        })
    }

    /// Takes over a result of [`Swept::to_stored`]. `None` if it is invalid.
    pub(crate) fn restore(&mut self, stored: StoredWrites) -> Option<()> {
        let group = group(&stored.older.first()?.client);
        self.0.insert(group, *Writes::from_stored(stored)?.older?);
        Some(())
    }
}

/// Returns the group of a client. Stored states depend on this function.
pub(in crate::replica::requests) fn group(client: &str) -> u8 {
    fnv(OFFSET, client.as_bytes()).to_le_bytes()[0]
}
