//! Background jobs. The screen processes them in short slices, so that it still responds to keys.

use crate::context::jobs::{AfterSeek, BackgroundJob, BranchAdvance, Jobs};
use crate::context::observed::Origin;
use crate::context::replay::Replay;
use crate::context::{Context, Severity};
use crate::shell::timeline_command::TimelineCommand;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::free_run::{self, FREE_RUN_MAX};
use epaxos_core::control::stepwise::{Stepwise, deliver_with_faults};
use epaxos_core::script::service::Order;
use epaxos_core::script::stepping::steppable;
use epaxos_core::timeline::tree::{Branch, BranchId, Seek};
use epaxos_core::timeline::what_if::WhatIf;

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
        self.jobs.active.is_some() || self.is_branch_busy()
    }

    fn is_branch_busy(&self) -> bool {
        self.timeline.replay.as_ref().is_some_and(|replay| replay.service.is_busy())
    }

    /// Whether [`Self::cancel`] would end something.
    pub(crate) fn can_cancel(&self) -> bool {
        let Jobs { active, search, until } = &self.jobs;
        active.is_some() || search.is_some() || until.is_some() || self.cancellable().is_some()
    }

    /// Returns the cluster that has a long command, the displayed one first.
    fn cancellable(&self) -> Option<Origin> {
        if self.requests().can_cancel() {
            return Some(self.timeline.addressee());
        }
        self.timeline.live_or_shown().requests.can_cancel().then_some(Origin::Live)
    }

    /// Ends what takes long: a search, the run of `until`, a replay, or a command of a cluster.
    pub(crate) fn cancel(&mut self) -> Result<(), String> {
        if let Some(goal) = self.cancel_search() {
            self.notify(format!("cancelled the search for {goal}"), Severity::Plain);
        } else if self.jobs.until.is_some() {
            self.end_until();
            self.notify("until is cancelled", Severity::Plain);
        } else if let Some(job) = self.stop_job() {
            self.notify(format!("{job}; stopped"), Severity::Plain);
        } else {
            self.request(self.cancellable().ok_or("nothing is running")?, Order::Cancel);
        }
        Ok(())
    }

    /// Starts the replay to a distant position.
    pub(super) fn start_seek(&mut self, branch: BranchId, at: u64, then: AfterSeek) {
        self.stop_job();
        let seek = self.timeline.run_tree.start_seek(branch, at);
        self.keep_job(BackgroundJob::Seek(Box::new(seek), then));
    }

    /// Starts the replay to a position if it is distant, and executes the command there afterwards.
    /// Returns whether the position is distant. If not, the caller executes the command itself.
    pub(super) fn seek_first(
        &mut self,
        branch: BranchId,
        at: u64,
        command: &TimelineCommand,
    ) -> bool {
        let far = self.timeline.is_far(branch, at);
        if far {
            self.start_seek(branch, at, AfterSeek::Execute(command.clone()));
        }
        far
    }

    /// Processes one slice of the background job.
    pub(crate) fn continue_job(&mut self) {
        let result = match self.jobs.active.take() {
            None => return self.serve_branch(),
            Some(BackgroundJob::Seek(seek, then)) => self.continue_seek(seek, then),
            Some(BackgroundJob::WhatIf(what_if)) => self.continue_what_if(what_if),
            Some(BackgroundJob::Advance(advance)) => return self.continue_advance(advance),
        };
        self.notify_error(result);
    }

    fn continue_seek(&mut self, mut seek: Box<Seek>, then: AfterSeek) -> Result<(), String> {
        let is_done = self.timeline.run_tree.continue_seek(&mut seek, STEPS_PER_SLICE);
        if !is_done.map_err(|error| error.to_string())? {
            self.keep_job(BackgroundJob::Seek(seek, then));
            return Ok(());
        }
        self.feedback.message = None;
        match then {
            AfterSeek::Show => self.go_to_and_report(seek.branch(), seek.at()),
            AfterSeek::Execute(command) => self.execute_timeline_command(command)?,
        }
        Ok(())
    }

    /// Starts or continues a what-if branch.
    pub(super) fn continue_what_if(&mut self, mut what_if: Box<WhatIf>) -> Result<(), String> {
        if !self.timeline.run_tree.continue_what_if(&mut what_if, STEPS_PER_SLICE)? {
            self.keep_job(BackgroundJob::WhatIf(what_if));
            return Ok(());
        }
        let branch = what_if.branch();
        let restless = what_if.is_restless();
        let cluster = what_if.into_cluster();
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
                return self.keep_job(BackgroundJob::Advance(advance));
            }
            Ok(AdvanceResult::Breakpoint) => return,
            Ok(AdvanceResult::Idle) => match (&advance.goal, &self.timeline.replay) {
                (Some(goal), None) => {
                    Err(format!("{goal} was not reached before the live cluster"))
                }
                (Some(goal), Some(replay)) => Err(replay.missed(goal)),
                (None, Some(replay))
                    if !self.has_real_time()
                        && advance.output.is_empty()
                        && self.feedback.message == advance.message_before =>
                {
                    Ok(Vec::from_iter(replay.suggest_sleep()))
                }
                (None, _) => Ok(advance.output),
            },
            Ok(AdvanceResult::GoalMet(at)) => {
                let goal = advance.goal.map(|goal| goal.to_string()).unwrap_or_default();
                return self.notify(format!("{goal} at #{at}"), Severity::Good);
            }
            Err(sentence) => Err(sentence),
        };
        self.show_result(advance.title, output);
    }

    fn advance_slice(&mut self, advance: &mut BranchAdvance) -> Result<AdvanceResult, String> {
        for _ in 0..STEPS_PER_SLICE {
            let (before, last_hit) = (self.view().log.len(), self.view().breakpoint_hit.clone());
            let violations = self.checks().violations().len();
            if !self.advance_one(advance)? {
                return Ok(AdvanceResult::Idle);
            }
            let mut new = (before..self.view().log.len()).filter_map(|id| self.view().log.get(id));
            if let Some(goal) = &advance.goal
                && (!goal.violation || self.checks().violations().len() > violations)
                && let Some(at) =
                    new.find(|entry| goal.is_seen(entry, self.view())).map(|entry| entry.id)
            {
                self.pause_branch();
                return Ok(AdvanceResult::GoalMet(at));
            }
            if self.view().breakpoint_hit != last_hit {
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
        let goes_on = |replay: &Replay| {
            replay.can_move() || advance.goal.is_some() && replay.next_timer().is_some()
        };
        if self.timeline.is_protected(branch)
            && self.timeline.replay.as_deref().is_some_and(goes_on)
        {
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
        self.follow_replay(Origin::Branch);
        Ok(advanced)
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

    /// Stops the background job, and returns its description.
    pub(crate) fn stop_job(&mut self) -> Option<String> {
        if self.is_branch_busy() && self.requests().can_cancel() {
            let description = self.requests().running();
            // Otherwise the messages so far would start the next job.
            self.pause_branch();
            self.request(Origin::Branch, Order::Cancel);
            return description;
        }
        let job = self.jobs.active.take()?;
        let description = job.describe(self.view());
        match job {
            BackgroundJob::WhatIf(what_if) => {
                self.timeline.run_tree.delete(what_if.branch()).ok();
            }
            // Without the pause, the next command would continue the branch.
            BackgroundJob::Advance(_) => self.pause_branch(),
            BackgroundJob::Seek(..) => {}
        }
        Some(description)
    }

    /// Leaves the rest of a job for the next slice.
    fn keep_job(&mut self, job: BackgroundJob) {
        self.notify(format!("{}; Esc stops it", job.describe(self.view())), Severity::Plain);
        self.jobs.active = Some(job);
    }
}

/// The number of steps in one slice. The screen checks for keys between slices.
const STEPS_PER_SLICE: u64 = 1_000;
