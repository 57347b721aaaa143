//! Tracks the activity in a cluster: which messages, proposals and answers are still on their way.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_observe::control::request::ProposalResult;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, StepInput};
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::in_flight::{Flight, InFlight};
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The pending activity of a cluster: messages and proposals that will have an effect without any
/// further input. [`InFlight`] has the messages. Every event arrives before its effects, so both are
/// complete, except for the requests of other clients.
#[derive(Debug, Default)]
pub(super) struct Quiescence {
    /// Our proposals that no replica has processed yet.
    unprocessed: BTreeSet<RequestId>,
    /// Our proposals whose answer has overtaken the report of the step that sent it, each with its replica. A
    /// replica in another process sends them on different connections.
    unreported: BTreeMap<RequestId, ReplicaId>,
    /// The replicas whose steps do not arrive at present.
    unobserved: ReplicaSet,
    /// Our proposals that failed before a replica processed them.
    rejected: BTreeSet<RequestId>,
    /// Our proposals without an answer, each with its replica.
    open: BTreeMap<RequestId, ReplicaId>,
    /// Answers that a replica has sent and that have not arrived, each with its position in the
    /// order of all answers. When a replica stops, it sends errors to all waiting clients.
    answered: BTreeMap<RequestId, u64>,
    answers: u64,
}

impl Quiescence {
    /// Adds our own proposals to a replica.
    pub(crate) fn submit<'a>(
        &mut self,
        at: ReplicaId,
        requests: impl Iterator<Item = &'a RequestId>,
    ) {
        for request in requests {
            self.unprocessed.insert(request.clone());
            self.open.insert(request.clone(), at);
        }
    }

    /// Processes an event.
    pub(crate) fn record(&mut self, event: &ClusterEvent) {
        if let ClusterEvent::Throttled { replica, .. }
        | ClusterEvent::Reachability { replica, failure: Some(_) } = event
        {
            self.unobserved.insert(*replica);
            self.unreported.retain(|_, at| at != replica);
        }
        let ClusterEvent::Step(step) = event else { return };
        match &step.input {
            StepInput::Propose(commands) => {
                for command in commands {
                    self.unprocessed.remove(&command.request);
                }
            }
            StepInput::Crash | StepInput::Panic(_) | StepInput::Wipe(_) => {
                self.record_errors(step.replica);
            }
            // The replica was throttled, and has skipped the steps that processed proposals.
            StepInput::Show(_) => {
                self.unobserved.remove(step.replica);
                self.unreported.retain(|_, at| *at != step.replica);
                let open = &self.open;
                self.unprocessed.retain(|request| open.get(request) != Some(&step.replica));
            }
            StepInput::Deliver(_)
            | StepInput::Drop(_)
            | StepInput::Duplicate(..)
            | StepInput::Lose(_)
            | StepInput::Wake
            | StepInput::Restart
            | StepInput::Load(_)
            | StepInput::Change(_)
            | StepInput::Reconnect(_)
            | StepInput::Unreachable(_) => {}
        }
        for effect in &step.effects {
            if let Effect::Reply(reply) = effect {
                self.unreported.remove(&reply.command.request);
                self.record_reply(&reply.command.request);
            }
        }
        let stops_serving = |it: &Effect| {
            matches!(
                it.event(),
                Some(Event::Change(ChangeEvent::Fetching(..) | ChangeEvent::Removed(_)))
            )
        };
        if step.effects.iter().any(stops_serving) {
            self.record_errors(step.replica);
        }
    }

    /// Records that a replica has sent an answer to one of our proposals.
    fn record_reply(&mut self, request: &RequestId) {
        if self.open.contains_key(request) && !self.answered.contains_key(request) {
            self.answered.insert(request.clone(), self.answers);
            self.answers += 1;
        }
    }

    /// Records the errors that a replica sends to its waiting clients when it stops. Proposals that
    /// it has not processed yet get their answer later.
    fn record_errors(&mut self, replica: ReplicaId) {
        let waiting = self
            .open
            .iter()
            .filter(|(request, at)| **at == replica && !self.unprocessed.contains(request));
        let waiting: Vec<RequestId> = waiting.map(|(request, _)| request.clone()).collect();
        for request in &waiting {
            self.record_reply(request);
        }
    }

    /// Records the arrival of an answer to one of our proposals. Returns its position in the order
    /// in which the replicas sent the answers: each answer uses a separate call, and calls may
    /// overtake each other.
    pub(crate) fn record_answer(&mut self, answer: &ProposalResult) -> u64 {
        let at = self.open.remove(&answer.request);
        let position = self.answered.remove(&answer.request);
        if self.unprocessed.remove(&answer.request) && answer.result.is_err() {
            self.rejected.insert(answer.request.clone());
        }
        // An error may come from the connection, and a replica that skips steps reports no reply.
        if answer.result.is_ok()
            && position.is_none()
            && let Some(at) = at.filter(|at| !self.unobserved.contains(*at))
        {
            self.unreported.insert(answer.request.clone(), at);
        }
        position.unwrap_or(self.answers)
    }

    /// Returns whether each answer that has arrived is also in the reported steps.
    pub(crate) fn are_answers_reported(&self) -> bool {
        self.unreported.is_empty()
    }

    /// Returns the number of our proposals that no replica has processed yet.
    pub(crate) fn unprocessed(&self) -> usize {
        self.unprocessed.len()
    }

    /// Returns whether each of these proposals was processed by a replica or has failed.
    pub(crate) fn are_processed(&self, requests: &[RequestId]) -> bool {
        !requests.iter().any(|it| self.unprocessed.contains(it) || self.unreported.contains_key(it))
    }

    /// Returns whether a proposal failed before any replica processed it, and so had no effect.
    /// Returns true only once per proposal.
    pub(crate) fn take_rejected(&mut self, request: &RequestId) -> bool {
        self.rejected.remove(request)
    }

    /// Returns whether nothing is pending. While the cluster is paused, delays do not end and do
    /// not count.
    pub(crate) fn is_quiet(&self, in_flight: &InFlight, paused: bool) -> bool {
        in_flight.in_transit() == 0
            && (paused || in_flight.delayed() == 0)
            && self.unprocessed.is_empty()
            && self.unreported.is_empty()
            && self.answered.is_empty()
    }

    /// Describes the pending activity in words.
    pub(crate) fn describe(&self, in_flight: &InFlight) -> String {
        let counts = [
            (in_flight.in_transit(), "message", "in transit"),
            (in_flight.delayed(), "message", "delayed"),
            (self.unprocessed.len(), "proposal", "not processed"),
            (self.unreported.len(), "proposal", "not reported"),
            (self.answered.len(), "answer", "in transit"),
        ];
        let counts = counts.into_iter().filter(|(count, ..)| *count > 0);
        let counts = counts.map(|(count, what, how)| format!("{} {how}", counted(count, what)));
        let first = in_flight.iter().find(|flight| flight.held.is_none());
        let delayed = |flight: &&Flight| matches!(flight.held, Some(HeldBy::Delay(_)));
        let example = first.or_else(|| in_flight.held().find(delayed));
        let example = example.map(|flight| format!("such as {}", flight.envelope));
        counts.chain(example).collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::Step;
    use epaxos_protocol::terms::command::{Command, Operation, Outcome};
    use epaxos_protocol::terms::time::Time;

    fn note(quiescence: &mut Quiescence, replica: u8, input: StepInput) {
        let (replica, now) = (ReplicaId(replica), Time(0));
        let step = Step { replica, now, input, effects: Vec::new(), timer: None };
        quiescence.record(&ClusterEvent::Step(step.into()));
    }

    fn note_reply(quiescence: &mut Quiescence, replica: ReplicaId, command: Command) {
        let reply = epaxos_protocol::Reply {
            command,
            outcome: Outcome::Written,
            commit_latency: None,
            execute_latency: None,
            path: None,
        };
        let effects = vec![Effect::Reply(reply)];
        let step = Step { replica, now: Time(0), input: StepInput::Wake, effects, timer: None };
        quiescence.record(&ClusterEvent::Step(step.into()));
    }

    #[test]
    fn an_answer_that_overtakes_its_step_waits_for_it_unless_steps_are_skipped() {
        let (mut quiescence, replica) = (Quiescence::default(), ReplicaId(1));
        let request = RequestId::named("client", 1);
        let answer = ProposalResult { request: request.clone(), result: Ok(Outcome::Written) };
        let is_done = |it: &Quiescence| {
            let is_quiet = it.is_quiet(&InFlight::default(), true);
            assert_eq!(it.are_processed(std::slice::from_ref(&request)), is_quiet);
            is_quiet
        };
        let overtake = |it: &mut Quiescence| {
            it.submit(replica, [&request].into_iter());
            it.record_answer(&answer);
            is_done(it)
        };
        assert!(!overtake(&mut quiescence));
        let command = Command { request: request.clone(), operation: Operation::delete("x") };
        note(&mut quiescence, 1, StepInput::Propose(vec![command.clone()]));
        assert!(!is_done(&quiescence), "a later step has sent the answer");
        note_reply(&mut quiescence, replica, command);
        assert!(is_done(&quiescence) && !overtake(&mut quiescence));
        quiescence.record(&ClusterEvent::Throttled { replica, skipped: 1 });
        assert!(is_done(&quiescence) && overtake(&mut quiescence));
    }

    /// The error arrives in a separate call. Code that checks right after the crash must not miss
    /// it.
    #[test]
    fn waiting_clients_of_a_stopped_replica_receive_an_error() {
        for stop in [StepInput::Crash, StepInput::Panic("injected".to_owned())] {
            let mut quiescence = Quiescence::default();
            let requests = [1, 2, 3].map(|number| RequestId::named("client", number));
            quiescence.submit(ReplicaId(1), requests[..2].iter());
            quiescence.submit(ReplicaId(2), requests[2..].iter());
            for (request, at) in requests.iter().zip([1, 1, 2]) {
                let (request, operation) = (request.clone(), Operation::get("x"));
                let commands = vec![Command { request, operation }];
                note(&mut quiescence, at, StepInput::Propose(commands));
            }
            assert!(
                quiescence.is_quiet(&InFlight::default(), true),
                "open proposals alone are no activity"
            );
            note(&mut quiescence, 1, stop);
            assert!(!quiescence.is_quiet(&InFlight::default(), true));
            // The later answer may arrive first.
            let position = |quiescence: &mut Quiescence, index: usize| {
                let (request, result) = (requests[index].clone(), Err("R1 is down".to_owned()));
                quiescence.record_answer(&ProposalResult { request, result })
            };
            assert_eq!([position(&mut quiescence, 1), position(&mut quiescence, 0)], [1, 0]);
            assert!(
                quiescence.is_quiet(&InFlight::default(), true),
                "the proposal at R2 is still open"
            );
        }
    }
}
