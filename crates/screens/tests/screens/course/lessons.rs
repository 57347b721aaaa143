//! Lessons: stepping forward and back, answering questions, leaving and returning.

use crate::course::lessons;
use crate::time_travel::branches::command;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use epaxos_core::lesson::{BUILT_IN, Lesson, LessonQuestion, find_lesson};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::{PaneId, Screen};
use epaxos_screens::model::context::LessonProgress;
use ratatui::style::Modifier;
use serde_json::json;

use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

const LARGE: (u16, u16) = (120, 40);
const SMALL: (u16, u16) = (80, 24);

/// Opens the lesson with the index `chosen`, or the list of lessons for None.
pub fn open(chosen: Option<usize>, size: (u16, u16)) -> User {
    static PARSED: LazyLock<Vec<(String, Lesson)>> = LazyLock::new(|| {
        BUILT_IN
            .iter()
            .map(|source| (source.name.to_owned(), Lesson::parse(source.text).expect(source.name)))
            .collect()
    });
    let mut user = User::new(size);
    user.reopen(ClusterConfig::new(5), |monitor| monitor.with_lessons(PARSED.clone(), chosen));
    user
}

/// Checks that the screen contains a text.
fn assert_shows(user: &User, text: &str) {
    let screen = user.text();
    assert!(screen.contains(text), "no {text}:\n{screen}");
}

/// Returns the index of the current step of the lesson.
fn step(user: &User) -> usize {
    user.app.context().lesson().expect("a lesson").page
}

#[test]
fn every_lesson_can_be_completed_and_reversed() {
    for (index, source) in BUILT_IN.iter().enumerate() {
        let mut user = open(Some(index), LARGE);
        let steps = user.app.context().lesson().expect(source.name).lesson.steps.clone();
        for (number, step) in steps.iter().enumerate() {
            let at = user.app.context().timeline.position().1;
            assert_shows(&user, &format!("step {} of {}", number + 1, steps.len()));
            assert_eq!(user.view().log.len(), at);
            if let Some(question) = &step.question {
                let right = question.choices.iter().position(|choice| choice.right).unwrap();
                user.press(["a", "b", "c", "d", "e"][right]);
                assert_shows(&user, "Right.");
            }
            user.press("n");
        }
        let questions = steps.iter().filter(|step| step.question.is_some()).count();
        assert_shows(&user, &format!("Your score: {questions} of {questions}"));
        let end = user.view().log.len();
        for number in (0..steps.len()).rev() {
            user.press("p");
            assert_eq!(step(&user), number);
        }
        assert!(user.view().log.len() < end || end == 0);
        // The lesson keeps the answers.
        assert_shows(&user, &format!("score {questions} of {questions}"));
        assert!(user.app.context().checks().violations().is_empty(), "{}", source.name);
    }
}

#[test]
fn a_lesson_hides_later_steps_and_keeps_earlier_ones() {
    let mut user = open(Some(0), LARGE);
    assert_eq!(user.app.context().timeline.branch().len(), 0);
    user.press("n b n a");
    let (seen, at) = (user.text(), user.app.context().timeline.position());
    assert_eq!(user.app.context().timeline.branch().len(), at.1);
    user.press("n");
    assert!(user.app.context().timeline.branch().len() > at.1);
    user.press("p");
    assert_eq!(user.app.context().timeline.position(), at);
    // The panes are unchanged.
    let lanes = |text: &str| -> Vec<String> {
        let beside = |line: &str| line.chars().skip(64).collect::<String>().replace('►', " ");
        text.lines().skip(2).map(beside).collect()
    };
    let (before, after) = (lanes(&seen), lanes(&user.text()));
    assert_eq!(before[..30], after[..30]);
}

#[test]
fn the_second_attempt_to_continue_skips_a_question() {
    let mut user = open(Some(0), LARGE);
    user.press("n");
    assert_eq!(step(&user), 1);
    user.press("Enter");
    assert_eq!(step(&user), 1);
    assert_shows(&user, "answer with a, b or c, or continue without an answer");
    user.press("d");
    assert_shows(&user, "answer with a, b or c");
    user.press("Enter");
    assert_eq!(step(&user), 2);
    user.press("p c a");
    assert_shows(&user, "the first answer counts");
    assert_shows(&user, "score 0 of 4");
    assert_shows(&user, "Not quite.");
}

#[test]
fn a_command_leaves_the_lesson_and_a_key_returns_to_it() {
    let mut user = open(Some(0), LARGE);
    user.press("n b n");
    let at = user.app.context().timeline.position();
    user.press(":");
    user.type_in("put x 7 @R4");
    user.press("Enter Esc");
    assert_ne!(user.app.context().timeline.position().0, at.0);
    assert_shows(&user, "You are on your own branch, alt2.");
    user.press("1 n n");
    assert_eq!(user.shown(), Screen::Overview);
    assert!(!user.app.context().is_in_lesson());
    user.press("9");
    assert_eq!((user.shown(), user.app.context().timeline.position()), (Screen::Lesson, at));
    // This also holds at the last step, which has no recorded successor.
    user.press("n n n n n n n n");
    let at = user.app.context().timeline.position();
    user.press("2 :");
    user.type_in("put x 8");
    user.press("Enter Esc");
    assert_ne!(user.app.context().timeline.position().0, at.0);
    user.press("L");
    assert_eq!(user.app.context().timeline.position(), at);
    // The lesson recreates its branch if the user has deleted it.
    user.press(":");
    user.type_in("delete-branch alt2");
    user.press("Enter :");
    user.type_in("delete-branch alt3");
    user.press("Enter :");
    user.type_in("delete-branch fast-path");
    user.press("Enter Esc L");
    assert!(user.app.context().is_in_lesson(), "{}", user.text());
}

#[test]
fn lessons_are_chosen_from_a_list_and_resumed() {
    let mut user = open(None, SMALL);
    assert_shows(&user, "Lessons");
    user.press("j j Enter");
    assert_eq!(user.app.context().lesson().expect("a lesson").index, 2);
    user.press("n");
    assert_eq!(step(&user), 0, "n does not skip the question");
    user.press("b n Esc");
    assert!(user.app.context().lesson().is_none());
    user.press("Enter");
    assert_eq!(step(&user), 1);
    user.press("l k Enter");
    assert_eq!((user.app.context().lesson().expect("a lesson").index, step(&user)), (1, 0));
    // With the mouse, a click selects a lesson and a second click opens it.
    user.press("l");
    let (column, row) = user.find("Why two ballots").expect("a row");
    user.click(column, row);
    assert!(user.app.context().lesson().is_none());
    user.click(column, row);
    assert_eq!(user.app.context().lesson().expect("a lesson").index, 7);
}

#[test]
fn scaled_lessons_are_readable_on_a_small_screen() {
    for (index, source) in sample(BUILT_IN.iter().enumerate()) {
        let mut user = open(Some(index), SMALL);
        user.app.settings_mut().ascii = true;
        while let Some(step) = user.app.context().lesson().and_then(|it| it.step()).cloned() {
            if let Some(question) = &step.question {
                user.press("a");
                // The explanation is visible.
                let last = question.explanation.rsplit(' ').next().expect("a word");
                assert_shows(&user, last);
                user.press("g");
            }
            let screen = user.text();
            assert!(screen.is_ascii(), "{}: {screen}", source.name);
            assert!(screen.contains("9 Lesson"), "{screen}");
            user.press("n");
        }
    }
}

#[test]
fn a_small_list_shows_the_selected_lesson_and_its_summary() {
    let mut user = open(None, (60, 16));
    for source in BUILT_IN {
        let lesson = Lesson::parse(source.text).expect(source.name);
        assert_shows(&user, &lesson.title);
        assert_shows(&user, &lesson.about[..20]);
        user.press("j");
    }
}

/// Returns the words in the lesson pane, separated by single spaces.
fn lesson_text(user: &User) -> String {
    let layout = user.app.layout();
    let area = inner(layout.pane(PaneId::Lesson).expect("the lesson is visible"));
    let screen = user.text();
    let rows = screen.lines().skip(area.y.into()).take(area.height.into());
    let own = |row: &str| row.chars().skip(area.x.into()).take(area.width.into()).collect();
    let rows: Vec<String> = rows.map(own).collect();
    rows.join(" ").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the visible panes other than the lesson.
fn side_panes(user: &User) -> Vec<PaneId> {
    let layout = user.app.layout();
    layout.panes.iter().map(|(pane, _)| *pane).filter(|pane| *pane != PaneId::Lesson).collect()
}

/// Opens a lesson of a user, with the progress that the state folder has for it.
fn open_text(text: &str, progress: Option<LessonProgress>, size: (u16, u16)) -> User {
    let (mut user, lesson) = (User::new(size), Lesson::parse(text).expect(text));
    user.app
        .settings_mut()
        .lessons
        .extend(progress.map(|progress| (lesson.title.clone(), progress)));
    let mine = vec![("mine".to_owned(), lesson)];
    user.reopen(ClusterConfig::new(5), |monitor| monitor.with_lessons(mine, Some(0)));
    user
}

/// Takes a lesson. Checks that scrolling reveals all its text, and never hides a part of a question.
fn assert_readable(mut user: User) {
    let assert_question = |user: &User, question: &LessonQuestion| {
        let choices = ('a'..).zip(&question.choices).map(|(key, it)| format!("{key} {}", it.text));
        let shown = lesson_text(user);
        for part in choices.chain([question.text.clone()]) {
            assert!(shown.contains(&part), "no {part}:\n{}", user.text());
        }
    };
    while let Some(step) = user.app.context().lesson().and_then(|it| it.step()).cloned() {
        let mut seen = vec![lesson_text(&user)];
        assert!(seen[0].starts_with(&step.heading), "{}", user.text());
        loop {
            step.question.iter().for_each(|question| assert_question(&user, question));
            user.press("PgDn");
            if seen.last() == Some(&lesson_text(&user)) {
                break;
            }
            seen.push(lesson_text(&user));
        }
        let seen = seen.join(" ");
        let mut seen = seen.split(' ');
        for word in step.narration.iter().chain(&step.monitor_notes).flat_map(|it| it.split(' ')) {
            assert!(seen.any(|other| other == word), "{}: no {word}", step.heading);
        }
        if let Some(question) = &step.question {
            for keys in ["a", "g"] {
                user.press(keys);
                assert_question(&user, question);
                assert!(lesson_text(&user).contains(&question.explanation), "{}", user.text());
            }
        }
        user.press("n");
    }
}

#[test]
#[ignore = "long"]
fn long_every_question_is_visible_with_all_its_choices() {
    for index in 0..BUILT_IN.len() {
        for size in [SMALL, LARGE] {
            assert_readable(open(Some(index), size));
        }
    }
}

#[test]
#[ignore = "long"]
fn long_a_long_question_takes_the_rows_of_other_panes() {
    let long =
        "This text needs two lines on a small screen, because it has more than eighty signs.";
    let choices = format!("+ {long}\n{}", format!("- {long}\n").repeat(4));
    for panes in ["", "panes: space-time"] {
        let text = format!(
            "# T\nreplicas: 3\n{panes}\n## One\n{long}\n\n{long}\n? {long}\n{choices}= So."
        );
        assert_readable(open_text(&text, None, SMALL));
    }
}

#[test]
fn the_lesson_on_the_space_time_diagram_shows_it_at_every_step() {
    for size in [SMALL, LARGE, (200, 60)] {
        let mut user = open(find_lesson("space-time"), size);
        while user.app.context().lesson().and_then(|it| it.step()).is_some() {
            for key in ["a", "n"] {
                let screen = user.text();
                assert!(screen.contains("│R2 ─") && screen.contains("put x 1 (R0.0)"), "{screen}");
                assert_shows(&user, &format!("#{} ", user.view().log.len() - 1));
                user.press(key);
            }
        }
    }
}

#[test]
fn the_panes_show_what_a_step_is_about() {
    for (lesson, steps, texts) in [
        ("match", 2, &["R0.0 1 {}       differs: adds R1.0"][..]),
        ("two-ballots", 4, &["ballot  voted", "b2.R3  b0.R0", "b2.R3  b1.R2"]),
        ("two-ballots", 4, &["   b2.R3       │"]),
        ("wide-area", 1, &["R4 EU     77    137    129    221"]),
        ("wide-area", 5, &["R4 EU     129   129"]),
        ("wide-area", 2, &["To scale", "R4 EU    P"]),
    ] {
        for size in [SMALL, LARGE] {
            let mut user = open(find_lesson(lesson), size);
            while step(&user) < steps {
                user.press("n");
            }
            for text in texts {
                assert_shows(&user, text);
            }
        }
    }
}

#[test]
fn a_lesson_or_a_step_names_its_panes() {
    let usual = [PaneId::Instances, PaneId::Messages, PaneId::Trace];
    assert_eq!(
        side_panes(&open_text("# T\n## One\nText.", None, LARGE)),
        [PaneId::Cluster, PaneId::Trace]
    );
    assert_eq!(side_panes(&open_text("# T\n## One\nText.", None, SMALL)), [PaneId::Cluster]);
    for (name, pane) in [
        ("space-time", PaneId::SpaceTime),
        ("logs", PaneId::Logs),
        ("dependencies", PaneId::Graph),
        ("messages", PaneId::Counters),
        ("cluster", PaneId::Cluster),
        ("instances", PaneId::Instances),
        ("deliverable", PaneId::Messages),
    ] {
        for size in [SMALL, LARGE] {
            let text =
                format!("# T\npanes: trace\n## A\npanes: {name}\nText.\n> put x 1\n## B\nText.");
            let mut user = open_text(&text, None, size);
            assert_eq!(side_panes(&user), [pane]);
            assert!(user.text().to_lowercase().contains(&format!(" {name} ─")), "{}", user.text());
            // The focus reaches every pane, and shows it.
            let order = user.app.layout().order;
            assert!(usual.iter().all(|pane| order.contains(pane)));
            for pane in &order[1..] {
                user.press("Tab");
                assert_eq!(side_panes(&user), [*pane]);
            }
            user.press("Tab n");
            assert_eq!(side_panes(&user), [PaneId::Trace]);
        }
    }
}

/// The second release saved the index of an answer. These are the right answers of its lessons.
#[test]
#[ignore = "long"]
fn long_answers_of_the_second_release_keep_their_score() {
    let right =
        ["bacb", "bcac", "bbbc", "bab", "ccba", "abac", "bbbb", "acbb", "bca", "bbb", "bbb"];
    for (source, right) in BUILT_IN.iter().zip(right) {
        let steps = Lesson::parse(source.text).expect(source.name).steps;
        let asked = || (0..steps.len()).filter(|step| steps[*step].question.is_some());
        for letter in *b"ab" {
            let answers: BTreeMap<_, _> = asked().map(|step| (step, letter - b'a')).collect();
            let mut saved = json!({"page": 1, "answers": answers, "score": null});
            let score = right.bytes().filter(|right| *right == letter).count();
            // The second time, the monitor reads what it has saved itself.
            for _ in 0..2 {
                let user = open_text(source.text, serde_json::from_value(saved).ok(), LARGE);
                assert_shows(&user, &format!("step 2 of {}, score {score} of", steps.len()));
                saved = json!(user.app.context().settings.lessons.values().next());
            }
        }
    }
}

#[test]
fn a_saved_answer_follows_its_choice_if_the_author_reorders_them() {
    let lesson = |choices: &str| format!("# T\n## One\nText.\n? Which?\n{choices}\n= So.");
    let mut user = open_text(&lesson("+ this\n- that"), None, LARGE);
    user.press("a");
    let saved = user.app.context().settings.lessons.get("T").cloned();
    assert_shows(&open_text(&lesson("- that\n+ this"), saved.clone(), LARGE), "score 1 of 1");
    assert_shows(&open_text(&lesson("- that\n+ another"), saved, LARGE), "or press its letter");
}

#[test]
fn every_step_has_the_cluster_and_at_most_one_more_pane() {
    for index in 0..BUILT_IN.len() {
        let mut user = open(Some(index), LARGE);
        while user.app.context().lesson().is_some_and(|active| !active.is_complete()) {
            let panes = side_panes(&user);
            assert!(panes.contains(&PaneId::Cluster) && panes.len() <= 2, "{}", user.text());
            user.press("n");
        }
    }
}

#[test]
#[ignore = "long"]
fn long_no_pane_gives_an_answer_away() {
    for (lesson, page, answers) in [
        ("fast-path", 0, &["fast quorum 3", "fastQ"][..]),
        ("fast-path", 1, &["fast quorum 3", "fastQ", "/3", "□"]),
        ("thrifty", 2, &["resend"]),
        ("crash", 1, &["recover"]),
        ("wide-area", 0, &["nearest quorums", "258"]),
        ("wide-area", 1, &["nearest quorums", "258"]),
        ("durability", 4, &["fetches"]),
        ("lost-disk", 1, &["takes no part"]),
        ("hot-key", 3, &["batch"]),
    ] {
        for size in [SMALL, LARGE, (200, 60)] {
            let mut user = open(find_lesson(lesson), size);
            while step(&user) < page {
                user.press("n");
            }
            let screen = user.text();
            assert!(!answers.iter().any(|answer| screen.contains(answer)), "{screen}");
        }
    }
    let mut user = open(Some(0), LARGE);
    user.press("n b");
    assert_shows(&user, "■□□");
}

#[test]
fn lists_and_emphasis_are_laid_out() {
    let text = "# T\n## One\nSo **very** <b>\n- an item that needs more than one row of the pane\n1. `x`\n2. y";
    let user = open_text(text, None, SMALL);
    for row in ["│So very <b> ", "│• an item", "│  of the pane", "│1. x ", "│2. y "] {
        assert_shows(&user, row);
    }
    let is_bold = |word| user.buffer()[user.find(word).unwrap()].modifier.contains(Modifier::BOLD);
    assert!(is_bold("very") && !is_bold("<b>"));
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
fn a_lesson_is_not_called_a_branch() {
    let mut user = lessons::open(Some(0), LARGE);
    user.press("n n");
    let header = |user: &User| user.text().lines().next().unwrap().to_owned();
    assert!(header(&user).contains("◄ LESSON  "), "{}", user.text());
    command(&mut user, "put mine 1");
    assert!(header(&user).contains("BRANCH alt"), "{}", user.text());
}
