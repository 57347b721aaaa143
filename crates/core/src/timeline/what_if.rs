//! Creates a branch by changing one step of another.
//!
//! The later steps are replayed as far as they are still possible. A message of the branch
//! corresponds to one of the original if sender, receiver, kind, instance and epoch are the same. Then the
//! remaining messages are delivered, the oldest first, and timers fire, until the cluster comes to
//! rest. A timer that only the branch has fires in between, at its time on the replica's clock.

use std::collections::BTreeSet;

use crate::sim::cluster::SimulatedCluster;
use crate::sim::cluster::replay::ReplayError;
use crate::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::free_run;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::control::stepwise::deliver_with_faults;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::event::Timer;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::time::Time;

/// A change to one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepChange {
    /// The message is lost.
    Drop,
    /// The lost message arrives.
    Deliver,
    /// The message arrives twice.
    Duplicate,
    /// The message arrives after all others.
    Delay,
    /// The next step comes first.
    Swap,
    /// This replica crashes before the step. None stands for the step's own replica.
    Crash(Option<ReplicaId>),
    /// Clients propose these operations instead.
    Propose(Vec<Operation>),
    /// Clients propose these operations to this replica before the step.
    Add(ReplicaId, Vec<Operation>),
}

/// A branch under construction.
#[derive(Clone, Debug)]
pub struct WhatIf {
    parent: BranchId,
    branch: BranchId,
    /// The cluster of the original run. It maps the names in its steps to messages.
    original: SimulatedCluster,
    changed: SimulatedCluster,
    /// The next step of the original run.
    next: u64,
    /// The message that arrives last.
    late: Option<MessageId>,
    /// Whether the messages that only the branch has arrive in their usual time. Otherwise they wait for its timers or
    /// its end, and a rescued message would save no time.
    is_punctual: bool,
    /// When the branch stops running on its own, after the last step of the original.
    deadline: Option<Time>,
}

impl RunTree {
    /// Creates a branch in which the step of `of` after the first `at` is changed, and runs it
    /// until the cluster comes to rest or [`free_run::FREE_RUN_MAX`] has passed. Returns the
    /// branch, and the cluster at its end.
    pub fn what_if(
        &mut self,
        of: BranchId,
        at: u64,
        change: &StepChange,
        name: Option<&str>,
    ) -> Result<(BranchId, SimulatedCluster), String> {
        let mut what_if = self.start_what_if(of, at, change, name)?;
        while !self.continue_what_if(&mut what_if, u64::MAX)? {}
        Ok((what_if.branch, what_if.changed))
    }

    /// Creates such a branch, up to the changed step.
    pub fn start_what_if(
        &mut self,
        of: BranchId,
        at: u64,
        change: &StepChange,
        name: Option<&str>,
    ) -> Result<WhatIf, String> {
        let original = self.at(of, at).map_err(|it| it.to_string())?;
        let branch = self.branch(of, at, &original.view().conditions, name)?;
        let changed = original.clone();
        let (next, late, deadline) = (at + 1, None, None);
        let is_punctual = *change == StepChange::Deliver;
        let mut what_if =
            WhatIf { parent: of, branch, original, changed, next, late, is_punctual, deadline };
        let done = what_if.change(self, at, change);
        self.remove_if_failed(branch, done).map(|()| what_if)
    }

    /// Replays up to `steps` later steps as far as they are still possible, and uses what is left
    /// of `steps` to deliver messages and fire timers. Returns whether the branch is complete. An
    /// error removes the branch.
    pub fn continue_what_if(&mut self, what_if: &mut WhatIf, steps: u64) -> Result<bool, String> {
        let done = what_if.advance(self, steps);
        self.remove_if_failed(what_if.branch, done)
    }

    /// Removes a branch that could not be completed.
    fn remove_if_failed<T>(
        &mut self,
        branch: BranchId,
        done: Result<T, String>,
    ) -> Result<T, String> {
        done.inspect_err(|_| self.remove(branch))
    }
}

impl WhatIf {
    /// Returns the new branch.
    pub fn branch(&self) -> BranchId {
        self.branch
    }

    /// Returns the number of the next step of the original run.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// Whether timers still fire at the end of the branch, because an instance cannot be committed.
    pub fn is_restless(&self) -> bool {
        self.changed.next_due().is_some()
    }

    /// Returns the cluster at the end of the branch.
    pub fn into_cluster(self) -> SimulatedCluster {
        self.changed
    }

    fn change(
        &mut self,
        run_tree: &mut RunTree,
        at: u64,
        change: &StepChange,
    ) -> Result<(), String> {
        let step = self.step(run_tree, at)?;
        // The cluster of that step counts. It may have had another size than the present one.
        if let StepChange::Crash(Some(replica)) | StepChange::Add(replica, _) = change {
            self.changed.view().check_replica(*replica)?;
        }
        match change {
            StepChange::Drop => {
                let id = delivered(at, &step)?;
                self.changed.drop(id)?;
            }
            StepChange::Deliver => {
                let (ReplayInput::Drop(id) | ReplayInput::Lose(id)) = step.input else {
                    return Err(format!("#{at} loses no message"));
                };
                let replica = self.changed.flight(id)?.envelope.to;
                let input = ReplayInput::Deliver(id);
                self.changed.replay(&ReplayStep { replica, input, ..step })?;
            }
            StepChange::Delay => self.late = Some(delivered(at, &step)?),
            StepChange::Duplicate => {
                self.changed.duplicate(delivered(at, &step)?)?;
                self.changed.replay(&step)?;
            }
            StepChange::Swap => {
                let after = self.step(run_tree, at + 1)?;
                let impossible =
                    |reason: ReplayError| format!("#{} cannot come before #{at}: {reason}", at + 1);
                self.changed.replay(&after).map_err(impossible)?;
                self.changed.replay(&step).ok();
                self.next += 1;
            }
            StepChange::Crash(replica) => {
                self.changed.crash(replica.unwrap_or(step.replica))?;
                self.changed.replay(&step).ok();
            }
            StepChange::Propose(operations) => {
                if !matches!(step.input, ReplayInput::Propose(_)) {
                    return Err(format!("#{at} is not a proposal"));
                }
                self.changed.propose(step.replica, operations.clone())?;
            }
            StepChange::Add(replica, operations) => {
                self.changed.propose(*replica, operations.clone())?;
                self.changed.replay(&step).ok();
            }
        }
        run_tree.record_steps(self.branch, &self.changed.view().log);
        for replayed in at..self.next {
            let step = self.step(run_tree, replayed)?;
            self.original.replay(&step)?;
        }
        Ok(())
    }

    fn step(&self, run_tree: &RunTree, at: u64) -> Result<ReplayStep, String> {
        run_tree.step(self.parent, at).cloned().ok_or_else(|| format!("the branch has no #{at}"))
    }

    fn advance(&mut self, run_tree: &mut RunTree, steps: u64) -> Result<bool, String> {
        let end = run_tree.get(self.parent).map_or(0, Branch::len);
        let to = end.min(self.next.saturating_add(steps));
        let replayed = to.saturating_sub(self.next);
        while self.next < to {
            self.replay_one(run_tree)?;
            self.next += 1;
        }
        let mut moves = true;
        for _ in replayed..steps {
            moves = self.next == end && self.move_one()?;
            run_tree.record_steps(self.branch, &self.changed.view().log);
            if !moves {
                break;
            }
        }
        Ok(self.next == end && !moves)
    }

    /// Replays the next step of the original run, if it is still possible.
    fn replay_one(&mut self, run_tree: &mut RunTree) -> Result<(), String> {
        let (branch, at) = (self.branch, self.next);
        let step = self.step(run_tree, at)?;
        if self.is_punctual {
            self.deliver_due(run_tree, step.now)?;
        }
        self.pass_time(run_tree, &step)?;
        if let Some(counterpart) = self.counterpart(&step) {
            // A step that has become impossible is left out.
            self.changed.replay(&counterpart).ok();
            run_tree.record_steps(branch, &self.changed.view().log);
        }
        run_tree.replay_step(self.parent, at, &mut self.original).map_err(|it| it.to_string())?;
        if self.original.view().conditions != self.changed.view().conditions {
            run_tree.record_steps(branch, &self.changed.view().log);
            let conditions = self.original.view().conditions.clone();
            run_tree.set_conditions(branch, &conditions);
            self.changed.set_conditions(conditions)?;
        }
        Ok(())
    }

    /// Delivers the messages that only the branch has, and whose delay ends by this time.
    fn deliver_due(&mut self, run_tree: &mut RunTree, now: Time) -> Result<(), String> {
        loop {
            let view = self.changed.view();
            let arrival = |flight: &Flight| {
                let sent = view.log.get(flight.entry)?.step.now;
                let delay = view.conditions.delay_of(&flight.envelope).unwrap_or_default();
                (flight.held != Some(HeldBy::Rule)).then_some((sent + delay, flight.envelope.id))
            };
            let first = self.own_messages().filter_map(arrival).min();
            let Some((due, id)) = first.filter(|(due, _)| *due <= now) else { return Ok(()) };
            self.changed.set_now(due.max(self.changed.now()))?;
            deliver_with_faults(&mut self.changed, id)?;
            run_tree.record_steps(self.branch, &self.changed.view().log);
        }
    }

    /// Fires the timers of the branch that are due before a step and that the original does not
    /// have. Messages that only the branch has are delivered before the timers fire.
    fn pass_time(&mut self, run_tree: &mut RunTree, step: &ReplayStep) -> Result<(), String> {
        let Some((first, _)) = self.own_timer() else { return Ok(()) };
        // A clock that a command set forward says nothing about the other clocks.
        let exists = step.replica.index() < self.original.view().replicas.len();
        let is_ahead = step.input == ReplayInput::Wake
            || exists && step.now <= self.original.replicas().clock(step.replica);
        let now = if is_ahead { self.original.now() } else { step.now };
        // Replicas that cannot commit resend for as long as nothing else happens.
        let until = now.min(first + free_run::FREE_RUN_MAX);
        while let Some((due, at)) = self.own_timer().filter(|(due, _)| *due <= until) {
            if let Some(id) = self.own_message() {
                deliver_with_faults(&mut self.changed, id)?;
            } else {
                self.changed.set_now(due)?;
                self.changed.wake(at)?;
            }
            run_tree.record_steps(self.branch, &self.changed.view().log);
        }
        Ok(())
    }

    /// Returns the first timer that the original does not have.
    fn own_timer(&self) -> Option<(Time, ReplicaId)> {
        let replicas = self.changed.view().ids();
        let own = replicas.filter_map(|at| {
            let (due, own) = timer(&self.changed, at)?;
            let there = timer(&self.original, at).map(|(_, there)| there);
            (there != Some(own)).then_some((due, at))
        });
        own.min()
    }

    /// Returns the oldest deliverable message that the original did not send.
    fn own_message(&self) -> Option<MessageId> {
        let own = self.own_messages().find(|flight| flight.held == Some(HeldBy::Pause));
        own.map(|flight| flight.envelope.id)
    }

    /// Returns the held messages that the original did not send, the oldest first.
    fn own_messages(&self) -> impl Iterator<Item = &Flight> {
        let there: BTreeSet<_> =
            self.original.in_flight().iter().map(|it| identity(&it.envelope)).collect();
        self.changed.in_flight().held().filter(move |flight| {
            self.late != Some(flight.envelope.id) && !there.contains(&identity(&flight.envelope))
        })
    }

    /// Returns the step of the branch that corresponds to a step of the original.
    fn counterpart(&self, step: &ReplayStep) -> Option<ReplayStep> {
        let input = match &step.input {
            ReplayInput::Deliver(id) => ReplayInput::Deliver(self.corresponding(*id)?),
            ReplayInput::Drop(id) => ReplayInput::Drop(self.corresponding(*id)?),
            ReplayInput::Lose(id) => ReplayInput::Lose(self.corresponding(*id)?),
            ReplayInput::Duplicate(id, _) => {
                let id = self.corresponding(*id)?;
                ReplayInput::Duplicate(id, self.changed.in_flight().next_copy_id(id))
            }
            ReplayInput::Wake => {
                let timer = |cluster| timer(cluster, step.replica);
                let due = timer(&self.original)?.1;
                (timer(&self.changed)?.1 == due).then_some(ReplayInput::Wake)?
            }
            // The branch need not reach the state in which the replica panicked.
            ReplayInput::Panic(_) | ReplayInput::Failed(_) => return None,
            input @ (ReplayInput::Propose(_)
            | ReplayInput::Crash
            | ReplayInput::Restart
            | ReplayInput::Reconnect(_)
            | ReplayInput::Unreachable(_)
            | ReplayInput::Wipe(_)
            | ReplayInput::Change(_)
            | ReplayInput::Show(_)
            | ReplayInput::Load(_)) => input.clone(),
        };
        Some(ReplayStep { input, ..step.clone() })
    }

    fn corresponding(&self, id: MessageId) -> Option<MessageId> {
        corresponding(&self.original.in_flight().get(id)?.envelope, &self.changed)
    }

    /// Delivers the next message, except the late one, which comes after all others. Then timers
    /// fire.
    fn move_one(&mut self) -> Result<bool, String> {
        let waits = |id: &MessageId| self.changed.in_flight().get(*id).is_some();
        let Some(late) = self.late.take().filter(waits) else {
            let changed = &mut self.changed;
            let deadline = *self.deadline.get_or_insert_with(|| free_run::deadline(changed));
            return Ok(free_run::advance(changed, deadline)?);
        };
        if let Some(id) = self.next_except(late) {
            self.late = Some(late);
            deliver_with_faults(&mut self.changed, id)?;
            return Ok(true);
        }
        deliver_with_faults(&mut self.changed, late)?;
        Ok(true)
    }

    fn next_except(&self, late: MessageId) -> Option<MessageId> {
        let mut held = self.changed.in_flight().held();
        let free = |why| why == Some(HeldBy::Pause);
        let next = held.find(|flight| free(flight.held) && flight.envelope.id != late);
        next.map(|flight| flight.envelope.id)
    }
}

/// Returns the next timer of a replica, which only one of the two clusters may have.
fn timer(cluster: &SimulatedCluster, at: ReplicaId) -> Option<(Time, Timer)> {
    cluster.replicas().hosts().nth(at.index())?.next_timer()
}

/// Returns the message of a branch that corresponds to a message of the original.
pub(super) fn corresponding(there: &Envelope, changed: &SimulatedCluster) -> Option<MessageId> {
    let is_same = |here: &Envelope| identity(here) == identity(there);
    let named = changed.in_flight().get(there.id).map(|flight| &flight.envelope);
    let others = changed.in_flight().iter().map(|flight| &flight.envelope);
    named.into_iter().chain(others).find(|here| is_same(here)).map(|here| here.id)
}

/// Returns the properties that corresponding messages share.
fn identity(message: &Envelope) -> (ReplicaId, ReplicaId, MessageKind, InstanceId, u64) {
    let Envelope { id, to, message, epoch } = message;
    (id.sender, *to, message.kind(), message.instance(), *epoch)
}

/// Returns the message that a step delivers.
fn delivered(at: u64, step: &ReplayStep) -> Result<MessageId, String> {
    match step.input {
        ReplayInput::Deliver(id) => Ok(id),
        _ => Err(format!("#{at} delivers no message")),
    }
}
