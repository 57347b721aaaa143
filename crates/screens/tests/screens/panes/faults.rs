//! The faults screen. Keys and clicks execute or draft the equivalent script commands.

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, Step, StepInput};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::panes::faults::FaultsPane;

use epaxos_screens::command::ids::PaneId;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// A cluster of `replicas` with faults of every kind and with held messages.
pub fn faulty_cluster(replicas: usize) -> ScriptedCluster {
    let mut cluster = ScriptedCluster::new(replicas);
    cluster.run(&[
        "pause",
        "cut R0 R1",
        "cut R1 R0",
        "loss 20 R0 R2",
        "delay 5ms..40ms R2 R0",
        "loss 10 R2 R0",
        "dup 50 R1 R2",
        "delay 10s kind=Commit",
        "put x 1 @R0",
        "put y 1 @R1",
        "put x 2 @R2",
        "dup kind=PreAccept from=R0 to=R1",
    ]);
    let last = replicas - 1;
    cluster.run(&[&*format!("crash R{last}")]);
    cluster
}

/// Reports to the screen that a replica has panicked.
pub fn report_panic(user: &mut User, replica: u8) {
    let message = "index out of bounds: the len is 3 but the index is 3".to_owned();
    let step = Step {
        replica: ReplicaId(replica),
        now: Time(1_500),
        input: StepInput::Panic(message),
        effects: Vec::new(),
        timer: None,
    };
    user.send(ScreenEvent::Reports(vec![Report::Event(ClusterEvent::Step(step.into()))]));
}

fn link(from: u8, to: u8) -> LinkId {
    LinkId { from: ReplicaId(from), to: ReplicaId(to) }
}

fn conditions(user: &User) -> &NetworkConditions {
    &user.cluster.view().conditions
}

fn faults_screen() -> User {
    let mut user = User::new((120, 40));
    user.press("7");
    assert_eq!(
        (user.shown(), user.panes().of::<FaultsPane>().link_cell),
        (Screen::Faults, link(0, 1))
    );
    user
}

#[test]
fn a_key_cuts_and_restores_a_link() {
    let mut user = faults_screen();
    user.press("x");
    assert_eq!(conditions(&user).cuts.iter().collect::<Vec<_>>(), [&link(0, 1)]);
    assert!(user.text().contains("R0→R1 cut"), "the header names the cut: {}", user.text());
    // b cuts the other direction too, then restores both.
    user.press("b");
    assert_eq!(conditions(&user).cuts.len(), 2);
    user.press("b");
    assert!(conditions(&user).cuts.is_empty());
    user.press("x x");
    assert!(conditions(&user).cuts.is_empty());
}

#[test]
fn fault_levels_increase_and_return_to_zero() {
    let mut user = faults_screen();
    user.press("Right Down Down");
    let here = link(2, 2);
    assert_eq!(user.panes().of::<FaultsPane>().link_cell, here);
    user.press("Right");
    let here = link(2, 3);
    let counts = [10, 25, 50, 100, 0].map(|percent| {
        user.press("L");
        assert_eq!(conditions(&user).loss.of(here), percent);
        user.press("U");
        assert_eq!(conditions(&user).duplicates.of(here), percent);
        conditions(&user).loss.exceptions().count()
    });
    assert_eq!(counts, [1, 1, 1, 1, 0]);
    let mut delays = Vec::new();
    for _ in 0..4 {
        user.press("D");
        delays.push(conditions(&user).link_delays.of(here).max.as_millis());
    }
    assert_eq!(delays, [40, 400, 2_000, 0]);
    assert!(conditions(&user).is_open());
}

#[test]
fn keys_heal_one_link_or_all_links() {
    let mut user = faults_screen();
    user.press("x L D U Down b L");
    user.press("0");
    let own: Vec<_> = conditions(&user).loss.exceptions().map(|(link, _)| link).collect();
    assert_eq!(own, [link(0, 1)], "R1 has no link to itself, so b, L and 0 have no effect");
    user.press("Up 0");
    assert!(conditions(&user).is_open());
    user.press("x Right L Right D H");
    assert!(conditions(&user).is_open());
}

#[test]
fn replica_keys_affect_the_replica_of_the_selected_row() {
    let mut user = faults_screen();
    user.press("Down Down Down c");
    assert!(!user.cluster.view().replica(ReplicaId(3)).up);
    assert!(user.text().contains("R3 DOWN"), "the header names the replica: {}", user.text());
    user.press("c");
    assert!(user.cluster.view().replica(ReplicaId(3)).up);
    user.cluster.run(&["pause", "put x 1 @R3"]);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
    assert!(user.text().contains("resend R3.0 in 300.0ms"), "{}", user.text());
    user.press("W");
    assert_eq!(user.cluster.view().replica(ReplicaId(3)).counters.timers, 1);
}

#[test]
fn link_keys_are_rejected_on_a_replica() {
    let mut user = faults_screen();
    user.press("Left x");
    let (message, _) = user.app.context().feedback.message.clone().unwrap();
    assert_eq!(message, "R0 has no link to itself");
    assert!(conditions(&user).is_open());
    user.press("Enter");
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "crash R0"));
}

#[test]
fn enter_drafts_a_command_for_the_selection() {
    let mut user = faults_screen();
    user.press("Enter");
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "loss 10 R0 R1"));
    user.press("Enter Esc");
    assert_eq!(conditions(&user).loss.of(link(0, 1)), 10);
    user.press("Right D Enter");
    assert_eq!(user.app.prompt().text(), "delay 5ms..40ms R0 R2");
    user.press("C-u");
    user.type_in("delay 0ms R0 R2");
    user.press("Enter Esc U Enter");
    assert_eq!(user.app.prompt().text(), "dup 10 R0 R2");
    assert_eq!(conditions(&user).link_delays.of(link(0, 2)), Delay::default());
}

#[test]
fn a_click_selects_a_link_and_a_second_click_drafts_a_command() {
    for size in [(120, 40), (80, 24)] {
        let mut user = User::new(size);
        let (x, y) = user.find("7 Faults").unwrap();
        user.click(x, y);
        assert_eq!(user.shown(), Screen::Faults);
        let (x, _) = user.find(" R3 ").unwrap();
        let (_, y) = user.find("│  R2 ").unwrap();
        user.click(x + 1, y);
        assert_eq!(user.panes().of::<FaultsPane>().link_cell, link(2, 3));
        assert!(user.text().contains("R2→R3: no faults."), "{}", user.text());
        // Clicks outside the matrix select nothing.
        user.click(size.0 - 3, y);
        user.click(x, y + 6);
        assert_eq!(user.panes().of::<FaultsPane>().link_cell, link(2, 3));
        user.click(x + 1, y);
        user.click(x + 1, y);
        assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "loss 10 R2 R3"));
    }
}

#[test]
fn the_palette_finds_the_commands_of_the_faults_screen() {
    let mut user = faults_screen();
    user.press("?");
    user.type_in("both directions");
    user.press("Enter");
    assert_eq!(conditions(&user).cuts.len(), 2);
    user.press("?");
    user.type_in("heal");
    user.press("Enter");
    assert!(conditions(&user).is_open());
}

#[test]
fn the_selection_stays_in_the_matrix_and_visible_at_every_size() {
    for replicas in [3, 5, 7, 9] {
        let mut user = User::with(faulty_cluster(replicas), (60, 16));
        user.press("7 G");
        let last = u8::try_from(replicas - 1).unwrap();
        assert_eq!(user.panes().of::<FaultsPane>().link_cell, link(last, 1));
        user.press("l l l l l l l l l l j j");
        assert_eq!(user.panes().of::<FaultsPane>().link_cell, link(last, last));
        assert!(user.text().contains(&format!("► R{last}")), "{}", user.text());
        for (width, height) in [(60, 16), (61, 17), (78, 22), (79, 34), (110, 34), (200, 60)] {
            user.resize(width, height);
            assert!(user.text().contains(&format!("► R{last}")), "{}", user.text());
        }
        user.press("g h h h h h h h h h k");
        assert_eq!(user.panes().of::<FaultsPane>().link_cell, link(0, 0));
    }
}

#[test]
fn a_panic_appears_in_the_message_the_trace_and_the_header() {
    let mut user = User::held((120, 40));
    report_panic(&mut user, 3);
    let text = user.text();
    let message = "index out of bounds: the len is 3 but the index is 3";
    assert!(text.contains(&format!("! R3 has failed: {message}")), "{text}");
    assert!(text.contains("R3 DOWN"), "{text}");
    assert!(text.contains("R3 panic") && text.contains("index out of bounds: th"), "{text}");
    // The details of the instance explain why R3 stops reporting on it.
    user.focus(PaneId::Detail);
    let text = user.text();
    assert!(text.contains("R3 is down, its program failed: index out of"), "{text}");
    user.press("7");
    let text = user.text();
    assert!(text.contains(&format!("R3 is down, its program failed: {message}")), "{text}");
}

#[test]
fn a_partition_is_described_by_its_sides() {
    for (command, expected) in [
        ("partition R0 R3 / R1 R2 R4", "partitioned: R0 R3 / R1 R2 R4"),
        ("partition R2", "partitioned: R0 R1 R3 R4 / R2"),
        ("partition R0 / R1 / R2", "partitioned: R0 / R1 / R2 / R3 R4"),
        ("cut R0 R1", "cut: R0→R1"),
    ] {
        let mut user = User::with(ScriptedCluster::after(&[command]), (120, 40));
        user.press("7");
        assert!(user.text().contains(expected), "{command}: {}", user.text());
    }
    let mut user = User::with(ScriptedCluster::after(&["partition R2", "uncut R0 R2"]), (120, 40));
    user.press("7");
    assert!(user.text().contains("cut: R1→R2 R2→R0 R2→R1"), "{}", user.text());
}

#[test]
fn the_selected_link_is_described_on_a_small_screen() {
    let mut user = User::with(faulty_cluster(9), (60, 16));
    user.press("7 Right");
    assert!(user.text().contains("R0→R2: loses 20%; 1 message held."), "{}", user.text());
}

#[test]
fn a_silent_replica_is_named() {
    for size in [(120, 40), (80, 24)] {
        let mut cluster = ScriptedCluster::new(5);
        cluster.run(&["cut R0 R1", "put x 1 @R0", "sleep 300ms"]);
        let text = User::with(cluster, size).text();
        assert!(text.contains("R1 silent"), "the header names the replica: {text}");
        assert!(text.contains("R0 has no answer from R1"), "{text}");
    }
}
