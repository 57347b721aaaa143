//! The record of the user's open proposals. It follows from the reports of a cluster, as the view does, so a cluster,
//! its monitor and a replay all have the same one.

use std::collections::BTreeMap;

use crate::control::request::ProposalResult;
use crate::control::request::Report;
use crate::events::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The proposals without an answer. Those of a load or of other clients are not among them.
#[derive(Clone, Debug, Default)]
pub struct Proposals {
    open: BTreeMap<RequestId, Proposal>,
    submissions: u64,
}

/// What is known about a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// The number of its submission, from 1. The operations of a batch share it.
    pub submission: u64,
    /// The replica that it was last sent to.
    pub leader: ReplicaId,
    /// What it asks for.
    pub operation: Operation,
    /// Its instance, once it has one.
    pub instance: Option<InstanceId>,
    /// How far it has come.
    pub stage: Stage,
    /// The number of its open calls. A retry has the same request ID.
    calls: usize,
}

/// The way of a proposal, as the reported steps show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// No step has shown it yet.
    Sent,
    /// Its leader has it, and may execute it even if the call fails.
    Received,
    /// Its leader has sent the answer.
    Replied,
}

/// The result of a proposal, with its origin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The request.
    pub request: RequestId,
    /// The proposal, as it was when the result arrived.
    pub proposal: Proposal,
    /// The outcome, or the reason why the client has none.
    pub result: Result<Outcome, String>,
}

impl Answer {
    /// Whether the client still does not know what has become of its operation.
    pub fn is_unknown(&self) -> bool {
        matches!(self.result, Err(_) | Ok(Outcome::Unknown))
    }
}

impl Proposals {
    /// Processes a report. Returns the answer that it gives to an open proposal.
    pub fn apply(&mut self, report: &Report) -> Option<Answer> {
        match report {
            Report::Submitted { at, commands } => self.submit(*at, commands),
            Report::Event(ClusterEvent::Step(step)) if !self.open.is_empty() => self.follow(step),
            Report::Refused(request) => _ = self.end_call(request),
            Report::Answer(result) => return self.answer(result),
            Report::Event(_) | Report::Progress { .. } | Report::CommandOutput { .. } => {}
        }
        None
    }

    /// Returns the open proposals, in the order of their request IDs.
    pub fn open(&self) -> impl ExactSizeIterator<Item = (&RequestId, &Proposal)> {
        self.open.iter()
    }

    /// Returns the number of submissions so far.
    pub fn submissions(&self) -> u64 {
        self.submissions
    }

    /// Returns the proposal of a request, if it is open.
    pub fn get(&self, request: &RequestId) -> Option<&Proposal> {
        self.open.get(request)
    }

    fn submit(&mut self, leader: ReplicaId, commands: &[Command]) {
        self.submissions += 1;
        for Command { request, operation } in commands {
            let proposal = Proposal {
                submission: self.submissions,
                leader,
                operation: operation.clone(),
                instance: None,
                stage: Stage::Sent,
                calls: 1 + self.open.get(request).map_or(0, |earlier| earlier.calls),
            };
            self.open.insert(request.clone(), proposal);
        }
    }

    fn follow(&mut self, step: &Step) {
        if let StepInput::Propose(commands) = &step.input {
            self.update(commands, |proposal| proposal.stage = Stage::Received);
        }
        for effect in &step.effects {
            if let Effect::Reply(reply) = effect {
                let commands = std::slice::from_ref(&reply.command);
                self.update(commands, |proposal| proposal.stage = Stage::Replied);
            } else if let Some(Event::Proposed { instance, commands, .. }) = effect.event() {
                self.update(commands, |proposal| proposal.instance = Some(*instance));
            }
        }
    }

    fn update(&mut self, commands: &[Command], change: impl Fn(&mut Proposal)) {
        for command in commands {
            self.open.get_mut(&command.request).map(&change);
        }
    }

    fn answer(&mut self, ProposalResult { request, result }: &ProposalResult) -> Option<Answer> {
        let proposal = self.end_call(request)?;
        let answer = Answer { request: request.clone(), proposal, result: result.clone() };
        // An outcome holds for all calls, and the others need not get one of their own.
        if !answer.is_unknown() {
            self.open.remove(request);
        }
        Some(answer)
    }

    /// Counts the end of a call, and returns its proposal. That stays open while a retry waits.
    fn end_call(&mut self, request: &RequestId) -> Option<Proposal> {
        let proposal = self.open.get_mut(request)?;
        proposal.calls -= 1;
        if proposal.calls == 0 { self.open.remove(request) } else { Some(proposal.clone()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retry_stays_open_when_the_first_call_fails_and_has_one_outcome() {
        let request = RequestId::named("ann", 1);
        let command = Command { request: request.clone(), operation: Operation::put("x", "1") };
        let submitted =
            |at| Report::Submitted { at: ReplicaId(at), commands: vec![command.clone()] };
        let answer = |result| Report::Answer(ProposalResult { request: request.clone(), result });
        let mut proposals = Proposals::default();
        for at in 0..4 {
            assert_eq!(proposals.apply(&submitted(at)), None);
        }
        assert_eq!(proposals.apply(&Report::Refused(request.clone())), None);
        let failure = proposals.apply(&answer(Err("R0 is down".to_owned()))).unwrap();
        assert!(failure.is_unknown() && proposals.get(&request).is_some());
        let outcome = proposals.apply(&answer(Ok(Outcome::Written))).unwrap();
        assert_eq!(outcome.proposal.operation, command.operation);
        assert_eq!(proposals.apply(&answer(Ok(Outcome::Written))), None);
        assert_eq!(proposals.open().len(), 0);
    }
}
