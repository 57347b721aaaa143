//! Snapshots of the screens, and tests of keys, clicks and commands.

mod breakpoints;
mod browser;
mod challenges;
mod chapters;
mod charts;
mod checks;
mod claims;
mod clients;
mod commands;
mod confirmation;
mod content;
mod contrast;
mod dashboard;
mod drawn_graph;
mod early_answers;
mod enlarging;
mod excerpt;
mod false_pictures;
mod faults;
mod filter;
mod finding;
mod following;
mod graph;
mod graph_picture;
mod graph_search;
mod graph_selection;
mod growth;
mod guesses;
mod header;
mod help;
mod inferred;
mod interaction;
mod journey;
mod key_lanes;
mod keyboard;
mod leaving;
mod lesson_films;
mod lessons;
mod load;
mod long_commands;
mod members;
mod metrics;
mod offers;
mod outline;
mod overview;
mod picture;
mod plain;
mod plain_rows;
mod player;
mod present;
mod preview;
mod prompt;
mod random_run;
mod reading;
mod restarts;
mod scripted_cluster;
mod shell;
mod sites;
mod sizes;
mod small_terminal;
mod space_time;
mod speed;
mod stage;
mod stepping;
mod story;
mod suggestions;
mod switching;
mod times;
mod trace_times;
mod traced_logs;
mod transactions;
mod transcripts;
mod traps;
mod true_lines;
mod true_story;
mod typing;
mod unknown_names;
mod user;
mod viewer;
mod waiting;
mod why;
mod words;

use std::time::Duration;

use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;
use scripted_cluster::ScriptedCluster;
use user::User;

/// Compares a screen with its snapshot.
macro_rules! assert_screen {
    ($name:expr, $user:expr) => {
        insta::with_settings!({ snapshot_path => "snapshots", prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!($name, $user.picture());
        });
    };
}

use assert_screen;

const LARGE: (u16, u16) = (120, 40);
const SMALL: (u16, u16) = (80, 24);

/// Both sizes and their suffixes in snapshot names.
const SIZES: [((u16, u16), &str); 2] = [(LARGE, "120x40"), (SMALL, "80x24")];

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
        user.press("b l l H");
        assert_screen!(format!("space_time_folded_{name}"), user);
        let mut user =
            space_time::open(ScriptedCluster::after(&["burst 40 conflict=50", "settle"]), size);
        user.press("- - -");
        assert_screen!(format!("space_time_overview_{name}"), user);
        user.app.settings_mut().ascii = true;
        assert_screen!(format!("space_time_overview_ascii_{name}"), user);
        let mut user = space_time::open(space_time::message_outcomes(), size);
        user.app.settings_mut().ascii = true;
        user.app.settings_mut().theme = Theme::Mono;
        assert_screen!(format!("space_time_ascii_mono_{name}"), user);
    }
}

#[test]
fn graph_and_execution() {
    for (size, name) in SIZES {
        let mut user = graph::open(graph::blocked(), size);
        user.press("k");
        assert_screen!(format!("graph_{name}"), user);
        user.press("o o o o b");
        assert_screen!(format!("graph_waiting_{name}"), user);
        let mut user =
            graph::open(ScriptedCluster::after(&["burst 24 keys=3 conflict=30", "settle"]), size);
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
    insta::with_settings!({ snapshot_path => "snapshots", prepend_module_to_snapshot => false, omit_expression => true }, {
        insta::assert_snapshot!("drawn_60x16.svg", drawing);
    });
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
fn the_timeline_marks_recovered_instances() {
    let lines = ["hold kind=PreAcceptReply", "put x 1 @R0", "settle", "crash R0", "sleep 10s"];
    let user = User::with(ScriptedCluster::after(&lines), LARGE);
    let text = user.text();
    let timeline = text.lines().find(|line| line.contains("[p] back")).unwrap();
    assert!(timeline.contains("●R0.0 recovery"), "{text}");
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
