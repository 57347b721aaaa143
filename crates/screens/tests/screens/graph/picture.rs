//! The picture of the dependency graph in its pane. `src/cells/graph/tests.rs` checks its edges.

use crate::graph::reader::DrawnGraph;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::screens::key_bindings;
use ratatui::layout::Rect;

use crate::graph::views::{blocked, open};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Opens the Graph screen with the focus on the picture.
fn picture_of(cluster: ScriptedCluster) -> User {
    let mut user = open(cluster, (120, 40));
    user.press("Tab");
    assert_eq!(user.focused(), PaneId::Graph);
    user
}

fn five_concurrent_writes() -> ScriptedCluster {
    let mut cluster = ScriptedCluster::after(&["pause"]);
    for replica in 0..5 {
        cluster.run(&[&format!("put x {replica} @R{replica}")]);
    }
    cluster.run(&["step all"]);
    cluster
}

fn area(user: &User) -> Rect {
    user.app.layout().pane(PaneId::Graph).expect("a visible graph")
}

/// Returns the text of the pane with its frame.
fn pane(user: &User) -> String {
    let (buffer, area) = (user.buffer(), area(user));
    let row = |row: Rect| row.positions().map(|at| buffer[at].symbol()).collect::<String>();
    area.rows().map(row).collect::<Vec<_>>().join("\n")
}

/// Returns the names of the nodes with their columns and rows on the screen, from left to right.
fn nodes(user: &User) -> Vec<(u16, u16, String)> {
    let (text, area) = (pane(user), area(user));
    let mut nodes = Vec::new();
    for (y, line) in (area.y..area.bottom() - 1).zip(text.lines()).skip(1) {
        for (start, _) in line.match_indices('R') {
            let is_name = |c: &char| c.is_ascii_digit() || ['R', '.'].contains(c);
            let name: String = line[start..].chars().take_while(is_name).collect();
            let x = area.x + u16::try_from(line[..start].chars().count()).unwrap();
            nodes.extend(name.contains('.').then_some((x, y, name)));
        }
    }
    nodes.sort();
    nodes
}

fn names(user: &User) -> Vec<String> {
    nodes(user).into_iter().map(|(.., name)| name).collect()
}

fn selected(user: &User) -> String {
    user.app.context().selection.instance.expect("a selection").to_string()
}

/// Returns the number before a word in the frame of the pane, or 0.
fn number_before(user: &User, word: &str) -> usize {
    let text = pane(user);
    let Some((before, _)) = text.split_once(word) else { return 0 };
    before.split_whitespace().next_back().and_then(|it| it.parse().ok()).expect("a number")
}

fn run(user: &mut User, lines: &[&str]) {
    user.cluster.run(lines);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
}

/// The test of the edges relies on this size.
#[test]
fn the_graph_screen_has_room_for_twelve_instances() {
    let area = area(&picture_of(ScriptedCluster::new(5)));
    assert!(area.width >= 72 + 2 && area.height >= 19 + 2, "{area}");
}

#[test]
fn the_first_command_appears_without_any_edge() {
    let mut user = picture_of(ScriptedCluster::new(5));
    assert!(pane(&user).contains("Each instance appears here"), "{}", pane(&user));
    run(&mut user, &["put x 1", "settle"]);
    let text = pane(&user);
    assert!(text.contains("R0.0 put x 1") && text.contains("R0.0 has no dependencies"), "{text}");
}

#[test]
fn nodes_lie_in_the_lanes_of_their_leaders_in_the_order_of_execution() {
    let mut user = picture_of(ScriptedCluster::after(&["burst 10 conflict=50", "settle"]));
    user.press("+");
    let executed = &user.view().replica(user.app.context().selection.order_observer()).executed;
    assert_eq!(names(&user), executed.iter().map(ToString::to_string).collect::<Vec<_>>());
    let mut nodes = nodes(&user);
    nodes.sort_by_key(|(_, y, _)| *y);
    assert!(nodes.is_sorted_by_key(|(.., name)| name[..2].to_owned()), "{}", pane(&user));
}

#[test]
fn a_new_instance_moves_no_other_node_while_it_has_a_lane_and_room() {
    let mut user =
        picture_of(ScriptedCluster::after(&["put x 1", "settle", "get x @R3", "settle"]));
    let before = nodes(&user);
    run(&mut user, &["put x 2 @R0", "settle"]);
    assert_eq!(nodes(&user)[..2], before);
    assert_eq!(names(&user), ["R0.0", "R3.0", "R0.1"]);
}

#[test]
fn a_large_graph_shows_a_window_on_the_selection_and_counts_the_rest() {
    let mut user = picture_of(ScriptedCluster::after(&["burst 60 conflict=100", "settle"]));
    for keys in ["G", "h h h", "PgUp PgUp", "g", "l", "PgDn", "+", "+", "- - - -"] {
        user.press(keys);
        let (text, names) = (pane(&user), names(&user));
        assert!(names.len() > 1 && names.contains(&selected(&user)), "{keys}\n{text}");
        let outside = number_before(&user, " earlier") + number_before(&user, " later");
        assert_eq!(names.len() + outside, 60, "{keys}\n{text}");
        assert!(!DrawnGraph::of(&user).unwrap().arrows.is_empty(), "{keys}\n{text}");
    }
}

#[test]
fn the_window_counts_instances_that_only_their_leaders_know() {
    let user = picture_of(ScriptedCluster::after(&["pause", "burst 400 conflict=10"]));
    assert!(names(&user).contains(&selected(&user)), "{}", pane(&user));
    assert_eq!(names(&user).len() + number_before(&user, " waiting"), 400, "{}", pane(&user));
}

#[test]
fn plus_and_minus_change_the_number_of_instances() {
    let mut user = picture_of(ScriptedCluster::after(&["burst 60 conflict=100", "settle"]));
    user.press("G - -");
    let mut counts = Vec::new();
    for _ in 0..3 {
        counts.push(names(&user).len());
        user.press("+ +");
    }
    assert!(counts.is_sorted_by(|fewer, more| fewer < more), "{counts:?}");
}

#[test]
fn a_distant_dependency_of_the_selection_joins_the_window() {
    let lines = ["put x 1 @R2", "settle", "burst 50 conflict=0", "settle", "get x", "settle"];
    let user = picture_of(ScriptedCluster::after(&lines));
    assert_eq!(names(&user)[0], "R2.0", "{}", pane(&user));
    assert_eq!(names(&user).len() + number_before(&user, " earlier"), 52, "{}", pane(&user));
}

#[test]
fn a_following_picture_shows_the_end_of_the_order_beside_the_latest_proposal() {
    let held = ["hold kind=PreAccept", "burst 30 conflict=100", "settle", "put y 1 @R2"];
    let mut user = picture_of(ScriptedCluster::after(&held));
    let (following, latest) = (names(&user), selected(&user));
    assert!(following.contains(&latest), "{}", pane(&user));
    user.press("G");
    assert_ne!(selected(&user), latest);
    assert_eq!(following.last(), Some(&selected(&user)), "{}", pane(&user));
}

#[test]
fn keys_and_clicks_select_nodes() {
    let mut user = picture_of(five_concurrent_writes());
    let order = names(&user);
    for (keys, index) in [("g", 0), ("Right", 1), (". l", 3), ("Left", 2), ("G", 4)] {
        user.press(keys);
        assert_eq!(selected(&user), order[index], "{keys}");
        assert_eq!(user.app.context().selection.follow, keys == "G");
    }
    for (x, y, name) in nodes(&user) {
        user.click(x + 5, y);
        assert_eq!(selected(&user), name);
    }
    user.press("k k k k k Down");
    assert_eq!(selected(&user), "R1.0");
}

#[test]
fn enter_opens_the_selected_component_as_a_ring() {
    let mut user = picture_of(five_concurrent_writes());
    let lanes = nodes(&user);
    assert!(pane(&user).contains("Enter ring"), "{}", pane(&user));
    user.press("Enter");
    let text = pane(&user);
    assert!(text.contains("component of 5") && !text.contains("omitted"), "{text}");
    let rows: Vec<u16> = nodes(&user).iter().map(|(_, y, _)| *y).collect();
    assert!(rows[0] == rows[4] && rows[1] == rows[3] && rows[2] < rows[0], "{text}");
    let start = selected(&user);
    user.press("l l l l l");
    assert_eq!((selected(&user), pane(&user)), (start, text), "the selection goes round");
    user.press("Enter");
    assert_eq!(nodes(&user), lanes);
}

#[test]
fn an_instance_outside_any_cycle_has_no_ring() {
    let mut user = picture_of(ScriptedCluster::after(&["put x 1", "settle"]));
    user.press("Enter");
    assert!(user.text().contains("R0.0 is in no cycle"), "{}", user.text());
}

#[test]
fn a_key_file_of_a_release_may_use_enter_in_the_graph() {
    assert!(key_bindings().with_file("graph Enter matrix").is_ok());
}

#[test]
fn the_frame_counts_the_implied_edges_that_the_picture_omits() {
    let mut user = picture_of(ScriptedCluster::new(5));
    for omitted in [0, 0, 0, 3] {
        run(&mut user, &["put x 1", "settle"]);
        assert_eq!(number_before(&user, " implied edge"), omitted, "{}", pane(&user));
    }
}

#[test]
fn an_observer_shows_a_dependency_that_it_does_not_know() {
    let mut user = picture_of(blocked());
    assert!(pane(&user).contains("R0.0 put x 1"), "{}", pane(&user));
    user.press("o o o o");
    let text = pane(&user);
    assert!(text.contains("Dependencies at R3") && text.contains("R0.0 ?"), "{text}");
}

#[test]
fn without_colours_and_unicode_the_picture_has_lines_outlines_and_phases() {
    let mut user = picture_of(five_concurrent_writes());
    run(&mut user, &["get x @R1"]);
    user.app.settings_mut().ascii = true;
    user.app.settings_mut().theme = Theme::Mono;
    let text = pane(&user);
    assert!(text.is_ascii() && !text.contains('?'), "{text}");
    for part in ["R0.0 put x 0", "R1.1 P get x", "->", "<-", "cycle of 5", ":"] {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

#[test]
fn long_and_wide_commands_are_cut() {
    let mut cluster = ScriptedCluster::with_config(ClusterConfig::new(3));
    let long = format!("put 鍵鍵鍵鍵鍵鍵鍵鍵鍵鍵 {}", "v".repeat(5_000));
    cluster.run(&[&long, "settle", &format!("{long} @R1"), "settle"]);
    let user = picture_of(cluster);
    assert_eq!(names(&user), ["R0.0", "R1.0"]);
    assert_eq!(pane(&user).matches('…').count(), 2, "{}", pane(&user));
}
