//! A small cluster whose replicas collect their changes, for the tests of the storage.

use std::collections::VecDeque;

use epaxos_core::sim::replicas::Replicas;
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, StepInput};
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::stored_writes::StoredWrites;
use epaxos_protocol::terms::time::Time;

/// Three replicas with a short log, and the messages between them.
pub struct SmallCluster {
    pub replicas: Replicas,
    messages: VecDeque<(ReplicaId, StepInput)>,
    pub options: Options,
    pub rng: fastrand::Rng,
    requests: u64,
    now: Time,
    /// A replica that no message reaches.
    pub cut_off: Option<ReplicaId>,
}

impl SmallCluster {
    /// Creates a cluster whose commands and deliveries depend on a seed.
    pub fn new(seed: u64) -> Self {
        Self::with_max_lag(seed, Retention::default().max_lag)
    }

    /// Creates a cluster that retains at most `max_lag` commands for a lagging replica.
    pub fn with_max_lag(seed: u64, max_lag: u64) -> Self {
        let retention = Retention { gossip_every: 5, retain: 3, max_lag, ..Retention::default() };
        let options = Options { retention, journaled: true, ..Options::textbook(ReplicaId(0), 3) };
        let endpoints = vec![String::new(); 3];
        let config =
            ClusterConfig { options: options.clone(), batch: false, endpoints, external: false };
        let rng = fastrand::Rng::with_seed(seed);
        let replicas = Replicas::new(&config);
        let (messages, now) = (VecDeque::new(), Time::default());
        Self { replicas, messages, options, rng, requests: 0, now, cut_off: None }
    }

    /// Passes an input to a replica.
    pub fn step(&mut self, id: ReplicaId, input: StepInput) {
        self.replicas.widen((id.index() + 1) | 1, &self.options);
        let step = self.replicas.apply(id, input, self.now);
        for effect in &step.effects {
            if let Effect::Send(envelope) = effect {
                self.messages.push_back((envelope.to, StepInput::Deliver(envelope.clone())));
            }
        }
    }

    /// Proposes a batch of random operations, and sometimes delivers messages.
    pub fn work(&mut self) {
        let commands = (0..self.rng.usize(1..4)).map(|_| {
            self.requests += 1;
            let client = format!("client-{}", self.rng.u8(0..3));
            let (key, value) = (format!("key-{}", self.rng.u8(0..6)), self.requests.to_string());
            let operation = match self.rng.u8(0..4) {
                0 => Operation::get(&key),
                1 => Operation::delete(&key),
                _ => Operation::put(&key, &value),
            };
            Command { request: RequestId::named(&client, self.requests), operation }
        });
        let commands = commands.collect();
        let leader = ReplicaId(self.rng.u8(0..3));
        self.step(leader, StepInput::Propose(commands));
        let count = self.rng.usize(0..30);
        self.deliver(count);
    }

    /// Delivers at most this many messages.
    pub fn deliver(&mut self, count: usize) {
        for _ in 0..count {
            let Some((to, input)) = self.messages.pop_front() else { break };
            if self.cut_off != Some(to) {
                self.step(to, input);
            }
        }
    }

    /// Proposes a put of any bytes.
    pub fn put(&mut self, leader: ReplicaId, key: &str, value: &[u8]) {
        self.requests += 1;
        let request = RequestId::named("bytes", self.requests);
        let command = Command { request, operation: Operation::Put(key.into(), value.into()) };
        self.step(leader, StepInput::Propose(vec![command]));
    }

    /// Lets ten seconds pass, which is longer than any timer of an idle cluster.
    pub fn wait(&mut self) {
        self.now = Time(self.now.0 + 10_000_000);
        ReplicaId::all(3).for_each(|id| self.step(id, StepInput::Wake));
    }
}

/// Returns what a file contains of a state: all of it, except for the outcomes of reads.
pub fn stored_parts(state: &StoredState<Store>) -> (&Durable, &Store, u64, Vec<StoredWrites>) {
    let StoredState { durable, store, .. } = state;
    (durable, store.machine(), store.executed(), store.writes())
}
