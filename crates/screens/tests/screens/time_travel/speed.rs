//! The one speed on the screen, the clocks of the charts, and the pause of the demo.

use epaxos_observe::metrics::series::Stage;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::PaneId;

use crate::metrics::dashboard::{Dashboard, assert_shows};
use crate::panes::stage::card;
use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::viewer::Viewer;

fn header(viewer: &Viewer) -> String {
    viewer.user.text().lines().next().unwrap().to_owned()
}

#[test]
fn the_keys_change_the_speed_that_the_header_shows() {
    let mut viewer = Viewer::new(5, LARGE, &["slow", "put x 1"]);
    let steps = [
        ("<", "▶ SLOW 800ms"),
        (">", "▶ SLOW 400ms"),
        ("Space", "SLOW 400ms"),
        (">", "SLOW 200ms"),
        ("Esc", "SLOW 200ms"),
        ("0 Space", "PLAY 2 steps/s"),
        ("<", "PLAY 1 step/s"),
        ("$", "SLOW 200ms"),
        ("Space", "▶ SLOW 200ms"),
        (">", "▶ SLOW 100ms"),
        (">", "▶ RUN"),
        (">", "▶ RUN"),
        ("<", "▶ SLOW 100ms"),
    ];
    for (key, speed) in steps {
        viewer.press(key);
        let header = header(&viewer);
        let speeds = ["SLOW", "PLAY", "RUN"].iter().filter(|it| header.contains(*it)).count();
        assert!(header.contains(speed) && speeds == 1, "{key}: {header}");
    }
}

#[test]
fn the_charts_show_what_the_slow_path_costs() {
    let mut viewer = Viewer::new(5, (150, 60), &["slow", "load 3/s conflict=80", "screen metrics"]);
    viewer.watch(20);
    assert_shows(&viewer.user, &["last 10s: ", "commit p50: fast 800ms slow 1.6s"]);
    let series = &viewer.user.view().series;
    let answers = series.total().reached(Stage::Answer);
    assert!((40..80).contains(&answers) && series.last_second() >= 18, "{answers}");
    let [_, top] = Dashboard::of(&viewer.user).commands.ends().unwrap();
    assert!(top < 10.0, "{}", viewer.user.text());
    viewer.user.send(ScreenEvent::Execute(ScreenAction::FocusNext.into()));
    viewer.watch_for("times are on your clock; the replicas' clocks run 4× slower", 0);
    let rows = viewer.user.rows_of(PaneId::Metrics).unwrap();
    for (path, time) in [("fast path", " 800."), ("slow path", " 1.6s")] {
        assert!(rows.iter().any(|row| row.starts_with(path) && row.contains(time)), "{rows:#?}");
    }
}

fn demo_after_the_crash() -> Viewer {
    let mut viewer = Viewer::new(5, LARGE, &["demo"]);
    viewer.watch_for("crashes before it commits", 20);
    viewer.watch(1);
    viewer.press("Space");
    viewer
}

#[test]
#[ignore = "long"]
fn long_space_pauses_the_demo_as_it_is() {
    let mut viewer = demo_after_the_crash();
    let steps = viewer.user.view().log.len();
    viewer.watch(40);
    let text = viewer.user.text();
    for part in ["PAUSED", "R2 DOWN", "crashes before it commits", "DEMO", "[Space] play"] {
        assert!(text.contains(part), "{part}\n{text}");
    }
    assert_eq!(viewer.user.view().log.len(), steps);
    viewer.press("Space");
    viewer.watch(2);
    assert!(viewer.user.text().contains("crashes before"), "the scene continues where it was");
    viewer.watch_for("a recovery.", 10);
    viewer.watch_for("restarts with its log", 10);
}

#[test]
fn another_key_takes_over_the_paused_demo_as_it_is() {
    let mut viewer = demo_after_the_crash();
    viewer.press("Esc");
    viewer.watch(1);
    let header = header(&viewer);
    assert!(header.contains("PAUSED") && header.contains("R2 DOWN"), "{header}");
    assert!(!viewer.user.app.context().is_in_demo() && viewer.user.view().load.is_none());
}

#[test]
#[ignore = "long"]
fn long_the_demo_shows_the_cluster_and_a_story_at_every_size() {
    for size in [(60, 16), SMALL, (100, 30), (120, 33), LARGE] {
        let mut viewer = Viewer::new(5, size, &["demo"]);
        viewer.watch_for("knew a conflict, put z 1", 10);
        let text = viewer.user.text();
        assert!(text.contains("┌ Cluster") && text.contains("write z at once"), "{text}");
        assert!(size.0 < 80 || text.contains("X executed ─┘"), "no pane is covered\n{text}");
        assert!(size.0 < 80 || size == LARGE || card(&viewer.user, 4).is_some(), "{text}");
    }
}

#[test]
fn the_time_axis_ends_at_the_present_whatever_the_speed_was() {
    let mut viewer = Viewer::new(5, (150, 60), &["put x 1", "screen metrics"]);
    let end = |viewer: &Viewer| viewer.user.view().series.present().as_secs();
    viewer.watch(22);
    viewer.enter("slow");
    viewer.enter("load 3/s");
    viewer.watch(10);
    assert!((31..=32).contains(&end(&viewer)), "{}", end(&viewer));
    viewer.press(",");
    assert!((31..=32).contains(&end(&viewer)), "in the past: {}", end(&viewer));
    viewer.press("$");
    viewer.enter("load off");
    viewer.watch(20);
    assert!((51..=52).contains(&end(&viewer)), "while idle: {}", end(&viewer));
    viewer.watch_for(&format!(" {}s ", end(&viewer)), 0);
    viewer.watch(50);
    assert_shows(&viewer.user, &["last 10s: 0 answers/s", "s idle"]);
}

#[test]
fn a_latency_is_the_time_that_the_user_has_waited() {
    let mut viewer = Viewer::new(5, LARGE, &["slow", "put x 1", "put x 2 @R4"]);
    viewer.watch(3);
    viewer.enter("slow off");
    for (screen, time) in
        [("2", "400.0ms"), ("4 Esc Tab Tab", "slow        1.6s   1.6s"), ("1", "commit 1.6s")]
    {
        viewer.press(screen);
        viewer.watch_for(time, 0);
    }
    viewer.enter("slow");
    viewer.enter("put y 1");
    viewer.glance();
    viewer.press("<");
    viewer.watch_for("commit 200.0ms (replica's clock)", 3);
}

#[test]
fn a_listed_timer_has_the_time_that_is_left() {
    let mut viewer = Viewer::new(5, LARGE, &["slow 1s", "delay 10s", "put x 1"]);
    viewer.watch(2);
    viewer.press("Space");
    viewer.enter("deliverable");
    viewer.watch_for("in 1000ms", 0);
}
