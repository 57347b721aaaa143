//! The run, its branches, and the displayed position.

pub(crate) mod actions; // Performs the actions that go to another step, or work with branches
pub(super) mod bookmarks; // The bookmarks of a run, as its chapters
pub(crate) mod branch_execution; // Executes commands while a replay is shown, on the simulated cluster
pub(crate) mod branches; // Starts and deletes branches
pub(super) mod breakpoints; // Breakpoints belong to the user, and not to a position of the run
pub(crate) mod clocks; // Lets time pass in a running branch, in the picture and in the charts
pub(crate) mod comparison; // Compares two branches over the same span of time, and shows them side by side
pub(crate) mod export; // Makes the text of an export or of a saved run, in a task
pub(crate) mod replay; // A position of a branch in the simulator, and the live cluster behind it
pub(crate) mod replay_jobs; // The jobs that replay steps
pub(crate) mod travel; // Time travel
pub(crate) mod viewpoint; // What the user looks at, so that the monitor can take back a key that was meant as a letter

use std::collections::BTreeMap;
use std::ops::Range;

use crate::command::action::{Destination, StepRange};
use crate::model::observed::{Observed, Origin};
use crate::model::timeline::replay::Covered;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::proposals::Answer;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::serving::Serving;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::events::replay_step::ReplayInput;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::{BreakpointHit, View};

pub(crate) use crate::model::timeline::replay::Replay;

/// The run, its branches, and the displayed position.
pub struct Timeline {
    /// The run and its branches.
    run_tree: RunTree,
    /// The live cluster. None for a recording, which always shows a replay.
    live: Option<Observed>,
    /// What the user has left in the live cluster, while a replay covers it.
    covered: Option<Covered>,
    /// The displayed replay. None if the live cluster is shown.
    replay: Option<Box<Replay>>,
    /// The end of the branch that the user has left last. Its steps alone lack its clock and its load.
    parked: Option<((BranchId, u64), Box<SimulatedCluster>)>,
    /// The bookmarks, by name.
    bookmarks: BTreeMap<String, (BranchId, u64)>,
    /// The name or the file under which the user has last saved or opened the run.
    place: Option<String>,
    /// How often the display has switched to another cluster. After a switch, everything that was
    /// derived from the previous view is outdated.
    switches: u64,
    /// The first log entry of the last user action. Panes mark what changed since then. None while
    /// nothing is marked.
    last_step_start: Option<EntryId>,
    /// The last breakpoint hit, until the cluster continues.
    stopped: Option<BreakpointHit>,
}

impl Timeline {
    /// Creates the timeline of a run without steps.
    pub(crate) fn new(config: ClusterConfig) -> Self {
        Self {
            live: Some(Observed::new(config.clone())),
            covered: None,
            run_tree: RunTree::new(config),
            replay: None,
            parked: None,
            bookmarks: BTreeMap::new(),
            place: None,
            switches: 0,
            last_step_start: None,
            stopped: None,
        }
    }

    /// Returns the run and its branches.
    pub fn run_tree(&self) -> &RunTree {
        &self.run_tree
    }

    pub(super) fn run_tree_mut(&mut self) -> &mut RunTree {
        &mut self.run_tree
    }

    /// Returns the displayed replay. None if the live cluster is shown.
    pub fn replay(&self) -> Option<&Replay> {
        self.replay.as_deref()
    }

    pub(super) fn replay_mut(&mut self) -> Option<&mut Replay> {
        self.replay.as_deref_mut()
    }

    /// Returns the live cluster, displayed or not.
    pub(crate) fn live(&self) -> Option<&Observed> {
        self.live.as_ref()
    }

    pub(super) fn live_mut(&mut self) -> Option<&mut Observed> {
        self.live.as_mut()
    }

    /// Returns the bookmarks, by name.
    pub fn bookmarks(&self) -> &BTreeMap<String, (BranchId, u64)> {
        &self.bookmarks
    }

    pub(super) fn set_bookmarks(&mut self, bookmarks: BTreeMap<String, (BranchId, u64)>) {
        self.bookmarks = bookmarks;
    }

    /// Returns the name or the file under which the user has last saved or opened the run.
    pub fn place(&self) -> Option<&str> {
        self.place.as_deref()
    }

    pub(super) fn set_place(&mut self, place: Option<String>) {
        self.place = place;
    }

    /// Returns a number that changes whenever the display switches to another cluster.
    pub fn switches(&self) -> u64 {
        self.switches
    }

    /// Returns the last breakpoint hit, until the cluster continues.
    pub fn stopped(&self) -> Option<&BreakpointHit> {
        self.stopped.as_ref()
    }

    pub(super) fn set_stopped(&mut self, hit: Option<BreakpointHit>) {
        self.stopped = hit;
    }

    /// Marks the changes from this entry on, or none.
    pub(super) fn mark_changes_from(&mut self, entry: Option<EntryId>) {
        self.last_step_start = entry;
    }

    /// Whether the changes of an entry are marked.
    pub(super) fn is_marked(&self, entry: EntryId) -> bool {
        self.last_step_start.is_some_and(|start| entry >= start)
    }

    /// Replays a slice of the live run, so that the way back is short.
    pub(super) fn follow_live_run(&mut self) {
        if let Some(live) = &self.live {
            self.run_tree.follow(&live.view.log);
        }
    }

    /// Returns the displayed position: the branch and the number of steps before the position.
    pub fn position(&self) -> (BranchId, u64) {
        let now = || (BranchId::MAIN, self.run_tree.main().len());
        self.replay.as_ref().map_or_else(now, |replay| (replay.branch, replay.at))
    }

    /// Returns the displayed branch.
    pub fn branch(&self) -> &Branch {
        self.run_tree.get(self.position().0).expect("the displayed branch is not deleted")
    }

    /// Returns the displayed cluster.
    pub(crate) fn shown(&self) -> &Observed {
        let replayed = self.replay.as_ref().map(|replay| &replay.observed);
        replayed.or(self.live.as_ref()).expect("a run without a live cluster shows a replay")
    }

    pub(crate) fn shown_mut(&mut self) -> &mut Observed {
        let replayed = self.replay.as_mut().map(|replay| &mut replay.observed);
        replayed.or(self.live.as_mut()).expect("a run without a live cluster shows a replay")
    }

    /// Returns the view of the displayed cluster.
    pub(crate) fn view(&self) -> &View {
        &self.shown().view
    }

    /// Returns the live cluster, even while a replay covers it. Without one, returns the displayed cluster.
    pub(crate) fn live_or_shown(&self) -> &Observed {
        self.live.as_ref().unwrap_or_else(|| self.shown())
    }

    pub(crate) fn observed_mut(&mut self, origin: Origin) -> Option<&mut Observed> {
        match origin {
            Origin::Live => self.live.as_mut(),
            Origin::Branch | Origin::Past => {
                self.replay.as_mut().map(|replay| &mut replay.observed)
            }
        }
    }

    /// Returns the cluster to which commands go.
    pub(crate) fn addressee(&self) -> Origin {
        if self.replay.is_some() { Origin::Branch } else { Origin::Live }
    }

    /// Applies a report of a cluster, and records its new steps. Returns the answer that it gives.
    pub(crate) fn apply(&mut self, origin: Origin, report: Report) -> Option<Answer> {
        let (observed, recorded_in) = match (origin, &mut self.replay) {
            (Origin::Live, _) => (self.live.as_mut()?, Some(BranchId::MAIN)),
            (Origin::Branch, Some(replay)) => (&mut replay.observed, Some(replay.branch)),
            (Origin::Past, Some(replay)) => (&mut replay.observed, None),
            (_, None) => return None,
        };
        let (Report::Event(event), Some(branch)) = (&report, recorded_in) else {
            return observed.apply(report);
        };
        self.run_tree.record_event(branch, event);
        let answer = observed.apply(report);
        self.run_tree.record_view(branch, &observed.view);
        answer
    }

    /// Tells the charts of the live cluster that its next step has the time of another process.
    pub(crate) fn expect_new_clock(&mut self) {
        if let Some(live) = &mut self.live {
            live.view.series.expect_new_clock();
            self.run_tree.record_view(BranchId::MAIN, &live.view);
        }
    }

    /// Processes a tick. Returns whether a cluster has become busy or idle.
    pub(crate) fn tick_requests(&mut self) -> bool {
        let replayed = self.replay.iter_mut().map(|replay| &mut replay.observed);
        let mut has_changed = false;
        for observed in replayed.chain(&mut self.live) {
            has_changed |= observed.requests.tick();
        }
        has_changed
    }

    /// Whether the live and the displayed cluster have processed all commands, or suspended them.
    pub fn is_idle(&self) -> bool {
        self.shown().requests.is_idle() && self.live_or_shown().requests.is_idle()
    }

    /// Whether the user has made branches or bookmarks.
    pub(crate) fn has_work(&self) -> bool {
        self.run_tree.iter().count() > 1 || !self.bookmarks.is_empty()
    }

    /// Whether the recorded steps of the run lead to the state of the live cluster.
    pub(crate) fn can_replay_to_end(&self) -> bool {
        self.run_tree.main().ended.is_none()
    }

    pub(crate) fn resolve_destination(
        &self,
        destination: &Destination,
    ) -> Result<(BranchId, u64), String> {
        let (branch, _) = self.position();
        Ok(match destination {
            Destination::Start => (branch, 0),
            Destination::End => (branch, u64::MAX),
            Destination::Now => (BranchId::MAIN, u64::MAX),
            Destination::Step(step) if *step < self.branch().len() => (branch, step + 1),
            Destination::Step(step) => {
                let len = self.branch().len();
                return Err(format!(
                    "unknown step #{step}; the branch has {}",
                    counted(len, "step")
                ));
            }
            Destination::Bookmark(name) => {
                let none = || format!("unknown bookmark \"{name}\"; bookmarks lists them");
                *self.bookmarks.get(name).ok_or_else(none)?
            }
        })
    }

    /// Returns the steps of a range, and the branch that has them.
    pub(crate) fn resolve_range(
        &self,
        range: &StepRange,
    ) -> Result<(BranchId, Range<u64>), String> {
        let (first, after) = self.resolve_destination(&range.from)?;
        let start = after - u64::from(matches!(range.from, Destination::Step(_)));
        let (last, end) = self.resolve_destination(&range.to)?;
        // A bookmark in another branch means the end of that one.
        let is_own_end =
            range.to == Destination::End && !self.run_tree.passes(last, (first, start));
        let branch = if is_own_end { first } else { last };
        let end = end.min(self.run_tree.get(branch).map_or(0, Branch::len));
        match () {
            () if !self.run_tree.passes(branch, (first, start)) => {
                Err("the ends of the range are in different branches".to_owned())
            }
            () if start >= end => {
                Err("the range has no step; its start must come before its end".to_owned())
            }
            () => Ok((branch, start..end)),
        }
    }

    /// Whether a live cluster exists, displayed or not.
    pub fn is_live(&self) -> bool {
        self.live.is_some()
    }

    /// Whether the displayed position is the end of its branch.
    pub fn is_at_end(&self) -> bool {
        self.position().1 >= self.branch().len()
    }

    /// Whether time alone will change the displayed branch.
    pub(crate) fn is_moving(&self) -> bool {
        self.replay.as_ref().is_some_and(|replay| {
            let runs = replay.ran_until.is_some() && !replay.cluster.view().conditions.paused;
            runs && (replay.can_move() || replay.cluster.next_due().is_some())
        })
    }

    /// Whether the replay to a position takes too long for one frame.
    pub(crate) fn is_far(&self, branch: BranchId, at: u64) -> bool {
        self.run_tree.distance(branch, at) > FAR_STEPS
    }

    /// Returns the position after the next or the previous step that is not a delivery.
    pub(crate) fn nearest_action(&self, forward: bool) -> Result<u64, &'static str> {
        let (branch, at) = self.position();
        let is_action = |at: &u64| {
            let step = self.run_tree.step(branch, at - 1);
            step.is_some_and(|step| !matches!(step.input, ReplayInput::Deliver(_)))
        };
        match at {
            _ if forward => Ok((at + 1..=self.branch().len()).find(is_action).unwrap_or(u64::MAX)),
            0 => Err("this is the start of the run"),
            _ => Ok((1..at).rev().find(is_action).unwrap_or(0)),
        }
    }

    /// Returns the position of the next or the previous fork.
    pub(crate) fn nearest_fork(&self, forward: bool) -> Result<u64, &'static str> {
        let (branch, at) = self.position();
        let mut forks = self.run_tree.forks(branch).into_iter();
        let fork =
            if forward { forks.find(|fork| *fork > at) } else { forks.rfind(|fork| *fork < at) };
        fork.ok_or("no fork in that direction")
    }

    /// Describes each branch in a line.
    pub(crate) fn list_branches(&self) -> Vec<String> {
        let (here, _) = self.position();
        let lines = self.run_tree.iter().map(|(id, branch)| {
            let mark = if id == here { "►" } else { " " };
            let from = branch.fork.map(|(from, at)| {
                let from = self.run_tree.get(from).map_or("", |parent| parent.name.as_str());
                format!(", starts in {from} after {}", counted(at, "step"))
            });
            let ended = branch.ended.map(|ended| format!(", incomplete: {ended}"));
            let steps = counted(branch.len(), "step");
            format!(
                "{mark} {}: {steps}{}{}",
                branch.name,
                from.unwrap_or_default(),
                ended.unwrap_or_default()
            )
        });
        lines.collect()
    }

    /// Ends the displayed replay. An open end of a branch is parked.
    pub(crate) fn leave_replay(&mut self, is_open_end: bool) {
        if let Some(replay) = self.replay.take().filter(|_replay| is_open_end) {
            self.parked = Some(((replay.branch, replay.at), Box::new(replay.cluster)));
        }
    }

    /// Whether the displayed branch has commands left to execute.
    pub(crate) fn is_branch_busy(&self) -> bool {
        self.replay.as_ref().is_some_and(|replay| replay.service.is_busy())
    }
}

/// The longest replay, in steps, that fits into a frame.
const FAR_STEPS: u64 = 3_000;
