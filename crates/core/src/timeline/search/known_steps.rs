//! The steps that a search has computed.
//!
//! The states of a cluster combine far fewer states of its replicas, so a search takes the same step of a replica again
//! and again. Only the first time copies and hashes the replica, at a cost that grows with its log.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::mem::discriminant;
use std::sync::Arc;

use crate::sim::replicas::{Clocked, Replicas};
use epaxos_observe::events::cluster_event::{Step, StepInput};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

#[derive(Debug)]
pub(super) struct KnownSteps {
    recent: BTreeMap<Cause, Outcome>,
    /// What was recent when that was last full. A step that is used again becomes recent.
    older: BTreeMap<Cause, Outcome>,
    recent_max: usize,
}

/// All that determines a step.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Cause {
    fingerprint: u64,
    input: u64,
    sent: u64,
    clock: Time,
}

#[derive(Debug)]
struct Outcome {
    step: Step,
    replica: Arc<Clocked>,
    fingerprint: u64,
}

impl KnownSteps {
    pub(super) fn new(start: &Replicas) -> Self {
        let instances = start.hosts().map(|host| host.durable().instances.len()).max();
        let size = instances.unwrap_or_default() + INSTANCES_OF_EMPTY_REPLICA;
        let recent_max = (INSTANCES_MAX / size).max(1);
        Self { recent: BTreeMap::new(), older: BTreeMap::new(), recent_max }
    }

    /// Like [`Replicas::apply`], and updates the fingerprint of the replica. `now` is the same in all calls. The kind
    /// and the message must identify the input.
    pub(super) fn apply(
        &mut self,
        replicas: &mut Replicas,
        (id, input): (ReplicaId, StepInput),
        fingerprint: &mut u64,
        now: Time,
    ) -> Step {
        let cause = Cause {
            fingerprint: *fingerprint,
            input: hash_of((discriminant(&input), input.message().map(content))),
            sent: replicas.sent(id),
            clock: replicas.clock(id),
        };
        if self.recent.len() >= self.recent_max {
            self.older = std::mem::take(&mut self.recent);
        }
        let outcome = self.recent.entry(cause).or_insert_with_key(|cause| {
            self.older.remove(cause).unwrap_or_else(|| {
                let step = replicas.apply(id, input.clone(), now);
                let fingerprint = replicas.host(id).fingerprint();
                Outcome { step, replica: replicas.shared(id).clone(), fingerprint }
            })
        });
        replicas.share(id, outcome.replica.clone());
        *fingerprint = outcome.fingerprint;
        // An equal message may have another name.
        Step { input, effects: outcome.step.effects.clone(), ..outcome.step }
    }
}

/// Returns a hash of a message without its name.
pub(super) fn content(envelope: &Envelope) -> u64 {
    hash_of((envelope.id.sender, envelope.to, envelope.epoch, &envelope.message))
}

pub(super) fn hash_of(value: impl std::hash::Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// The size of the recent replicas together, in instances.
const INSTANCES_MAX: usize = 100_000;

/// The size of a replica without instances, in the same unit.
const INSTANCES_OF_EMPTY_REPLICA: usize = 50;
