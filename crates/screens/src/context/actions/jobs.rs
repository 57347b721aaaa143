//! Starts and stops jobs.

use crate::context::Context;
use crate::context::Severity;
use crate::context::jobs::AfterSeek;
use crate::context::jobs::Job;
use crate::context::jobs::SearchStart;
use crate::context::jobs::TaskJob;
use crate::context::observed::Origin;
use crate::context::task::Task;
use crate::context::task::Work;
use crate::shell::action::Action;
use epaxos_core::script::service::Order;
use epaxos_core::timeline::tree::BranchId;
use std::time::Duration;

impl Context {
    /// Whether a job waits for [`ScreenEvent::ContinueJob`](crate::screen_event::ScreenEvent::ContinueJob).
    pub fn has_job(&self) -> bool {
        self.is_replaying() || self.jobs.tasks().any(|job| job.task.is_some())
    }

    /// Whether a job or a long command is about to change the displayed position.
    pub(crate) fn is_replaying(&self) -> bool {
        self.jobs.replay().is_some() || self.timeline.is_branch_busy()
    }

    /// Whether [`cancel`] would end something.
    pub(crate) fn can_cancel(&self) -> bool {
        !self.jobs.is_empty()
            || self.requests().can_cancel()
            || self.timeline.live_or_shown().requests.can_cancel()
    }

    /// Ends the newest job, or else the long command of a cluster.
    pub(crate) fn cancel(&mut self) -> Result<(), String> {
        if !self.can_cancel() {
            return Err("nothing is running".to_owned());
        }
        let stopped = match self.jobs.take(|_job| true) {
            Some(job) => Some(self.end_job(job)),
            None => self.stop_replay(),
        };
        match stopped {
            Some(job) => self.notify(format!("{job}; stopped"), Severity::Plain),
            None => _ = self.request(Origin::Live, Order::Cancel),
        }
        Ok(())
    }

    /// Starts the replay to a distant position.
    pub(super) fn start_seek(&mut self, branch: BranchId, at: u64, then: AfterSeek) {
        self.stop_replay();
        let seek = self.timeline.run_tree.start_seek(branch, at);
        self.keep_job(Job::Seek(Box::new(seek), then));
    }

    /// Starts the replay to a position if it is distant, and performs the action afterwards. Returns whether the
    /// position is distant. If not, the caller goes on itself.
    pub(super) fn seek_first(
        &mut self,
        branch: BranchId,
        at: u64,
        action: impl Into<Action>,
    ) -> bool {
        let is_far = self.timeline.is_far(branch, at);
        if is_far {
            self.start_seek(branch, at, AfterSeek::Perform(action.into()));
        }
        is_far
    }

    /// Leaves the rest of a replay for the next slice.
    pub(super) fn keep_job(&mut self, job: Job) {
        self.notify(format!("{}; Esc stops it", job.describe(self.view())), Severity::Plain);
        self.jobs.start(job);
    }

    /// Stops what is about to change the displayed position, and returns its description.
    pub(crate) fn stop_replay(&mut self) -> Option<String> {
        if let Some(replay) =
            self.timeline.replay.as_mut().filter(|replay| replay.observed.requests.can_cancel())
        {
            let description = replay.drop_commands();
            // Otherwise the next command would deliver all messages so far.
            self.pause_branch();
            return description;
        }
        let job = self.jobs.take(Job::replays)?;
        Some(self.end_job(job))
    }

    /// Cleans up after a job that has not finished, and returns its description.
    pub(crate) fn end_job(&mut self, job: Job) -> String {
        let description = job.describe(self.view());
        match job {
            Job::Seek(..) => {}
            Job::WhatIf(what_if) => _ = self.timeline.run_tree.delete(what_if.branch()),
            // Without the pause, the next command would continue the branch.
            Job::Advance(_) => self.pause_branch(),
            Job::Until(until) => {
                if let Some(unbreak) = until.unbreak {
                    self.request_live(unbreak);
                }
            }
            Job::Task(job) => job.ticket.cancel(),
        }
        description
    }

    /// Cancels the search, and returns whether there was one.
    pub(crate) fn cancel_search(&mut self) -> bool {
        let search =
            self.jobs.take(|job| matches!(job, Job::Task(TaskJob { search: Some(_), .. })));
        search.map(|job| self.end_job(job)).is_some()
    }

    /// Ends the run until a goal.
    pub(super) fn end_until(&mut self) {
        if let Some(job) = self.jobs.take_until() {
            self.end_job(job);
        }
    }

    pub(super) fn start_task(&mut self, title: String, work: Work, search: Option<SearchStart>) {
        let task = Task::new(work);
        let announced = self.feedback.message.clone().map(|(message, _)| message);
        self.jobs.start(Job::Task(TaskJob {
            title,
            ticket: task.ticket(),
            task: Some(task),
            search,
            since: None,
            announced,
        }));
    }

    /// Says how far the tasks are, unless the user has got another message since.
    pub(super) fn announce_tasks(&mut self, now: Duration) {
        for job in self.jobs.tasks_mut() {
            let seconds = now.saturating_sub(*job.since.get_or_insert(now)).as_secs();
            self.feedback.revision += 1;
            let shown = self.feedback.message.as_ref().map(|(message, _)| message);
            if seconds > 0 && (shown.is_none() || shown == job.announced.as_ref()) {
                let progress =
                    job.ticket.progress().unwrap_or_else(|| format!("{seconds} s so far"));
                let message = format!("{}: {progress}; cancel stops it", job.title);
                job.announced = Some(message.clone());
                self.feedback.message = Some((message, Severity::Plain));
            }
        }
    }
}
