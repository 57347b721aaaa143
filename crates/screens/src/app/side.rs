//! The side of the monitor that is not on the screen: the cluster during a lesson, or the lessons
//! afterwards.

use std::time::Duration;

use crate::context::Context;
use crate::screens::Screens;
use epaxos_core::control::request::Report;

/// A run with its panes, as the user has left them.
pub(crate) struct Side {
    pub context: Context,
    pub screens: Screens,
    /// Whether the prompt had the keys.
    pub is_at_prompt: bool,
}

impl Side {
    /// Whether this side has the cluster or the recording, and not the lessons.
    pub(crate) fn is_home(&self) -> bool {
        !self.context.settings.has_lessons
    }

    /// Processes reports of the live cluster, which continues out of sight.
    pub(crate) fn on_reports(&mut self, reports: Vec<Report>) {
        self.context.on_reports(reports);
        self.context.sync();
    }

    /// Processes the time since the start.
    pub(crate) fn tick(&mut self, now: Duration) {
        let ticked = self.context.tick(now);
        self.screens.changes_with(ticked, &self.context);
    }
}
