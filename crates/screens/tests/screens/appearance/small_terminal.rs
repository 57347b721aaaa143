//! What 80x24 must show.

use epaxos_core::lesson::{BUILT_IN, Lesson};
use epaxos_screens::command::ids::PaneId;

use crate::SMALL;
use crate::course::lessons;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::model::context::Severity;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

#[test]
fn each_log_has_four_instances_beside_the_graph_the_trace_and_the_story() {
    let mut viewer = Viewer::new(5, SMALL, &["burst 4", "slow", "burst 15 conflict=100"]);
    viewer.watch(1);
    let rows = |pane| viewer.user.rows_of(pane).unwrap();
    let logs = rows(PaneId::Logs);
    assert_eq!([logs.len(), rows(PaneId::Graph).len(), rows(PaneId::Trace).len()], [5, 5, 4]);
    assert!(logs[1..].iter().all(|row| row.matches('R').count() == 5), "{logs:#?}");
    let points_to_more = |heading: &&str| heading.contains(['↑', '↓']);
    let marked = logs[0].split("at R").filter(points_to_more).count();
    assert_eq!((marked, viewer.sentences().len()), (5, 1), "{}", viewer.user.text());
}

#[test]
fn the_ballots_of_a_challenge_can_be_read() {
    let viewer = Viewer::new(5, SMALL, &["learn decide-twice"]);
    let rows = viewer.user.rows_of(PaneId::Detail).unwrap();
    assert!(rows[1].contains("{R1.0}") && rows[1].contains("b0.R0"), "{rows:#?}");
    assert!(rows[3].starts_with("R2") && rows[3].contains("b1.R1"), "{rows:#?}");
}

#[test]
#[ignore = "long"]
fn long_every_step_of_a_lesson_opens_with_its_text() {
    let letters = |text: &str| text.replace(|sign: char| !sign.is_ascii_alphabetic(), "");
    for (index, source) in BUILT_IN.iter().enumerate() {
        let mut user = lessons::open(Some(index), SMALL);
        for step in Lesson::parse(source.text).unwrap().steps {
            let mut start = letters(&step.narration.concat());
            start.truncate(80);
            let shown = letters(&user.rows_of(PaneId::Lesson).unwrap().concat());
            assert!(shown.contains(&start), "{}", user.text());
            // The name suggests an execution, also when the sender has had none.
            let cluster = user.rows_of(PaneId::Cluster).unwrap_or_default().concat();
            assert!(!cluster.contains("Executed") || shown.contains("Executed"), "{}", user.text());
            user.press(if step.question.is_some() { "a n" } else { "n" });
        }
    }
}

#[test]
fn a_small_terminal_shows_one_pane_and_a_tiny_one_shows_the_minimum_size() {
    let mut user = User::held((60, 16));
    assert!(user.text().contains("Deliverable"));
    user.press("Tab");
    assert!(user.text().contains("Trace"));
    user.resize(59, 16);
    assert!(user.text().contains("59x16 is too small; the monitor needs 60x16"));
}

fn rows(viewer: &Viewer, pane: PaneId) -> Vec<String> {
    let words = |row: &String| {
        let words = row
            .split_whitespace()
            .filter(|word| !word.contains(|sign| ('▁'..='█').contains(&sign)));
        words.collect::<Vec<_>>().join(" ")
    };
    viewer.user.rows_of(pane).unwrap().iter().map(words).collect()
}

#[test]
fn the_counts_of_a_recovery_omit_nothing() {
    let lines = ["put x 1", "pause", "put x 2 @R1", "step", "crash R1", "run"];
    let mut viewer = Viewer::new(5, SMALL, &lines);
    viewer.watch_for("after a recovery", 10);
    let text = viewer.user.text();
    assert!(text.contains("fast 1 slow 0 recovered 1") && text.contains(" 34 sent "), "{text}");
    // A pause leaves the counters only four rows.
    viewer.enter("pause");
    let counters = ["Accept+Reply 4+3", "Commit 8", "Recover+Reply 4+3", "Validate +1 more 12"];
    assert_eq!(rows(&viewer, PaneId::Counters), counters);

    viewer.enter("run");
    viewer.watch(2);
    viewer.enter("put x 3 @R2");
    let counters = rows(&viewer, PaneId::Counters);
    assert!(
        counters[0].starts_with("PreAccept+Reply") && counters[3].starts_with("Recover +1 more")
    );
    viewer.enter("messages");
    assert_eq!(
        rows(&viewer, PaneId::Counters).iter().filter(|row| row.contains(" sent ")).count(),
        9
    );
}

#[test]
fn a_narrow_cell_shows_the_added_dependency() {
    // After a burst, long names leave even less room.
    for (start, added) in [("get y", "+R2.0"), ("burst 60", "+R2.12")] {
        let mut viewer = Viewer::new(5, SMALL, &["put x 1 @R3", "put x 2 @R1", start]);
        viewer.watch(2);
        for line in ["pause", "put x 3", "put x 4 @R2", "step 3"] {
            viewer.enter(line);
        }
        let held = rows(&viewer, PaneId::Messages);
        let ends: Vec<_> = held[1..].iter().map(|row| row.rsplit(' ').next().unwrap()).collect();
        assert_eq!(ends, ["deps", "same", added, "same"], "{}", viewer.user.text());
        let text = viewer.user.text();
        assert!(
            rows(&viewer, PaneId::Trace)[2].ends_with(&format!("adds {}", &added[1..])),
            "{text}"
        );
        assert!(rows(&viewer, PaneId::Logs).concat().contains(added), "{text}");
    }
}

#[test]
fn a_sentence_of_any_length_covers_no_view() {
    let lines = ["put x 1", "put x 2 @R1", "pause", "put x 3", "put x 4 @R2", "step"];
    let mut viewer = Viewer::new(5, SMALL, &lines);
    viewer.watch(1);
    let heights = |viewer: &Viewer| {
        [PaneId::Logs, PaneId::Trace, PaneId::Graph].map(|pane| rows(viewer, pane).len())
    };
    assert_eq!((heights(&viewer), viewer.user.find(" if R0-").unwrap().1), ([5, 4, 5], 20));
    viewer
        .user
        .app
        .call(|monitor| monitor.notify(format!("{}end", "word ".repeat(40)), Severity::Plain));
    viewer.user.send(ScreenEvent::Frame);
    let text = viewer.user.text();
    assert_eq!(heights(&viewer), [5, 4, 4]);
    assert!(text.lines().nth(18).unwrap().starts_with('└') && text.contains("word end"), "{text}");
}
