//! The one record of the user's open proposals in the live cluster. The screen names answers by it, and a
//! pipe waits by it.
//!
//! The session executes one request after another, and reports the steps of a request before its output. So
//! the step that proposes an operation while its request is being executed has the ID of that proposal.
//! Another client may propose the same operation meanwhile. The record then keeps both IDs until the
//! session reports an answer, which it does only for its own.

use std::collections::BTreeMap;
use std::mem;

use epaxos_core::control::cluster::{ProposalResult, ProposedOperation};
use epaxos_core::control::load::is_of_load;
use epaxos_core::observe::cluster_event::{Effect, Step, StepInput};
use epaxos_core::observe::view::View;
use epaxos_core::script::command::{Burst, ScriptCommand};
use epaxos_protocol::command::{Command, Operation, RequestId};
use epaxos_protocol::event::Event;
use epaxos_protocol::id::{InstanceId, ReplicaId};

#[derive(Debug, Default)]
pub(crate) struct Proposals {
    /// The requests that lack an answer, by their number.
    submissions: BTreeMap<u64, Submission>,
    open: BTreeMap<RequestId, Proposal>,
    /// The answers that have overtaken their step. A replica in another process sends the two on
    /// different connections.
    early: Vec<ProposalResult>,
    answered: Vec<Answered>,
}

/// The proposals of one request.
#[derive(Debug)]
pub(crate) struct Submission {
    /// Empty for a burst, whose writes the session chooses.
    operations: Vec<ProposedOperation>,
    unanswered: usize,
    /// The number of its entries among the open proposals.
    open: usize,
}

/// A proposal that a step has shown.
#[derive(Debug)]
pub(crate) struct Proposal {
    number: u64,
    pub leader: ReplicaId,
    pub operation: Operation,
    instance: Option<InstanceId>,
    pub progress: Progress,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Open,
    /// Its leader has sent the answer.
    Replied,
    /// A pipe has waited for it in vain, and only proposals have followed.
    Overdue,
}

/// An answer, with what is known about its proposal.
#[derive(Debug)]
pub(crate) struct Answered {
    pub answer: ProposalResult,
    /// The number of the request, if the monitor has sent it.
    pub number: Option<u64>,
    operation: Option<Operation>,
    pub instance: Option<InstanceId>,
}

impl Submission {
    /// Returns the proposals of a command, if it has any.
    pub(crate) fn of(command: &ScriptCommand) -> Option<Self> {
        let operations: Vec<_> = match command {
            ScriptCommand::Burst(Burst { count, .. }) => {
                return Some(Self { operations: Vec::new(), unanswered: *count as usize, open: 0 });
            }
            ScriptCommand::Propose { operations, .. } => operations.clone(),
            _ => return None,
        };
        Some(Self { unanswered: operations.len(), operations, open: 0 })
    }

    fn has(&self, command: &Command) -> bool {
        let is_same = |own: &ProposedOperation| {
            own.operation == command.operation
                && own.request.as_ref().is_none_or(|request| *request == command.request)
        };
        if self.operations.is_empty() {
            !is_of_load(&command.request) && !command.is_sweep()
        } else {
            self.operations.iter().any(is_same)
        }
    }

    fn lacks_step(&self) -> bool {
        self.open < self.unanswered
    }
}

impl Proposals {
    /// Records a request that goes to the session.
    pub(super) fn expect(&mut self, number: u64, command: &ScriptCommand) {
        self.submissions.extend(Submission::of(command).map(|submission| (number, submission)));
    }

    /// Processes a step. The session is executing the request with the number `executing`.
    pub(super) fn on_step(&mut self, step: &Step, executing: Option<u64>) {
        if let (StepInput::Propose(commands), Some(number)) = (&step.input, executing) {
            for command in commands {
                self.on_proposal(number, step.replica, command);
            }
        }
        for effect in &step.effects {
            if let Effect::Reply(reply) = effect {
                self.update(&reply.command, |proposal| proposal.progress = Progress::Replied);
            } else if let Some(Event::Proposed { instance, commands, .. }) = effect.event() {
                for command in commands.iter() {
                    self.update(command, |proposal| proposal.instance = Some(*instance));
                }
            }
        }
    }

    fn on_proposal(&mut self, number: u64, leader: ReplicaId, command: &Command) {
        let Some(submission) = self.submissions.get_mut(&number).filter(|own| own.has(command))
        else {
            return;
        };
        submission.open += 1;
        let operation = command.operation.clone();
        let proposal =
            Proposal { number, leader, operation, instance: None, progress: Progress::Open };
        // A retry takes the place of the earlier attempt, which need not get an answer of its own.
        if let Some(earlier) = self.open.insert(command.request.clone(), proposal) {
            self.close(earlier.number, true);
        }
    }

    fn update(&mut self, command: &Command, change: impl FnOnce(&mut Proposal)) {
        if let Some(proposal) = self.open.get_mut(&command.request) {
            change(proposal);
        }
    }

    /// Processes an answer. `executing` is as for [`Self::on_step`].
    pub(super) fn on_answer(&mut self, answer: ProposalResult, executing: Option<u64>) {
        if let Some(Proposal { number, operation, instance, .. }) =
            self.open.remove(&answer.request)
        {
            self.close(number, true);
            self.answered.push(Answered {
                answer,
                number: Some(number),
                operation: Some(operation),
                instance,
            });
        } else if executing.is_some_and(|number| self.submissions.contains_key(&number)) {
            self.early.push(answer);
        } else {
            self.on_answer_without_step(answer);
        }
    }

    /// The monitor skips steps when it falls behind.
    fn on_answer_without_step(&mut self, answer: ProposalResult) {
        let mut answered = Answered::unknown(answer);
        if let Some((number, submission)) =
            self.submissions.iter().find(|(_, own)| own.lacks_step())
        {
            answered.number = Some(*number);
            if let [sole] = &submission.operations[..] {
                answered.operation = Some(sole.operation.clone());
            }
            self.close(*number, false);
        }
        self.answered.push(answered);
    }

    /// Processes the output of a request. No more of its steps will come.
    pub(super) fn on_output(&mut self, number: u64, has_failed: bool) {
        for answer in mem::take(&mut self.early) {
            // The error of the request speaks for the proposals that a replica has refused.
            if !has_failed || answer.result.is_ok() || self.open.contains_key(&answer.request) {
                self.on_answer(answer, None);
            }
        }
        if has_failed && let Some(submission) = self.submissions.get_mut(&number) {
            submission.unanswered = submission.unanswered.min(submission.open);
            self.submissions.retain(|_, submission| submission.unanswered > 0);
        }
    }

    /// Counts an answer for a request.
    fn close(&mut self, number: u64, was_open: bool) {
        let Some(submission) = self.submissions.get_mut(&number) else { return };
        submission.open -= usize::from(was_open);
        submission.unanswered -= 1;
        if submission.unanswered == 0 {
            // What is left belongs to other clients.
            if submission.open > 0 {
                self.open.retain(|_, proposal| proposal.number != number);
            }
            self.submissions.remove(&number);
        }
    }

    /// Returns the new answers. `view` is that of the live cluster.
    pub(crate) fn take_answers(&mut self, view: &View) -> Vec<Answered> {
        let mut answers = mem::take(&mut self.answered);
        find_proposals(&mut answers, view);
        answers
    }

    /// Whether a command belongs to the latest request that lacks an answer.
    pub(super) fn is_latest(&self, command: &Command) -> bool {
        let latest = self.submissions.keys().next_back();
        self.open.get(&command.request).is_some_and(|proposal| Some(&proposal.number) == latest)
    }

    /// Whether a proposal has neither a step nor an answer yet.
    pub(crate) fn lacks_step(&self) -> bool {
        self.submissions.values().any(Submission::lacks_step)
    }

    pub(crate) fn open(&self) -> impl Iterator<Item = &Proposal> {
        self.open.values()
    }

    /// Returns the oldest open proposal, and the number of all.
    pub(crate) fn oldest(&self) -> Option<(&RequestId, &Proposal, usize)> {
        let (request, proposal) = self.open.iter().min_by_key(|(_, proposal)| proposal.number)?;
        let count = self.submissions.values().map(|own| own.open.min(own.unanswered)).sum();
        Some((request, proposal, count))
    }

    /// Marks all open proposals as overdue, or takes that back.
    pub(crate) fn set_overdue(&mut self, is_overdue: bool) {
        for proposal in self.open.values_mut() {
            if is_overdue {
                proposal.progress = Progress::Overdue;
            } else if proposal.progress == Progress::Overdue {
                proposal.progress = Progress::Open;
            }
        }
    }
}

impl Answered {
    /// Returns an answer to a proposal that the record lacks, such as one in a branch.
    pub(crate) fn unknown(answer: ProposalResult) -> Self {
        Self { answer, number: None, operation: None, instance: None }
    }

    /// Returns the operation, or else the ID of the request.
    pub(crate) fn name(&self) -> String {
        self.operation.as_ref().map_or_else(|| self.answer.request.to_string(), ToString::to_string)
    }
}

/// Looks for the unknown proposals of answers in the latest steps, and then among the open instances.
pub(super) fn find_proposals(answers: &mut [Answered], view: &View) {
    // A request and its retry have one ID.
    let mut unknown: BTreeMap<RequestId, Vec<&mut Answered>> = BTreeMap::new();
    for answered in answers.iter_mut().filter(|answered| answered.operation.is_none()) {
        unknown.entry(answered.answer.request.clone()).or_default().push(answered);
    }
    let effects = view.log.iter().rev().take(SEARCHED_STEPS).flat_map(|entry| &entry.step.effects);
    let in_steps = effects.filter_map(|effect| match (effect, effect.event()) {
        // Only a failure needs its instance, and has no reply.
        (Effect::Reply(reply), _) => Some((std::slice::from_ref(&reply.command), None)),
        (_, Some(Event::Proposed { instance, commands, .. })) => {
            Some((&commands[..], Some(*instance)))
        }
        (_, Some(Event::HeldBack { commands, .. })) => Some((&commands[..], None)),
        _ => None,
    });
    let in_instances = view.replicas.iter().flat_map(|replica| {
        replica
            .open
            .iter()
            .filter_map(|id| Some((replica.instance(*id)?.payload.commands(), Some(*id))))
    });
    let mut places = in_steps.chain(in_instances);
    while !unknown.is_empty()
        && let Some((commands, instance)) = places.next()
    {
        for command in commands {
            for answered in unknown.remove(&command.request).unwrap_or_default() {
                answered.operation = Some(command.operation.clone());
                answered.instance = instance;
            }
        }
    }
}

/// How many of the latest steps are searched for the proposal of an answer.
const SEARCHED_STEPS: usize = 2_000;
