//! The graph, the counters and the held views under a load.

use std::collections::BTreeSet;

use crate::graph::reader::DrawnGraph;
use crate::metrics::dashboard::reading::assert_shows;
use crate::{LARGE, SMALL};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_screens::command::ids::PaneId;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

const LOAD: [&str; 2] = ["delay 50ms", "load 20/s conflict=50"];

fn shown(user: &User) -> BTreeSet<InstanceId> {
    let rows = user.rows_of(PaneId::Graph).unwrap().join(" ");
    let words = rows.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '.');
    words.filter_map(|word| word.parse().ok()).collect()
}

/// Returns the last instance in the order that the panes show.
pub fn last_executed(user: &User) -> Option<InstanceId> {
    user.view().replica(user.app.context().selection.order_observer()).executed.back().copied()
}

#[test]
fn the_graph_has_the_newest_instances_at_every_size() {
    for (size, least) in [(SMALL, 8), ((200, 50), 30)] {
        let mut viewer = Viewer::new(5, size, &LOAD);
        viewer.watch(3);
        for _ in 0..5 {
            viewer.glance();
            let user = &viewer.user;
            let shown = shown(user);
            assert!(shown.len() >= least, "{}", user.text());
            assert!(shown.contains(&last_executed(user).unwrap()), "{}", user.text());
            assert_shows(user, &["executed ┊ waiting"]);
        }
    }
}

#[test]
fn the_execution_order_does_not_wait_for_the_story() {
    let mut viewer = Viewer::new(5, LARGE, &[LOAD[0], LOAD[1], "graph"]);
    viewer.watch(3);
    let user = &viewer.user;
    let newest = last_executed(user).unwrap();
    assert!(
        user.rows_of(PaneId::Execution).unwrap().concat().contains(&format!("{newest} ")),
        "{}",
        user.text()
    );
}

#[test]
fn the_graph_does_not_stay_with_the_first_write_of_a_burst() {
    let mut viewer = Viewer::new(5, SMALL, &["delay 1ms", "burst 30 keys=3"]);
    viewer.watch(1);
    assert!(
        shown(&viewer.user).contains(&last_executed(&viewer.user).unwrap()),
        "{}",
        viewer.user.text()
    );
    for key in ["customers/eu/alice", "customers/eu/bob"] {
        viewer.enter(&format!("put {key} 1"));
        viewer.glance();
    }
    assert!(!viewer.user.text().contains("┊ waiting"), "{}", viewer.user.text());
    viewer.enter("dependencies");
    viewer.enter("load 1/s");
    assert_shows(&viewer.user, &["│…rs/eu/alice", "│…mers/eu/bob"]);
}

#[test]
fn a_click_shows_the_edges_of_one_instance_and_now_returns() {
    let mut viewer = Viewer::new(5, LARGE, &LOAD);
    viewer.watch(2);
    viewer.enter("pause");
    assert_shows(&viewer.user, &["┊ waiting"]);
    viewer.enter("dependencies");
    let id = *shown(&viewer.user).first().unwrap();
    let (column, row) = viewer.user.find(&format!("{id}◄")).unwrap();
    viewer.click(column, row);
    assert_eq!(viewer.user.app.context().selection.instance, Some(id));
    assert!(DrawnGraph::of(&viewer.user).unwrap().nodes.iter().any(|node| node.id == id));
    assert_shows(&viewer.user, &["view pinned"]);
    viewer.enter("run");
    viewer.glance();
    assert_shows(&viewer.user, &["┊ waiting"]);
}

#[test]
fn a_long_queue_names_what_it_waits_for() {
    let mut viewer =
        Viewer::new(5, LARGE, &["delay 50ms", "load 20/s conflict=100", "dependencies"]);
    viewer.watch(1);
    viewer.enter("observer R0");
    viewer.enter("hold to=R0 kind=Commit");
    viewer.watch(2);
    assert_shows(&viewer.user, &["waiting for R", " to commit"]);
}

#[test]
#[ignore = "long"]
fn long_the_lanes_of_a_long_run_cost_as_much_as_those_of_a_short_run() {
    let mut viewer =
        Viewer::new(5, (200, 50), &["delay 50ms", "load 40/s conflict=50", "dependencies"]);
    let [short, long] = [5, 50].map(|seconds| {
        viewer.watch(seconds);
        let frame = |_| {
            viewer.glance();
            allocation_counter::measure(|| assert!(viewer.user.text().contains("┊ waiting")))
                .count_total
        };
        (0..20).map(frame).sum::<u64>()
    });
    assert!(long < short * 5 / 4, "{long} against {short}");
}

#[test]
fn the_counters_keep_their_digits_beyond_a_thousand() {
    let cluster = ScriptedCluster::after(&[
        "burst 505 keys=505",
        "settle",
        "pause",
        "put x 1 @R0",
        "put x 2 @R3",
        "run",
    ]);
    let mut user = User::with(cluster, SMALL);
    for size in [SMALL, LARGE] {
        user.resize(size.0, size.1);
        let rows = user.rows_of(PaneId::Counters).unwrap().join("\n");
        assert!(rows.matches("1014").count() == 2 && rows.contains("2028"), "{rows}");
    }
}

#[test]
fn a_held_view_says_that_its_instance_is_truncated_and_stays() {
    let mut config = ClusterConfig::new(3);
    config.options.retention.gossip_every = 30;
    config.options.retention.retain = 6;
    let mut cluster = ScriptedCluster::with_config(config);
    cluster.run(&["burst 9", "settle"]);
    let mut user = User::with(cluster, LARGE);
    user.app.selection_mut().select("R0.0".parse().unwrap());
    user.meanwhile(&["burst 27", "settle"]);
    assert_shows(
        &user,
        &["Logs: R0.0 truncated", "R0.0 is executed and truncated", "R0, R1 and R2 truncated it"],
    );
    assert!(!user.text().contains("No replica knows"), "{}", user.text());
    let oldest = |user: &User| user.rows_of(PaneId::Logs).unwrap()[1].clone();
    let before = oldest(&user);
    user.meanwhile(&["burst 9", "settle"]);
    assert_eq!(oldest(&user), before);
}
