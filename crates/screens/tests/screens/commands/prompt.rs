//! The habits of a shell: editing, output that leaves the keys to the prompt, and answers that stay.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::RunKind;
use epaxos_screens::app::Mode;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::widgets::overlay::Overlay;
use epaxos_screens::{ScreenEvent, UiEffect};

use crate::LARGE;
use crate::SMALL;
use crate::commands::every_row::{go, person, refusal, type_line};
use crate::time_travel::branches::command;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

fn after(way: &str) -> User {
    let mut user = person(ScriptedCluster::new(5));
    go(&mut user, way);
    user
}

#[track_caller]
fn assert_shows(user: &User, text: &str) {
    assert!(user.text().contains(text), "no {text}:\n{}", user.text());
}

fn answers(user: &User) -> Vec<usize> {
    user.app.context().lesson().unwrap().answers.values().copied().collect()
}

#[test]
fn a_line_arrives_after_any_output_at_any_speed() {
    for output in ["help", "status", "why R0.0", "legend"] {
        for gap in [0, 700, 10_000] {
            for (line, answer) in [("put y 2", "put y 2 = ok"), ("get x", "get x = 1")] {
                let mut user = after(&format!("put x 1; {output}"));
                assert!(user.app.window().is_some());
                type_line(&mut user, gap, line);
                assert_shows(&user, answer);
                assert!(user.app.window().is_none() && user.effects.is_empty(), "{output}");
            }
        }
    }
}

#[test]
fn output_scrolls_and_is_copied_while_the_prompt_has_the_focus() {
    let mut user = after("help all");
    user.press("Up");
    assert_eq!(user.app.prompt().text(), "help all");
    assert_shows(&user, " 1-17 of ");
    user.press("PgDn");
    assert_shows(&user, " 18-34 of ");
    user.press("C-c");
    go(&mut user, "copy");
    assert!(matches!(&user.effects[..], [UiEffect::Copy(text)] if text.starts_with("help NAME")));
    user.press("3");
    assert!(user.app.window().is_none() && user.shown() == Screen::Graph);
}

#[test]
fn a_window_above_the_prompt_takes_no_letter_of_a_line() {
    for window in ["status", "put x 1; why R0.0"] {
        for line in ["get x", "graph", "glossary deps", "quit", "logs", "help", "lessons"] {
            for gap in [50, 3_000] {
                let mut user = after(window);
                for letter in line.chars() {
                    user.type_in(&letter.to_string());
                    user.wait(gap);
                }
                assert_eq!(user.app.prompt().text(), line, "{window}, every {gap} ms");
            }
        }
    }
}

#[test]
fn output_has_the_height_of_its_lines_directly_above_the_message() {
    let user = after("status");
    let rows = ["┌ status", "Esc close ┘", " R0> "].map(|text| user.find(text).unwrap().1);
    assert_eq!(rows, [13, 19, 22]);
}

#[test]
#[ignore = "long"]
fn long_a_command_typed_into_a_lesson_answers_nothing() {
    for gap in [0, 300, 900] {
        for line in ["crash R1", "del x", "batch 'get x'", "cas x 1 2"] {
            let mut user = after("learn 2");
            type_line(&mut user, gap, line);
            assert_shows(&user, "alt");
            assert_eq!((answers(&user), refusal(&user)), (vec![], None), "{line}, {gap}");
        }
        let mut user = after("learn 1");
        while !user.text().contains("The end.") {
            user.press("Enter");
        }
        type_line(&mut user, gap, "learn four-deliveries");
        assert_eq!(user.app.monitor().shown_challenge(), Some("four-deliveries"));
    }
}

#[test]
fn the_letters_of_a_lesson_remain_keys() {
    let mut user = after("learn 2");
    user.type_in("ancn");
    user.wait(2_000);
    assert_eq!((answers(&user), user.app.mode()), (vec![0, 2], Mode::Normal));
    assert_shows(&user, "step 3 of");
}

#[test]
fn the_words_of_a_challenge_leave_the_focus_at_the_prompt() {
    let mut user = after("learn four-deliveries");
    for (line, shown) in [
        ("hint", "Hint 1"),
        ("deliver all", "4 of 4"),
        ("undo", "0 of 4"),
        ("step", "1 of 4"),
        ("again", "0 of 4"),
    ] {
        type_line(&mut user, 100, line);
        assert_shows(&user, shown);
        assert_eq!(user.app.mode(), Mode::Prompt, "{line}");
    }
    assert_shows(&after("undo"), "undo works only in a challenge");
}

#[test]
fn back_and_rewind_show_the_step_before() {
    let user = after("put x 1; back; rewind");
    assert_eq!(user.view().log.len() + 2, user.cluster.view().log.len());
    assert_shows(&after("learn 1; next; back"), "step 1 of");
}

#[test]
fn the_list_of_lessons_leads_back_to_the_work_of_the_user() {
    for (way, keys) in
        [("learn", "Esc"), ("learn", "1"), ("learn 1", "Esc Esc"), ("learn; logs", ":")]
    {
        let mut user = after(&format!("put x 7; {way}"));
        user.press(keys);
        assert_shows(&user, "9 steps");
    }
    let mut user = after("put x 7; learn 1");
    user.press("1");
    assert_shows(&user, "this is the cluster of the lesson; [$] returns to your live cluster");
    user.press("Esc");
    assert_eq!(user.shown(), Screen::Lesson);
}

#[test]
fn the_first_letter_after_a_separate_demo_begins_a_line() {
    let mut user = after("learn 2");
    user.app.call(|monitor| monitor.open_demo(ClusterConfig::new(5)));
    user.press("c");
    user.wait(2_000);
    assert_eq!((user.app.prompt().text(), answers(&user)), ("c", vec![]));
}

#[test]
fn the_palette_runs_a_whole_line_and_searches_a_description() {
    let mut user = after("put branch 1");
    user.press("?");
    type_line(&mut user, 0, "get branch");
    assert_shows(&user, "get branch = 1");
    user.press("?");
    type_line(&mut user, 0, "delete branch");
    assert_eq!((user.app.prompt().text(), user.view().total().proposals), ("delete-branch ", 2));
}

#[test]
fn the_keys_of_readline_edit_the_line() {
    for (keys, edited) in [
        ("A-Backspace", "put a-b |"),
        ("C-Backspace A-Backspace", "put a-|"),
        ("C-w C-w", "put |"),
        ("C-w C-w C-y", "put a-b red|"),
        ("A-Left", "put a-b |red"),
        ("C-a A-Right A-f", "put a|-b red"),
        ("C-a A-d", "| a-b red"),
        ("A-b C-u", "|red"),
        ("C-Left C-k C-a C-y", "red|put a-b "),
        ("C-a C-f C-d C-e C-h", "pt a-b re|"),
        ("C-t", "put a-b rde|"),
        ("C-p", "get x|"),
        ("C-p C-n", "put a-b red|"),
        ("A-c A-q A-.", "put a-b red|"),
        ("C-u A-Backspace A-Left A-b A-d", "|"),
        ("C-c", "|"),
    ] {
        let mut user = after("get x");
        user.type_in("put a-b red");
        user.press(keys);
        user.wait(2_000);
        user.send(ScreenEvent::Paste("|".to_owned()));
        assert_eq!((user.app.prompt().text(), user.app.mode()), (edited, Mode::Prompt), "{keys}");
        assert_eq!(user.effects, [], "{keys}");
    }
}

#[test]
fn shift_changes_no_editing_key() {
    let mut user = after("");
    user.type_in("put X");
    for code in [KeyCode::Backspace, KeyCode::Left, KeyCode::Delete] {
        user.send(ScreenEvent::Key(KeyEvent::new(code, KeyModifiers::SHIFT)));
    }
    assert_eq!(user.app.prompt().text(), "put");
}

#[test]
fn control_c_quits_only_without_a_line() {
    for field in [":", "?", "Esc /"] {
        let mut user = after("");
        user.press(&format!("{field} x C-c"));
        assert_eq!(user.effects, [], "{field}");
        user.press("C-c");
        assert_eq!(user.effects, [UiEffect::Quit], "{field}");
    }
}

#[test]
fn no_answer_of_a_line_hides_another() {
    let mut user = after("put x 1; put y 2; batch 'get x' 'get y'");
    assert_shows(&user, " get x = 1; get y = 2\n");
    go(&mut user, &format!("batch{}", " 'get x'".repeat(30)));
    let Some(Overlay::Output(output)) = &user.app.window() else { panic!("{}", user.text()) };
    assert_eq!(output.lines, ["get x = 1"; 30]);
    go(&mut user, "burst 20");
    assert!(user.app.window().is_none());
    assert_shows(&user, "17 earlier answers; put ");
}

#[test]
fn settle_does_not_repeat_an_answer() {
    let mut user = after("");
    user.send(ScreenEvent::Paste("put x 1\nsettle".to_owned()));
    assert_eq!(user.app.context().feedback.message.as_ref().unwrap().0, "put x 1 = ok");
}

#[test]
fn no_result_of_a_paste_hides_another() {
    let mut user = after("crash R4");
    user.send(ScreenEvent::Paste("put x 1 @R4\nput x 2\nstatus\norder".to_owned()));
    for result in ["R4 is down", "put x 2 = ok", "┌ status", "│order:"] {
        assert_shows(&user, result);
    }
}

#[test]
fn a_pasted_line_waits_for_the_effect_of_those_before_it() {
    let mut user = after("");
    user.send(ScreenEvent::Paste("@R2\n> put x 1\n:goto #0\nlogs".to_owned()));
    assert_eq!((user.view().log.len(), refusal(&user)), (1, None));
    assert_shows(&user, "R2.0");
}

#[test]
fn a_typed_line_does_not_overtake_a_paste() {
    let mut user = after("");
    // The cluster never gets this sleep, so it never ends.
    user.app.update(ScreenEvent::Paste("sleep 1h\ngraph\nput x 1".to_owned()));
    assert_eq!(user.shown(), Screen::Overview);
    go(&mut user, "get x");
    assert_shows(&user, "get x = 1");
}

#[test]
fn a_misspelt_command_of_the_screen_gets_a_suggestion() {
    assert_shows(&after("lern 1"), "unknown command 'lern'; did you mean learn?");
}

#[test]
fn enter_after_an_answer_continues_only_in_the_pane() {
    for (keys, shown) in
        [("b Enter", "step 2 of 6, score 1"), (": b Enter", "step 1 of 6, score 1")]
    {
        let mut user = after("learn 2");
        user.press(keys);
        assert_shows(&user, shown);
    }
}

#[test]
fn the_ways_back_can_be_typed_as_the_screen_names_them() {
    assert_shows(&after("learn 1; put q 1; back to the lesson"), "◄ LESSON");
    let mut user = after("put x 1; back; learn; back to live");
    assert_shows(&user, "for the present");
    go(&mut user, "now");
    assert!(user.app.context().timeline.replay().is_none());
}

#[test]
fn an_answer_names_no_keys_while_a_line_has_them() {
    let mut user = after("put x 1; why R0.0");
    assert_shows(&user, "─ ↓ next clause  Enter evidence");
    user.press("g");
    assert_shows(&user, "─ next clause  evidence");
}

#[test]
fn the_help_of_a_read_only_monitor_has_no_changes() {
    let mut user = after("");
    user.reopen_as(RunKind::ReadOnly);
    go(&mut user, "help");
    let help = user.app.text_to_copy().unwrap();
    assert!(help.starts_with("why R0.0") && !help.contains("reset"), "{help}");
}

#[test]
fn a_harmful_command_asks_if_it_began_in_the_panes() {
    for (cluster, line) in [(RunKind::default(), "crash R0"), (RunKind::Attached, "cut R0 R1")] {
        let mut user = after("");
        user.reopen_as(cluster);
        let is_healthy =
            |user: &User| user.view().replicas[0].up && user.view().conditions.cuts.is_empty();
        user.press("Esc");
        type_line(&mut user, 100, line);
        assert_shows(&user, "Enter runs it");
        assert!(is_healthy(&user), "{line}");
        user.press("Enter");
        if cluster == RunKind::Attached {
            assert_shows(&user, "affects all clients of this cluster");
            type_line(&mut user, 100, line);
        }
        assert!(!is_healthy(&user), "{line}");
    }
}

#[test]
fn a_typed_command_is_executed_and_answered() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.type_in("put x 1");
    user.press("Enter");
    assert!(user.text().contains("put x 1 = ok"), "{}", user.text());
    user.type_in("@R3");
    user.press("Enter");
    user.type_in("get x");
    user.press("Enter");
    assert!(user.text().contains("get x = 1"), "{}", user.text());
    assert_eq!(user.app.context().selection.target, ReplicaId(3));
    assert!(user.text().contains("R3>"));
}

#[test]
fn long_output_can_be_scrolled() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.type_in("help all");
    user.press("Enter");
    assert!(matches!(user.app.window(), Some(Overlay::Output(_))));
    let first = user.text();
    user.press("PgDn");
    assert_ne!(user.text(), first);
    user.press("PgUp");
    assert_eq!(user.text(), first);
    user.press("Esc");
    assert!(user.app.window().is_none());
    assert_eq!(user.app.mode(), Mode::Prompt, "Esc closes only the output");
}

#[test]
fn escape_never_quits_and_control_c_does() {
    let mut user = User::conflict(SMALL);
    user.press("6 f i Esc Esc Esc Esc Esc Esc");
    assert_eq!(user.effects, []);
    user.press("i ? C-c");
    assert_eq!(user.effects, [UiEffect::Quit]);
    user.press("Esc Esc q C-z C-l");
    assert_eq!(user.effects[1..], [UiEffect::Quit, UiEffect::Suspend, UiEffect::Redraw]);
}

/// Terminals report Esc and an immediately following key as Alt with that key.
#[test]
fn alt_with_a_key_acts_as_escape_and_the_key() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.press("A-q");
    assert_eq!((user.app.mode(), &user.effects[..]), (Mode::Normal, &[UiEffect::Quit][..]));
    user.press("i A-C-z");
    assert_eq!((user.app.mode(), &user.effects[1..]), (Mode::Normal, &[UiEffect::Suspend][..]));
    user.press("i");
    user.type_in("put x");
    // In a line, such keys edit it or do nothing, as in a shell.
    user.press("A-q A-b A-d");
    assert_eq!(user.effects.len(), 2);
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "put "));
}

#[test]
fn pasted_commands_are_executed_together_or_not_at_all() {
    let mut user = User::new(SMALL);
    user.send(ScreenEvent::Paste("put x 1\rput y 2\r".to_owned()));
    assert_eq!(user.cluster.view().total().proposals, 2);
    user.send(ScreenEvent::Paste("put x 3\nputt x 4\n".to_owned()));
    assert_eq!(user.cluster.view().total().proposals, 2);
    assert_eq!(user.app.prompt().text(), "putt x 4");
    assert!(user.text().contains("pasted line 2 of 2"), "{}", user.text());
}

#[test]
fn a_rejected_line_stays_at_the_prompt() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.type_in("put ключ");
    user.press("Enter");
    assert_eq!(user.app.prompt().text(), "put ключ");
    assert!(user.text().contains("put needs the value"));
    user.type_in(" ценность");
    user.press("Enter");
    assert_eq!(user.app.prompt().text(), "");
    assert_eq!(user.cluster.view().total().proposals, 1);
}

#[test]
fn a_refused_guess_is_an_error_with_the_corrected_line() {
    for (guess, line) in [
        ("x=1", "put x 1"),
        ("R2 put b 2", "put b 2 @R2"),
        ("at R0", "@R0"),
        ("back #3", "goto #3"),
    ] {
        let viewer = Viewer::new(5, SMALL, &[guess]);
        assert!(viewer.user.app.prompt().error().expect(guess).message.contains(line), "{guess}");
        assert!(viewer.user.view().log.is_empty());
    }
}

#[test]
fn every_command_has_the_same_comments() {
    assert_eq!(
        Viewer::new(5, SMALL, &["theme light # x"]).user.app.context().theme(),
        Theme::Light
    );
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
        let plain = Viewer::new(5, SMALL, &["put x 1", line]);
        assert_eq!(plain.user.app.prompt().error(), None);
        for comment in ["# it's a note", "#note"] {
            assert_eq!(
                Viewer::new(5, SMALL, &["put x 1", &format!("{line} {comment}")]).user.text(),
                plain.user.text()
            );
        }
    }
}

#[test]
fn a_pasted_line_is_whole_or_refused() {
    let mut viewer = Viewer::new(5, SMALL, &[&format!("put long {} @R2", "v".repeat(5_000))]);
    viewer.watch_for("R2.0 X", 0);
    viewer.watch_for("… = ok", 0);
    assert_eq!(viewer.user.view().replicas[0].store.get("long").unwrap().len(), 5_000);
    let mut viewer = Viewer::new(5, SMALL, &[]);
    viewer.user.send(ScreenEvent::Paste("put long v".to_owned()));
    viewer.enter(&"v".repeat(20_000));
    viewer.watch_for("it has 20010 characters, and the limit is 20000", 0);
    assert!(viewer.user.view().log.is_empty());
}

#[test]
fn a_mistake_keeps_its_error() {
    for (line, error) in [
        ("putt x 1", "did you mean put?"),
        ("put", "for example: put x 1"),
        ("lesson 99", "unknown lesson"),
    ] {
        let text = command(&mut User::new(LARGE), line);
        assert!(text.contains(error), "{text}");
    }
}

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
    user.press("Esc b");
    let trace = user.rows_of(PaneId::Trace).unwrap();
    let mut lines = trace.iter().filter(|row| !row.trim().is_empty()).peekable();
    assert!(lines.peek().is_some() && lines.all(|row| row.contains("put cfg")), "{trace:#?}");
}
