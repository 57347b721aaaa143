//! Starts and stops jobs.

use crate::command::action::Action;
use crate::model::context::Context;
use crate::model::context::Severity;
use crate::model::jobs::AfterSeek;
use crate::model::jobs::Job;
use crate::model::jobs::SearchStart;
use crate::model::jobs::TaskJob;
use crate::model::jobs::task::Task;
use crate::model::jobs::task::Work;
use crate::model::observed::Origin;
use crate::model::requests::send::request_live;
use crate::model::requests::send::send_request;
use crate::model::timeline::clocks::pause_branch;
use epaxos_core::script::service::Order;
use epaxos_core::timeline::tree::BranchId;
use std::time::Duration;

impl Context {
    /// Whether a job waits for [`ScreenEvent::ContinueJob`](crate::app::screen_event::ScreenEvent::ContinueJob).
    pub fn has_job(&self) -> bool {
        self.is_replaying() || self.jobs.tasks().any(|job| job.task.is_some())
    }

    /// Whether the same event would do a job, or prepare the way back, for which nobody waits yet.
    pub fn can_use_idle_time(&self) -> bool {
        self.has_job() || self.needs_following()
    }

    pub(in crate::model) fn needs_following(&self) -> bool {
        // Other processes may run another version, whose steps could end a replay with a panic.
        self.timeline.is_live()
            && !self.is_elsewhere()
            && self.timeline.run_tree().needs_following()
    }

    /// Whether a job or a long command is about to change the displayed position.
    pub(crate) fn is_replaying(&self) -> bool {
        self.jobs.replay().is_some() || self.timeline.is_branch_busy()
    }
}

/// Whether [`cancel`] would end something.
pub(crate) fn can_cancel(cx: &Context) -> bool {
    !cx.jobs.is_empty()
        || cx.requests().can_cancel()
        || cx.timeline.live_or_shown().requests.can_cancel()
}

/// Ends the newest job, or else the long command of a cluster.
pub(crate) fn cancel(cx: &mut Context) -> Result<(), String> {
    if !can_cancel(cx) {
        return Err("nothing is running".to_owned());
    }
    let stopped = match cx.jobs.take(|_job| true) {
        Some(job) => Some(end_job(cx, job)),
        None => stop_replay(cx),
    };
    match stopped {
        Some(job) => cx.notify(format!("{job}; stopped"), Severity::Plain),
        None => _ = send_request(cx, Origin::Live, Order::Cancel),
    }
    Ok(())
}

/// Starts the replay to a distant position.
pub(in crate::model) fn start_seek(cx: &mut Context, branch: BranchId, at: u64, then: AfterSeek) {
    stop_replay(cx);
    let seek = cx.timeline.run_tree_mut().start_seek(branch, at);
    keep_job(cx, Job::Seek(Box::new(seek), then));
}

/// Starts the replay to a position if it is distant, and performs the action afterwards. Returns whether the
/// position is distant. If not, the caller goes on itself.
pub(in crate::model) fn seek_first(
    cx: &mut Context,
    branch: BranchId,
    at: u64,
    action: impl Into<Action>,
) -> bool {
    let is_far = cx.timeline.is_far(branch, at);
    if is_far {
        start_seek(cx, branch, at, AfterSeek::Perform(action.into()));
    }
    is_far
}

/// Leaves the rest of a replay for the next slice.
pub(in crate::model) fn keep_job(cx: &mut Context, job: Job) {
    cx.notify(format!("{}; Esc stops it", job.describe(cx.view())), Severity::Plain);
    cx.jobs.start(job);
}

/// Stops what is about to change the displayed position, and returns its description.
pub(crate) fn stop_replay(cx: &mut Context) -> Option<String> {
    if let Some(replay) =
        cx.timeline.replay_mut().filter(|replay| replay.observed.requests.can_cancel())
    {
        let description = replay.drop_commands();
        // Otherwise the next command would deliver all messages so far.
        pause_branch(cx);
        return description;
    }
    let job = cx.jobs.take(Job::replays)?;
    Some(end_job(cx, job))
}

/// Cleans up after a job that has not finished, and returns its description.
pub(crate) fn end_job(cx: &mut Context, job: Job) -> String {
    let description = job.describe(cx.view());
    match job {
        Job::Seek(..) | Job::Compare(_) => {}
        Job::Experiment(experiment) => {
            if let Some(branch) = experiment.branch() {
                cx.timeline.run_tree_mut().delete(branch).ok();
            }
        }
        Job::WhatIf(what_if) => _ = cx.timeline.run_tree_mut().delete(what_if.branch()),
        // Without the pause, the next command would continue the branch.
        Job::Advance(_) => pause_branch(cx),
        Job::Until(until) => {
            if let Some(unbreak) = until.unbreak {
                request_live(cx, unbreak);
            }
        }
        Job::Task(job) => job.ticket.cancel(),
    }
    description
}

/// Cancels the search, and returns whether there was one.
pub(crate) fn cancel_search(cx: &mut Context) -> bool {
    let search = cx.jobs.take(|job| matches!(job, Job::Task(TaskJob { search: Some(_), .. })));
    search.map(|job| end_job(cx, job)).is_some()
}

/// Ends the run until a goal.
pub(in crate::model) fn end_until(cx: &mut Context) {
    if let Some(job) = cx.jobs.take_until() {
        end_job(cx, job);
    }
}

pub(in crate::model) fn start_task(
    cx: &mut Context,
    title: String,
    work: Work,
    search: Option<SearchStart>,
) {
    let task = Task::new(work);
    let announced = cx.feedback.message.clone().map(|(message, _)| message);
    cx.jobs.start(Job::Task(TaskJob {
        title,
        ticket: task.ticket(),
        task: Some(task),
        search,
        since: None,
        announced,
    }));
}

/// Says how far the tasks are, unless the user has got another message since.
pub(in crate::model) fn announce_tasks(cx: &mut Context, now: Duration) {
    for job in cx.jobs.tasks_mut() {
        let seconds = now.saturating_sub(*job.since.get_or_insert(now)).as_secs();
        cx.feedback.revision += 1;
        let shown = cx.feedback.message.as_ref().map(|(message, _)| message);
        if seconds > 0 && (shown.is_none() || shown == job.announced.as_ref()) {
            let progress = job.ticket.progress().unwrap_or_else(|| format!("{seconds} s so far"));
            let message = format!("{}: {progress}; cancel stops it", job.title);
            job.announced = Some(message.clone());
            cx.feedback.message = Some((message, Severity::Plain));
        }
    }
}
