//! Plays a challenge in branches: moves, undo, the solution, and the same moves under the real rule.

use crate::context::challenge::ActiveChallenge;
use crate::context::observed::Origin;
use crate::context::{Context, Navigation, Severity};
use crate::shell::rates::PRESENTATION_RATE;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::observe::log::instance_of;
use epaxos_core::observe::network::NetworkConditions;
use epaxos_core::observe::replay_step::ReplayStep;
use epaxos_core::observe::view::View;
use epaxos_core::script::command::{MessageSelector, ScriptCommand, StepCount};
use epaxos_core::script::stepping::{next_input, steppable};
use epaxos_core::timeline::tree::{BranchId, RunTree};

impl Context {
    /// Replaces the displayed cluster by the start of a challenge.
    pub(crate) fn open_challenge(&mut self, mut active: Box<ActiveChallenge>) {
        active.reopen();
        self.open_cluster(active.challenge().opening().config.clone());
        self.show_steps(BranchId::MAIN, 0, active.start.steps(0), u64::MAX);
        self.course.challenge = Some(active);
        self.navigate(Navigation::Lesson);
    }

    /// Returns the challenge, if its rules apply to the displayed cluster.
    pub(crate) fn challenge_in_force(&self) -> Option<&ActiveChallenge> {
        self.course.challenge.as_deref().filter(|active| active.rescue.is_none())
    }

    /// Judges the displayed position.
    pub(crate) fn sync_challenge(&mut self) {
        let Some(active) = &mut self.course.challenge else { return };
        // The panes show the instance of the last step.
        if active.judge(&self.timeline)
            && let Some(id) =
                self.timeline.view().log.iter().rev().find_map(|entry| instance_of(entry))
        {
            self.selection.select_for_program(id);
        }
    }

    /// Executes a command as moves of the challenge, or returns why it is not allowed.
    pub(super) fn play_move(&mut self, command: &ScriptCommand) -> Result<(), String> {
        self.sync_challenge();
        let Some(active) = &mut self.course.challenge else { return Ok(()) };
        let (_, at) = self.timeline.position();
        let mut attempt = active.shown.clone()?;
        let delayed = delayed_delivery(command, attempt.view());
        attempt.play(delayed.as_ref().unwrap_or(command), self.selection.target)?;
        active.commands.retain(|earlier| *earlier < at);
        active.commands.push(at);
        if attempt.is_solved() && !attempt.is_watched() {
            active.new_win = Some(attempt.clone());
        }
        if self.timeline.change_starts_branch() {
            self.begin_branch(None)?;
        }
        self.feedback.clear_message();
        if let Some(replay) = &mut self.timeline.replay {
            attempt.steps(at).iter().try_for_each(|step| replay.cluster.replay(step))?;
        }
        self.follow_replay(Origin::Branch);
        Ok(())
    }

    /// Goes back to before the last command of the user.
    pub(super) fn undo_move(&mut self) {
        let Some(active) = &self.course.challenge else { return };
        let (branch, at) = self.timeline.position();
        if at <= active.first_move() {
            return self.notify("this is the start of the challenge", Severity::Plain);
        }
        let before = active.commands.iter().copied().rfind(|earlier| *earlier < at);
        self.go_to_and_report(branch, before.unwrap_or(at - 1));
    }

    /// Takes back all moves.
    pub(super) fn restart_challenge(&mut self) {
        if let Some(active) = self.course.challenge.take() {
            self.open_challenge(active);
        }
    }

    /// Shows the start of a branch with the author's solution.
    pub(crate) fn show_solution(&mut self) {
        self.restart_challenge();
        let Some(active) = &self.course.challenge else { return };
        let first = active.first_move();
        let steps = active.solution.steps(first);
        self.timeline.solution = self.show_steps(self.timeline.position().0, first, steps, first);
        self.playback.rate = PRESENTATION_RATE;
    }

    /// Plays the winning moves on a cluster with all rules, up to the step that has other effects there.
    pub(crate) fn show_real_rule(&mut self) {
        let rescue = self.course.challenge.as_ref().and_then(|active| active.win()?.rescue());
        let Some(rescue) = rescue else {
            return self
                .notify("these moves have the same effects with the real rule", Severity::Plain);
        };
        let Some(mut active) = self.course.challenge.take() else { return };
        self.open_cluster(rescue.config.clone());
        let first = if self.settings.reduces_motion { u64::MAX } else { active.first_move() };
        self.show_steps(BranchId::MAIN, 0, rescue.steps.clone(), first);
        self.playback.rate = PRESENTATION_RATE;
        self.playback.on = self.has_next_step();
        active.reopen();
        active.rescue = Some(rescue);
        self.course.challenge = Some(active);
        self.navigate(Navigation::Lesson);
    }

    /// Shows the run of a link after `at` steps, as a branch of the lesson or the challenge on the screen.
    /// Returns false if it cannot be one.
    pub(crate) fn show_received(&mut self, run: &RunTree, at: u64) -> bool {
        self.restart_challenge();
        self.finish_film();
        let own = &self.timeline.run_tree;
        let has_start = |active: &ActiveChallenge| active.start.is_start_of(run, BranchId::MAIN);
        if own.config() != run.config() || !self.course.challenge.as_deref().is_none_or(has_start) {
            return false;
        }
        let (branch, here) = self.timeline.position();
        let pairs = own.steps(branch, 0).zip(run.steps(BranchId::MAIN, 0));
        let shared = pairs.take_while(|(own, received)| own == received).count() as u64;
        if at == here && shared >= here {
            return true;
        }
        let steps = run.steps(BranchId::MAIN, shared).cloned().collect();
        self.show_steps(branch, shared, steps, at).is_some()
    }

    /// Creates a paused branch with more steps after the first `shared` ones of another, and goes to a
    /// position in it.
    fn show_steps(
        &mut self,
        from: BranchId,
        shared: u64,
        steps: Vec<ReplayStep>,
        at: u64,
    ) -> Option<BranchId> {
        let topology = self.view().conditions.topology.clone();
        let paused = NetworkConditions { paused: true, topology, ..NetworkConditions::default() };
        let shown = self.timeline.run_tree.branch(from, shared, &paused, None).and_then(|branch| {
            for step in steps {
                self.timeline.run_tree.add_step(branch, step);
            }
            self.go_to(branch, at).map(|()| branch)
        });
        shown.inspect_err(|sentence| self.notify(sentence, Severity::Bad)).ok()
    }
}

/// Returns the move that a step means if only delayed messages are left. A challenge plays `step` as a script does.
fn delayed_delivery(command: &ScriptCommand, view: &View) -> Option<ScriptCommand> {
    match (command, steppable(view).next(), next_input(view, false)) {
        (ScriptCommand::Step(StepCount::Some(1..)), None, Some(PendingInput::Deliver(id))) => {
            Some(ScriptCommand::Deliver(MessageSelector::Id(id)))
        }
        _ => None,
    }
}
