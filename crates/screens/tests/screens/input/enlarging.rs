//! The name of a view, or a click on its title, enlarges it.

use epaxos_screens::command::ids::{PaneId, Screen};

use crate::LARGE;
use crate::SIZES;
use crate::time_travel::branches::command;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

const VIEWS: [(&str, PaneId); 4] = [
    ("Logs", PaneId::Logs),
    ("Dependencies", PaneId::Graph),
    ("Trace", PaneId::Trace),
    ("Messages", PaneId::Counters),
];

fn visible(viewer: &Viewer) -> Vec<PaneId> {
    let layout = viewer.user.app.layout();
    layout.panes.into_iter().map(|(pane, _)| pane).collect()
}

fn click_on(viewer: &mut Viewer, text: &str) {
    let place = viewer.user.find(text);
    let (column, row) = place.unwrap_or_else(|| panic!("no {text}\n{}", viewer.user.text()));
    viewer.click(column + 1, row);
}

#[test]
fn each_way_to_a_large_view_has_each_way_back() {
    let ways_back: [fn(&mut Viewer, &str); 5] = [
        |viewer, _| click_on(viewer, "[1] back to overview"),
        |viewer, title| click_on(viewer, &format!(" {title} ")),
        |viewer, _| viewer.press("1"),
        |viewer, _| viewer.enter("overview"),
        |viewer, _| viewer.press("Esc Esc :"),
    ];
    for (size, _) in SIZES {
        let mut viewer = Viewer::new(5, size, &["put x 1", "put x 2 @R1"]);
        let all = visible(&viewer);
        for (title, pane) in VIEWS {
            for (index, way_back) in ways_back.into_iter().enumerate() {
                if index % 2 == 0 {
                    viewer.enter(&title.to_lowercase());
                } else {
                    click_on(&mut viewer, &format!(" {title} "));
                }
                let text = viewer.user.text();
                assert_eq!(visible(&viewer), [pane], "{text}");
                assert!(text.contains("[1] back to overview"), "{text}");
                way_back(&mut viewer, title);
                assert_eq!(visible(&viewer), all, "{title} {index}");
            }
        }
    }
}

#[test]
fn a_large_view_hides_neither_another_screen_nor_the_stage() {
    let mut viewer = Viewer::new(5, SIZES[1].0, &["put x 1", "trace", "graph"]);
    assert_eq!(viewer.user.shown(), Screen::Graph);
    assert_eq!(visible(&viewer), [PaneId::Execution, PaneId::Graph]);
    viewer.enter("logs");
    viewer.enter("stage");
    assert_eq!(visible(&viewer), [PaneId::Cluster, PaneId::Logs]);
}

#[test]
fn the_debug_log_points_to_the_logs_and_the_trace() {
    for (offer, pane) in [("Type logs", PaneId::Logs), ("Type trace", PaneId::Trace)] {
        let mut viewer = Viewer::new(5, SIZES[1].0, &["debug"]);
        assert_eq!(viewer.user.shown(), Screen::Debug);
        click_on(&mut viewer, offer);
        assert_eq!(visible(&viewer), [pane]);
    }
}

#[test]
fn the_name_of_each_tab_leads_to_its_screen() {
    for screen in Screen::TABS {
        let mut user = User::conflict(LARGE);
        user.press(if screen == Screen::Overview { "2" } else { "1" });
        command(&mut user, &screen.name().to_lowercase());
        assert_eq!(user.shown(), screen);
    }
    let mut user = User::conflict(LARGE);
    assert!(command(&mut user, "screen debug").contains("[6 Debug]"));
}

#[test]
fn the_title_of_each_pane_leads_to_it() {
    // The panes of sites need a topology, and a lesson has its own command.
    let absent = [PaneId::Sites, PaneId::TimeScale, PaneId::Lesson, PaneId::Why];
    for pane in PaneId::ALL.iter().copied().filter(|pane| !absent.contains(pane)) {
        let mut user = User::conflict(LARGE);
        user.press("7");
        let title = user.panes().get(pane).titles()[0];
        let text = command(&mut user, title);
        let is_screen = Screen::parse(title).is_some_and(|screen| screen == user.shown());
        assert!(is_screen || user.focused() == pane && user.rows_of(pane).is_some(), "{text}");
    }
}
