//! The history of client calls.

use std::collections::BTreeMap;

use crate::grade::finding::Finding;
use epaxos_core::check::Property;
use epaxos_core::check::client_history::{ClientCall, ClientHistory};
use epaxos_core::check::history::describe_violation;
use epaxos_core::check::linearization::{Call, OrderVerdict, first_unexplained, verdict};
use epaxos_protocol::command::{Command, Key, Operation, Outcome, RequestId};
use epaxos_protocol::id::ReplicaId;

/// All calls, by their main key.
#[derive(Debug, Default)]
pub struct Calls {
    /// The number of requests and answers so far, which orders them.
    clock: u64,
    of: BTreeMap<Key, BTreeMap<RequestId, Call>>,
}

impl Calls {
    /// Records a request.
    pub fn record_request(&mut self, command: &Command) {
        self.clock += 1;
        let (operation, asked) = (command.operation.clone(), self.clock);
        let call = Call { operation, asked, answer: None, hint: 0 };
        let of = self.of.entry(command.operation.key().clone()).or_default();
        of.insert(command.request.clone(), call);
    }

    /// Records an answer.
    pub fn record_answer(&mut self, command: &Command, outcome: &Outcome) {
        self.clock += 1;
        if *outcome == Outcome::Unknown {
            // The command may have taken effect or not, as if it had no answer.
            return;
        }
        let of = self.of.get_mut(command.operation.key());
        if let Some(call) = of.and_then(|calls| calls.get_mut(&command.request)) {
            call.answer = Some((self.clock, outcome.clone()));
        }
    }

    /// Returns the violations of linearizability: histories that no single store could produce.
    pub fn violations(&self) -> Vec<Finding> {
        let property = Property::Linearizability.name();
        let mut operations =
            self.of.values().flat_map(BTreeMap::values).map(|call| &call.operation);
        if operations.any(Operation::ties_keys) {
            return self.violations_across_keys().into_iter().map(Finding::from).collect();
        }
        let wrong = |(key, calls): (&Key, &BTreeMap<RequestId, Call>)| {
            let calls: Vec<_> = calls.values().cloned().collect();
            let wrong = verdict(&calls) == OrderVerdict::Violated;
            let found = || describe_violation(key, &calls, first_unexplained(&calls));
            wrong.then(|| Finding::about(key, format!("{property}: {}", found())))
        };
        self.of.iter().filter_map(wrong).collect()
    }

    /// Returns the violations in a history whose transactions or lists tie keys together.
    fn violations_across_keys(&self) -> Vec<String> {
        let calls = self.of.values().flatten().map(|(request, call)| ClientCall {
            request: request.clone(),
            // No verdict depends on it.
            replica: ReplicaId(0),
            call: call.clone(),
            condition: None,
        });
        let mut history = ClientHistory { calls: calls.collect(), faults: Vec::new() };
        history.calls.sort_by_key(|it| it.call.asked);
        let wrong =
            history.verdicts().into_iter().filter(|it| it.verdict == OrderVerdict::Violated);
        let property = Property::Linearizability.name();
        let offenders = wrong.map(|it| match it.offender {
            Some(index) => history.calls[index].to_string(),
            None => "the answers that clients received".to_owned(),
        });
        offenders
            .map(|it| format!("{property}: no order of the operations explains {it}"))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::command::TransactionResult;

    #[test]
    fn a_transaction_counts_for_all_its_keys() {
        let operation = Operation::from_words(&["txn", "put", "x", "1", "and", "put", "y", "2"]);
        let result = TransactionResult { succeeded: true, reads: Vec::new() };
        let history = [
            (operation.unwrap(), Outcome::Transacted(result.into()), 0),
            (Operation::get("y"), Outcome::Found(b"2".into()), 0),
            (Operation::get("y"), Outcome::NotFound, 1),
        ];
        let mut calls = Calls::default();
        for ((operation, outcome, violations), number) in history.into_iter().zip(1..) {
            let command = Command { request: RequestId::named("ann", number), operation };
            calls.record_request(&command);
            calls.record_answer(&command, &outcome);
            assert_eq!(calls.violations().len(), violations, "{:?}", calls.violations());
        }
    }

    #[test]
    fn a_stale_read_is_a_violation() {
        let mut calls = Calls::default();
        let mut number = 0;
        let mut call = |calls: &mut Calls, operation, outcome| {
            number += 1;
            let command = Command { request: RequestId::named("ann", number), operation };
            calls.record_request(&command);
            calls.record_answer(&command, &outcome);
        };
        call(&mut calls, Operation::put("x", "1"), Outcome::Written);
        call(&mut calls, Operation::put("x", "2"), Outcome::Written);
        call(&mut calls, Operation::get("x"), Outcome::Found(b"2".into()));
        assert_eq!(calls.violations(), []);
        call(&mut calls, Operation::get("x"), Outcome::Found(b"1".into()));
        assert_eq!(
            calls.violations().iter().map(|found| &found.sentence).collect::<Vec<_>>(),
            [
                "linearizability: no order of the operations on x explains answer 4 (get x = 1); the \
                 answers before it are linearizable"
            ]
        );
    }
}
