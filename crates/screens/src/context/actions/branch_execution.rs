//! Executes commands while a replay is shown, on the simulated cluster.

use crate::context::jobs::BackgroundJob;
use crate::context::jobs::BranchAdvance;
use crate::context::proposals::Answered;
use crate::context::{Context, Severity};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::stepwise::Stepwise;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::script::words::StepCount;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::BranchId;

impl Context {
    /// Executes a command on the displayed replay. If the command has an effect, and the branch is
    /// read-only or has later steps, the command starts a new branch.
    pub(super) fn execute_on_branch(&mut self, command: &ScriptCommand) {
        if self.follow_recording(command) {
            return;
        }
        if self.challenge_in_force().is_some() && !command.is_read_only() {
            let result = self.play_move(command);
            return self.notify_error(result);
        }
        if let Some(sentence) = self.rejection_reason(command) {
            self.notify(sentence, Severity::Bad);
            return;
        }
        if self.change_starts_branch() && !command.is_read_only() {
            match self.dry_run(command) {
                Ok(None) => {}
                Ok(Some(output)) => {
                    self.show_result(command.to_string(), Ok(output));
                    return;
                }
                Err(sentence) => {
                    self.notify(sentence, Severity::Bad);
                    return;
                }
            }
            if let Err(sentence) = self.begin_branch(None) {
                self.notify(sentence, Severity::Bad);
                return;
            }
        }
        // A user who picks deliveries wants to pick the next one too.
        let is_by_hand = matches!(
            command,
            ScriptCommand::Step { count: StepCount::Some(_) }
                | ScriptCommand::Round
                | ScriptCommand::Deliver { .. }
        );
        if is_by_hand && self.has_real_time() && self.stands_still() {
            self.pause_branch();
        }
        match self.apply_on_branch(command) {
            Ok(Some(advance)) => self.continue_advance(advance),
            Ok(None) => {}
            Err(sentence) => self.notify(sentence, Severity::Bad),
        }
    }

    /// Executes a command as a control of the player, if the run has a recorded course from here. Returns
    /// whether nothing is left to do.
    fn follow_recording(&mut self, command: &ScriptCommand) -> bool {
        let is_main = self.timeline.position().0 == BranchId::MAIN;
        // After an undo, a command is a new move.
        let has_next = self.has_next_step() && !self.makes_moves();
        match command {
            ScriptCommand::Step { count: StepCount::Some(count) } if has_next => {
                self.skip_steps((*count).into());
            }
            ScriptCommand::Step { count: StepCount::All } if has_next => self.skip_steps(u64::MAX),
            ScriptCommand::Step { .. } if is_main => self.report_end(),
            _ if !self.has_real_time() => return false,
            ScriptCommand::Run if has_next && self.has_steps_to_play() => self.start_playback(),
            ScriptCommand::Run if is_main => self.report_end(),
            ScriptCommand::Pause if self.playback.on => self.playback.on = false,
            _ => return false,
        }
        true
    }

    /// Whether a command only says how the run goes on. It needs no branch, and sets none in motion.
    fn is_preparation(&self, command: &ScriptCommand) -> bool {
        match command {
            ScriptCommand::Break { .. } | ScriptCommand::Unbreak { .. } => true,
            ScriptCommand::Pause | ScriptCommand::Slow { .. } => self.has_real_time(),
            _ => false,
        }
    }

    /// Whether a branch is read-only: the run itself, that of the active lesson, and a solution.
    pub(super) fn is_protected(&self, branch: BranchId) -> bool {
        let solution = self.challenge.as_ref().and_then(|active| active.solution_branch);
        branch == BranchId::MAIN || self.timeline.is_of_lesson(branch) || solution == Some(branch)
    }

    /// Returns why the command cannot run, if it would take too long, another one is still
    /// running, or the replicas cannot be simulated.
    fn rejection_reason(&self, command: &ScriptCommand) -> Option<String> {
        if let Some(BackgroundJob::Advance(advance)) = &self.jobs.active
            && !command.is_read_only()
        {
            return Some(format!("{} is still running; Esc stops it", advance.title));
        }
        let needs_replicas =
            !command.is_read_only() || matches!(command, ScriptCommand::Preview { .. });
        if needs_replicas && let Err(reason) = self.timeline.run_tree.check_reproducible() {
            return Some(reason);
        }
        match command {
            ScriptCommand::Burst { count, .. } if *count > BURST_MAX => {
                Some(format!("a burst in a branch has at most {BURST_MAX} commands"))
            }
            ScriptCommand::Sleep { duration } if !self.view.conditions.paused => {
                let rate = self.view.load?.rate;
                let commands = duration.as_millis() * u128::from(rate.thousandths) / 1_000_000;
                (commands > u128::from(BURST_MAX)).then(|| {
                    format!("a sleep in a branch has at most {BURST_MAX} commands of the load; shorten it")
                })
            }
            _ => None,
        }
    }

    /// Tests whether a command has an effect here. Returns None if it has one, otherwise its
    /// output. A preparation applies to branches that start here.
    fn dry_run(&mut self, command: &ScriptCommand) -> Result<Option<Vec<String>>, String> {
        let is_preparation = self.is_preparation(command);
        let Some(replay) = &mut self.timeline.replay else { return Ok(None) };
        let mut session = Session::default();
        session.at = self.selection.target;
        if is_preparation {
            let mut output = session.perform(&mut replay.cluster, command)?;
            for event in replay.cluster.take_events() {
                self.view.apply(event);
            }
            if output.is_empty() {
                output.push("this applies to branches that start here".to_owned());
            }
            return Ok(Some(output));
        }
        // This can take long, so the test does not execute it.
        if let ScriptCommand::Step { count: StepCount::All } = command {
            return Ok((!replay.can_move()).then(Vec::new));
        }
        let mut cluster = replay.cluster.clone();
        let output = session.perform(&mut cluster, command)?;
        let state = |cluster: &SimulatedCluster| {
            let replicas = cluster.view().ids();
            let clocks: Vec<_> = replicas.map(|id| cluster.replicas().clock(id)).collect();
            (cluster.view().log.len(), cluster.now(), clocks, cluster.view().load)
        };
        let same = state(&cluster) == state(&replay.cluster)
            && cluster.view().conditions == replay.cluster.view().conditions;
        Ok(same.then_some(output))
    }

    /// Executes a command on the replay. Returns the job that continues the branch, if the command
    /// is `step all` or if the branch is not paused afterwards.
    fn apply_on_branch(
        &mut self,
        command: &ScriptCommand,
    ) -> Result<Option<BranchAdvance>, String> {
        let Some(replay) = &mut self.timeline.replay else { return Ok(None) };
        replay.session.at = self.selection.target;
        let all = matches!(command, ScriptCommand::Step { count: StepCount::All });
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
        if let ScriptCommand::Sleep { duration } = command
            && !paused
        {
            let idle = before.saturating_add(*duration).saturating_sub(self.view.series.present());
            self.view.series.wait(idle, self.view.conditions.slow);
        }
        let title = command.to_string();
        if all || !(command.is_read_only() || self.is_preparation(command) || paused) {
            self.start_branch_clock();
            return Ok(Some(BranchAdvance {
                title,
                output,
                message_before: self.feedback.message.clone(),
                goal: None,
                delayed: all || !self.has_real_time(),
                deadline: None,
            }));
        }
        self.show_result(title, Ok(output));
        Ok(None)
    }

    /// Records the new events and answers of the displayed branch.
    pub(super) fn record_branch_events(&mut self) {
        let Some(replay) = &mut self.timeline.replay else { return };
        let branch = replay.branch;
        let (events, answers) = (replay.cluster.take_events(), replay.cluster.take_answers());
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
        if let Some(replay) = &mut self.timeline.replay {
            replay.at = replay.cluster.view().log.len();
        }
        self.report_violation();
        for answer in answers {
            self.show_answer(&Answered::unknown(answer).completed_by(&self.view), true);
        }
    }
}

/// The largest burst in a branch. The screen thread processes all of its commands.
const BURST_MAX: u32 = 10_000;
