//! Random schedules in the simulator: the replicas agree for any order and any number of message
//! deliveries.

use std::collections::BTreeMap;
use std::time::Duration;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, StepInput};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::{Options, ReplyOn, Timeouts};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Key, Operation, Payload};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;
use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;

use epaxos_testkit::size::cases;

/// An action on a cluster. Indices are taken modulo the number of candidates.
#[derive(Clone, Debug)]
enum Action {
    Propose { at: usize, operations: Vec<Operation> },
    Deliver(usize),
    Duplicate(usize),
    Drop(usize),
    Wake(usize),
    Crash(usize),
    Restart(usize),
}

fn operation() -> impl Strategy<Value = Operation> {
    ("[xy]", 0..100u8, 0..4u8).prop_map(|(key, value, kind)| match kind {
        0 => Operation::get(&key),
        1 => Operation::delete(&key),
        _ => Operation::put(&key, &value.to_string()),
    })
}

fn action() -> impl Strategy<Value = Action> {
    let index = 0..1000usize;
    prop_oneof![
        3 => (0..9usize, proptest::collection::vec(operation(), 1..3))
            .prop_map(|(at, operations)| Action::Propose { at, operations }),
        24 => index.clone().prop_map(Action::Deliver),
        2 => index.clone().prop_map(Action::Duplicate),
        1 => index.prop_map(Action::Drop),
        1 => (0..9usize).prop_map(Action::Wake),
        1 => (0..9usize).prop_map(Action::Crash),
        1 => (0..9usize).prop_map(Action::Restart),
    ]
}

/// Executes the actions, then delivers all messages and fires all timers until nothing remains to
/// do.
fn play(config: ClusterConfig, actions: Vec<Action>) -> SimulatedCluster {
    let replicas = config.replicas();
    let mut cluster = SimulatedCluster::new(config);
    cluster.record_events();
    for action in actions {
        perform(&mut cluster, replicas, action);
        cluster.check_invariants();
    }
    for id in ReplicaId::all(replicas).filter(|id| !cluster.host(*id).is_up()).collect::<Vec<_>>() {
        cluster.restart(id).expect("the replica is down");
    }
    finish(&mut cluster, replicas);
    // A replica that received no message about an instance need not learn of it until it executes a
    // command that depends on it. These reads depend on all instances.
    for id in ReplicaId::all(replicas) {
        let reads = ["x", "y"].map(Operation::get).to_vec();
        cluster.propose(id, reads).expect("every replica is up");
    }
    finish(&mut cluster, replicas);
    cluster.check_invariants();
    cluster
}

/// Delivers all messages and fires all timers until nothing remains to do.
fn finish(cluster: &mut SimulatedCluster, replicas: usize) {
    for _ in 0..ROUNDS_MAX {
        cluster.settle().expect("a simulation settles");
        let timers =
            ReplicaId::all(replicas).filter_map(|id| Some((cluster.host(id).next_timer()?.0, id)));
        let Some((_, next)) = timers.min() else { return };
        cluster.wake(next).expect("a timer is set");
    }
    panic!("the cluster is still active after {ROUNDS_MAX} timers");
}

/// The maximum number of timers. No schedule needs as many after the last fault.
const ROUNDS_MAX: usize = 10_000;

fn perform(cluster: &mut SimulatedCluster, replicas: usize, action: Action) {
    let at = |index: usize| ReplicaId::from_index(index % replicas);
    let up = |index: usize| cluster.host(at(index)).is_up();
    let flights: Vec<_> = cluster.in_flight().iter().map(|flight| flight.envelope.id).collect();
    let pick = |index: usize| flights.get(index % flights.len().max(1)).copied();
    let down = ReplicaId::all(replicas).filter(|id| !cluster.host(*id).is_up()).count();
    let result = match action {
        Action::Propose { at: index, operations } if up(index) => {
            cluster.propose(at(index), operations).map(|_| ())
        }
        Action::Deliver(index) => pick(index).map_or(Ok(()), |id| cluster.deliver(id)),
        Action::Duplicate(index) => pick(index).map_or(Ok(()), |id| cluster.duplicate(id)),
        Action::Drop(index) => pick(index).map_or(Ok(()), |id| cluster.drop(id)),
        Action::Crash(index) if up(index) && down < replicas / 2 => cluster.crash(at(index)),
        Action::Restart(index) if !up(index) => cluster.restart(at(index)),
        Action::Wake(index) if cluster.host(at(index)).next_timer().is_some() => {
            cluster.wake(at(index))
        }
        // The action is impossible in the current state.
        Action::Propose { .. } | Action::Crash(_) | Action::Restart(_) | Action::Wake(_) => Ok(()),
    };
    result.expect("every action is possible");
}

/// Checks that all replicas have committed the same instances, and that interfering ones have a
/// dependency.
fn check_agreement(cluster: &SimulatedCluster, replicas: usize) -> BTreeMap<InstanceId, Payload> {
    let mut decided = BTreeMap::new();
    let mut payloads = BTreeMap::new();
    for id in ReplicaId::all(replicas) {
        for (instance, state) in cluster.host(id).durable().instances.iter() {
            assert!(state.phase.is_committed(), "{instance} is not committed at {id}");
            let decision = (state.payload.clone(), state.attributes);
            let first = decided.entry(instance).or_insert_with(|| decision.clone());
            assert_eq!(*first, decision, "{instance} differs at {id}");
            payloads.insert(instance, state.payload.clone().expect("a decision has a payload"));
        }
    }
    for (x, (payload, attributes)) in &decided {
        for (y, (other, others)) in decided.range(..x) {
            let interfere =
                payload.as_ref().zip(other.as_ref()).is_some_and(|(x, y)| x.interferes_with(y));
            let visible = attributes.deps.contains(*y) || others.deps.contains(*x);
            assert!(!interfere || visible, "{x} and {y} interfere without a dependency");
        }
    }
    payloads
}

fn machine(cluster: &SimulatedCluster, id: ReplicaId) -> &Store {
    cluster.host(id).replica().expect("all replicas are up at the end").machine()
}

/// Checks that all replicas have executed interfering instances in the same order, and that their
/// stores are equal.
fn check_order(
    cluster: &SimulatedCluster,
    replicas: usize,
    payloads: &BTreeMap<InstanceId, Payload>,
) {
    let histories = |id: ReplicaId| {
        let mut executed: Vec<_> = cluster.view().replica(id).instances.iter().collect();
        executed.sort_by_key(|(_, instance)| {
            instance.order.expect("all instances are executed at the end")
        });
        let mut writes: BTreeMap<Key, Vec<InstanceId>> = BTreeMap::new();
        for (instance, _) in executed {
            for operation in
                payloads[&instance].operations().filter(|operation| operation.is_write())
            {
                writes.entry(operation.key().clone()).or_default().push(instance);
            }
        }
        writes
    };
    let first = histories(ReplicaId(0));
    for id in ReplicaId::all(replicas) {
        assert_eq!(histories(id), first, "{id} has a different execution order than R0");
        assert_eq!(machine(cluster, id), machine(cluster, ReplicaId(0)));
        assert_eq!(
            &cluster.view().replica(id).store,
            machine(cluster, id),
            "the view of {id}'s store differs from the store",
        );
    }
}

/// Replays the log on new replicas and compares every effect.
fn check_replay(cluster: &SimulatedCluster, config: &ClusterConfig) {
    let mut hosts: Vec<_> = ReplicaId::all(config.replicas())
        .map(|id| (Restartable::<Store>::new(Options { id, ..config.options.clone() }), 0u64))
        .collect();
    for entry in cluster.view().log.iter() {
        let step = &entry.step;
        let (host, messages) = &mut hosts[step.replica.index()];
        let mut out = Vec::new();
        match (step.input.input(), &step.input) {
            (Some(input), _) => host.step(step.now, input, &mut out),
            (None, StepInput::Crash) => assert!(host.crash()),
            (None, StepInput::Restart) => assert!(host.restart(step.now, &mut out)),
            (None, _) => continue,
        }
        let replayed =
            out.into_iter().filter_map(|output| Effect::of(output, step.replica, messages));
        assert_eq!(replayed.collect::<Vec<_>>(), step.effects);
    }
    for (host, _) in &hosts {
        assert_eq!(host, cluster.host(host.id()), "{} replays differently", host.id());
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: Some(Box::new(FileFailurePersistence::Direct(
            concat!(env!("CARGO_MANIFEST_DIR"), "/tests/schedules.regressions"),
        ))),
        ..cases(256)
    })]

    #[test]
    fn scaled_replicas_agree(
        size in 0..CLUSTER_SIZES.len(),
        thrifty: bool,
        reply_on_commit: bool,
        actions in proptest::collection::vec(action(), 0..160),
    ) {
        let mut config = ClusterConfig::new(CLUSTER_SIZES[size]);
        config.options.thrifty = thrifty;
        config.options.reply_on = if reply_on_commit { ReplyOn::Commit } else { ReplyOn::Execute };
        let mut cluster = play(config.clone(), actions);
        let payloads = check_agreement(&cluster, config.replicas());
        check_order(&cluster, config.replicas(), &payloads);
        check_replay(&cluster, &config);
        let requests = cluster.view().log.iter().map(|entry| match &entry.step.input {
            StepInput::Propose(commands) => commands.len(),
            _ => 0,
        });
        let requests: usize = requests.sum();
        // If a replica crashes, its clients receive an error as their answer.
        let reports = cluster.take_reports();
        let answers = reports.iter().filter(|report| matches!(report, Report::Answer(_)));
        prop_assert_eq!(answers.count(), requests, "each request has one answer");
        prop_assert_eq!(cluster.proposals().open().len(), 0);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..cases(256) })]

    /// Without conflicts and message loss, every command takes the fast path, for any order of
    /// deliveries.
    #[test]
    fn scaled_commands_without_conflicts_take_the_fast_path(
        size in 0..CLUSTER_SIZES.len(),
        thrifty: bool,
        proposals in proptest::collection::vec(0..9usize, 1..12),
        order in proptest::collection::vec(0..1000usize, 0..200),
    ) {
        let mut config = ClusterConfig::new(CLUSTER_SIZES[size]);
        config.options.thrifty = thrifty;
        let replicas = config.replicas();
        let mut cluster = SimulatedCluster::new(config);
        for (number, at) in proposals.iter().enumerate() {
            let operations = vec![Operation::put(&format!("key-{number}"), "1")];
            perform(&mut cluster, replicas, Action::Propose { at: *at, operations });
        }
        for index in order {
            perform(&mut cluster, replicas, Action::Deliver(index));
        }
        cluster.settle().expect("a simulation settles");
        let total = cluster.view().total();
        prop_assert_eq!((total.fasts, total.slows), (proposals.len() as u64, 0));
    }
}

/// The random schedules include slow paths, cycles, repeated messages and recoveries.
#[test]
#[ignore = "long"]
fn long_random_schedules_cover_the_protocol() {
    use proptest::strategy::ValueTree;
    use proptest::test_runner::TestRunner;

    let mut runner = TestRunner::deterministic();
    let mut total = epaxos_observe::metrics::counters::Counters::default();
    for _ in 0..60 {
        let actions =
            proptest::collection::vec(action(), 80..160).new_tree(&mut runner).unwrap().current();
        total.add(&play(ClusterConfig::new(5), actions).view().total());
    }
    assert!(total.fasts > 0 && total.slows > 0, "{} fast, {} slow", total.fasts, total.slows);
    assert!(total.component_size.max() > 1, "no component of several instances");
    assert!(total.blips > 0 && total.timers > 0 && total.aggregated > 0);
    assert!(total.recoveries > 0 && total.noops > 0, "{} recoveries", total.recoveries);
    let ignored = total.ignored.iter().filter(|count| **count > 0).count();
    assert!(ignored >= 4, "only {ignored} reasons to ignore a message occurred");
}

/// If a member of a leader's first quorum is down, the leader asks the other replicas when it
/// repeats its request. A recovery before that decides a no-op, and so does the recovery of each
/// instance that replaces it.
#[test]
fn recoveries_wait_until_leaders_have_asked_all_replicas() {
    let too_short = Timeouts { recover: Some(Duration::from_millis(100)), ..Timeouts::default() };
    for (timeouts, patient) in [(too_short.patient(), true), (too_short, false)] {
        let mut config = ClusterConfig::new(5);
        config.options.timeouts = timeouts;
        let mut cluster = SimulatedCluster::new(config);
        // With two of five replicas down, the leader is part of every recovery quorum, so the
        // recovery decides a no-op (rule Q3).
        for id in [2, 3] {
            cluster.crash(ReplicaId(id)).expect("the replica is up");
        }
        cluster.propose(ReplicaId(0), vec![Operation::put("x", "1")]).expect("R0 is up");
        cluster.sleep(Duration::from_secs(5)).expect("time passes");
        let noops = cluster.view().total().noops;
        assert_eq!(noops == 0, patient, "{noops} no-ops were executed with {timeouts:?}");
        assert!(!patient || cluster.take_answers().len() == 1, "the client has no answer");
    }
}
