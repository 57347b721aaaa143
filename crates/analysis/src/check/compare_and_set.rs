//! The search for a linear order of a history with conditional writes, as Jepsen records them.
//!
//! The shortcuts of [`linearization`](super::linearization) assume that a write can follow any
//! value. This is the search of Wing and Gong with Lowe's cache of visited states, and these rules:
//!
//! - A read of the current value goes next as soon as its time permits.
//! - Of several calls with the same effect, the one answered first goes first.
//! - A write without an answer is a *spare*. It takes effect only on the way to a value that an
//!   open call needs. Spares with the same effect are interchangeable, so a state only counts them.
//! - A state is useless if an otherwise equal one has used no more spares of any kind.
//!
//! The ways to use many spares are still too many to try. So several [`Strategy`]s narrow down the
//! first unexplained answer from both sides: an order shows how many answers are explained at least,
//! and a search that is generous with spares shows how many at most.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::check::linearization::{Call, OrderVerdict, by_answer};
use epaxos_protocol::terms::command::{Outcome, Value};

/// A verdict with its evidence. Calls are indices.
#[derive(Debug)]
pub(super) struct Evidence {
    pub(super) verdict: OrderVerdict,
    /// A linear order of the calls, or of those before the offending answer.
    pub(super) order: Vec<usize>,
    /// The call with the first answer that no order explains, if the search has found it.
    pub(super) offender: Option<usize>,
}

/// Searches for a linear order. The calls must be in the order of their requests. A write with a
/// condition needs a register that a read would answer with it.
pub(super) fn search(calls: &[Call], conditions: &[Option<&Outcome>]) -> Evidence {
    let problem = Problem::new(calls, conditions);
    let answered = by_answer(calls);
    let mut bounds =
        Bounds { explained: 0, order: Vec::new(), limit: problem.first_stale_answer() };
    let unit = BUDGET_UNIT + BUDGET_PER_CALL * calls.len();
    for (units, strategies) in PLAN {
        let mut budget = units * unit;
        for strategy in strategies {
            if bounds.explained < bounds.limit {
                let spent = Attempt::new(&problem, *strategy).run(budget, &mut bounds);
                budget = budget.saturating_sub(spent);
            }
        }
    }
    let Bounds { explained, mut order, limit } = bounds;
    let verdict = if limit < answered.len() {
        OrderVerdict::Violated
    } else if explained == limit {
        OrderVerdict::Holds
    } else {
        OrderVerdict::Undecided
    };
    if explained < limit {
        return Evidence { verdict, order: Vec::new(), offender: None };
    }
    // A read whose answer comes after the offending one is no part of the prefix.
    let later: BTreeSet<_> = answered[limit..].iter().collect();
    order.retain(|index| calls[*index].operation.is_write() || !later.contains(index));
    Evidence { verdict, order, offender: answered.get(limit).copied() }
}

/// The knowledge about the longest linearizable prefix, in numbers of answers.
struct Bounds {
    /// The prefix has at least this length.
    explained: usize,
    /// The order that shows it.
    order: Vec<usize>,
    /// The prefix has at most this length.
    limit: usize,
}

/// The number of a value. All values that no call needs share one.
type ValueId = usize;

/// What a call does to the register. A read leaves the value that it needs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Effect {
    needs: Option<ValueId>,
    leaves: ValueId,
}

impl Effect {
    fn is_read(self) -> bool {
        self.needs == Some(self.leaves)
    }
}

/// A call with an answer.
struct Answered {
    call: usize,
    effect: Effect,
    /// The number of answers before the request.
    start: usize,
    /// The number of answers before its own.
    end: usize,
}

/// The spares with one effect.
struct Spares {
    effect: Effect,
    /// For each one the number of answers before its request, and the call.
    calls: Vec<(usize, usize)>,
}

/// A history in the terms of the search.
struct Problem {
    /// In the order of the requests.
    answered: Vec<Answered>,
    spares: Vec<Spares>,
    /// For each value, the kinds of spares that leave it.
    sources: Vec<Vec<usize>>,
}

impl Problem {
    fn new<'a>(calls: &'a [Call], conditions: &[Option<&'a Outcome>]) -> Self {
        let content = |outcome: &'a Outcome| match outcome {
            Outcome::Found(value) => Some(value),
            _ => None,
        };
        let effect =
            |(call, condition): (&'a Call, Option<&'a Outcome>)| match call.operation.change() {
                Some((_, value)) => Some((condition.map(content), value)),
                // A read without an answer gives no information.
                None => call.answer.as_ref().map(|(_, it)| (Some(content(it)), content(it))),
            };
        let effects: Vec<_> = calls.iter().zip(conditions.iter().copied()).map(effect).collect();
        let mut ids: BTreeMap<Option<&Value>, ValueId> = BTreeMap::from([(None, EMPTY)]);
        for needed in effects.iter().flatten().filter_map(|(needs, _)| *needs) {
            let next = ids.len();
            ids.entry(needed).or_insert(next);
        }
        let id = |value| ids.get(&value).copied().unwrap_or(ids.len());

        let (mut ends, mut times) = (vec![None; calls.len()], Vec::new());
        for index in by_answer(calls) {
            ends[index] = Some(times.len());
            times.extend(calls[index].answer.as_ref().map(|(time, _)| *time));
        }
        let (mut answered, mut kinds) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for (call, effect) in effects.into_iter().enumerate() {
            let Some((needs, leaves)) = effect else { continue };
            let effect = Effect { needs: needs.map(id), leaves: id(leaves) };
            let start = times.partition_point(|time| *time <= calls[call].asked);
            match ends[call] {
                Some(end) => answered.push(Answered { call, effect, start: start.min(end), end }),
                None if effect.is_read() || effect.leaves == ids.len() => {}
                None => kinds.entry(effect).or_default().push((start, call)),
            }
        }
        let spares: Vec<_> =
            kinds.into_iter().map(|(effect, calls)| Spares { effect, calls }).collect();
        let mut sources = vec![Vec::new(); ids.len() + 1];
        for (kind, spares) in spares.iter().enumerate() {
            sources[spares.effect.leaves].push(kind);
        }
        Self { answered, spares, sources }
    }

    /// Returns the number of answers before the first one that is wrong in every order: its value
    /// was never written, or another one was seen after its last write and before its request.
    fn first_stale_answer(&self) -> usize {
        let mut writes = vec![Vec::new(); self.answered.len() + 1];
        for write in self.answered.iter().filter(|it| !it.effect.is_read()) {
            writes[write.start].push((write.effect.leaves, write.end + 1));
        }
        for Spares { effect, calls } in &self.spares {
            writes[calls[0].0].push((effect.leaves, usize::MAX));
        }
        let mut by_end: Vec<_> = self.answered.iter().collect();
        by_end.sort_by_key(|it| it.end);
        // For each value, the number of answers after which its writes so far have ended.
        let mut written = vec![None; self.sources.len()];
        written[EMPTY] = Some(0);
        // After each number of answers, the two values that were seen last, with the start of the call.
        let mut seen: Vec<[Option<(usize, ValueId)>; 2]> = vec![[None; 2]];
        for (call, writes) in by_end.into_iter().zip(writes) {
            for (value, end) in writes {
                written[value] = written[value].max(Some(end));
            }
            if let Some(needed) = call.effect.needs {
                let mut others = seen[call.start].iter().flatten().filter(|it| it.1 != needed);
                if written[needed].is_none_or(|end| others.any(|(start, _)| *start >= end)) {
                    return call.end;
                }
            }
            let [first, second] = seen[call.end];
            let mut all = [first, second, Some((call.start, call.effect.leaves))];
            all.sort_unstable_by(|a, b| b.cmp(a));
            let value = |it: Option<(usize, ValueId)>| it.map(|(_, value)| value);
            seen.push([all[0], if value(all[1]) == value(all[0]) { all[2] } else { all[1] }]);
        }
        self.answered.len()
    }
}

/// The order in which an attempt visits states, and its treatment of the ways to reach a position.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Strategy {
    /// Continues the state that explains most answers. Keeps all ways.
    Deep,
    /// Advances all states together. Keeps this number of ways with the fewest spares, so it may miss
    /// an order.
    Thrifty(usize),
    /// Advances all states together. Beyond this number of ways, it merges them into one that has
    /// the spares of both, so its order may be impossible.
    Generous(usize),
    /// Advances all states together. Counts spares only from this number of answers before the end of
    /// the longest known order, so its order may be impossible.
    Forgetful(usize),
}

/// A state without its spares.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    /// The number of answered calls that have begun.
    begun: usize,
    register: ValueId,
    /// The begun calls that are not in the order yet, by the time of their answer.
    open: Vec<usize>,
}

/// The number of used spares of each kind.
type Used = Rc<[u32]>;

#[derive(Clone)]
struct State {
    position: Position,
    used: Used,
    /// The sum of `used`.
    cost: usize,
    /// Whether the last call is a spare. An unconditional write would waste it.
    after_spare: bool,
    /// The last call, as an index of [`Attempt::trail`].
    last: Option<usize>,
}

/// One search with one strategy.
struct Attempt<'a> {
    problem: &'a Problem,
    strategy: Strategy,
    /// The states to visit, by the priority of the strategy, then by cost, then by age.
    queue: BTreeMap<(usize, usize, usize), State>,
    visited: BTreeMap<Position, Vec<Used>>,
    /// The orders of all states as a tree: a call, and the entry before it.
    trail: Vec<(usize, Option<usize>)>,
    /// Whether no way was dropped or merged so far.
    is_exact: bool,
    /// The number of answers before which spares are not counted.
    free_until: usize,
    spent: usize,
}

impl<'a> Attempt<'a> {
    fn new(problem: &'a Problem, strategy: Strategy) -> Self {
        let (queue, visited, trail) = Default::default();
        Self { problem, strategy, queue, visited, trail, is_exact: true, free_until: 0, spent: 0 }
    }

    /// Searches until the bounds meet or the budget is spent, and tightens them. Returns the part
    /// of the budget that it has spent.
    fn run(mut self, budget: usize, bounds: &mut Bounds) -> usize {
        self.enqueue(State {
            position: Position { begun: 0, register: EMPTY, open: Vec::new() },
            used: vec![0; self.problem.spares.len()].into(),
            cost: 0,
            after_spare: false,
            last: None,
        });
        if let Strategy::Forgetful(window) = self.strategy {
            (self.free_until, self.is_exact) = (bounds.explained.saturating_sub(window), false);
        }
        let is_generous = matches!(self.strategy, Strategy::Generous(_) | Strategy::Forgetful(_));
        let (mut furthest, mut best) = (0, None);
        while furthest < bounds.limit && self.spent < budget {
            let Some((_, mut state)) = self.queue.pop_first() else {
                if self.is_exact || is_generous {
                    bounds.limit = furthest;
                }
                break;
            };
            let explained = self.explained(&state.position);
            furthest = furthest.max(explained);
            if explained > bounds.explained && (self.is_exact || !is_generous) {
                (bounds.explained, best) = (explained, state.last);
            }
            if self.admit(&mut state) {
                self.expand(&state);
            }
        }
        if best.is_some() {
            let entries = std::iter::successors(best, |entry| self.trail[*entry].1);
            bounds.order = entries.map(|entry| self.trail[entry].0).collect();
            bounds.order.reverse();
        }
        self.spent
    }

    /// Returns the number of answers before the first one whose call is not in the order.
    fn explained(&self, position: &Position) -> usize {
        let answered = &self.problem.answered;
        position.open.first().map_or(answered.len(), |index| answered[*index].end)
    }

    /// Records the visit of a state. Returns whether the search continues from it.
    fn admit(&mut self, state: &mut State) -> bool {
        let ways = self.visited.entry(state.position.clone()).or_default();
        let others = ways.iter().filter(|way| !Rc::ptr_eq(way, &state.used)).count();
        self.spent += 1 + others * (1 + state.used.len() / 16);
        let covers =
            |a: &Used, b: &Used| Rc::ptr_eq(a, b) || a.iter().zip(&**b).all(|(a, b)| a <= b);
        if ways.iter().any(|way| covers(way, &state.used)) {
            return false;
        }
        match self.strategy {
            Strategy::Thrifty(width) if ways.len() >= width => {
                self.is_exact = false;
                return false;
            }
            Strategy::Generous(width) if ways.len() >= width => {
                self.is_exact = false;
                let other = ways.pop().expect("a width is positive");
                state.used = other.iter().zip(&*state.used).map(|(a, b)| *a.min(b)).collect();
                state.cost = state.used.iter().map(|count| *count as usize).sum();
                state.after_spare = false;
            }
            _ => {}
        }
        ways.retain(|way| !covers(&state.used, way));
        ways.push(state.used.clone());
        true
    }

    /// Enqueues the states that follow from one more write.
    fn expand(&mut self, state: &State) {
        let Problem { answered, spares, sources } = self.problem;
        let Position { register, open, .. } = &state.position;
        let fits = |effect: Effect| effect.needs.map_or(!state.after_spare, |it| it == *register);
        let (mut tried, mut wanted) = (BTreeSet::new(), BTreeSet::new());
        for (place, index) in open.iter().enumerate() {
            let Answered { call, effect, .. } = answered[*index];
            wanted.extend(effect.needs.filter(|value| value != register));
            if fits(effect) && tried.insert(effect) {
                let mut next = State { after_spare: false, ..state.clone() };
                next.position.open.remove(place);
                self.append(&mut next, call, effect);
                self.enqueue(next);
            }
        }
        // Follows the spares backwards from the values that open calls need.
        let (now, mut unexplored) =
            (self.explained(&state.position), Vec::from_iter(wanted.clone()));
        while let Some(value) = unexplored.pop() {
            self.spent += sources[value].len();
            for kind in &sources[value] {
                let Spares { effect, calls } = &spares[*kind];
                let unused = calls.get(state.used[*kind] as usize);
                let Some((_, call)) = unused.filter(|(start, _)| *start <= now) else { continue };
                if fits(*effect) {
                    let mut next = State { after_spare: true, ..state.clone() };
                    if now >= self.free_until {
                        Rc::make_mut(&mut next.used)[*kind] += 1;
                        next.cost += 1;
                        self.spent += spares.len() / 2;
                    }
                    self.append(&mut next, *call, *effect);
                    self.enqueue(next);
                } else {
                    unexplored.extend(effect.needs.filter(|it| wanted.insert(*it)));
                }
            }
        }
    }

    fn append(&mut self, state: &mut State, call: usize, effect: Effect) {
        self.trail.push((call, state.last));
        (state.last, state.position.register) = (Some(self.trail.len() - 1), effect.leaves);
    }

    /// Begins the calls whose time has come, appends the reads of the current value, and enqueues
    /// the state.
    fn enqueue(&mut self, mut state: State) {
        let answered = &self.problem.answered;
        loop {
            while let Some(call) = answered.get(state.position.begun)
                && call.start <= self.explained(&state.position)
            {
                let Position { begun, open, .. } = &mut state.position;
                open.insert(open.partition_point(|it| answered[*it].end < call.end), *begun);
                *begun += 1;
            }
            let Position { register, open, .. } = &mut state.position;
            let read = Effect { needs: Some(*register), leaves: *register };
            let Some(place) = open.iter().position(|it| answered[*it].effect == read) else {
                break;
            };
            let call = answered[open.remove(place)].call;
            self.append(&mut state, call, read);
            state.after_spare = false;
            self.spent += 2;
        }
        let placed = state.position.begun - state.position.open.len();
        let priority = match self.strategy {
            Strategy::Deep => answered.len() - self.explained(&state.position),
            _ => placed,
        };
        self.spent += STATE_SIZE + state.position.open.len();
        self.queue.insert((priority, state.cost, self.spent), state);
    }
}

/// The number of the value of a missing key.
const EMPTY: ValueId = 0;

/// The attempts in their order. Each group shares a budget, in units.
const PLAN: [(usize, &[Strategy]); 5] = [
    (1, &[Strategy::Deep]),
    (40, &[Strategy::Thrifty(1)]),
    (40, &[Strategy::Forgetful(4), Strategy::Forgetful(32)]),
    (
        60,
        &[
            Strategy::Generous(1),
            Strategy::Thrifty(8),
            Strategy::Generous(8),
            Strategy::Thrifty(64),
            Strategy::Generous(64),
        ],
    ),
    (20, &[Strategy::Deep]),
];

/// The unit of the budgets, in words of the states that an attempt creates or compares.
const BUDGET_UNIT: usize = 500_000;

/// The growth of the unit with each call of the history.
const BUDGET_PER_CALL: usize = 200;

/// The words of a state without its lists.
const STATE_SIZE: usize = 16;

#[cfg(test)]
mod tests;
