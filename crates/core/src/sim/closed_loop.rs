//! Clients in a closed loop, in virtual time. Steps take no time, and each message takes the delay
//! of its link. Minutes of traffic between distant sites need about a second.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::observe::cluster_event::{ClusterConfig, Effect, StepInput};
use crate::observe::network::NetworkConditions;
use crate::sim::replicas::Replicas;
use epaxos_protocol::command::{Command, Operation, RequestId};
use epaxos_protocol::event::Reply;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::message::Envelope;
use epaxos_protocol::rng::random_number;
use epaxos_protocol::time::Time;

/// A cluster whose clients each send the next command after the answer to the last one. Client `c`
/// is at the site of replica `c mod N`.
#[derive(Debug)]
pub struct ClosedLoop {
    replicas: Replicas,
    conditions: NetworkConditions,
    think: Duration,
    /// The future arrivals, by their time and then in the order of their causes.
    agenda: BTreeMap<(Time, u64), Arrival>,
    scheduled: u64,
    /// The client of each request without an answer.
    waiting: BTreeMap<RequestId, usize>,
    /// The number of requests that each replica has received.
    requests: Vec<u64>,
    /// The number of timers that have fired. Without faults, none should.
    pub timeouts: u64,
}

#[derive(Debug)]
enum Arrival {
    Request { client: usize },
    Message(Envelope),
}

impl ClosedLoop {
    /// Creates the cluster and its clients, which wait for `think` after each answer. Of the
    /// conditions, only the delays apply. A message takes at least a microsecond.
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
            agenda: BTreeMap::new(),
            scheduled: 0,
            waiting: BTreeMap::new(),
            requests: vec![0; config.replicas()],
            timeouts: 0,
        };
        for client in 0..clients {
            let start = random_number(config.options.seed, [client as u64]) % START_MICROS;
            cluster.schedule(Time(start), Arrival::Request { client });
        }
        cluster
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
            for effect in self.replicas.apply(replica, input, now).effects {
                match effect {
                    Effect::Send(envelope) => {
                        let delay = self.conditions.delay_of(&envelope).unwrap_or_default();
                        let delay = delay.max(Duration::from_micros(1));
                        self.schedule(now + delay, Arrival::Message(envelope));
                    }
                    Effect::Reply(reply) => {
                        if let Some(client) = self.waiting.remove(&reply.command.request) {
                            answered(replica, &reply);
                            self.schedule(now + self.think, Arrival::Request { client });
                        }
                    }
                    Effect::Event(_) => {}
                }
            }
        }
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
            Arrival::Request { client } => {
                let replica = ReplicaId::from_index(client % self.requests.len());
                let request = RequestId::anonymous(replica, self.requests[replica.index()]);
                self.requests[replica.index()] += 1;
                self.waiting.insert(request.clone(), client);
                let command = Command { request, operation: operation(client) };
                (limit, replica, StepInput::Propose(vec![command]))
            }
        })
    }
}

/// The clients start at random times within this period, so that they do not move in step.
const START_MICROS: u64 = 200_000;
