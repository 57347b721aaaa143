//! Brings the derived state up to date, after a change and with the time.

use crate::context::Context;
use crate::context::Ticked;
use std::time::Duration;

impl Context {
    /// Updates what several panes derive from the view.
    pub(crate) fn sync(&mut self) {
        self.sync_lesson();
        self.sync_challenge();
        self.timeline.sync_film();
        self.derived.held.sync(self.timeline.view());
        self.derived.watching.sync(self.timeline.view(), self.timeline.switches);
        self.selection.sync(self.timeline.view());
        self.sync_clocks();
        self.sync_subject();
        self.report_fates();
        self.derived.neighbourhood.follow(
            self.timeline.view(),
            self.selection.instance,
            self.selection.observer,
        );
    }

    /// Processes the time since the start. Returns what has changed.
    pub(crate) fn tick(&mut self, now: Duration) -> Ticked {
        let passed = self.derived.charts.advance(now);
        self.extend_charts(passed);
        self.run_branch();
        self.derived.charts.tick(self.timeline.view(), &self.timeline.live_or_shown().view);
        let stores = self.derived.digests.tick(self.timeline.view(), now);
        let checks = self.timeline.shown_mut().checks.tick(now);
        self.report_violation();
        self.playback.tick();
        if !self.view().conditions.paused {
            self.timeline.shown_mut().requests.preview.forget();
        }
        let busy = self.timeline.tick_requests();
        let has_forgotten = self.feedback.answers.tick(now);
        self.feedback.revision += u64::from(busy || has_forgotten);
        self.check_until_idle();
        self.announce_tasks(now);
        self.play_next_step(now);
        self.advance_demo(now);
        self.sync_clocks();
        self.sync_subject();
        self.feedback.revision += u64::from(self.waits().next_actor().is_some());
        Ticked { now: self.derived.picture_clock.at(now), stores, checks }
    }
}
