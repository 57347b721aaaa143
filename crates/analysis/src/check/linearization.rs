//! The search for a linear order of the operations on one key.
//!
//! A history is *linearizable* if its operations have an order with two properties (Herlihy and
//! Wing, 1990). Each operation returns what a single store would have returned. And an operation
//! that ended before another one began comes first. Each operation accesses one key, so the history
//! of each key can be checked separately (locality).
//!
//! The search is that of Wing and Gong (1993) with Lowe's cache of visited states (2017),
//! specialized for a store that is a register. For a register, most operations need no choice:
//!
//! - A read that returns the current value goes next as soon as its time permits. It changes
//!   nothing.
//! - A write of a value that no remaining read returns goes next as soon as its time permits,
//!   provided that the next operation must be a write anyway.
//! - Of several writes of one value, the one answered first goes first.
//!
//! The only remaining choice is which value to write next. At this point the content of the
//! register does not matter, so the set of placed operations identifies a state of the search. The
//! hints of the calls are the order in which replicas executed them. They determine only which
//! value the search tries first. In a sound run it never backtracks.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_protocol::terms::command::{Operation, Outcome, Value};

/// An operation of a client. For this search, all calls are puts, gets and deletes of one key.
#[derive(Clone, Debug)]
pub struct Call {
    /// The operation.
    pub operation: Operation,
    /// The time of the request, on any monotonic clock.
    pub asked: u64,
    /// The time of the answer on the same clock, and the answer. `None` for a call without an
    /// answer, which may take effect at any time after it began, or never.
    pub answer: Option<(u64, Outcome)>,
    /// The search tries calls with lower hints first. Hints change the duration of the search,
    /// never its verdict.
    pub hint: usize,
}

/// The verdict of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderVerdict {
    /// A linear order exists.
    Holds,
    /// No linear order exists.
    Violated,
    /// The search used up its budget before it found an order or ruled out all of them.
    Undecided,
}

/// Determines whether a single register, empty at first, could have given all these answers.
pub fn verdict(calls: &[Call]) -> OrderVerdict {
    OrderSearch::new(calls, usize::MAX).run()
}

/// The indices of calls in a linear order, or the verdict if the search has found none.
pub(super) type FoundOrder = Result<Vec<usize>, OrderVerdict>;

/// Searches for a linear order of a history up to and including its first `answers` answers.
pub(super) fn order(calls: &[Call], answers: usize) -> FoundOrder {
    let mut search = OrderSearch::new(calls, answers);
    let verdict = search.run();
    let placed = search.changes.iter().filter_map(|change| match *change {
        Change::Read(step) | Change::Write { write: (_, step), .. } => {
            Some(search.steps[step].call)
        }
        Change::Began(_) => None,
    });
    if verdict == OrderVerdict::Holds { Ok(placed.collect()) } else { Err(verdict) }
}

/// The first answer, in order of time, that no linear order explains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unexplained {
    /// The index of the call with this answer.
    pub call: usize,
    /// The number of answers before it. These have a linear order.
    pub explained: usize,
}

/// Returns the first answer after the longest linearizable prefix of a history. `None` if the whole
/// history is linearizable or the search used up its budget.
pub fn first_unexplained(calls: &[Call]) -> Option<Unexplained> {
    let is_violated = verdict(calls) == OrderVerdict::Violated;
    is_violated.then(|| bisect(calls, |answers| order(calls, answers)))?
}

/// Finds that answer in a history that is not linearizable. `search` orders a number of answers.
pub(super) fn bisect(calls: &[Call], search: impl Fn(usize) -> FoundOrder) -> Option<Unexplained> {
    let answered = by_answer(calls);
    let (mut explained, mut unexplained) = (0, answered.len());
    // Every prefix of a linearizable history is linearizable. So the function can bisect for the
    // first prefix that is not.
    while explained + 1 < unexplained {
        let middle = explained.midpoint(unexplained);
        match search(middle).err().unwrap_or(OrderVerdict::Holds) {
            OrderVerdict::Holds => explained = middle,
            OrderVerdict::Violated => unexplained = middle,
            OrderVerdict::Undecided => return None,
        }
    }
    Some(Unexplained { call: answered[explained], explained })
}

/// Returns the indices of the answered calls, in order of their answers.
pub(super) fn by_answer(calls: &[Call]) -> Vec<usize> {
    let time = |index: &usize| calls[*index].answer.as_ref().map(|(time, _)| *time);
    let mut answered: Vec<_> = (0..calls.len()).filter(|index| time(index).is_some()).collect();
    answered.sort_by_key(time);
    answered
}

/// The number of a value within one search.
type ValueId = usize;

/// The data of a call that the search needs.
#[derive(Clone, Copy, Debug)]
struct PlacedCall {
    /// The index of the call.
    call: usize,
    asked: u64,
    /// The time of the answer; [`u64::MAX`] if there is none.
    answered: u64,
    /// The value written or read.
    value: ValueId,
    write: bool,
    hint: usize,
}

/// The calls of one value.
#[derive(Clone, Debug, Default)]
struct CallGroup {
    /// The number of reads of the value without a position, including those that have not begun.
    unplaced_reads: usize,
    /// The same for writes.
    unplaced_writes: usize,
    /// Reads that may go next if the register holds the value.
    reads: Vec<usize>,
    /// Writes that may go next, by the time of their answer.
    writes: BTreeSet<(u64, usize)>,
    /// The hints of these writes. The writes are interchangeable, and so are their hints.
    hints: BTreeSet<(usize, usize)>,
}

/// A reversible change of the search state.
#[derive(Clone, Copy, Debug)]
enum Change {
    /// A call became available.
    Began(usize),
    /// A read got a position.
    Read(usize),
    /// A write got a position and used up a hint.
    Write { write: (u64, usize), hint: (usize, usize) },
}

/// The state of the search without the groups, saved for backtracking.
#[derive(Clone, Copy, Debug, Default)]
struct Position {
    changes: usize,
    /// The number of steps that have begun. Steps are sorted by the time of their request.
    began: usize,
    /// All steps before this index have a position.
    first: usize,
    /// All steps before this index of `by_answer` have a position.
    answered: usize,
    /// The number of answered steps with a position.
    placed: usize,
    register: Option<ValueId>,
}

/// A set of placed steps: the index of the first unplaced step, and the placed steps after it.
type State = (usize, Vec<usize>);

/// The state of a search.
struct OrderSearch {
    /// Sorted by the time of the request.
    steps: Vec<PlacedCall>,
    by_answer: Vec<usize>,
    groups: Vec<CallGroup>,
    /// The hints of all writes that may go next, each with its value.
    order: BTreeSet<(usize, usize, ValueId)>,
    is_placed: Vec<bool>,
    at: Position,
    changes: Vec<Change>,
}

/// A state in which the search chose a value.
struct Choice {
    /// The position before the last write; `None` for the first choice.
    before: Option<Position>,
    tried: Vec<ValueId>,
}

impl OrderSearch {
    /// Prepares a search for an order of the history up to and including its first `answers`
    /// answers.
    fn new(calls: &[Call], answers: usize) -> Self {
        let mut is_answered = vec![false; calls.len()];
        by_answer(calls).into_iter().take(answers).for_each(|index| is_answered[index] = true);
        let mut values: BTreeMap<Option<&Value>, ValueId> = BTreeMap::from([(None, EMPTY)]);
        let mut steps = Vec::with_capacity(calls.len());
        for (index, (call, is_answered)) in calls.iter().zip(is_answered).enumerate() {
            let answer = call.answer.as_ref().filter(|_| is_answered);
            let (value, write) = match (call.operation.change(), answer) {
                (Some((_, value)), _) => (value, true),
                (None, Some((_, read))) => (read.value(), false),
                // A read without an answer gives no information.
                (None, None) => continue,
            };
            let new = values.len();
            let value = *values.entry(value).or_insert(new);
            let answered = answer.map_or(u64::MAX, |(time, _)| *time);
            steps.push(PlacedCall {
                call: index,
                asked: call.asked,
                answered,
                value,
                write,
                hint: call.hint,
            });
        }
        steps.sort_by_key(|step| step.asked);
        let mut groups = vec![CallGroup::default(); values.len()];
        for read in steps.iter().filter(|step| !step.write) {
            groups[read.value].unplaced_reads += 1;
        }
        // A write without an answer takes effect only if a read needs it.
        steps.retain(|step| step.answered < u64::MAX || groups[step.value].unplaced_reads > 0);
        for write in steps.iter().filter(|step| step.write) {
            groups[write.value].unplaced_writes += 1;
        }
        let mut by_answer: Vec<_> =
            (0..steps.len()).filter(|index| steps[*index].answered < u64::MAX).collect();
        by_answer.sort_by_key(|index| steps[*index].answered);
        Self {
            is_placed: vec![false; steps.len()],
            steps,
            by_answer,
            groups,
            order: BTreeSet::new(),
            at: Position { register: Some(EMPTY), ..Position::default() },
            changes: Vec::new(),
        }
    }

    fn run(&mut self) -> OrderVerdict {
        self.place_certain();
        if self.is_hopeless(EMPTY) {
            return OrderVerdict::Violated;
        }
        let mut choices = vec![Choice { before: None, tried: Vec::new() }];
        let mut visited: BTreeSet<State> = BTreeSet::new();
        let mut spent = 0;
        while self.at.placed < self.by_answer.len() {
            let choice = choices.last_mut().expect("the first choice ends the search");
            if let Some(value) = self.next_value(&choice.tried) {
                choice.tried.push(value);
                let before = Position { changes: self.changes.len(), ..self.at };
                self.place_write(value);
                self.place_certain();
                let known = !visited.is_empty() && visited.contains(&self.state());
                if known || self.is_hopeless(value) {
                    self.go_back(before);
                } else {
                    choices.push(Choice { before: Some(before), tried: Vec::new() });
                }
                continue;
            }
            let state = self.state();
            spent += 1 + state.1.len();
            visited.insert(state);
            let Some(before) = choices.pop().and_then(|choice| choice.before) else {
                return OrderVerdict::Violated;
            };
            if spent > BUDGET {
                return OrderVerdict::Undecided;
            }
            self.go_back(before);
        }
        OrderVerdict::Holds
    }

    /// Places every operation that needs no choice. Afterwards the next operation is a write.
    fn place_certain(&mut self) {
        // Values that no remaining read returns.
        let mut unread = Vec::new();
        loop {
            self.begin(&mut unread);
            if let Some(value) = self.at.register
                && let Some(read) = self.groups[value].reads.pop()
            {
                let group = &mut self.groups[value];
                group.unplaced_reads -= 1;
                if group.unplaced_reads == 0 {
                    unread.push(value);
                }
                self.changes.push(Change::Read(read));
                self.place(read);
                continue;
            }
            let Some(value) = unread.pop() else { return };
            while self.groups[value].writes.first().is_some_and(|(answer, _)| *answer < u64::MAX) {
                self.place_write(value);
                self.at.register = None;
            }
        }
    }

    /// Makes available every operation requested before the first answer without a position. No
    /// other operation may go next.
    fn begin(&mut self, unread: &mut Vec<ValueId>) {
        let Self { steps, by_answer, groups, order, is_placed, at, changes } = self;
        while by_answer.get(at.answered).is_some_and(|index| is_placed[*index]) {
            at.answered += 1;
        }
        let first_answer = by_answer.get(at.answered).map_or(u64::MAX, |it| steps[*it].answered);
        while let Some(step) = steps.get(at.began).filter(|step| step.asked < first_answer) {
            let (index, group) = (at.began, &mut groups[step.value]);
            if step.write {
                group.writes.insert((step.answered, index));
                group.hints.insert((step.hint, index));
                order.insert((step.hint, index, step.value));
                if group.unplaced_reads == 0 {
                    unread.push(step.value);
                }
            } else {
                group.reads.push(index);
            }
            changes.push(Change::Began(index));
            at.began += 1;
        }
    }

    /// Whether an unplaced read needs a value that no remaining write can restore. The register
    /// held the value last, and a write comes next.
    fn is_hopeless(&self, value: ValueId) -> bool {
        let group = &self.groups[value];
        group.unplaced_reads > 0 && group.unplaced_writes == 0
    }

    /// Returns the value with the lowest hint among those not tried yet.
    fn next_value(&self, tried: &[ValueId]) -> Option<ValueId> {
        let values = self.order.iter().map(|(_, _, value)| *value);
        let mut values = values.filter(|value| !tried.contains(value));
        values.find(|value| {
            let group = &self.groups[*value];
            let answered = group.writes.first().is_some_and(|(answer, _)| *answer < u64::MAX);
            // A write without an answer need not take effect unless a read follows at once.
            answered || !group.reads.is_empty()
        })
    }

    fn place_write(&mut self, value: ValueId) {
        let group = &mut self.groups[value];
        let write = group.writes.pop_first().expect("the chosen value has a write");
        let hint = group.hints.pop_first().expect("each write has a hint");
        group.unplaced_writes -= 1;
        self.order.remove(&(hint.0, hint.1, value));
        self.changes.push(Change::Write { write, hint });
        self.at.register = Some(value);
        self.place(write.1);
    }

    fn place(&mut self, index: usize) {
        self.is_placed[index] = true;
        self.at.placed += usize::from(self.steps[index].answered < u64::MAX);
        while self.is_placed.get(self.at.first) == Some(&true) {
            self.at.first += 1;
        }
    }

    fn go_back(&mut self, before: Position) {
        while self.changes.len() > before.changes {
            match self.changes.pop().expect("the length was just checked") {
                Change::Began(index) => {
                    let step = self.steps[index];
                    let group = &mut self.groups[step.value];
                    if step.write {
                        group.writes.remove(&(step.answered, index));
                        group.hints.remove(&(step.hint, index));
                        self.order.remove(&(step.hint, index, step.value));
                    } else {
                        group.reads.pop();
                    }
                }
                Change::Read(index) => {
                    let group = &mut self.groups[self.steps[index].value];
                    group.unplaced_reads += 1;
                    group.reads.push(index);
                    self.is_placed[index] = false;
                }
                Change::Write { write, hint } => {
                    let value = self.steps[write.1].value;
                    let group = &mut self.groups[value];
                    group.unplaced_writes += 1;
                    group.writes.insert(write);
                    group.hints.insert(hint);
                    self.order.insert((hint.0, hint.1, value));
                    self.is_placed[write.1] = false;
                }
            }
        }
        self.at = before;
    }

    fn state(&self) -> State {
        let first = self.at.first;
        let after = (first..self.at.began).filter(|index| self.is_placed[*index]);
        (first, after.collect())
    }
}

/// The number of the value of a missing key.
const EMPTY: ValueId = 0;

/// The maximum number of steps that the visited states of one search hold together. This
/// corresponds to 4 MB and about one second.
const BUDGET: usize = 500_000;
