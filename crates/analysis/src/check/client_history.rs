//! What clients have observed, with the evidence for the verdict on it: a linear order, or the
//! longest prefix that has one and the answer that ends it.

use std::fmt;

use crate::check::compare_and_set::{self, Evidence};
use crate::check::linearization::{self, Call, OrderVerdict, Unexplained, bisect};
use crate::check::serialization::{self, Groups, Serialization};
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::{Key, Operation, Outcome, RequestId, Value, text};
use epaxos_protocol::terms::id::ReplicaId;

/// The calls of all clients, and the faults in the meantime. Times count events.
#[derive(Clone, Debug, Default)]
pub struct ClientHistory {
    /// The calls, in the order of their requests.
    pub calls: Vec<ClientCall>,
    /// The time and the description of each fault.
    pub faults: Vec<(u64, String)>,
}

/// A call with its origin.
#[derive(Clone, Debug)]
pub struct ClientCall {
    /// The client and its number for the call.
    pub request: RequestId,
    /// The replica that received the call.
    pub replica: ReplicaId,
    /// The operation, its times and its answer.
    pub call: Call,
    /// For a compare-and-set, what a read must return just before the write.
    pub condition: Option<Outcome>,
}

/// The verdict on the calls of one key, or on those of all keys that transactions and lists access. Calls are indices into [`ClientHistory::calls`].
#[derive(Clone, Debug)]
pub struct KeyVerdict {
    /// The key, or one of the keys.
    pub key: Key,
    /// Whether its calls are linearizable.
    pub verdict: OrderVerdict,
    /// A linear order of the calls, or of the longest prefix that has one.
    pub order: Vec<usize>,
    /// The call with the first answer that no order explains.
    pub offender: Option<usize>,
}

impl fmt::Display for ClientCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.request, self.call.operation)?;
        if let Some(condition) = &self.condition {
            write!(f, " if {condition}")?;
        }
        match &self.call.answer {
            Some((_, outcome)) => write!(f, " = {outcome}"),
            None => f.write_str(", no answer"),
        }
    }
}

impl ClientCall {
    /// Returns whether two calls have the same main key, or interfere.
    pub fn is_related_to(&self, other: &Self) -> bool {
        let (mine, theirs) = (&self.call.operation, &other.call.operation);
        mine.key() == theirs.key() || mine.interferes_with(theirs)
    }

    /// Returns the time of the answer; [`u64::MAX`] without one.
    pub fn end(&self) -> u64 {
        self.call.answer.as_ref().map_or(u64::MAX, |(time, _)| *time)
    }
}

impl ClientHistory {
    /// Checks the calls of each key.
    pub fn verdicts(&self) -> Vec<KeyVerdict> {
        self.verdicts_from(None)
    }

    /// Checks the calls of each key, which has the value `initial` at first.
    ///
    /// Many stores answer "not found" for a key that still has its initial value. So a read may do
    /// that before the first write, unless some call deletes the key or expects it to be missing.
    pub fn verdicts_from(&self, initial: Option<&Value>) -> Vec<KeyVerdict> {
        let Groups { by_key, tied } = Groups::of(self.calls.iter().map(|it| &it.call.operation));
        let verdicts =
            by_key.into_iter().map(|(key, indices)| self.verdict(key, &indices, initial));
        verdicts.chain(self.tied_verdict(&tied)).collect()
    }

    /// Checks the calls on the keys of transactions and lists. Only the runs of replicas have such calls, so
    /// there is no initial value.
    fn tied_verdict(&self, indices: &[usize]) -> Option<KeyVerdict> {
        let calls: Vec<_> = indices.iter().map(|index| self.calls[*index].call.clone()).collect();
        let Serialization { verdict, order, offender } = serialization::search(&calls);
        let key = calls.get(offender.unwrap_or(0))?.operation.key().clone();
        let order = order.into_iter().map(|index| indices[index]).collect();
        Some(KeyVerdict { key, verdict, order, offender: offender.map(|index| indices[index]) })
    }

    fn verdict(&self, key: &Key, indices: &[usize], initial: Option<&Value>) -> KeyVerdict {
        let own = indices.iter().map(|index| &self.calls[*index]);
        let (mut calls, mut conditions): (Vec<_>, Vec<_>) =
            own.map(|it| (it.call.clone(), it.condition.as_ref())).unzip();
        if let Some(value) = initial {
            prepend(Operation::Put(key.clone(), value.clone()), &mut calls, &mut conditions);
        }
        let Evidence { verdict, order, offender } = evidence(&calls, &conditions);
        let original = |index: usize| Some(indices[index.checked_sub(initial.iter().len())?]);
        let order = order.into_iter().filter_map(original).collect();
        KeyVerdict { key: key.clone(), verdict, order, offender: offender.and_then(original) }
    }

    /// Describes a violation: the end of the prefix, the offending call, and the calls at its time.
    /// Returns no line if the verdict names no such call.
    pub fn describe(&self, KeyVerdict { key, order, offender, .. }: &KeyVerdict) -> Vec<String> {
        let Some(offender) = offender.map(|index| &self.calls[index]) else { return Vec::new() };
        let (name, length) = (text(key.as_bytes()), counted(order.len(), "operation"));
        let mut lines = vec![format!("the longest linearizable prefix on {name} has {length}:")];
        let last = order.iter().zip(1..).skip(order.len().saturating_sub(NEIGHBOURS));
        lines.extend(last.map(|(index, place)| format!("  {place}. {}", self.calls[*index])));
        lines.push(format!("no order explains the next answer: {offender}"));
        let overlaps = |other: &&ClientCall| {
            !std::ptr::eq(*other, offender)
                && other.is_related_to(offender)
                && other.call.asked < offender.end()
                && other.end() > offender.call.asked
        };
        let concurrent = self.calls.iter().rev().filter(overlaps).take(NEIGHBOURS);
        lines.extend(concurrent.map(|other| format!("  at the same time: {other}")));
        lines
    }
}

/// Puts the write of the initial value before the calls of a key.
fn prepend(operation: Operation, calls: &mut Vec<Call>, conditions: &mut Vec<Option<&Outcome>>) {
    for call in calls.iter_mut() {
        call.asked += 1;
        call.answer.iter_mut().for_each(|(time, _)| *time += 1);
    }
    let may_seem_missing = calls.iter().any(|it| matches!(it.answer, Some((_, Outcome::NotFound))))
        && !calls.iter().any(|it| matches!(it.operation, Operation::Delete(_)))
        && !conditions.contains(&Some(&Outcome::NotFound));
    // Without an answer and with this condition, it takes effect at any time before the first write.
    let answer = (!may_seem_missing).then_some((1, Outcome::Written));
    calls.insert(0, Call { operation, asked: 0, answer, hint: 0 });
    conditions.insert(0, may_seem_missing.then_some(&Outcome::NotFound));
}

/// Decides on the calls of one key, with the cheapest search that can.
fn evidence(calls: &[Call], conditions: &[Option<&Outcome>]) -> Evidence {
    let holds = |order| Evidence { verdict: OrderVerdict::Holds, order, offender: None };
    if let Some(order) = hinted_order(calls, conditions) {
        return holds(order);
    }
    if conditions.iter().any(Option::is_some) {
        return compare_and_set::search(calls, conditions);
    }
    let search = |answers| linearization::order(calls, answers);
    match search(usize::MAX) {
        Ok(order) => holds(order),
        Err(OrderVerdict::Undecided) => compare_and_set::search(calls, conditions),
        Err(verdict) => match bisect(calls, search) {
            Some(Unexplained { call, explained }) => {
                let order = search(explained).unwrap_or_default();
                Evidence { verdict, order, offender: Some(call) }
            }
            None => Evidence { verdict, ..compare_and_set::search(calls, conditions) },
        },
    }
}

/// Returns the order of the hints if it is a linearization. Of all valid orders, a reader expects
/// the one in which the replicas have executed the calls.
fn hinted_order(calls: &[Call], conditions: &[Option<&Outcome>]) -> Option<Vec<usize>> {
    let has_effect = |call: &Call| call.answer.is_some() || call.hint != usize::MAX;
    let mut order: Vec<_> = (0..calls.len()).filter(|index| has_effect(&calls[*index])).collect();
    order.sort_by_key(|index| calls[*index].hint);
    let (mut content, mut latest_request) = (Outcome::NotFound, 0);
    for index in &order {
        let Call { operation, asked, answer, .. } = &calls[*index];
        latest_request = latest_request.max(*asked);
        let result = if operation.is_write() { &Outcome::Written } else { &content };
        if answer.as_ref().is_some_and(|(time, it)| *time <= latest_request || it != result)
            || conditions[*index].is_some_and(|it| *it != content)
        {
            return None;
        }
        if let Some((_, value)) = operation.change() {
            content = value.cloned().map_or(Outcome::NotFound, Outcome::Found);
        }
    }
    Some(order)
}

/// The number of calls that a description shows before the offending one, and beside it.
const NEIGHBOURS: usize = 5;
