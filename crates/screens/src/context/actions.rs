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
mod next_step;
mod offers;
mod playback;
mod player;
mod preview;
mod questions;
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
        // Without a running search, there is nothing to cancel.
        self.cancel().ok();
        let config = ClusterConfig { endpoints: Vec::new(), ..config };
        let mut fresh = Context::new(config.clone(), self.settings.clone());
        (fresh.area, fresh.clock, fresh.way_back) = (self.area, self.clock, self.way_back);
        fresh.timeline.switches = self.timeline.switches + 1;
        fresh.feedback.effects = std::mem::take(&mut self.feedback.effects);
        fresh.feedback.revision = self.feedback.revision + 1;
        fresh.open_recording(RunTree::new(config));
        *self = fresh;
        self.navigate(Navigation::NewCluster);
    }

    /// Processes the time since the start. Returns what has changed.
    pub(crate) fn tick(&mut self, now: Duration) -> Ticked {
        let passed = self.charts.advance(now);
        self.extend_charts(passed);
        self.run_branch();
        self.charts.tick(&self.view, self.timeline.live_view(&self.view));
        let stores = self.digests.tick(&self.view, now);
        let checks = self.checks.tick(now);
        self.report_violation();
        self.playback.tick();
        if !self.view.conditions.paused {
            self.requests.preview.forget();
        }
        let busy = self.requests.tick();
        let has_forgotten = self.answers.tick(now);
        self.feedback.revision += u64::from(busy || has_forgotten);
        self.check_until_idle();
        self.play_next_step(now);
        self.advance_demo(now);
        self.sync_clocks();
        self.sync_subject();
        self.feedback.revision += u64::from(self.waits().next_actor().is_some());
        Ticked { now: self.picture_clock.at(now), stores, checks }
    }
}
