//! What 80x24 must show.

use epaxos_core::lesson::{BUILT_IN, Lesson};
use epaxos_screens::command::ids::PaneId;

use crate::viewer::Viewer;
use crate::{SMALL, lessons};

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
