//! The text after the name of a command, as its row reads it.

use std::collections::VecDeque;

use epaxos_core::timeline::goal::Goal;
use epaxos_protocol::id::{ParseIdError, ReplicaId};

/// Why the arguments of a command are refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ArgumentError {
    /// This is missing, such as "a replica".
    Missing(&'static str),
    /// This word follows the last argument.
    Surplus(String),
    /// A sentence that says what is wrong, and what is valid.
    Invalid(String),
}

impl From<String> for ArgumentError {
    fn from(sentence: String) -> Self {
        Self::Invalid(sentence)
    }
}

impl From<ParseIdError> for ArgumentError {
    fn from(error: ParseIdError) -> Self {
        Self::Invalid(error.to_string())
    }
}

/// The arguments that a row has not read yet.
pub(crate) struct Arguments<'a> {
    text: &'a str,
    /// `None` if a quotation mark is not closed.
    words: Option<VecDeque<String>>,
    /// The replicas that were read. The monitor checks that they exist before it executes the line.
    replicas: Vec<ReplicaId>,
}

impl<'a> Arguments<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        // `shlex` would treat a step such as `#12` as the start of a comment.
        let escaped = if text.starts_with('#') { &format!("\\{text}") } else { text };
        Self { text, words: shlex::split(escaped).map(VecDeque::from), replicas: Vec::new() }
    }

    /// Reads all arguments as one text, which may be empty.
    pub(crate) fn text(&mut self) -> &'a str {
        self.words = Some(VecDeque::new());
        self.text
    }

    /// Reads all arguments as one text. `what` describes it for the error, as in "a file".
    pub(crate) fn needed_text(&mut self, what: &'static str) -> Result<&'a str, ArgumentError> {
        Some(self.text()).filter(|text| !text.is_empty()).ok_or(ArgumentError::Missing(what))
    }

    /// Reads the next word, if there is one.
    pub(crate) fn word(&mut self) -> Result<Option<String>, ArgumentError> {
        let unclosed = || "a quotation mark is not closed".to_owned();
        Ok(self.words.as_mut().ok_or_else(unclosed)?.pop_front())
    }

    /// Reads the next word. `what` describes it for the error, as in "a branch".
    pub(crate) fn needed_word(&mut self, what: &'static str) -> Result<String, ArgumentError> {
        self.word()?.ok_or(ArgumentError::Missing(what))
    }

    /// Reads all remaining words.
    pub(crate) fn words(&mut self) -> Result<Vec<String>, ArgumentError> {
        std::iter::from_fn(|| self.word().transpose()).collect()
    }

    /// Reads the next word if it is this one.
    pub(crate) fn keyword(&mut self, keyword: &str) -> bool {
        let words =
            self.words.as_mut().filter(|words| words.front().is_some_and(|first| first == keyword));
        words.and_then(VecDeque::pop_front).is_some()
    }

    /// Reads a replica. The action can rely on its existence in the displayed cluster.
    pub(crate) fn replica(&mut self) -> Result<ReplicaId, ArgumentError> {
        let replica = self.needed_word("a replica")?.parse()?;
        self.replicas.push(replica);
        Ok(replica)
    }

    /// Reads all arguments as the goal of a search.
    pub(crate) fn goal(&mut self) -> Result<Goal, ArgumentError> {
        let goal = Goal::parse(self.needed_text("a goal")?)?;
        self.replicas.extend(goal.replicas());
        Ok(goal)
    }

    /// Refuses words that are left, and returns the replicas that were read.
    pub(super) fn finish(mut self) -> Result<Vec<ReplicaId>, ArgumentError> {
        match self.word()? {
            Some(word) => Err(ArgumentError::Surplus(word)),
            None => Ok(self.replicas),
        }
    }
}
