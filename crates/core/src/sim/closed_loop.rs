//! Clients in a closed or an open loop, in virtual time. Steps take no time, and each message takes the delay
//! of its link. Minutes of traffic between distant sites need about a second.

use std::collections::BTreeMap;
use std::time::Duration;

use fastrand::Rng;

use crate::sim::replicas::Replicas;
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, StepInput};
use epaxos_observe::network::conditions::{Delivery, NetworkConditions};
use epaxos_protocol::event::Reply;
use epaxos_protocol::terms::command::{Client, Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;
use epaxos_protocol::util::rng::random_number;

/// A cluster whose clients each send the next command after the answer to the last one. Client `c`
/// is at the site of replica `c mod N`.
#[derive(Debug)]
pub struct ClosedLoop {
    replicas: Replicas,
    conditions: NetworkConditions,
    think: Duration,
    /// In an open loop, the random numbers for the time between two requests. Its mean is `think`.
    arrivals: Option<Rng>,
    /// The number of commands in a request of an open loop.
    pub(super) batch: usize,
    /// The future arrivals, by their time and then in the order of their causes.
    agenda: BTreeMap<(Time, u64), Arrival>,
    scheduled: u64,
    /// The client and the time of each request without an answer.
    waiting: BTreeMap<RequestId, (usize, Time)>,
    /// The number of requests that each replica has received.
    requests: Vec<u64>,
    /// How many of them it has held back.
    pub held: Vec<u64>,
    /// The number of messages that each replica has sent.
    pub sent: Vec<u64>,
    /// The number of timers that have fired. Without faults, none should.
    pub timeouts: u64,
}

#[derive(Debug)]
enum Arrival {
    Request { client: usize },
    Message(Envelope),
    Unreachable { at: ReplicaId, peer: ReplicaId },
}

impl ClosedLoop {
    /// Creates the cluster and its clients, which wait for `think` after each answer. Of the
    /// conditions, only the delays and the losses apply. A message takes at least a microsecond.
    pub fn new(
        config: &ClusterConfig,
        conditions: NetworkConditions,
        clients: usize,
        think: Duration,
    ) -> Self {
        let mut config = config.clone();
        config.options.observed = false;
        let mut cluster = Self {
            replicas: Replicas::new(&config),
            conditions,
            think,
            arrivals: None,
            batch: 1,
            agenda: BTreeMap::new(),
            scheduled: 0,
            waiting: BTreeMap::new(),
            requests: vec![0; config.replicas()],
            held: vec![0; config.replicas()],
            sent: vec![0; config.replicas()],
            timeouts: 0,
        };
        for client in 0..clients {
            let start = random_number(config.options.seed, [client as u64]) % START_MICROS;
            cluster.schedule(Time(start), Arrival::Request { client });
        }
        cluster
    }

    /// Like [`ClosedLoop::new`], for clients that do not wait for answers. Each sends its requests at random
    /// times, on average one in each `interval`.
    pub fn open(
        config: &ClusterConfig,
        conditions: NetworkConditions,
        clients: usize,
        interval: Duration,
    ) -> Self {
        let mut rng = Rng::with_seed(config.options.seed);
        let mut cluster = Self::new(config, conditions, 0, interval);
        for client in 0..clients {
            // If each client began at once, they would exceed the rate together.
            let start = Time::default() + random_interval(interval, &mut rng);
            cluster.schedule(start, Arrival::Request { client });
        }
        Self { arrivals: Some(rng), ..cluster }
    }

    /// Kills the process of a replica, with its clients. The others notice when they dial again.
    pub fn kill(&mut self, peer: ReplicaId, now: Time) {
        self.replicas.apply(peer, StepInput::Crash, now);
        self.waiting.retain(|request, _| request.client != Client::Anonymous(peer));
        for at in peer.successors(self.requests.len()) {
            self.schedule(now + Duration::from_millis(10), Arrival::Unreachable { at, peer });
        }
    }

    /// Returns the replica and the time of the oldest request without an answer.
    pub fn oldest_request(&self) -> Option<(ReplicaId, Time)> {
        let (client, since) = self.waiting.values().min_by_key(|(_, since)| *since)?;
        Some((self.replica_of(*client), *since))
    }

    fn replica_of(&self, client: usize) -> ReplicaId {
        ReplicaId::from_index(client % self.requests.len())
    }

    fn schedule(&mut self, time: Time, arrival: Arrival) {
        self.scheduled += 1;
        self.agenda.insert((time, self.scheduled), arrival);
    }

    /// Continues until `end`. `operation` returns the next operation of a client, and `answered`
    /// receives each answer with its command leader.
    pub fn run_until(
        &mut self,
        end: Time,
        operation: &mut dyn FnMut(usize) -> Operation,
        answered: &mut dyn FnMut(ReplicaId, &Reply),
    ) {
        while let Some((now, replica, input)) = self.next_input(end, operation) {
            if !self.replicas.host(replica).is_up() {
                continue;
            }
            for effect in self.apply(replica, input, now) {
                match effect {
                    Effect::Send(envelope) => {
                        self.sent[replica.index()] += 1;
                        if self.conditions.delivery_of(&envelope) == Delivery::Lost {
                            continue;
                        }
                        let delay = self.conditions.delay_of(&envelope).unwrap_or_default();
                        let delay = delay.max(Duration::from_micros(1));
                        self.schedule(now + delay, Arrival::Message(envelope));
                    }
                    Effect::Reply(reply) => {
                        if let Some((client, _)) = self.waiting.remove(&reply.command.request) {
                            answered(replica, &reply);
                            if self.arrivals.is_none() {
                                self.schedule(now + self.think, Arrival::Request { client });
                            }
                        }
                    }
                    Effect::Event(_) => {}
                }
            }
        }
    }

    fn apply(&mut self, id: ReplicaId, input: StepInput, now: Time) -> Vec<Effect> {
        let before = self.replicas.host(id).held_bytes();
        let effects = self.replicas.apply(id, input, now).effects;
        if self.replicas.host(id).held_bytes() > before {
            self.held[id.index()] += self.batch as u64;
        }
        effects
    }

    /// Takes the first arrival or timer up to `end`.
    fn next_input(
        &mut self,
        end: Time,
        operation: &mut dyn FnMut(usize) -> Operation,
    ) -> Option<(Time, ReplicaId, StepInput)> {
        let arrival = self.agenda.first_entry().filter(|first| first.key().0 <= end);
        let limit = arrival.as_ref().map_or(end, |first| first.key().0);
        let timers =
            self.replicas.hosts().filter_map(|host| Some((host.next_timer()?.0, host.id())));
        if let Some((due, replica)) = timers.min().filter(|(due, _)| *due < limit) {
            self.timeouts += 1;
            return Some((due, replica, StepInput::Wake));
        }
        Some(match arrival?.remove() {
            Arrival::Message(envelope) => (limit, envelope.to, StepInput::Deliver(envelope)),
            Arrival::Unreachable { at, peer } => {
                (limit, at, StepInput::Unreachable(ReplicaSet::from_iter([peer])))
            }
            Arrival::Request { client } => {
                let commands = self.request(limit, client, operation);
                (limit, self.replica_of(client), StepInput::Propose(commands))
            }
        })
    }

    /// Returns the commands of a client's next request. There are none if its replica is down.
    fn request(
        &mut self,
        now: Time,
        client: usize,
        operation: &mut dyn FnMut(usize) -> Operation,
    ) -> Vec<Command> {
        let replica = self.replica_of(client);
        if !self.replicas.host(replica).is_up() {
            return Vec::new();
        }
        if let Some(rng) = &mut self.arrivals {
            let next = now + random_interval(self.think, rng).max(Duration::from_micros(1));
            self.schedule(next, Arrival::Request { client });
        }
        let command = |_| {
            let request = RequestId::anonymous(replica, self.requests[replica.index()]);
            self.requests[replica.index()] += 1;
            self.waiting.insert(request.clone(), (client, now));
            Command { request, operation: operation(client) }
        };
        (0..self.batch).map(command).collect()
    }
}

/// Returns the time between two requests of independent users: it is exponentially distributed.
pub fn random_interval(mean: Duration, rng: &mut Rng) -> Duration {
    mean.mul_f64(-(1.0 - rng.f64()).ln())
}

/// The clients start at random times within this period, so that they do not move in step.
const START_MICROS: u64 = 200_000;
