//! Lets the time of the screen pass: in a running branch, in the picture, and on the axes of the charts.

use std::time::Duration;

use crate::context::observed::{Observed, Origin};
use crate::context::{Context, Severity};
use epaxos_core::Cluster;

impl Context {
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
        self.stands_still()
            && self.derived.subject.is_held
            && self.derived.subject.story().is_some()
    }

    /// Whether the screen has the detail of single steps, and no story.
    pub(crate) fn is_stepping(&self) -> bool {
        self.stands_still() && !self.is_frozen()
    }

    /// Returns the time of the picture.
    pub(crate) fn picture_clock(&self) -> Option<Duration> {
        self.clock.map(|now| self.derived.picture_clock.at(now))
    }

    pub(crate) fn sync_clocks(&mut self) {
        self.derived.picture_clock.set_frozen(self.is_frozen(), self.clock.unwrap_or_default());
        let simulated = self.timeline.replay.as_ref().map(|replay| &replay.cluster);
        let running = if self.stands_still() { None } else { self.clock };
        let running = running.map(|now| (now, self.waits().speed()));
        self.derived.timers.sync(self.timeline.view(), running, simulated);
    }

    /// Lets the displayed branch follow the clock from now on, until the user goes to another position.
    pub(super) fn start_branch_clock(&mut self) {
        let now = if self.is_at_open_end() { self.clock } else { None };
        if let Some(replay) = &mut self.timeline.replay {
            replay.ran_until = now;
        }
    }

    /// Tells the charts of each running cluster how much time has passed.
    pub(crate) fn extend_charts(&mut self, passed: Duration) {
        let runs = !self.stands_still();
        let replay = self.timeline.replay.as_mut().filter(|_replay| runs);
        let live = self.timeline.live.as_mut().filter(|live| !live.view.conditions.paused);
        for Observed { view, .. } in
            replay.map(|replay| &mut replay.observed).into_iter().chain(live)
        {
            view.series.wait(passed, view.conditions.slow);
        }
    }

    /// Pauses the branch after a goal or a breakpoint.
    pub(super) fn pause_branch(&mut self) {
        let (branch, _) = self.timeline.position();
        if self.timeline.is_protected(branch) || !self.timeline.is_at_end() {
            return;
        }
        let Some(replay) = &mut self.timeline.replay else { return };
        let mut conditions = replay.cluster.view().conditions.clone();
        if !conditions.paused {
            conditions.paused = true;
            replay.cluster.set_conditions(conditions).expect("a simulated cluster accepts all");
            self.follow_replay(Origin::Branch);
        }
    }

    /// Runs the displayed branch up to the present.
    pub(crate) fn run_branch(&mut self) {
        if self.stands_still() || self.is_replaying() {
            return;
        }
        let Some(now) = self.clock else {
            return;
        };
        let Some(replay) = &mut self.timeline.replay else { return };
        let elapsed = now.saturating_sub(replay.ran_until.replace(now).unwrap_or(now));
        let error = replay.cluster.run_for(elapsed.min(LEAP_MAX)).err();
        let version = self.view().version;
        self.follow_replay(Origin::Branch);
        self.feedback.revision += u64::from(self.view().version != version);
        let full = self.timeline.branch().ended.map(|ended| ended.to_string());
        if let Some(reason) = error.map(|error| error.to_string()).or(full) {
            self.pause_branch();
            self.notify(format!("the branch is paused: {reason}"), Severity::Bad);
        }
    }
}

/// The most time that a branch makes up for, after a lesson has covered it or the process was suspended.
const LEAP_MAX: Duration = Duration::from_secs(1);
