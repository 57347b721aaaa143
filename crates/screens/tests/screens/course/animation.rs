//! The step of a lesson plays on the cluster, with the controls of the player.

use epaxos_core::lesson::BUILT_IN;
use epaxos_screens::FrontEnd;
use epaxos_screens::picture;
use serde_json::{Value, json};

use crate::course::lessons;
use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::sample;

fn page(viewer: &Viewer) -> usize {
    viewer.user.app.context().lesson().unwrap().page
}

fn steps(viewer: &Viewer) -> u64 {
    viewer.user.view().log.len()
}

fn is_playing(viewer: &Viewer) -> bool {
    viewer.user.app.context().playback.is_on()
}

/// Starts the second step of lesson 3, which delivers four PreAccepts after two steps.
fn begin(size: (u16, u16)) -> Viewer {
    let mut viewer = Viewer::new(5, size, &["learn 3"]);
    viewer.press("a n");
    assert_eq!((page(&viewer), steps(&viewer), is_playing(&viewer)), (1, 2, true));
    viewer
}

fn shapes(viewer: &Viewer, role: &str) -> Vec<Value> {
    let all = json!(picture::with_shapes(&viewer.user.app).1);
    let all = all.as_array().unwrap().iter().map(|styled| styled[1].clone());
    all.filter(|shape| shape["role"] == role).collect()
}

#[test]
fn scaled_every_step_plays_on_the_cluster_for_at_most_five_seconds() {
    for index in sample(0..BUILT_IN.len()) {
        let mut viewer = Viewer::new(5, SMALL, &[&format!("learn {}", index + 1)]);
        let mut without_clock = lessons::open(Some(index), SMALL);
        let mut before = 0;
        for _ in 0..without_clock.app.context().lesson().unwrap().lesson.steps.len() {
            let result = without_clock.view().log.len();
            assert_eq!((steps(&viewer), is_playing(&viewer)), (before, result > before));
            assert!(result == before || viewer.user.text().contains("┌ Cluster"));
            viewer.watch(1);
            assert!(result <= before + 1 || is_playing(&viewer), "{}", viewer.user.text());
            viewer.watch(4);
            viewer.glance();
            assert_eq!((steps(&viewer), viewer.user.app.is_moving()), (result, false));
            before = result;
            viewer.press("a n");
            without_clock.press("a n");
        }
    }
}

#[test]
fn a_step_pauses_goes_on_step_by_step_and_plays_again_without_a_branch() {
    let mut viewer = begin(LARGE);
    viewer.watch(1);
    viewer.press("Space");
    let paused = viewer.user.text();
    viewer.watch(3);
    assert_eq!(viewer.user.text(), paused);
    for (key, count) in [("n", 3), ("n", 4), ("p", 3)] {
        viewer.press(key);
        assert_eq!((page(&viewer), steps(&viewer)), (1, count));
    }
    viewer.press("Space");
    viewer.watch(3);
    let result = viewer.user.text();
    assert_eq!(steps(&viewer), 6);
    viewer.press("Space");
    assert_eq!(steps(&viewer), 2);
    viewer.watch(4);
    assert_eq!(viewer.user.text(), result);
    assert_eq!(viewer.user.app.context().timeline.run_tree().iter().count(), 2);
}

#[test]
fn enter_only_finishes_a_step_and_a_command_acts_on_its_result() {
    let mut viewer = begin(SMALL);
    viewer.user.app.settings_mut().front_end = FrontEnd::Terminal;
    viewer.press("Enter");
    assert_eq!((page(&viewer), steps(&viewer), is_playing(&viewer)), (1, 6, false));
    viewer.press("Enter");
    assert_eq!((page(&viewer), is_playing(&viewer)), (2, true));
    viewer.enter("crash R3");
    assert_eq!(steps(&viewer), 11);
}

#[test]
fn reduced_motion_shows_the_result_at_once() {
    let mut viewer = Viewer::new(5, LARGE, &[]);
    viewer.user.app.settings_mut().reduces_motion = true;
    viewer.enter("learn 3");
    assert_eq!((steps(&viewer), viewer.user.app.is_moving()), (2, false));
}

#[test]
fn a_message_travels_towards_its_receiver_before_it_is_delivered() {
    let mut viewer = begin(LARGE);
    let mut heights = Vec::new();
    // R0 stands at the top, and R2 at the bottom.
    while let Some(letter) =
        shapes(&viewer, "letter inverse").iter().find(|own| own["key"] == "R0-1")
    {
        heights.push(letter["at"][1].as_f64().unwrap());
        viewer.glance();
    }
    heights.dedup();
    assert!(heights.len() >= 6 && heights.is_sorted(), "{heights:?}");
    assert_eq!(steps(&viewer), 6);
}

#[test]
fn shapes_take_the_place_of_the_dots_and_the_arrows_in_the_cells() {
    let mut viewer = begin(LARGE);
    viewer.press("n");
    viewer.watch(5);
    let count = |role| shapes(&viewer, role).len();
    assert_eq!(["box", "link", "disc", "name", "edge", "head"].map(count), [5, 20, 4, 2, 2, 2]);
    let is_line = |sign| matches!(sign, '\u{2801}'..='\u{28ff}' | '╭' | '╰' | '╮' | '╯');
    assert!(!picture::text(&picture::with_shapes(&viewer.user.app).0).contains(is_line));
    assert!(viewer.user.text().contains(is_line));
}

#[test]
fn the_words_of_the_player_start_no_branch() {
    let mut viewer = begin(LARGE);
    for (line, plays) in [("pause", false), ("play", true), ("stop", false)] {
        viewer.enter(line);
        assert_eq!(is_playing(&viewer), plays, "{line}");
        assert!(viewer.user.app.context().is_in_lesson(), "{line}");
    }
}
