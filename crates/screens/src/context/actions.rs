//! What panes, keys and reports do to the [`Context`]. Each file has its methods for one topic.

mod branch_execution;
mod branches;
mod challenge;
mod clocks;
mod commands;
pub(crate) mod comparing;
pub(crate) mod consent;
mod demo;
mod failed_test;
mod following;
mod jobs;
mod leaving;
mod lesson_step;
mod offers;
mod playback;
mod player;
mod preview;
mod questions;
mod reports;
mod requests;
mod run_until;
mod schedule_search;
mod subject;
mod timeline;
mod typed;
pub(crate) mod viewpoint;

use std::time::Duration;

use crate::context::{Context, Navigation, Ticked};
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::timeline::tree::RunTree;

impl Context {
    /// Replaces the displayed cluster by one without events and without a live run. Keeps the settings.
    pub fn open_cluster(&mut self, config: ClusterConfig) {
        self.cancel_search();
        let config = ClusterConfig { endpoints: Vec::new(), ..config };
        let mut fresh = Context::new(config.clone(), self.settings.clone());
        (fresh.surface.area, fresh.clock, fresh.way_back) =
            (self.surface.area, self.clock, self.way_back);
        fresh.timeline.switches = self.timeline.switches + 1;
        fresh.feedback.effects = std::mem::take(&mut self.feedback.effects);
        fresh.feedback.revision = self.feedback.revision + 1;
        fresh.open_recording(RunTree::new(config));
        *self = fresh;
        self.navigate(Navigation::NewCluster);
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
        self.play_next_step(now);
        self.advance_demo(now);
        self.sync_clocks();
        self.sync_subject();
        self.feedback.revision += u64::from(self.waits().next_actor().is_some());
        Ticked { now: self.derived.picture_clock.at(now), stores, checks }
    }
}
