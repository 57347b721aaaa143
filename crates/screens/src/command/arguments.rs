//! The text after the name of a command, as its row reads it.

use std::collections::VecDeque;

use epaxos_core::timeline::goal::Goal;
use epaxos_observe::text::quoting;
use epaxos_observe::text::quoting::Word;
use epaxos_protocol::terms::id::{ParseIdError, ReplicaId};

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
    words: VecDeque<Word<'a>>,
    /// The replicas that were read. The monitor checks that they exist before it executes the line.
    replicas: Vec<ReplicaId>,
}

impl<'a> Arguments<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { words: quoting::words(text).collect(), replicas: Vec::new() }
    }

    /// Reads all arguments as one text, which may be empty.
    pub(crate) fn text(&mut self) -> Result<String, ArgumentError> {
        Ok(self.words()?.join(" "))
    }

    /// Reads all arguments as they are written, for a field or a language that splits them itself.
    pub(crate) fn written(&mut self) -> String {
        self.words.drain(..).map(|word| word.written).collect::<Vec<_>>().join(" ")
    }

    /// Reads the next word, if there is one.
    pub(crate) fn word(&mut self) -> Result<Option<String>, ArgumentError> {
        match self.words.pop_front() {
            Some(word) if word.is_open => Err(quoting::UNCLOSED.to_owned().into()),
            word => Ok(word.map(|word| word.text().into_owned())),
        }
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
        let is_next = self.words.front().is_some_and(|first| first.text() == keyword);
        is_next && self.words.pop_front().is_some()
    }

    /// Reads a replica. The action can rely on its existence in the displayed cluster.
    pub(crate) fn replica(&mut self) -> Result<ReplicaId, ArgumentError> {
        let replica = self.needed_word("a replica")?.parse()?;
        self.replicas.push(replica);
        Ok(replica)
    }

    /// Reads all arguments as the goal of a search.
    pub(crate) fn goal(&mut self) -> Result<Goal, ArgumentError> {
        if self.words.is_empty() {
            return Err(ArgumentError::Missing("a goal"));
        }
        let goal = Goal::parse(&self.written())?;
        if let Some(doubt) = goal.doubt() {
            return Err(doubt.into());
        }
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
