//! Three replicas in one thread, over a transport of their own: a queue that loses messages.
//!
//! `cargo run -p epaxos-protocol --example three_replicas`

use std::collections::VecDeque;

use epaxos_protocol::{
    Action, Envelope, Grouping, Node, NodeOptions, OpenGate, Operation, Options, Outcome,
    ReplicaId, Request, Requester, Restartable, Time,
};

/// The way back to a client. A server would keep a connection here.
struct Caller(&'static str);

impl Requester for Caller {}

struct Cluster {
    nodes: Vec<Node<Caller>>,
    network: VecDeque<Envelope>,
    sent: u64,
    now: Time,
    answers: Vec<Outcome>,
}

impl Cluster {
    fn new() -> Self {
        let node = |id| {
            let host = Restartable::new(Options { observed: false, ..Options::new(id, 3) });
            Node::new(host, OpenGate::default(), NodeOptions::default())
        };
        let nodes = ReplicaId::all(3).map(node).collect();
        Self { nodes, network: VecDeque::new(), sent: 0, now: Time(0), answers: Vec::new() }
    }

    fn request(&mut self, at: usize, name: &'static str, operation: Operation) {
        let request = Request { id: None, operation, client: Caller(name) };
        self.nodes[at].request([request], Grouping::Independent);
    }

    /// Lets a node work, and carries out its actions.
    fn advance(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        node.tick(self.now);
        while node.advance(self.now) {}
        while let Some(action) = node.next_action() {
            match action {
                Action::Send(envelope) => {
                    self.sent += 1;
                    if !self.sent.is_multiple_of(5) {
                        self.network.push_back(envelope);
                    }
                }
                Action::Answer(Caller(name), reply) => {
                    println!("{name} at R{at}: {} = {}", reply.command.operation, reply.outcome);
                    self.answers.push(reply.outcome);
                }
                Action::Refuse(Caller(name), why) => println!("{name} at R{at}: {why}"),
                // These replicas have no disk and no observer.
                Action::Store(_) | Action::Report(_) => {}
            }
        }
    }

    /// Delivers messages and lets time pass, until no node has work.
    fn settle(&mut self) {
        loop {
            (0..3).for_each(|at| self.advance(at));
            if let Some(envelope) = self.network.pop_front() {
                self.nodes[envelope.to.index()].receive(envelope);
            } else if let Some(wake) = self.nodes.iter().filter_map(Node::next_wake).min() {
                self.now = wake;
            } else {
                return;
            }
        }
    }
}

#[cfg_attr(test, test)]
fn main() {
    let mut cluster = Cluster::new();
    cluster.request(0, "ann", Operation::put("colour", "red"));
    cluster.request(2, "bob", Operation::put("colour", "blue"));
    cluster.settle();
    (0..3).for_each(|at| cluster.request(at, "eve", Operation::get("colour")));
    cluster.settle();

    // The writes conflict, and all replicas have executed them in the same order.
    let [_, _, first, second, third] = &cluster.answers[..] else { panic!("an answer is missing") };
    assert!(matches!(first, Outcome::Found(_)) && first == second && second == third);
}
