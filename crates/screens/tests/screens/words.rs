//! The next steps that the screen keeps in sight, and words that lead to their thing.

use epaxos_core::script::command::ScriptCommand;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::{Row, glossary};

use crate::times::command;
use crate::user::User;
use crate::{LARGE, SIZES, lessons};
use epaxos_testkit::size::sample;

#[test]
fn the_prompt_has_a_next_step_only_where_one_follows() {
    for (size, _) in SIZES {
        let mut user = User::new(size);
        let text = command(&mut user, "put x 1");
        assert!(!text.contains("→ slow") && !text.contains("learn"), "{text}");
        assert!(command(&mut user, "slow").contains("→ load 3/s conflict=80"));
        assert!(command(&mut user, "partition R0 R1 / R2 R3 / R4").contains("→ heal"));
    }
}

#[test]
fn the_name_of_each_tab_leads_to_its_screen() {
    for screen in Screen::TABS {
        let mut user = User::conflict(LARGE);
        user.press(if screen == Screen::Overview { "2" } else { "1" });
        command(&mut user, &screen.name().to_lowercase());
        assert_eq!(user.shown(), screen);
    }
    let mut user = User::conflict(LARGE);
    assert!(command(&mut user, "screen debug").contains("[6 Debug]"));
}

#[test]
fn the_title_of_each_pane_leads_to_it() {
    // The panes of sites need a topology, and a lesson has its own command.
    let absent = [PaneId::Sites, PaneId::TimeScale, PaneId::Lesson, PaneId::Why];
    for pane in PaneId::ALL.iter().copied().filter(|pane| !absent.contains(pane)) {
        let mut user = User::conflict(LARGE);
        user.press("7");
        let title = user.panes().get(pane).titles()[0];
        let text = command(&mut user, title);
        let is_screen = Screen::parse(title).is_some_and(|screen| screen == user.shown());
        assert!(is_screen || user.focused() == pane && user.rows_of(pane).is_some(), "{text}");
    }
}

#[test]
fn scaled_each_term_of_the_protocol_is_explained_with_help_and_without() {
    let is_command = |word: &str| {
        ScriptCommand::explain(word).is_some() || Row::all().any(|row| row.name() == word)
    };
    for term in
        sample(glossary::terms().filter(|it| it.panes().next().is_none() || it.term == "deps"))
    {
        let word = term.term.split(", ").next().unwrap();
        let first = word.split(' ').next().unwrap();
        let start: String = term.meaning.chars().take(24).collect();
        // Alone, these words lead to what they name.
        let alone = (!["instance", "stage"].contains(&word)).then(|| word.to_owned());
        for line in alone.iter().chain([&format!("help {word}")]).filter(|_| !is_command(first)) {
            let text = command(&mut User::new((300, 60)), line);
            assert!(text.contains(&start), "{line}\n{text}");
        }
    }
}

#[test]
fn the_words_of_a_learner_lead_to_lessons_and_steps() {
    assert!(command(&mut User::new(LARGE), "tutorial").contains("┌ Lessons"));
    let mut user = User::new(LARGE);
    assert!(command(&mut user, "lesson 2").contains("┌ Lesson 2"));
    let mut user = lessons::open(Some(0), LARGE);
    assert!(command(&mut user, "next").contains("step 2 of"), "{}", user.text());
    let mut user = User::held(LARGE);
    let steps = user.view().log.len();
    command(&mut user, "next");
    assert_eq!(user.view().log.len(), steps + 1);
    assert!(command(&mut user, "stage").contains("leave stage"));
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
fn a_lesson_is_not_called_a_branch() {
    let mut user = lessons::open(Some(0), LARGE);
    user.press("n n");
    let header = |user: &User| user.text().lines().next().unwrap().to_owned();
    assert!(header(&user).contains("◄ LESSON  "), "{}", user.text());
    command(&mut user, "put mine 1");
    assert!(header(&user).contains("BRANCH alt"), "{}", user.text());
}
