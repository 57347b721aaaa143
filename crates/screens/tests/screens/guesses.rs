//! What a newcomer types and clicks without having read the manual.

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::FrontEnd;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;

use crate::viewer::Viewer;
use crate::{LARGE, SMALL};

fn after(lines: &[&str]) -> Viewer {
    Viewer::new(5, SMALL, lines)
}

#[test]
fn the_hints_lead_to_a_second_leader_a_conflict_and_a_recovery() {
    after(&[]).watch_for("put x 2 @R1", 0);
    after(&["help"]).watch_for("put x 2 @R1", 0);
    let mut viewer = after(&[]);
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

#[test]
fn a_refused_guess_is_an_error_with_the_corrected_line() {
    for (guess, line) in [
        ("x=1", "put x 1"),
        ("R2 put b 2", "put b 2 @R2"),
        ("at R0", "@R0"),
        ("back #3", "goto #3"),
    ] {
        let viewer = after(&[guess]);
        assert!(viewer.user.app.prompt().error().expect(guess).message.contains(line), "{guess}");
        assert!(viewer.user.view().log.is_empty());
    }
}

#[test]
#[ignore = "long"]
fn long_back_counts_steps_pages_and_moves() {
    for start in [
        &["put x 1"][..],
        &["learn 3", "next", "next", "next"],
        &["learn slow-path", "step", "step", "step"],
    ] {
        let place = |lines: &[&str]| after(&[start, lines].concat()).user.view().log.len();
        assert_eq!(place(&["back 2"]), place(&["back", "back"]));
        assert_eq!(place(&["back 4000000000"]), place(&["back"; 10]));
        assert!(place(&["back 3"]) < place(&[]));
    }
    assert!(!after(&["help back"]).user.text().contains("one level"));
}

#[test]
fn every_command_has_the_same_comments() {
    assert_eq!(after(&["theme light # x"]).user.app.context().theme(), Theme::Light);
    for line in [
        "graph",
        "goto #3",
        "why #3",
        "back 2",
        "filter to=R2",
        "observer R2",
        "@R2",
        "stage",
        "bookmark 'a # b'",
    ] {
        let plain = after(&["put x 1", line]);
        assert_eq!(plain.user.app.prompt().error(), None);
        for comment in ["# it's a note", "#note"] {
            assert_eq!(
                after(&["put x 1", &format!("{line} {comment}")]).user.text(),
                plain.user.text()
            );
        }
    }
}

#[test]
fn filter_break_and_hold_know_a_link() {
    let viewer = Viewer::new(5, LARGE, &["put x 1", "filter from=R0 to=R2"]);
    let mut rows = viewer.user.rows_of(PaneId::Trace).unwrap();
    rows.retain(|row| !row.trim().is_empty());
    assert_eq!(rows.len(), 4, "{rows:?}");
    assert!(rows.iter().all(|row| row.contains("R0 → R2") || row.contains("R2 ← R0")), "{rows:?}");
    after(&["break from=R2 to=R0", "put x 1"]).watch_for("break from=R2 to=R0 at #4", 0);
    assert_eq!(after(&["hold from:R0 to:R2", "put x 1"]).user.view().in_flight.len(), 1);
}

#[test]
fn a_click_chooses_the_leader_and_leaves_the_keys_at_the_prompt() {
    for (size, place) in [(SMALL, "at R1"), (LARGE, "at R1"), (LARGE, "R1  │")] {
        let mut viewer = Viewer::new(5, size, &["put x 1"]);
        viewer.user.app.settings_mut().front_end = FrontEnd::Terminal;
        viewer.watch(3);
        let (column, row) = viewer.user.find(place).unwrap();
        viewer.click(column, row);
        viewer.watch_for("R1>   proposals go to R1", 0);
        viewer.watch_for("R1: write  read  conflict  crash", 0);
        for key in "c r a s h Space R 3 Enter".split(' ') {
            viewer.press(key);
            viewer.watch(2);
        }
        let view = viewer.user.view();
        assert!(view.ids().all(|id| view.replica(id).up == (id != ReplicaId(3))));
        viewer.enter("put y 2");
        viewer.watch_for("R1.0 X", 1);
    }
}

#[test]
fn no_click_into_a_pane_takes_the_keys() {
    for screen in ["overview", "space-time", "graph", "metrics", "store", "faults", "checks"] {
        let mut viewer = after(&["put x 1", "pause", "put x 2", screen]);
        for (column, row) in [(20, 4), (50, 10), (10, 17), (70, 17), (79, 0), (79, 20)] {
            viewer.click(column, row);
            assert_eq!(viewer.user.app.mode(), Mode::Prompt, "{screen} at {column}, {row}");
        }
    }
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
        let mut viewer = after(&["put x 1", place]);
        viewer.press(", , , .");
        assert_eq!(viewer.user.view().log.len(), 7, "{place}");
        viewer.press("$ < Space");
        let conditions = &viewer.user.view().conditions;
        assert!(conditions.paused && !conditions.slow.is_off(), "{place}");
    }
}

#[test]
fn a_question_makes_its_instance_the_subject() {
    let mut viewer =
        Viewer::new(5, LARGE, &["slow", "put x 1", "put x 2", "load 3/s", "put x 3", "why R0.1"]);
    viewer.watch(10);
    assert_eq!(viewer.user.app.context().selection.instance.unwrap().to_string(), "R0.1");
    viewer.enter("put z 1 @R2");
    viewer.watch_for("Instance R2.", 0);
}

#[test]
fn shortcuts_edit_the_line_on_a_russian_keyboard() {
    let mut viewer = after(&[]);
    viewer.press("g e t Space ф Space x C-ц A-и y");
    assert_eq!(viewer.user.app.prompt().text(), "get yф ");
    viewer.press("C-с");
    assert!(viewer.user.app.prompt().text().is_empty() && viewer.user.effects.is_empty());
}

#[test]
fn a_pasted_line_is_whole_or_refused() {
    let mut viewer = after(&[&format!("put long {} @R2", "v".repeat(5_000))]);
    viewer.watch_for("R2.0 X", 0);
    viewer.watch_for("… = ok", 0);
    assert_eq!(viewer.user.view().replicas[0].store.get("long").unwrap().len(), 5_000);
    let mut viewer = after(&[]);
    viewer.user.send(ScreenEvent::Paste("put long v".to_owned()));
    viewer.enter(&"v".repeat(20_000));
    viewer.watch_for("it has 20010 characters, and the limit is 20000", 0);
    assert!(viewer.user.view().log.is_empty());
}

#[test]
fn a_burst_becomes_the_subject_at_once() {
    after(&["put x 1", "slow", "burst 2 conflict=100"]).watch_for(" put hot 0  ► ", 0);
}
