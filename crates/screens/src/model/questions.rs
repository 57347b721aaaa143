//! The selected question about the selection, and the selected clause of its answer.

pub(crate) mod actions;

use crate::model::selection::Selection;
use epaxos_analysis::explain::answer::Answer;
use epaxos_analysis::explain::question::Question;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};

/// The selected question and clause.
#[derive(Clone, Copy, Debug, Default)]
pub struct QuestionSelection {
    /// The question that the user typed. It precedes the suggested ones.
    typed: Option<Question>,
    /// The index of the question.
    question: usize,
    /// The index of the clause, once the user has moved.
    clause: Option<usize>,
    /// Whether a window shows the answer. The monitor then does not change the question.
    is_open: bool,
    /// The selected items for which the questions were suggested.
    subject: Option<SelectedSubject>,
}

impl QuestionSelection {
    /// Returns the index of the selected clause.
    pub(crate) fn clause_of(&self, answer: &Answer) -> usize {
        self.clause.unwrap_or(answer.main_clause).min(answer.clauses.len().saturating_sub(1))
    }

    /// Returns the question that the user has typed.
    pub(crate) fn typed(&self) -> Option<&Question> {
        self.typed.as_ref()
    }

    /// Returns the index of the selected question.
    pub(crate) fn index(&self) -> usize {
        self.question
    }

    /// Whether the user has moved to a later clause.
    pub(crate) fn has_left_first_clause(&self) -> bool {
        self.clause.is_some_and(|clause| clause > 0)
    }

    pub(super) fn set_open(&mut self, is_open: bool) {
        self.is_open = is_open;
    }
}

/// The selected items that questions are about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SelectedSubject {
    instance: Option<InstanceId>,
    observer: Option<ReplicaId>,
    message: Option<MessageId>,
    entry: Option<EntryId>,
}

impl SelectedSubject {
    pub(crate) fn of(selection: &Selection, view: &View) -> Self {
        let flight = selection.flight(view);
        let entry = selection.entry(view);
        let message = entry.and_then(|entry| entry.step.input.message());
        Self {
            instance: selection.instance,
            observer: selection.observer,
            message: flight.map(|flight| flight.envelope.id).or(message.map(|own| own.id)),
            entry: entry.map(|entry| entry.id),
        }
    }
}
