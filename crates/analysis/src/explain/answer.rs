//! Answers: a list of clauses, most with a link to their evidence.

use std::time::Duration;

use crate::explain::evidence::Evidence;
use crate::explain::phrase::line;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::text::time::short_duration;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};

/// The answer to a question that a user asks with `why`, such as "Why did R0.0 take the slow path?"
/// Its clauses, joined with spaces, form one short paragraph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The lines above the question: the outcome of a wait, or a whole message.
    pub facts: Vec<String>,
    /// The question as a sentence.
    pub question: String,
    /// The answer, clause by clause. The parts of a wait come first.
    pub clauses: Vec<Clause>,
    /// The index of the clause whose evidence a reader wants first.
    pub main_clause: usize,
}

/// A part of an answer: usually one sentence, which states one reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Clause {
    /// The text, on one line.
    pub text: String,
    /// The evidence or the subject, if the user can open it.
    pub link: Option<ClauseLink>,
    /// Its share of a wait. Such a clause is a row of a picture, and no part of the paragraph.
    pub bar: Option<Bar>,
}

/// The place of a part within a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bar {
    /// The time before it.
    pub start: Duration,
    /// Its duration.
    pub took: Duration,
    /// The duration of the wait.
    pub whole: Duration,
    /// Whether a fault has caused it.
    pub is_fault: bool,
}

/// An item that the user can open from a clause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClauseLink {
    /// An entry that the event log still keeps.
    Entry(EntryId),
    /// An instance, and the observer: the replica whose local state the clause describes, if it is
    /// about one.
    Instance(InstanceId, Option<ReplicaId>),
    /// A message in flight.
    Message(MessageId),
    /// A replica.
    Replica(ReplicaId),
}

impl Answer {
    /// Returns the answer as one paragraph.
    pub fn paragraph(&self) -> String {
        let prose = self.clauses.iter().filter(|clause| clause.bar.is_none());
        let texts: Vec<_> = prose.map(|clause| clause.text.as_str()).collect();
        texts.join(" ")
    }

    /// Returns all of it as text without a picture.
    pub fn lines(&self) -> Vec<String> {
        let parts = self.clauses.iter().filter_map(|clause| {
            Some(format!("{:>7}  {}", short_duration(clause.bar?.took), clause.text))
        });
        let answer = [self.question.clone(), self.paragraph()];
        self.facts.iter().cloned().chain(parts).chain(answer).collect()
    }
}

/// Collects the clauses of an answer.
pub(super) struct AnswerBuilder<'a> {
    pub(super) evidence: Evidence<'a>,
    /// The observer that the question names, if any.
    observer: Option<ReplicaId>,
    clauses: Vec<Clause>,
}

impl<'a> AnswerBuilder<'a> {
    pub(super) fn new(evidence: Evidence<'a>, observer: Option<ReplicaId>) -> Self {
        Self { evidence, observer, clauses: Vec::new() }
    }

    /// Adds a clause. Drops the link if its target is gone: an entry that the event log no longer
    /// keeps, or a message that is no longer in flight.
    pub(super) fn add(&mut self, text: String, link: impl Into<Option<ClauseLink>>) {
        let is_available = |link: &ClauseLink| match link {
            ClauseLink::Entry(entry) => self.evidence.0.log.get(*entry).is_some(),
            ClauseLink::Message(id) => self.evidence.0.in_flight.get(*id).is_some(),
            ClauseLink::Instance(..) | ClauseLink::Replica(_) => true,
        };
        let link = link.into().filter(is_available);
        self.clauses.push(Clause { text: line(text), link, bar: None });
    }

    /// Returns the observer for an instance: the replica whose local state the answer uses.
    pub(super) fn observer(&self, id: InstanceId) -> ReplicaId {
        self.observer.unwrap_or_else(|| self.evidence.best_observer(id))
    }

    /// Returns the observer that the question names, if any.
    pub(super) fn requested_observer(&self) -> Option<ReplicaId> {
        self.observer
    }

    pub(super) fn build(self, question: String) -> Answer {
        Answer {
            facts: Vec::new(),
            question: line(question),
            clauses: self.clauses,
            main_clause: 0,
        }
    }
}
