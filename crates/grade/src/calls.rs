//! The history of client calls.

use std::collections::BTreeMap;

use crate::finding::Finding;
use epaxos_analysis::check::Property;
use epaxos_analysis::check::client_history::{ClientCall, ClientHistory};
use epaxos_analysis::check::history::describe_violation;
use epaxos_analysis::check::linearization::{Call, OrderVerdict, first_unexplained, verdict};
use epaxos_protocol::terms::command::{Command, Key, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// All calls, by their main key.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    /// The number of requests and answers so far, which orders them.
    clock: u64,
    of: BTreeMap<Key, BTreeMap<RequestId, Call>>,
    origins: BTreeMap<RequestId, Origin>,
}

/// Where in a run an answer comes from.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Origin {
    /// The replica that has answered.
    pub replica: ReplicaId,
    /// The instance of the request, if a message has shown it.
    pub instance: Option<InstanceId>,
    /// The number of steps up to the answer.
    pub step: u64,
}

impl Calls {
    /// Records a request.
    pub(crate) fn record_request(&mut self, command: &Command) {
        self.clock += 1;
        let (operation, asked) = (command.operation.clone(), self.clock);
        let call = Call { operation, asked, answer: None, hint: 0 };
        let of = self.of.entry(command.operation.key().clone()).or_default();
        of.insert(command.request.clone(), call);
    }

    /// Records an answer.
    pub(crate) fn record_answer(&mut self, command: &Command, outcome: &Outcome, origin: Origin) {
        self.clock += 1;
        self.origins.insert(command.request.clone(), origin);
        if *outcome == Outcome::Unknown {
            // The command may have taken effect or not, as if it had no answer.
            return;
        }
        let of = self.of.get_mut(command.operation.key());
        if let Some(call) = of.and_then(|calls| calls.get_mut(&command.request)) {
            call.answer = Some((self.clock, outcome.clone()));
        }
    }

    /// Returns the origin of the answer to a request.
    pub(crate) fn origin(&self, request: &RequestId) -> Option<Origin> {
        self.origins.get(request).copied()
    }

    /// Returns the violations of linearizability: histories that no single store could produce.
    pub(crate) fn violations(&self) -> Vec<Finding> {
        let mut operations =
            self.of.values().flat_map(BTreeMap::values).map(|call| &call.operation);
        if operations.any(Operation::ties_keys) {
            return self.violations_across_keys();
        }
        self.of.iter().filter_map(|(key, calls)| self.violation(key, calls)).collect()
    }

    fn violation(&self, key: &Key, requests: &BTreeMap<RequestId, Call>) -> Option<Finding> {
        let calls: Vec<_> = requests.values().cloned().collect();
        if verdict(&calls) != OrderVerdict::Violated {
            return None;
        }
        let unexplained = first_unexplained(&calls);
        let offender = unexplained.and_then(|found| requests.iter().nth(found.call));
        let sentence = describe_violation(key, &calls, unexplained);
        let writes = offender.into_iter().flat_map(|(_, read)| rival_writes(requests, read));
        let instances = writes.filter_map(|request| self.origin(request)?.instance);
        Some(
            self.wrong_answer(&sentence, offender.map(|(request, _)| request))
                .involving(instances)
                .on(key),
        )
    }

    fn wrong_answer(&self, sentence: &str, request: Option<&RequestId>) -> Finding {
        let finding = Finding::breaking(Property::Linearizability.name(), sentence);
        match request.and_then(|request| self.origin(request)) {
            Some(Origin { replica, instance, step }) => {
                finding.by([replica]).involving(instance).after(Some(step))
            }
            None => finding,
        }
    }

    /// Returns the violations in a history whose transactions or lists tie keys together.
    fn violations_across_keys(&self) -> Vec<Finding> {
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
        let findings = wrong.map(|verdict| {
            let offender = verdict.offender.map(|index| &history.calls[index]);
            let answer = offender
                .map_or("the answers that clients received".to_owned(), ToString::to_string);
            let sentence = format!("no order of the operations explains {answer}");
            self.wrong_answer(&sentence, offender.map(|call| &call.request))
        });
        findings.collect()
    }
}

/// Returns two writes that were answered before a read: the last one that it has not seen, and the one that it has.
fn rival_writes<'a>(
    requests: &'a BTreeMap<RequestId, Call>,
    read: &'a Call,
) -> impl Iterator<Item = &'a RequestId> {
    [false, true].into_iter().filter_map(move |is_seen| {
        let (end, outcome) = read.answer.as_ref()?;
        let writes = requests.iter().filter_map(|(request, call)| {
            let (_, value) = call.operation.change()?;
            let (answered, _) = call.answer.as_ref()?;
            (answered < end && (value == outcome.value()) == is_seen).then_some((answered, request))
        });
        writes.max().map(|(_, request)| request)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::command::TransactionResult;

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
            calls.record_answer(&command, &outcome, Origin::default());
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
            let instance = Some(InstanceId::new(ReplicaId(1), number));
            calls.record_answer(
                &command,
                &outcome,
                Origin { replica: ReplicaId(1), instance, step: 10 * number },
            );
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
        let cause = calls.violations().remove(0).cause;
        assert_eq!(cause.instances, [4, 2, 1].map(|slot| InstanceId::new(ReplicaId(1), slot)));
        assert_eq!(cause.replicas, [ReplicaId(1)]);
        assert_eq!(cause.step, Some(40));
    }
}
