//! The same lines have the same effect and the same answers: typed, as keys and in a pipe, live and in a branch.
//!
//! A transcript has a command in each line. After `=>` stands a part of its answer, and after `=!` a part of its refusal.

use epaxos_screens::FrontEnd;
use epaxos_screens::app::Mode;

use crate::commands::every_row::{go, refusal};
use crate::front_ends::plain::Lines;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Typed,
    /// With a key where a command has one.
    Keys,
    Piped,
}

enum Monitor {
    Screen(Box<User>, Way),
    Pipe(Box<Lines>),
}

/// The keys in the panes that do the same as a line.
const KEYS: [(&str, &str); 9] = [
    ("pause", "Space"),
    ("run", "Space"),
    ("step", "."),
    ("round", "N"),
    ("step all", "T"),
    ("back", ","),
    ("crash R0", "c"),
    ("wake R0", "W"),
    ("release", "r"),
];

impl Monitor {
    fn new(way: Way) -> Self {
        if way == Way::Piped {
            return Self::Pipe(Box::new(Lines::new(FrontEnd::Pipe)));
        }
        Self::Screen(Box::new(User::with(ScriptedCluster::new(5), (200, 50))), way)
    }

    /// Returns what the monitor shows after a line, and why it has refused it.
    fn enter(&mut self, line: &str) -> (String, Option<String>) {
        match self {
            Self::Pipe(pipe) => (pipe.enter(line), pipe.complaints().pop()),
            Self::Screen(user, way) => {
                match KEYS.iter().find(|(name, _)| *name == line && *way == Way::Keys) {
                    Some((_, key)) => {
                        // In the panes, with no window and no earlier message.
                        go(user, "order");
                        user.press("Esc Esc");
                        assert_eq!(user.app.mode(), Mode::Normal);
                        user.press(key);
                    }
                    None => go(user, line),
                }
                (user.text(), refusal(user))
            }
        }
    }

    /// Returns the state of all replicas, and the steps that have led to it.
    fn finish(self) -> Vec<String> {
        let app = match self {
            Self::Screen(user, _) => user.app.into_monitor(),
            Self::Pipe(pipe) => pipe.finish(),
        };
        app.context().view().trace.iter().map(ToString::to_string).collect()
    }
}

fn play(transcript: &str, way: Way, first: &str) -> Vec<String> {
    let mut monitor = Monitor::new(way);
    for row in first.lines().chain(transcript.lines()).map(str::trim).filter(|row| !row.is_empty())
    {
        let (line, refused) =
            row.split_once(" =! ").map_or((row, None), |(line, why)| (line, Some(why)));
        let (line, answer) = line.split_once(" => ").unwrap_or((line, ""));
        let (said, refusal) = monitor.enter(line);
        let place = format!("{way:?} {first}: {row}\n{refusal:?}\n{said}");
        assert!(said.contains(answer), "{place}");
        assert_eq!(refusal.is_some(), refused.is_some(), "{place}");
        assert!(refusal.zip(refused).is_none_or(|(given, why)| given.contains(why)), "{place}");
    }
    monitor.finish()
}

/// Plays a transcript in every way, and returns its trace.
fn agree(transcript: &str) -> String {
    let expected = play(transcript, Way::Typed, "");
    for way in [Way::Typed, Way::Keys, Way::Piped] {
        for first in ["", "branch"] {
            assert_eq!(play(transcript, way, first), expected, "{way:?} {first}");
        }
    }
    expected.join("\n")
}

#[test]
fn an_answered_proposal_is_not_open() {
    agree(
        "put a 1 => put a 1 = ok
         back 2
         put x 1 => put x 1 = ok
         settle
         answered
         batch 'put y 2' 'get y' @R3 => get y = 2
         answered",
    );
}

#[test]
fn a_position_remembers_its_open_proposals() {
    agree(
        "pause
         put x 1
         step
         answered =! put x 1 is open
         back
         answered =! put x 1 is open
         step
         answered =! put x 1 is open
         settle => put x 1 is open
         step 3
         answered
         goto start
         answered",
    );
}

#[test]
fn a_step_delivers_delayed_messages() {
    let trace = agree(
        "topology revisited-5
         pause
         put x 1
         step
         step 2
         answered =! put x 1 is open
         step => put x 1 = ok
         step 100
         step =! no message is held",
    );
    assert_eq!(trace.matches("executed put x 1").count(), 5, "{trace}");
}

#[test]
fn steps_alone_lead_through_a_recovery() {
    let trace = agree(
        "pause
         put x 1
         round
         crash R0 =! outcome unknown
         step all
         step
         step all
         get x @R1
         run => get x = 1",
    );
    assert!(trace.contains("Recover R0.0"), "{trace}");
}

#[test]
fn a_refused_proposal_is_not_open() {
    agree(
        "crash R0
         put x 1 =! R0 is down
         put x 1 @R7 =! unknown replica R7
         put x @R2 =! write put x \"@R2\"
         answered
         restart R0
         burst 4
         answered",
    );
}

#[test]
fn a_retry_closes_its_request() {
    agree(
        "pause
         put x 1 as=ann#1
         put x 1 as=ann#1 @R1
         answered =! put x 1 is open
         run => put x 1 = ok
         answered
         get x => get x = 1",
    );
}

#[test]
fn until_stops_at_its_goal() {
    agree(
        "pause
         put x 1
         until phase(R0.0)=committed => committed at #4
         answered
         until noop =! noop was not reached",
    );
}
