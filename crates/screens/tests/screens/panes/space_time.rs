//! The space-time diagram: its layout and navigation.

use crate::LARGE;
use epaxos_analysis::explain::proposal;
use epaxos_observe::events::log::instance_of;
use epaxos_protocol::terms::message::Message;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::panes::space_time::SpaceTimePane;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Opens the space-time diagram of a cluster.
pub fn open(cluster: ScriptedCluster, size: (u16, u16)) -> User {
    let mut user = User::with(cluster, size);
    user.press("2");
    user
}

/// A cluster with every possible outcome of a message: delivered, duplicated, dropped, lost, in
/// flight.
pub fn message_outcomes() -> ScriptedCluster {
    let mut cluster = ScriptedCluster::after(&[
        "pause",
        "put x 1 @R2",
        "dup R2-0",
        "deliver R2-0/1",
        "drop R2-0",
        "crash R4",
        "deliver R2-1",
        "wake R2",
        "restart R4",
        "deliver kind=PreAccept to=R0",
    ]);
    cluster.lose("R2-3");
    cluster
}

fn rows(user: &User) -> Vec<String> {
    user.text().lines().map(str::to_owned).collect()
}

#[test]
fn the_row_of_a_delivery_has_an_arrow_from_sender_to_receiver() {
    let user = open(ScriptedCluster::held(), (120, 40));
    let screen = rows(&user);
    let row = |number: &str| screen.iter().find(|line| line.starts_with(number)).unwrap().clone();
    let column = |name: &str| screen[3][..screen[3].find(name).unwrap()].chars().count();
    let columns = ["R0", "R1", "R2", "R3", "R4"].map(column);
    let at = |line: &str, lane: usize| line.chars().nth(columns[lane] + 1).unwrap();
    // R4 sends R4-1 to R1.
    let delivery = row("│ #2 ");
    assert_eq!((at(&delivery, 1), at(&delivery, 4)), ('●', '┤'));
    assert!(delivery.contains("◄─R4-1 PreAccept R4.0 seq=1 deps={}"));
    // An arrow crosses the lanes between its sender and its receiver.
    assert_eq!(at(&row("│ #1 "), 3), '┼');
}

#[test]
fn the_diagram_shows_every_outcome_of_a_message() {
    let user = open(message_outcomes(), (120, 40));
    let screen = user.text();
    for sign in ["2│", "x│", "restarts", "crashes ✗", "t timer resend R2.0", "◁", "now"] {
        assert!(screen.contains(sign), "{sign} is missing:\n{screen}");
    }
    // The arrow of a message that its sender gives up ends half-way.
    let lost = screen.lines().find(|line| line.contains("►#9")).expect("the lost message");
    assert!(lost.contains("├─PreAcc─────x            │"), "{lost}");
}

#[test]
fn the_causal_cone_dims_only_concurrent_events() {
    let mut user = open(ScriptedCluster::held(), (120, 40));
    let label = |user: &User, text: &str| {
        let (x, y) = user.find(text).expect(text);
        Some(user.buffer()[(x + 3, y)].fg) == user.app.context().theme().dim().fg
    };
    // The last event is the delivery of R1's reply to R4. It depends on R4's own proposal and is
    // concurrent with R0's proposal.
    assert!(!label(&user, "├─put x 1") && !label(&user, "├─put x 2"));
    user.press("h");
    assert!(label(&user, "├─put x 1") && !label(&user, "├─put x 2"));
    user.press("h");
    assert!(!label(&user, "├─put x 1"));
}

#[test]
fn hiding_a_lane_hides_its_events_and_keeps_messages_through_it() {
    let mut user = open(ScriptedCluster::conflict(), (120, 40));
    let all = user.panes().of::<SpaceTimePane>().rows.rows().len();
    // R1 sends only replies. Without its lane, R4 receives the reply to its own PreAccept via R1.
    user.press("l H");
    assert!(user.panes().of::<SpaceTimePane>().rows.rows().len() < all);
    let screen = user.text();
    assert!(screen.contains("without R1"), "{screen}");
    assert!(!screen.lines().nth(3).unwrap().contains("R1"));
    assert!(screen.contains("via R1"), "{screen}");
    user.press("A");
    assert_eq!(user.panes().of::<SpaceTimePane>().rows.rows().len(), all);
    // One lane always remains.
    user.press("H H H H H H H");
    assert_eq!(user.panes().of::<SpaceTimePane>().rows.lanes(5).len(), 1);
}

#[test]
fn a_broadcast_is_folded_into_one_row() {
    let mut user = open(ScriptedCluster::after(&["pause", "put x 1 @R0", "step all"]), (120, 40));
    let all = user.panes().of::<SpaceTimePane>().rows.rows().len();
    user.press("b");
    assert!(user.panes().of::<SpaceTimePane>().rows.rows().len() < all);
    let screen = user.text();
    assert!(screen.contains("Commit x4"), "{screen}");
    user.press("b");
    assert_eq!(user.panes().of::<SpaceTimePane>().rows.rows().len(), all);
}

#[test]
fn scrolling_back_stops_following_and_the_end_resumes_it() {
    let mut user = open(ScriptedCluster::after(&["burst 30", "settle"]), (80, 24));
    assert!(user.panes().of::<SpaceTimePane>().rows.follow);
    user.press("k k");
    assert!(!user.panes().of::<SpaceTimePane>().rows.follow);
    let screen = user.text();
    let place = user.panes().of::<SpaceTimePane>().rows.place();
    user.meanwhile(&["put z 1", "settle"]);
    assert_eq!(
        user.panes().of::<SpaceTimePane>().rows.place().selected,
        place.selected,
        "the selection stays"
    );
    assert!(user.text().contains("Space-time: view pinned, [$] now"));
    user.press("1 2");
    assert_eq!(
        user.panes().of::<SpaceTimePane>().rows.place().selected,
        place.selected,
        "on return too"
    );
    user.press("G");
    assert!(user.panes().of::<SpaceTimePane>().rows.follow);
    assert_ne!(user.text(), screen);
}

#[test]
fn keys_deliver_and_drop_the_selected_duplicate() {
    let mut user =
        open(ScriptedCluster::after(&["pause", "put x 1 @R0", "dup R0-1", "dup R0-1"]), (120, 40));
    // Messages in flight follow the last event. The second duplicate is the last one.
    user.press("j j j j");
    let selected =
        user.panes().of::<SpaceTimePane>().rows.flight(user.view()).expect("a message").envelope.id;
    assert_eq!(selected.to_string(), "R0-1/2");
    user.press("Enter");
    let left: Vec<String> = user
        .view()
        .in_flight
        .iter()
        .filter(|flight| flight.envelope.to.0 == 2)
        .map(|flight| flight.envelope.id.to_string())
        .collect();
    assert!(
        left.iter().all(|id| id != "R0-1/2") && left.contains(&"R0-1/1".to_owned()),
        "{left:?}"
    );
    user.press("k");
    let next =
        user.panes().of::<SpaceTimePane>().rows.flight(user.view()).expect("a message").envelope.id;
    user.press("d");
    assert!(user.view().in_flight.get(next).is_none(), "{next} was dropped");
}

#[test]
fn a_click_selects_an_event_and_a_filter_narrows_the_rows() {
    let mut user = open(ScriptedCluster::conflict(), (120, 40));
    let (column, row) = user.find("│ #30 ").expect("an event");
    user.click(column + 20, row);
    assert_eq!(user.panes().of::<SpaceTimePane>().rows.entry(user.view()).unwrap().id, 30);
    assert_eq!(user.shown(), Screen::SpaceTime);
    let selected = user.app.context().selection.entry(user.view()).unwrap();
    assert_eq!(user.app.context().selection.instance, instance_of(selected));
    user.press("/");
    user.type_in("kind:Commit");
    user.press("Enter");
    let entries: Vec<u64> =
        user.panes().of::<SpaceTimePane>().rows.rows().iter().map(|row| row.entry).collect();
    assert!(!entries.is_empty());
    for id in entries {
        let entry = user.view().log.get(id).unwrap();
        assert!(entry.step.input.message().unwrap().to_string().contains("Commit"), "{entry:?}");
    }
    user.press("Esc");
    assert!(!user.panes().of::<SpaceTimePane>().rows.is_filtered());
    assert_eq!(user.focused(), PaneId::SpaceTime);
}

#[test]
fn lanes_outside_the_screen_are_counted_and_can_be_reached() {
    let mut cluster = ScriptedCluster::new(9);
    cluster.run(&["put x 1 @R8"]);
    let mut user = open(cluster, (80, 24));
    let heading = |user: &User| rows(user)[3].clone();
    user.press("Left");
    assert!(heading(&user).contains("3>") && !heading(&user).contains("R8"), "{}", heading(&user));
    user.press("l l l l l l l l");
    assert!(heading(&user).contains("<3") && heading(&user).contains("R8"), "{}", heading(&user));
}

#[test]
fn the_lane_of_the_selected_step_is_on_the_screen() {
    let mut cluster = ScriptedCluster::new(9);
    cluster.run(&["put x 1", "settle"]);
    let mut user = open(cluster, (80, 24));
    for _ in 0..16 {
        let at = user.app.context().selection.entry(user.view()).unwrap().step.replica;
        assert!(rows(&user)[3].contains(&at.to_string()), "{at}\n{}", user.text());
        user.press("k");
    }
    user.press("G Left");
    assert!(rows(&user)[3].contains("R0"), "{}", user.text());
}

#[test]
fn every_differing_reply_has_its_mark_however_long_its_arrow_is() {
    for size in [(120, 120), (200, 120)] {
        let user = open(ScriptedCluster::conflict(), size);
        let view = user.view();
        let replies =
            view.log.iter().filter_map(|entry| match &entry.step.input.message()?.message {
                Message::PreAcceptReply(reply) => Some(reply),
                _ => None,
            });
        let differing = replies.filter(|it| proposal(view, it.instance) != Some(&it.attributes));
        let count = differing.count();
        assert!(count > 1);
        assert_eq!(user.text().matches("DIFF R").count(), count, "{}", user.text());
    }
}

#[test]
fn the_arrow_of_a_dropped_message_points_to_its_receiver() {
    let mut user = User::with(message_outcomes(), (200, 60));
    user.focus(PaneId::Trace);
    user.press("f");
    for line in ["R3 ⇤ R2 PreAccept", "R3 ⇇ R2 PreAccept"] {
        assert!(user.text().contains(line), "{}", user.text());
    }
    let mut lines = user.view().trace.iter().map(ToString::to_string);
    assert!(lines.any(|line| line.starts_with("R3 ⇥ R2 PreAccept")), "files keep their form");
}

/// The arrow of a lost message ends with a cross.
#[test]
fn lost_messages_are_in_the_diagram() {
    let user = open(message_outcomes(), LARGE);
    let crosses =
        user.text().lines().filter(|line| line.contains('─') && line.contains("x ")).count();
    assert!(crosses >= 2, "{}", user.text());
}
