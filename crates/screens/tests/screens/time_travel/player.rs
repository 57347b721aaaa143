//! One player: its controls mean the same in every kind of run, and looking changes no history.

use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_screens::FrontEnd;
use epaxos_screens::RunKind;
use epaxos_screens::action::Action;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::Mode;
use epaxos_screens::chrome::offers;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::screens::key_bindings;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use fastrand::Rng;

use crate::commands::every_row::{person, somewhere};
use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::scaled;

const LOAD: &str = "load 3/s conflict=80";

/// The lines that lead to each kind of run. The third becomes a recording.
const MODES: [&[&str]; 8] = [
    &["slow", LOAD],
    &["put x 1", "pause", "put x 2 @R4", "step 3"],
    &["slow", LOAD],
    &["slow", "put x 1", "branch", "crash R0", LOAD],
    &["learn 3", "next", "next", "next", "next", "screen overview"],
    &["learn slow-path", "step", "step", "step"],
    &["learn slow-path", "hint", "hint", "hint", "solution", "step 3"],
    &["demo"],
];

fn in_mode(mode: usize, size: (u16, u16)) -> Viewer {
    let mut viewer = Viewer::new(5, size, MODES[mode]);
    viewer.watch(2);
    if mode == 2 {
        viewer.user.open_recording();
        viewer.end_cluster();
    }
    viewer
}

fn history(viewer: &Viewer) -> Vec<Vec<ReplayStep>> {
    let tree = viewer.user.app.context().timeline.run_tree();
    tree.iter().map(|(id, _)| tree.steps(id, 0).cloned().collect()).collect()
}

fn position(viewer: &Viewer) -> (BranchId, u64) {
    viewer.user.app.context().timeline.position()
}

fn is_player(row: &str) -> bool {
    row.contains(" back ") && row.contains('●') && row.ends_with(" now")
}

/// Returns the row of the player, and the column of each control's word in it.
fn places(viewer: &Viewer) -> (u16, [u16; 6]) {
    let text = viewer.user.text().replace(" pause", " play ");
    let (y, row) = (0..).zip(text.lines()).find(|(_, row)| is_player(row)).expect(&text);
    let column = |word| row[..row.find(word).expect(row)].chars().count().try_into().unwrap();
    (y, ["back", "play", "step", "<", ">", "now"].map(column))
}

fn click(viewer: &mut Viewer, control: usize) {
    let (y, columns) = places(viewer);
    viewer.click(columns[control], y);
}

#[test]
#[ignore = "long"]
fn long_no_control_moves_or_changes_history() {
    for (mode, seed) in
        (0..MODES.len()).flat_map(|mode| (0..scaled(10)).map(move |seed| (mode, seed)))
    {
        let mut random = Rng::with_seed(seed * 100 + mode as u64);
        let size = [LARGE, SMALL, (60, 16)][random.usize(..3)];
        let fixed = places(&Viewer::new(5, size, &[]));
        let mut viewer = in_mode(mode, size);
        let mut looked = 0;
        for round in 0..40 {
            let before = history(&viewer);
            let cx = viewer.user.app.context();
            let is_looking = cx.has_next_step();
            // From a lesson, "now" leads to another run.
            let controls = if cx.kind == RunKind::Course { 5 } else { 6 };
            let control = if round % 8 < 2 { 0 } else { random.usize(..controls) };
            let may_type = !cx.is_in_demo() && is_looking && viewer.user.app.mode() == Mode::Prompt;
            match random.u8(..3) {
                0 => viewer.press([",", "Space", ".", "<", ">", "$"][control]),
                1 if may_type && control == 1 => {
                    viewer.enter(random.choice(["play", "pause", "run"]).unwrap());
                }
                _ => click(&mut viewer, control),
            }
            let case = format!("mode {mode}, seed {seed}, round {round}\n{}", viewer.user.text());
            assert!(!is_looking || history(&viewer) == before, "{case}");
            assert_eq!(places(&viewer), fixed, "{case}");
            (0..random.u8(..7)).for_each(|_| viewer.glance());
            let after = history(&viewer);
            assert_eq!(after.len(), before.len(), "{case}");
            assert!(after.iter().zip(&before).all(|(now, then)| now.starts_with(then)), "{case}");
            looked += u32::from(is_looking);
        }
        assert!(looked > 3, "mode {mode}, seed {seed}\n{}", viewer.user.text());
        assert_eq!(viewer.user.app.context().is_in_demo(), mode == 7);
    }
}

#[test]
#[ignore = "long"]
fn long_back_step_play_and_pause_mean_the_same_everywhere() {
    for mode in 0..MODES.len() {
        let mut viewer = in_mode(mode, LARGE);
        let (branch, end) = position(&viewer);
        for (control, behind) in [(0, 1), (0, 2), (0, 3), (2, 2)] {
            click(&mut viewer, control);
            assert_eq!(position(&viewer), (branch, end - behind), "{}", viewer.user.text());
        }
        click(&mut viewer, 1);
        (0..5).for_each(|_| viewer.glance());
        click(&mut viewer, 1);
        viewer.watch(3);
        assert_eq!(position(&viewer), (branch, end - 1), "{}", viewer.user.text());
    }
}

#[test]
fn a_recording_plays_to_its_end_and_stops() {
    let mut viewer = in_mode(2, LARGE);
    let before = history(&viewer);
    viewer.press(", , , Space");
    viewer.watch(3);
    viewer.press("Space");
    viewer.enter("run");
    viewer.watch_for("this is the end of the recording", 0);
    assert!(viewer.user.app.context().timeline.is_at_end() && history(&viewer) == before);
}

#[test]
fn a_branch_recovers_from_the_crash_of_its_leader() {
    let mut viewer = Viewer::new(5, LARGE, &["put x 1", "goto #1", "crash R0", "run"]);
    viewer.watch_for("The others wait for a timeout", 0);
    viewer.watch_for("→ slow", 0);
    viewer.watch_for("put x 1 was executed, after a recovery", 5);
    viewer.watch_for("began a recovery", 0);

    let mut viewer = Viewer::new(5, LARGE, &["put x 1", "goto #1", "slow", "crash R0"]);
    viewer.watch_for("BRANCH alt1 after #2  ▶ SLOW 400ms", 0);
    viewer.watch_for("R0 went down before it could commit.", 0);
    viewer.watch_for("The others wait for a timeout", 4);
    viewer.press("Space");
    let paused = position(&viewer);
    viewer.watch(30);
    assert_eq!(position(&viewer), paused);
    viewer.press("Space");
    viewer.watch_for("began a recovery", 24);
    assert!(!viewer.user.text().contains("committed it"), "messages take their time");
    viewer.watch_for("4 replicas executed it.", 4);
    // The steps of the branch replay as any others.
    let cx = viewer.user.app.context();
    let replayed = cx.timeline.run_tree().expected(paused.0).unwrap();
    assert!(
        replayed.iter().map(|expected| &expected.step).eq(cx
            .view()
            .log
            .iter()
            .map(|entry| &entry.step))
    );
    click(&mut viewer, 5);
    viewer.watch_for("▶ RUN  9 steps", 0);
    viewer.watch_for("switch alt1 returns to the branch", 0);
}

#[test]
fn a_branch_keeps_its_load_while_the_user_looks_back() {
    let mut viewer = in_mode(3, LARGE);
    let (_, end) = position(&viewer);
    viewer.press(", , Space");
    viewer.watch(5);
    assert!(viewer.user.view().load.is_some() && position(&viewer).1 > end + 50);
}

#[test]
fn a_branch_stands_still_after_a_pause_or_a_chosen_delivery() {
    for lines in [["pause", "crash R0"], ["branch", "step"], ["slow", "deliver R0-1"]] {
        let mut viewer = Viewer::new(5, LARGE, &[["put x 1", "goto #1"], lines].concat());
        viewer.watch(8);
        viewer.watch_for("BRANCH alt1 after #2  ‖ PAUSED", 0);
        viewer.enter("step all");
        assert!(viewer.user.view().in_flight.is_empty(), "{lines:?}");
    }
}

#[test]
fn a_branch_of_a_script_waits_for_sleep() {
    let mut viewer = Viewer::new(5, LARGE, &["put x 1", "goto #1"]);
    viewer.user.app.settings_mut().front_end = FrontEnd::Film;
    viewer.enter("crash R0");
    viewer.watch(10);
    assert_eq!(viewer.user.view().recovered, 0);
    viewer.enter("sleep 10s");
    assert_eq!(viewer.user.view().recovered, 1);
}

#[test]
fn scaled_a_pause_changes_no_subject_box_or_label() {
    for seed in 0..scaled(40_u64) {
        let lines = [if seed % 4 < 2 { "run" } else { "branch" }, "slow", LOAD];
        let mut viewer = Viewer::new(5, if seed % 3 == 2 { SMALL } else { LARGE }, &lines);
        if seed % 2 == 0 {
            viewer.press("V");
        }
        (0..Rng::with_seed(seed).u32(10..90)).for_each(|_| viewer.glance());
        let picture = |viewer: &Viewer| {
            let panes = [PaneId::Cluster, PaneId::Logs, PaneId::Graph, PaneId::Detail];
            let rows = panes.into_iter().filter_map(|pane| viewer.user.rows_of(pane)).flatten();
            rows.chain(viewer.sentences()).collect::<Vec<_>>().join("\n")
        };
        let running = picture(&viewer);
        viewer.press("Space");
        viewer.watch(15);
        assert!(!viewer.user.app.is_moving());
        let paused = picture(&viewer);
        assert!(paused == running, "seed {seed}\n{running}\n{paused}");
        viewer.press("Space");
        assert!(picture(&viewer) == running, "seed {seed}: it goes on where it was");
    }
}

#[test]
fn a_step_pauses_a_running_cluster_and_brings_the_detail() {
    let mut viewer = Viewer::new(5, LARGE, &["slow", "put x 1", "play"]);
    viewer.press("Enter");
    viewer.watch_for("▶ SLOW 400ms  1 step ", 0);
    click(&mut viewer, 2);
    viewer.watch(2);
    viewer.watch_for("‖ PAUSED  2 steps", 0);
    assert!(viewer.user.rows_of(PaneId::Messages).is_some());
}

#[test]
fn scaled_at_most_eight_hints_stand_beside_the_player() {
    for seed in 0..scaled(200) {
        let (mut user, way) = somewhere(seed);
        user.resize(200, 60);
        let layout = user.app.layout();
        let mut hints = offers(&user.app);
        hints.retain(|offer| [layout.prompt.y, layout.hints.y].contains(&offer.area.y));
        // This is the text of the empty prompt.
        hints.retain(|offer| {
            let is_in_text = offer.area.y == layout.prompt.y && offer.area.x < 50;
            !is_in_text && !offer.is(Action::Screen(ScreenAction::OpenPrompt))
        });
        assert!(hints.len() <= 8, "{way}\n{}", user.text());
    }
}

#[test]
fn play_stops_at_the_page_of_a_lesson() {
    let mut viewer =
        Viewer::new(5, LARGE, &["learn 3", "next", "next", "next", "next", "back", "back"]);
    let page = position(&viewer);
    assert!(viewer.user.app.context().has_next_step());
    for line in ["screen overview", "back"] {
        viewer.enter(line);
        click(&mut viewer, 1);
        viewer.watch(3);
        assert_eq!(position(&viewer), page);
    }
}

#[test]
fn space_plays_right_after_the_key_that_goes_back() {
    let mut user = person(ScriptedCluster::conflict());
    user.app.set_mode(Mode::Normal);
    user.press("p p Space");
    assert!(user.app.context().playback.is_on(), "{}", user.text());
}

#[test]
fn a_key_file_of_a_release_may_use_the_comma() {
    assert!(key_bindings().with_file("normal Comma step").is_ok());
}

#[test]
fn keys_hold_release_pause_and_run() {
    let mut user = User::held(LARGE);
    user.press("r");
    assert!(user.cluster.view().conditions.holds.is_empty());
    user.press("h");
    assert_eq!(user.cluster.view().conditions.holds.len(), 1);
    user.press("r Space");
    assert!(!user.cluster.view().conditions.paused);
    assert!(user.text().contains("RUN"));
    user.press("Space");
    assert!(user.text().contains("PAUSED"));
    user.press("n");
    assert!(user.text().contains("! no message is held"), "{}", user.text());
}

#[test]
fn the_keys_of_the_player_work_on_every_screen() {
    for place in [
        "overview",
        "dependencies",
        "space-time",
        "graph",
        "metrics",
        "store",
        "debug",
        "faults",
        "checks",
    ] {
        let mut viewer = Viewer::new(5, SMALL, &["put x 1", place]);
        viewer.press(", , , .");
        assert_eq!(viewer.user.view().log.len(), 7, "{place}");
        viewer.press("$ < Space");
        let conditions = &viewer.user.view().conditions;
        assert!(conditions.paused && !conditions.slow.is_off(), "{place}");
    }
}
