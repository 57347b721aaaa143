//! An output or a preview that is longer than its place can still be read whole.

use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::widgets::overlay::Overlay;
use ratatui::layout::Rect;

use crate::SIZES;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

/// Replaces each run of whitespace by one space.
fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn scaled_the_output_of_a_command_can_be_read_completely() {
    for (size, _) in SIZES {
        for command in sample(["order", "help why", "status", "status R0.0", "help all"]) {
            let mut user =
                User::with(ScriptedCluster::after(&["burst 60 conflict=50", "settle"]), size);
            user.press(":");
            user.type_in(command);
            user.press("Enter");
            let Some(Overlay::Output(output)) = user.app.window().cloned() else {
                panic!("{command}")
            };
            let (_, top) = user.find(&format!("┌ {command} ")).unwrap();
            let area = inner(Rect::new(0, top, size.0, size.1 - 3 - top));
            let mut seen = Vec::new();
            for _ in output.shown() {
                let buffer = user.buffer();
                let row = |y| (area.left()..area.right()).map(move |x| (x, y));
                let rows = (area.top()..area.bottom())
                    .map(|y| row(y).map(|at| buffer[at].symbol()).collect::<String>());
                seen.extend(rows.map(|row| row.trim_end().to_owned()));
                user.press("Down");
            }
            for line in output.shown() {
                assert!(
                    seen.contains(&line.trim_end().to_owned()),
                    "{command} at {size:?}: {line}"
                );
            }
            let same = |lines: &[String]| lines.concat().replace(' ', "");
            assert_eq!(same(output.shown()), same(&output.lines), "{command} at {size:?}");
        }
    }
}

#[test]
fn the_preview_is_shown_completely() {
    for (size, _) in SIZES {
        let mut user = User::held(size);
        while user.focused() != PaneId::Messages {
            user.press("Tab");
        }
        // With the second reply, the leader starts the Accept phase.
        user.press("n");
        let next = user.app.context().selection.input.expect("a message is selected");
        let line = user.app.context().requests().preview().of(next).expect("a preview")[0].clone();
        let expected = words(&format!("if {next} is delivered: {line}"));
        assert!(expected.len() > 80, "{expected}");
        assert!(words(&user.text()).contains(&expected), "{expected}\n{}", user.text());
    }
}
