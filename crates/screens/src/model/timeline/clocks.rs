//! Lets the time of the screen pass: in a running branch, in the picture, and on the axes of the charts.

use std::time::Duration;

use crate::model::context::{Context, Severity};
use crate::model::observed::Origin;
use crate::model::reports::follow_replay;
use epaxos_core::Cluster;

/// A state of a run, as exactly as a search of its critical paths is worth.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    second: u64,
    /// `None` while the run is too busy to follow each change.
    version: Option<u64>,
}

impl Context {
    /// Returns a value that changes when the causes of waits are worth another search.
    pub(crate) fn moment_of_waits(&self) -> Moment {
        let view = self.view();
        let is_busy = view.load.is_some() || view.series.waiting() > Some(WAITING_FOLLOWED);
        let is_followed = !is_busy || self.stands_still();
        Moment {
            second: view.series.present().as_secs(),
            version: is_followed.then_some(view.version),
        }
    }

    /// Whether a branch follows the clock of the screen. In a film and without a screen, only the commands
    /// of the script let time pass there.
    pub(crate) fn has_real_time(&self) -> bool {
        self.clock.is_some() && !self.front_end().has_script_time()
    }

    /// Whether no time passes in the displayed cluster.
    pub(crate) fn stands_still(&self) -> bool {
        let replay = self.timeline.replay.as_ref();
        self.view().conditions.paused || replay.is_some_and(|replay| replay.ran_until.is_none())
    }

    /// Whether a pause keeps the picture of the running cluster.
    pub(crate) fn is_frozen(&self) -> bool {
        self.stands_still() && self.derived.subject.has_held_story()
    }

    /// Whether the screen has the detail of single steps, and no story.
    pub(crate) fn is_stepping(&self) -> bool {
        self.stands_still() && !self.is_frozen()
    }

    /// Returns the time of the picture.
    pub(crate) fn picture_clock(&self) -> Option<Duration> {
        self.clock.map(|now| self.derived.picture_clock.at(now))
    }
}

pub(crate) fn sync_clocks(cx: &mut Context) {
    cx.derived.picture_clock.set_frozen(cx.is_frozen(), cx.clock.unwrap_or_default());
    let simulated = cx.timeline.replay.as_ref().map(|replay| &replay.cluster);
    let running = if cx.stands_still() { None } else { cx.clock };
    let running = running.map(|now| (now, cx.waits().speed()));
    cx.derived.timers.sync(cx.timeline.view(), running, simulated);
}

/// Lets the displayed branch follow the clock from now on, until the user goes to another position.
pub(in crate::model) fn start_branch_clock(cx: &mut Context) {
    let now = if cx.is_at_open_end() { cx.clock } else { None };
    if let Some(replay) = &mut cx.timeline.replay {
        replay.ran_until = now;
    }
}

/// Tells the charts of the live cluster how much time has passed. Those of a branch follow its simulator.
pub(crate) fn extend_charts(cx: &mut Context, passed: Duration) {
    if let Some(live) = cx.timeline.live.as_mut().filter(|live| !live.view.conditions.paused) {
        live.view.series.wait(passed);
    }
}

/// Pauses the branch after a goal or a breakpoint.
pub(in crate::model) fn pause_branch(cx: &mut Context) {
    let (branch, _) = cx.timeline.position();
    if cx.is_protected(branch) || !cx.timeline.is_at_end() {
        return;
    }
    let Some(replay) = &mut cx.timeline.replay else { return };
    let mut conditions = replay.cluster.view().conditions.clone();
    if !conditions.paused {
        conditions.paused = true;
        replay.cluster.set_conditions(conditions).expect("a simulated cluster accepts all");
        follow_replay(cx, Origin::Branch);
    }
}

/// Runs the displayed branch up to the present.
pub(crate) fn run_branch(cx: &mut Context) {
    if cx.stands_still() || cx.is_replaying() {
        return;
    }
    let Some(now) = cx.clock else {
        return;
    };
    let Some(replay) = &mut cx.timeline.replay else { return };
    let elapsed = now.saturating_sub(replay.ran_until.replace(now).unwrap_or(now));
    let error = replay.cluster.run_for(elapsed.min(LEAP_MAX)).err();
    let version = cx.view().version;
    follow_replay(cx, Origin::Branch);
    cx.feedback.revision += u64::from(cx.view().version != version);
    let full = cx.timeline.branch().ended.map(|ended| ended.to_string());
    if let Some(reason) = error.map(|error| error.to_string()).or(full) {
        pause_branch(cx);
        cx.notify(format!("the branch is paused: {reason}"), Severity::Bad);
    }
}

/// The most time that a branch makes up for, after a lesson has covered it or the process was suspended.
const LEAP_MAX: Duration = Duration::from_secs(1);

/// With more waiting clients, their causes are searched only once a second.
const WAITING_FOLLOWED: u64 = 20;
