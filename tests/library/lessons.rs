//! The built-in lessons are correct. Incorrect and invalid lessons cause error messages.

use epaxos_core::lesson::play::LessonReport;
use epaxos_core::lesson::side_pane::SidePane;
use epaxos_core::lesson::{BUILT_IN, Lesson, find_lesson};
use epaxos_tui::tools::lesson_site;
use proptest::prelude::*;

use crate::support::documents;
use epaxos_testkit::size::{cases, sample};

fn check(text: &str) -> Result<LessonReport, String> {
    let lesson = Lesson::parse(text).map_err(|error| error.to_string())?;
    lesson.check().map_err(|error| error.to_string())
}

fn error_of(text: &str) -> String {
    check(text).expect_err(text)
}

#[test]
fn every_lesson_is_correct_and_complete() {
    for source in BUILT_IN {
        let lesson = Lesson::parse(source.text).expect(source.name);
        let report = lesson.check().unwrap_or_else(|error| panic!("{}: {error}", source.name));
        assert!((6..=12).contains(&report.steps), "{}: {report}", source.name);
        assert!((2..=4).contains(&report.questions), "{}: {report}", source.name);
        assert!(report.answered >= 2, "{}: {report}", source.name);
        assert!(report.expectations >= report.steps, "{}: {report}", source.name);
        assert!(!lesson.about.is_empty(), "{}", source.name);
    }
}

#[test]
fn no_letter_is_a_good_guess() {
    let mut all = Vec::new();
    for source in BUILT_IN {
        let steps = Lesson::parse(source.text).expect(source.name).steps;
        let questions = steps.iter().filter_map(|step| step.question.as_ref());
        let right: Vec<_> =
            questions.filter_map(|it| it.choices.iter().position(|choice| choice.right)).collect();
        for letter in &right {
            let count = right.iter().filter(|other| *other == letter).count();
            assert!(count <= right.len().div_ceil(2), "{}: {right:?}", source.name);
        }
        all.extend(right);
    }
    for letter in 0..3 {
        let percent = 100 * all.iter().filter(|right| **right == letter).count() / all.len();
        assert!((25..=40).contains(&percent), "choice {letter} is right in {percent} %");
    }
}

#[test]
fn a_reason_in_a_choice_is_no_good_guess() {
    let steps = BUILT_IN.iter().flat_map(|source| Lesson::parse(source.text).unwrap().steps);
    let choices = steps.filter_map(|step| step.question).flat_map(|question| question.choices);
    let reasoned: Vec<_> = choices.filter(|choice| choice.text.contains("because")).collect();
    let percent = 100 * reasoned.iter().filter(|choice| choice.right).count() / reasoned.len();
    assert!((30..=55).contains(&percent), "a choice with a reason is right in {percent} %");
}

#[test]
fn a_saved_answer_outlasts_a_change_of_its_reason() {
    let text = "# T\n## S\nText.\n? Which?\n- no\n+ yes, because so\n- maybe, because a\n\
                - maybe, because b\n= So.";
    let lesson = Lesson::parse(text).unwrap();
    for (saved, choice) in [
        ("yes", Some(1)),
        ("no, because why", Some(0)),
        ("maybe, because b", Some(3)),
        ("maybe", None),
    ] {
        assert_eq!(lesson.saved_choice(0, 2, Some(saved)), choice, "{saved}");
    }
}

#[test]
fn stored_lessons_and_answers_may_say_hold_for_have_and_defer() {
    let lesson = |name| {
        let source = BUILT_IN.iter().find(|source| source.name == name).unwrap();
        source.text
    };
    for (name, present, former) in [
        ("fast-path", "} have the proposal", "} hold the proposal"),
        ("fast-path", "R4 had R4's proposal", "R4 held R4's proposal"),
        ("hot-key", "R0 defers put", "R0 holds back put"),
        ("hot-key", "trace: R0 defers put x 6", "trace: R0 holds"),
        ("lost-disk", "defers get x until", "holds get x back until"),
    ] {
        assert!(lesson(name).contains(present), "{present}");
        let stored = lesson(name).replace(present, former);
        assert_eq!(check(&stored).err(), None, "{former}");
    }
    // The answer says "had waited", where no release has said "held".
    let recovery = "# T\n## S\nText.\n> pause\n> put x 1\n> drop to=R2\n> step\n> crash R0\n> wake R1\n> step all\n\
                    expect why R0.0: had waited\nexpect no why R0.0: held waited";
    assert_eq!(check(recovery).err(), None);
    let lesson =
        Lesson::parse("# T\n## S\nText.\n? Which?\n- no\n+ it defers them\n= So.").unwrap();
    assert_eq!(lesson.saved_choice(0, 1, Some("it holds them back")), Some(1));
}

#[test]
#[ignore = "long"]
fn long_web_lessons_name_no_keys_or_screens_of_the_monitor() {
    for source in BUILT_IN {
        let lesson = Lesson::parse(source.text).expect(source.name);
        let files = lesson_site::files(&[(source.name.to_owned(), lesson)]).expect(source.name);
        let data = files[0].1.split("id=\"data\">").nth(1).expect("data");
        let data = data.split("</script>").next().expect("data").to_lowercase();
        let words: Vec<_> = data.split(|sign: char| !sign.is_alphanumeric()).collect();
        for pair in words.windows(2) {
            let is_key = pair[0] == "key" && pair[1].len() == 1 && !"xyabc".contains(pair[1]);
            let is_of_monitor = ["press", "screen", "monitor", "pane"].contains(&pair[0]);
            assert!(!is_key && !is_of_monitor, "{}: {pair:?}", source.name);
        }
    }
}

#[test]
fn panes_and_notes_for_the_monitor_are_not_text() {
    let text = "# T\npanes: logs, trace\n## A\nOne.\n\nmonitor: Press\nw.\n\nTwo.\n\
                ## B\npanes: Space-time cluster\nThree.";
    let steps = Lesson::parse(text).expect("a lesson").steps;
    assert_eq!(steps[0].narration, ["One.", "Two."]);
    assert_eq!(steps[0].monitor_notes, ["Press w."]);
    assert_eq!(steps[0].panes, [SidePane::Logs, SidePane::Trace]);
    assert_eq!(steps[1].panes, [SidePane::SpaceTime, SidePane::Cluster]);
    // In these places, the words are text.
    let text = "# T\n## A\npanes: look at them\n\nIn the\nmonitor: three\npanes: logs";
    let steps = Lesson::parse(text).expect("a lesson").steps;
    assert_eq!(steps[0].narration, ["panes: look at them", "In the monitor: three panes: logs"]);
}

#[test]
fn lessons_are_found_by_number_and_by_name() {
    assert_eq!(find_lesson("1"), Some(0));
    assert_eq!(find_lesson("two-ballots"), Some(7));
    for word in ["0", &(BUILT_IN.len() + 1).to_string(), "", "fast", "two-ballots.lesson"] {
        assert_eq!(find_lesson(word), None, "{word}");
    }
}

/// Returns a text with one line replaced.
fn with_line(text: &str, number: usize, line: &str) -> String {
    let lines = text.lines().enumerate();
    let lines = lines.map(|(index, own)| if index + 1 == number { line } else { own });
    lines.collect::<Vec<_>>().join("\n")
}

/// Each expectation of each lesson depends on the run: its negation fails.
#[test]
fn scaled_negated_expectations_fail() {
    for source in BUILT_IN {
        let lesson = Lesson::parse(source.text).expect(source.name);
        for expectation in sample(lesson.steps.iter().flat_map(|step| &step.expectations)) {
            let own = source.text.lines().nth(expectation.line - 1).expect("a line");
            let (count, rest) = own.trim_start_matches("expect ").split_once(' ').expect("words");
            let negated = match count.parse::<usize>() {
                Ok(count) => format!("expect {} {rest}", count + 1),
                Err(_) if count == "no" => format!("expect {rest}"),
                Err(_) => format!("expect no {count} {rest}"),
            };
            // `said` and `trace` are single words with a colon at the end.
            let error = error_of(&with_line(source.text, expectation.line, &negated));
            let line = format!("line {}: ", expectation.line);
            assert!(error.starts_with(&line), "{}: {negated}: {error}", source.name);
        }
    }
}

#[test]
#[ignore = "long"]
fn long_an_incorrectly_marked_choice_is_reported() {
    let mut negated = 0;
    for source in BUILT_IN {
        let lesson = Lesson::parse(source.text).expect(source.name);
        let questions = lesson.steps.iter().filter_map(|step| step.question.as_ref());
        for choice in questions.clone().flat_map(|question| &question.choices) {
            if choice.expectations.is_empty() {
                continue;
            }
            // Negates all choices of the question, so that some are still right and some wrong.
            let question = questions.clone().find(|it| it.choices.contains(choice)).expect("one");
            let mut text = source.text.to_owned();
            for own in &question.choices {
                let sign = if own.right { '-' } else { '+' };
                text = with_line(&text, own.line, &format!("{sign} {}", own.text));
            }
            let error = error_of(&text);
            assert!(error.contains("this choice is marked "), "{}: {error}", source.name);
            negated += 1;
        }
    }
    assert!(negated > 50, "{negated} choices are checked by the run");
}

const SMALL: &str = "\
# A title
replicas: 3
thrifty: no
reply-on: commit

About the lesson.

## First
Some text.
> put x 1
> settle
expect said: put x 1 = ok
? What next?
+ a read
  expect said: get x = 1
- a write
  expect said: put
= An explanation.

## Second
More text.
> get x @R2
> settle
";

#[test]
fn a_small_lesson_is_parsed_correctly() {
    let lesson = Lesson::parse(SMALL).expect("a lesson");
    assert_eq!((lesson.title.as_str(), lesson.about.as_str()), ("A title", "About the lesson."));
    assert_eq!((lesson.config.replicas(), lesson.config.options.thrifty), (3, false));
    assert_eq!((lesson.points, lesson.steps.len()), (1, 2));
    let report = lesson.check().expect("the lesson is correct");
    assert_eq!(
        report.to_string(),
        "2 steps, 4 commands, 1 expectation, 1 question (1 answered by the run): all expectations are met"
    );
}

#[test]
fn a_failed_expectation_is_reported_with_its_line() {
    for (from, to, reason) in [
        (
            "expect said: put x 1 = ok",
            "expect said: put x 1 = no",
            "line 12: no line of the command output contains \"put x 1 = no\"",
        ),
        (
            "expect said: put x 1 = ok",
            "expect 2 said: put",
            "1 line of the command output contains \"put\", not 2",
        ),
        (
            "expect said: get x = 1",
            "expect said: get x = 2",
            "line 14: this choice is marked right, but",
        ),
        ("expect said: put\n", "expect said: get\n", "line 16: this choice is marked wrong"),
        ("> get x @R2", "> get x @R3", "line 22: unknown replica R3; the cluster has R0 to R2"),
        ("> get x @R2", "> deliver R0-9", "line 22: no message R0-9 is on its way"),
        ("said: put x 1 = ok", "status R7.0: x", "line 12: unknown replica R7"),
    ] {
        assert!(SMALL.contains(from), "{from}");
        let error = error_of(&SMALL.replacen(from, to, 1));
        assert!(error.contains(reason), "{to}: {error}");
    }
}

#[test]
fn an_invalid_lesson_is_rejected_with_its_line() {
    for (from, to, reason) in [
        ("# A title", "A title", "line 1: the title is missing; a lesson begins with #"),
        ("# A title", "#", "line 1: the title is empty"),
        ("About the lesson.", "# Another", "line 6: a lesson has only one title"),
        ("replicas: 3", "replicas: 4", "line 2: a cluster has 3, 5, 7 or 9 replicas"),
        ("thrifty: no", "thrifty: maybe", "line 3: thrifty must be yes or no"),
        ("reply-on: commit", "reply-on: never", "line 4: reply-on must be execute or commit"),
        ("thrifty: no", "points: 1.5", "line 3: points must be a whole number from 0 to 1000"),
        ("thrifty: no", "points: 1001", "line 3: points must be a whole number from 0 to 1000"),
        ("thrifty: no", "colour: red", "line 3: unknown setting \"colour\""),
        ("thrifty: no", "panes: graph", "line 3: unknown pane \"graph\"; the panes are space-time"),
        ("Some text.", "panes: logs, log", "line 9: unknown pane \"log\""),
        ("Some text.", "panes: logs, logs", "line 9: the pane logs is named twice"),
        ("Some text.", "panes:", "line 9: name 1 to 3 panes"),
        ("Some text.", "panes: logs trace cluster messages", "line 9: name 1 to 3 panes"),
        ("> put x 1", "> putt x 1", "line 10: unknown command 'putt'"),
        ("> put x 1", ">", "line 10: the command after > is missing"),
        ("expect said: put x 1 = ok", "expect said", "line 12: write an expectation as"),
        ("expect said: put x 1 = ok", "expect put x 2: ok", "\"put x 2\" changes the cluster"),
        ("expect said: put x 1 = ok", "expect help: put", "line 12: write an expectation as"),
        ("? What next?\n", "", "line 13: this line must be part of a question"),
        ("+ a read", "- a read", "line 13: no choice is right"),
        ("- a write", "+ a write", "line 13: every choice is right"),
        ("- a write\n  expect said: put\n", "", "line 13: a question needs at least two choices"),
        ("= An explanation.", "", "line 13: the explanation is missing"),
        (
            "= An explanation.",
            "= A second one.\n= An explanation.",
            "line 19: a question has only one",
        ),
        ("= An explanation.", "= A second one.\n+ c", "line 19: a question ends its step"),
        ("= An explanation.", "= A second one.\n> run", "line 19: a question ends its step"),
        ("= An explanation.", "= A second one.\nMore.", "line 19: a question ends its step"),
        ("+ a read", "+ a\n+ b\n+ c\n+ d\n- e\n- f", "line 19: a question has at most 5 choices"),
        ("More text.\n", "", "line 20: this step has no text"),
        ("## First\nSome text.\n", "", "this line must be part of a step, which begins with ##"),
    ] {
        assert!(SMALL.contains(from), "{from}");
        let error = error_of(&SMALL.replacen(from, to, 1));
        assert!(error.contains(reason), "{to}: {error}");
    }
    let (first, _) = SMALL.split_once("## Second").expect("a second step");
    assert_eq!(error_of(first), "line 15: no step follows that could check this");
    assert!(error_of("").starts_with("line 1: the title is missing"));
    assert_eq!(error_of("# T\n"), "line 1: the lesson has no steps; a step begins with ##");
}

/// The example in the documentation is a correct lesson.
#[test]
fn the_documented_example_is_correct() {
    let document = documents::read("teach/write-a-lesson.md");
    let examples = documents::blocks(&document, "lesson");
    let [example] = examples.as_slice() else { panic!("{} examples", examples.len()) };
    let report = check(example).unwrap_or_else(|error| panic!("{error}\n{example}"));
    assert_eq!(documents::blocks(&document, "checked"), [format!("mine.lesson: {report}")]);
}

proptest! {
    #![proptest_config(cases(256))]

    /// Any modified lesson either parses or causes an error message with a line number. The parser
    /// never panics.
    #[test]
    fn scaled_modified_lessons_never_cause_a_panic(
        which in 0..BUILT_IN.len(),
        from in 0usize..200,
        count in 0usize..20,
        line in "[#+=?>%a-z0-9 :-]{0,12}",
    ) {
        let lines: Vec<&str> = BUILT_IN[which].text.lines().collect();
        let from = from.min(lines.len());
        let to = (from + count).min(lines.len());
        let text = [&lines[..from], &[line.as_str()], &lines[to..]].concat().join("\n");
        if let Err(error) = Lesson::parse(&text) {
            prop_assert!(error.to_string().starts_with("line "));
        }
    }
}
