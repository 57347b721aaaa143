//! Decides when the live cluster has done what a line asked for, so that the next line sees the result.

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use crate::context::reach;
use epaxos_core::control::cluster::ProposalResult;
use epaxos_core::explain::waits_for;
use epaxos_core::observe::cluster_event::{Effect, Step, StepInput};
use epaxos_core::observe::count::counted;
use epaxos_core::observe::view::View;
use epaxos_core::script::grammar::{BatchWord, ScriptCommand};
use epaxos_protocol::command::{Client, Command, Operation, RequestId};
use epaxos_protocol::id::ReplicaId;

/// What a turn waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wait {
    /// What happens faster than anyone types.
    Moment,
    /// Also delayed messages, and answers that need a timer.
    Result,
}

/// The user's proposals, and the time that the last line has taken.
#[derive(Debug, Default)]
pub(super) struct Turn {
    /// The time since the last command or answer. `None` when the turn is over.
    waited: Option<Duration>,
    /// The proposals that no step has shown yet, each with the request that the user has named.
    unseen: Vec<Option<RequestId>>,
    /// The operation of the last line, if no other proposal was unseen. The monitor may skip its step.
    sole: Option<Operation>,
    open: BTreeMap<RequestId, Proposal>,
    /// The answers without a step. A replica has refused the proposal, or the answer has overtaken the step.
    early: BTreeMap<RequestId, ProposalResult>,
    answered: Vec<(String, ProposalResult)>,
}

#[derive(Debug)]
struct Proposal {
    leader: ReplicaId,
    operation: Operation,
    progress: Progress,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Open,
    /// Its leader has sent the answer.
    Replied,
    /// A turn has waited for it in vain, and only proposals have followed.
    Overdue,
}

impl Turn {
    /// Begins the turn of a command that goes to the cluster.
    pub fn begin(&mut self, command: &ScriptCommand) {
        if command.is_read_only() {
            return;
        }
        self.restart();
        let requests = requests_of(command);
        // Any other command may have removed the obstacle.
        for proposal in self.open.values_mut() {
            if requests.is_empty() && proposal.progress == Progress::Overdue {
                proposal.progress = Progress::Open;
            }
        }
        let proposal = command.proposal().filter(|_| self.unseen.is_empty());
        self.sole = proposal.map(|(proposal, _)| proposal.operation);
        self.unseen.extend(requests);
    }

    pub fn restart(&mut self) {
        self.waited = Some(Duration::ZERO);
    }

    /// Forgets the proposals of a command that has failed. Its error speaks for them.
    pub fn fail(&mut self) {
        self.unseen.clear();
        self.early.clear();
    }

    pub fn on_step(&mut self, step: &Step) {
        if let StepInput::Propose(commands) = &step.input {
            self.on_proposal(step.replica, commands);
        }
        for effect in &step.effects {
            if let Effect::Reply(reply) = effect
                && let Some(proposal) = self.open.get_mut(&reply.command.request)
            {
                proposal.progress = Progress::Replied;
            }
        }
    }

    fn on_proposal(&mut self, leader: ReplicaId, commands: &[Command]) {
        for command in commands {
            if let Some(answer) = self.early.remove(&command.request) {
                self.answered.push((command.operation.to_string(), answer));
            } else if self.claim(&command.request) {
                let operation = command.operation.clone();
                let proposal = Proposal { leader, operation, progress: Progress::Open };
                self.open.insert(command.request.clone(), proposal);
            }
        }
    }

    pub fn on_answer(&mut self, answer: ProposalResult) {
        self.waited = self.waited.map(|_| Duration::ZERO);
        if let Some(proposal) = self.open.remove(&answer.request) {
            self.answered.push((proposal.operation.to_string(), answer));
        } else if self.claim(&answer.request)
            && answer.result.is_ok()
            && let Some(operation) = self.sole.take()
        {
            self.answered.push((operation.to_string(), answer));
        } else {
            self.early.insert(answer.request.clone(), answer);
        }
    }

    /// Removes a request from the unseen ones. Returns false for that of a load or another client.
    fn claim(&mut self, request: &RequestId) -> bool {
        let is_of_monitor = matches!(&request.client, Client::Named(name) if name.split('-').next() == Some(CLIENT));
        let fits =
            |named: &Option<RequestId>| named.as_ref().map_or(is_of_monitor, |own| own == request);
        self.unseen.iter().position(fits).map(|index| self.unseen.swap_remove(index)).is_some()
    }

    /// Lets time pass. Returns whether the wait has just become long enough to explain it.
    pub fn pass(&mut self, time: Duration) -> bool {
        let Some(waited) = &mut self.waited else { return false };
        let before = mem::replace(waited, *waited + time);
        before < NOTICEABLE && *waited >= NOTICEABLE
    }

    /// Ends the turn if nothing is left to wait for, or if its time is up.
    pub fn check(&mut self, view: &View, wait: Wait) {
        let Some(waited) = self.waited else { return };
        let conditions = &view.conditions;
        // A later line may have to release what a rule holds.
        let limit = if conditions.holds.is_empty() { PATIENCE } else { MOMENT };
        let limit = match wait {
            Wait::Moment => MOMENT,
            Wait::Result => conditions.slow.in_real_time(limit).min(PATIENCE_MAX),
        };
        if waited >= limit {
            if wait == Wait::Result {
                self.open.values_mut().for_each(|proposal| proposal.progress = Progress::Overdue);
            }
            self.waited = None;
        } else if !self.expects_messages(view, wait) && !self.expects_answers(view, wait) {
            self.waited = None;
        }
    }

    fn expects_messages(&self, view: &View, wait: Wait) -> bool {
        let waits_for_delays = wait == Wait::Result && !view.conditions.paused;
        let is_moving =
            view.in_flight.in_transit() > 0 || waits_for_delays && view.in_flight.delayed() > 0;
        // The messages of a load never end.
        !self.unseen.is_empty() || is_moving && view.load.is_none()
    }

    fn expects_answers(&self, view: &View, wait: Wait) -> bool {
        let is_hindered =
            view.conditions.paused || wait == Wait::Moment && !view.conditions.is_open();
        let can_commit = reach::with_majority(view);
        self.open.values().any(|proposal| match proposal.progress {
            Progress::Replied => true,
            Progress::Overdue => false,
            // The call to a crashed leader is about to fail.
            Progress::Open if !view.replica(proposal.leader).up => true,
            Progress::Open => !is_hindered && can_commit.contains(proposal.leader),
        })
    }

    pub fn is_over(&self) -> bool {
        self.waited.is_none()
    }

    /// Returns the new answers, each with the name of its proposal.
    pub fn take_answers(&mut self) -> Vec<(String, ProposalResult)> {
        let early = mem::take(&mut self.early).into_values();
        self.answered.extend(early.map(|answer| (answer.request.to_string(), answer)));
        mem::take(&mut self.answered)
    }

    /// Names the oldest proposal without an answer, with the reason, and counts the others.
    pub fn describe_open(&self, view: &View) -> Option<String> {
        let (request, Proposal { leader, operation, .. }) = self.open.first_key_value()?;
        let reason = if view.conditions.paused {
            Some("the cluster is paused".to_owned())
        } else if reach::with_majority(view).contains(*leader) {
            waits_for(view, request)
        } else {
            Some(format!("{leader} reaches no majority"))
        };
        let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
        let others = match self.open.len() - 1 {
            0 => String::new(),
            count => format!(" and {}", counted(count, "later proposal")),
        };
        Some(format!("{operation}{others}{reason}"))
    }
}

/// Returns an item for each proposal of a command: the request, if the user has named it.
fn requests_of(command: &ScriptCommand) -> Vec<Option<RequestId>> {
    let of_part = |part: &BatchWord| match part {
        BatchWord::Operation(proposal) => Some(proposal.request.clone()),
        BatchWord::At(_) => None,
    };
    match command {
        ScriptCommand::Burst { count, .. } => vec![None; *count as usize],
        ScriptCommand::Batch { parts } => parts.iter().filter_map(of_part).collect(),
        other => other.proposal().into_iter().map(|(proposal, _)| proposal.request).collect(),
    }
}

/// The client name of a monitor's proposals. A number may follow it.
const CLIENT: &str = "script";

/// The longest wait of a person's next line.
const MOMENT: Duration = Duration::from_secs(1);

/// A longer wait is explained.
const NOTICEABLE: Duration = Duration::from_secs(2);

/// The longest wait for a result. With the default timeouts, it outlasts a recovery.
const PATIENCE: Duration = Duration::from_secs(10);

/// The most to which slow motion stretches a wait.
const PATIENCE_MAX: Duration = Duration::from_mins(1);
