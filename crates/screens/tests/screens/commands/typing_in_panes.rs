//! The prompt and the panes share the keyboard: each gets its keys, and text does no harm in the panes.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent};
use epaxos_screens::FrontEnd;
use epaxos_screens::RunKind;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::model::effect::UiEffect;

use crate::{LARGE, SIZES};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// A user whose keys take time.
fn person(cluster: ScriptedCluster) -> User {
    let mut user = User::with(cluster, LARGE);
    user.app.settings_mut().front_end = FrontEnd::Terminal;
    user.wait(0);
    user
}

/// Types with this many milliseconds between two keys, and then rests.
pub fn type_at(user: &mut User, gap: u64, text: &str) {
    for character in text.chars() {
        user.send(ScreenEvent::Key(KeyEvent::from(KeyCode::Char(character))));
        user.wait(gap);
    }
    user.wait(2_000);
}

fn has_quit(user: &User) -> bool {
    user.effects.iter().any(|effect| matches!(effect, UiEffect::Quit))
}

fn down(user: &User) -> Vec<usize> {
    (0..5).filter(|index| !user.view().replicas[*index].up).collect()
}

fn is_offered(user: &User, words: &str) -> bool {
    let offers = epaxos_screens::chrome::offers(&user.app);
    offers.iter().any(|offer| format!("{} {}", offer.key_names(), offer.label).contains(words))
}

fn hints(user: &User) -> String {
    let layout = user.app.layout();
    user.rows_in(if layout.hints.is_empty() { layout.prompt } else { layout.hints }).concat()
}

#[test]
#[ignore = "long"]
fn long_no_example_command_does_harm_in_the_panes() {
    let blocks =
        include_str!("../../../../../docs/reference/script.md").split("\n```session\n").skip(1);
    let sessions = blocks.flat_map(|block| block.lines().take_while(|line| *line != "```"));
    let mut lines: Vec<_> = sessions.filter_map(|it| it.strip_prefix("> ")).collect();
    lines.sort_unstable();
    lines.dedup();
    assert!(lines.len() > 80 && lines.iter().any(|line| line.starts_with("crash ")), "{lines:?}");
    for (index, line) in lines.into_iter().enumerate() {
        for (cluster, gap) in [(ScriptedCluster::conflict(), 5), (ScriptedCluster::held(), 400)] {
            let mut user = person(cluster);
            user.press(["1", "2", "3", "7"][index % 4]);
            let (steps, conditions) = (user.view().log.len(), user.view().conditions.clone());
            type_at(&mut user, gap, line);
            assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, line));
            assert_eq!(
                (user.view().log.len(), &user.view().conditions),
                (steps, &conditions),
                "{line}"
            );
            user.press("Enter");
            assert!(!has_quit(&user) && down(&user).is_empty(), "{line}");
            assert!(user.app.context().timeline.replay().is_none(), "{line}");
        }
    }
}

#[test]
fn a_command_from_the_panes_runs_as_it_was_meant() {
    let mut user = person(ScriptedCluster::conflict());
    type_at(&mut user, 900, "put queue 1");
    user.press("Enter");
    assert!(user.text().contains("put queue 1 = ok"), "{}", user.text());
    user.press("Esc");
    type_at(&mut user, 100, "crash R1");
    user.press("Enter");
    assert!(user.text().contains("Enter runs it") && down(&user).is_empty(), "{}", user.text());
    user.press("Enter");
    assert_eq!(down(&user), [1]);
}

#[test]
fn a_harmful_key_counts_only_alone() {
    for words in ["no doc", "job", "so cz", "occz", "qz", "top ", "my q", "db", "x q"] {
        let mut user = person(ScriptedCluster::conflict());
        type_at(&mut user, 100, words);
        assert!(!has_quit(&user) && down(&user).is_empty(), "{words}");
        assert_eq!(user.app.context().timeline.run_tree().iter().count(), 1, "{words}");
    }
    let mut user = person(ScriptedCluster::conflict());
    type_at(&mut user, 100, "Put x");
    assert!(!user.view().conditions.paused);
    type_at(&mut user, 100, "jkc");
    assert!(user.text().contains("press the key again to crash R0"), "{}", user.text());
    type_at(&mut user, 100, "c");
    assert_eq!(down(&user), [0]);
    type_at(&mut user, 100, "7jjc");
    assert_eq!(down(&user), [0, 2], "a movement is no text");
    type_at(&mut user, 100, "1ppp");
    type_at(&mut user, 100, "b");
    assert!(user.text().contains("BRANCH alt1"), "{}", user.text());
    type_at(&mut user, 100, "q");
    assert!(has_quit(&user));
}

#[test]
fn a_harmful_key_asks_first_on_a_cluster_in_other_processes() {
    let mut user = person(ScriptedCluster::conflict());
    user.reopen_as(RunKind::Attached);
    type_at(&mut user, 100, "c");
    assert!(down(&user).is_empty() && user.text().contains("other processes"), "{}", user.text());
    type_at(&mut user, 100, "c");
    assert_eq!(down(&user), [0]);
    type_at(&mut user, 100, "q");
    assert!(!has_quit(&user) && user.text().contains("quit again"), "{}", user.text());
    type_at(&mut user, 100, "q");
    assert!(has_quit(&user));
}

#[test]
fn an_empty_prompt_passes_on_the_keys_that_begin_no_command() {
    let mut user = person(ScriptedCluster::new(5));
    user.press(": Space");
    assert!(user.view().conditions.paused);
    type_at(&mut user, 10, "put 3 1");
    user.press("Enter");
    assert_eq!((user.shown(), user.view().log.len()), (Screen::Overview, 1));
    user.press("Enter Enter");
    assert_eq!(user.view().log.len(), 3);
    user.press("3 : ?");
    assert!(user.text().contains("Available commands"));
    user.press("Esc");
    assert_eq!((user.shown(), user.app.mode()), (Screen::Graph, Mode::Prompt));
    user.press("x Left C-d");
    assert!(!has_quit(&user), "in a line, Ctrl-D belongs to the editor");
    user.clear_line();
    user.press("C-d");
    assert!(has_quit(&user));
}

#[test]
fn the_prompt_looks_like_one_only_while_it_has_the_keys() {
    let mut user = User::new(LARGE);
    assert!(!user.text().contains("R0>") && user.text().contains("Press [:] to type"));
    user.press(":");
    assert!(user.text().contains("R0>") && !user.text().contains("Press [:] to type"));
}

#[test]
fn the_player_always_has_the_step_and_the_way_back() {
    for (size, _) in SIZES {
        let mut user = User::held(size);
        assert!(user.text().contains("[Space] play   [n] step"), "{}", user.text());
        user.press(":");
        assert!(hints(&user).contains(" Enter step"), "{}", hints(&user));
        for keys in ["Esc p", "b", ":"] {
            user.press(keys);
            assert!(is_offered(&user, "$ now"), "{}", user.text());
        }
        user.press("$");
        assert!(user.app.context().timeline.replay().is_none());
    }
}

#[test]
fn only_an_answer_from_a_branch_is_called_simulated() {
    let mut user = User::conflict(LARGE);
    for (keys, expected) in [(":", "put k 2 = ok\n"), ("Esc p :", "put k 2 = ok (simulated")] {
        user.press(keys);
        user.type_in("put k 2");
        user.press("Enter");
        let row = user.text().lines().nth(36).unwrap().to_owned();
        let line = row.split("  ").next().unwrap().to_owned() + "\n";
        assert!(line.contains(expected), "{}", user.text());
    }
}

#[test]
fn a_read_only_monitor_offers_no_change() {
    let mut user = User::held(LARGE);
    user.reopen_as(RunKind::ReadOnly);
    for keys in ["1", "2", "7", "1 :"] {
        user.press(keys);
        for refused in ["Space ", "step", "deliver", "drop", "cut", "play", "hold", "wake"] {
            assert!(!is_offered(&user, refused), "{keys}: {}", user.text());
        }
    }
    user.press("?");
    user.type_in("crash");
    assert!(!user.text().contains(":crash"), "{}", user.text());
    // The past is simulated, and open to changes.
    user.press("Esc Esc p");
    user.send(ScreenEvent::Tick(Duration::ZERO));
    assert!(is_offered(&user, "n step"), "{}", user.text());
}
