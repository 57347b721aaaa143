//! Replays the recorded steps of a run on a simulated cluster.

use std::sync::Arc;

use crate::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::metrics::series::Change;
use epaxos_observe::network::load::LoadSettings;
use epaxos_protocol::host::HostError;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

/// Why a recorded step is impossible in a cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    /// The replica does not accept the input in its present state.
    #[error(transparent)]
    Replica(#[from] HostError),
    /// The cluster does not have the message.
    #[error(transparent)]
    Message(#[from] ControlError),
    /// The message is not from this replica.
    #[error("{0} is not a message from {1}")]
    Sender(MessageId, ReplicaId),
    /// The message is in flight to another replica.
    #[error("{0} is not in flight to {1}")]
    Receiver(MessageId, ReplicaId),
    /// The first id is not available for a duplicate of the second message.
    #[error("{0} is not a valid name for a duplicate of {1}")]
    DuplicateId(MessageId, MessageId),
    /// The next timer of the replica is due later.
    #[error("the timer of {0} is not due at {1}")]
    NotDue(ReplicaId, Time),
    /// The recording is malformed.
    #[error("a failed input contains another")]
    NestedFailure,
}

/// For callers that report errors as text.
impl From<ReplayError> for String {
    fn from(error: ReplayError) -> Self {
        error.to_string()
    }
}

impl SimulatedCluster {
    /// Replays a step at its recorded time. Returns an error if the input is impossible here. The
    /// cluster is then unchanged, but may have a message whose sending was not recorded.
    pub fn replay(&mut self, step: &ReplayStep) -> Result<(), ReplayError> {
        self.check_continues(step.replica)?;
        self.include(step.replica);
        let set_aside = step.input.message().and_then(|id| self.set_aside.remove(&id));
        if let Some(unseen) = step.unseen.as_deref().or(set_aside.as_ref())
            && self
                .in_flight()
                .get(unseen.id)
                .is_none_or(|it| step.unseen.is_some() && it.envelope != *unseen)
        {
            self.arrive(unseen);
        }
        if let ReplayInput::Show(_) = step.input {
            let flights = self.in_flight().iter().filter(|it| it.envelope.to == step.replica);
            let flights: Vec<_> = flights.map(|it| (it.envelope.id, it.envelope.clone())).collect();
            self.set_aside.extend(flights);
        }
        let input = self.checked_input(step)?;
        let ReplayStep { replica, now, input: recorded, .. } = step;
        // The common clock follows the time of the step, unless the replica's own clock is ahead or
        // was set forward to a timer.
        if *recorded != ReplayInput::Wake && *now > self.replicas.clock(*replica) {
            self.now = self.now.max(*now);
        }
        match (recorded, input) {
            (ReplayInput::Lose(id), _) => self.lose(*id),
            (ReplayInput::Failed(_), input) => {
                let step = self.replicas.apply_and_panic(*replica, input, *now);
                self.publish(ClusterEvent::Step(step.into()));
            }
            (ReplayInput::Duplicate(_, copy), StepInput::Duplicate(envelope, _)) => {
                let duplicate = Envelope { id: *copy, ..envelope.clone() };
                self.apply_at(*replica, StepInput::Duplicate(envelope, *copy), *now);
                self.arrive(&duplicate);
            }
            (recorded, input) => {
                if let ReplayInput::Propose(commands) = recorded {
                    self.expect_answers(*replica, commands);
                }
                self.apply_at(*replica, input, *now);
            }
        }
        Ok(())
    }

    /// Adds a step of another implementation to the view. The simulated replicas do not change, so
    /// the cluster cannot continue from here.
    pub(crate) fn show_inferred(&mut self, step: &Arc<Step>) {
        self.now = self.now.max(step.now);
        self.publish(ClusterEvent::Step(step.clone()));
        if let StepInput::Duplicate(envelope, copy) = &step.input {
            self.arrive(&Envelope { id: *copy, ..envelope.clone() });
        }
        for effect in &step.effects {
            if let Effect::Send(envelope) = effect {
                self.arrive(envelope);
            }
        }
    }

    /// Gives the charts the changes that the live run had before the next step.
    pub(crate) fn restore_changes(&mut self, changes: &[Change]) {
        self.view.series.restore_changes(changes);
    }

    /// Gives the charts the load of a run whose proposals this cluster repeats.
    pub(crate) fn mark_load(&mut self, load: Option<LoadSettings>) {
        self.view.series.set_load(load);
    }

    /// Returns the complete input of a step, if it is possible now.
    fn checked_input(&self, step: &ReplayStep) -> Result<StepInput, ReplayError> {
        let host = self.host(step.replica);
        let recorded = match &step.input {
            ReplayInput::Failed(recorded) => recorded,
            recorded => recorded,
        };
        Ok(match recorded {
            ReplayInput::Propose(commands) => {
                host.check_leads()?;
                StepInput::Propose(commands.clone())
            }
            ReplayInput::Deliver(id) => {
                host.check_up()?;
                StepInput::Deliver(self.message_to(step.replica, *id)?)
            }
            ReplayInput::Drop(id) => StepInput::Drop(self.message_to(step.replica, *id)?),
            ReplayInput::Duplicate(id, copy) => {
                let expected = self.in_flight().next_copy_id(*id);
                // A live gate numbers the duplicate of a link after those of users, not after all
                // others. Any unused number up to the next one is therefore valid.
                if copy.copy == 0
                    || copy.copy > expected.copy
                    || self.in_flight().get(*copy).is_some()
                {
                    return Err(ReplayError::DuplicateId(*copy, *id));
                }
                StepInput::Duplicate(self.message_to(step.replica, *id)?, *copy)
            }
            ReplayInput::Lose(id) if id.sender == step.replica => {
                StepInput::Lose(self.envelope(*id)?)
            }
            ReplayInput::Lose(id) => {
                return Err(ReplayError::Sender(*id, step.replica));
            }
            ReplayInput::Wake => {
                let due = host.due()?;
                if due > step.now {
                    return Err(ReplayError::NotDue(step.replica, step.now));
                }
                StepInput::Wake
            }
            ReplayInput::Crash => {
                host.check_up()?;
                StepInput::Crash
            }
            ReplayInput::Panic(sentence) => {
                host.check_up()?;
                StepInput::Panic(sentence.clone())
            }
            ReplayInput::Restart => {
                host.check_down()?;
                StepInput::Restart
            }
            ReplayInput::Unreachable(peers) => {
                host.check_up()?;
                StepInput::Unreachable(*peers)
            }
            ReplayInput::Reconnect(peers) => {
                host.check_up()?;
                StepInput::Reconnect(*peers)
            }
            ReplayInput::Wipe(incarnation) => StepInput::Wipe(*incarnation),
            ReplayInput::Change(request) => {
                host.check_change(request)?;
                StepInput::Change(request.clone())
            }
            ReplayInput::Load(stored) => StepInput::Load(stored.clone()),
            ReplayInput::Show(snapshot) => StepInput::Show(snapshot.clone()),
            ReplayInput::Failed(_) => return Err(ReplayError::NestedFailure),
        })
    }

    /// Returns a message in flight to a replica.
    fn message_to(&self, replica: ReplicaId, id: MessageId) -> Result<Envelope, ReplayError> {
        let envelope = self.envelope(id)?;
        let is_receiver = envelope.to == replica;
        is_receiver.then_some(envelope).ok_or(ReplayError::Receiver(id, replica))
    }

    fn expect_answers(&mut self, at: ReplicaId, commands: &[Command]) {
        self.proposer.note(commands);
        self.load.note(at, commands);
        self.submit(at, commands);
    }
}
