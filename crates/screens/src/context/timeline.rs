//! The run, its branches, and the displayed position.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::context::answers::Source;
use crate::context::checks::Checks;
use crate::context::lesson_step::{Quiz, StepFilm};
use crate::context::selection::Selection;
use crate::timeline_command::Destination;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::stepwise::Stepwise;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::log::EntryId;
use epaxos_core::observe::view::{BreakpointHit, View};
use epaxos_core::script::session::Session;
use epaxos_core::script::stepping::steppable;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};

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
}

/// A position of a branch, replayed in a simulated cluster.
pub struct Replay {
    /// The branch.
    pub branch: BranchId,
    /// How many steps of the branch precede the position.
    pub at: u64,
    pub(super) cluster: SimulatedCluster,
    pub(super) session: Session,
    /// The time of the screen up to which the branch has run. None while the user only looks at it.
    pub(super) ran_until: Option<Duration>,
    /// The live cluster. None for a recording.
    pub(super) live: Option<LiveState>,
}

/// The live cluster and the selection in it, while a replay is shown.
pub(super) struct LiveState {
    pub(super) view: View,
    pub(super) checks: Checks,
    pub(super) selection: Selection,
    /// The last breakpoint hit before the replay was shown.
    pub(super) last_hit: Option<BreakpointHit>,
}

impl Replay {
    /// Returns the view and the checks of the live cluster.
    pub(super) fn live(&self) -> Option<(&View, &Checks)> {
        self.live.as_ref().map(|live| (&live.view, &live.checks))
    }

    /// Whether the cluster can continue without a timer.
    pub(super) fn can_move(&self) -> bool {
        let paused = self.cluster.view().conditions.paused;
        let delayed = !paused && self.cluster.next_delayed().is_some();
        delayed || steppable(self.cluster.view()).next().is_some()
    }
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
        self.replay.as_ref().and_then(|replay| replay.live()).map_or(shown, |(view, _)| view)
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
}
