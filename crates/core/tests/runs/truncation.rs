//! The log stays short during a long run, in the replicas and in the monitor.

use std::collections::BTreeSet;
use std::time::Duration;

use epaxos_analysis::check::Checker;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::view::edges::{EdgeLimits, dependencies};
use epaxos_protocol::replica::Replica;
use epaxos_protocol::state::log_size::LogSize;
use epaxos_protocol::state::retention::{
    GOSSIP_BYTES, GOSSIP_EVERY, MAX_LAG_BYTES, RETAIN, RETAIN_BYTES,
};
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

const MEBIBYTE: u64 = 1 << 20;

const REPLICAS: usize = 3;
const COMMANDS: u64 = 20_000;

#[test]
#[ignore = "long"]
fn long_a_long_run_keeps_a_short_log() {
    let config = ClusterConfig::new(REPLICAS);
    let mut checker = Checker::new(config.options.quorums, config.options.reply_on);
    let mut cluster = SimulatedCluster::new(config);
    cluster.record_events();
    for number in 0..COMMANDS {
        let at = ReplicaId::from_index(usize::try_from(number).unwrap() % REPLICAS);
        // New keys replace old ones.
        let operation = Operation::put(&format!("k{}", number / 10 % 5_000), "1");
        cluster.propose(at, vec![operation]).unwrap();
        cluster.settle().unwrap();
        for event in cluster.take_events() {
            if let ClusterEvent::Step(step) = event {
                checker.step(&step);
            }
        }
    }
    cluster.check_invariants();
    assert_eq!(checker.violations(), []);
    let max = usize::try_from(RETAIN + GOSSIP_EVERY).unwrap() * REPLICAS;
    for id in ReplicaId::all(REPLICAS) {
        let held = cluster.host(id).durable().instances.len();
        let view = cluster.view().replica(id);
        println!("{id} holds {held} of {COMMANDS}");
        assert!(held <= max, "{id} holds {held}");
        assert_eq!(view.instances.len(), held, "the view matches the log");
        assert!(view.executed.len() <= max);
        assert_eq!(view.instances_truncated() + held as u64, COMMANDS);
    }
}

/// Returns a put with a value of this size.
fn large_put(key: &str, bytes: u64) -> Operation {
    Operation::Put(key.into(), vec![b'v'; usize::try_from(bytes).unwrap()].into())
}

/// Creates a cluster whose leaders ask all other replicas at once, so that it does not wait for a
/// crashed replica.
fn new_unthrifty_cluster() -> SimulatedCluster {
    let mut config = ClusterConfig::new(REPLICAS);
    config.options.thrifty = false;
    SimulatedCluster::new(config)
}

/// Executes each batch. The replicas that are up take turns as leaders.
fn execute(
    mut cluster: SimulatedCluster,
    batches: impl IntoIterator<Item = Vec<Operation>>,
) -> SimulatedCluster {
    for (number, batch) in batches.into_iter().enumerate() {
        let up =
            ReplicaId::all(REPLICAS).filter(|id| cluster.host(*id).is_up()).collect::<Vec<_>>();
        cluster.propose(up[number % up.len()], batch).unwrap();
        cluster.settle().unwrap();
    }
    cluster.check_invariants();
    cluster
}

/// Returns how many commands and bytes a replica keeps in its log.
fn kept(cluster: &SimulatedCluster, id: ReplicaId) -> LogSize {
    cluster.host(id).replica().map(Replica::retained).expect("the replica is up")
}

/// The maximum log size while all replicas are up: the limit of each row, plus the instances
/// executed since the last progress report.
const BYTES_MAX: u64 = RETAIN_BYTES * REPLICAS as u64 + GOSSIP_BYTES + 2 * MEBIBYTE;

#[test]
fn the_size_of_values_counts_towards_the_limit() {
    let puts = (0..64).map(|_| vec![large_put("x", MEBIBYTE)]);
    let cluster = execute(SimulatedCluster::new(ClusterConfig::new(REPLICAS)), puts);
    for id in ReplicaId::all(REPLICAS) {
        let LogSize { commands, bytes } = kept(&cluster, id);
        assert!(bytes <= BYTES_MAX, "{id} keeps {bytes} bytes of 64 MiB");
        assert!(commands > 0, "{id} keeps the last instances");
    }
}

#[test]
#[ignore = "long"]
fn long_the_size_of_all_commands_in_a_batch_counts_towards_the_limit() {
    let batch = |_| (0..16).map(|at| large_put(&format!("k{at}"), MEBIBYTE / 16)).collect();
    let cluster = execute(SimulatedCluster::new(ClusterConfig::new(REPLICAS)), (0..64).map(batch));
    for id in ReplicaId::all(REPLICAS) {
        let LogSize { bytes, .. } = kept(&cluster, id);
        assert!(bytes <= BYTES_MAX, "{id} keeps {bytes} bytes");
    }
}

#[test]
#[ignore = "long"]
fn long_the_size_of_keys_counts_towards_the_limit() {
    let key = "k".repeat(usize::try_from(MEBIBYTE / 2).unwrap());
    let reads = (0..128).map(|_| vec![Operation::get(&key)]);
    let cluster = execute(SimulatedCluster::new(ClusterConfig::new(REPLICAS)), reads);
    for id in ReplicaId::all(REPLICAS) {
        let LogSize { bytes, .. } = kept(&cluster, id);
        assert!(bytes <= BYTES_MAX, "{id} keeps {bytes} bytes");
    }
}

/// The run starts with small commands, so the missing instances are larger than the average.
#[test]
#[ignore = "long"]
fn long_the_log_for_a_crashed_replica_has_a_maximum_size() {
    let small = (0..2_000).map(|number| vec![Operation::put("x", &number.to_string())]);
    let mut cluster = execute(new_unthrifty_cluster(), small);
    let crashed = ReplicaId(2);
    cluster.crash(crashed).unwrap();
    let max = MAX_LAG_BYTES + BYTES_MAX;
    for _ in 0..24 {
        let puts = (0..8).map(|_| vec![large_put("x", MEBIBYTE)]);
        cluster = execute(cluster, puts);
        for id in [ReplicaId(0), ReplicaId(1)] {
            let LogSize { bytes, .. } = kept(&cluster, id);
            assert!(bytes <= max, "{id} keeps {bytes} bytes for {crashed}");
        }
    }
    cluster.restart(crashed).unwrap();
    cluster = execute(cluster, [vec![Operation::get("x")]]);
    for _ in 0..3 {
        let _ = cluster.wake(crashed);
        cluster.settle().unwrap();
    }
    let snapshots = cluster.host(crashed).replica().map(Replica::installed_snapshots);
    assert_eq!(snapshots, Some(1), "{crashed} lacked truncated instances");
    let digest = |id| cluster.host(id).replica().map(|replica| replica.machine().digest());
    let digests: BTreeSet<_> = ReplicaId::all(REPLICAS).map(digest).collect();
    assert_eq!(digests.len(), 1, "{crashed} has the same store as the others");
}

#[test]
#[ignore = "long"]
fn long_a_replica_that_lags_less_than_the_limit_catches_up() {
    let mut cluster = new_unthrifty_cluster();
    let crashed = ReplicaId(2);
    cluster.crash(crashed).unwrap();
    let puts = (0..100).map(|_| vec![large_put("x", MEBIBYTE)]);
    cluster = execute(cluster, puts);
    assert!(
        kept(&cluster, ReplicaId(0)).bytes >= 100 * MEBIBYTE,
        "the log contains all instances for {crashed}"
    );
    cluster.restart(crashed).unwrap();
    // The next messages show the replica which instances it lacks.
    cluster = execute(cluster, (0..16).map(|_| vec![large_put("x", MEBIBYTE)]));
    // Each row lacks only few instances. The replica fetches them anyway, since separate recoveries
    // would take minutes, and the other replicas keep only a limited log.
    cluster.sleep(Duration::from_secs(10)).unwrap();
    cluster.check_invariants();
    assert!(cluster.host(crashed).check_serves().is_ok());
    assert_eq!(cluster.host(crashed).replica().map(Replica::executed), Some(116));
    for id in ReplicaId::all(REPLICAS) {
        let LogSize { bytes, .. } = kept(&cluster, id);
        assert!(bytes <= BYTES_MAX, "{id} keeps {bytes} bytes once {crashed} has caught up");
    }
}

/// The dependencies of a new command cover all truncated instances. A picture shows only conflicts.
#[test]
fn the_graph_has_no_edge_to_a_truncated_instance() {
    let mut config = ClusterConfig::new(REPLICAS);
    (config.options.retention.gossip_every, config.options.retention.retain) = (1, 0);
    let mut cluster = SimulatedCluster::new(config);
    let [leader, other] = [0, 1].map(ReplicaId);
    cluster.propose(other, vec![Operation::put("x", "1")]).unwrap();
    cluster.settle().unwrap();
    for value in ["1", "2"] {
        cluster.propose(leader, vec![Operation::put("y", value)]).unwrap();
    }

    let (truncated, view) = (InstanceId::new(other, 0), cluster.view());
    let [first, second] = [0, 1].map(|slot| InstanceId::new(leader, slot));
    let known = view.replica(leader).instances.get(second).unwrap();
    assert!(known.attributes.deps.contains(truncated));
    assert_eq!(dependencies(view, leader, second, EdgeLimits::WHOLE), [first]);
}
