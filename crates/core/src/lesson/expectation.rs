//! Expectations: claims of a lesson about its run.

use std::fmt;

use crate::script::command::{Inspection, ScriptCommand};
use crate::script::session::{FAILED, Session};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::text::former_names::{former_wording, wording_with_hold};

/// A claim that a number of lines from a source contain a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expectation {
    /// The line in the lesson, from 1.
    pub line: usize,
    /// The expected number of lines.
    count: ExpectedCount,
    /// The source of the lines.
    source: LineSource,
    /// The text that the lines contain.
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ExpectedCount {
    Some,
    Exactly(usize),
}

/// The source of the lines that an expectation checks.
#[derive(Clone, Debug, PartialEq, Eq)]
enum LineSource {
    /// The output of a read-only command.
    Query(ScriptCommand),
    /// The output of the step's commands.
    Output,
    /// The lines that the step added to the trace.
    Trace,
}

impl Expectation {
    /// Parses the text after the word `expect`.
    pub(crate) fn parse(line: usize, words: &str) -> Result<Self, String> {
        let (of, text) = words.split_once(": ").ok_or(SYNTAX)?;
        let (count, of) = match of.trim().split_once(' ') {
            Some(("no", rest)) => (ExpectedCount::Exactly(0), rest),
            Some((number, rest)) if number.bytes().all(|byte| byte.is_ascii_digit()) => {
                (ExpectedCount::Exactly(number.parse().map_err(|_| SYNTAX)?), rest)
            }
            _ => (ExpectedCount::Some, of.trim()),
        };
        let source = match of.trim() {
            "said" => LineSource::Output,
            "trace" => LineSource::Trace,
            command => match ScriptCommand::parse(command).map_err(|error| error.to_string())? {
                Some(ScriptCommand::Inspect(Inspection::Help(_))) | None => {
                    return Err(SYNTAX.to_owned());
                }
                Some(command) if command.is_read_only() => LineSource::Query(command),
                Some(command) => {
                    return Err(format!(
                        "\"{command}\" changes the cluster; an expectation needs a read-only \
                         command"
                    ));
                }
            },
        };
        let text = text.trim().to_owned();
        if text.is_empty() {
            return Err(SYNTAX.to_owned());
        }
        Ok(Self { line, count, source, text })
    }

    /// Returns whether the expectation concerns the inner state of replicas, which messages and
    /// replies do not show.
    pub fn is_internal(&self) -> bool {
        match self.source {
            LineSource::Output => false,
            LineSource::Query(_) => true,
            LineSource::Trace => {
                let text = format!(" {} ", self.text);
                INTERNAL.iter().any(|word| text.contains(word))
            }
        }
    }

    /// Whether the author expects that a proposal fails.
    pub fn expects_failure(&self) -> bool {
        self.is_about_output()
            && self.count != ExpectedCount::Exactly(0)
            && self.text.contains(FAILED)
    }

    /// Whether the expectation concerns the output of commands.
    pub(crate) fn is_about_output(&self) -> bool {
        self.source == LineSource::Output
    }

    /// Checks the expectation. The inner error is the reason why it does not hold, as a clause. The
    /// outer error is the reason why it cannot be checked.
    pub fn check(
        &self,
        cluster: &mut impl Cluster,
        output: &[String],
        trace: &[String],
    ) -> Result<Result<(), String>, String> {
        let queried;
        let lines = match &self.source {
            LineSource::Output => output,
            LineSource::Trace => trace,
            LineSource::Query(command) => {
                queried = Session::default().perform(cluster, command)?;
                &queried
            }
        };
        // A stored lesson quotes the words of the release for which it was written.
        let wordings: [fn(&str) -> String; 3] = [str::to_owned, wording_with_hold, former_wording];
        let mut counts = wordings
            .iter()
            .map(|wording| lines.iter().filter(|line| wording(line).contains(&self.text)).count());
        let found = counts.find(|count| *count > 0).unwrap_or_default();
        let holds = match self.count {
            ExpectedCount::Some => found > 0,
            ExpectedCount::Exactly(count) => found == count,
        };
        if holds {
            return Ok(Ok(()));
        }
        let Self { source, text, .. } = self;
        let found = match found {
            0 => format!("no line of {source} contains \"{text}\""),
            1 => format!("1 line of {source} contains \"{text}\""),
            found => format!("{found} lines of {source} contain \"{text}\""),
        };
        let not = match self.count {
            ExpectedCount::Exactly(count @ 1..) => format!(", not {count}"),
            ExpectedCount::Some | ExpectedCount::Exactly(0) => String::new(),
        };
        Ok(Err(found + &not))
    }

    /// Returns the few lines of a step that share the most words with the expected text, in their
    /// order. They show what happened in its place.
    pub fn nearest_lines(&self, output: &[String], trace: &[String]) -> Vec<String> {
        let lines = if self.source == LineSource::Trace { trace } else { output };
        let shared = |line: &String| {
            let is_in_line = |word: &&str| line.split_whitespace().any(|own| own == *word);
            // A long word, such as the kind of a message, says more than an arrow.
            self.text.split_whitespace().filter(is_in_line).map(|word| word.chars().count()).sum()
        };
        let most: usize = lines.iter().map(shared).max().unwrap_or_default();
        let nearest = lines.iter().filter(|line| 3 * shared(line) >= 2 * most);
        nearest.take(NEAREST_MAX).map(|line| line.trim().to_owned()).collect()
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expect ")?;
        match self.count {
            ExpectedCount::Some => {}
            ExpectedCount::Exactly(0) => f.write_str("no ")?,
            ExpectedCount::Exactly(count) => write!(f, "{count} ")?,
        }
        match &self.source {
            LineSource::Query(command) => write!(f, "{command}")?,
            LineSource::Output => f.write_str("said")?,
            LineSource::Trace => f.write_str("trace")?,
        }
        write!(f, ": {}", self.text)
    }
}

impl fmt::Display for LineSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Query(command) => write!(f, "\"{command}\""),
            Self::Output => f.write_str("the command output"),
            Self::Trace => f.write_str("the trace of this step"),
        }
    }
}

const NEAREST_MAX: usize = 8;

const SYNTAX: &str = "write an expectation as: expect [no|NUMBER] SOURCE: TEXT, where SOURCE is \
                      said, trace, or a read-only command such as status R0.0";

/// Words of trace lines that describe the inner state of a replica and no message.
const INTERNAL: [&str; 7] =
    [" executed ", " ignored ", " rule ", " waits for ", " timer ", " repeated ", " truncates "];
