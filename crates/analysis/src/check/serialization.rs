//! The search for a linear order of calls that access several keys.
//!
//! A transaction or a list ties keys together, so their histories cannot be checked one by one. The calls on
//! these keys are *strictly serializable* if they have one order in which a single store gives the same answers,
//! and in which a call that ended before another one began comes first.
//!
//! The search is that of Wing and Gong, with the whole store as its state. A call that changes nothing goes next
//! as soon as the store gives its answer. The others are tried in the order of their hints, so the search does
//! not backtrack in a sound run.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::check::linearization::{Call, OrderVerdict};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Key, Operation, Outcome, StateMachine, Value};

/// The indices of operations, in groups that can be checked separately.
#[derive(Debug, Default)]
pub(super) struct Groups<'a> {
    /// The operations on each key that no transaction or list accesses.
    pub by_key: BTreeMap<&'a Key, Vec<usize>>,
    /// All others.
    pub tied: Vec<usize>,
}

impl<'a> Groups<'a> {
    pub(crate) fn of(operations: impl Iterator<Item = &'a Operation> + Clone) -> Self {
        let tying = operations.clone().filter(|operation| operation.ties_keys());
        let named: BTreeSet<_> =
            tying.clone().flat_map(Operation::accesses).map(|it| it.0).collect();
        let prefixes: BTreeSet<_> = tying.filter(|it| it.is_list()).map(Operation::key).collect();
        let mut groups = Self::default();
        for (index, operation) in operations.enumerate() {
            let key = operation.key();
            if named.contains(key) || prefixes.iter().any(|prefix| key.starts_with(&***prefix)) {
                groups.tied.push(index);
            } else {
                groups.by_key.entry(key).or_default().push(index);
            }
        }
        groups
    }
}

/// The result of a search. Calls are indices.
#[derive(Debug)]
pub(super) struct Serialization {
    pub verdict: OrderVerdict,
    /// An order of all calls that took effect. After a violation, the order that explains the most answers.
    pub order: Vec<usize>,
    /// After a violation, the call with the first answer that this order does not explain.
    pub offender: Option<usize>,
}

/// Searches for an order of calls on a store that is empty at first.
pub(super) fn search(calls: &[Call]) -> Serialization {
    // A read without an answer gives no information.
    let counts = |it: &usize| calls[*it].answer.is_some() || calls[*it].operation.is_write();
    let mut by_request: Vec<_> = (0..calls.len()).filter(counts).collect();
    by_request.sort_by_key(|index| calls[*index].asked);
    let mut search =
        Search { calls, by_request, store: Store::default(), path: Vec::new(), spent: 0 };
    search.run()
}

struct Search<'a> {
    calls: &'a [Call],
    by_request: Vec<usize>,
    /// The store after the calls of `path`.
    store: Store,
    path: Vec<Placed>,
    spent: usize,
}

/// The calls that may go next.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Frontier {
    /// The length of the part of `Search::by_request` that has begun.
    begun: usize,
    /// Those of them without a position, the highest hint first.
    open: Vec<usize>,
}

/// A call with a position, and what is needed to take it back.
struct Placed {
    call: usize,
    from: Frontier,
    /// The number of calls in `from` that remain to be tried in this position.
    untried: usize,
    /// The earlier contents of the keys that the call may write.
    replaced: Vec<(Key, Option<Value>)>,
}

impl Search<'_> {
    fn run(&mut self) -> Serialization {
        let result = |verdict, order, offender| Serialization { verdict, order, offender };
        let mut dead_ends = BTreeSet::new();
        // The latest answer at which the search has failed, with the order up to there.
        let mut best: Option<(usize, Vec<usize>)> = None;
        let (mut frontier, mut untried) = (Frontier::default(), None);
        while self.spent < BUDGET {
            let Some(urgent) = self.extend(&mut frontier) else {
                return result(OrderVerdict::Holds, self.order(), None);
            };
            let is_dead = !dead_ends.is_empty() && dead_ends.contains(&self.state(&frontier));
            if let Some(placed) = (!is_dead).then(|| self.place(&frontier, untried)).flatten() {
                frontier.open.retain(|call| *call != placed.call);
                self.path.push(placed);
                untried = None;
                continue;
            }
            if best.as_ref().is_none_or(|(known, _)| self.end(*known) < self.end(urgent)) {
                self.spent += self.path.len();
                best = Some((urgent, self.order()));
            }
            dead_ends.insert(self.state(&frontier));
            let Some(last) = self.path.pop() else {
                let (offender, order) = best.expect("the search has failed");
                return result(OrderVerdict::Violated, order, Some(offender));
            };
            self.restore(last.replaced);
            (frontier, untried) = (last.from, Some(last.untried));
        }
        result(OrderVerdict::Undecided, Vec::new(), None)
    }

    /// Adds the calls that begin before the first answer of an open call. Returns the call with that answer.
    fn extend(&mut self, frontier: &mut Frontier) -> Option<usize> {
        let mut first_end = frontier.open.iter().map(|it| self.end(*it)).min().unwrap_or(u64::MAX);
        while let Some(call) = self.by_request.get(frontier.begun).copied()
            && self.calls[call].asked < first_end
        {
            first_end = first_end.min(self.end(call));
            frontier.open.push(call);
            frontier.begun += 1;
        }
        frontier.open.sort_unstable_by_key(|call| Reverse((self.calls[*call].hint, *call)));
        self.spent += frontier.open.len() + 8;
        frontier.open.iter().copied().find(|it| first_end < u64::MAX && self.end(*it) == first_end)
    }

    /// Applies the next call that fits. `untried` is `None` at the first visit of this state.
    fn place(&mut self, frontier: &Frontier, untried: Option<usize>) -> Option<Placed> {
        let calls = self.calls;
        let open = frontier.open.iter().copied();
        let idle =
            open.clone().rev().filter(|it| untried.is_none() && changes_nothing(&calls[*it]));
        let others = open.enumerate().take(untried.unwrap_or(usize::MAX)).rev();
        let others = others.filter(|(_, call)| !changes_nothing(&calls[*call]));
        idle.map(|call| (0, call)).chain(others).find_map(|(untried, call)| {
            let replaced = self.apply(&calls[call])?;
            Some(Placed { call, from: frontier.clone(), untried, replaced })
        })
    }

    /// Applies a call if the store gives its answer. Returns the contents that it may have replaced.
    fn apply(&mut self, call: &Call) -> Option<Vec<(Key, Option<Value>)>> {
        let written = call.operation.accesses().filter(|(_, is_write)| *is_write);
        let replaced =
            written.map(|(key, _)| (key.clone(), self.store.get(key).cloned())).collect();
        let outcome = self.store.apply(&call.operation);
        self.spent += 1 + outcome.size() / 64;
        if call.answer.as_ref().is_none_or(|(_, answer)| answer.reports(&outcome)) {
            return Some(replaced);
        }
        self.restore(replaced);
        None
    }

    fn restore(&mut self, replaced: Vec<(Key, Option<Value>)>) {
        for (key, value) in replaced {
            match value {
                Some(value) => self.store.insert(&key, value),
                None => _ = self.store.apply(&Operation::Delete(key)),
            }
        }
    }

    fn state(&mut self, frontier: &Frontier) -> (Frontier, Vec<(Key, Value)>) {
        self.spent += 6 * self.store.len();
        (frontier.clone(), self.store.contents())
    }

    fn end(&self, call: usize) -> u64 {
        self.calls[call].answer.as_ref().map_or(u64::MAX, |(time, _)| *time)
    }

    fn order(&self) -> Vec<usize> {
        self.path.iter().map(|placed| placed.call).collect()
    }
}

/// Returns whether a call writes nothing wherever it gets its answer.
fn changes_nothing(Call { operation, answer, .. }: &Call) -> bool {
    match (operation, answer) {
        (Operation::Transaction(transaction), Some((_, Outcome::Transacted(result)))) => {
            !transaction.branch(result.succeeded).iter().any(Operation::is_write)
        }
        _ => !operation.is_write(),
    }
}

/// The total size of the visited states after which the search gives up, in words.
const BUDGET: usize = 30_000_000;

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(line: &str) -> Operation {
        Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap()
    }

    /// Returns a call with the answer of a store that has executed `before`.
    fn call(line: &str, (asked, end): (u64, u64), before: &[&str]) -> Call {
        let mut store = Store::default();
        for line in before {
            store.apply(&operation(line));
        }
        let operation = operation(line);
        Call { answer: Some((end, store.apply(&operation))), operation, asked, hint: 0 }
    }

    /// The history of each key alone is linearizable.
    #[test]
    fn two_lists_cannot_see_two_writes_in_opposite_orders() {
        let calls = [
            call("put a 1", (0, 9), &[]),
            call("put b 1", (0, 9), &[]),
            call("list", (1, 7), &["put a 1"]),
            call("list", (1, 8), &["put b 1"]),
        ];
        let found = search(&calls);
        assert_eq!((found.verdict, found.offender), (OrderVerdict::Violated, Some(3)));
        assert_eq!(search(&calls[..3]).order, [0, 2, 1]);
    }

    #[test]
    fn only_the_keys_of_transactions_and_lists_are_tied() {
        let lines = ["put a 1", "put b/1 1", "get c", "list b/", "cas a 1 2", "del c"];
        let operations = lines.map(operation);
        let Groups { by_key, tied } = Groups::of(operations.iter());
        assert_eq!((tied, by_key.into_values().collect()), (vec![0, 1, 3, 4], vec![vec![2, 5]]));
    }

    /// Tries all orders of the calls in `rest`.
    fn has_order(calls: &[Call], rest: &[usize], store: &Store) -> bool {
        let end = |it: &usize| calls[*it].answer.as_ref().map_or(u64::MAX, |it| it.0);
        rest.iter().all(|it| end(it) == u64::MAX)
            || rest.iter().any(|next| {
                let (Call { operation, asked, answer, .. }, mut store) =
                    (&calls[*next], store.clone());
                let outcome = store.apply(operation);
                let others: Vec<_> = rest.iter().copied().filter(|it| it != next).collect();
                rest.iter().all(|it| end(it) > *asked)
                    && answer.as_ref().is_none_or(|it| it.1 == outcome)
                    && has_order(calls, &others, &store)
            })
    }

    #[test]
    fn the_verdict_is_that_of_trying_all_orders() {
        let swap = "txn if a = 1 then put b 1 and del a else put a 1 and get b";
        let lines = ["put a 1", "put b 2", "del b", "get a", "list", "cas b 2 1", swap];
        let mut violated = 0;
        for seed in 0..2000 {
            let (mut rng, mut store) = (fastrand::Rng::with_seed(seed), Store::default());
            let random = |_| {
                let (operation, start) = (operation(rng.choice(lines).unwrap()), rng.u64(..6));
                let answer = (2 * (start + rng.u64(..5)) + 1, store.apply(&operation));
                let answer = (rng.u8(..6) > 0).then_some(answer);
                Call { operation, asked: 2 * start, answer, hint: rng.usize(..4) }
            };
            let calls: Vec<_> = (0..6).map(random).collect();
            let holds = has_order(&calls, &[0, 1, 2, 3, 4, 5], &Store::default());
            let expected = if holds { OrderVerdict::Holds } else { OrderVerdict::Violated };
            assert_eq!(search(&calls).verdict, expected, "seed {seed}");
            violated += usize::from(!holds);
        }
        assert!((200..1800).contains(&violated), "{violated}");
    }
}
