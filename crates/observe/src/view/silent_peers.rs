//! Which of the replicas that a leader treats as silent really do not answer.
//!
//! A leader ends a silence only at a reply in time, and an idle one asks no replica. It therefore
//! keeps treating a replica as silent that has long answered, or has restarted.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// The evidence against the silences of one leader.
#[derive(Clone, Debug)]
pub(crate) struct SignsOfLife {
    /// The silent replicas that have answered or restarted since, each with the time of the first
    /// request that it has not answered yet.
    alive: BTreeMap<ReplicaId, Option<Time>>,
    /// How long a request may remain unanswered.
    patience: Duration,
}

impl SignsOfLife {
    pub(crate) fn new(patience: Duration) -> Self {
        Self { alive: BTreeMap::new(), patience }
    }

    /// Records that a replica has answered or restarted.
    pub(crate) fn record(&mut self, peer: ReplicaId) {
        self.alive.insert(peer, None);
    }

    /// Forgets a replica that the leader has just found silent.
    pub(crate) fn forget(&mut self, peer: ReplicaId) {
        self.alive.remove(&peer);
    }

    /// Processes a step of the leader, which then treats these replicas as silent.
    pub(crate) fn step(&mut self, step: &Step, silent: ReplicaSet) {
        if silent.is_empty() {
            return;
        }
        // Any message counts: a Commit can also be the answer to a request.
        if let StepInput::Deliver(message) = &step.input {
            self.record(message.id.sender);
        }
        for effect in &step.effects {
            if let Effect::Send(request) = effect
                && let MessageKind::PreAccept
                | MessageKind::Accept
                | MessageKind::Recover
                | MessageKind::Validate = request.message.kind()
                && let Some(asked) = self.alive.get_mut(&request.to)
            {
                asked.get_or_insert(step.now);
            }
        }
    }

    /// Returns the silent replicas without a sign of life, or with an overdue answer.
    pub(crate) fn missing(&self, silent: ReplicaSet, now: Time) -> ReplicaSet {
        let is_overdue = |asked: Time| now.since(asked) >= self.patience;
        let is_missing =
            |peer: &ReplicaId| self.alive.get(peer).is_none_or(|it| it.is_some_and(is_overdue));
        silent.iter().filter(is_missing).collect()
    }
}
