//! Properties that every run must have, checked while the run happens.
//!
//! A [`Checker`] receives the steps of all replicas of one cluster, and compares them with the
//! guarantees of EPaxos. It does not depend on replicas or networks, so it checks simulations, live
//! clusters and recorded traces alike. The protocol checks the invariants of a single replica
//! (`Replica::check_invariants`). This module checks properties that involve several replicas, or
//! one replica at different times.

pub mod client_history; // What clients have observed, with the evidence for the verdict on it
mod closure; // Checks that a replica executes an instance after all its dependencies
mod compare_and_set; // The search for a linear order of a history with conditional writes, as Jepsen records them
mod consensus; // Checks decisions and the ballots that lead to them
mod decisions; // Checks the decisions of a run of which only a part is visible
mod epochs; // Checks the changes of the members
mod execution; // Checks the order in which replicas execute the decided instances, and the results
pub mod fact; // The facts that the checker uses: the parts of a run that the properties refer to
pub mod history; // The history of requests and replies, for the check of linearizability
pub mod linearization; // The search for a linear order of the operations on one key
mod property; // The properties that every run must have, and their descriptions
pub mod recorded; // Reading a trace of JSON lines (`docs/reference/trace.md`), and checking it
mod replica_history; // What one replica has decided and executed, as the checker of executions follows it
mod run; // Checks the events of a cluster, as far as they are visible
mod serialization; // The search for a linear order of calls that access several keys
mod violation; // Violations of properties
mod visibility; // Checks that interfering decisions depend on each other

use crate::check::client_history::ClientHistory;
use crate::check::epochs::{EpochChecks, Epochs};
use crate::check::fact::Fact;
use crate::check::history::History;
use crate::check::violation::ViolationLog;
use epaxos_observe::events::cluster_event::{Step, StepInput};
use epaxos_protocol::replica::{Options, ReplyOn};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::Quorums;
use epaxos_protocol::util::thresholds::Threshold;

pub use crate::check::decisions::DecisionChecker;
pub use crate::check::property::Property;
pub use crate::check::run::RunChecker;
pub use crate::check::violation::Violation;

/// Checks a run against all properties.
#[derive(Clone, Debug)]
pub struct Checker {
    epochs: Epochs,
    history: History,
    /// Whether replicas answer clients only after execution. Otherwise the run does not guarantee
    /// the order that clients see.
    linearizable: bool,
    /// The first step or event after skipped steps. The checker ignores everything from there on.
    skipped_from: Option<u64>,
    /// Whether a store survives from the first progress report on, as it does since the second release.
    reports_keep_store: bool,
    report: ViolationLog,
}

impl Checker {
    /// Creates a checker for a run that is about to begin.
    pub fn new(quorums: Quorums, reply_on: ReplyOn) -> Self {
        Self {
            epochs: Epochs::new(quorums),
            history: History::default(),
            linearizable: reply_on == ReplyOn::Execute,
            skipped_from: None,
            reports_keep_store: true,
            report: ViolationLog::default(),
        }
    }

    /// Creates a checker for a run of replicas with these options.
    pub fn for_options(options: &Options) -> Self {
        let mut checker = Self::new(options.quorums, options.reply_on);
        checker.epochs.all[0].executions.remembered_writes =
            options.thresholds[Threshold::RememberedWrites];
        checker.reports_keep_store = !options.rules.is_first_release;
        checker
    }

    /// Checks a step.
    pub fn step(&mut self, step: &Step) {
        self.report.at += 1;
        if let StepInput::Show(_) | StepInput::Load(_) = step.input {
            self.skip_from(self.report.at);
        }
        if self.skipped_from.is_none() {
            Fact::of(step).for_each(|fact| self.fact(step.replica, &fact));
        }
    }

    /// Checks a fact from event `n` of a trace, or from step `n` of a random run.
    pub fn record_fact(&mut self, n: u64, replica: ReplicaId, fact: &Fact<'_>) {
        self.report.at = n;
        self.fact(replica, fact);
    }

    /// Records that the monitor skipped steps before the step or event `at`. The checker ignores
    /// everything from there on.
    fn skip_from(&mut self, at: u64) {
        self.skipped_from.get_or_insert(at);
    }

    fn fact(&mut self, replica: ReplicaId, fact: &Fact<'_>) {
        let is_void = matches!(fact, Fact::ReportedExecuted) && !self.reports_keep_store;
        if self.skipped_from.is_some() || is_void {
            return;
        }
        let Self { epochs, history, linearizable, report, .. } = self;
        history.observe(replica, fact);
        let Some(EpochChecks { consensus, visibility, executions, .. }) =
            epochs.observe(replica, fact, report)
        else {
            return;
        };
        if let Some(decision) = consensus.observe(replica, fact, report) {
            visibility.check(replica, decision, consensus, |id| executions.is_finished(id), report);
        }
        executions.observe(replica, fact, consensus, *linearizable, report);

        if let Fact::Truncated { up_to, lagging } = fact {
            // A lagging replica may still reveal a violation for a while.
            let lag = if lagging.is_empty() { 0 } else { LAGGING_SLOTS_KEPT };
            let too_long = history.shorten();
            consensus.forget(&up_to.without_last(lag), |id, payload| {
                executions.forget(id, payload, too_long);
            });
        }
    }

    /// Checks the properties that apply only to a finished run. The run may continue afterwards,
    /// with another call at its end.
    pub fn finish(&mut self) {
        if self.skipped_from.is_some() {
            return;
        }
        for epoch in &self.epochs.all {
            epoch.executions.finish(&epoch.consensus, &mut self.report);
        }
        if self.guarantees(Property::Linearizability) {
            self.history.finish(self.epochs.executions(), &mut self.report);
        }
    }

    /// Declares that replicas answer clients before execution. Then the run does not guarantee the
    /// order that clients see. Traces need this because they do not contain the configuration.
    fn expect_early_answers(&mut self) {
        self.linearizable = false;
    }

    /// Declares that the compared values of transactions are unknown. The checker then follows the branch that a
    /// replica reports, and does not search for a linear order.
    pub(crate) fn trust_branches(&mut self) {
        self.epochs.all.iter_mut().for_each(|it| it.executions.trusts_branches = true);
    }

    /// Declares that the replicas keep their stores in a crash, because their hosts store them.
    /// Otherwise a restarted replica executes its log again until it has reported its progress.
    pub fn expect_stored_state(&mut self) {
        self.epochs.all[0].executions.keep_stores();
    }

    /// Whether the run guarantees a property. If replicas answer clients before execution, the run
    /// does not guarantee the order that clients see.
    pub fn guarantees(&self, property: Property) -> bool {
        match property {
            Property::RealTime => self.linearizable,
            Property::Linearizability => {
                self.linearizable && !self.epochs.executions().trusts_branches
            }
            _ => true,
        }
    }

    /// Returns the violations in the order in which they were found, only the first few of each
    /// property.
    pub fn violations(&self) -> &[Violation] {
        &self.report.violations
    }

    /// Returns descriptions of the histories for which the last call of [`Checker::finish`]
    /// exceeded its search budget. It is unknown whether these histories are linearizable.
    pub fn undecided(&self) -> &[String] {
        &self.report.undecided
    }

    /// Returns the first step or event after skipped steps, if any. Nothing is checked from there
    /// on.
    pub fn skipped_from(&self) -> Option<u64> {
        self.skipped_from
    }

    /// Adds a fault of the network to the [history](Checker::client_history).
    pub(crate) fn record_fault(&mut self, description: String) {
        self.history.record_fault(description);
    }

    /// Returns the calls of the clients up to the first gap. `None` if there were too many.
    pub fn client_history(&self) -> Option<ClientHistory> {
        self.history.of_clients(self.epochs.executions())
    }

    /// Returns the number of steps recorded.
    pub fn steps(&self) -> u64 {
        self.report.at
    }

    /// Returns the number of requests that clients have made.
    pub fn requests(&self) -> usize {
        self.history.len()
    }

    /// Whether clients have made too many requests to search for a linear order.
    pub fn has_long_history(&self) -> bool {
        self.history.is_shortened()
    }

    /// Returns the number of instances that at least one replica has decided.
    pub fn decided(&self) -> u64 {
        self.epochs.all.iter().map(|epoch| epoch.consensus.decided()).sum()
    }
}

/// The number of truncated slots per row that the checker keeps if some replica lags.
const LAGGING_SLOTS_KEPT: u64 = 10_000;
