//! The history of requests and replies, and the check whether a single store could have given these
//! replies (see [`linearization`]).

use std::collections::BTreeMap;

use crate::check::client_history::{ClientCall, ClientHistory};
use crate::check::execution::Executions;
use crate::check::fact::Fact;
use crate::check::linearization::{self, Call, OrderVerdict, Unexplained};
use crate::check::property::Property;
use crate::check::serialization::{self, Groups, Serialization};
use crate::check::violation::ViolationLog;
use epaxos_protocol::terms::command::{Command, Key, Outcome, text};
use epaxos_protocol::terms::id::ReplicaId;

/// The requests of clients and the replies to them.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    calls: BTreeMap<Command, CallTimes>,
    faults: Vec<(u64, String)>,
    clock: u64,
    /// The number of requests that the checker has forgotten because the run is too long to search
    /// for a linear order.
    forgotten: usize,
}

/// The time of a request, its answer with the time, and the replica that received it first.
type CallTimes = (u64, Option<(u64, Outcome)>, ReplicaId);

impl History {
    /// Records a fault after the facts so far.
    pub(super) fn record_fault(&mut self, description: String) {
        self.clock += 1;
        self.faults.push((self.clock, description));
    }

    /// Returns the calls and the faults, unless some calls are forgotten.
    pub(super) fn of_clients(&self, executions: &Executions) -> Option<ClientHistory> {
        let calls = self.calls(executions).map(|(command, replica, call)| ClientCall {
            request: command.request.clone(),
            replica,
            call,
            condition: None,
        });
        let mut calls: Vec<_> = calls.collect();
        calls.sort_by_key(|call| call.call.asked);
        (!self.is_shortened()).then(|| ClientHistory { calls, faults: self.faults.clone() })
    }

    fn calls(&self, executions: &Executions) -> impl Iterator<Item = (&Command, ReplicaId, Call)> {
        let is_tied = self.calls.keys().any(|command| command.operation.ties_keys());
        self.calls.iter().map(move |(command, (asked, answer, replica))| {
            let hint = if is_tied { executions.rank(command) } else { executions.place(command) };
            let hint = hint.unwrap_or(usize::MAX);
            let operation = command.operation.clone();
            (command, *replica, Call { operation, asked: *asked, answer: answer.clone(), hint })
        })
    }

    /// Returns the number of requests.
    pub(super) fn len(&self) -> usize {
        self.calls.len() + self.forgotten
    }

    /// Whether the checker has forgotten requests, so that it does not search for a linear order.
    pub(super) fn is_shortened(&self) -> bool {
        self.forgotten > 0
    }

    /// Forgets the history if it is too long for a search. Only runs that truncate their log call
    /// this. Returns whether the history is too long.
    pub(super) fn shorten(&mut self) -> bool {
        let too_long = self.forgotten > 0 || self.calls.len() > CALLS_MAX;
        if too_long {
            self.forgotten += self.calls.len();
            self.calls.clear();
        }
        too_long
    }

    pub(super) fn observe(&mut self, replica: ReplicaId, fact: &Fact<'_>) {
        self.clock += 1;
        match fact {
            Fact::Proposed { commands, .. } => {
                for command in commands.iter().filter(|it| !it.is_sweep()) {
                    // A repeated or reproposed command keeps the time of its first request.
                    if !self.calls.contains_key(command) {
                        self.calls.insert(command.clone(), (self.clock, None, replica));
                    }
                }
            }
            // The command may have taken effect or not.
            Fact::Replied { outcome: Outcome::Unknown, .. } => {}
            Fact::Replied { command, outcome } => {
                if let Some((_, answer @ None, _)) = self.calls.get_mut(*command) {
                    *answer = Some((self.clock, (*outcome).clone()));
                }
            }
            Fact::Wiped(_) => self.record_fault(format!("{replica} starts with an empty disk")),
            Fact::Crashed => self.record_fault(format!("{replica} crashes")),
            Fact::Restarted => self.record_fault(format!("{replica} restarts")),
            _ => {}
        }
    }

    pub(super) fn finish(&self, executions: &Executions, report: &mut ViolationLog) {
        report.undecided.clear();
        if self.forgotten > 0 {
            return;
        }
        let all: Vec<_> =
            self.calls(executions).map(|(command, _, call)| (command, call)).collect();
        let select = |indices: Vec<usize>| -> (Vec<_>, Vec<_>) {
            indices.into_iter().map(|index| all[index].clone()).unzip()
        };
        let Groups { by_key, tied } = Groups::of(all.iter().map(|(_, call)| &call.operation));
        let (commands, calls) = select(tied);
        let Serialization { verdict, offender, .. } = serialization::search(&calls);
        if let Some(offender) = offender {
            let Call { operation, answer, .. } = &calls[offender];
            let (_, answer) = answer.as_ref().expect("only an answer can be wrong");
            let sentence = format!(
                "no order of the operations on all keys explains {operation} = {answer} together with \
                 the earlier answers"
            );
            let instance = executions.instance(commands[offender]);
            report.violation(Property::Linearizability, None, instance, sentence);
        } else if verdict == OrderVerdict::Undecided {
            let count = calls.len();
            report
                .undecided
                .push(format!("the {count} operations on keys of transactions and lists"));
        }
        for (key, indices) in by_key {
            let (commands, calls) = select(indices);
            match linearization::verdict(&calls) {
                OrderVerdict::Holds => {}
                OrderVerdict::Undecided => {
                    let (count, key) = (calls.len(), text(key.as_bytes()));
                    report.undecided.push(format!("the {count} operations on {key}"));
                }
                OrderVerdict::Violated => {
                    let unexplained = linearization::first_unexplained(&calls);
                    let command = unexplained.map(|found| commands[found.call]);
                    let instance = command.and_then(|command| executions.instance(command));
                    let sentence = describe_violation(key, &calls, unexplained);
                    report.violation(Property::Linearizability, None, instance, sentence);
                }
            }
        }
    }
}

/// Describes why the replies to the calls on one key are not linearizable.
pub fn describe_violation(key: &Key, calls: &[Call], unexplained: Option<Unexplained>) -> String {
    let none = format!("no order of the operations on {} explains", text(key.as_bytes()));
    match unexplained.map(|it| (&calls[it.call], it.explained)) {
        Some((Call { operation, answer: Some((_, answer)), .. }, explained)) => format!(
            "{none} answer {} ({operation} = {answer}); the answers before it are linearizable",
            explained + 1
        ),
        _ => format!("{none} the answers that clients received"),
    }
}

/// The maximum length of a history in a run that truncates its log. A search for an order of more
/// requests would take too long.
const CALLS_MAX: usize = 100_000;
