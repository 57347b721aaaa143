//! The search for a linear order of a history with conditional writes, as Jepsen records them.
//!
//! The shortcuts of [`linearization`](super::linearization) assume that a write can follow any
//! value. This is the plain search of Wing and Gong, with Lowe's cache of visited states.

use std::collections::BTreeSet;

use crate::check::linearization::{Call, FoundOrder, OrderVerdict, by_answer};
use epaxos_protocol::command::{Operation, Outcome, Value};

/// A state of the search: the number of calls that have begun, those of them without a position,
/// and the content of the register.
type RegisterState<'a> = (usize, Vec<usize>, Option<&'a Value>);

/// Searches for a linear order up to and including the first `answers` answers. The calls must be
/// in the order of their requests. A write with a condition needs a register that a read would
/// answer with it.
pub(super) fn order(calls: &[Call], conditions: &[Option<&Outcome>], answers: usize) -> FoundOrder {
    let mut ends = vec![u64::MAX; calls.len()];
    for index in by_answer(calls).into_iter().take(answers) {
        ends[index] = calls[index].answer.as_ref().map_or(u64::MAX, |(time, _)| *time);
    }
    let (mut order, mut visited, mut spent) = (Vec::new(), BTreeSet::new(), 0);
    let mut stack: Vec<(usize, Option<usize>, RegisterState)> = vec![(0, None, (0, vec![], None))];
    while let Some((depth, last, (mut begun, mut open, register))) = stack.pop() {
        order.truncate(depth);
        order.extend(last);
        let mut first_end = open.iter().map(|index| ends[*index]).min().unwrap_or(u64::MAX);
        while let Some(call) = calls.get(begun).filter(|call| call.asked < first_end) {
            // A read without an answer gives no information.
            open.extend((call.operation.is_write() || ends[begun] < u64::MAX).then_some(begun));
            (first_end, begun) = (first_end.min(ends[begun]), begun + 1);
        }
        if first_end == u64::MAX {
            return Ok(order);
        }
        // The call that ends first is tried first.
        open.sort_by_key(|index| std::cmp::Reverse((ends[*index], *index)));
        for index in &open {
            let Call { operation, answer, .. } = &calls[*index];
            let (needed, after) = match operation {
                Operation::Get(_) => (answer.as_ref().map(|(_, read)| read), register),
                Operation::Put(_, value) => (conditions[*index], Some(value)),
                Operation::Delete(_) => (conditions[*index], None),
            };
            let is_possible = needed.is_none_or(|needed| match needed {
                Outcome::Found(value) => register == Some(value),
                _ => register.is_none(),
            });
            let next = (begun, open.iter().copied().filter(|it| it != index).collect(), after);
            if is_possible && visited.insert(next.clone()) {
                stack.push((order.len(), Some(*index), next));
            }
            spent += open.len() + 8;
            if spent > BUDGET {
                return Err(OrderVerdict::Undecided);
            }
        }
    }
    Err(OrderVerdict::Violated)
}

/// The total size of the states after which the search gives up, in words.
const BUDGET: usize = 50_000_000;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::linearization::verdict;

    #[test]
    fn both_searches_agree_without_conditions() {
        let mut violated = 0;
        for seed in 0..2000 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let call = |number: u64| {
                let (value, end) = (["1", "2", "3"][rng.usize(..3)], number + rng.u64(..4));
                let (operation, outcome) = if rng.u8(..3) == 0 {
                    (Operation::get("x"), Outcome::Found(value.as_bytes().into()))
                } else {
                    (Operation::put("x", value), Outcome::Written)
                };
                let answer = (rng.u8(..6) > 0).then_some((2 * end + 1, outcome));
                Call { operation, asked: 2 * number, answer, hint: 0 }
            };
            let calls: Vec<_> = (0..8).map(call).collect();
            let found = order(&calls, &[None; 8], usize::MAX).err();
            assert_eq!(found.unwrap_or(OrderVerdict::Holds), verdict(&calls), "seed {seed}");
            violated += usize::from(found.is_some());
        }
        assert!((200..1800).contains(&violated), "{violated}");
    }
}
