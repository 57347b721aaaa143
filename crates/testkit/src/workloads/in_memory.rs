//! Replicas in one thread that exchange messages in memory, without clock, network or codec.

use std::collections::VecDeque;

use epaxos_protocol::replica::{Input, Options, Output, Replica};
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Message;
use epaxos_protocol::terms::time::Time;

/// A cluster and its undelivered inputs, in the order in which they were sent.
#[derive(Clone, Debug)]
pub struct InMemoryCluster {
    replicas: Vec<Replica<Store>>,
    queue: VecDeque<(ReplicaId, Input)>,
    /// A buffer for the outputs of a step, reused by all steps.
    outputs: Vec<Output>,
    replies: u64,
}

/// The stages of a command, if it has no conflicts that its leader does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The leader creates an instance from the commands and sends PreAccepts.
    Propose,
    /// The first acceptor replies to the PreAccept.
    PreAccept,
    /// The leader counts the replies of a fast quorum, commits and executes the instance, and
    /// answers the client.
    Decide,
    /// The first acceptor processes the Commit and executes the instance.
    Commit,
}

impl InMemoryCluster {
    /// Creates a cluster. `options` changes the default options of each replica.
    pub fn new(replicas: usize, options: impl Fn(Options) -> Options) -> Self {
        // Only the messages for commands count, so the replicas do not report their progress.
        let retention = Retention { gossip_every: u64::MAX, ..Retention::default() };
        let defaults = |id| Options { retention, ..Options::textbook(id, replicas) };
        let replica = |id| Replica::new(options(defaults(id)), Store::default());
        Self {
            replicas: ReplicaId::all(replicas).map(replica).collect(),
            queue: VecDeque::new(),
            outputs: Vec::new(),
            replies: 0,
        }
    }

    /// Proposes commands as one instance of a replica. The replica processes them when all earlier
    /// inputs are delivered.
    pub fn propose(&mut self, at: ReplicaId, commands: Vec<Command>) {
        self.queue.push_back((at, Input::Propose(commands)));
    }

    /// Returns the number of answers to clients.
    #[allow(dead_code, reason = "benchmarks measure only time")]
    pub fn replies(&self) -> u64 {
        self.replies
    }

    /// Delivers all messages in the order in which they were sent. Calls `show` for each sent
    /// message.
    #[allow(dead_code, reason = "some callers measure single stages")]
    pub fn settle(&mut self, mut show: impl FnMut(ReplicaId, ReplicaId, &Message)) {
        while let Some((at, input)) = self.queue.pop_front() {
            self.replicas[at.index()].step(Time::default(), input, &mut self.outputs);
            self.send(at, &mut show);
        }
    }

    /// Runs commands from the proposal to the execution at all replicas, stage by stage. Calls
    /// `measure` once per stage with the work of one replica. The work of the other replicas is not
    /// measured.
    #[allow(dead_code, reason = "some callers use `settle`")]
    pub fn run_stages(
        &mut self,
        leader: ReplicaId,
        batches: Vec<Vec<Command>>,
        mut measure: impl FnMut(Stage, &mut dyn FnMut()),
    ) {
        let peers: Vec<_> = leader.successors(self.replicas.len()).collect();
        for batch in batches {
            self.propose(leader, batch);
        }
        self.deliver_to(leader, |step| measure(Stage::Propose, step));
        self.deliver_to(peers[0], |step| measure(Stage::PreAccept, step));
        for peer in &peers[1..] {
            self.deliver_to(*peer, |step| step());
        }
        self.deliver_to(leader, |step| measure(Stage::Decide, step));
        self.deliver_to(peers[0], |step| measure(Stage::Commit, step));
        for peer in &peers[1..] {
            self.deliver_to(*peer, |step| step());
        }
        assert!(self.queue.is_empty(), "without conflicts, one round trip is enough");
    }

    /// Delivers all queued inputs of one replica in one call to `around`.
    fn deliver_to(&mut self, at: ReplicaId, around: impl FnOnce(&mut dyn FnMut())) {
        let (mine, others) = self.queue.drain(..).partition(|(to, _)| *to == at);
        self.queue = others;
        let mut mine: VecDeque<_> = mine;
        self.outputs.reserve(OUTPUTS_MAX * mine.len());
        around(&mut || {
            while let Some((_, input)) = mine.pop_front() {
                self.replicas[at.index()].step(Time::default(), input, &mut self.outputs);
            }
        });
        self.send(at, &mut |_, _, _| {});
    }

    /// Appends the messages of a replica to the queue.
    fn send(&mut self, from: ReplicaId, show: &mut impl FnMut(ReplicaId, ReplicaId, &Message)) {
        for output in self.outputs.drain(..) {
            match output {
                Output::Send { to, message, .. } => {
                    show(from, to, &message);
                    self.queue.push_back((to, Input::Receive { from, message }));
                }
                Output::Reply(_) => self.replies += 1,
                Output::Observe(_) | Output::Deviate(_) => {}
            }
        }
    }
}

/// The reserved number of outputs per step, so that the measured code does not grow the buffer.
const OUTPUTS_MAX: usize = 128;
