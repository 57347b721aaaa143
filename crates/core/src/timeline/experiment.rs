//! Creates a branch by repeating a run with one condition changed.
//!
//! The branch shares all steps before the first one that the change may affect. From there on it gets the original's
//! proposals, faults and settings at their times, and delivers its messages and fires its timers by itself. Within one
//! instant it keeps step with the original, so a change without an effect leads to the same simulated run.

use crate::script::command::NetworkChange;
use crate::sim::cluster::SimulatedCluster;
use crate::timeline::run_change::RunChange;
use crate::timeline::tree::{Branch, BranchId, RunTree};
use crate::timeline::what_if::corresponding;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::free_run::FREE_RUN_MAX;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::metrics::series::Change;
use epaxos_observe::network::conditions::{Delivery, NetworkConditions};
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A branch under construction.
#[derive(Clone, Debug)]
pub struct Experiment {
    change: RunChange,
    name: Option<String>,
    parent: BranchId,
    original: SimulatedCluster,
    /// The first step that the change applies to.
    first: u64,
    /// The next step of the original run, and the number of its steps. A live run has more by now.
    next: u64,
    end: u64,
    /// The replicas whose processes have ended. No step says so.
    killed: ReplicaSet,
    fork: Option<Fork>,
}

/// The branch from its first own step on.
#[derive(Clone, Debug)]
struct Fork {
    branch: BranchId,
    cluster: SimulatedCluster,
    /// The time of the fork on the original's clock, and on that of the branch.
    times: [Time; 2],
    /// The latest step of the original, until the branch has reached its time.
    ahead: Option<OriginalStep>,
}

impl RunTree {
    /// Repeats the branch `of` with a change from step `first` on. Returns the new branch, and the cluster at its end.
    pub fn experiment(
        &mut self,
        of: BranchId,
        first: u64,
        change: &RunChange,
    ) -> Result<(BranchId, SimulatedCluster), String> {
        let mut experiment = self.start_experiment(of, first, change, None)?;
        while !self.continue_experiment(&mut experiment, u64::MAX)? {}
        let (branch, [_, changed]) = experiment.finish();
        Ok((branch, changed))
    }

    /// Begins such a branch.
    pub fn start_experiment(
        &self,
        of: BranchId,
        first: u64,
        change: &RunChange,
        name: Option<&str>,
    ) -> Result<Experiment, String> {
        self.check_reproducible()?;
        let end = self.get(of).map_or(0, Branch::len);
        if first >= end {
            return Err(if end == 0 {
                "the run has no step to repeat".to_owned()
            } else {
                format!("the branch has no #{first}")
            });
        }
        // A monitor that attaches first gets the state of each replica.
        let shown = self.steps(of, 0).take_while(|step| shows_state(step)).count() as u64;
        Ok(Experiment {
            change: change.clone(),
            name: name.map(|name| self.check_new_name(name)).transpose()?,
            parent: of,
            original: self.start(),
            first: first.max(shown),
            next: 0,
            end,
            killed: ReplicaSet::NONE,
            fork: None,
        })
    }

    /// Takes up to this many further steps, in either run. Returns whether the branch is complete. An error removes the branch.
    pub fn continue_experiment(
        &mut self,
        experiment: &mut Experiment,
        steps: u64,
    ) -> Result<bool, String> {
        let done = experiment.advance(self, steps);
        if let Some(branch) = experiment.branch().filter(|_branch| done.is_err()) {
            self.remove(branch);
        }
        done
    }
}

impl Experiment {
    /// Returns the new branch, once it has forked.
    pub fn branch(&self) -> Option<BranchId> {
        self.fork.as_ref().map(|fork| fork.branch)
    }

    /// Returns the branch that it repeats.
    pub fn parent(&self) -> BranchId {
        self.parent
    }

    /// Returns the change.
    pub fn change(&self) -> &RunChange {
        &self.change
    }

    /// Returns the progress, in percent.
    pub fn percent(&self) -> u64 {
        100 * self.next / self.end
    }

    /// Returns a complete branch, and the clusters at the ends of the original and of the branch.
    pub fn finish(self) -> (BranchId, [SimulatedCluster; 2]) {
        let fork = self.fork.expect("a complete branch has forked");
        (fork.branch, [self.original, fork.cluster])
    }

    fn advance(&mut self, tree: &mut RunTree, steps: u64) -> Result<bool, String> {
        if self.branch().is_some_and(|branch| tree.get(branch).is_none()) {
            return Err("the branch was deleted".to_owned());
        }
        for _ in 0..steps {
            if let Some(mut fork) = self.fork.take_if(|fork| fork.ahead.is_some()) {
                let done = self.catch_up(&mut fork, tree);
                self.fork = Some(fork);
                done?;
            } else if self.next < self.end {
                self.replay_original(tree)?;
            } else if !self.run_on(tree)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Replays the next step of the original. The branch forks before it, if the change may affect it.
    fn replay_original(&mut self, tree: &mut RunTree) -> Result<(), String> {
        let step = tree.step(self.parent, self.next).ok_or("the branch was deleted")?.clone();
        let settings = tree.settings(self.parent, self.next);
        for replica in settings.iter().flat_map(|own| &own.changes).filter_map(Change::lost) {
            self.killed.insert(replica);
        }
        if shows_state(&step) {
            self.killed.remove(step.replica);
        }
        let before = self.original.view().conditions.clone();
        let conditions = settings.and_then(|own| own.conditions.as_ref()).unwrap_or(&before);
        let dropped = self.dropped_by_user(&step, conditions);
        let is_first = self.fork.is_none()
            && self.next >= self.first
            && (self.affects(&step, dropped.is_some()) || self.changed(conditions) != *conditions);
        let has_new_conditions = is_first || *conditions != before;
        // Settings have no time but that of the next step. A release that has freed no message came before that.
        let are_settings_early =
            conditions.holds != before.holds && step.input == ReplayInput::Wake;
        if is_first {
            self.fork = Some(self.fork_here(tree)?);
        }
        let replayed = tree.replay_step(self.parent, self.next, &mut self.original);
        replayed.map_err(|error| error.to_string())?;
        self.next += 1;
        let conditions = has_new_conditions.then(|| self.changed(&self.original.view().conditions));
        if let Some(fork) = &mut self.fork {
            let mut ahead = OriginalStep { step, conditions, dropped };
            if are_settings_early {
                fork.set_conditions(tree, ahead.conditions.take())?;
            }
            fork.ahead = Some(ahead);
        }
        Ok(())
    }

    /// Whether the change applies to the input of a step, or to a process that has ended before it.
    fn affects(&self, step: &ReplayStep, is_dropped_by_user: bool) -> bool {
        let is_affected = match step.input {
            ReplayInput::Crash => self.change.spares(step.replica),
            ReplayInput::Propose(_) => self.change == RunChange::NoConflict,
            _ => is_dropped_by_user && self.change.rescues_dropped(),
        };
        is_affected || self.killed.iter().any(|replica| self.change.spares(replica))
    }

    fn changed(&self, conditions: &NetworkConditions) -> NetworkConditions {
        self.change.conditions(conditions, self.original.view().replicas.len())
    }

    /// Returns the message of a step that no fault of its link or its receiver explains.
    fn dropped_by_user(
        &self,
        step: &ReplayStep,
        conditions: &NetworkConditions,
    ) -> Option<Envelope> {
        let ReplayInput::Drop(id) = step.input else { return None };
        let envelope = &self.original.in_flight().get(id)?.envelope;
        let is_up = self.original.view().replica(envelope.to).up;
        (is_up && conditions.delivery_of(envelope) != Delivery::Lost).then(|| envelope.clone())
    }

    fn fork_here(&self, tree: &mut RunTree) -> Result<Fork, String> {
        if let RunChange::Network(NetworkChange::Topology(Some(topology))) = &self.change {
            topology.check_size(self.original.view().quorums().replicas())?;
        }
        let conditions = &self.original.view().conditions;
        let branch = tree.branch(self.parent, self.next, conditions, self.name.as_deref())?;
        let mut cluster = self.original.clone();
        cluster.align_clocks();
        let times = [self.original.view().series.cluster_time(), cluster.now()];
        Ok(Fork { branch, cluster, times, ahead: None })
    }

    /// Runs an event of the branch before the latest step of the original, or else gives the branch that step.
    fn catch_up(&self, fork: &mut Fork, tree: &mut RunTree) -> Result<(), String> {
        let series = &self.original.view().series;
        let now = fork.time_of(series.cluster_time());
        if fork.run_event(tree, |due| due < now)? {
            return Ok(());
        }
        let Some(OriginalStep { step, conditions, dropped }) = fork.ahead.take() else {
            return Ok(());
        };
        fork.cluster.set_clocks(now);
        fork.cluster.mark_load(series.load());
        fork.set_conditions(tree, conditions)?;
        for replica in self.killed.iter().filter(|replica| !self.change.spares(*replica)) {
            if fork.cluster.view().replica(replica).up {
                fork.cluster.crash(replica)?;
            }
        }
        let lost = dropped.filter(|_lost| !self.change.rescues_dropped());
        if let Some(id) = lost.and_then(|lost| corresponding(&lost, &fork.cluster)) {
            Cluster::drop(&mut fork.cluster, id)?;
        } else if let Some(input) = self.counterpart(&step, &fork.cluster) {
            let now = fork.cluster.clock_of(step.replica);
            // An input that has become impossible is left out, such as the restart of a spared replica.
            fork.cluster.replay(&ReplayStep { now, input, ..step }).ok();
        } else if matches!(
            step.input,
            ReplayInput::Deliver(_) | ReplayInput::Drop(_) | ReplayInput::Wake
        ) {
            fork.run_event(tree, |due| due <= now)?;
        }
        tree.record_view(fork.branch, fork.cluster.view());
        Ok(())
    }

    /// Returns the input for the branch, if that of a step comes from outside the cluster.
    fn counterpart(&self, step: &ReplayStep, changed: &SimulatedCluster) -> Option<ReplayInput> {
        let at = step.replica;
        Some(match &step.input {
            ReplayInput::Propose(commands) => ReplayInput::Propose(
                commands.iter().map(|own| self.change.command(own, at)).collect(),
            ),
            ReplayInput::Crash | ReplayInput::Panic(_) if !self.change.spares(at) => {
                ReplayInput::Crash
            }
            // The process is back. Its state in the original is not that of the branch.
            ReplayInput::Show(_) | ReplayInput::Load(_) => ReplayInput::Restart,
            ReplayInput::Unreachable(peers) => {
                let is_gone = |cluster: &SimulatedCluster, to: ReplicaId| {
                    let view = cluster.view();
                    !view.replica(to).up || view.conditions.cuts.contains(&LinkId { from: at, to })
                };
                let is_spared = |peer: &ReplicaId| {
                    !is_gone(changed, *peer)
                        && (is_gone(&self.original, *peer) || self.change.spares(*peer))
                };
                ReplayInput::Unreachable(peers.iter().filter(|peer| !is_spared(peer)).collect())
            }
            input @ (ReplayInput::Restart
            | ReplayInput::Reconnect(_)
            | ReplayInput::Wipe(_)
            | ReplayInput::Change(_)) => input.clone(),
            ReplayInput::Crash
            | ReplayInput::Panic(_)
            | ReplayInput::Failed(_)
            | ReplayInput::Deliver(_)
            | ReplayInput::Drop(_)
            | ReplayInput::Duplicate(..)
            | ReplayInput::Lose(_)
            | ReplayInput::Wake => return None,
        })
    }

    /// Runs an event after the end of the original. Returns whether there was one.
    fn run_on(&mut self, tree: &mut RunTree) -> Result<bool, String> {
        let Some(fork) = &mut self.fork else {
            self.fork = Some(self.fork_here(tree)?);
            return Ok(false);
        };
        let series = &self.original.view().series;
        let end = fork.time_of(series.cluster_time());
        // More time would be an advantage over an original whose clients still wait.
        let last = if series.waiting() == Some(0) { end + FREE_RUN_MAX } else { end };
        fork.run_event(tree, |due| due <= last)
    }
}

fn shows_state(step: &ReplayStep) -> bool {
    matches!(step.input, ReplayInput::Show(_) | ReplayInput::Load(_))
}

/// A step of the original run, with what has led to it.
#[derive(Clone, Debug)]
struct OriginalStep {
    step: ReplayStep,
    /// The conditions that the branch must have from there on, if they are new.
    conditions: Option<NetworkConditions>,
    /// Its message, if a user has dropped that.
    dropped: Option<Envelope>,
}

impl Fork {
    /// Converts a time of the original.
    fn time_of(&self, time: Time) -> Time {
        self.times[1] + time.since(self.times[0])
    }

    /// Sets new conditions, if there are any, and records all changes since the last step.
    fn set_conditions(
        &mut self,
        tree: &mut RunTree,
        new: Option<NetworkConditions>,
    ) -> Result<(), String> {
        if let Some(conditions) = new {
            tree.set_conditions(self.branch, &conditions);
            self.cluster.set_conditions(conditions)?;
        }
        tree.record_view(self.branch, self.cluster.view());
        Ok(())
    }

    /// Runs the next delivery or timer, if it is due in time. Returns whether it was.
    fn run_event(
        &mut self,
        tree: &mut RunTree,
        is_in_time: impl Fn(Time) -> bool,
    ) -> Result<bool, String> {
        let next = self.cluster.next_event().filter(|(due, _)| is_in_time(*due));
        let Some((due, event)) = next else { return Ok(false) };
        self.cluster.set_clocks(due);
        self.cluster.run_timed_event(due, event)?;
        tree.record_steps(self.branch, &self.cluster.view().log);
        match tree.get(self.branch).and_then(|branch| branch.ended) {
            Some(ended) => Err(format!("the run cannot be repeated: {ended}")),
            None => Ok(true),
        }
    }
}
