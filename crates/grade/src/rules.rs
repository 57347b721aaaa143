//! The rules that every correct replica follows, whichever choices its author has made.
//!
//! A rule compares only events whose order is certain. `grade` sees a message before it delivers it,
//! and a replica can react only afterwards. A slow machine may therefore hide a mistake, but never
//! invents one.
//!
//! `exchange` needs no content of messages. `ledger` collects the content, for `quorum` and
//! `attributes`. The checkers of the simulator add agreement, visibility and linearizability.

mod attributes;
mod exchange;
mod ledger;
mod quorum;

pub(crate) use crate::rules::ledger::{Instance, Ledger};

use crate::finding::Finding;
use crate::rules::attributes::Reports;
use crate::rules::exchange::Exchange;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::Quorums;

/// What `grade` judges in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The invariants of a lesson, which may restart replicas and repeat requests.
    Lesson,
    /// Nothing. A user controls replicas that may be unfinished.
    Monitor,
    /// The kinds and the receivers of messages. Their content may be empty.
    Messages,
    /// The content of messages, too.
    Log,
    /// The outcomes of operations, too.
    Store,
}

impl Scope {
    /// Returns whether a suite controls the run.
    pub(crate) fn is_suite(self) -> bool {
        !matches!(self, Self::Lesson | Self::Monitor)
    }

    /// Returns whether answers must have the right outcome.
    pub(crate) fn has_outcomes(self) -> bool {
        matches!(self, Self::Lesson | Self::Store)
    }
}

/// Checks the events of a run as they happen.
#[derive(Debug)]
pub(crate) struct Rules {
    scope: Scope,
    exchange: Exchange,
    ledger: Ledger,
    reports: Reports,
}

impl Rules {
    /// Returns the rules for a run that is about to begin.
    pub(crate) fn new(scope: Scope, quorums: Quorums) -> Self {
        let exchange = Exchange::new(quorums);
        Self { scope, exchange, ledger: Ledger::new(quorums), reports: Reports::default() }
    }

    /// Returns what is judged.
    pub(crate) fn scope(&self) -> Scope {
        self.scope
    }

    /// Returns what the messages have shown of the instances.
    pub(crate) fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Records a request that is about to leave for a replica.
    pub(crate) fn requested(&mut self, at: ReplicaId, command: &Command) {
        match self.scope {
            Scope::Messages => self.exchange.requested(at, command),
            _ => self.ledger.requested(at, command),
        }
    }

    /// Checks a message that a replica has sent.
    pub(crate) fn sent(&mut self, envelope: &Envelope) -> Option<Finding> {
        if self.scope == Scope::Messages {
            return Some(self.exchange.sent(envelope)?.by([envelope.id.sender]));
        }
        let is_suite = self.scope.is_suite();
        let mut broken = quorum::check(&self.ledger, envelope);
        if is_suite {
            broken = broken.or_else(|| self.reports.check(&self.ledger, envelope));
        }
        self.ledger.sent(envelope);
        if is_suite {
            self.reports.record(&self.ledger, envelope);
        }
        broken
    }

    /// Records a message that is about to leave for its receiver.
    pub(crate) fn delivered(&mut self, envelope: &Envelope) {
        match self.scope {
            Scope::Messages => self.exchange.delivered(envelope),
            _ => self.ledger.delivered(envelope),
        }
    }

    /// Checks that a request had its quorum before its answer.
    pub(crate) fn answered(&mut self, at: ReplicaId, command: &Command) -> Option<Finding> {
        let broken = match self.scope {
            Scope::Lesson | Scope::Monitor => None,
            Scope::Messages => self.exchange.answered(at, command),
            Scope::Log | Scope::Store => quorum::check_answer(&self.ledger, at, command),
        };
        self.ledger.answered(command);
        Some(broken?.by([at]))
    }

    /// Returns a Commit that some replica is still owed.
    pub(crate) fn missing_commit(&self) -> Option<Finding> {
        match self.scope {
            Scope::Messages => self.exchange.missing_commit(),
            _ => self.ledger.missing_commit(),
        }
    }

    /// Describes a request without an answer, and how far it has come.
    pub(crate) fn unanswered(&self, at: ReplicaId, command: &Command) -> Finding {
        let mut finding = match self.scope {
            Scope::Messages => self.exchange.progress(at, command).into(),
            _ => self.ledger.progress(at, command),
        };
        finding.sentence.insert_str(0, &format!("{at} did not answer {}: ", command.operation));
        finding.by([at])
    }
}

#[cfg(test)]
mod tests;
