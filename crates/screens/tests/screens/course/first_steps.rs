//! A newcomer's way from the README to a recovery.

use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::viewer::Viewer;

#[test]
fn each_line_of_the_readme_shows_its_bold_words() {
    let rows = include_str!("../../../../../README.md").lines();
    let rows: Vec<_> = rows.filter_map(|row| row.strip_prefix("| `")?.split_once("` | ")).collect();
    assert_eq!(rows.len(), 8);
    for size in [SMALL, LARGE] {
        let mut viewer = Viewer::new(5, size, &[]);
        for (line, promise) in &rows {
            viewer.enter(line);
            viewer.watch(4);
            viewer.watch_for(promise.split("**").nth(1).unwrap(), 0);
        }
    }
}

#[test]
fn slow_motion_leads_through_both_paths_to_a_recovery_in_a_branch() {
    for size in [SMALL, LARGE] {
        let mut viewer = Viewer::new(5, size, &[]);
        for (line, expected) in [
            ("slow", "SLOW"),
            ("put x 1", "fast path"),
            ("put x 2 @R1", "R1.0"),
            ("burst 2 conflict=100", "slow path"),
            ("why R0.1", "take the slow path"),
            ("goto #2", "BACK"),
            ("crash R0", "recovers"),
        ] {
            viewer.enter(line);
            viewer.watch(3);
            viewer.watch_for(expected, 0);
        }
    }
}

#[test]
fn the_recipe_for_a_projector_leads_to_a_branch() {
    let page = include_str!("../../../../../docs/teach/course.md");
    let (_, section) = page.split_once("## Use a projector").unwrap();
    let recipe = section.split("\n\n").find(|paragraph| paragraph.starts_with("1. ")).unwrap();
    for size in [SMALL, LARGE] {
        let mut viewer = Viewer::new(5, size, &[]);
        for input in recipe.split('`').skip(1).step_by(2) {
            if input.len() == 1 || input == "Esc" {
                viewer.press(input);
            } else {
                viewer.enter(input);
            }
            viewer.watch(1);
            assert_eq!(viewer.user.app.prompt().text(), "", "after {input}");
        }
        for text in ["leave stage", "alt1", "R2 pre-accepts R0.0"] {
            viewer.watch_for(text, 0);
        }
    }
}

#[test]
fn a_pause_without_messages_leads_to_the_next_timer() {
    for size in [LARGE, SMALL] {
        let mut viewer = Viewer::new(5, size, &["pause", "step"]);
        viewer.watch_for("no message is held; propose a command", 0);
        for line in ["put z 1", "crash R0", "step all"] {
            viewer.enter(line);
        }
        viewer.watch_for("if R1's timer fires", 1);
        for line in ["step", "step all", "why R0.0"] {
            viewer.enter(line);
        }
        viewer.watch_for("decided by recovery?", 0);
        assert!(!viewer.user.text().contains("wake R"));
    }
}

#[test]
fn the_prompt_previews_its_step_whichever_pane_was_chosen() {
    let mut viewer = Viewer::new(5, SMALL, &["trace", "pause", "put z 1", "step"]);
    viewer.watch_for("if R0-1 is delivered", 1);
}

#[test]
fn answers_stay_with_their_own_run() {
    let mut viewer = Viewer::new(5, LARGE, &["put x 1"]);
    for line in ["goto #0", "crash R0", "put y 2 @R3", "status"] {
        viewer.enter(line);
        viewer.watch(1);
        assert!(!viewer.user.text().contains("put x 1 = ok"), "{}", viewer.user.text());
    }
}

#[test]
fn in_slow_motion_why_names_its_clock() {
    let mut viewer = Viewer::new(5, LARGE, &["slow", "put x 1", "crash R0"]);
    viewer.watch(30);
    viewer.enter("why R0.0");
    viewer.watch_for("s on its own clock", 0);
}

#[test]
fn a_near_guess_leads_on() {
    for (line, expected) in [
        ("back #5", "goto #5"),
        ("slow path", "slow path: "),
        ("put x", "for example: put x 1"),
        ("hand in wins.txt", "hand in takes no arguments"),
        ("@R2 # a note", "proposals go to R2"),
        ("dependency graph", "[3 Graph]"),
    ] {
        Viewer::new(5, LARGE, &[line]).watch_for(expected, 0);
    }
    Viewer::new(5, LARGE, &["graph", "message counters"]).watch_for(" Messages ", 0);
    Viewer::new(5, LARGE, &["learn slow-path", "help"]).watch_for("hand in", 0);
}

#[test]
fn an_open_answer_keeps_its_question_under_a_load() {
    for (screen, question) in
        [("overview", "why R0.0"), ("overview", "why"), ("space-time", "why R0.0")]
    {
        let mut viewer =
            Viewer::new(5, LARGE, &["slow", "put y 1", "load 3/s conflict=80", screen]);
        viewer.watch(2);
        viewer.enter(question);
        viewer.watch(10);
        viewer.watch_for("Why did R0.0 (put y 1) take", 0);
    }
}

#[test]
fn a_log_that_has_scrolled_past_another_says_so() {
    let mut viewer = Viewer::new(5, SMALL, &["put x 1", "crash R4", "put x 2"]);
    assert!(!viewer.user.text().contains("at R0 ↑"));
    for line in ["put x 3", "put x 4", "put x 5", "put x 6"] {
        viewer.enter(line);
    }
    viewer.watch_for("at R0 ↑", 0);
    assert!(!viewer.user.text().contains("DOWN ↑"));
}

#[test]
fn the_hints_lead_to_a_second_leader_a_conflict_and_a_recovery() {
    Viewer::new(5, SMALL, &[]).watch_for("put x 2 @R1", 0);
    Viewer::new(5, SMALL, &["help"]).watch_for("put x 2 @R1", 0);
    let mut viewer = Viewer::new(5, SMALL, &[]);
    for hint in [
        "as put x 1",
        "try put x 2 @R1",
        "first pause",
        "as put x 1",
        "add put x 3 @R1",
        "type run",
        "time, first pause",
        "as put x 1",
        "type crash R0",
        "type run",
    ] {
        viewer.watch_for(hint, 0);
        let (column, row) = viewer.user.find(hint).unwrap();
        viewer.click(column + u16::try_from(hint.len()).unwrap() - 1, row);
        // The prompt names the click until the next input.
        viewer.press("Backspace");
    }
    viewer.watch_for("help timeout", 0);
    viewer.watch_for("after a recovery", 7);
    viewer.watch_for("type a command", 0);
}
