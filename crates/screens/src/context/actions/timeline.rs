//! Time travel. The monitor replays the run in a simulated cluster and shows the
//! replay. Meanwhile, the live cluster continues or stays paused. Commands act on the replay.

use crate::context::following::Following;
use crate::context::jobs::AfterSeek;
use crate::context::notice::Notice;
use crate::context::observed::Origin;
use crate::context::player::Ahead;
use crate::context::replay::{Covered, Replay};
use crate::context::selection::Selection;
use crate::context::timers::Timers;
use crate::context::{Context, Navigation, Severity};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::count::counted;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};

impl Context {
    /// Replaces the live cluster by a recorded run, and shows its end.
    pub(crate) fn open_recording(&mut self, run_tree: RunTree) {
        self.timeline.run_tree = run_tree;
        if let Err(sentence) = self.jump(BranchId::MAIN, u64::MAX) {
            self.notify(sentence, Severity::Bad);
        }
        if self.timeline.replay.is_some() {
            self.timeline.live = None;
            self.timeline.covered = None;
        }
    }

    /// Shows the position after the first `at` steps of a branch. The end of the run is the live
    /// cluster.
    pub(super) fn go_to(&mut self, branch: BranchId, at: u64) -> Result<(), String> {
        let len = self.timeline.run_tree.get(branch).map_or(0, Branch::len);
        let at = at.min(len);
        if branch == BranchId::MAIN {
            self.timeline.run_tree.check_whole()?;
        }
        if branch == BranchId::MAIN
            && at == len
            && self.timeline.is_live()
            && self.timeline.can_replay_to_end()
        {
            self.show_live();
            return Ok(());
        }
        if self.is_at_open_end() && self.timeline.position() == (branch, at) {
            return Ok(());
        }
        if let Some((_, cluster)) = self.timeline.parked.take_if(|(end, _)| *end == (branch, at)) {
            self.show_replay(branch, at, *cluster);
            return Ok(());
        }
        let (shown, here) = self.timeline.position();
        if !self.showing().is_live() && (shown, here + 1) == (branch, at) {
            self.replay_next_step()
        } else if self.timeline.is_far(branch, at) {
            self.start_seek(branch, at, AfterSeek::Show);
            Ok(())
        } else {
            self.jump(branch, at)
        }
    }

    pub(super) fn jump(&mut self, branch: BranchId, at: u64) -> Result<(), String> {
        let at = at.min(self.timeline.run_tree.get(branch).map_or(0, Branch::len));
        let cluster = self.timeline.run_tree.at(branch, at);
        self.show_replay(branch, at, cluster.map_err(|error| error.to_string())?);
        Ok(())
    }

    /// Shows a simulated cluster at a position.
    pub(crate) fn show_replay(&mut self, branch: BranchId, at: u64, cluster: SimulatedCluster) {
        self.stop_replay();
        if self.showing().is_live() {
            let last_hit = self.view().breakpoint_hit.clone();
            self.timeline.covered = Some(Covered { selection: self.selection.clone(), last_hit });
        }
        self.timeline.leave_replay(self.is_at_open_end());
        self.timeline.replay = Some(Box::new(Replay::new(branch, at, cluster)));
        self.after_switch();
    }

    /// Whether the screen shows the end of a branch that can follow the clock.
    pub(super) fn is_at_open_end(&self) -> bool {
        let exists = self.timeline.run_tree.get(self.timeline.position().0).is_some();
        exists && !self.showing().is_live() && self.has_real_time() && self.ahead() == Ahead::Time
    }

    /// Replays the next step of the displayed branch.
    fn replay_next_step(&mut self) -> Result<(), String> {
        let Some(replay) = &mut self.timeline.replay else { return Ok(()) };
        let run_tree = &self.timeline.run_tree;
        let result = run_tree.replay_step(replay.branch, replay.at, &mut replay.cluster);
        result.map_err(|error| error.to_string())?;
        replay.at += 1;
        // Settings that the user changed after this step belong to the same position.
        self.timeline.run_tree.apply_settings(replay.branch, replay.at, &mut replay.cluster);
        replay.cluster.take_answers();
        // No event has the recorded marks.
        let series = replay.cluster.view().series.clone();
        self.follow_replay(Origin::Past);
        self.timeline.shown_mut().view.series = series;
        self.timeline.last_step_start = self.view().log.len().checked_sub(1);
        self.playback.on &= self.ahead() == Ahead::RecordedSteps;
        Ok(())
    }

    /// Shows the live cluster.
    pub(super) fn show_live(&mut self) {
        self.stop_replay();
        let Some(live) = self.timeline.covered.take() else { return };
        self.timeline.leave_replay(self.is_at_open_end());
        self.after_switch();
        // The observer and the target are choices of the user, not positions.
        let Selection { observer, target, .. } = self.selection;
        self.selection = live.selection;
        self.selection.observer = observer;
        self.selection.target = target;
        self.timeline.last_step_start = None;
        // The live cluster hit a breakpoint in the meantime.
        if self.view().breakpoint_hit != live.last_hit {
            self.report_breakpoint();
        }
    }

    /// Discards what belongs to the previous view. All that was derived from it updates itself.
    fn after_switch(&mut self) {
        self.timeline.switches += 1;
        self.selection.fit(self.timeline.view());
        self.timeline.shown_mut().view.version = self.timeline.switches << VERSION_SHIFT;
        self.timeline.shown_mut().requests.preview.forget();
        self.derived.subject.rest(self.timeline.view());
        self.derived.timers = Timers::default();
        // The playback shows recorded steps, and must not deliver messages after them.
        self.playback.on &= self.ahead() == Ahead::RecordedSteps;
        self.timeline.stopped = None;
        self.timeline.last_step_start = self.view().log.len().checked_sub(1);
        let known = |id: &_| self.view().replicas.iter().any(|it| it.instances.get(*id).is_some());
        if self.selection.follow || !self.selection.instance.as_ref().is_some_and(known) {
            self.selection.select_newest(self.timeline.view());
            self.selection.release();
        }
        self.feedback.revision += 1;
    }

    /// Goes back by some steps, at most to the start.
    pub(crate) fn step_back(&mut self, count: u64) {
        self.playback.on = false;
        let (branch, at) = self.timeline.position();
        if self.showing().is_live() {
            if let Err(reason) = self.timeline.run_tree.check_whole() {
                return self.notify(reason, Severity::Bad);
            }
            // The latest steps were not recorded, so the previous position is the end of the recorded ones.
            if let Some(ended) = self.timeline.run_tree.main().ended {
                self.go_to_and_report(branch, at);
                let steps = counted(at, "step");
                return self
                    .notify(format!("the replay has only {steps}: {ended}"), Severity::Plain);
            }
        }
        self.go_along(if at == 0 {
            Err("this is the start of the run")
        } else {
            Ok(at.saturating_sub(count))
        });
    }

    /// Goes to a position, and describes its last step.
    pub(crate) fn go_to_and_report(&mut self, branch: BranchId, at: u64) {
        let result = self.go_to(branch, at);
        self.report_position(result);
    }

    /// Whether the displayed branch has a recorded step after this position.
    pub fn has_next_step(&self) -> bool {
        !self.showing().is_live() && !self.timeline.is_at_end()
    }

    /// Goes to a position of the displayed branch, or says why there is none.
    pub(super) fn go_along(&mut self, at: Result<u64, &str>) {
        let result =
            at.map_err(str::to_owned).and_then(|at| self.go_to(self.timeline.position().0, at));
        self.report_position(result);
    }

    /// Describes the displayed position, or shows the error.
    pub(crate) fn report_position(&mut self, result: Result<(), String>) {
        if let Err(sentence) = result {
            return self.notify(sentence, Severity::Bad);
        }
        // A running job shows its own progress.
        if self.is_replaying() {
            return;
        }
        if self.showing().is_live() {
            self.notify("this is the live cluster", Severity::Plain);
            return;
        }
        let (_, at) = self.timeline.position();
        let sentence = at.checked_sub(1).and_then(|last| self.view().log.get(last));
        let sentence = sentence.map(|entry| epaxos_core::explain::sentence(self.view(), entry));
        let sentence = sentence.unwrap_or_else(|| "before the first step".to_owned());
        self.tell(Notice::Position(sentence));
        // The narration has this sentence already.
        self.feedback
            .message
            .take_if(|_| self.settings.presenting || self.course.challenge.is_some());
        self.navigate(Navigation::LastStep);
    }

    /// Moves along the recorded steps. A held key stops at their end.
    pub(super) fn skip_steps(&mut self, count: u64) {
        let (branch, at) = self.timeline.position();
        self.go_to_and_report(branch, at.saturating_add(count));
        let is_open_end =
            self.has_real_time() && matches!(self.ahead(), Ahead::Time | Ahead::Deliveries);
        self.playback.reached_end = (self.showing().is_live() || is_open_end).then_some(true);
    }

    /// Replaces the displayed cluster by one without events and without a live run. Keeps the settings and the lessons.
    pub(crate) fn open_cluster(&mut self, config: ClusterConfig) {
        self.stop_replay();
        let config = ClusterConfig { endpoints: Vec::new(), ..config };
        let mut fresh = Context::new(self.kind, config.clone(), self.settings.clone());
        (fresh.surface.area, fresh.clock, fresh.way_back) =
            (self.surface.area, self.clock, self.way_back);
        fresh.timeline.switches = self.timeline.switches + 1;
        fresh.feedback.effects = std::mem::take(&mut self.feedback.effects);
        fresh.feedback.revision = self.feedback.revision + 1;
        fresh.feedback.unprinted = std::mem::take(&mut self.feedback.unprinted);
        fresh.course.lessons = self.course.lessons.take();
        self.cancel_search();
        fresh.jobs = std::mem::take(&mut self.jobs);
        fresh.open_recording(RunTree::new(config));
        *self = fresh;
        self.navigate(Navigation::NewCluster);
    }
}

/// The version numbers of different displayed positions are this many bits apart, so that they
/// never coincide.
const VERSION_SHIFT: u32 = 40;
