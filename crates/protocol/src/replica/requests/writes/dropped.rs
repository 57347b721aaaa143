//! The request numbers of dropped writes, on their way into the [swept](super::Swept) ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::replica::requests::writes::Writes;

/// The first and the last number of a range, and the client that has used them.
pub(super) type UsedRange = ((u64, u64), Arc<str>);

/// Sorts ranges by a merge sort, so that no call has to read all of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::replica::requests) struct DroppedNumbers {
    unsorted: Vec<UsedRange>,
    /// The sorted runs. A key has the lowest range and the index of a run. Its value has the rest, highest first.
    runs: BTreeMap<(UsedRange, usize), Vec<UsedRange>>,
}

impl DroppedNumbers {
    /// Adds all numbers of a record, which has no floor. Sorts them once there are `run_length`.
    pub(crate) fn add(&mut self, Writes { recent, older, .. }: Writes, run_length: usize) {
        let singles = recent.into_iter().map(|write| ((write.number, write.number), write.client));
        self.unsorted.extend(singles);
        for (client, used) in older.into_iter().flat_map(|older| older.clients) {
            let ranges = used.numbers.as_ranges().iter();
            self.unsorted.extend(ranges.map(|range| (*range, client.clone())));
        }
        if self.unsorted.len() >= run_length {
            self.end_run();
        }
    }

    fn end_run(&mut self) {
        let mut run = std::mem::take(&mut self.unsorted);
        run.sort_unstable_by(|one, other| other.cmp(one));
        if let Some(lowest) = run.pop() {
            run.shrink_to_fit();
            self.runs.insert((lowest, self.runs.len()), run);
        }
    }

    /// Removes the lowest range. No record may be added after this.
    pub(crate) fn pop_lowest(&mut self) -> Option<UsedRange> {
        self.end_run();
        let ((lowest, index), mut rest) = self.runs.pop_first()?;
        if let Some(next) = rest.pop() {
            self.runs.insert((next, index), rest);
        }
        Some(lowest)
    }

    /// Returns whether a number is among them as a range of its own, as that of each recent write is.
    pub(crate) fn has_single(&self, client: &Arc<str>, number: u64) -> bool {
        let wanted = ((number, number), client.clone());
        self.unsorted.contains(&wanted)
            || self.runs.iter().any(|((lowest, _), rest)| {
                *lowest == wanted || rest.binary_search_by(|range| wanted.cmp(range)).is_ok()
            })
    }

    pub(crate) fn len(&self) -> usize {
        self.unsorted.len() + self.runs.values().map(|rest| 1 + rest.len()).sum::<usize>()
    }
}
