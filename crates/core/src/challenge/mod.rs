//! Challenges: a start, a goal, and the moves with which a learner may reach it.
//!
//! A challenge is a text file in the form of a [lesson](crate::lesson). Only the steps of a run decide
//! whether it is solved, so every way to the goal counts, and a recording proves it.
//! `docs/teach/write-a-challenge.md` explains how to write one.

pub mod attempt; // An attempt at a challenge: the run so far, and what it has achieved
mod check; // Verifies a challenge for its author, and a learner's run for a teacher
mod goal; // The parts of a goal and its near misses, in the terms of `expect`, `find` and the checker
mod moves; // The moves that a challenge allows
mod parse; // Parses the text of a challenge
pub mod real_rule; // Repeats an attempt with the rule that its challenge has removed, to find where that rule acts

use crate::challenge::goal::GoalPart;
use crate::challenge::moves::AllowedMove;
use crate::lesson::{Lesson, LessonStep, TextLine};
use epaxos_analysis::explain::question::Question;
use epaxos_protocol::rules::removed::RemovedRule;

/// A parsed challenge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Challenge {
    opening: Lesson,
    goal: Vec<GoalPart>,
    /// The mistakes that the author has foreseen, each with its reason.
    misses: Vec<GoalPart>,
    moves: Vec<AllowedMove>,
    limit: Option<u64>,
    /// The question whose answer explains a win.
    why: Option<Question>,
    conclusion: String,
    hints: Vec<String>,
    solution: LessonStep,
}

impl Challenge {
    /// Returns the title, the introduction and the cluster, as a lesson whose only step is the start.
    pub fn opening(&self) -> &Lesson {
        &self.opening
    }

    /// Returns the text that describes the start.
    pub fn situation(&self) -> String {
        text_of(&self.opening.steps[0])
    }

    /// Returns the hints, in order.
    pub fn hints(&self) -> &[String] {
        &self.hints
    }

    /// Returns the text that describes the solution.
    pub fn explanation(&self) -> String {
        text_of(&self.solution)
    }

    /// Returns what every win shows, in the words of the author. It may be empty.
    pub fn conclusion(&self) -> &str {
        &self.conclusion
    }

    /// Returns the most moves of a solution, if the author has set a limit.
    pub fn limit(&self) -> Option<u64> {
        self.limit
    }

    /// Returns the rule that the replicas lack.
    pub fn removed_rule(&self) -> Option<RemovedRule> {
        RemovedRule::of(self.opening.config.options.rules)
    }

    /// Returns the allowed moves, as the file names them.
    pub fn moves(&self) -> Vec<String> {
        self.moves.iter().map(ToString::to_string).collect()
    }
}

/// Joins the paragraphs of a step, unless it has a list or a subheading.
fn text_of(step: &LessonStep) -> String {
    let text = [step.narration.as_slice(), &step.monitor_notes].concat().join("\n");
    let is_prose = |line: &str| TextLine::of(line).marker.is_empty() && !line.starts_with("### ");
    if text.lines().all(is_prose) { text.replace('\n', " ") } else { text }
}

/// A built-in challenge.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct BundledChallenge {
    /// The name, as `learn` accepts it.
    pub name: &'static str,
    /// The name of the lesson that it follows.
    pub lesson: &'static str,
    /// The text.
    pub text: &'static str,
}

impl BundledChallenge {
    /// Parses the text.
    pub fn parse(&self) -> Challenge {
        Challenge::parse(self.text).expect("a test parses each")
    }
}

macro_rules! bundled {
    ($name:literal, $lesson:literal) => {
        BundledChallenge {
            name: $name,
            lesson: $lesson,
            text: include_str!(concat!("../../assets/challenges/", $name, ".challenge")),
        }
    };
}

/// The built-in challenges, in the order of their lessons.
pub const CHALLENGES: &[BundledChallenge] = &[
    bundled!("four-deliveries", "fast-path"),
    bundled!("slow-path", "conflict"),
    bundled!("both-fast", "conflict"),
    bundled!("cycle-of-three", "cycle"),
    bundled!("two-orders", "cycle"),
    bundled!("not-executed", "reads"),
    bundled!("stale-read", "reads"),
    bundled!("keep-the-write", "crash"),
    bundled!("lose-the-write", "crash"),
    bundled!("decide-twice", "two-ballots"),
];
