//! The graph and the logs follow the selection, and keep epochs apart.

use std::collections::BTreeSet;

use epaxos_protocol::terms::id::InstanceId;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;
use epaxos_testkit::monitor::viewer::Viewer;

use crate::course::lessons;
use crate::graph::reader::{DrawnGraph, names, rows};
use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

fn after(replicas: usize, script: &str, size: (u16, u16)) -> User {
    let mut cluster = ScriptedCluster::new(replicas);
    cluster.run(&script.split(';').collect::<Vec<_>>());
    User::with(cluster, size)
}

fn select(user: &mut User, id: InstanceId) -> DrawnGraph {
    user.app.selection_mut().select(id);
    user.tick(0);
    DrawnGraph::of(user).expect("a visible graph")
}

fn pane(user: &User, pane: PaneId) -> Vec<String> {
    let area = user.app.layout().pane(pane).expect("a visible pane");
    rows(&user.buffer(), inner(area))
}

fn id(name: &str) -> InstanceId {
    name.parse().unwrap()
}

#[test]
fn scaled_every_listed_dependency_has_an_arrow_or_a_stub() {
    for (replicas, size) in sample([3, 5, 9].into_iter().flat_map(|it| [(it, LARGE), (it, SMALL)]))
    {
        let mut user =
            after(replicas, "burst 20 conflict=30;settle;burst 20 conflict=60;settle", size);
        for own in user.view().replicas[0].executed.clone() {
            let drawn = select(&mut user, own);
            let solid = drawn.arrows.iter().filter(|(_, is_named)| *is_named).map(|(to, _)| *to);
            let shown: BTreeSet<_> = solid.chain(drawn.stubs().0).collect();
            let deps = user.view().best_known(own).unwrap().attributes.deps;
            assert_eq!(shown, deps.iter().collect(), "{own}\n{}", user.text());
        }
    }
}

#[test]
fn an_edge_to_an_earlier_instance_of_a_row_is_dashed_and_explained() {
    let mut user = after(3, "get x @R1;settle;get x @R1;settle;put x 1;settle", LARGE);
    let drawn = DrawnGraph::of(&user).unwrap();
    assert_eq!(drawn.arrows, [(id("R1.0"), false), (id("R1.1"), true)].into());
    assert!(drawn.rows[0].contains("dashed: an indirect dependency"), "{}", user.text());
    user.app.settings_mut().ascii = true;
    assert!(pane(&user, PaneId::Graph).concat().contains("...."), "{}", user.text());
}

#[test]
fn instances_without_a_connection_to_the_selection_go_first() {
    let mut user = after(5, "burst 20 conflict=30;settle", LARGE);
    let log = &user.view().replicas[0].instances;
    let hot = log.iter().filter(|(_, it)| it.payload.to_string().contains("hot"));
    let hot: Vec<InstanceId> = hot.map(|(id, _)| id).collect();
    assert!(hot.len() > 3);
    for own in &hot {
        let drawn = select(&mut user, *own);
        assert!(hot.iter().all(|id| drawn.nodes.iter().any(|it| it.id == *id)), "{}", user.text());
    }
}

#[test]
fn a_cycle_of_five_stays_whole() {
    for replicas in [3, 5, 9] {
        for size in [SMALL, (100, 30), (200, 60)] {
            let script = "burst 30 conflict=0;settle;burst 5 conflict=100;settle";
            let mut user = after(replicas, script, size);
            let last = *user.view().replicas[0].executed.back().unwrap();
            let members = user.view().best_known(last).unwrap().component.clone().unwrap();
            let drawn = select(&mut user, last);
            let is_framed = |id| drawn.nodes.iter().any(|it| it.id == id && it.frame.is_some());
            assert!(members.len() > 2 && members.iter().copied().all(is_framed), "{}", user.text());
        }
    }
}

#[test]
fn the_frame_of_a_large_component_counts_its_members() {
    let mut user = after(5, "burst 40 conflict=100;settle", LARGE);
    let drawn = select(&mut user, id("R2.3"));
    let size = user.view().best_known(id("R2.3")).unwrap().component.as_ref().unwrap().len();
    let caption = format!("{} of {size}", drawn.nodes.len());
    assert!(size == 40 && drawn.rows.concat().contains(&caption), "{}", user.text());
}

#[test]
fn a_write_of_a_removed_replica_stands_before_a_read_of_the_next_epoch() {
    let mut user = after(5, "put x 9 @R4;settle;resize 3;settle;get x;settle", LARGE);
    let drawn = DrawnGraph::of(&user).unwrap();
    let [write, read] = &drawn.nodes[..] else { panic!("{}", user.text()) };
    assert_eq!([&write.label, &read.label], ["R4.0 put x 9", "R0.1 get x"]);
    assert!((write.area.right()..read.area.x).contains(&drawn.boundary.unwrap()));
    assert!(drawn.footer().contains("R0.1 → R0.0 R1.0 R2.0 (start of epoch 1)"), "{}", user.text());
    assert_eq!(drawn.outside(), (0, 0));
    let logs = pane(&user, PaneId::Logs);
    assert_eq!(names(&logs[1]), [id("R4.0"); 5], "{}", user.text());
    assert!(logs[2].contains("epoch 1") && names(&logs[3]) == [id("R0.1"); 3], "{}", user.text());
    assert!(user.text().contains("in the slots {R0.0 R1.0 R2.0}"), "{}", user.text());
    user.press("3");
    let order = pane(&user, PaneId::Execution);
    for (row, text) in order[1..].iter().zip(["put x 9", "epoch 1", "{} +epoch 0"]) {
        assert!(row.contains(text), "{text}\n{}", user.text());
    }
}

#[test]
fn the_logs_mark_what_interferes_with_the_selection_in_one_order() {
    let mut user = after(5, "burst 8 conflict=50;settle", (162, 40));
    let log = &user.view().replicas[0];
    let is_hot = |id: &&InstanceId| log.instance(**id).unwrap().payload.to_string().contains("hot");
    let hot: Vec<InstanceId> = log.executed.iter().filter(is_hot).copied().collect();
    select(&mut user, hot[1]);
    let lines = pane(&user, PaneId::Logs);
    let column = |at: usize, marks: &'static str| -> Vec<InstanceId> {
        let cells =
            lines.iter().map(|line| line.chars().skip(at * 32).take(16).collect::<String>());
        cells.filter(|it| it.starts_with(|c| marks.contains(c))).flat_map(|it| names(&it)).collect()
    };
    assert!((0..5).all(|at| column(at, "•►") == hot), "{}", user.text());
    assert!((1..5).any(|at| column(at, "•► ") != column(0, "•► ")), "{}", user.text());
    let remark = "conflicting commands (•) execute in one order everywhere";
    assert!(user.text().contains(remark), "{}", user.text());
}

/// Opens a lesson, and goes on until the screen has a text.
fn lesson_at(number: usize, text: &str) -> User {
    let mut user = lessons::open(Some(number - 1), LARGE);
    for _ in 0..20 {
        if user.text().contains(text) {
            return user;
        }
        let shown = user.app.context().lesson().expect("a lesson");
        user.press(if shown.lesson.steps[shown.page].question.is_some() { "a n" } else { "n" });
    }
    panic!("no {text}\n{}", user.text());
}

#[test]
fn the_chain_of_lesson_12_has_few_lines() {
    let user = lesson_at(12, "It can grow for ever");
    let text = pane(&user, PaneId::Graph).concat();
    let heads = text.chars().filter(|sign| "◄►▲▼◁▷△▽".contains(*sign)).count();
    assert!(names(&text).len() == 5 && (4..=10).contains(&heads), "{heads}\n{}", user.text());
}

#[test]
fn the_labels_of_lesson_13_are_words() {
    let user = lesson_at(13, "Why the sum holds");
    let drawn = DrawnGraph::of(&user).unwrap();
    let has_verb = |label: &str| [" txn ", " list", " get "].iter().any(|it| label.contains(it));
    assert!(
        drawn.nodes.len() > 3 && drawn.nodes.iter().all(|it| has_verb(&it.label)),
        "{}",
        user.text()
    );
}

#[test]
fn the_matrix_has_a_cycle_that_waits() {
    let script = "hold kind=Accept;put x 1 @R0;put x 2 @R4;deliver R4-1;settle";
    let mut user = after(5, script, LARGE);
    let drawn = select(&mut user, id("R0.0"));
    assert!(drawn.nodes.iter().all(|it| it.frame.is_some()), "{}", user.text());
    user.press("3 m");
    assert!(!user.text().contains("the only member"), "{}", user.text());
}

#[test]
fn a_cycle_of_two_has_two_arrows() {
    let mut user = User::conflict(LARGE);
    for (own, other) in [("R0.0", "R4.0"), ("R4.0", "R0.0")] {
        assert_eq!(select(&mut user, id(own)).arrows, [(id(other), true)].into());
        assert_eq!(pane(&user, PaneId::Graph).concat().matches(['◄', '►', '▲', '▼']).count(), 2);
    }
}

#[test]
fn under_a_load_a_selected_instance_has_its_command_and_its_arrows() {
    for replicas in [5, 9] {
        let mut viewer = Viewer::new(replicas, LARGE, &["slow", "load 3/s conflict=80"]);
        for _ in 0..15 {
            viewer.enter("now");
            viewer.watch(1);
            let subject = viewer.user.app.context().selection.instance.unwrap();
            let drawn = select(&mut viewer.user, subject);
            let user = &viewer.user;
            for node in &drawn.nodes {
                let command = user.view().payload(node.id).unwrap().to_string();
                assert!(node.label.ends_with(&command), "{}", user.text());
            }
            let deps = user.view().best_known(subject).unwrap().attributes.deps;
            assert!(deps.iter().all(|on| drawn.arrows.contains(&(on, true))), "{}", user.text());
        }
    }
}
