//! A monitor sees a bounded part of a large replica, and does not replay from it.

use epaxos_analysis::check::RunChecker;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::branch_format::BranchFormat;
use epaxos_core::timeline::recorder::Recorder;
use epaxos_core::timeline::tree::{BranchId, Ended, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{
    ClusterConfig, ClusterEvent, ShownState, Step, StepInput,
};
use epaxos_observe::events::encoding::{decode, encode};
use epaxos_observe::view::View;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

const R0: ReplicaId = ReplicaId(0);
const BYTES: u64 = 20_000;

/// Returns a cluster after 400 operations. It truncates its log early, unless R2 is down.
fn after(is_r2_down: bool, operation: impl Fn(usize) -> Operation) -> SimulatedCluster {
    let mut config = ClusterConfig::new(3);
    config.options.retention = Retention { gossip_every: 2, retain: 2, ..Retention::default() };
    config.options.thrifty = false;
    let mut cluster = SimulatedCluster::new(config);
    if is_r2_down {
        cluster.crash(ReplicaId(2)).unwrap();
    }
    for number in 0..400 {
        cluster.propose(R0, vec![operation(number)]).unwrap();
        cluster.settle().unwrap();
    }
    cluster
}

fn put(number: usize) -> Operation {
    Operation::put(&format!("k{number:03}"), &"v".repeat(1000))
}

/// Returns the step in which a replica shows a part of itself, as a monitor decodes it.
fn shown(cluster: &SimulatedCluster, replica: ReplicaId) -> ClusterEvent {
    let host = cluster.host(replica);
    let excerpt = Some(host.excerpt(BYTES).into());
    let bytes = encode(&ShownState { excerpt, ..ShownState::of(host.blank()) });
    assert!((bytes.len() as u64) < 3 * BYTES, "{} bytes", bytes.len());
    let input = StepInput::Show(decode::<ShownState>(&bytes).unwrap().into());
    let step = Step { replica, now: Time(0), input, effects: Vec::new(), timer: None };
    ClusterEvent::Step(step.into())
}

#[test]
#[ignore = "long"]
fn long_each_growing_part_of_a_replica_counts() {
    let read = |_| Operation::get("x");
    assert!(after(false, read).host(R0).fits_in(BYTES));
    let deleted = after(false, |number| Operation::delete(&format!("k{number}")));
    for (part, mut cluster) in
        [("store", after(false, put)), ("log", after(true, read)), ("records", deleted)]
    {
        for is_up in [true, false] {
            let host = cluster.host(R0);
            assert!(!host.fits_in(BYTES) && host.fits_in(100 * BYTES), "{part}");
            let mut view = View::new(ClusterConfig::new(3));
            view.apply(shown(&cluster, R0));
            let (seen, whole) = (view.replica(R0), cluster.view().replica(R0));
            assert_eq!((seen.up, seen.executed_total()), (is_up, 400), "{part}");
            assert_eq!(seen.store.len() as u64 + seen.omitted.keys, whole.store.len() as u64);
            let instances = seen.instances.len() as u64 + seen.omitted.instances;
            assert_eq!(instances, host.durable().instances.len() as u64, "{part}");
            if is_up {
                cluster.crash(R0).unwrap();
            }
        }
    }
}

#[test]
fn a_run_after_an_excerpt_is_checked_but_not_replayed() {
    let mut cluster = after(false, put);
    let mut events: Vec<_> = ReplicaId::all(3).map(|id| shown(&cluster, id)).collect();
    cluster.record_events();
    cluster.take_events();
    for operation in [Operation::get("k300"), Operation::put("k301", "new")] {
        cluster.propose(R0, vec![operation]).unwrap();
        cluster.settle().unwrap();
    }
    events.extend(cluster.take_events());

    let config = cluster.view().config.clone();
    let (mut view, mut checker) = (View::new(config.clone()), RunChecker::new(&config));
    for event in events {
        checker.event(&event);
        view.apply(event);
    }
    checker.finish();
    assert!(checker.violations().is_empty(), "{:?}", checker.violations());
    let known = ["a", "k000", "k300", "k301"].map(|key| view.replica(R0).knows_key(key));
    assert_eq!(known, [true, true, false, true]);
    assert!(view.trace[0].to_string().contains("shows a part, without 382 keys"));

    let (mut recorder, _) = Recorder::new(&config);
    assert_eq!((recorder.lines(&view.log).len(), recorder.ended()), (0, Some(Ended::Excerpt)));
    let mut run = RunTree::new(config);
    run.record_steps(BranchId::MAIN, &view.log);
    let refusal = run.branch(BranchId::MAIN, 0, &view.conditions, None).unwrap_err();
    assert!(refusal.contains("only a part of the state"), "{refusal}");
    let exported = BranchFormat::Recording.write(&run.extract(BranchId::MAIN), BranchId::MAIN);
    assert_eq!(exported, Err(refusal));
}
