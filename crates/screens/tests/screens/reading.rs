//! Text that the user reads on the screen and types at the prompt.

use std::time::Duration;

use crate::shell::{go, person};
use epaxos_screens::Hosting;
use epaxos_screens::RunKind;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::widgets::overlay::Overlay;
use ratatui::layout::Rect;

use crate::SIZES;
use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;
use epaxos_testkit::mutations;
use epaxos_testkit::size::sample;

#[test]
fn typing_replaces_a_rejected_command() {
    for leave in ["", "Esc :", ":"] {
        let mut user = User::new((120, 40));
        user.press(":");
        user.type_in("putt x 1");
        user.press("Enter");
        assert!(user.text().contains("unknown command 'putt'"));
        if !leave.is_empty() {
            user.press(leave);
        }
        user.type_in("put x 1");
        assert_eq!(user.app.prompt().text(), "put x 1", "after {leave:?}");
        user.press("Enter");
        assert!(user.text().contains("put x 1 = ok"), "{}", user.text());
        // The history keeps the rejected command.
        user.press("Up Up");
        assert_eq!(user.app.prompt().text(), "putt x 1");
    }
}

#[test]
fn typing_extends_or_replaces_a_draft_and_replaces_a_filter() {
    let mut user = User::conflict((120, 40));
    user.press(":");
    user.type_in("put x");
    user.press("Esc :");
    user.type_in(" 5");
    assert_eq!(user.app.prompt().text(), "put x 5");
    user.press("Esc :");
    user.type_in("get y");
    assert_eq!(user.app.prompt().text(), "get y");
    user.press("Esc 2 /");
    user.type_in("key:x");
    user.press("Enter /");
    user.type_in("path:slow");
    assert!(user.text().contains("Space-time / path:slow"), "{}", user.text());
}

#[test]
fn the_grid_shows_only_instances_that_match_its_filter() {
    for (size, _) in SIZES {
        let writes = ["put x 1", "put y 2", "put x 3 @R4", "put y 4 @R1"];
        let mut user = User::with(ScriptedCluster::after(&writes), size);
        user.press("1");
        while user.focused() != PaneId::Instances {
            user.press("Tab");
        }
        user.press("/");
        user.type_in("key:x");
        user.press("Enter");
        let executed = |user: &User| user.text().matches("XXXXX").count();
        assert_eq!(executed(&user), 2, "{}", user.text());
        assert!(user.text().contains("/ key:x"));
        let selected = |user: &User| user.app.context().selection.instance.map(|id| id.to_string());
        user.press("k k k k");
        assert_eq!(selected(&user).as_deref(), Some("R0.0"));
        user.press("Right");
        assert_eq!(selected(&user).as_deref(), Some("R0.0"));
        user.press("j");
        assert_eq!(selected(&user).as_deref(), Some("R4.0"));
        user.press("Esc");
        assert_eq!(executed(&user), 4, "{}", user.text());
    }
}

/// A reply that adds dependencies to the proposal prevents the fast path.
#[test]
fn only_replies_that_agree_are_marked_ok() {
    let mut user = User::held((120, 40));
    user.press("2 f -");
    let screen = user.text();
    assert!(screen.contains("DIFF R0.0") && !screen.contains("OK R0.0"), "{screen}");
    let agrees = ScriptedCluster::after(&["pause", "put x 1", "deliver kind=PreAccept"]);
    let mut user = User::with(agrees, (120, 40));
    user.press("2 f -");
    let screen = user.text();
    assert!(screen.contains("OK") && !screen.contains("DIFF"), "{screen}");
}

/// Clocks stop while the cluster is paused.
#[test]
fn decisions_while_paused_have_no_latency() {
    let mut user = User::conflict((120, 40));
    assert!(user.text().contains("commit -  exec -"), "{}", user.text());
    user.press("4 Tab f");
    let row = |user: &User, name: &str| {
        let screen = user.text();
        let row = screen.lines().find(|line| line.contains(name)).expect(name).to_owned();
        row.split_whitespace().take(5).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(row(&user, "commit latency"), "│commit latency 3 commands -");
    assert_eq!(row(&user, "answer latency"), "│answer latency 3 commands -");
    assert_eq!(row(&user, "execute latency"), "│execute latency 3 commands -");
    let mut cluster = ScriptedCluster::slow(Duration::from_millis(2));
    cluster.run(&["put x 1", "settle", "pause", "put x 2", "step all", "run", "settle"]);
    let mut user = User::with(cluster, (120, 40));
    user.press("4 Tab f");
    assert_eq!(row(&user, "commit latency"), "│commit latency 2 commands 4.0ms");
    assert_eq!(row(&user, "untimed"), "│untimed 1 commit open in");
}

#[test]
fn the_header_always_shows_the_checks() {
    let faults = ["partition R0 R1 / R2 R3 R4", "loss 10", "dup 20", "delay 20ms", "crash R3"];
    for (size, _) in SIZES {
        let mut cluster = ScriptedCluster::after(&["burst 40 conflict=50", "settle"]);
        cluster.run(&faults);
        cluster.run(&["break path=slow", "hold kind=Commit from=R0 to=R1"]);
        let mut user = User::with(cluster, size);
        let header = |user: &User| user.text().lines().next().expect("a header").to_owned();
        user.tick(1);
        assert!(header(&user).contains("check"), "{}", header(&user));
        let mut cluster = ScriptedCluster::with_rules(&mutations::SINGLE_BALLOT);
        cluster.run(&["put x 1"]);
        user = User::with(cluster, size);
        user.press("[");
        assert!(header(&user).contains("check"), "{}", header(&user));
    }
}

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

#[test]
fn the_header_warns_that_strangers_can_connect() {
    for insecure in [false, true] {
        let mut user = User::new((120, 40));
        user.reopen_as(RunKind::Own(Hosting { insecure, ..Hosting::default() }));
        let text = user.text();
        let header = text.lines().next().expect("a header");
        assert_eq!(header.contains("INSECURE"), insecure, "{header}");
    }
}

#[test]
fn a_doubtful_line_is_refused_with_the_line_that_means_its_text() {
    let mut user = User::new((120, 40));
    user.press(":");
    user.type_in("put x @R2");
    user.press("Enter");
    let text = user.text();
    assert!(text.contains(r#"if you mean this text, write put x "@R2""#), "{text}");
    assert!(user.view().log.is_empty());
    user.type_in("SET\u{a0}y “a b”");
    user.press("Enter");
    assert!(user.text().contains("put y \"a b\" = ok"), "{}", user.text());
}

#[test]
fn quotation_marks_mean_the_same_in_every_command() {
    let mut user = person(ScriptedCluster::new(5));
    for (line, answer) in [
        (r#"put cfg {"port":80}; get cfg"#, r#"get cfg = "{\"port\":80}""#),
        (r#"put "a\tb" "\xff"; list a"#, r#"{"a\tb"="\xff"}"#),
        (r#"put 'my key' 1; break key="my key"; break"#, r#"break key="my key""#),
        (r#"unbreak; until key="my key""#, "running until key=\"my key\""),
    ] {
        go(&mut user, line);
        assert!(user.text().contains(answer), "{line}\n{}", user.text());
    }
    go(&mut user, "cancel");
    user.type_in("get my");
    user.press("Tab Enter");
    assert!(user.text().contains(r#"get "my key" = 1"#), "{}", user.text());
    go(&mut user, r#"trace; filter "put cfg""#);
    let trace = user.rows_of(PaneId::Trace).unwrap();
    let mut lines = trace.iter().filter(|row| !row.trim().is_empty()).peekable();
    assert!(lines.peek().is_some() && lines.all(|row| row.contains("put cfg")), "{trace:#?}");
}
