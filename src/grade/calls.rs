//! The history of client calls.

use std::collections::BTreeMap;

use epaxos_core::check::Property;
use epaxos_core::check::history::describe_violation;
use epaxos_core::check::linearization::{Call, OrderVerdict, first_unexplained, verdict};
use epaxos_protocol::command::{Command, Key, Outcome, RequestId};

/// All calls, by key.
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
    pub fn violations(&self) -> Vec<String> {
        let property = Property::Linearizability.name();
        let wrong = |(key, calls): (&Key, &BTreeMap<RequestId, Call>)| {
            let calls: Vec<_> = calls.values().cloned().collect();
            let wrong = verdict(&calls) == OrderVerdict::Violated;
            let found = || describe_violation(key, &calls, first_unexplained(&calls));
            wrong.then(|| format!("{property}: {}", found()))
        };
        self.of.iter().filter_map(wrong).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::command::Operation;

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
        assert_eq!(calls.violations(), Vec::<String>::new());
        call(&mut calls, Operation::get("x"), Outcome::Found(b"1".into()));
        assert_eq!(
            calls.violations(),
            [
                "linearizability: no order of the operations on x explains answer 4 (get x = 1); the \
                 answers before it are linearizable"
            ]
        );
    }
}
