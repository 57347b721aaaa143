//! Time travel. The monitor replays the run in a simulated cluster and shows the
//! replay. Meanwhile, the live cluster continues or stays paused. Commands act on the replay.

use crate::model::context::{Context, Navigation, Severity};
use crate::model::derived::timers::Timers;
use crate::model::feedback::notice::Notice;
use crate::model::following::Following;
use crate::model::jobs::AfterSeek;
use crate::model::jobs::actions::cancel_search;
use crate::model::jobs::actions::start_seek;
use crate::model::jobs::actions::stop_replay;
use crate::model::observed::Origin;
use crate::model::player::Ahead;
use crate::model::reports::follow_replay;
use crate::model::reports::report_breakpoint;
use crate::model::selection::Selection;
use crate::model::timeline::breakpoints::bring_breakpoints;
use crate::model::timeline::breakpoints::remove_spent_breakpoint;
use crate::model::timeline::breakpoints::set_breakpoints;
use crate::model::timeline::replay::{Covered, Replay};
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::text::count::counted;

impl Context {
    /// Whether the screen shows the end of a branch that can follow the clock.
    pub(in crate::model) fn is_at_open_end(&self) -> bool {
        let exists = self.timeline.run_tree.get(self.timeline.position().0).is_some();
        exists && !self.showing().is_live() && self.has_real_time() && self.ahead() == Ahead::Time
    }

    /// Whether the displayed branch has a recorded step after this position.
    pub fn has_next_step(&self) -> bool {
        !self.showing().is_live() && !self.timeline.is_at_end()
    }
}

/// Replaces the live cluster by a recorded run, and shows its end.
pub(crate) fn open_recording(cx: &mut Context, run_tree: RunTree) {
    cx.timeline.run_tree = run_tree;
    if let Err(sentence) = jump(cx, BranchId::MAIN, u64::MAX) {
        cx.notify(sentence, Severity::Bad);
    }
    if cx.timeline.replay.is_some() {
        cx.timeline.live = None;
        cx.timeline.covered = None;
    }
}

/// Shows the position after the first `at` steps of a branch. The end of the run is the live
/// cluster.
pub(in crate::model) fn go_to(cx: &mut Context, branch: BranchId, at: u64) -> Result<(), String> {
    let len = cx.timeline.run_tree.get(branch).map_or(0, Branch::len);
    let at = at.min(len);
    if branch == BranchId::MAIN {
        cx.timeline.run_tree.check_whole()?;
    }
    if branch == BranchId::MAIN
        && at == len
        && cx.timeline.is_live()
        && cx.timeline.can_replay_to_end()
    {
        show_live(cx);
        return Ok(());
    }
    if cx.is_at_open_end() && cx.timeline.position() == (branch, at) {
        return Ok(());
    }
    if let Some((_, cluster)) = cx.timeline.parked.take_if(|(end, _)| *end == (branch, at)) {
        show_replay(cx, branch, at, *cluster);
        return Ok(());
    }
    let (shown, here) = cx.timeline.position();
    if !cx.showing().is_live() && (shown, here + 1) == (branch, at) {
        replay_next_step(cx)
    } else if cx.timeline.is_far(branch, at) {
        start_seek(cx, branch, at, AfterSeek::Show);
        Ok(())
    } else {
        jump(cx, branch, at)
    }
}

pub(in crate::model) fn jump(cx: &mut Context, branch: BranchId, at: u64) -> Result<(), String> {
    let at = at.min(cx.timeline.run_tree.get(branch).map_or(0, Branch::len));
    let cluster = cx.timeline.run_tree.at(branch, at);
    show_replay(cx, branch, at, cluster.map_err(|error| error.to_string())?);
    Ok(())
}

/// Shows a simulated cluster at a position.
pub(crate) fn show_replay(
    cx: &mut Context,
    branch: BranchId,
    at: u64,
    mut cluster: SimulatedCluster,
) {
    stop_replay(cx);
    if !cx.kind.is_course() {
        set_breakpoints(&mut cluster, cx.breakpoints());
    }
    if cx.showing().is_live() {
        let last_hit = cx.view().breakpoint_hit.clone();
        cx.timeline.covered = Some(Covered { selection: cx.selection.clone(), last_hit });
    }
    cx.timeline.leave_replay(cx.is_at_open_end());
    cx.timeline.replay = Some(Box::new(Replay::new(branch, at, cluster)));
    after_switch(cx);
}

/// Replays the next step of the displayed branch.
fn replay_next_step(cx: &mut Context) -> Result<(), String> {
    let breakpoints = cx.breakpoints();
    let last_hit = cx.view().breakpoint_hit.clone();
    let Some(replay) = &mut cx.timeline.replay else { return Ok(()) };
    let run_tree = &cx.timeline.run_tree;
    let result = run_tree.replay_step(replay.branch, replay.at, &mut replay.cluster);
    result.map_err(|error| error.to_string())?;
    replay.at += 1;
    // Settings that the user changed after this step belong to the same position.
    cx.timeline.run_tree.apply_settings(replay.branch, replay.at, &mut replay.cluster);
    if !cx.kind.is_course() {
        set_breakpoints(&mut replay.cluster, breakpoints.clone());
    }
    replay.cluster.take_answers();
    // No event has the recorded marks.
    let series = replay.cluster.view().series.clone();
    follow_replay(cx, Origin::Past);
    cx.timeline.shown_mut().view.series = series;
    cx.timeline.last_step_start = cx.view().log.len().checked_sub(1);
    if cx.ahead() != Ahead::RecordedSteps {
        cx.playback.stop();
    }
    // The recorded settings may have replaced or disarmed the breakpoints just before the step.
    let view = &mut cx.timeline.shown_mut().view;
    let hit = view.log.iter().next_back().and_then(|entry| view.first_match(&breakpoints, entry));
    view.breakpoint_hit = hit.clone().or(last_hit);
    cx.timeline.stopped = None;
    if hit.is_some() {
        report_breakpoint(cx);
        remove_spent_breakpoint(cx);
    }
    Ok(())
}

/// Shows the live cluster.
pub(in crate::model) fn show_live(cx: &mut Context) {
    stop_replay(cx);
    let Some(live) = cx.timeline.covered.take() else { return };
    let breakpoints = cx.breakpoints();
    cx.timeline.leave_replay(cx.is_at_open_end());
    after_switch(cx);
    bring_breakpoints(cx, &breakpoints);
    // The observer and the target are choices of the user, not positions.
    let Selection { observer, target, .. } = cx.selection;
    cx.selection = live.selection;
    cx.selection.observer = observer;
    cx.selection.target = target;
    cx.timeline.last_step_start = None;
    // The live cluster hit a breakpoint in the meantime.
    if cx.view().breakpoint_hit != live.last_hit {
        report_breakpoint(cx);
    }
}

/// Discards what belongs to the previous view. All that was derived from it updates itself.
fn after_switch(cx: &mut Context) {
    cx.timeline.switches += 1;
    cx.selection.fit(cx.timeline.view());
    cx.timeline.shown_mut().view.version = cx.timeline.switches << VERSION_SHIFT;
    cx.timeline.shown_mut().requests.preview_mut().forget();
    cx.derived.subject.rest(cx.timeline.view());
    cx.derived.timers = Timers::default();
    // The playback shows recorded steps, and must not deliver messages after them.
    if cx.ahead() != Ahead::RecordedSteps {
        cx.playback.stop();
    }
    cx.timeline.stopped = None;
    cx.timeline.last_step_start = cx.view().log.len().checked_sub(1);
    let known = |id: &_| cx.view().replicas.iter().any(|it| it.instances.get(*id).is_some());
    if cx.selection.follow || !cx.selection.instance.as_ref().is_some_and(known) {
        cx.selection.select_newest(cx.timeline.view());
        cx.selection.release();
    }
    cx.feedback.revision += 1;
}

/// Goes back by some steps, at most to the start.
pub(crate) fn step_back(cx: &mut Context, count: u64) {
    cx.playback.stop();
    let (branch, at) = cx.timeline.position();
    if cx.showing().is_live() {
        if let Err(reason) = cx.timeline.run_tree.check_whole() {
            return cx.notify(reason, Severity::Bad);
        }
        // The latest steps were not recorded, so the previous position is the end of the recorded ones.
        if let Some(ended) = cx.timeline.run_tree.main().ended {
            go_to_and_report(cx, branch, at);
            let steps = counted(at, "step");
            return cx.notify(format!("the replay has only {steps}: {ended}"), Severity::Plain);
        }
    }
    go_along(
        cx,
        if at == 0 { Err("this is the start of the run") } else { Ok(at.saturating_sub(count)) },
    );
}

/// Goes to a position, and describes its last step.
pub(crate) fn go_to_and_report(cx: &mut Context, branch: BranchId, at: u64) {
    let result = go_to(cx, branch, at);
    report_position(cx, result);
}

/// Goes to a position of the displayed branch, or says why there is none.
pub(in crate::model) fn go_along(cx: &mut Context, at: Result<u64, &str>) {
    let result = at.map_err(str::to_owned).and_then(|at| go_to(cx, cx.timeline.position().0, at));
    report_position(cx, result);
}

/// Describes the displayed position, or shows the error.
pub(crate) fn report_position(cx: &mut Context, result: Result<(), String>) {
    if let Err(sentence) = result {
        return cx.notify(sentence, Severity::Bad);
    }
    // A running job shows its own progress.
    if cx.is_replaying() {
        return;
    }
    if cx.showing().is_live() {
        cx.notify("this is the live cluster", Severity::Plain);
        return;
    }
    let (_, at) = cx.timeline.position();
    // The user has just heard why it has stopped here.
    if cx.timeline.stopped.as_ref().is_some_and(|hit| hit.entry + 1 == at) {
        return;
    }
    let sentence = at.checked_sub(1).and_then(|last| cx.view().log.get(last));
    let sentence = sentence.map(|entry| epaxos_analysis::explain::sentence(cx.view(), entry));
    let sentence = sentence.unwrap_or_else(|| "before the first step".to_owned());
    cx.tell(Notice::Position(sentence));
    // The narration has this sentence already.
    cx.feedback.message.take_if(|_| cx.settings.presenting || cx.course.challenge().is_some());
    cx.navigate(Navigation::LastStep);
}

/// Moves along the recorded steps. A held key stops at their end.
pub(in crate::model) fn skip_steps(cx: &mut Context, count: u64) {
    let (branch, at) = cx.timeline.position();
    go_to_and_report(cx, branch, at.saturating_add(count));
    let is_open_end = cx.has_real_time() && matches!(cx.ahead(), Ahead::Time | Ahead::Deliveries);
    cx.playback.set_reached_end(cx.showing().is_live() || is_open_end);
}

/// Replaces the displayed cluster by one without events and without a live run. Keeps the settings and the lessons.
pub(crate) fn open_cluster(cx: &mut Context, config: ClusterConfig) {
    stop_replay(cx);
    let config = ClusterConfig { endpoints: Vec::new(), ..config };
    let mut fresh = Context::new(cx.kind, config.clone(), cx.settings.clone());
    fresh.clock = cx.clock;
    fresh.way_back = cx.way_back;
    fresh.timeline.switches = cx.timeline.switches + 1;
    fresh.feedback.effects = std::mem::take(&mut cx.feedback.effects);
    fresh.feedback.revision = cx.feedback.revision + 1;
    fresh.feedback.unprinted = std::mem::take(&mut cx.feedback.unprinted);
    fresh.course = cx.course.take_for_new_run();
    cancel_search(cx);
    fresh.jobs = std::mem::take(&mut cx.jobs);
    open_recording(&mut fresh, RunTree::new(config));
    *cx = fresh;
    cx.navigate(Navigation::NewCluster);
}

/// The version numbers of different displayed positions are this many bits apart, so that they
/// never coincide.
const VERSION_SHIFT: u32 = 40;
