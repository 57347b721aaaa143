//! Costs of a command that are the same on every machine: allocations, messages and bytes. A test
//! fails if a cost rises.
//!
//! The limits are the measured values plus a few percent. If a value has dropped permanently, lower
//! its limit:
//!
//! ```sh
//! .ci/optimized test --test library counts -- --include-ignored --nocapture
//! ```
//!
//! prints the values, the current limits, and new limits that match the values, in the format of
//! this file.

#![expect(clippy::cast_precision_loss, reason = "figures are rounded")]

use epaxos_testkit::workloads::commands;
use epaxos_testkit::workloads::in_memory;

use std::collections::BTreeMap;
use std::fmt::Write;

use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;
use epaxos_server::net::formats::bytes::StreamEncoder;
use epaxos_server::net::formats::convert::MessageCodec;

use commands::Commands;
use in_memory::{InMemoryCluster, Stage};

use epaxos_testkit::size::sample;

/// The maximum number of allocations per instance in each stage, at an unobserved replica of five:
/// for a single command and for a batch of a hundred.
const ALLOCATIONS: [(Stage, [f64; 2]); 4] = [
    (Stage::Propose, [2.25, 6.18]),
    (Stage::PreAccept, [0.16, 4.13]),
    (Stage::Decide, [0.02, 3.11]),
    (Stage::Commit, [0.02, 3.11]),
];

/// The maximum number of messages and bytes per command. The bytes are those of the messages
/// without the gRPC framing.
///
/// Without conflicts, a command needs a PreAccept and a reply for each replica that the leader
/// asks, and N-1 Commits. If all commands write one key at the same time, the replies differ, and
/// each vote needs two more messages.
const MESSAGES: [(usize, Asked, Conflict, f64, f64); 16] = [
    (3, Asked::Few, Conflict::None, 4.14, 209.6),
    (3, Asked::Few, Conflict::All, 6.20, 270.9),
    (3, Asked::All, Conflict::None, 6.20, 271.7),
    (3, Asked::All, Conflict::All, 10.32, 399.1),
    (5, Asked::Few, Conflict::None, 8.26, 442.4),
    (5, Asked::Few, Conflict::All, 12.38, 592.1),
    (5, Asked::All, Conflict::None, 12.38, 582.6),
    (5, Asked::All, Conflict::All, 20.50, 882.4),
    (7, Asked::Few, Conflict::None, 14.44, 770.5),
    (7, Asked::Few, Conflict::All, 20.50, 1035.8),
    (7, Asked::All, Conflict::None, 18.50, 920.5),
    (7, Asked::All, Conflict::All, 30.50, 1416.8),
    (9, Asked::Few, Conflict::None, 18.50, 1044.1),
    (9, Asked::Few, Conflict::All, 26.50, 1424.5),
    (9, Asked::All, Conflict::None, 24.50, 1282.2),
    (9, Asked::All, Conflict::All, 40.50, 1994.4),
];

/// The replicas that a leader asks: only a quorum (thrifty), or all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asked {
    Few,
    All,
}

/// Which commands interfere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Conflict {
    None,
    All,
}

/// The batch sizes for which allocations are counted.
const BATCHES: [usize; 2] = [1, 100];

/// The number of commands before the count starts. Afterwards every key is known, and buffers that
/// grow by doubling rarely grow.
const WARM_UP: usize = 20_000;

/// The number of counted commands.
const COUNTED: usize = 20_000;

/// The number of commands in flight.
const IN_FLIGHT: usize = 500;

/// Returns the average number of allocations per instance in each stage.
fn allocations(batch: usize) -> [f64; ALLOCATIONS.len()] {
    let mut cluster = InMemoryCluster::new(5, |options| Options { observed: false, ..options });
    let mut commands = Commands::new(2_000);
    let mut counted = [0; ALLOCATIONS.len()];
    for round in 0..(WARM_UP + COUNTED) / IN_FLIGHT {
        let leader = ReplicaId::from_index(round % 5);
        let instances = 0..IN_FLIGHT / batch;
        let batches = instances.map(|_| commands.batch(leader, batch)).collect();
        cluster.run_stages(leader, batches, |stage, step| {
            let counts = allocation_counter::measure(step);
            if round * IN_FLIGHT >= WARM_UP {
                let index = ALLOCATIONS.iter().position(|(limited, _)| *limited == stage);
                counted[index.expect("every stage has a limit")] += counts.count_total;
            }
        });
    }
    assert_eq!(cluster.replies(), (WARM_UP + COUNTED) as u64);
    counted.map(|allocations| average(allocations, COUNTED / batch))
}

fn average(total: u64, count: usize) -> f64 {
    total as f64 / count as f64
}

/// Returns the limit for a measured value. One more allocation or message per command exceeds it.
fn limit_for(figure: f64) -> f64 {
    figure + (0.03 * figure + 0.02).min(0.5)
}

#[test]
#[ignore = "long"]
fn long_allocations_per_instance_are_within_their_limits() {
    let counted = BATCHES.map(allocations);
    let mut exceeded = Vec::new();
    println!(
        "{:<12}{:>7}{:>14}{:>14}{:>12}",
        "stage", "batch", "per instance", "per command", "limit"
    );
    for (index, (stage, limits)) in ALLOCATIONS.iter().enumerate() {
        for ((batch, counted), limit) in BATCHES.iter().zip(&counted).zip(limits) {
            let (stage, value) = (format!("{stage:?}"), counted[index]);
            let per_command = value / *batch as f64;
            let line =
                format!("{stage:<12}{batch:>7}{value:>14.2}{per_command:>14.2}{limit:>12.2}");
            println!("{line}");
            if value > *limit {
                exceeded.push(line);
            }
        }
    }
    println!("\nmatching limits:");
    for (index, (stage, _)) in ALLOCATIONS.iter().enumerate() {
        let [single, batch] = [0, 1].map(|column| limit_for(counted[column][index]));
        println!("    (Stage::{stage:?}, [{single:.2}, {batch:.2}]),");
    }
    assert!(
        exceeded.is_empty(),
        "more allocations per instance than the limit:\n{}",
        exceeded.join("\n")
    );
}

/// Returns the messages and bytes per command. In each round, every replica proposes a command
/// before any message arrives.
fn messages(replicas: usize, asked: Asked, conflict: Conflict) -> (f64, f64) {
    let thrifty = asked == Asked::Few;
    let options = |options| Options { observed: false, thrifty, ..options };
    let mut cluster = InMemoryCluster::new(replicas, options);
    // With many more keys than commands, concurrent commands have no conflicts.
    let keys = if conflict == Conflict::All { 1 } else { 1_000_000 };
    let mut commands = Commands::new(keys);
    let mut streams = BTreeMap::new();
    let (mut sent, mut bytes) = (0, 0);
    let rounds = MESSAGES_COUNTED / replicas;
    for _ in 0..rounds {
        for leader in ReplicaId::all(replicas) {
            cluster.propose(leader, commands.batch(leader, 1));
        }
        cluster.settle(|sender, to, message| {
            let id = MessageId { sender, number: sent, copy: 0 };
            let envelope = Envelope { id, to, message: message.clone(), epoch: 0 };
            let stream = streams.entry((sender, to));
            let stream =
                stream.or_insert_with(|| StreamEncoder::new(MessageCodec { me: sender, replicas }));
            bytes += stream.encode(&envelope).len() as u64;
            sent += 1;
        });
    }
    let proposed = rounds * replicas;
    assert_eq!(cluster.replies(), proposed as u64, "every command is answered");
    (average(sent, proposed), average(bytes, proposed))
}

/// The number of commands for which messages are counted.
const MESSAGES_COUNTED: usize = 2_000;

#[test]
fn scaled_messages_and_bytes_per_command_are_within_their_limits() {
    let (mut exceeded, mut limits) = (Vec::new(), String::new());
    println!(
        "{:>3}{:>7}{:>10}{:>10}{:>9}{:>9}{:>9}",
        "N", "asked", "conflict", "messages", "limit", "bytes", "limit"
    );
    for (replicas, asked, conflict, messages_limit, bytes_limit) in sample(MESSAGES) {
        assert!(CLUSTER_SIZES.contains(&replicas));
        let (messages, bytes) = messages(replicas, asked, conflict);
        let (asked, conflict) = (format!("{asked:?}"), format!("{conflict:?}"));
        let line = format!(
            "{replicas:>3}{asked:>7}{conflict:>10}{messages:>10.2}{messages_limit:>9.2}{bytes:>9.0}{bytes_limit:>9.0}",
        );
        println!("{line}");
        let (new_messages_limit, new_bytes_limit) = (limit_for(messages), 1.03 * bytes);
        writeln!(limits, "    ({replicas}, Asked::{asked}, Conflict::{conflict}, {new_messages_limit:.2}, {new_bytes_limit:.1}),").expect("writing to a string succeeds");
        if messages > messages_limit || bytes > bytes_limit {
            exceeded.push(line);
        }
    }
    println!("\nmatching limits:\n{limits}");
    assert!(
        exceeded.is_empty(),
        "more messages or bytes per command than the limit:\n{}",
        exceeded.join("\n")
    );
}
