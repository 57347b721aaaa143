//! Branches, and the state of the cluster at any step of them.

use std::collections::BTreeMap;

use crate::sim::cluster::SimulatedCluster;
use crate::timeline::branch::Settings;
use crate::timeline::checkpoints::Checkpoints;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::events::log::Log;
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;

pub use crate::timeline::branch::{Branch, BranchId, Ended};

/// A step that cannot be replayed, because the replayed cluster differs from the original one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("#{at} cannot be replayed: {reason}")]
pub struct Divergence {
    /// The number of the step, from 0.
    pub at: u64,
    /// Why, as a sentence.
    pub reason: String,
}

/// The unfinished replay from a checkpoint to a position in a branch.
#[derive(Clone, Debug)]
pub struct Seek {
    id: BranchId,
    /// The branches to replay, the oldest first, each with the number of steps at which to leave
    /// it.
    route: Vec<(BranchId, u64)>,
    part: usize,
    /// The number of steps at the checkpoint, and the number replayed so far.
    started: u64,
    done: u64,
    cluster: SimulatedCluster,
}

impl Seek {
    /// Returns the branch of the target position.
    pub fn branch(&self) -> BranchId {
        self.id
    }

    /// Returns how many steps precede the target position.
    pub fn at(&self) -> u64 {
        self.route.last().map_or(0, |(_, end)| *end)
    }

    /// Returns the progress, in percent.
    pub fn percent(&self) -> u64 {
        let whole = self.at().saturating_sub(self.started).max(1);
        100 * (self.done - self.started) / whole
    }
}

/// A run and all branches that fork from it.
#[derive(Clone, Debug)]
pub struct RunTree {
    start: SimulatedCluster,
    branches: BTreeMap<BranchId, Branch>,
    next: u32,
    pub(super) checkpoints: Checkpoints,
}

impl RunTree {
    /// Creates a tree with an empty run.
    pub fn new(config: ClusterConfig) -> Self {
        let mut config = ClusterConfig { endpoints: Vec::new(), ..config };
        // The tree needs the events, even if the recorded cluster sends none.
        config.options.observed = true;
        let main = Branch::new("main".to_owned(), None);
        Self {
            start: SimulatedCluster::new(config),
            branches: [(BranchId::MAIN, main)].into(),
            next: 1,
            checkpoints: Checkpoints::default(),
        }
    }

    /// Returns all branches: the run itself first, then the others by age.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (BranchId, &Branch)> {
        self.branches.iter().map(|(id, branch)| (*id, branch))
    }

    /// Returns a branch. None if it was deleted.
    pub fn get(&self, id: BranchId) -> Option<&Branch> {
        self.branches.get(&id)
    }

    /// Returns the branch from which another one was made, or its parent if that was deleted.
    pub fn origin(&self, id: BranchId) -> Option<BranchId> {
        let branch = self.get(id)?;
        let origin = branch.origin.filter(|origin| self.get(*origin).is_some());
        origin.or(branch.fork.map(|(parent, _)| parent))
    }

    /// Returns the run itself.
    pub fn main(&self) -> &Branch {
        &self.branches[&BranchId::MAIN]
    }

    /// Returns the branch with this name, or an error that lists all names.
    pub fn named(&self, name: &str) -> Result<BranchId, String> {
        let found = self.iter().find(|(_, branch)| branch.name == name).map(|(id, _)| id);
        found.ok_or_else(|| {
            let names: Vec<_> = self.iter().map(|(_, branch)| branch.name.as_str()).collect();
            format!("no branch is called \"{name}\"; the branches are {}", names.join(", "))
        })
    }

    /// Records an event of a branch's cluster other than a step.
    pub fn record_event(&mut self, id: BranchId, event: &ClusterEvent) {
        let Some(branch) = self.branches.get_mut(&id).filter(|it| it.ended.is_none()) else {
            return;
        };
        match event {
            ClusterEvent::Conditions(conditions) | ClusterEvent::ChangedBy { conditions, .. } => {
                branch.settings_at_end().conditions = Some(conditions.clone());
            }
            ClusterEvent::Armed => branch.settings_at_end().armed = true,
            ClusterEvent::Throttled { .. } => branch.ended = Some(Ended::Skipped),
            ClusterEvent::Step(_)
            | ClusterEvent::Lost(_)
            | ClusterEvent::Load(_)
            | ClusterEvent::Reachability { .. }
            | ClusterEvent::Held(..) => {}
        }
    }

    /// Records the new steps of a branch's cluster. Call it before the log truncates any of them.
    pub fn record_steps(&mut self, id: BranchId, log: &Log) {
        let Some(branch) = self.branches.get_mut(&id) else { return };
        while branch.ended.is_none()
            && let Some(entry) = log.get(branch.len())
        {
            branch.record(entry);
        }
    }

    /// Like [`Self::record_steps`], and also records the marks of the charts, so that the past shows them at
    /// the same times. Call it after each event.
    pub fn record_view(&mut self, id: BranchId, view: &View) {
        self.record_steps(id, &view.log);
        let changes = view.series.changes();
        if let Some(branch) = self.branches.get_mut(&id)
            && branch.ended.is_none()
            && !changes.is_empty()
        {
            changes.clone_into(&mut branch.settings_at_end().changes);
        }
    }

    /// Adds a step to a branch. `silent` says that the step reached the replica and had no effects.
    pub(super) fn push_step(&mut self, id: BranchId, step: ReplayStep, silent: bool) {
        if let Some(branch) = self.branches.get_mut(&id) {
            branch.push(step, silent);
        }
    }

    /// Adds a step to the end of a branch. The step must be possible there.
    pub fn add_step(&mut self, id: BranchId, step: ReplayStep) {
        self.push_step(id, step, false);
    }

    /// Truncates the run itself to its first `len` steps.
    pub(super) fn truncate(&mut self, len: u64) {
        if let Some(main) = self.branches.get_mut(&BranchId::MAIN) {
            main.steps.truncate(usize::try_from(len).unwrap_or(usize::MAX));
            main.settings.retain(|at, _| *at <= len);
        }
        self.checkpoints = Checkpoints::default();
    }

    /// Returns a cluster before its first step.
    pub fn start(&self) -> SimulatedCluster {
        self.start.clone()
    }

    /// Returns the cluster configuration.
    pub fn config(&self) -> &ClusterConfig {
        &self.start.view().config
    }

    /// Records new network conditions at the end of a branch.
    pub(super) fn set_conditions(&mut self, id: BranchId, conditions: &NetworkConditions) {
        self.record_event(id, &ClusterEvent::Conditions(conditions.clone()));
    }

    /// Removes a branch that could not be completed.
    pub(super) fn remove(&mut self, id: BranchId) {
        self.branches.remove(&id);
    }

    /// Creates a branch that shares the first `at` steps of `from` and continues under
    /// `conditions`. If `name` is None, the branch gets a default name.
    pub fn branch(
        &mut self,
        from: BranchId,
        at: u64,
        conditions: &NetworkConditions,
        name: Option<&str>,
    ) -> Result<BranchId, String> {
        self.check_reproducible()?;
        let from_len = self.get(from).ok_or("the branch was deleted")?.len();
        if at > from_len {
            return Err(format!("the branch has only {}", counted(from_len, "step")));
        }
        let name = match name {
            Some(name) => self.check_new_name(name)?,
            None => self.next_name(),
        };
        let id = BranchId(self.next);
        self.next += 1;
        // If `from` has no own steps before `at`, the new branch forks from the parent of `from`.
        let mut fork = (from, at);
        while let Some(origin) = self.get(fork.0).and_then(|it| it.fork).filter(|it| at <= it.1) {
            fork.0 = origin.0;
        }
        let mut branch = Branch::new(name, Some(fork));
        branch.origin = Some(from);
        // Later changes of the parent's settings at this position do not apply to the branch.
        branch.settings_at_end().conditions = Some(conditions.clone());
        self.branches.insert(id, branch);
        Ok(id)
    }

    /// Checks that the simulator can take the place of the replicas. Branches, searches and
    /// recordings need this.
    pub fn check_reproducible(&self) -> Result<(), String> {
        let reason = "the simulator cannot run replicas of another implementation; you can look at \
                      earlier steps, and goto now returns to the replicas";
        if self.config().external { Err(reason.to_owned()) } else { self.check_whole() }
    }

    /// Checks that the monitor has had the whole state of each replica. Every replay needs this.
    pub fn check_whole(&self) -> Result<(), String> {
        match self.main().ended {
            Some(ended @ Ended::Excerpt) => Err(format!("this run cannot be replayed: {ended}")),
            _ => Ok(()),
        }
    }

    /// Returns the name if it is valid and unused.
    pub(super) fn check_new_name(&self, name: &str) -> Result<String, String> {
        let is_allowed = |c: char| c.is_alphanumeric() || "-_.".contains(c);
        if name.is_empty() || !name.chars().all(is_allowed) {
            return Err(format!("\"{name}\" cannot name a branch: use letters, digits, - _ ."));
        }
        if ["start", "end", "now"].contains(&name) {
            return Err(format!("\"{name}\" cannot name a branch: it is a place for goto"));
        }
        match self.named(name) {
            Ok(_) => Err(format!("the branch \"{name}\" exists already")),
            Err(_) => Ok(name.to_owned()),
        }
    }

    fn next_name(&self) -> String {
        let names = (self.next..).map(|number| format!("alt{number}"));
        let mut free = names.filter(|name| self.named(name).is_err());
        free.next().expect("there are more names than branches")
    }

    /// Renames a branch.
    pub fn rename(&mut self, id: BranchId, name: &str) -> Result<(), String> {
        if id == BranchId::MAIN {
            return Err("main is the run itself and cannot be renamed".to_owned());
        }
        let name = self.check_new_name(name)?;
        if let Some(branch) = self.branches.get_mut(&id) {
            branch.name = name;
        }
        Ok(())
    }

    /// Deletes a branch. Fails while another branch forks from it.
    pub fn delete(&mut self, id: BranchId) -> Result<(), String> {
        let Some(branch) = self.get(id) else { return Ok(()) };
        if id == BranchId::MAIN {
            return Err(format!("{} is the run itself and cannot be deleted", branch.name));
        }
        let is_child = |other: &&Branch| other.fork.is_some_and(|(from, _)| from == id);
        if let Some(other) = self.branches.values().find(is_child) {
            let (other, name) = (&other.name, &branch.name);
            return Err(format!("{other} branches off from {name}: delete {other} first"));
        }
        self.branches.remove(&id);
        self.checkpoints.retain(|other| other != id);
        Ok(())
    }

    /// Returns the step of a branch after the first `at` steps.
    pub fn step(&self, id: BranchId, at: u64) -> Option<&ReplayStep> {
        let branch = self.get(id)?;
        match (branch.fork, at.checked_sub(branch.shared())) {
            (Some((from, _)), None) => self.step(from, at),
            (_, Some(own)) => branch.steps.get(usize::try_from(own).ok()?),
            (None, None) => None,
        }
    }

    /// Returns the steps of a branch from position `at` on.
    pub fn steps(&self, id: BranchId, at: u64) -> impl Iterator<Item = &ReplayStep> {
        let end = self.get(id).map_or(0, Branch::len);
        (at..end).filter_map(move |at| self.step(id, at))
    }

    /// Whether a position lies on the way of a branch: in it, or in the steps that it shares with an ancestor.
    pub fn passes(&self, id: BranchId, (branch, at): (BranchId, u64)) -> bool {
        branch == id || self.ancestors(id).into_iter().any(|(own, end)| own == branch && at <= end)
    }

    /// Returns the positions, in order, at which a branch forks from its parent or another branch
    /// forks from it.
    pub fn forks(&self, id: BranchId) -> Vec<u64> {
        let mut forks: Vec<u64> = self
            .branches
            .values()
            .filter_map(|it| it.fork)
            .filter(|fork| self.passes(id, *fork))
            .map(|it| it.1)
            .collect();
        forks.sort_unstable();
        forks.dedup();
        forks
    }

    /// Returns the ancestors of a branch, the run itself first, each with the position at which the
    /// next one forks from it.
    fn ancestors(&self, id: BranchId) -> Vec<(BranchId, u64)> {
        let forks =
            std::iter::successors(self.get(id).and_then(|branch| branch.fork), |(from, _)| {
                self.get(*from).and_then(|branch| branch.fork)
            });
        let mut ancestors: Vec<_> = forks.collect();
        ancestors.reverse();
        ancestors
    }

    /// Returns the cluster after the first `at` steps of a branch, or at its end if it has fewer.
    pub fn at(&mut self, id: BranchId, at: u64) -> Result<SimulatedCluster, Divergence> {
        let mut seek = self.start_seek(id, at);
        self.continue_seek(&mut seek, u64::MAX)?;
        Ok(self.finish_seek(seek))
    }

    /// Starts the replay to position `at` of a branch, or to its end if it has fewer steps.
    pub fn start_seek(&mut self, id: BranchId, at: u64) -> Seek {
        let route = self.route_to(id, at);
        // Checkpoints of unrelated branches are removed: people look at one branch at a time.
        let ancestors = self.ancestors(id);
        self.checkpoints.retain(|kept| {
            let is_ancestor = ancestors.iter().any(|(branch, _)| *branch == kept);
            kept == id || kept == BranchId::MAIN || is_ancestor
        });
        let (done, cluster, part) = self.nearest(&route);
        Seek { id, route, part, started: done, done, cluster }
    }

    /// Replays up to `steps` more steps. Returns whether the position is reached.
    pub fn continue_seek(&mut self, seek: &mut Seek, steps: u64) -> Result<bool, Divergence> {
        let mut left = steps;
        let goal = seek.at();
        while let Some((branch, end)) = seek.route.get(seek.part).copied() {
            while seek.done < end {
                if left == 0 {
                    return Ok(false);
                }
                left -= 1;
                self.replay_step(branch, seek.done, &mut seek.cluster)?;
                seek.done += 1;
                self.checkpoints.offer_before(goal, branch, seek.done, &seek.cluster);
                // After a long replay, people look at the steps nearby: these checkpoints make that
                // quick.
                let far = seek.done - seek.started > LONG_SEEK;
                if far && [goal, goal.saturating_sub(NEIGHBOURHOOD)].contains(&seek.done) {
                    self.checkpoints.keep(branch, seek.done, &seek.cluster);
                }
            }
            seek.part += 1;
        }
        Ok(true)
    }

    /// Returns the cluster at the target of a finished seek.
    pub fn finish_seek(&self, seek: Seek) -> SimulatedCluster {
        let at = seek.at();
        let mut cluster = seek.cluster;
        self.apply_settings(seek.id, at, &mut cluster);
        cluster
    }

    /// Returns how many steps must be replayed to reach a position.
    pub fn distance(&self, id: BranchId, at: u64) -> u64 {
        let route = self.route_to(id, at);
        let to = route.last().map_or(0, |(_, end)| *end);
        for (part, (branch, end)) in route.iter().enumerate().rev() {
            let start = part.checked_sub(1).map_or(0, |before| route[before].1);
            if let Some((at, _)) = self.checkpoints.last(*branch, start + 1, *end) {
                return to - at;
            }
        }
        to
    }

    /// Returns the branches to replay to reach a position, each with the number of steps at which
    /// to leave it.
    fn route_to(&self, id: BranchId, at: u64) -> Vec<(BranchId, u64)> {
        let at = at.min(self.get(id).map_or(0, Branch::len));
        let mut route = self.ancestors(id);
        route.push((id, at));
        // The first part that reaches the position is the last one needed.
        let part = route.iter().position(|(_, end)| *end >= at).unwrap_or(route.len() - 1);
        route.truncate(part + 1);
        route[part].1 = at;
        route
    }

    /// Returns the last checkpoint on a route: its number of steps, the cluster, and the index of
    /// the part of the route that contains it.
    fn nearest(&self, route: &[(BranchId, u64)]) -> (u64, SimulatedCluster, usize) {
        for (part, (branch, end)) in route.iter().enumerate().rev() {
            let start = part.checked_sub(1).map_or(0, |before| route[before].1);
            if let Some((at, cluster)) = self.checkpoints.last(*branch, start + 1, *end) {
                return (at, cluster.clone(), part);
            }
        }
        (0, self.start.clone(), 0)
    }

    /// Replays the next step of a branch in a cluster that is at position `at`.
    pub fn replay_step(
        &self,
        id: BranchId,
        at: u64,
        cluster: &mut SimulatedCluster,
    ) -> Result<(), Divergence> {
        self.apply_settings(id, at, cluster);
        if let Some(step) = usize::try_from(at).ok().and_then(|at| self.main().inferred.get(at)) {
            cluster.show_inferred(step);
            return Ok(());
        }
        let step = self.step(id, at);
        let diverges = |reason: String| Divergence { at, reason };
        let step = step.ok_or_else(|| diverges("the branch ends there".to_owned()))?;
        cluster.replay(step).map_err(|error| diverges(error.to_string()))
    }

    /// Returns a tree whose run is this branch, from its first step on.
    #[must_use]
    pub fn extract(&self, id: BranchId) -> Self {
        let mut extracted = Self::new(self.config().clone());
        let line = self.ancestors(id).into_iter().chain([(id, u64::MAX)]);
        let main = extracted
            .branches
            .entry(BranchId::MAIN)
            .or_insert_with(|| Branch::new(String::new(), None));
        main.steps = self.steps(id, 0).cloned().collect();
        main.ended = self.get(id).and_then(|it| it.ended).filter(|it| *it == Ended::Excerpt);
        let mut from = 0;
        for (branch, to) in line {
            let settings = self.get(branch).map(|branch| branch.settings.range(from..to));
            let settings = settings.into_iter().flatten();
            main.settings.extend(settings.map(|(at, settings)| (*at, settings.clone())));
            from = to;
        }
        extracted
    }

    /// Adds a complete run as a branch that forks at a position: the reverse of [`Self::extract`].
    pub(super) fn graft(
        &mut self,
        name: &str,
        (from, at): (BranchId, u64),
        run: &Branch,
    ) -> Result<BranchId, String> {
        let conditions = run.settings.range(..=at).rev().find_map(|(_, it)| it.conditions.clone());
        let id = self.branch(from, at, &conditions.unwrap_or_default(), Some(name))?;
        let branch = self.branches.get_mut(&id).expect("the branch is new");
        branch
            .steps
            .extend(run.steps.iter().skip(usize::try_from(at).unwrap_or(usize::MAX)).cloned());
        branch.settings.extend(run.settings.range(at + 1..).map(|(at, it)| (*at, it.clone())));
        Ok(id)
    }

    /// Returns the settings that people changed at position `at` of a branch.
    pub(super) fn settings(&self, id: BranchId, at: u64) -> Option<&Settings> {
        let branch = self.get(id)?;
        match branch.fork.filter(|(_, shared)| at < *shared) {
            Some((from, _)) => self.settings(from, at),
            None => branch.settings.get(&at),
        }
    }

    /// Applies the settings that people changed at position `at` of a branch.
    pub fn apply_settings(&self, id: BranchId, at: u64, cluster: &mut SimulatedCluster) {
        let Some(settings) = self.settings(id, at) else { return };
        if let Some(conditions) = &settings.conditions {
            let set = cluster.set_conditions(conditions.clone());
            set.expect("a simulated cluster accepts all conditions");
        }
        if settings.armed {
            cluster.arm_breakpoints();
        }
        cluster.restore_changes(&settings.changes);
    }
}

/// A replay of more steps than this counts as long.
const LONG_SEEK: u64 = 256;

/// How many steps before the target of a long replay the second checkpoint is kept.
const NEIGHBOURHOOD: u64 = 64;
