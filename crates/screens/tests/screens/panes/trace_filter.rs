//! Filters of the trace.

use crate::LARGE;
use crate::SIZES;
use crate::SMALL;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_screens::app::Mode;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::panes::trace::TracePane;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;

/// Returns the lines of the trace that match a filter.
fn matching_lines(cluster: &ScriptedCluster, filter: &str) -> Vec<String> {
    let query = Query::parse(filter);
    let lines = cluster.view().trace.iter().filter(|line| {
        query.matches(&EventFields::of_line(line, cluster.view()), || line.to_string())
    });
    lines.map(ToString::to_string).collect()
}

#[test]
fn each_term_narrows_the_trace() {
    let cluster = ScriptedCluster::conflict();
    let all = matching_lines(&cluster, "").len();
    for (term, word) in [
        ("kind:accept", "Accept"),
        ("replica:R3", "R3"),
        ("instance:R0.0", "R0.0"),
        ("event:status", "("),
        ("path:slow", "R"),
        ("committed", "committed"),
    ] {
        let lines = matching_lines(&cluster, term);
        assert!(!lines.is_empty() && lines.len() < all, "{term}: {} of {all}", lines.len());
        assert!(lines.iter().all(|line| line.contains(word)), "{term}: {lines:#?}");
    }
}

#[test]
fn an_exclamation_mark_negates_a_term() {
    let cluster = ScriptedCluster::conflict();
    let (with, without) =
        (matching_lines(&cluster, "kind:accept"), matching_lines(&cluster, "!kind:accept"));
    assert_eq!(with.len() + without.len(), matching_lines(&cluster, "").len());
    assert_eq!(matching_lines(&cluster, "!"), matching_lines(&cluster, ""));
}

#[test]
fn replies_match_the_key_of_their_instance() {
    let cluster = ScriptedCluster::conflict();
    assert!(matching_lines(&cluster, "key:x kind:PreAcceptReply").len() > 2);
    assert!(matching_lines(&cluster, "key:nothing").is_empty());
}

#[test]
fn invalid_terms_are_searched_as_text() {
    let cluster = ScriptedCluster::conflict();
    assert_eq!(matching_lines(&cluster, "replica:absent"), Vec::<String>::new());
    assert!(!matching_lines(&cluster, "SLOW path:").is_empty());
}

#[test]
fn the_filter_applies_while_the_user_types() {
    let mut user = User::conflict(LARGE);
    let all = user.panes().of::<TracePane>().list.len(user.view());
    user.press("Tab /");
    user.type_in("event:status");
    let some = user.panes().of::<TracePane>().list.len(user.view());
    assert!(0 < some && some < all);
    user.press("Enter");
    assert_eq!(
        (user.app.mode(), user.panes().of::<TracePane>().list.len(user.view())),
        (Mode::Normal, some)
    );
    user.press("i");
    user.type_in("put x 3");
    user.press("Enter Esc");
    assert!(
        user.panes().of::<TracePane>().list.len(user.view()) > some,
        "new lines pass the filter too"
    );
    user.press("Esc");
    assert!(!user.panes().of::<TracePane>().list.is_filtered());
}

#[test]
fn filter_break_and_hold_know_a_link() {
    let mut viewer = Viewer::new(5, LARGE, &["put x 1", "filter from=R0 to=R2"]);
    let steps = viewer.user.rows_of(PaneId::Trace).unwrap().concat();
    assert_eq!((steps.matches('#').count(), steps.matches("R0 → R2").count()), (2, 2), "{steps}");
    viewer.press("Esc b");
    let mut rows = viewer.user.rows_of(PaneId::Trace).unwrap();
    rows.retain(|row| !row.trim().is_empty());
    assert_eq!(rows.len(), 4, "{rows:?}");
    assert!(rows.iter().all(|row| row.contains("R0 → R2") || row.contains("R2 ← R0")), "{rows:?}");
    Viewer::new(5, SMALL, &["break from=R2 to=R0", "put x 1"])
        .watch_for("break from=R2 to=R0 at #4", 0);
    assert_eq!(
        Viewer::new(5, SMALL, &["hold from:R0 to:R2", "put x 1"]).user.view().in_flight.len(),
        1
    );
}

#[test]
fn the_grid_shows_only_instances_that_match_its_filter() {
    for (size, _) in SIZES {
        let writes = ["put x 1", "put y 2", "put x 3 @R4", "put y 4 @R1"];
        let mut user = User::with(ScriptedCluster::after(&writes), size);
        user.press("1");
        while user.focused() != PaneId::Instances {
            user.press("Tab");
        }
        user.press("/");
        user.type_in("key:x");
        user.press("Enter");
        let executed = |user: &User| {
            user.rows_of(PaneId::Instances).unwrap().concat().matches("X put").count()
        };
        assert_eq!(executed(&user), 2, "{}", user.text());
        assert!(user.text().contains("/ key:x"));
        let selected = |user: &User| user.app.context().selection.instance.map(|id| id.to_string());
        user.press("k k k k");
        assert_eq!(selected(&user).as_deref(), Some("R0.0"));
        user.press("Right");
        assert_eq!(selected(&user).as_deref(), Some("R0.0"));
        user.press("j");
        assert_eq!(selected(&user).as_deref(), Some("R4.0"));
        user.press("Esc");
        assert_eq!(executed(&user), 4, "{}", user.text());
    }
}

#[test]
fn a_breakpoint_and_a_click_select_the_same_step_among_steps_and_among_events() {
    for keys in ["Tab", "Tab b"] {
        let mut user = User::with(ScriptedCluster::after(&["break path=fast"]), LARGE);
        user.focus(PaneId::Trace);
        user.press(&format!("BackTab {keys}"));
        user.meanwhile(&["put x 1", "settle"]);
        let selected = |user: &User| {
            user.panes().of::<TracePane>().list.selected_step(user.view()).unwrap().id
        };
        assert_eq!(selected(&user), 4, "{}", user.text());
        let (column, row) = user.find("│ #2 ").unwrap();
        user.click(column + 20, row);
        assert_eq!(selected(&user), 2);
        user.press("b");
        assert_eq!(selected(&user), 2, "the other form keeps the step");
    }
}
