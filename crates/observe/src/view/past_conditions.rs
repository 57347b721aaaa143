//! The network conditions at earlier log entries.

use std::collections::VecDeque;
use std::ops::Range;

use crate::causality::EntryId;
use crate::network::conditions::NetworkConditions;

/// The network conditions that applied before each of the latest changes.
#[derive(Clone, Debug, Default)]
pub(crate) struct PastConditions {
    /// The replaced conditions, the oldest first, each with the first entry to which they no longer
    /// applied.
    replaced: VecDeque<(EntryId, NetworkConditions)>,
    /// The first entry whose conditions are known.
    known_from: EntryId,
}

impl PastConditions {
    /// Records that `conditions` do not apply to the entry `until` and later ones.
    pub(crate) fn replace(&mut self, conditions: NetworkConditions, until: EntryId) {
        let since = self.replaced.back().map_or(self.known_from, |(until, _)| *until);
        if since == until {
            // No entry has these conditions.
            return;
        }
        self.replaced.push_back((until, conditions));
        if self.replaced.len() > CHANGES_MAX
            && let Some((until, _)) = self.replaced.pop_front()
        {
            self.known_from = until;
        }
    }

    /// Returns the entries of a period from which other conditions applied.
    pub(crate) fn changes_in(&self, period: &Range<EntryId>) -> impl Iterator<Item = EntryId> {
        let [first, end] = [period.start, period.end]
            .map(|entry| self.replaced.partition_point(|(until, _)| *until < entry));
        self.replaced.range(first..end.max(first)).map(|(until, _)| *until)
    }

    /// Returns the conditions at an entry, if they have changed since. `present` are the conditions
    /// after the last change. Returns `None` if the change is too long ago.
    pub(crate) fn at<'a>(
        &'a self,
        entry: EntryId,
        present: &'a NetworkConditions,
    ) -> Option<&'a NetworkConditions> {
        let index = self.replaced.partition_point(|(until, _)| *until <= entry);
        let past = self.replaced.get(index).map(|(_, conditions)| conditions);
        (entry >= self.known_from).then_some(past.unwrap_or(present))
    }
}

/// How many changes are kept. Conditions can contain hundreds of rules.
const CHANGES_MAX: usize = 1_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_entry_has_the_conditions_of_its_time() {
        let seeded = |seed| NetworkConditions { seed, ..NetworkConditions::default() };
        let mut past = PastConditions::default();
        let present = seeded(9);
        assert_eq!(past.at(0, &present), Some(&present));
        past.replace(seeded(0), 3);
        // Two changes without an entry between them.
        past.replace(seeded(1), 3);
        past.replace(seeded(2), 5);
        let seeds = (0..7).map(|entry| past.at(entry, &present).map(|conditions| conditions.seed));
        assert!(seeds.eq([0, 0, 0, 2, 2, 9, 9].map(Some)));
    }

    #[test]
    fn old_changes_are_forgotten() {
        let mut past = PastConditions::default();
        let present = NetworkConditions::default();
        for until in 1..=CHANGES_MAX as u64 + 2 {
            past.replace(NetworkConditions { seed: until, ..present.clone() }, until);
        }
        assert_eq!((past.replaced.len(), past.at(1, &present)), (CHANGES_MAX, None));
        assert_eq!(past.at(2, &present).map(|conditions| conditions.seed), Some(3));
    }
}
