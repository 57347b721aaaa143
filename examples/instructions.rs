//! Fixed amounts of work, for which `.ci/instructions` counts the instructions. The count depends
//! only on the code and the compiler, not on the machine, so it reveals regressions that measured
//! times would hide (`docs/internals/testing.md`).
//!
//! `instructions NAME COUNT` runs one kind of work. The difference between two runs with different
//! counts excludes the setup. Without arguments, the program lists the names, each with two counts.

use epaxos_testkit::workloads::messages;

use std::hint::black_box;

use epaxos_protocol::replica::Options;
use epaxos_protocol::store::execution::Execution;
use epaxos_protocol::store::keys::Keys;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::formats::bytes::{StreamDecoder, StreamEncoder};

use epaxos_testkit::workloads::commands::Commands;
use epaxos_testkit::workloads::in_memory::InMemoryCluster;
use epaxos_testkit::workloads::logs::{ROWS, Shape};

/// A kind of work: its name, two counts, and its function.
type Work = (&'static str, [usize; 2], fn(usize));

const KINDS: [Work; 9] = [
    ("core-single", [1_000, 3_000], |count| core(count, 1)),
    ("core-batch-of-100", [2_000, 12_000], |count| core(count, 100)),
    ("execution-random", EXECUTIONS, |count| execution(Shape::Random, count)),
    ("execution-knotted", EXECUTIONS, |count| execution(Shape::Knotted, count)),
    ("execution-chain", EXECUTIONS, |count| execution(Shape::Chain, count)),
    ("execution-hot-key", EXECUTIONS, |count| execution(Shape::HotKey, count)),
    ("execution-one-component", EXECUTIONS, |count| execution(Shape::OneComponent, count)),
    ("codec-single", [0, 2_000], |count| codec(count, 1)),
    ("codec-batch-of-100", [0, 2_000], |count| codec(count, 100)),
];

/// The number of executed instances. The log always has the larger number, so that its creation
/// costs the same.
const EXECUTIONS: [usize; 2] = [0, 20_000];

/// Five replicas process commands from the proposal to the execution, in batches of this size.
fn core(commands: usize, batch: usize) {
    let mut cluster = InMemoryCluster::new(5, |options| Options { observed: false, ..options });
    let mut source = Commands::new(1_000);
    // Creates the same number of commands for every count, so that the difference excludes their
    // creation.
    let instances = CORE_COMMANDS / batch;
    let batches = (0..instances).map(|number| {
        let leader = ReplicaId::from_index(number % 5);
        (leader, source.batch(leader, batch))
    });
    let mut batches: Vec<_> = batches.collect();
    for (leader, batch) in batches.drain(..commands / batch) {
        cluster.propose(leader, batch);
        cluster.settle(|_, _, _| {});
    }
    assert_eq!(cluster.replies(), commands as u64);
}

/// The number of created commands, whether executed or not.
const CORE_COMMANDS: usize = 12_000;

/// Commits the first `count` decisions of a log and executes them in one pass.
fn execution(shape: Shape, count: usize) {
    let log = shape.log(EXECUTIONS[1]);
    let (mut keys, mut execution) = (Keys::default(), Execution::new(ROWS));
    for decision in &log[..count] {
        let accesses = keys.accesses(&decision.payload);
        execution.commit(decision.instance, decision.attributes, accesses);
    }
    black_box(execution.advance());
    assert_eq!(execution.pending(), 0);
}

/// Encodes and decodes commands in PreAccepts and Commits of this size.
fn codec(commands: usize, batch: usize) {
    let suffix = format!(" of {batch}");
    let all = messages::all().into_iter().filter(|(name, _)| name.ends_with(&suffix));
    let envelopes: Vec<_> = all.map(|(_, envelope)| envelope).collect();
    for _ in 0..commands / batch {
        for envelope in &envelopes {
            let bytes = StreamEncoder::new(messages::SENDER).encode(black_box(envelope));
            black_box(StreamDecoder::new(messages::RECEIVER).decode(&bytes).expect("a message"));
        }
    }
}

fn main() {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [name, count] = arguments.as_slice() else {
        for (name, [fewer, more], _) in KINDS {
            println!("{name} {fewer} {more}");
        }
        return;
    };
    let (.., work) = KINDS.iter().find(|(known, ..)| known == name).expect("unknown name");
    work(count.parse().expect("a count"));
}
