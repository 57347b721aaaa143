//! A set of numbers, stored as ranges.

/// Ranges of numbers in ascending order, with at least one missing number between two of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Numbers(Vec<(u64, u64)>);

impl Numbers {
    /// Returns the set of all numbers up to `last`, inclusive.
    pub(super) fn up_to(last: u64) -> Self {
        Self(vec![(0, last)])
    }

    /// Returns the set with these ranges, or `None` if they are not what [`Numbers::as_ranges`]
    /// returns.
    pub(super) fn from_ranges(ranges: Vec<(u64, u64)>) -> Option<Self> {
        let ordered = ranges.iter().all(|(first, last)| first <= last);
        let separate = ranges.windows(2).all(|pair| pair[0].1.saturating_add(1) < pair[1].0);
        (ordered && separate && !ranges.is_empty()).then_some(Self(ranges))
    }

    /// Returns the first and the last number of each range, in ascending order.
    pub(super) fn as_ranges(&self) -> &[(u64, u64)] {
        &self.0
    }

    /// Returns the number of ranges.
    pub(super) fn ranges(&self) -> usize {
        self.0.len()
    }

    /// Returns the highest number.
    pub(super) fn highest(&self) -> Option<u64> {
        self.0.last().map(|(_, last)| *last)
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        self.0.get(self.at(number)).is_some_and(|(first, _)| *first <= number)
    }

    /// Adds the numbers from `first` to `last`, inclusive.
    pub(super) fn insert_range(&mut self, first: u64, last: u64) {
        // The ranges from `start` to `end` overlap or touch the new one.
        let start = self.at(first.saturating_sub(1));
        let end = self.0.partition_point(|(other, _)| *other <= last.saturating_add(1));
        if start == end {
            return self.0.insert(start, (first, last));
        }
        self.0[start] = (first.min(self.0[start].0), last.max(self.0[end - 1].1));
        self.0.drain(start + 1..end);
    }

    /// Merges the lowest two ranges, which adds the numbers between them. Does nothing if there is
    /// only one range.
    pub(super) fn close_lowest_gap(&mut self) {
        if self.0.len() > 1 {
            let (first, _) = self.0.remove(0);
            self.0[0].0 = first;
        }
    }

    /// Returns the index of the first range that ends at or above `number`.
    fn at(&self, number: u64) -> usize {
        self.0.partition_point(|(_, last)| *last < number)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    impl Numbers {
        fn insert(&mut self, number: u64) {
            self.insert_range(number, number);
        }
    }

    proptest! {
        #[test]
        fn a_range_adds_each_of_its_numbers(
            ranges in proptest::collection::vec((0..60_u64, 0..9_u64), 0..12),
        ) {
            let (mut at_once, mut singly) = (Numbers::default(), Numbers::default());
            for (first, more) in ranges {
                at_once.insert_range(first, first + more);
                (first..=first + more).for_each(|number| singly.insert(number));
                prop_assert_eq!(&at_once, &singly);
            }
        }

        #[test]
        fn ranges_are_equivalent_to_a_set(inserted in proptest::collection::vec(0..40_u64, 0..60)) {
            let (mut numbers, mut set) = (Numbers::default(), BTreeSet::new());
            for number in inserted {
                numbers.insert(number);
                set.insert(number);
                let starts =
                    |it: &&u64| it.checked_sub(1).is_none_or(|below| !set.contains(&below));
                prop_assert_eq!(numbers.ranges(), set.iter().filter(starts).count());
                prop_assert_eq!(numbers.highest(), set.last().copied());
            }
            for number in 0..45 {
                prop_assert_eq!(numbers.contains(number), set.contains(&number));
            }
        }
    }

    #[test]
    fn the_lowest_and_the_highest_number_fit() {
        let mut numbers = Numbers::up_to(0);
        numbers.insert(u64::MAX);
        numbers.insert(u64::MAX - 1);
        assert!(numbers.contains(0) && !numbers.contains(1) && numbers.contains(u64::MAX));
        assert_eq!(numbers.ranges(), 2);
    }

    #[test]
    fn closing_the_lowest_gap_adds_its_numbers() {
        let mut numbers = Numbers::default();
        for number in [3, 7, 9] {
            numbers.insert(number);
        }
        numbers.close_lowest_gap();
        assert!((3..=7).all(|number| numbers.contains(number)));
        assert!(!numbers.contains(2) && !numbers.contains(8));
        numbers.close_lowest_gap();
        numbers.close_lowest_gap();
        assert_eq!(numbers, Numbers(vec![(3, 9)]));
    }
}
