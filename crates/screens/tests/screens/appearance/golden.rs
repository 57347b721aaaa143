//! Snapshots of all screens.

use std::time::Duration;

use crate::course::lessons;
use crate::graph::views;
use crate::panes::checks;
use crate::panes::faults;
use crate::panes::space_time;
use crate::{LARGE, SIZES, SMALL, assert_screen};
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

#[test]
fn checks_of_correct_and_incorrect_runs() {
    for (size, name) in SIZES {
        let mut user = User::conflict(size);
        user.send(epaxos_screens::app::screen_event::ScreenEvent::Tick(Duration::from_secs(1)));
        user.press("8 j");
        assert_screen!(format!("checks_sound_{name}"), user);
        assert_screen!(format!("checks_choice_{name}"), User::with(checks::lost_choice(), size));
    }
}

#[test]
fn event_throttling() {
    for (size, name) in SIZES {
        let mut user = User::conflict(size);
        user.send(checks::throttled(1_234));
        assert_screen!(format!("too_fast_{name}"), user);
        user.send(checks::snapshot());
        user.press("8");
        assert_screen!(format!("seen_again_{name}"), user);
    }
}

#[test]
fn space_time_at_every_zoom_level() {
    for (size, name) in SIZES {
        let user = space_time::open(ScriptedCluster::held(), size);
        assert_screen!(format!("space_time_{name}"), user);
        assert_screen!(
            format!("space_time_fates_{name}"),
            space_time::open(space_time::message_outcomes(), size)
        );
        let mut user = space_time::open(ScriptedCluster::conflict(), size);
        user.press("k k k h +");
        assert_screen!(format!("space_time_cone_{name}"), user);
        let mut user = space_time::open(ScriptedCluster::conflict(), size);
        user.press("k H");
        assert_screen!(format!("space_time_hidden_lane_{name}"), user);
        let mut user =
            space_time::open(ScriptedCluster::after(&["burst 40 conflict=50", "settle"]), size);
        user.press("- - -");
        assert_screen!(format!("space_time_many_{name}"), user);
        let mut user = space_time::open(space_time::message_outcomes(), size);
        user.app.settings_mut().ascii = true;
        user.app.settings_mut().theme = Theme::Mono;
        assert_screen!(format!("space_time_ascii_mono_{name}"), user);
    }
}

#[test]
fn graph_and_execution() {
    for (size, name) in SIZES {
        let mut user = views::open(views::blocked(), size);
        user.press("k");
        assert_screen!(format!("graph_{name}"), user);
        user.press("o o o o b");
        assert_screen!(format!("graph_waiting_{name}"), user);
        let mut user =
            views::open(ScriptedCluster::after(&["burst 24 keys=3 conflict=30", "settle"]), size);
        user.press("k k k m");
        assert_screen!(format!("graph_matrix_{name}"), user);
        user.press("t . . . . . . . .");
        assert_screen!(format!("graph_walk_{name}"), user);
        user.press("Tab");
        assert_screen!(format!("graph_lanes_{name}"), user);
        user.app.settings_mut().ascii = true;
        user.app.settings_mut().theme = Theme::Mono;
        assert_screen!(format!("graph_ascii_mono_{name}"), user);
    }
}

#[test]
fn overview_of_a_new_cluster() {
    for (size, name) in SIZES {
        let mut user = User::new(size);
        user.press(":");
        assert_screen!(format!("overview_empty_{name}"), user);
    }
}

#[test]
fn overview_with_held_messages() {
    for (size, name) in SIZES {
        let mut user = User::held(size);
        user.press("j j");
        assert_screen!(format!("overview_held_{name}"), user);
    }
}

#[test]
fn overview_after_a_conflict() {
    for (size, name) in SIZES {
        let mut user = User::conflict(size);
        assert_screen!(format!("overview_conflict_{name}"), user);
        user.focus(PaneId::Instances);
        assert_screen!(format!("overview_tables_{name}"), user);
    }
}

#[test]
fn overview_without_unicode_and_in_other_themes() {
    for size in [LARGE, SMALL] {
        let mut user = User::held(size);
        user.app.settings_mut().ascii = true;
        assert!(user.text().is_ascii());
        assert_screen!(format!("overview_ascii_{}x{}", size.0, size.1), user);
    }
    for (theme, name) in
        [(Theme::Light, "light"), (Theme::Mono, "mono"), (Theme::Contrast, "contrast")]
    {
        let mut user = User::conflict(LARGE);
        user.app.settings_mut().theme = theme;
        assert_screen!(format!("overview_{name}_120x40"), user);
    }
}

#[test]
fn the_high_contrast_theme_uses_no_dim_text() {
    for screen in ["1", "2", "3", "4", "5", "6", "7", "8"] {
        let mut user = User::conflict(LARGE);
        user.app.settings_mut().theme = Theme::Contrast;
        user.press(screen);
        let picture = user.picture();
        let (_, styles) = picture.split_once("--- styles ---").expect("the styles follow the text");
        assert!(!styles.contains("dim"), "{picture}");
    }
}

#[test]
fn a_small_screen_as_svg() {
    let mut user = User::conflict((60, 16));
    user.press("Tab");
    let drawing = epaxos_screens::picture::svg(&user.buffer(), Theme::Dark);
    crate::assert_snapshot!("drawn_60x16.svg", drawing);
}

#[test]
fn details_of_an_instance_on_the_slow_path() {
    let mut user = User::conflict(LARGE);
    // Selects R0's instance in its log, opens it, and shows it on the full screen.
    user.press("g j Enter f");
    assert_screen!("instance_120x40", user);
    let mut user = User::conflict(SMALL);
    user.press("g j Enter");
    assert_screen!("instance_80x24", user);
}

#[test]
fn the_grid_from_the_perspective_of_one_replica() {
    let mut user = User::conflict(LARGE);
    user.focus(PaneId::Instances);
    user.press("o o");
    assert_screen!("observer_120x40", user);
}

#[test]
fn metrics() {
    for (size, name) in SIZES {
        let mut user = User::with(ScriptedCluster::slow(Duration::from_millis(1)), size);
        user.tick(0);
        user.press("4 i");
        user.type_in("burst 100 conflict=20");
        user.press("Enter Esc");
        user.tick(1);
        user.tick(2);
        assert_screen!(format!("charts_{name}"), user);
        user.press("Tab");
        assert_screen!(format!("metrics_{name}"), user);
    }
}

#[test]
fn the_trace_marks_recovered_instances() {
    let lines = ["hold kind=PreAcceptReply", "put x 1 @R0", "settle", "crash R0", "sleep 10s"];
    let user = User::with(ScriptedCluster::after(&lines), LARGE);
    let text = user.text();
    assert_eq!(text.matches("recovered, executes").count(), 1, "{text}");
}

#[test]
fn the_store_screen_marks_differences() {
    for (size, name) in SIZES {
        let lines = ["put x 1", "put ключ 漢字", "settle", "hold to=R3", "put x 2", "settle"];
        let mut user = User::with(ScriptedCluster::after(&lines), size);
        user.press("5 j");
        assert!(user.text().contains("stores differ"));
        assert_screen!(format!("store_{name}"), user);
    }
}

#[test]
fn palette_output_and_a_rejected_command() {
    for (size, name) in SIZES {
        let mut user = User::held(size);
        user.press("?");
        user.type_in("deliver");
        assert_screen!(format!("palette_{name}"), user);
        user.press("Esc i");
        user.type_in("status");
        user.press("Enter");
        assert_screen!(format!("output_{name}"), user);
        user.press("Esc");
        user.type_in("put x 1 R3");
        user.press("Enter");
        assert_screen!(format!("refused_{name}"), user);
    }
}

#[test]
fn faults_screen_without_faults() {
    for (size, name) in SIZES {
        let mut user = User::new(size);
        user.press("7");
        assert_screen!(format!("faults_none_{name}"), user);
    }
}

#[test]
fn faults_of_links_and_replicas() {
    for (size, name) in SIZES {
        let mut user = User::with(faults::faulty_cluster(5), size);
        user.press("7 Down");
        assert_screen!(format!("faults_{name}"), user);
        user.press("Left");
        assert_screen!(format!("faults_replica_{name}"), user);
    }
    for (size, name) in SIZES {
        let mut user = User::with(faults::faulty_cluster(9), size);
        user.press("7 Right");
        assert_screen!(format!("faults_nine_{name}"), user);
    }
}

#[test]
fn faults_without_unicode_and_without_colour() {
    for (size, name) in SIZES {
        let mut user = User::with(faults::faulty_cluster(9), size);
        user.press("7 Right");
        user.app.settings_mut().ascii = true;
        assert!(user.text().is_ascii());
        assert_screen!(format!("faults_ascii_{name}"), user);
        let mut user = User::with(faults::faulty_cluster(5), size);
        user.press("7");
        user.app.settings_mut().theme = Theme::Mono;
        assert_screen!(format!("faults_mono_{name}"), user);
    }
}

#[test]
fn faults_of_a_replica_that_failed() {
    for (size, name) in SIZES {
        let mut user = User::held(size);
        faults::report_panic(&mut user, 3);
        assert_screen!(format!("failed_overview_{name}"), user);
        user.press("7 j j j l l");
        assert_screen!(format!("failed_faults_{name}"), user);
    }
}

#[test]
fn time_travel_and_a_branch() {
    for (size, name) in SIZES {
        let mut user = User::conflict(size);
        user.press("[ ' [ p p p");
        assert_screen!(format!("past_{name}"), user);
        user.press("b");
        user.press("i");
        user.type_in("put x 7 @R3");
        user.press("Enter Esc");
        assert_screen!(format!("branch_{name}"), user);
    }
}

#[test]
fn a_lesson_with_a_question() {
    for (size, name) in SIZES {
        let mut user = lessons::open(None, size);
        assert_screen!(format!("lessons_{name}"), user);
        user.press("j Enter");
        assert_screen!(format!("lesson_asks_{name}"), user);
        user.press("a");
        assert_screen!(format!("lesson_wrong_{name}"), user);
        user.press("n c");
        assert_screen!(format!("lesson_right_{name}"), user);
        user.press("n p p");
        assert_screen!(format!("lesson_back_{name}"), user);
        user.press("n n a n c n n n");
        assert_screen!(format!("lesson_end_{name}"), user);
    }
    let mut user = lessons::open(Some(1), SMALL);
    user.press("b");
    user.app.settings_mut().ascii = true;
    user.app.settings_mut().theme = Theme::Light;
    assert_screen!("lesson_ascii_light_80x24", user);
}
