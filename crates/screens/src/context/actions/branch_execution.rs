//! Executes commands while a replay is shown, on the simulated cluster.

use crate::context::jobs::BranchAdvance;
use crate::context::player::Ahead;
use crate::context::proposals::{Answered, find_proposals};
use crate::context::showing::Showing;
use crate::context::{Context, Severity};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::view::View;
use epaxos_core::script::command::StepCount;
use epaxos_core::script::command::{Burst, Inspection, NetworkChange, ScriptCommand};
use epaxos_core::script::session::Session;
use epaxos_core::timeline::tree::BranchId;

impl Context {
    /// Executes a command on the displayed replay. If the command has an effect, and the branch is
    /// read-only or has later steps, the command starts a new branch.
    pub(super) fn execute_on_branch(&mut self, command: &ScriptCommand) -> Result<(), String> {
        if self.follow_recording(command) {
            return Ok(());
        }
        if self.challenge_in_force().is_some() && !command.is_read_only() {
            return self.play_move(command);
        }
        self.jobs.check_idle_for(command)?;
        if !command.is_read_only()
            || matches!(command, ScriptCommand::Inspect(Inspection::Preview(_)))
        {
            self.timeline.run_tree.check_reproducible()?;
        }
        check_size(command, &self.view)?;
        if self.timeline.change_starts_branch() && !command.is_read_only() {
            if let Some(output) = self.try_without_branch(command)? {
                self.show_result(command.to_string(), Ok(output));
                return Ok(());
            }
            self.begin_branch(None)?;
        }
        // A user who picks deliveries wants to pick the next one too.
        let is_by_hand = matches!(
            command,
            ScriptCommand::Step(StepCount::Some(_))
                | ScriptCommand::Round
                | ScriptCommand::Deliver(_)
        );
        if is_by_hand && self.has_real_time() && self.stands_still() {
            self.pause_branch();
        }
        self.apply_on_branch(command)
    }

    /// Returns the output of a command that needs no branch: it has no effect here, or applies to the
    /// branches that start here.
    fn try_without_branch(
        &mut self,
        command: &ScriptCommand,
    ) -> Result<Option<Vec<String>>, String> {
        let is_preparation = is_preparation(command, self.has_real_time());
        let Some(replay) = &mut self.timeline.replay else { return Ok(None) };
        if !is_preparation {
            return replay.dry_run(command, self.selection.target);
        }
        let mut output = Session::default().perform(&mut replay.cluster, command)?;
        for event in replay.cluster.take_events() {
            self.view.apply(event);
        }
        if output.is_empty() {
            output.push("this applies to branches that start here".to_owned());
        }
        Ok(Some(output))
    }

    /// Executes a command as a control of the player, if the run has a recorded course from here. Returns
    /// whether nothing is left to do.
    fn follow_recording(&mut self, command: &ScriptCommand) -> bool {
        let is_main = self.timeline.position().0 == BranchId::MAIN;
        // After an undo, a command is a new move.
        let has_next = self.has_next_step() && self.showing() != Showing::Challenge;
        match command {
            ScriptCommand::Step(StepCount::Some(count)) if has_next => {
                self.skip_steps((*count).into());
            }
            ScriptCommand::Step(StepCount::All) if has_next => self.skip_steps(u64::MAX),
            ScriptCommand::Step(_) if is_main => {
                self.notify(self.showing().end(), Severity::Plain);
            }
            _ if !self.has_real_time() => return false,
            ScriptCommand::Run if has_next && self.ahead() == Ahead::RecordedSteps => {
                self.start_playback();
            }
            ScriptCommand::Run if is_main => self.notify(self.showing().end(), Severity::Plain),
            ScriptCommand::Pause if self.playback.on => self.playback.on = false,
            _ => return false,
        }
        true
    }

    /// Executes a command on the replay. A job continues the branch if the command is `step all`, or if the
    /// branch is not paused afterwards.
    fn apply_on_branch(&mut self, command: &ScriptCommand) -> Result<(), String> {
        let Some(replay) = &mut self.timeline.replay else { return Ok(()) };
        replay.session.at = self.selection.target;
        let all = matches!(command, ScriptCommand::Step(StepCount::All));
        let output = if all {
            replay.cluster.arm_breakpoints();
            Ok(Vec::new())
        } else {
            replay.session.perform(&mut replay.cluster, command)
        };
        let paused = replay.cluster.view().conditions.paused;
        let before = self.view.series.present();
        self.record_branch_events();
        let output = output?;
        // No step shows the idle end of a sleep.
        if let ScriptCommand::Sleep(duration) = command
            && !paused
        {
            let idle = before.saturating_add(*duration).saturating_sub(self.view.series.present());
            self.view.series.wait(idle, self.view.conditions.slow);
        }
        let title = command.to_string();
        if all
            || !(command.is_read_only() || is_preparation(command, self.has_real_time()) || paused)
        {
            self.start_branch_clock();
            self.continue_advance(BranchAdvance {
                title,
                output,
                message_before: self.feedback.message.clone(),
                goal: None,
                delayed: all || !self.has_real_time(),
                deadline: None,
            });
        } else {
            self.show_result(title, Ok(output));
        }
        Ok(())
    }

    /// Records the new events and answers of the displayed branch.
    pub(super) fn record_branch_events(&mut self) {
        let Some(replay) = &mut self.timeline.replay else { return };
        let branch = replay.branch;
        let events = replay.cluster.take_events();
        let answers = replay.cluster.take_answers();
        replay.at = replay.cluster.view().log.len();
        for event in events {
            self.timeline.run_tree.record_event(branch, &event);
            if let ClusterEvent::Step(step) = &event {
                self.checks.step(step);
            }
            self.follow_event(&event);
            let last_hit = self.view.breakpoint_hit.clone();
            self.view.apply(event);
            self.timeline.run_tree.record_view(branch, &self.view);
            if self.view.breakpoint_hit != last_hit {
                self.report_breakpoint();
            }
        }
        self.report_violation();
        let mut answers: Vec<_> = answers.into_iter().map(Answered::unknown).collect();
        find_proposals(&mut answers, &self.view);
        for answered in &answers {
            self.show_answer(answered, true);
        }
    }
}

/// Whether a command only says how the run goes on. It needs no branch, and sets none in motion.
fn is_preparation(command: &ScriptCommand, has_real_time: bool) -> bool {
    match command {
        ScriptCommand::Break(_) | ScriptCommand::Unbreak(_) => true,
        ScriptCommand::Pause | ScriptCommand::Network(NetworkChange::Slow(_)) => has_real_time,
        _ => false,
    }
}

/// Refuses a command that would take too long.
fn check_size(command: &ScriptCommand, view: &View) -> Result<(), String> {
    match (command, view.load) {
        (ScriptCommand::Burst(Burst { count, .. }), _) if *count > BURST_MAX => {
            Err(format!("a burst in a branch has at most {BURST_MAX} commands"))
        }
        (ScriptCommand::Sleep(duration), Some(load))
            if !view.conditions.paused
                && duration.as_millis() * u128::from(load.rate.thousandths) / 1_000_000
                    > u128::from(BURST_MAX) =>
        {
            Err(format!(
                "a sleep in a branch has at most {BURST_MAX} commands of the load; shorten it"
            ))
        }
        _ => Ok(()),
    }
}

/// The largest burst in a branch. The screen thread processes all of its commands.
const BURST_MAX: u32 = 10_000;
