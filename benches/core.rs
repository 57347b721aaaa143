//! Throughput of one replica out of five without a network: proposals, PreAccepts, replies and
//! commits, for single commands and batches of a hundred, with and without events for the monitor
//! (`docs/reference/performance.md`).
//!
//! `cargo bench --bench core` prints, for each stage of an instance, the time of one replica for a
//! thousand commands and the commands per second. The commands write 10,000 keys. The replicas take
//! turns as leaders of a thousand commands each, so a thousand commands are in flight.

#![expect(clippy::disallowed_methods, reason = "measures time")]

use std::time::{Duration, Instant};

use criterion::{Criterion, SamplingMode, Throughput};
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::id::ReplicaId;

use epaxos_testkit::workloads::commands::Commands;
use epaxos_testkit::workloads::in_memory::{InMemoryCluster, Stage};

const REPLICAS: usize = 5;

/// The number of commands in flight.
const IN_FLIGHT: usize = 1_000;

/// The stages of an instance and their names in the output.
const STAGES: [(&str, Stage); 4] = [
    ("propose, at the leader", Stage::Propose),
    ("PreAccept, at an acceptor", Stage::PreAccept),
    ("replies, commit, execution and answer, at the leader", Stage::Decide),
    ("Commit and execution, at an acceptor", Stage::Commit),
];

/// A cluster that has already processed some commands.
struct Cluster {
    replicas: InMemoryCluster,
    commands: Commands,
    batch: usize,
    rounds: usize,
}

impl Cluster {
    fn new(batch: usize, observed: bool) -> Self {
        let replicas = InMemoryCluster::new(REPLICAS, |options| Options { observed, ..options });
        let mut cluster = Self { replicas, commands: Commands::new(10_000), batch, rounds: 0 };
        for _ in 0..2 * REPLICAS {
            cluster.round(Stage::Commit);
        }
        cluster
    }

    /// Runs one round of instances. Returns the time of one stage.
    fn round(&mut self, stage: Stage) -> Duration {
        let leader = ReplicaId::from_index(self.rounds % REPLICAS);
        self.rounds += 1;
        let instances = 0..IN_FLIGHT / self.batch;
        let batches = instances.map(|_| self.commands.batch(leader, self.batch)).collect();
        let mut elapsed = Duration::ZERO;
        self.replicas.run_stages(leader, batches, |current, step| {
            let start = Instant::now();
            step();
            if current == stage {
                elapsed += start.elapsed();
            }
        });
        elapsed
    }
}

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    for (observed, name) in [(false, "unobserved"), (true, "observed")] {
        for batch in [1, 100] {
            let mut group = criterion.benchmark_group(format!("core/{name}/{batch} a batch"));
            group.sample_size(10).sampling_mode(SamplingMode::Flat);
            group.warm_up_time(Duration::from_millis(200));
            group.measurement_time(Duration::from_secs(1));
            group.throughput(Throughput::Elements(IN_FLIGHT as u64));
            for (name, stage) in STAGES {
                let mut cluster = Cluster::new(batch, observed);
                group.bench_function(name, |bencher| {
                    bencher.iter_custom(|rounds| (0..rounds).map(|_| cluster.round(stage)).sum());
                });
            }
            group.finish();
        }
    }
    criterion.final_summary();
}
