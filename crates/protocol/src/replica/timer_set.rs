//! The timers that a replica has set.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use crate::event::Timer;
use crate::time::Time;

type DueTimer = (Time, Timer);

/// A set of timers with their times. Almost every timer is removed before it fires, so sorting pays
/// only if there are many.
#[derive(Clone, Debug, Default)]
pub(super) struct TimerSet {
    /// The timers in any order. Empty unless `many` is empty.
    few: Vec<DueTimer>,
    many: BTreeSet<DueTimer>,
}

impl TimerSet {
    /// Adds a timer that is not in the set.
    #[inline]
    pub fn insert(&mut self, timer: DueTimer) {
        debug_assert!(!self.contains(&timer), "a timer is set twice");
        if self.many.is_empty() && self.few.len() < FEW_MAX {
            self.few.push(timer);
        } else {
            self.many.extend(self.few.drain(..));
            self.many.insert(timer);
        }
    }

    pub fn remove(&mut self, timer: &DueTimer) {
        if let Some(index) = self.few.iter().position(|other| other == timer) {
            self.few.swap_remove(index);
        } else if self.many.remove(timer) && self.many.len() <= FEW_MAX / 2 {
            self.few.extend(std::mem::take(&mut self.many));
        }
    }

    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Returns the timer that is due first.
    pub fn first(&self) -> Option<&DueTimer> {
        self.many.first().or_else(|| self.few.iter().min())
    }

    pub fn contains(&self, timer: &DueTimer) -> bool {
        self.few.contains(timer) || self.many.contains(timer)
    }

    pub fn len(&self) -> usize {
        self.few.len() + self.many.len()
    }

    fn sorted(&self) -> BTreeSet<DueTimer> {
        self.few.iter().chain(&self.many).copied().collect()
    }
}

/// Compares the timers, not where they are stored.
impl PartialEq for TimerSet {
    fn eq(&self, other: &Self) -> bool {
        self.sorted() == other.sorted()
    }
}

impl Eq for TimerSet {}

impl Hash for TimerSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.sorted().hash(state);
    }
}

/// The maximum number of timers without an order.
const FEW_MAX: usize = 128;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::TimerKind;
    use crate::id::{InstanceId, ReplicaId};

    #[test]
    fn the_set_agrees_with_a_tree_while_it_grows_and_shrinks() {
        let (mut timers, mut tree) = (TimerSet::default(), BTreeSet::new());
        let mut rng = fastrand::Rng::with_seed(0);
        for grows in [true, false, true, false] {
            for _ in 0..1000 {
                let instance = InstanceId::new(ReplicaId(0), rng.u64(..8));
                let timer = (Time(rng.u64(..32)), Timer { instance, kind: TimerKind::Resend });
                assert_eq!(timers.contains(&timer), tree.contains(&timer));
                if grows == (rng.u8(..10) == 0) {
                    tree.remove(&timer);
                    timers.remove(&timer);
                } else if tree.insert(timer) {
                    timers.insert(timer);
                }
                assert_eq!((timers.first(), timers.len()), (tree.first(), tree.len()));
            }
            assert_eq!(timers, TimerSet { few: Vec::new(), many: tree.clone() });
            assert_eq!(timers.few.is_empty(), grows);
        }
    }
}
