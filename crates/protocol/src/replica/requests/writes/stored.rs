//! Converts the record of the writes of a key to its stored form, and back.

use std::collections::{BTreeMap, VecDeque};

use crate::replica::requests::numbers::Numbers;
use crate::replica::requests::writes::{Older, UsedNumbers, Watermark, Write, Writes};
use crate::state::validity::COUNT_MAX;
use crate::terms::command::Key;
use crate::terms::stored_writes::{ClientNumbers, RecentWrite, StoredWrites};

impl StoredWrites {
    /// Returns whether this is a possible record: no two clients have the same age, and no ranges
    /// overlap.
    pub fn is_valid(&self) -> bool {
        Writes::from_stored(self.clone()).is_some()
    }
}

impl Writes {
    /// Returns the record of `key` in its stored form.
    pub(in crate::replica::requests) fn to_stored(&self, key: &Key) -> StoredWrites {
        let recent =
            self.recent.iter().map(|Write { client, number, digest, result }| RecentWrite {
                client: client.clone(),
                number: *number,
                digest: *digest,
                result: result.clone(),
            });
        let mut recent: Vec<_> = recent.collect();
        recent.extend(recent.last().filter(|_| self.is_marked).cloned());
        if let Some(watermark) = &self.watermark {
            recent.insert(watermark.writes, RecentWrite::watermark(watermark.generation));
        }
        let Some(older) = &self.older else {
            return StoredWrites { key: key.clone(), recent, ..StoredWrites::default() };
        };
        let clients = older.clients.iter().map(|(client, used)| ClientNumbers {
            client: client.clone(),
            ranges: used.numbers.as_ranges().to_vec(),
            since: used.since,
        });
        StoredWrites {
            key: key.clone(),
            recent,
            older: clients.collect(),
            count: older.count,
            floor: older.floor,
        }
    }

    /// Returns the record with this stored form. `None` if the form is invalid: two clients have
    /// the same age, or ranges overlap.
    pub(in crate::replica::requests) fn from_stored(stored: StoredWrites) -> Option<Self> {
        let StoredWrites { key: _, mut recent, older, count, floor } = stored;
        let position = recent.iter().position(RecentWrite::is_watermark);
        let watermark = position
            .map(|writes| Box::new(Watermark { writes, generation: recent.remove(writes).number }));
        let has_mark = matches!(&recent[..], [.., one, other] if one == other);
        recent.truncate(recent.len() - usize::from(has_mark));
        if position > Some(recent.len()) || recent.iter().any(RecentWrite::is_watermark) {
            return None;
        }
        let is_marked = has_mark || recent.is_empty();
        let recent = recent.into_iter();
        let recent = recent.map(|RecentWrite { client, number, digest, result }| Write {
            client,
            number,
            digest,
            result,
        });
        let recent: VecDeque<_> = recent.collect();
        let recent_memory = recent.iter().map(Write::memory).sum();
        if count > COUNT_MAX {
            return None;
        }
        if count == 0 {
            let record = Self { recent, older: None, is_marked, recent_memory, watermark };
            return (older.is_empty() && floor.is_none()).then_some(record);
        }
        let (mut clients, mut by_age, mut ranges) = (BTreeMap::new(), BTreeMap::new(), 0);
        for ClientNumbers { client, ranges: used, since } in older {
            let numbers = Numbers::from_ranges(used)?;
            ranges += numbers.ranges();
            if by_age.insert(since, client.clone()).is_some() || since > count {
                return None;
            }
            clients.insert(client, UsedNumbers { numbers, since });
        }
        let name_bytes = clients.keys().map(|name| name.len()).sum();
        let older = Older { clients, by_age, count, ranges, name_bytes, floor };
        Some(Self { recent, older: Some(Box::new(older)), is_marked, recent_memory, watermark })
    }
}
