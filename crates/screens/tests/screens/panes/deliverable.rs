//! The list of held messages and timers: its selection, and what Enter and clicks do with it.

use crate::LARGE;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::panes::deliverable::DeliverablePane;
use epaxos_screens::panes::deliverable::deliverables::Deliverable;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Returns the name of the selected message.
fn selected(user: &User) -> String {
    match user.panes().of::<DeliverablePane>().list.selected() {
        Some(Deliverable::Message(id)) => id.to_string(),
        other => panic!("no message is selected but {other:?}"),
    }
}

#[test]
fn enter_delivers_the_selected_duplicate() {
    let mut cluster = ScriptedCluster::new(3);
    cluster.run(&["pause", "put x 1", "dup R0-0"]);
    let mut user = User::with(cluster, LARGE);
    // The duplicate differs from the original only in its name.
    user.press("j");
    assert_eq!(selected(&user), "R0-0/1");
    user.press("Enter");
    let left: Vec<_> =
        user.cluster.view().in_flight.iter().map(|flight| flight.envelope.id).collect();
    assert!(left.iter().any(|id| id.to_string() == "R0-0"));
    assert!(left.iter().all(|id| id.to_string() != "R0-0/1"));
}

#[test]
fn a_row_stays_selected_when_earlier_rows_disappear() {
    let mut user = User::held(LARGE);
    user.press("j");
    let before = selected(&user);
    user.press("n");
    assert_eq!(selected(&user), before);
    user.press("d");
    assert_ne!(selected(&user), before, "it was dropped");
}

#[test]
fn a_timer_selected_by_default_yields_to_messages() {
    let mut cluster = ScriptedCluster::new(3);
    cluster.run(&["pause", "put x 1"]);
    let mut user = User::with(cluster, LARGE);
    user.press("d");
    assert_eq!(
        user.panes().of::<DeliverablePane>().list.selected(),
        Some(Deliverable::Timer(ReplicaId(0)))
    );
    user.press("i");
    user.type_in("put y 2 @R1");
    user.press("Enter Esc");
    assert_eq!(selected(&user), "R1-0");
    user.press("G");
    let timer = user.panes().of::<DeliverablePane>().list.selected();
    assert_eq!(timer, Some(Deliverable::Timer(ReplicaId(1))));
    user.press("i");
    user.type_in("put z 3 @R2");
    user.press("Enter Esc");
    assert_eq!(
        user.panes().of::<DeliverablePane>().list.selected(),
        timer,
        "the user has selected this timer"
    );
}

#[test]
fn enter_fires_a_timer_of_a_paused_cluster() {
    let mut user = User::held(LARGE);
    user.press("G");
    assert_eq!(
        user.panes().of::<DeliverablePane>().list.selected(),
        Some(Deliverable::Timer(ReplicaId(4)))
    );
    let steps = user.cluster.view().log.len();
    user.press("d");
    assert!(user.text().contains("a timer can only be fired"));
    user.press("Enter");
    assert!(user.cluster.view().log.len() > steps);
}

#[test]
fn a_click_selects_and_a_second_click_delivers() {
    let mut user = User::held(LARGE);
    let (column, row) = user.find("R2-0").expect("it is held");
    let steps = user.cluster.view().log.len();
    user.click(column, row);
    assert_eq!((selected(&user).as_str(), user.cluster.view().log.len()), ("R2-0", steps));
    user.click(column, row);
    assert_eq!(user.cluster.view().log.len(), steps + 1);
    let (column, row) = user.find("5 Store").expect("a tab");
    user.click(column, row);
    assert_eq!(user.shown(), Screen::Store);
    user.press("1");
    user.focus(PaneId::Instances);
    let (column, row) = user.find("PP").expect("an instance's cell");
    user.click(column, row);
    assert_eq!(user.focused(), PaneId::Instances);
    assert_eq!(
        user.app.context().selection.instance.map(|selected| selected.to_string()).as_deref(),
        Some("R0.0")
    );
}

#[test]
fn the_selection_survives_other_screens_and_sizes() {
    let mut user = User::held(LARGE);
    user.press("j j");
    let (before, text) = (selected(&user), user.text());
    user.press("2 3 4 5 6 7 8 1");
    user.resize(1, 1);
    user.text();
    user.resize(LARGE.0, LARGE.1);
    assert_eq!((selected(&user), user.text()), (before, text));
}

/// Duplicates have different names, and the key drops the one that the user clicked.
#[test]
fn the_clicked_duplicate_is_dropped() {
    let mut user =
        User::with(ScriptedCluster::after(&["pause", "put x 1", "dup R0-0", "dup R0-0"]), LARGE);
    let (column, row) = user.find("R0-0/1").expect("a duplicate");
    user.click(column, row);
    user.press("d");
    let left: Vec<String> =
        user.view().in_flight.iter().map(|flight| flight.envelope.id.to_string()).collect();
    assert_eq!(left, ["R0-0", "R0-1", "R0-0/2"]);
}
