//! Background jobs. The screen processes them in short slices, so that it still responds to keys.

use std::time::Duration;

use crate::context::jobs::{AfterSeek, BackgroundJob, BranchAdvance};
use crate::context::{Context, Severity};
use crate::timeline_command::TimelineCommand;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::free_run::{self, FREE_RUN_MAX};
use epaxos_core::control::stepwise::{Stepwise, TimedEvent, deliver_with_faults};
use epaxos_core::observe::count::counted;
use epaxos_core::script::stepping::steppable;
use epaxos_core::script::words::time_word;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::tree::{Branch, BranchId, Seek};
use epaxos_core::timeline::what_if::WhatIf;
use epaxos_protocol::id::ReplicaId;

/// The result of one slice.
enum AdvanceResult {
    /// No message can move.
    Idle,
    /// The slice is over, and messages can still move.
    More,
    /// This entry reached the goal.
    GoalMet(u64),
    /// A breakpoint stopped the branch. The user already has the message.
    Breakpoint,
}

impl Context {
    /// Whether a background job waits for
    /// [`ScreenEvent::ContinueJob`](crate::screen_event::ScreenEvent::ContinueJob).
    pub fn has_job(&self) -> bool {
        self.jobs.active.is_some()
    }

    /// Whether the replay to a position takes too long for one frame.
    pub(super) fn is_far(&self, branch: BranchId, at: u64) -> bool {
        self.timeline.run_tree.distance(branch, at) > FAR_STEPS
    }

    /// Starts the replay to a distant position.
    pub(super) fn start_seek(&mut self, branch: BranchId, at: u64, then: AfterSeek) {
        self.stop_job();
        let seek = self.timeline.run_tree.start_seek(branch, at);
        self.jobs.active = Some(BackgroundJob::Seek(Box::new(seek), then));
        self.report_job();
    }

    /// Starts the replay to a position if it is distant, and executes the command there afterwards.
    /// Returns whether the position is distant. If not, the caller executes the command itself.
    pub(super) fn seek_first(
        &mut self,
        branch: BranchId,
        at: u64,
        command: &TimelineCommand,
    ) -> bool {
        let far = self.is_far(branch, at);
        if far {
            self.start_seek(branch, at, AfterSeek::Execute(command.clone()));
        }
        far
    }

    /// Processes one slice of the background job.
    pub fn continue_job(&mut self) {
        match self.jobs.active.take() {
            None => {}
            Some(BackgroundJob::Seek(seek, then)) => self.continue_seek(seek, then),
            Some(BackgroundJob::WhatIf(what_if)) => {
                if let Err(sentence) = self.continue_what_if(what_if) {
                    self.notify(sentence, Severity::Bad);
                }
            }
            Some(BackgroundJob::Advance(advance)) => {
                self.continue_advance(advance);
            }
        }
    }

    fn continue_seek(&mut self, mut seek: Box<Seek>, then: AfterSeek) {
        match self.timeline.run_tree.continue_seek(&mut seek, STEPS_PER_SLICE) {
            Err(error) => {
                self.notify(error.to_string(), Severity::Bad);
                return;
            }
            Ok(false) => {
                self.jobs.active = Some(BackgroundJob::Seek(seek, then));
                self.report_job();
                return;
            }
            Ok(true) => {}
        }
        self.feedback.message = None;
        match then {
            AfterSeek::Show => {
                let (branch, at) = (seek.branch(), seek.at());
                self.go_to_and_report(branch, at);
            }
            AfterSeek::Execute(command) => {
                let result = self.execute_timeline_command(command);
                self.notify_error(result);
            }
        }
    }

    /// Starts or continues a what-if branch.
    pub(super) fn continue_what_if(&mut self, mut what_if: Box<WhatIf>) -> Result<(), String> {
        if !self.timeline.run_tree.continue_what_if(&mut what_if, STEPS_PER_SLICE)? {
            self.jobs.active = Some(BackgroundJob::WhatIf(what_if));
            self.report_job();
            return Ok(());
        }
        let branch = what_if.branch();
        let restless = what_if.is_restless();
        let mut cluster = what_if.into_cluster();
        cluster.take_answers();
        cluster.record_events();
        let len = self.timeline.run_tree.get(branch).map_or(0, Branch::len);
        self.show_replay(branch, len, cluster);
        let name = self.timeline.branch().name.clone();
        let end = if restless {
            format!(", up to {}: timers still fire", humantime::format_duration(FREE_RUN_MAX))
        } else {
            String::new()
        };
        let message =
            format!("{name} is the run with this change{end}; compare lists the differences");
        self.notify(message, Severity::Good);
        Ok(())
    }

    /// Continues a branch for one slice, and shows the result at the end.
    pub(super) fn continue_advance(&mut self, mut advance: BranchAdvance) {
        let output = match self.advance_slice(&mut advance) {
            Ok(AdvanceResult::More) => {
                self.jobs.active = Some(BackgroundJob::Advance(advance));
                return self.report_job();
            }
            Ok(AdvanceResult::Breakpoint) => return,
            Ok(AdvanceResult::Idle) => match &advance.goal {
                Some(goal) if self.timeline.replay.is_none() => {
                    Err(format!("{goal} was not reached before the live cluster"))
                }
                Some(goal) if self.has_branch_load() => {
                    let limit = humantime::format_duration(FREE_RUN_MAX);
                    Err(format!("{goal} was not reached within {limit} of the load"))
                }
                Some(goal) if self.next_branch_timer().is_some() => {
                    let limit = humantime::format_duration(FREE_RUN_MAX);
                    Err(format!("{goal} was not reached within {limit}; only timers still fire"))
                }
                Some(goal) => {
                    Err(format!("{goal} was not reached, and no message is left to deliver"))
                }
                None if !self.has_real_time()
                    && self.feedback.message == advance.message_before =>
                {
                    Ok(self.suggest_sleep(advance.output))
                }
                None => Ok(advance.output),
            },
            Ok(AdvanceResult::GoalMet(at)) => {
                let goal = advance.goal.map(|goal| goal.to_string()).unwrap_or_default();
                return self.notify(format!("{goal} at #{at}"), Severity::Good);
            }
            Err(sentence) => Err(sentence),
        };
        self.show_result(advance.title, output);
    }

    /// Returns the next timer of the displayed branch, and the time until it fires. None if the
    /// branch is paused or a message is due first.
    fn next_branch_timer(&self) -> Option<(ReplicaId, Duration)> {
        let replay = self.timeline.replay.as_ref()?;
        let (time, due) = replay.cluster.next_due().filter(|_| !self.view.conditions.paused)?;
        match due {
            TimedEvent::Timer(replica) => Some((replica, time.since(replay.cluster.now()))),
            TimedEvent::Message(_) | TimedEvent::Load => None,
        }
    }

    /// Whether the displayed branch has a load that waits for time to pass.
    fn has_branch_load(&self) -> bool {
        self.view.load.is_some() && !self.view.conditions.paused
    }

    /// If a command has no output, and a load or a timer waits, explains how to continue: without
    /// real time, only `sleep` lets time pass in a branch.
    fn suggest_sleep(&self, mut output: Vec<String>) -> Vec<String> {
        if output.is_empty() && self.has_branch_load() {
            output.push("in a branch, the load runs while time passes; try sleep 2s".to_owned());
        } else if output.is_empty()
            && let Some((replica, wait)) = self.next_branch_timer()
            && let Some((_, timer)) = self.view.replica(replica).timer
        {
            let wait = Duration::from_millis(u64::try_from(wait.as_millis()).unwrap_or(0) + 1);
            let wait = time_word(wait);
            output.push(format!("{replica} waits for its timer {timer}; sleep {wait} fires it"));
        }
        output
    }

    fn advance_slice(&mut self, advance: &mut BranchAdvance) -> Result<AdvanceResult, String> {
        for _ in 0..STEPS_PER_SLICE {
            let (before, last_hit) = (self.view.log.len(), self.view.breakpoint_hit.clone());
            let violations = self.checks.violations().len();
            if !self.advance_one(advance)? {
                return Ok(AdvanceResult::Idle);
            }
            if let Some(goal) = &advance.goal
                && let Some(at) = self.goal_met_since(goal, before, violations)
            {
                self.pause_branch();
                return Ok(AdvanceResult::GoalMet(at));
            }
            if self.view.breakpoint_hit != last_hit {
                self.pause_branch();
                return Ok(AdvanceResult::Breakpoint);
            }
        }
        Ok(AdvanceResult::More)
    }

    /// Advances by one entry: along the recorded steps first, then with new ones. Returns whether
    /// anything moved.
    fn advance_one(&mut self, advance: &mut BranchAdvance) -> Result<bool, String> {
        let (branch, at) = self.timeline.position();
        if self.has_next_step() {
            return self.go_to(branch, at + 1).map(|()| true);
        }
        let timed = advance.goal.is_some() && self.next_branch_timer().is_some();
        let can_move = self.timeline.replay.as_ref().is_some_and(|replay| replay.can_move());
        if self.is_protected(branch) && (can_move || timed) {
            self.begin_branch(None)?;
        }
        let Some(replay) = &mut self.timeline.replay else { return Ok(false) };
        let paused = replay.cluster.view().conditions.paused;
        let advanced = if advance.goal.is_some() && !paused {
            let deadline = advance.deadline.unwrap_or_else(|| free_run::deadline(&replay.cluster));
            advance.deadline = Some(deadline);
            free_run::advance(&mut replay.cluster, deadline)?
        } else if paused {
            let next = steppable(replay.cluster.view()).next().map(|flight| flight.envelope.id);
            next.map(|id| deliver_with_faults(&mut replay.cluster, id)).transpose()?.is_some()
        } else {
            replay.cluster.move_one(advance.delayed)?
        };
        self.record_branch_events();
        Ok(advanced)
    }

    /// Returns the first entry since `before` that meets the goal.
    fn goal_met_since(&self, goal: &Goal, before: u64, violations: usize) -> Option<u64> {
        if goal.violation && self.checks.violations().len() <= violations {
            return None;
        }
        let mut new = (before..self.view.log.len()).filter_map(|id| self.view.log.get(id));
        new.find(|entry| goal.is_seen(entry, &self.view)).map(|entry| entry.id)
    }

    /// Pauses the branch after a goal or a breakpoint.
    pub(super) fn pause_branch(&mut self) {
        let (branch, _) = self.timeline.position();
        if self.is_protected(branch) || !self.timeline.is_at_end() {
            return;
        }
        let Some(replay) = &mut self.timeline.replay else { return };
        let mut conditions = replay.cluster.view().conditions.clone();
        if !conditions.paused {
            conditions.paused = true;
            replay.cluster.set_conditions(conditions).expect("a simulated cluster accepts all");
            self.record_branch_events();
        }
    }

    /// Stops the background job, and returns its description.
    pub fn stop_job(&mut self) -> Option<String> {
        let description = self.jobs.active.as_ref().map(|job| self.describe_job(job))?;
        match self.jobs.active.take() {
            Some(BackgroundJob::WhatIf(what_if)) => {
                self.timeline.run_tree.delete(what_if.branch()).ok();
            }
            // Without the pause, the next command would continue the branch.
            Some(BackgroundJob::Advance(_)) => self.pause_branch(),
            Some(BackgroundJob::Seek(..)) | None => {}
        }
        Some(description)
    }

    fn report_job(&mut self) {
        let Some(job) = &self.jobs.active else { return };
        let description = self.describe_job(job);
        self.notify(format!("{description}; Esc stops it"), Severity::Plain);
    }

    fn describe_job(&self, job: &BackgroundJob) -> String {
        match job {
            BackgroundJob::Seek(seek, _) => {
                let last = seek.at().saturating_sub(1);
                format!("replaying to #{last}, {}% done", seek.percent())
            }
            BackgroundJob::WhatIf(what_if) => {
                format!("replaying with the change, next is #{}", what_if.next())
            }
            BackgroundJob::Advance(advance) => {
                format!("{}: {} so far", advance.title, counted(self.view.log.len(), "step"))
            }
        }
    }
}

/// The number of steps in one slice. The screen checks for keys between slices.
const STEPS_PER_SLICE: u64 = 1_000;

/// The longest replay, in steps, that fits into a frame.
const FAR_STEPS: u64 = 3_000;
