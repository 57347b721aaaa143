//! Breakpoints of a live cluster: every replica stops before the next step.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, StepInput};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::View;
use epaxos_observe::view::breakpoint::{for_replicas, is_met};
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::LiveCluster;
use proptest::prelude::*;

use epaxos_testkit::actions::{actions, perform};
use epaxos_testkit::live::start_live;
use epaxos_testkit::size::cases;
use epaxos_testkit::waiting::wait_for;

const REPLICAS: usize = 5;

/// Returns the number of deliveries and timers after the step that met a breakpoint.
fn steps_after(view: &View) -> Option<usize> {
    let hit = view.breakpoint_hit.as_ref()?;
    let later = view.log.iter().filter(|entry| entry.id > hit.entry);
    let is_step = |input: &StepInput| matches!(input, StepInput::Deliver(_) | StepInput::Wake);
    Some(later.filter(|entry| is_step(&entry.step.input)).count())
}

fn command(cluster: &mut LiveCluster, session: &mut Session, line: &str) -> Vec<String> {
    let command = ScriptCommand::parse(line).expect(line).expect(line);
    session.perform(cluster, &command).expect(line)
}

/// Each other replica completes at most its current step. The breakpoint stops a burst while many
/// messages are in flight. `run` continues the burst up to the next step that meets the breakpoint.
#[test]
#[ignore = "long"]
fn long_a_running_cluster_stops_before_the_next_delivery() {
    for at in ["path=slow", "component>1", "kind=AcceptReply", "event=execute key=hot", "Commit"] {
        let mut cluster =
            start_live(&ClusterOptions::embedded(REPLICAS), false).expect("free ports");
        let mut session = Session::default();
        command(&mut cluster, &mut session, &format!("break {at}"));
        // A running cluster may decide each command before the next one arrives. In a pause, all
        // leaders propose before any delivery, so that slow paths and a cycle are certain.
        command(&mut cluster, &mut session, "pause");
        command(&mut cluster, &mut session, "burst 100 conflict=100");
        for _ in 0..3 {
            let before = cluster.view().breakpoint_hit.clone();
            command(&mut cluster, &mut session, "run");
            command(&mut cluster, &mut session, "settle");
            let view = cluster.view();
            if view.breakpoint_hit == before {
                assert_ne!(before, None, "no step met {at}");
                // No further step meets the breakpoint.
                break;
            }
            let after = steps_after(view).expect("a step met it");
            println!("{at}: {after} steps later, {} in flight", view.in_flight.len());
            assert!(after < REPLICAS && view.conditions.paused, "{at}: {after} steps later");
            assert!(before.is_some() || !view.in_flight.is_empty(), "{at}: no message is left");
        }
        command(&mut cluster, &mut session, "unbreak");
        command(&mut cluster, &mut session, "run");
        command(&mut cluster, &mut session, "settle");
        assert!(cluster.view().in_flight.is_empty(), "{at}: the cluster does not continue");
        cluster.shutdown();
    }
}

/// Timers fire without any command, so breakpoints must stop them too.
#[test]
#[ignore = "long"]
fn long_a_timer_that_meets_a_breakpoint_stops_the_cluster() {
    let mut cluster = start_live(&ClusterOptions::embedded(REPLICAS), false).expect("free ports");
    let mut session = Session::default();
    for line in ["break event=timer", "crash R1", "put x 1 @R0", "put y 1 @R4"] {
        command(&mut cluster, &mut session, line);
    }
    wait_for("a repeated request", || {
        command(&mut cluster, &mut session, "sleep 10ms");
        steps_after(cluster.view())
    });
    // More timers would fire in this time.
    command(&mut cluster, &mut session, "sleep 2s");
    let after = steps_after(cluster.view()).expect("a request is repeated");
    assert!(after < REPLICAS && cluster.view().conditions.paused, "{after} steps later");
    cluster.shutdown();
}

fn breakpoint() -> impl Strategy<Value = Query> {
    let terms = [
        "path=slow",
        "kind=AcceptReply",
        "kind=Commit",
        "key=x",
        "!key=x",
        "phase=accepted",
        "event=timer",
        "component>1",
        "seq>2",
        "since=#20",
        "!since=#20",
        "leader=R1",
        "replica=R2",
        "Recover",
    ];
    let term = prop::sample::select(terms.to_vec());
    prop::collection::vec(term, 1..3).prop_map(|terms| Query::parse(&terms.join(" ")))
}

proptest! {
    #![proptest_config(cases(128))]

    /// A replica stops only where the view stops too; otherwise no one would resume the cluster. It
    /// stops at every step where the view stops, except for breakpoints with a key: a replica may
    /// not know the command of an instance.
    #[test]
    fn scaled_replicas_stop_for_what_the_view_stops_for(actions in actions(100), at in breakpoint()) {
        let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
        cluster.record_events();
        let mut session = Session::default();
        let mut run_tree = RunTree::new(ClusterConfig::new(3));
        let mut view = View::new(ClusterConfig::new(3));
        for action in actions {
            perform(&mut cluster, &mut session, action);
            for event in cluster.take_events() {
                run_tree.record_event(BranchId::MAIN, &event);
                view.apply(event);
                run_tree.record_steps(BranchId::MAIN, &view.log);
            }
        }
        let mut replayed = run_tree.start();
        for id in 0..run_tree.main().len() {
            run_tree.replay_step(BranchId::MAIN, id, &mut replayed).expect("the step is valid");
            let entry = replayed.view().log.get(id).expect("the latest").clone();
            let breakpoints = for_replicas(std::slice::from_ref(&at), id);
            let stops = is_met(&breakpoints, &entry.step, replayed.host(entry.step.replica));
            let fields = EventFields::of_entry(&entry, replayed.view());
            let met = at.matches(&fields, || TraceLine::texts(&entry));
            prop_assert!(met || !stops, "#{} does not meet {}: {:?}", id, at, entry.step);
            if !at.has_key_term() && !at.to_string().contains("since") {
                prop_assert_eq!(met, stops, "#{} and {}: {:?}", id, at, entry.step);
            }
        }
    }
}

#[test]
fn a_removed_breakpoint_stops_nothing() {
    let mut cluster = start_live(&ClusterOptions::embedded(3), false).expect("free ports");
    let mut session = Session::default();
    let lines = ["break path=fast", "unbreak path=fast", "put x 1", "settle"];
    let output: Vec<_> =
        lines.iter().flat_map(|line| command(&mut cluster, &mut session, line)).collect();
    assert_eq!(output, ["put x 1 = ok"]);
    assert!(cluster.view().breakpoint_hit.is_none() && !cluster.view().conditions.paused);
    cluster.shutdown();
}
