//! The replicas of a simulated cluster, each with its host state. The caller transports the
//! messages that they send.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use crate::observe::cluster_event::{ClusterConfig, Effect, Step, StepInput};
use epaxos_protocol::host::Host;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::journal::JournalEntry;
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::{Options, Output, StoredState};
use epaxos_protocol::time::Time;

/// The replicas of a cluster.
#[derive(Clone, Debug)]
pub struct Replicas {
    /// Copies of the cluster share a node until one of them changes it.
    nodes: Vec<Arc<Node>>,
}

/// A replica with its host state.
#[derive(Clone, Debug)]
struct Node {
    host: Host<Store>,
    /// Messages sent so far: the number of the next one.
    sent: u64,
    /// The replica's own clock. It is ahead of the common clock after a timer was fired manually.
    now: Time,
    /// A reusable buffer. Empty between steps.
    outputs: Vec<Output>,
}

impl Replicas {
    /// Creates replicas that have received no input.
    pub fn new(config: &ClusterConfig) -> Self {
        let node = |id| Node {
            host: Host::new(Options { id, ..config.options.clone() }),
            sent: 0,
            now: Time::default(),
            outputs: Vec::new(),
        };
        Self { nodes: ReplicaId::all(config.replicas()).map(node).map(Arc::new).collect() }
    }

    /// Returns the host of a replica.
    pub fn host(&self, id: ReplicaId) -> &Host<Store> {
        &self.nodes[id.index()].host
    }

    /// Returns all hosts in order.
    pub fn hosts(&self) -> impl DoubleEndedIterator<Item = &Host<Store>> + Clone {
        self.nodes.iter().map(|node| &node.host)
    }

    /// Returns the time of a replica's own clock.
    pub fn clock(&self, id: ReplicaId) -> Time {
        self.nodes[id.index()].now
    }

    /// Sets a replica's clock forward. An earlier time has no effect.
    pub fn set_clock(&mut self, id: ReplicaId, time: Time) {
        let node = Arc::make_mut(&mut self.nodes[id.index()]);
        node.now = node.now.max(time);
    }

    /// Returns the step that an input would cause now, without executing it.
    pub fn preview(&self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        Node::clone(&self.nodes[id.index()]).apply(id, input, now)
    }

    /// Applies an input to a replica, and returns the step.
    /// `now` is the time of the common clock. The input must be possible: a crashed replica accepts
    /// only a restart, and a running one accepts no restart.
    pub fn apply(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        Arc::make_mut(&mut self.nodes[id.index()]).apply(id, input, now)
    }

    /// Returns the changes of a replica's durable state since the last call.
    pub fn take_journal_entry(&mut self, id: ReplicaId) -> JournalEntry {
        Arc::make_mut(&mut self.nodes[id.index()]).host.take_journal_entry()
    }

    /// Applies an input at which the replica panicked in a recorded run. The replica keeps the
    /// changes up to the panic, and its outputs are lost.
    pub fn apply_and_panic(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        Arc::make_mut(&mut self.nodes[id.index()]).apply_and_panic(id, input, now)
    }
}

impl Node {
    fn apply(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        // A state may come from a new process, whose clock starts again.
        let starts = matches!(input, StepInput::Show(_) | StepInput::Load(_));
        self.now = if starts { now } else { self.now.max(now) };
        if let StepInput::Wake = input
            && let Some((due, _)) = self.host.next_timer()
        {
            self.now = self.now.max(due);
        }
        let mut outputs = std::mem::take(&mut self.outputs);
        if let Some(input) = input.input() {
            self.host.step(self.now, input, &mut outputs);
        }
        match &input {
            StepInput::Show(snapshot) => {
                self.host = snapshot.host.clone().simulated().with_rules_of(&self.host);
                self.sent = snapshot.sent;
            }
            StepInput::Load(stored) => self.host.load(StoredState::clone(stored)),
            StepInput::Crash => assert!(self.host.crash(), "{id} is already down"),
            StepInput::Panic(_) => drop(self.host.crash()),
            StepInput::Restart => assert!(self.host.restart(self.now, &mut outputs), "{id} is up"),
            _ => {}
        }
        let effects = outputs.drain(..).map(|output| Effect::of(output, id, &mut self.sent));
        let mut step = Step {
            replica: id,
            now: self.now,
            input,
            effects: Vec::with_capacity(effects.len()),
            timer: self.host.next_timer(),
        };
        step.effects.extend(effects);
        self.outputs = outputs;
        step
    }

    fn apply_and_panic(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Step {
        self.now = self.now.max(now);
        if let Some(input) = input.input() {
            let step = || self.host.step(self.now, input, &mut Vec::new());
            // The replica may panic again here. The next input of the run reports the panic.
            catch_unwind(AssertUnwindSafe(step)).ok();
        }
        let effects = Vec::new();
        Step { replica: id, now: self.now, input, effects, timer: self.host.next_timer() }
    }
}
