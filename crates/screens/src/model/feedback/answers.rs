//! The results of the user's commands. One input may have several, as a batch or a paste does, and none
//! may hide another.

use std::collections::VecDeque;

use crate::cells::text;
use crate::model::context::Severity;
use epaxos_observe::text::count::counted;

/// A result of one line.
#[derive(Clone, Debug)]
struct Said {
    text: String,
    kind: ResultKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResultKind {
    /// The answer to a write, which only says that it is done.
    Written,
    /// Any other answer to a proposal.
    Answer,
    /// The output of another command.
    Remark,
}

/// The results since the last input.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    results: Results,
}

#[derive(Debug, Default)]
struct Results {
    said: VecDeque<Said>,
    /// The number of results that have left `said`.
    omitted: usize,
    /// The last error.
    error: Option<String>,
    /// The name of the proposal that it is about.
    failed: Option<String>,
    /// The outputs of several lines, each with its command.
    outputs: VecDeque<(String, Vec<String>)>,
}

impl Answers {
    /// Begins the results of another input.
    pub(crate) fn begin(&mut self) {
        self.results = Results::default();
    }

    pub(crate) fn add(&mut self, text: String, kind: ResultKind) {
        let Results { said, omitted, .. } = &mut self.results;
        said.push_back(Said { text, kind });
        let writes = (0..said.len()).filter(|index| said[*index].kind == ResultKind::Written);
        let surplus = writes.rev().nth(WRITES_MAX).or((said.len() > RESULTS_MAX).then_some(0));
        if let Some(index) = surplus {
            said.remove(index);
            *omitted += 1;
        }
    }

    /// `proposal` is the name of the one that has failed.
    pub(crate) fn add_error(&mut self, sentence: String, proposal: Option<String>) {
        self.results.error = Some(sentence);
        self.results.failed = proposal;
    }

    /// Forgets the error about a proposal.
    pub(crate) fn withdraw_error(&mut self, proposal: &str) {
        if self.results.failed.as_deref() == Some(proposal) {
            self.results.error = None;
        }
    }

    pub(crate) fn add_output(&mut self, title: String, lines: Vec<String>) {
        let outputs = &mut self.results.outputs;
        outputs.push_back((title, lines));
        if outputs.len() > OUTPUTS_MAX {
            outputs.pop_front();
        }
    }

    fn lines(&self) -> Vec<String> {
        let Results { said, omitted, .. } = &self.results;
        let count = (*omitted > 0).then(|| counted(*omitted, "earlier answer"));
        count.into_iter().chain(said.iter().map(|said| said.text.clone())).collect()
    }

    /// Whether the results of one line are too many for a message.
    pub(crate) fn overflow(&self) -> bool {
        let said = &self.results.said;
        said.len() > 1
            && said.iter().map(|said| text::width(&said.text) + 2).sum::<usize>() > ONE_LINE
    }

    /// Returns the results of one line as a message, or the last one if they overflow.
    pub(crate) fn message(&self) -> (String, Severity) {
        let mut lines = self.lines();
        if self.overflow() {
            lines.drain(..lines.len() - 1);
        }
        let Results { said, error, .. } = &self.results;
        lines.splice(0..0, error.clone());
        let severity = match said.back().map(|said| said.kind) {
            _ if error.is_some() => Severity::Bad,
            Some(ResultKind::Written | ResultKind::Answer) => Severity::Good,
            Some(ResultKind::Remark) | None => Severity::Plain,
        };
        (lines.join("; "), severity)
    }

    /// Returns the title and the lines of the window for all that is too long for a message.
    pub(crate) fn window(&self) -> Option<(String, Vec<String>)> {
        let answers = self.overflow().then(|| ("answers".to_owned(), self.lines()));
        let outputs = self.results.outputs.iter().cloned().chain(answers);
        outputs.reduce(|(title, mut lines), (next_title, next_lines)| {
            lines.extend([String::new(), format!("{next_title}:")]);
            lines.extend(next_lines);
            (title, lines)
        })
    }
}

/// The longest line, in columns, to show above the prompt. Longer ones open in a window, because a
/// message covers what is there.
pub(crate) const ONE_LINE: usize = 200;

/// The most writes of one input whose answers are shown. A burst has thousands.
const WRITES_MAX: usize = 3;

/// The most results of one input.
const RESULTS_MAX: usize = 512;

/// The most long outputs of one input.
const OUTPUTS_MAX: usize = 32;
