//! Each command that a screen, a lesson or an error suggests is accepted there as written.

use std::collections::BTreeSet;

use epaxos_core::challenge::CHALLENGES;
use epaxos_core::lesson::{BUILT_IN, Lesson};
use epaxos_screens::FrontEnd;
use epaxos_screens::chrome::offers;
use epaxos_screens::command::offer::OfferAction;
use epaxos_screens::widgets::overlay::Overlay;

use crate::SIZES;
use crate::commands::every_row::{go, person, refusal, somewhere};
use crate::time_travel::branches::command;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::{sample, scaled};

/// The words before and after a command in a sentence. The command has no semicolon, and may end the sentence.
const FRAMES: &[(&str, &str)] = &[
    ("Type ", " to "),
    ("type '", "'"),
    ("; type ", ""),
    ("; try ", ", which"),
    ("; try ", ""),
    ("for example: ", ""),
    (", such as ", ""),
    ("with spaces: ", ""),
    ("quotation marks: ", ""),
    ("did you mean ", "?"),
    ("; ", " fires it"),
    ("; ", " starts one"),
    ("; ", " stops "),
    ("; ", " lists "),
    ("; ", " describes it"),
    ("here, ", " copies "),
    ("", " returns to this position"),
];

/// Ways to a message that suggests a command.
const MESSAGES: &[&str] = &[
    "put x 1; bookmark 'my mark'",
    "put x 1; what-if #1 drop",
    "put x 1; find noop; find noop",
    "crash R0; put x 1",
    "load",
    "load 0.001/s",
    "put x=1",
    "put x",
    "partition R0,R1",
    "put x 1; what-if #1 explode",
    "h",
    "put x hello world",
    "put x #fff",
    "batch put x 1",
    "statsu",
    "lern",
    "learn 99",
    "undo",
    "share",
    "wipe R1; why R1",
    "learn stale-read; solution",
];

/// Ways to a screen with a remedy.
const FAULTS: &[&str] = &[
    "",
    "partition R0 R1 / R2 R3 / R4",
    "crash R1; crash R2; crash R3",
    "wipe R1",
    "load 3/s conflict=80",
    "slow; load 1/s",
];

fn in_sentence(sentence: &str) -> Option<String> {
    FRAMES.iter().find_map(|(before, after)| {
        let mut starts =
            sentence.match_indices(before).map(|(at, _)| &sentence[at + before.len()..]);
        starts.find_map(|rest| {
            let line = if after.is_empty() { rest } else { rest.split_once(after)?.0 };
            (!line.contains(';')).then(|| line.to_owned())
        })
    })
}

/// Returns the command in the error, the answer or the message.
fn in_message(user: &User) -> Option<String> {
    let cx = user.app.context();
    let answer =
        matches!(user.app.window(), Some(Overlay::Why)).then(|| cx.answer_text()).flatten();
    let message = cx.feedback.message.clone().map(|(said, _)| said);
    in_sentence(&refusal(user).or(answer).or(message)?)
}

/// Returns the lines of the offers, and the labels that a challenge shows without a key.
fn in_offers(user: &User) -> Vec<String> {
    let lines = offers(&user.app).into_iter().filter_map(|offer| match offer.action {
        OfferAction::Type(_) | OfferAction::Execute(_)
            if user.app.monitor().shown_challenge().is_some()
                && offer.keys.is_empty()
                && is_word(&offer.label) =>
        {
            Some(offer.label)
        }
        OfferAction::Type(lines) => Some(lines.join("; ")),
        _ => None,
    });
    lines.collect()
}

/// Whether a label is neither a tab nor a sentence.
fn is_word(label: &str) -> bool {
    label.starts_with(char::is_lowercase)
}

fn after(way: &str) -> User {
    let mut user = person(ScriptedCluster::new(5));
    go(&mut user, way);
    user
}

#[track_caller]
fn assert_accepts(mut user: User, line: &str, way: &str) {
    user.clear_message();
    go(&mut user, line);
    assert_eq!(refusal(&user), None, "\"{line}\" after {way}\n{}", user.text());
}

#[test]
fn the_command_in_a_message_is_accepted() {
    for way in MESSAGES {
        let user = after(way);
        let line = in_message(&user).unwrap_or_else(|| panic!("{way}\n{}", user.text()));
        assert_accepts(user, &line, way);
    }
}

#[test]
fn the_sleep_that_a_scripted_branch_suggests_is_accepted() {
    for way in ["put x 1; goto #1; crash R0; run", "put x 1; branch; load 1/s"] {
        let mut user = after("");
        user.app.settings_mut().front_end = FrontEnd::Film;
        go(&mut user, way);
        let line = in_message(&user).unwrap_or_else(|| panic!("{way}\n{}", user.text()));
        assert_accepts(user, &line, way);
    }
}

#[test]
#[ignore = "long"]
fn long_the_commands_on_a_screen_are_accepted() {
    for way in FAULTS {
        for line in in_offers(&after(way)) {
            assert_accepts(after(way), &line, way);
        }
    }
    let mut seen = BTreeSet::new();
    for seed in 0..scaled(320) {
        let (user, way) = somewhere(seed);
        let mut lines = in_offers(&user);
        // The correction of a word is no whole line.
        lines.extend(in_message(&user).filter(|line| line != "put"));
        lines.retain(|line| seen.insert((line.clone(), way.clone())));
        for line in lines {
            assert_accepts(somewhere(seed).0, &line, &way);
        }
    }
    assert!(seen.len() > 10, "{seen:?}");
}

#[test]
#[ignore = "long"]
fn long_the_commands_of_a_challenge_are_accepted_at_each_stage() {
    let stages = ["step", "hint; hint; hint", "solution", "play", "deliver all", "real rule"];
    for source in sample(CHALLENGES) {
        for count in 0..=stages.len() {
            let way = format!("learn {}; {}; theme dark", source.name, stages[..count].join("; "));
            for line in in_offers(&after(&way)) {
                assert_accepts(after(&way), &line, &way);
            }
        }
    }
}

#[test]
#[ignore = "long"]
fn long_the_commands_of_a_lesson_are_accepted_on_their_pages() {
    let mut tried = 0;
    for source in BUILT_IN {
        let at_page = |page| {
            let mut user = after(&format!("learn {}", source.name));
            while user.app.context().lesson().unwrap().page < page {
                user.press("Enter");
            }
            user
        };
        let steps = Lesson::parse(source.text).unwrap().steps;
        let in_text = steps.iter().enumerate().flat_map(|(page, step)| {
            let orders = step
                .monitor_notes
                .iter()
                .chain(&step.narration)
                .filter(|text| text.contains("Type "));
            orders.map(move |text| (page, in_sentence(text).expect(text)))
        });
        let mut end = at_page(steps.len());
        end.resize(120, 60);
        let at_end = in_offers(&end).into_iter().map(|line| (steps.len(), line));
        for (page, line) in in_text.chain(at_end) {
            assert_accepts(at_page(page), &line, source.name);
            tried += 1;
        }
    }
    assert!(tried > CHALLENGES.len(), "{tried}");
}

#[test]
#[ignore = "long"]
fn long_the_examples_of_help_are_accepted() {
    for way in ["pause; put x 1; help", "learn four-deliveries; step; help"] {
        let help = after(way).app.text_to_copy().unwrap();
        for (line, _) in help.lines().filter_map(|line| line.split_once("  ")) {
            assert_accepts(after(way), line, way);
        }
    }
}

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
