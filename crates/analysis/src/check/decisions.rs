//! Checks the decisions of a run of which only a part is visible.
//!
//! The checks of executions and answers need every step since the start of the cluster. The checks
//! of a decision need only the steps since its proposal, and messages reveal all of those.

use crate::check::consensus::Consensus;
use crate::check::fact::Fact;
use crate::check::property::Property;
use crate::check::violation::{Violation, ViolationLog};
use crate::check::visibility::Visibility;
use epaxos_observe::events::cluster_event::{Step, StepInput};
use epaxos_observe::view::members::replaced_membership;
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// Checks the properties in [`DecisionChecker::PROPERTIES`]: for replicas of another implementation,
/// or after a gap in the steps of a run.
#[derive(Clone, Debug)]
pub struct DecisionChecker {
    quorums: Quorums,
    consensus: Consensus,
    visibility: Visibility,
    /// The rows under check. After a gap, a row begins with the next proposal of its leader.
    rows: ReplicaSet,
    /// The latest epoch, which alone is checked, and the replicas that are in it.
    epoch: (u64, ReplicaSet),
    last_gap: Option<u64>,
    report: ViolationLog,
}

impl DecisionChecker {
    /// The properties of decisions, and of the ballots that lead to them.
    pub const PROPERTIES: [Property; 8] = [
        Property::Nontriviality,
        Property::Agreement,
        Property::Stability,
        Property::Visibility,
        Property::Ballots,
        Property::Proposals,
        Property::Growth,
        Property::Choice,
    ];

    /// Creates a checker for a run that is about to begin.
    pub fn new(quorums: Quorums) -> Self {
        Self {
            quorums,
            consensus: Consensus::new(quorums),
            visibility: Visibility::new(quorums.replicas()),
            rows: ReplicaSet::all(quorums.replicas()),
            epoch: (0, ReplicaSet::all(quorums.replicas())),
            last_gap: None,
            report: ViolationLog::default(),
        }
    }

    /// Creates a checker that continues after `steps` steps with these violations, and a gap.
    pub fn after_gap(quorums: Quorums, steps: u64, violations: &[Violation]) -> Self {
        let mut checker = Self::new(quorums);
        (checker.report.at, checker.report.violations) = (steps, violations.to_vec());
        checker.record_gap();
        checker
    }

    /// Records that steps are missing. The checker then examines only later proposals.
    pub(crate) fn record_gap(&mut self) {
        self.begin_again();
        self.last_gap = Some(self.report.at);
    }

    fn begin_again(&mut self) {
        self.consensus = Consensus::with_gaps(self.quorums);
        self.visibility = Visibility::new(self.quorums.replicas());
        self.rows = ReplicaSet::default();
    }

    /// Returns the number of the first step after the last gap, from 0. `None` without a gap.
    pub fn last_gap(&self) -> Option<u64> {
        self.last_gap
    }

    /// Records the epoch of a replica, with its quorums. `None` while the replica joins.
    pub(super) fn place(&mut self, replica: ReplicaId, place: Option<(u64, Quorums)>) {
        self.epoch.1.remove(replica);
        let Some((number, quorums)) =
            place.filter(|it| it.0 >= self.epoch.0 && replica.index() < it.1.replicas())
        else {
            return;
        };
        if number > self.epoch.0 {
            (self.epoch, self.quorums) = ((number, ReplicaSet::NONE), quorums);
            self.begin_again();
        }
        self.epoch.1.insert(replica);
    }

    /// Checks a step.
    pub fn step(&mut self, step: &Step) {
        self.report.at += 1;
        if let StepInput::Show(_) | StepInput::Load(_) = step.input {
            self.record_gap();
        }
        if let Some(own) = replaced_membership(&step.input) {
            let quorums = own.epoch.as_ref().map_or(self.quorums, |epoch| epoch.quorums());
            self.place(step.replica, own.is_member().then_some((own.number(), quorums)));
        }
        for fact in Fact::of(step) {
            if let Fact::Changed(ChangeEvent::Started(epoch) | ChangeEvent::Entered(epoch)) = fact {
                self.place(step.replica, Some((epoch.number, epoch.quorums())));
            }
            let Self { consensus, visibility, rows, report, epoch, .. } = self;
            match fact {
                _ if !epoch.1.contains(step.replica) => continue,
                Fact::Proposed { instance, .. } if rows.insert(instance.replica) => {
                    consensus.begin_row_at(instance);
                }
                Fact::Truncated { up_to, .. } => {
                    let checked = up_to.iter().filter(|last| rows.contains(last.replica));
                    consensus.forget(&checked.collect(), |_, _| ());
                }
                _ => {}
            }
            if fact.consensus_instance().is_some_and(|id| rows.contains(id.replica))
                && let Some(decision) = consensus.observe(step.replica, &fact, report)
            {
                visibility.check(step.replica, decision, consensus, |_| false, report);
            }
        }
    }

    /// Returns the violations in the order in which they were found.
    pub fn violations(&self) -> &[Violation] {
        &self.report.violations
    }
}
