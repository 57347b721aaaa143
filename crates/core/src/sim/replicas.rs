//! The replicas of a simulated cluster, each with its host state. The caller transports the
//! messages that they send.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use epaxos_observe::events::cluster_event::{ClusterConfig, Step, StepInput};
use epaxos_observe::view::members::ABSENT;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::host::step::Stepper;
use epaxos_protocol::replica::Options;
use epaxos_protocol::state::journal::JournalEntry;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// The replicas of a cluster.
#[derive(Clone, Debug)]
pub struct Replicas {
    /// Copies of the cluster share a replica until one of them changes it.
    nodes: Vec<Arc<Clocked>>,
}

/// A replica with its own clock. The clock is ahead of the common one after a timer was fired manually.
#[derive(Clone, Debug)]
pub(crate) struct Clocked {
    stepper: Stepper,
    now: Time,
}

impl Replicas {
    /// Creates replicas that have received no input.
    pub fn new(config: &ClusterConfig) -> Self {
        let node = |id| Clocked {
            stepper: Stepper::new(Restartable::new(Options { id, ..config.options.clone() })),
            now: Time::default(),
        };
        Self { nodes: ReplicaId::all(config.replicas()).map(node).map(Arc::new).collect() }
    }

    /// Adds replicas that are empty and down, until there are `count`.
    pub fn widen(&mut self, count: usize, options: &Options) {
        for id in ReplicaId::all(count).skip(self.nodes.len()) {
            let mut host = Restartable::new(options.of_replica(id));
            host.wipe(ABSENT);
            host.crash();
            self.nodes
                .push(Arc::new(Clocked { stepper: Stepper::new(host), now: Time::default() }));
        }
    }

    /// Returns the host of a replica.
    pub fn host(&self, id: ReplicaId) -> &Restartable<Store> {
        &self.nodes[id.index()].stepper.host
    }

    /// Returns all hosts in order.
    pub(crate) fn hosts(&self) -> impl DoubleEndedIterator<Item = &Restartable<Store>> + Clone {
        self.nodes.iter().map(|node| &node.stepper.host)
    }

    /// Returns a replica, which other clusters can share.
    pub(crate) fn shared(&self, id: ReplicaId) -> &Arc<Clocked> {
        &self.nodes[id.index()]
    }

    /// Replaces a replica by that of another cluster.
    pub(crate) fn share(&mut self, id: ReplicaId, replica: Arc<Clocked>) {
        self.nodes[id.index()] = replica;
    }

    /// Returns the number of the messages that a replica has sent.
    pub(crate) fn sent(&self, id: ReplicaId) -> u64 {
        self.nodes[id.index()].stepper.sent
    }

    /// Returns the time of a replica's own clock.
    pub fn clock(&self, id: ReplicaId) -> Time {
        self.nodes[id.index()].now
    }

    /// Sets a replica's clock forward. An earlier time has no effect.
    pub(crate) fn set_clock(&mut self, id: ReplicaId, time: Time) {
        let node = Arc::make_mut(&mut self.nodes[id.index()]);
        node.now = node.now.max(time);
    }

    /// Returns the step that an input would cause now, without executing it.
    pub(crate) fn preview(&self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        Clocked::clone(&self.nodes[id.index()]).apply(input, now)
    }

    /// Applies an input to a replica, and returns the step.
    /// `now` is the time of the common clock. The input must be possible: a crashed replica accepts
    /// only a restart, and a running one accepts no restart.
    pub fn apply(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        Arc::make_mut(&mut self.nodes[id.index()]).apply(input, now)
    }

    /// Returns the changes of a replica's durable state since the last call.
    pub fn take_journal_entry(&mut self, id: ReplicaId) -> JournalEntry {
        Arc::make_mut(&mut self.nodes[id.index()]).stepper.host.take_journal_entry()
    }

    /// Applies an input at which the replica panicked in a recorded run. The replica keeps the
    /// changes up to the panic, and its outputs are lost.
    pub(crate) fn apply_and_panic(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        Arc::make_mut(&mut self.nodes[id.index()]).apply_and_panic(input, now)
    }
}

impl Clocked {
    fn apply(&mut self, input: StepInput, now: Time) -> Step {
        // A state may come from a new process, whose clock starts again.
        let starts = matches!(input, StepInput::Show(_) | StepInput::Load(_));
        self.now = if starts { now } else { self.now.max(now) };
        if let StepInput::Wake = input
            && let Some((due, _)) = self.stepper.host.next_timer()
        {
            self.now = self.now.max(due);
        }
        self.stepper.step(self.now, input)
    }

    fn apply_and_panic(&mut self, input: StepInput, now: Time) -> Step {
        self.now = self.now.max(now);
        if input.input().is_some() {
            let step = || self.stepper.step_without_effects(self.now, input.clone());
            // The replica may panic again here. The next input of the run reports the panic.
            catch_unwind(AssertUnwindSafe(step)).ok();
        }
        self.stepper.describe(self.now, input, Vec::new())
    }
}
