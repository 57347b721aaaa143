//! The work of a feature grows no faster than its job. These tests count allocations; `benches/features` has the times.

use allocation_counter::measure;
use serde_json::Value;

use crate::LARGE;
use crate::commands::every_row::go;
use crate::front_ends::plain::Lines;
use crate::time_travel::branches::command;
use epaxos_analysis::check::Checker;
use epaxos_analysis::export::{Format, export};
use epaxos_core::Cluster;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::branch_format::recording;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::search::ScheduleSearch;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::FrontEnd;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use std::time::Duration;

fn cluster_after(script: &str) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    let mut session = Session::default();
    for line in script.split("; ") {
        let command = ScriptCommand::parse(line).unwrap().unwrap();
        session.perform(&mut cluster, &command).unwrap();
    }
    cluster
}

#[test]
fn the_final_checks_look_at_each_waiting_instance_once() {
    let [few, many] = [20, 100].map(|writes| {
        let gap = "hold instance=R4.0 kind=Commit; put hot 0 @R4; settle";
        let cluster = cluster_after(&format!("{gap}; burst {writes} conflict=100; settle"));
        let view = cluster.view();
        assert!(view.replicas[0].open.len() > writes);
        let mut checker = Checker::for_options(&view.config.options);
        view.log.iter().for_each(|entry| checker.step(&entry.step));
        let work = measure(|| checker.finish());
        assert!(checker.violations().is_empty());
        work.count_total
    });
    assert!(many < 6 * few, "{many} against {few}");
}

#[test]
#[ignore = "long"]
fn long_the_first_step_back_replays_only_the_latest_steps() {
    let cluster = ScriptedCluster::after(&["burst 300 conflict=20", "settle", "crash R1"]);
    let mut user = User::with(cluster, (80, 24));
    user.meanwhile(&["burst 200 conflict=40", "settle", "restart R1", "settle"]);
    let steps = user.view().log.len();
    let mut unprepared = user.app.context().timeline.run_tree().clone();
    assert_eq!(unprepared.distance(BranchId::MAIN, steps - 1), steps - 1);
    while user.app.context().can_use_idle_time() {
        assert!(!user.app.context().has_job());
        user.send(ScreenEvent::ContinueJob);
    }
    let distance = user.app.context().timeline.run_tree().distance(BranchId::MAIN, steps - 1);
    assert!(steps > 4_000 && distance < 1_100, "{distance} of {steps}");

    let live_step = user.view().log.get(7).unwrap().step.clone();
    user.runs_jobs = false;
    go(&mut user, "back");
    assert_eq!(user.view().log.len(), steps - 1);
    assert!(std::sync::Arc::ptr_eq(&live_step, &user.view().log.get(7).unwrap().step));
    let replayed = unprepared.at(BranchId::MAIN, steps - 1).unwrap();
    assert!(user.view().log.iter().eq(replayed.view().log.iter()));
    for (shown, expected) in user.view().replicas.iter().zip(&replayed.view().replicas) {
        assert_eq!((&shown.instances, &shown.store), (&expected.instances, &expected.store));
    }
}

#[test]
#[ignore = "long"]
fn long_a_page_of_a_long_run_has_each_step_and_explains_each_instance_at_little_cost() {
    let [(short, _), (long, page)] = [2, 20].map(|bursts| {
        let writes = vec!["burst 50 conflict=30; settle"; bursts].join("; ");
        // This one waits in the middle of the run, and for ever.
        let stalled = "hold instance=R0.200; put stalled 1 @R0";
        let end = "burst 50 keys=5; settle";
        let cluster = cluster_after(&format!("{writes}; {stalled}; {end}"));
        let mut page = String::new();
        let work = measure(|| page = export(Format::Html, cluster.view()));
        (work.count_total / cluster.view().log.len(), (page, cluster))
    });
    assert!(3 * long < short, "{long} against {short} for a step");

    let (page, cluster) = page;
    let data = page.split_once("id=\"data\">").unwrap().1.split_once("</script>").unwrap().0;
    let run = &serde_json::from_str::<Value>(data).unwrap()["runs"][0];
    let steps = run["steps"].as_array().unwrap();
    assert_eq!(steps.len() as u64, cluster.view().log.len());
    assert!(run["notes"][0].as_str().unwrap().contains("the graph changes every 50 steps"));
    for (id, _) in cluster.view().replicas[0].instances.iter() {
        let key = format!("w {id}");
        assert!(steps.iter().any(|step| step["set"].get(&key).is_some()), "{id}");
    }
}

#[test]
#[ignore = "long"]
fn long_a_search_after_many_writes_rarely_copies_a_replica() {
    let [new, used] = [5, 400].map(|writes| {
        let conflict = "pause; put x 1 @R0; put x 2 @R4";
        let cluster = cluster_after(&format!("burst {writes}; settle; {conflict}"));
        let mut search = ScheduleSearch::new(&cluster, Goal::parse("noop").unwrap());
        measure(|| assert_eq!(search.advance(2_000), None)).bytes_total
    });
    assert!(used < 2 * new, "{used} against {new}");
}

#[test]
fn a_repetition_compares_the_first_states_ever_fewer_later_ones_and_the_last_ones() {
    let cluster = cluster_after("burst 300 conflict=20; settle");
    let mut tree = RunTree::new(cluster.view().config.clone());
    tree.record_steps(BranchId::MAIN, &cluster.view().log);
    let expected = tree.expected(BranchId::MAIN).unwrap();
    let states = |steps: std::ops::Range<usize>| {
        expected[steps].iter().filter(|step| step.state.is_some()).count()
    };
    assert_eq!(states(0..500), 500);
    assert!((5..=35).contains(&states(1_300..2_600)), "{}", states(1_300..2_600));
    for replica in cluster.view().ids() {
        let last = expected.iter().rfind(|own| own.step.replica == replica).unwrap();
        assert_eq!(last.state, Some(cluster.host(replica).fingerprint()));
    }
}

#[test]
fn a_recording_opens_with_one_replay() {
    let cluster = cluster_after("burst 150; settle");
    let mut tree = RunTree::new(cluster.view().config.clone());
    tree.record_steps(BranchId::MAIN, &cluster.view().log);
    let text = recording(&tree, BranchId::MAIN).unwrap();
    let mut opened = OpenedRun::replay("run", text, u64::MAX).unwrap().recorded.run_tree;
    assert_eq!(opened.distance(BranchId::MAIN, u64::MAX), 1_000);
    let end = opened.at(BranchId::MAIN, u64::MAX).unwrap();
    assert!(end.view().log.iter().eq(cluster.view().log.iter()));
}

#[test]
fn a_huge_word_gets_a_short_refusal_without_a_search_for_its_meaning() {
    let word = "x".repeat(1_000_000);
    let mut lines = Lines::new(FrontEnd::Pipe);
    let cost = measure(|| _ = lines.enter(&word));
    assert!(cost.bytes_total < 100_000, "{cost:?}");
    let refusal = format!("unknown command '{}…': it has over 500 characters", &word[..20]);
    assert_eq!(lines.complaints(), [format!("Error: line 1: {refusal}")]);
    assert_eq!(ScriptCommand::parse(&word).unwrap_err().to_string(), refusal);

    for command in ["crash", "theme", "goto", "help", "find path=", "why", "export"] {
        lines.enter(&format!("{command} {}", &word[..20_000]));
        let complaints = lines.complaints();
        assert!(matches!(&complaints[..], [one] if one.len() < 1_000), "{command}");
    }
}

#[test]
fn a_pipe_takes_a_limited_number_of_proposals_without_a_majority() {
    let mut lines = Lines::new(FrontEnd::Pipe);
    lines.enter("crash R2; crash R3; crash R4; burst 499; put x 1");
    assert_eq!(lines.complaints(), [""; 0]);
    lines.enter("put x 2");
    let refusal = "500 proposals wait for a majority, which is the limit; restart or heal first";
    assert_eq!(lines.complaints(), [format!("Error: line 6: {refusal}")]);
    lines.enter("pause; put x 2; restart R2; put x 3");
    assert_eq!(lines.complaints(), [""; 0]);
}

/// The app does not redraw an idle screen.
#[test]
fn an_idle_screen_is_not_redrawn() {
    for keys in ["1", "2", "3", "4", "5", "7", "8"] {
        let mut user = User::conflict(LARGE);
        user.press(keys);
        // The periodic checks complete in the first seconds, and the charts show the last minute.
        let quiet = if keys == "4" { 66 } else { 6 };
        (1..quiet).for_each(|second| user.tick(second));
        let before = (user.app.context().feedback.revision, user.view().version);
        for second in quiet..quiet + 34 {
            user.send(ScreenEvent::Tick(Duration::from_secs(second)));
        }
        assert_eq!((user.app.context().feedback.revision, user.view().version), before, "{keys}");
    }
}

/// The app draws only visible rows. `benches/frame.rs` of the program measures the time.
#[test]
#[ignore = "long"]
fn long_a_frame_of_a_long_run_allocates_as_much_as_one_of_a_short_run() {
    let [short, long] = [200, 2_000].map(|count| {
        let burst = format!("burst {count} conflict=10");
        let mut user = User::with(ScriptedCluster::after(&[&burst, "settle"]), LARGE);
        assert!(user.view().trace.len() > 25 * count);
        ["overview", "logs", "instances", "trace", "space-time"].map(|view| {
            command(&mut user, &format!("now; {view}"));
            user.text();
            let work = measure(|| {
                for _ in 0..10 {
                    user.press("k");
                    user.text();
                }
            });
            (view, work)
        })
    });
    for ((view, short), (_, long)) in short.into_iter().zip(long) {
        assert!(long.count_total < short.count_total * 5 / 4, "{view}: {long:?} against {short:?}");
        assert!(long.bytes_total < short.bytes_total * 5 / 4, "{view}: {long:?} against {short:?}");
    }
}

#[test]
#[ignore = "long"]
fn long_the_tail_and_the_clients_of_a_long_run_cost_as_much_as_those_of_a_shorter_one() {
    let [short, long] = ["sleep 25s", "sleep 100s"].map(|sleep| {
        let run = ["delay 20ms..60ms", "loss 2", "load 100/s conflict=5", sleep];
        let mut user = User::with(ScriptedCluster::after(&run), LARGE);
        ["metrics", "clients"].map(|view| {
            command(&mut user, &format!("now; {view}"));
            let work = measure(|| {
                for second in 0..5 {
                    user.tick(second);
                    user.text();
                }
            });
            (view, work)
        })
    });
    for ((view, short), (_, long)) in short.into_iter().zip(long) {
        assert!(long.bytes_total < short.bytes_total * 3 / 2, "{view}: {long:?} against {short:?}");
    }
}
