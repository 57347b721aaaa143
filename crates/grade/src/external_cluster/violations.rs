//! Violations that do not depend on the expectations of a scenario.

use crate::external_cluster::ExternalCluster;
use crate::finding::Finding;
use epaxos_analysis::check::Violation;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_protocol::replica::ReplyOn;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::ReplicaId;

impl ExternalCluster {
    /// Returns the invariants that this run violated.
    pub(crate) fn violations(&mut self) -> Vec<String> {
        self.all_findings().into_iter().map(|finding| finding.sentence).collect()
    }

    /// Returns the mistakes of the run, the likely causes of the others first.
    pub(crate) fn all_findings(&mut self) -> Vec<Finding> {
        let mut found = Vec::from_iter(self.unexpected_exit());
        found.extend(self.findings.iter().cloned());
        found.extend(self.checker.violations().iter().map(|broken| self.finding_of(broken)));
        found.extend(self.unexplained_answers());
        found
    }

    /// Returns the first mistake that a single message or answer has shown.
    pub(crate) fn first_finding(&self) -> Option<Finding> {
        let violation = || self.checker.violations().first().map(|broken| self.finding_of(broken));
        self.findings.first().or(self.first_refusal.as_ref()).cloned().or_else(violation)
    }

    fn finding_of(&self, violation: &Violation) -> Finding {
        let Violation { property, at, replica, instance, sentence } = violation;
        let rival = instance.and_then(|id| self.rules.ledger().unordered_with(id));
        let finding = Finding::breaking(property.name(), sentence).after(Some(*at));
        finding.by(*replica).involving(*instance).involving(rival)
    }

    /// Returns the violations of linearizability.
    pub(crate) fn unexplained_answers(&self) -> Vec<Finding> {
        let is_promised = self.view.config.reply_on() == ReplyOn::Execute;
        if is_promised && self.rules.scope().has_outcomes() {
            let with_dependencies = |finding: Finding| {
                let read = finding.cause.instances.first().copied();
                finding
                    .involving(read.into_iter().flat_map(|id| self.rules.ledger().dependencies(id)))
            };
            self.calls.violations().into_iter().map(with_dependencies).collect()
        } else {
            vec![]
        }
    }

    /// Returns a replica that has ended by itself.
    pub(crate) fn unexpected_exit(&mut self) -> Option<Finding> {
        let processes = &mut self.started.as_mut()?.processes;
        let replica = processes.exited()?;
        let sentence = format!("{replica} exited unexpectedly{}", processes.last_errors(replica));
        Some(Finding::from(sentence).by([replica]))
    }

    /// Records a mistake that the next step shows. One bug may cause thousands.
    pub(super) fn find(&mut self, finding: Finding) {
        let is_new = self.findings.iter().all(|known| known.sentence != finding.sentence);
        if self.findings.len() < FINDINGS_MAX && is_new {
            self.findings.push(finding.after(Some(self.view.log.len() + 1)));
        }
    }

    /// Returns the requests that running replicas have not answered.
    pub(crate) fn open_requests(&self) -> impl Iterator<Item = &(ReplicaId, Command)> {
        self.open.values().filter(|(at, _)| self.is_up(*at))
    }

    /// Describes a request without an answer: the one that has come least far, which may block the others.
    pub(crate) fn unanswered(&self) -> Option<Finding> {
        let (at, command) = self.open_requests().min_by_key(|(at, command)| {
            let carriers = self.rules.ledger().carriers(*at, command);
            let is_decided = carriers.iter().any(|(_, instance)| instance.decision.is_some());
            (is_decided, command.request.number)
        })?;
        if self.started.is_some() {
            return Some(self.rules.unanswered(*at, command));
        }
        let operation = &command.operation;
        Some(
            Finding::from(format!("{at} did not answer {operation}")).by([*at]).on(operation.key()),
        )
    }

    /// Waits for the last answers of a scenario, unless its network blocks them. Returns a request that
    /// has none, or an error if `allows_errors` is false.
    pub(crate) fn wait_for_answers(&mut self, allows_errors: bool) -> Option<Finding> {
        if self.blocks_messages() {
            return None;
        }
        // A slow replica may still be working off a load.
        let mut before = usize::MAX;
        while (1..before).contains(&self.open.len()) {
            before = self.open.len();
            self.settle().ok()?;
        }
        let refusal = if allows_errors { None } else { self.first_refusal.clone() };
        self.unanswered().or(refusal)
    }

    /// Returns the events so far.
    pub(crate) fn events(&self) -> impl Iterator<Item = &ClusterEvent> {
        self.reports.iter().filter_map(|report| match report {
            Report::Event(event) => Some(event),
            _ => None,
        })
    }

    /// Returns the last lines of a replica's error output.
    pub(crate) fn error_output(&self, replica: ReplicaId) -> Vec<String> {
        self.started.as_ref().map(|started| started.processes.errors(replica)).unwrap_or_default()
    }
}

const FINDINGS_MAX: usize = 4;
