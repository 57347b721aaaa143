//! The run, its branches, and the displayed position.

use std::collections::BTreeMap;

use crate::context::answers::Source;
use crate::context::checks::Checks;
use crate::context::lesson_step::{Quiz, StepFilm};
use crate::context::replay::LiveState;
use crate::shell::timeline_command::Destination;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::stepwise::Stepwise;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::log::EntryId;
use epaxos_core::observe::replay_step::ReplayInput;
use epaxos_core::observe::view::{BreakpointHit, View};
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};

pub(crate) use crate::context::replay::Replay;

/// The run, its branches, and the displayed position.
pub struct Timeline {
    /// The run and its branches.
    pub run_tree: RunTree,
    /// The displayed replay. None if the live cluster is shown.
    pub replay: Option<Box<Replay>>,
    /// The end of the branch that the user has left last. Its steps alone lack its clock and its load.
    pub(super) parked: Option<Box<Replay>>,
    /// The bookmarks, by name.
    pub bookmarks: BTreeMap<String, (BranchId, u64)>,
    /// How often the display has switched to another cluster. After a switch, everything that was
    /// derived from the previous view is outdated.
    pub switches: u64,
    /// The first log entry of the last user action. Panes mark what changed since then. None while
    /// nothing is marked.
    pub(super) last_step_start: Option<EntryId>,
    /// The last breakpoint hit, until the cluster continues.
    pub stopped: Option<BreakpointHit>,
    /// The branch of the active lesson, and the position of its current step.
    pub lesson: Option<(BranchId, u64)>,
    /// The steps of the run that lead from the lesson's previous step to that position.
    pub(super) film: Option<Box<StepFilm>>,
    pub(crate) quiz: Quiz,
    /// The branch with the solution of the challenge, once the user has asked for it.
    pub(super) solution: Option<BranchId>,
}

impl Timeline {
    /// Creates the timeline of a run without steps.
    pub(super) fn new(config: ClusterConfig) -> Self {
        Self {
            run_tree: RunTree::new(config),
            replay: None,
            parked: None,
            bookmarks: BTreeMap::new(),
            switches: 0,
            last_step_start: None,
            stopped: None,
            lesson: None,
            film: None,
            quiz: Quiz::Over,
            solution: None,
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

    /// Returns the view of the live cluster, even while a replay covers it. `shown` is the displayed one.
    pub(crate) fn live_view<'a>(&'a self, shown: &'a View) -> &'a View {
        self.covered().map_or(shown, |live| &live.view)
    }

    /// Like [`Self::live_view`], for the checks.
    pub(super) fn live_checks<'a>(&'a self, shown: &'a Checks) -> &'a Checks {
        self.covered().map_or(shown, |live| &live.checks)
    }

    /// Returns the live cluster, if a replay covers it.
    pub(super) fn covered(&self) -> Option<&LiveState> {
        self.replay.as_ref()?.live.as_ref()
    }

    pub(super) fn covered_mut(&mut self) -> Option<&mut LiveState> {
        self.replay.as_mut()?.live.as_mut()
    }

    /// Whether the user has made branches or bookmarks.
    pub(crate) fn has_work(&self) -> bool {
        self.run_tree.iter().count() > 1 || !self.bookmarks.is_empty()
    }

    /// Returns the displayed cluster. The answers of another one may lie in its future, or never happen.
    pub(crate) fn shown_source(&self) -> Source {
        self.replay.as_ref().map(|_| self.switches)
    }

    /// Whether the recorded steps of the run lead to the state of the live cluster.
    pub(super) fn can_replay_to_end(&self) -> bool {
        self.run_tree.main().ended.is_none()
    }

    pub(super) fn resolve_destination(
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
                let none =
                    || format!("unknown bookmark \"{name}\"; the command bookmark creates one");
                *self.bookmarks.get(name).ok_or_else(none)?
            }
        })
    }

    /// Whether a live cluster exists, displayed or not.
    pub fn is_live(&self) -> bool {
        self.replay.as_ref().is_none_or(|replay| replay.live.is_some())
    }

    /// Whether the displayed position belongs to the current step of the active lesson.
    pub fn is_in_lesson(&self) -> bool {
        let (shown, at) = self.position();
        self.lesson.is_some_and(|(branch, end)| {
            let start = self.film.as_ref().map_or(end, |film| film.start);
            branch == shown && (start..=end).contains(&at)
        })
    }

    /// Whether the displayed position is the result of that step.
    pub(crate) fn is_after_lesson_step(&self) -> bool {
        self.lesson == Some(self.position())
    }

    /// Whether a branch belongs to the active lesson.
    pub(crate) fn is_of_lesson(&self, branch: BranchId) -> bool {
        self.lesson.is_some_and(|(lesson, _)| lesson == branch)
    }

    /// Whether the displayed position is the end of its branch.
    pub fn is_at_end(&self) -> bool {
        self.position().1 >= self.branch().len()
    }

    /// Whether a branch is read-only: the run itself, that of the active lesson, and a solution.
    pub(super) fn is_protected(&self, branch: BranchId) -> bool {
        branch == BranchId::MAIN || self.is_of_lesson(branch) || self.solution == Some(branch)
    }

    /// Whether a command for the cluster would start a branch here.
    pub(crate) fn change_starts_branch(&self) -> bool {
        self.replay
            .as_ref()
            .is_some_and(|replay| self.is_protected(replay.branch) || !self.is_at_end())
    }

    /// Whether time alone will change the displayed branch.
    pub(crate) fn is_moving(&self) -> bool {
        self.replay.as_ref().is_some_and(|replay| {
            let runs = replay.ran_until.is_some() && !replay.cluster.view().conditions.paused;
            runs && (replay.can_move() || replay.cluster.next_due().is_some())
        })
    }

    /// Whether the replay to a position takes too long for one frame.
    pub(super) fn is_far(&self, branch: BranchId, at: u64) -> bool {
        self.run_tree.distance(branch, at) > FAR_STEPS
    }

    /// Returns the position after the next or the previous step that is not a delivery.
    pub(super) fn nearest_action(&self, forward: bool) -> Result<u64, &'static str> {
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
    pub(super) fn nearest_fork(&self, forward: bool) -> Result<u64, &'static str> {
        let (branch, at) = self.position();
        let mut forks = self.run_tree.forks(branch).into_iter();
        let fork =
            if forward { forks.find(|fork| *fork > at) } else { forks.rfind(|fork| *fork < at) };
        fork.ok_or("no fork in that direction")
    }

    /// Bookmarks the displayed position, and returns the name.
    pub(super) fn bookmark(&mut self, name: Option<String>) -> String {
        let mut names = (1..=self.bookmarks.len() + 1).map(|number| format!("m{number}"));
        let name = name
            .or_else(|| names.find(|name| !self.bookmarks.contains_key(name)))
            .unwrap_or_default();
        self.bookmarks.insert(name.clone(), self.position());
        name
    }

    /// Describes each branch in a line.
    pub(super) fn list_branches(&self) -> Vec<String> {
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

    /// Makes a film the present step of the lesson.
    pub(crate) fn set_lesson_step(&mut self, branch: BranchId, film: StepFilm) {
        self.lesson = Some((branch, film.result.view().log.len()));
        self.film = Some(Box::new(film));
    }

    /// Ends the displayed replay, and returns the live cluster behind it. An open end of a branch is parked.
    pub(super) fn leave_replay(&mut self, is_open_end: bool) -> Option<LiveState> {
        let mut replay = self.replay.take()?;
        let live = replay.live.take();
        if is_open_end {
            self.parked = Some(replay);
        }
        live
    }

    /// Lets the film of a lesson follow the displayed position.
    pub(super) fn sync_film(&mut self) {
        let (_, at) = self.position();
        if let Some(film) = &mut self.film {
            film.follow(at);
        }
    }
}

/// The longest replay, in steps, that fits into a frame.
const FAR_STEPS: u64 = 3_000;
