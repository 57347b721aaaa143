//! Lines that name what does not exist: replicas, steps, instances, messages and commands.

use epaxos_screens::FrontEnd;
use epaxos_screens::RunKind;
use epaxos_screens::ScreenEvent;
use fastrand::Rng;

use crate::commands::every_row::{example_in_help, go, names, person, refusal};
use crate::front_ends::plain::Lines;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::scaled;

/// The way to each mode. Steps after `resize` have other replicas than those before it.
const MODES: &[(&str, &str)] = &[
    ("live", ""),
    ("paused", "pause; put y 1"),
    ("past", "goto #3"),
    ("branch", "what-if #4 drop"),
    ("before a resize", "resize 7; goto #3"),
    ("recording", ""),
    ("attached", ""),
    ("read-only", ""),
    ("browser", ""),
    ("demo", "demo"),
    ("list", "learn"),
    ("lesson", "learn 2; next"),
    ("challenge", "learn four-deliveries; step"),
    ("solution", "learn four-deliveries; hint; hint; hint; solution"),
];

/// The forms of commands beyond their examples.
const FORMS: &[&str] = &[
    "put x 1 @R0",
    "batch 'put x 1' @R0",
    "watch x @R0",
    "deliver instance=R0.0",
    "drop from=R0",
    "dup 5 R0 R1",
    "loss 5 R0 R1",
    "delay 1ms R0 R1",
    "preview R0",
    "resize 7 @R0",
    "why R0",
    "why R0-1",
    "why #1",
    "why R0.0 dep=R1.0",
    "why R0.0 before=R1.0 @R1",
    "what-if #1 crash R1",
    "what-if #1 add 'put x 2' @R1",
    "what-if #1 swap",
    "find phase(R0.0)=noop",
    "find kind=Accept from=R0",
    "until instance=R0.0",
    "until phase(R0.0)=committed",
];

fn in_mode(mode: &str, way: &str) -> User {
    let mut user =
        person(if mode == "demo" { ScriptedCluster::new(5) } else { ScriptedCluster::conflict() });
    match mode {
        "recording" => user.open_recording(),
        "attached" => user.reopen_as(RunKind::Attached),
        "read-only" => user.reopen_as(RunKind::ReadOnly),
        "browser" => user.app.settings_mut().front_end = FrontEnd::Page,
        _ => {}
    }
    go(&mut user, way);
    user
}

/// Returns a word of the same kind that names nothing, if the word has a replica or a step.
fn unknown(word: &str, random: &mut Rng) -> Option<String> {
    let number = random.choice(["999", "4294967295", "18446744073709551615"]).unwrap();
    if word.starts_with('#') {
        return Some(format!("#{number}"));
    }
    let (before, after) = word.split_once('R')?;
    let rest = after.strip_prefix(char::is_numeric)?;
    Some(match rest.split_at_checked(1) {
        // A later instance may still reach its goal.
        Some((sign @ ("." | "-"), end)) if random.bool() && !before.starts_with("phase") => {
            format!("{before}R0{sign}{number}{}", &end[1..])
        }
        _ => format!("{before}R{}{rest}", random.choice([5, 6, 8, 9, 255]).unwrap()),
    })
}

/// Returns a line for each form with such a word, and random arguments for all other rows. The flag says that
/// the line has the form of its command.
fn lines(random: &mut Rng) -> Vec<(String, bool)> {
    let examples = names().into_iter().filter_map(|name| example_in_help(&name));
    let mut lines = Vec::new();
    for form in examples.chain(FORMS.iter().map(ToString::to_string)) {
        let mut words: Vec<String> = form.split(' ').map(str::to_owned).collect();
        let changes =
            words.iter().enumerate().filter_map(|(at, word)| Some((at, unknown(word, random)?)));
        let changes: Vec<_> = changes.collect();
        if let Some((at, word)) = random.choice(changes) {
            words[at] = word;
            // `wipe` with a new ID adds that replica.
            lines.push((words.join(" "), words[0] != "wipe"));
        }
    }
    for name in names() {
        let kinds = ["R0", "@R0", "#1", "R0.0", "R0-1", "to=R0", "instance=R0.0"];
        let words =
            (0..random.u8(1..=2)).map(|_| unknown(random.choice(kinds).unwrap(), random).unwrap());
        lines.push((format!("{name} {}", words.collect::<Vec<_>>().join(" ")), false));
    }
    lines
}

fn check_mode(seed: u64, share: usize) {
    let (mode, way) = MODES[usize::try_from(seed).unwrap() % MODES.len()];
    let mut random = Rng::with_seed(seed);
    let mut lines = lines(&mut random);
    random.shuffle(&mut lines);
    let mut user = in_mode(mode, way);
    for (line, has_form) in lines.into_iter().step_by(share) {
        println!("seed {seed}, {mode}: {line}");
        user.clear_message();
        let before = user.app.context().timeline.position();
        user.send(ScreenEvent::Paste(format!("# a comment\n{line}\n")));
        let is_explained = refusal(&user).is_some() || user.app.window().is_some();
        let message = &user.app.context().feedback.message;
        let screen = user.text();
        assert!(is_explained || message.is_some() || !has_form, "no sentence\n{screen}");
        // Names of branches and files, texts and rules for later messages may be anything.
        if !is_explained || mode == "demo" || user.app.context().timeline.position() != before {
            user = in_mode(mode, way);
        }
    }
}

#[test]
fn some_unknown_names_get_a_sentence() {
    for seed in [0, 3] {
        check_mode(seed, 12);
    }
}

#[test]
#[ignore = "long"]
fn long_every_row_explains_unknown_names_in_every_mode() {
    let count = MODES.len() as u64;
    for seed in 0..scaled(4 * count).max(count) {
        check_mode(seed, 1);
    }
}

#[test]
fn every_row_explains_unknown_names_without_a_screen() {
    for (line, has_form) in lines(&mut Rng::with_seed(1)) {
        let mut user = Lines::new(FrontEnd::Plain);
        user.enter("put x 1");
        assert!(!user.enter(&line).is_empty() || !has_form, "{line}");
    }
}

fn refusal_of(way: &str) -> String {
    let mut user = person(ScriptedCluster::new(5));
    go(&mut user, way);
    refusal(&user).unwrap_or_else(|| panic!("{way}\n{}", user.text()))
}

#[test]
fn what_if_checks_the_replicas_of_the_changed_step() {
    for change in ["crash R5", "add \"put x 2\" @R5"] {
        for before in ["put x 1", "put x 1; resize 7"] {
            let refusal = refusal_of(&format!("{before}; what-if #1 {change}"));
            assert_eq!(refusal, "unknown replica R5; the cluster has R0 to R4");
        }
    }
}

#[test]
fn a_goal_checks_its_replicas() {
    for line in ["find from=R6", "find instance=R6.0", "until to=R6", "until phase(R6.0)=noop"] {
        assert_eq!(refusal_of(line), "unknown replica R6; the cluster has R0 to R4");
    }
}

#[test]
fn a_step_that_begins_a_comment_gets_a_warning() {
    for (line, is_refused) in
        [("what-if drop #2", true), ("what-if #2 drop", false), ("goto #2 # early", false)]
    {
        let mut user = person(ScriptedCluster::conflict());
        go(&mut user, line);
        assert_eq!(user.text().contains("#2 begins a comment here"), is_refused, "{line}");
    }
}

#[test]
fn why_checks_its_replicas() {
    for question in ["R6.0", "R6", "R6-1", "R0.0 @R6", "R0.0 dep=R6.0"] {
        let refusal = refusal_of(&format!("put x 1; why {question}"));
        assert_eq!(refusal, "unknown replica R6; the cluster has R0 to R4");
    }
}

#[test]
fn a_question_outlasts_the_way_back_to_a_smaller_cluster() {
    for question in ["R6.0", "R6", "R0.0 @R6", "R0.0 dep=R6.0"] {
        let mut user = person(ScriptedCluster::conflict());
        go(&mut user, &format!("resize 7; put x 3 @R6; graph; why {question}"));
        user.go_to(3);
        user.send(ScreenEvent::Frame);
        assert!(user.text().contains("5 replicas"));
    }
}

#[test]
fn a_view_refuses_arguments_in_its_own_name() {
    for view in ["graph", "logs", "trace", "overview", "store", "execution order"] {
        let expected = format!("{view} takes no arguments; remove \"R1\"");
        assert_eq!(refusal_of(&format!("{view} R1")), expected);
    }
}

#[test]
fn an_abbreviation_points_to_its_command() {
    let meant = [("h", "help"), ("s", "step"), ("c", "continue"), ("b", "back"), ("p", "pause")];
    for (line, name) in
        meant.into_iter().chain([("p x 1", "put"), ("pa", "pause"), ("grpah", "graph")])
    {
        assert!(
            refusal_of(line).ends_with(&format!("; did you mean {name}?")),
            "{}",
            refusal_of(line)
        );
    }
    assert_eq!(refusal_of("x"), "unknown command 'x'");
    let mut user = person(ScriptedCluster::new(5));
    go(&mut user, "X");
    assert!(refusal(&user).is_none() && user.text().contains("executed"), "{}", user.text());
}

#[test]
fn a_harmless_word_gets_no_harmful_suggestion() {
    for word in ["edit", "preset", "dump", "less", "trash", "suit", "replay", "duplicates"] {
        let mut user = person(ScriptedCluster::new(5));
        go(&mut user, word);
        let said = refusal(&user).unwrap_or_default();
        let harmful = ["exit", "quit", "reset", "dup", "loss", "crash", "replace"];
        assert!(harmful.iter().all(|name| !said.contains(&format!("mean {name}"))), "{said}");
    }
}
