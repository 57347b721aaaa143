//! The space-time diagram: its layout and navigation.

use crate::{LARGE, SMALL};
use epaxos_analysis::diagram::Item;
use epaxos_observe::events::log::instance_of;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::panes::space_time::SpaceTimePane;
use epaxos_screens::panes::trace::TracePane;
use epaxos_screens::screens::key_bindings;

use crate::time_travel::bookmarks::written;
use crate::time_travel::branches::command;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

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

/// Returns the line of a replica.
fn lane(user: &User, name: &str) -> Option<String> {
    user.rows_of(PaneId::SpaceTime).unwrap().into_iter().find(|row| row.starts_with(name))
}

fn cursor(user: &User) -> Option<Item> {
    user.panes().of::<SpaceTimePane>().cursor.item(user.view())
}

fn steps(user: &User) -> usize {
    user.panes().of::<SpaceTimePane>().cursor.steps.len(user.view())
}

#[test]
fn a_paused_conflict_shows_who_has_added_what_and_which_replies_differ() {
    let user = open(ScriptedCluster::held(), SMALL);
    let lanes = ["R0", "R1", "R2", "R4"].map(|name| lane(&user, name).unwrap());
    assert!(lanes[0].contains("P+R0.0") && lanes[1].contains("P+R4.0"), "{}", user.text());
    assert!(!lanes[2].contains('+') && !lanes[3].contains('+'), "{}", user.text());
    let held = lanes.map(|lane| (lane.matches('○').count(), lane.matches("○≠").count()));
    assert_eq!(held, [(2, 1), (0, 0), (0, 0), (1, 1)], "{}", user.text());
}

#[test]
fn only_a_lost_message_ends_in_a_cross_and_a_crash_breaks_the_line() {
    let user = open(message_outcomes(), LARGE);
    let rows = user.rows_of(PaneId::SpaceTime).unwrap();
    // The duplicate arrives. Its original is dropped, one message finds R4 down, and one is given up.
    assert_eq!(rows.concat().matches('×').count(), 3, "{}", user.text());
    assert!(lane(&user, "R3").unwrap().contains("P duplicate"), "{}", user.text());
    let crashed = lane(&user, "R4").unwrap();
    let (_, down) = crashed.split_once("✗ crash").unwrap();
    let (down, up) = down.split_once("restart").unwrap();
    assert!(!down.contains('─') && up.contains('─'), "{crashed}");
}

#[test]
fn the_causal_cone_dims_only_concurrent_steps() {
    let mut user = open(ScriptedCluster::held(), LARGE);
    let is_dim = |user: &User, text: &str| {
        let at = user.find(text).expect(text);
        Some(user.buffer()[at].fg) == user.app.context().theme().dim().fg
    };
    // The last step is the delivery of R1's first reply to R4. R1's second step is concurrent with it.
    assert!(!is_dim(&user, "P+R4.0"));
    user.press("h");
    assert!(is_dim(&user, "P+R4.0") && !is_dim(&user, "put x 2"));
    user.press("h");
    assert!(!is_dim(&user, "P+R4.0"));
}

#[test]
fn hiding_a_lane_hides_its_steps() {
    let mut user = open(ScriptedCluster::conflict(), LARGE);
    let all = steps(&user);
    let last = user.view().log.iter().next_back().unwrap().step.replica.to_string();
    user.press("H");
    assert!(steps(&user) < all && lane(&user, &last).is_none());
    assert!(user.text().contains(&format!("without {last}")), "{}", user.text());
    user.press("A");
    assert_eq!(steps(&user), all);
    user.press("H H H H H H H");
    let left = user.view().ids().filter(|id| lane(&user, &id.to_string()).is_some());
    assert_eq!(left.count(), 1, "one lane always remains");
}

#[test]
fn scrolling_back_stops_following_and_the_end_resumes_it() {
    let mut user = open(ScriptedCluster::after(&["burst 30", "settle"]), SMALL);
    user.press("k k");
    let picture = user.rows_of(PaneId::SpaceTime);
    user.meanwhile(&["put z 1", "settle"]);
    assert!(user.text().contains("Space-time: view pinned, [$] now"));
    user.press("1 2");
    assert_eq!(user.rows_of(PaneId::SpaceTime), picture);
    user.press("g");
    assert!(user.text().contains("#0 client → R"), "{}", user.text());
    user.press("G");
    assert!(user.text().contains("put z 1 (R0."), "{}", user.text());
}

#[test]
fn it_follows_a_load_and_steps_with_the_player() {
    let mut viewer =
        Viewer::new(5, SMALL, &["delay 20ms..60ms", "load 20/s conflict=50", "space-time"]);
    let names_last_step = |viewer: &Viewer| {
        let last = viewer.user.view().log.len() - 1;
        let rows = viewer.user.rows_of(PaneId::SpaceTime).unwrap();
        assert!(rows.last().unwrap().starts_with(&format!("#{last} ")), "{}", viewer.user.text());
        assert_eq!(cursor(&viewer.user), Some(Item::Step(last)));
        last
    };
    viewer.watch(1);
    let earlier = names_last_step(&viewer);
    viewer.watch(1);
    viewer.enter("pause");
    let paused = names_last_step(&viewer);
    viewer.enter("step");
    assert!(earlier < paused && names_last_step(&viewer) == paused + 1);

    let mut user = open(ScriptedCluster::conflict(), SMALL);
    let last = user.view().log.len() - 1;
    user.press("p p");
    assert_eq!(cursor(&user), Some(Item::Step(last - 2)));
}

#[test]
fn keys_deliver_and_drop_the_selected_duplicate() {
    let mut user =
        open(ScriptedCluster::after(&["pause", "put x 1 @R0", "dup R0-1", "dup R0-1"]), LARGE);
    // Messages in flight follow the last step. The second duplicate is the last one.
    user.press("j j j j");
    assert_eq!(cursor(&user), Some(Item::Flight("R0-1/2".parse().unwrap())));
    user.press("Enter");
    let is_in_flight =
        |user: &User, id: &str| user.view().in_flight.get(id.parse().unwrap()).is_some();
    assert!(!is_in_flight(&user, "R0-1/2") && is_in_flight(&user, "R0-1/1"));
    user.press("k");
    let Some(Item::Flight(next)) = cursor(&user) else { panic!("{}", user.text()) };
    user.press("d");
    assert!(user.view().in_flight.get(next).is_none(), "{next} was dropped");
}

#[test]
fn a_click_selects_a_step_in_every_view_and_a_filter_narrows_the_steps() {
    let mut user = open(ScriptedCluster::conflict(), LARGE);
    let (column, row) = user.find("P+R4.0").expect("R1 adds a dependency");
    user.click(column, row);
    assert_eq!((cursor(&user), user.shown()), (Some(Item::Step(4)), Screen::SpaceTime));
    let selected = user.panes().of::<TracePane>().list.selected_step(user.view()).unwrap();
    assert_eq!((selected.id, instance_of(selected)), (4, user.app.context().selection.instance));
    user.press("/");
    user.type_in("kind:Commit");
    user.press("Enter");
    assert_eq!(steps(&user), 12);
    assert!(!user.rows_of(PaneId::SpaceTime).unwrap().concat().contains('P'), "{}", user.text());
    user.press("Esc");
    assert_eq!((steps(&user), user.focused()), (35, PaneId::SpaceTime));
}

#[test]
fn nine_lanes_fit_and_a_low_pane_has_that_of_the_cursor() {
    let mut cluster = ScriptedCluster::new(9);
    cluster.run(&["put x 1", "settle"]);
    let mut user = open(cluster, SMALL);
    assert!(user.view().ids().all(|id| lane(&user, &id.to_string()).is_some()), "{}", user.text());
    user.resize(60, 16);
    for _ in 0..16 {
        let at = user.app.context().selection.entry(user.view()).unwrap().step.replica;
        assert!(lane(&user, &at.to_string()).is_some(), "{at}\n{}", user.text());
        user.press("k");
    }
}

#[test]
fn a_key_file_that_folds_broadcasts_opens_and_changes_nothing_out_of_sight() {
    let mut user = open(ScriptedCluster::conflict(), LARGE);
    user.app.settings_mut().keys = key_bindings().with_file("space-time b fold").unwrap();
    user.press("b");
    assert_eq!(user.panes().of::<TracePane>().list.len(user.view()), 35);
    assert!(key_bindings().with_file("trace b step").is_ok());
}

#[test]
fn a_slide_tells_commands_apart_and_has_clients_additions_and_duplicates() {
    let mut user = User::conflict(LARGE);
    let slide = written(&mut user, "export space-time").text;
    let colour = |words: &str| {
        let (before, _) = slide.split_once(&format!("\">{words}</text>")).expect(words);
        before.rsplit_once('"').unwrap().1.to_owned()
    };
    assert_ne!(colour("put x 1 (R0.0)"), colour("put x 2 (R4.0)"));
    assert_eq!(colour("adds R4.0"), colour("put x 1 (R0.0)"));
    assert_eq!(slide.matches(">ok<").count(), 3);

    let mut user = User::with(ScriptedCluster::after(&["pause", "put x 1", "dup R0-0"]), LARGE);
    command(&mut user, "step all");
    let slide = written(&mut user, "export space-time").text;
    assert!(
        slide.contains(">duplicate<") && !slide.contains("dasharray") && !slide.contains(">lost<")
    );
}

#[test]
fn the_arrow_of_a_dropped_message_points_to_its_receiver() {
    let mut user = User::with(message_outcomes(), (200, 60));
    user.focus(PaneId::Trace);
    user.press("f b");
    for line in ["R3 ⇤ R2 PreAccept", "R3 ⇇ R2 PreAccept"] {
        assert!(user.text().contains(line), "{}", user.text());
    }
    let mut lines = user.view().trace.iter().map(ToString::to_string);
    assert!(lines.any(|line| line.starts_with("R3 ⇥ R2 PreAccept")), "files keep their form");
}
