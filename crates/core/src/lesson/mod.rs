//! Lessons: runs with explanations, and questions about the next step.
//!
//! A lesson is a readable text file. Its commands belong to the script language and run in the
//! simulator. The run must satisfy the expectations of the lesson, including those below the
//! choices of its questions. `docs/teach/write-a-lesson.md` explains how to write a lesson.

pub mod expectation; // Expectations: claims of a lesson about its run
mod markup; // The part of Markdown that the text of a lesson may use: lists, subheadings, bold, italics and code
pub(crate) mod parse; // Parses the text of a lesson
pub mod play; // Plays a lesson step by step, and checks its expectations
mod saved_answers; // Finds the choice of a saved answer
pub mod side_pane; // The panes that a lesson names, to be shown beside its text
pub(crate) mod typos; // Finds lines of prose that their author probably meant as an expectation, a setting or a command

use crate::lesson::expectation::Expectation;
use crate::lesson::side_pane::SidePane;
use crate::script::command::ScriptCommand;
use epaxos_observe::events::cluster_event::ClusterConfig;

pub use crate::lesson::markup::{Emphasis, TextLine};

/// A parsed lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lesson {
    /// The title.
    pub title: String,
    /// The introduction, in one or two sentences.
    pub about: String,
    /// The configuration of the cluster.
    pub config: ClusterConfig,
    /// The points that a submission receives for passing, if the lesson grades it.
    pub points: u32,
    /// The steps, at least one.
    pub steps: Vec<LessonStep>,
    /// The valid lines that may not do what their author meant.
    pub warnings: Vec<LessonError>,
}

/// A step: commands, an explanation, and a question about the next step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LessonStep {
    /// The line of the heading, from 1.
    pub line: usize,
    /// The heading.
    pub heading: String,
    /// The paragraphs of the explanation.
    pub narration: Vec<String>,
    /// Further paragraphs that only the monitor shows, because they name its keys or screens.
    pub monitor_notes: Vec<String>,
    /// The panes beside the step, the most important first. Empty if neither the step nor the lesson
    /// names any.
    pub panes: Vec<SidePane>,
    /// The commands that run when the step starts, each with its line.
    pub commands: Vec<(usize, ScriptCommand)>,
    /// The expectations that must hold after the commands.
    pub expectations: Vec<Expectation>,
    /// The question at the end of the step, if any.
    pub question: Option<LessonQuestion>,
}

/// A question with its choices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LessonQuestion {
    /// The line in the file, from 1.
    pub line: usize,
    /// The question.
    pub text: String,
    /// The choices: two to `CHOICES_MAX`.
    pub choices: Vec<LessonChoice>,
    /// The explanation, shown after the answer.
    pub explanation: String,
}

/// A choice of a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LessonChoice {
    /// The line in the file, from 1.
    pub line: usize,
    /// The text.
    pub text: String,
    /// Whether the choice is right.
    pub right: bool,
    /// The expectations that must hold after the next step if the choice is right.
    pub expectations: Vec<Expectation>,
}

/// A syntax error in a lesson, or an expectation that does not hold.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct LessonError {
    /// The line, from 1.
    pub line: usize,
    /// The error.
    pub reason: String,
}

impl LessonError {
    pub(crate) fn new(line: usize, reason: impl Into<String>) -> Self {
        Self { line, reason: reason.into() }
    }
}

impl Lesson {
    /// Returns the number of questions.
    pub fn questions(&self) -> usize {
        self.steps.iter().filter(|step| step.question.is_some()).count()
    }
}

/// A built-in lesson.
#[derive(Clone, Copy, Debug)]
pub struct BundledLesson {
    /// The name, as `learn` accepts it.
    pub name: &'static str,
    /// The text.
    pub text: &'static str,
}

/// The built-in lessons, in the recommended order. Links name them by number, so a new one comes last.
pub const BUILT_IN: &[BundledLesson] = &[
    BundledLesson {
        name: "fast-path",
        text: include_str!("../../assets/lessons/1-fast-path.lesson"),
    },
    BundledLesson {
        name: "conflict",
        text: include_str!("../../assets/lessons/2-conflict.lesson"),
    },
    BundledLesson { name: "cycle", text: include_str!("../../assets/lessons/3-cycle.lesson") },
    BundledLesson { name: "reads", text: include_str!("../../assets/lessons/4-reads.lesson") },
    BundledLesson { name: "thrifty", text: include_str!("../../assets/lessons/5-thrifty.lesson") },
    BundledLesson { name: "crash", text: include_str!("../../assets/lessons/6-crash.lesson") },
    BundledLesson { name: "match", text: include_str!("../../assets/lessons/7-match.lesson") },
    BundledLesson {
        name: "two-ballots",
        text: include_str!("../../assets/lessons/8-two-ballots.lesson"),
    },
    BundledLesson {
        name: "wide-area",
        text: include_str!("../../assets/lessons/9-wide-area.lesson"),
    },
    BundledLesson {
        name: "durability",
        text: include_str!("../../assets/lessons/10-durability.lesson"),
    },
    BundledLesson {
        name: "space-time",
        text: include_str!("../../assets/lessons/11-space-time.lesson"),
    },
    BundledLesson { name: "hot-key", text: include_str!("../../assets/lessons/12-hot-key.lesson") },
    BundledLesson {
        name: "transfers",
        text: include_str!("../../assets/lessons/13-transfers.lesson"),
    },
    BundledLesson {
        name: "lost-disk",
        text: include_str!("../../assets/lessons/14-lost-disk.lesson"),
    },
];

/// Returns the index of the built-in lesson with a name or a number from 1.
pub fn find_lesson(word: &str) -> Option<usize> {
    let number = word.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
    let number = number.filter(|number| *number < BUILT_IN.len());
    number.or_else(|| BUILT_IN.iter().position(|source| source.name == word))
}

/// The largest number of choices: one for each letter from `a` to `e`.
const CHOICES_MAX: usize = 5;
