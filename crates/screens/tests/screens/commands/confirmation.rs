//! Which actions the monitor asks about, by the way in which they arrive.

use epaxos_screens::model::context::Severity;
use epaxos_screens::{FrontEnd, RunKind};

use crate::LARGE;
use crate::commands::typing_in_panes::type_at;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

#[derive(Clone, Copy, Debug)]
enum Input {
    Line(&'static str),
    /// A line that the user begins while the panes have the keys.
    StrayLine(&'static str),
    Key(&'static str),
    /// The last of these keys.
    AmidLetters(&'static str),
    Click(&'static str),
}

/// Each input, after the keys that lead to its screen.
const INPUTS: [(&str, Input); 25] = [
    ("1", Input::Line("put x 1")),
    ("1", Input::Line("settle")),
    ("1", Input::Line("pause")),
    ("1", Input::Line("loss 5")),
    ("1", Input::Line("crash R1")),
    ("1", Input::Line("quit")),
    ("1", Input::StrayLine("put x 1")),
    ("1", Input::StrayLine("pause")),
    ("1", Input::StrayLine("loss 5")),
    ("1", Input::StrayLine("crash R1")),
    ("1", Input::StrayLine("reset")),
    ("1 p", Input::StrayLine("crash R1")),
    ("1", Input::Key(" ")),
    ("1", Input::Key("c")),
    ("1", Input::Key("q")),
    ("1 p", Input::Key("b")),
    ("1 p", Input::Key("c")),
    ("7", Input::Key("x")),
    ("7", Input::Key("b")),
    ("1", Input::AmidLetters("jkc")),
    ("1", Input::AmidLetters("jkq")),
    ("1 j", Input::Click("write")),
    ("1 j", Input::Click("crash")),
    ("1 j", Input::Click("pause")),
    ("7", Input::Click("cut it")),
];

impl Input {
    fn give(self, user: &mut User, is_repeated: bool) {
        match self {
            Self::Line(line) | Self::StrayLine(line) => {
                if matches!(self, Self::Line(_)) && !is_repeated {
                    user.press("i");
                    user.wait(2_000);
                }
                // A refused line stays at the prompt.
                if user.app.prompt().text().is_empty() {
                    type_at(user, 100, line);
                }
                user.press("Enter");
            }
            Self::AmidLetters(keys) if is_repeated => type_at(user, 100, &keys[keys.len() - 1..]),
            Self::Key(keys) | Self::AmidLetters(keys) => type_at(user, 100, keys),
            Self::Click(label) => {
                let offers = epaxos_screens::chrome::offers(&user.app);
                let offer = offers.iter().find(|offer| offer.label == label);
                let area = offer.unwrap_or_else(|| panic!("{label}: {}", user.text())).area;
                user.click(area.x, area.y);
            }
        }
    }
}

/// Returns the question on the screen.
fn question(user: &User) -> Option<String> {
    if user.app.prompt().error().is_some() {
        return user.text().contains("Enter runs it").then(|| "Enter runs it".to_owned());
    }
    let (message, severity) = user.app.context().feedback.message.clone()?;
    let asks =
        severity == Severity::Bad && ["again", "repeat"].iter().any(|it| message.contains(it));
    asks.then_some(message)
}

/// Repeats an input until it has an effect. Returns the questions on the way.
fn questions(kind: RunKind, has_agreed: bool, way: &str, input: Input) -> Vec<String> {
    let mut user = User::with(ScriptedCluster::after(&["put x 0", "settle"]), LARGE);
    user.reopen_as(kind);
    user.app.settings_mut().starts_clusters = true;
    user.app.settings_mut().front_end = FrontEnd::Terminal;
    if has_agreed {
        Input::Line("loss 0").give(&mut user, false);
        Input::Line("loss 0").give(&mut user, true);
        user.press("Esc");
    }
    user.wait(0);
    for key in way.split(' ') {
        type_at(&mut user, 100, key);
    }
    let state = |user: &User| {
        let branches = user.app.context().timeline.run_tree().iter().count();
        (user.view().log.len(), user.view().conditions.clone(), branches, user.effects.len())
    };
    let before = state(&user);
    let mut asked = Vec::new();
    loop {
        input.give(&mut user, !asked.is_empty());
        match question(&user).filter(|_question| state(&user) == before) {
            Some(question) => asked.push(question),
            None => return asked,
        }
        assert!(asked.len() < 4, "{input:?} never goes ahead: {asked:?}");
    }
}

#[test]
fn the_questions_before_each_kind_of_input() {
    let clusters = [
        ("own", RunKind::default(), false),
        ("attached", RunKind::Attached, false),
        ("attached, after a first consent", RunKind::Attached, true),
    ];
    let mut lines = Vec::new();
    for (way, input) in INPUTS {
        lines.push(format!("{input:?} after the keys {way}"));
        for (name, kind, has_agreed) in clusters {
            let asked = questions(kind, has_agreed, way, input);
            lines.extend(asked.iter().map(|question| format!("    {name}: {question}")));
        }
    }
    crate::assert_snapshot!("questions", lines.join("\n"));
}
