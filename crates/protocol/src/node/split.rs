//! Splits a batch, so that a conflict delays only the commands that have it.
//!
//! An instance takes the slow path, and waits for a chain of dependencies, as a whole. A node therefore divides the
//! requests of a batch into *parts*, and proposes each as an instance. The clean requests form the first part. The
//! others form one part for each key, because an instance with several keys would tie their chains together. Each
//! instance costs CPU time, so at most eight keys get their own, or 32 while the leader defers batches. A node splits
//! nothing while a commit takes less than 2 ms, and no batch with a list.
//!
//! No rule of safety is involved: the requests are concurrent, so they might have arrived in the order of
//! their parts.

use std::collections::VecDeque;
use std::time::Duration;

use crate::replica::{Contention, Replica};
use crate::rules::node::NodeRules;
use crate::store::keys::KeyMap;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Operation, StateMachine};
use crate::terms::time::Time;

/// For how many rounds an executed instance stays recent.
const RECENT_ROUNDS: u32 = 8;

/// With shorter rounds, a busy replica loses more by further instances than by conflicts. With 100 commands
/// in flight on the loopback, splits would cost 10 to 30 % of the throughput.
const ROUND_MIN: Duration = Duration::from_millis(2);

/// The most parts for single keys. Each costs about as much as a command without a batch.
const PARTS_MAX: usize = 8;

/// The same while the replica would hold back a part with several keys. That costs several round trips.
const PARTS_WHILE_HOLDING_MAX: usize = 32;

/// A request of a batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Member<'a> {
    pub operation: &'a Operation,
    /// Whether it must be in the same instance as the request before it.
    pub is_bound: bool,
}

/// Remembers which instances are recent. It counts in *rounds*, each of which ends with the first batch
/// after the decision of an own instance. At a busy leader, a round thus takes about a round trip: the
/// time within which two commands can conflict.
#[derive(Clone, Debug, Default)]
pub(super) struct Splitter {
    /// The end of each of the last rounds, oldest first, with the executed prefixes at that time.
    rounds: VecDeque<(Time, Dependencies)>,
    /// The own slot whose decision ends the present round.
    awaited: u64,
}

impl Splitter {
    /// Returns the number of each member's part, or `None` if the batch stays whole.
    pub(crate) fn split<'a, M: StateMachine>(
        &mut self,
        now: Time,
        replica: &Replica<M>,
        members: impl Iterator<Item = Member<'a>> + Clone,
    ) -> Option<Vec<usize>> {
        let old = self.old_instances(now, replica)?;
        let operations = members.clone().map(|it| it.operation);
        // Every write interferes with a list, so no part with a write would be clean.
        let has_list = operations.clone().any(Operation::is_list);
        if has_list || members.clone().skip(1).all(|it| it.is_bound) {
            return None;
        }
        let contention = replica.contention(operations, old);
        let holds_batches = replica.holds_batches(now);
        let is_worthwhile = if holds_batches {
            // Parts that pass the hold can lengthen the chain. Only a clean request is worth that.
            contention.contains(&Contention::Clean)
        } else {
            contention.iter().any(|it| *it > Contention::Clean)
        };
        is_worthwhile.then(|| {
            let members: Vec<_> = members.zip(contention).collect();
            finest_parts(&members, holds_batches, &replica.options().rules.node)
        })
    }

    /// Ends the present round if it is over. Returns the instances that are not recent, or `None` if the
    /// rounds are too short for a split.
    fn old_instances<M: StateMachine>(
        &mut self,
        now: Time,
        replica: &Replica<M>,
    ) -> Option<Dependencies> {
        // Batches that are held back take no slot, and end no round.
        let last = replica.durable().next_slot.saturating_sub(1);
        if last != self.awaited && !replica.is_deciding_slot(self.awaited) {
            self.awaited = last;
            self.rounds.push_back((now, replica.executed_prefixes()));
        }
        let Some(first) = self.rounds.len().checked_sub(RECENT_ROUNDS as usize + 1) else {
            return Some(Dependencies::NONE);
        };
        self.rounds.drain(..first);
        let (since, executed) = self.rounds[0];
        (now.since(since) >= RECENT_ROUNDS * ROUND_MIN).then_some(executed)
    }
}

/// Splits by as many keys as the limits permit. If even the contended keys are too many, they share a part.
fn finest_parts(
    members: &[(Member<'_>, Contention)],
    holds_batches: bool,
    rules: &NodeRules,
) -> Vec<usize> {
    let within = |least, max| -> Option<Vec<_>> {
        parts(members, least, rules).map(|part| (part <= max).then_some(part)).collect()
    };
    match within(Contention::Behind, PARTS_MAX) {
        Some(few) if holds_batches => {
            within(Contention::Clean, PARTS_WHILE_HOLDING_MAX).unwrap_or(few)
        }
        Some(few) => few,
        None => within(Contention::Contended, PARTS_MAX).unwrap_or_else(|| {
            parts(members, Contention::Contended, rules).map(|part| part.min(1)).collect()
        }),
    }
}

/// Returns the part of each member. Those with less contention than `least` are in part 0, unless they
/// must follow another member.
fn parts<'a>(
    members: &'a [(Member<'_>, Contention)],
    least: Contention,
    rules: &'a NodeRules,
) -> impl Iterator<Item = usize> + 'a {
    let (mut last_part_of, mut count) = (KeyMap::<usize>::default(), 0);
    members.chunk_by(|_, (next, _)| next.is_bound).flat_map(move |bound| {
        let keys =
            bound.iter().flat_map(|(it, _)| it.operation.tracked_accesses()).map(|(key, _)| key);
        let is_clean = bound.iter().all(|(_, contention)| *contention < least);
        // No request may pass an earlier one with which it shares a key.
        let earlier = keys.clone().filter_map(|key| last_part_of.get(key).copied()).max();
        let part = match earlier.filter(|_| rules.split_keeps_order) {
            Some(part) => part,
            None if is_clean => 0,
            None => {
                count += 1;
                count
            }
        };
        if part > 0 {
            keys.for_each(|key| _ = last_part_of.insert(key.clone(), part));
        }
        std::iter::repeat_n(part, bound.len())
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::Contention::{Behind, Clean, Contended};
    use super::*;

    /// Splits puts, each given by its key, by whether it is bound, and by its contention.
    fn split(puts: &[(usize, bool, Contention)], holds_batches: bool) -> Vec<usize> {
        let put = |it: &(usize, _, _)| Operation::put(&it.0.to_string(), "1");
        let operations: Vec<_> = puts.iter().map(put).collect();
        let members: Vec<_> = std::iter::zip(&operations, puts)
            .map(|(operation, it)| (Member { operation, is_bound: it.1 }, it.2))
            .collect();
        finest_parts(&members, holds_batches, &NodeRules::STANDARD)
    }

    /// Splits puts of different keys.
    fn split_distinct(contention: &[Contention], holds_batches: bool) -> Vec<usize> {
        let puts: Vec<_> =
            contention.iter().enumerate().map(|(key, it)| (key, false, *it)).collect();
        split(&puts, holds_batches)
    }

    #[test]
    fn each_key_that_is_not_clean_has_a_part() {
        let puts = [(7, Contended), (1, Clean), (8, Behind), (7, Contended), (2, Clean)];
        assert_eq!(split(&puts.map(|(key, it)| (key, false, it)), false), [1, 0, 2, 1, 0]);
    }

    #[test]
    fn the_batch_of_a_client_takes_later_requests_for_its_keys_along() {
        let puts = [(1, false, Clean), (1, false, Clean), (7, true, Contended), (1, false, Clean)];
        assert_eq!(split(&puts, false), [0, 1, 1, 1]);
    }

    #[test]
    fn too_many_parts_become_fewer() {
        let behind = [&[Contended; 2][..], &[Behind; PARTS_MAX]].concat();
        assert_eq!(split_distinct(&behind, false), [&[1, 2][..], &[0; PARTS_MAX]].concat());
        let contended = [&[Clean][..], &[Contended; PARTS_MAX + 1]].concat();
        assert_eq!(split_distinct(&contended, false), [&[0][..], &[1; PARTS_MAX + 1]].concat());
    }

    #[test]
    fn clean_keys_have_parts_too_while_the_replica_holds_batches_back() {
        assert_eq!(split_distinct(&[Clean, Contended, Clean], true), [1, 2, 3]);
        let many = [Clean; PARTS_WHILE_HOLDING_MAX + 1];
        assert_eq!(split_distinct(&many, true), many.map(|_| 0));
    }

    proptest! {
        #[test]
        fn bound_requests_stay_together_and_each_key_keeps_its_order(
            puts in proptest::collection::vec(
                (0..60_usize, proptest::bool::weighted(0.2), proptest::sample::select(
                    &[Clean, Clean, Behind, Contended][..],
                )),
                1..80,
            ),
            holds_batches: bool,
        ) {
            let parts = split(&puts, holds_batches);
            prop_assert_eq!(parts.len(), puts.len());
            for (later, (key, is_bound, contention)) in puts.iter().enumerate() {
                prop_assert!(*contention < Contended || parts[later] > 0);
                prop_assert!(later == 0 || !is_bound || parts[later - 1] == parts[later]);
                let mut earlier = (0..later).filter(|it| puts[*it].0 == *key);
                prop_assert!(earlier.all(|it| parts[it] <= parts[later]));
            }
        }
    }
}
