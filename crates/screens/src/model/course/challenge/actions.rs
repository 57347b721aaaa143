//! Plays a challenge in branches: moves, undo, the solution, and the same moves under the real rule.

use crate::model::context::{Context, Navigation, Severity};
use crate::model::course::animation::actions::finish_animation;
use crate::model::course::challenge::ActiveChallenge;
use crate::model::observed::Origin;
use crate::model::reports::follow_replay;
use crate::model::timeline::branches::begin_branch;
use crate::model::timeline::travel::go_to;
use crate::model::timeline::travel::go_to_and_report;
use crate::model::timeline::travel::open_cluster;
use epaxos_core::script::command::{MessageSelector, ScriptCommand, StepCount};
use epaxos_core::script::stepping::{next_input, steppable};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::log::instance_of;
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;

impl Context {
    /// Returns the challenge, if its rules apply to the displayed cluster.
    pub(crate) fn challenge_in_force(&self) -> Option<&ActiveChallenge> {
        self.course.challenge.as_deref().filter(|active| active.rescue.is_none())
    }
}

/// Replaces the displayed cluster by the start of a challenge.
pub(crate) fn open_challenge(cx: &mut Context, mut active: Box<ActiveChallenge>) {
    active.reopen();
    open_cluster(cx, active.challenge().opening().config.clone());
    show_steps(cx, BranchId::MAIN, 0, active.start.steps(0), u64::MAX);
    cx.course.challenge = Some(active);
    cx.navigate(Navigation::Lesson);
}

/// Judges the displayed position.
pub(crate) fn sync_challenge(cx: &mut Context) {
    let Some(active) = &mut cx.course.challenge else { return };
    // The panes show the instance of the last step.
    if active.judge(&cx.timeline)
        && let Some(id) = cx.timeline.view().log.iter().rev().find_map(|entry| instance_of(entry))
    {
        cx.selection.select_for_program(id);
    }
}

/// Executes a command as moves of the challenge, or returns why it is not allowed.
pub(in crate::model) fn play_move(cx: &mut Context, command: &ScriptCommand) -> Result<(), String> {
    sync_challenge(cx);
    let Some(active) = &mut cx.course.challenge else { return Ok(()) };
    let (_, at) = cx.timeline.position();
    let mut attempt = active.shown.clone()?;
    let delayed = delayed_delivery(command, attempt.view());
    attempt.play(delayed.as_ref().unwrap_or(command), cx.selection.target)?;
    active.commands.retain(|earlier| *earlier < at);
    active.commands.push(at);
    if attempt.is_solved() && !attempt.is_watched() {
        active.new_win = Some(attempt.clone());
    }
    if cx.change_starts_branch() {
        begin_branch(cx, None)?;
    }
    cx.feedback.clear_message();
    if let Some(replay) = cx.timeline.replay_mut() {
        attempt.steps(at).iter().try_for_each(|step| replay.cluster.replay(step))?;
    }
    follow_replay(cx, Origin::Branch);
    Ok(())
}

/// Goes back to before the last command of the user.
pub(in crate::model) fn undo_move(cx: &mut Context) {
    let Some(active) = &cx.course.challenge else { return };
    let (branch, at) = cx.timeline.position();
    if at <= active.first_move() {
        return cx.notify("this is the start of the challenge", Severity::Plain);
    }
    let before = active.commands.iter().copied().rfind(|earlier| *earlier < at);
    go_to_and_report(cx, branch, before.unwrap_or(at - 1));
}

/// Takes back all moves.
pub(in crate::model) fn restart_challenge(cx: &mut Context) {
    if let Some(active) = cx.course.challenge.take() {
        open_challenge(cx, active);
    }
}

/// Shows the start of a branch with the author's solution.
pub(crate) fn show_solution(cx: &mut Context) {
    restart_challenge(cx);
    let Some(active) = &cx.course.challenge else { return };
    let first = active.first_move();
    let steps = active.solution.steps(first);
    let branch = show_steps(cx, cx.timeline.position().0, first, steps, first);
    if let Some(active) = &mut cx.course.challenge {
        active.solution_branch = branch;
    }
    cx.playback.slow_down_for_audience();
}

/// Plays the winning moves on a cluster with all rules, up to the step that has other effects there.
pub(crate) fn show_real_rule(cx: &mut Context) {
    let rescue = cx.course.challenge.as_ref().and_then(|active| active.win()?.rescue());
    let Some(rescue) = rescue else {
        return cx.notify("these moves have the same effects with the real rule", Severity::Plain);
    };
    let Some(mut active) = cx.course.challenge.take() else { return };
    open_cluster(cx, rescue.config.clone());
    let first = if cx.settings.reduces_motion { u64::MAX } else { active.first_move() };
    show_steps(cx, BranchId::MAIN, 0, rescue.steps.clone(), first);
    cx.playback.slow_down_for_audience();
    if cx.has_next_step() {
        cx.playback.resume();
    }
    active.reopen();
    active.rescue = Some(rescue);
    cx.course.challenge = Some(active);
    cx.navigate(Navigation::Lesson);
}

/// Shows the run of a link after `at` steps, as a branch of the lesson or the challenge on the screen.
/// Returns false if it cannot be one.
pub(crate) fn show_received(cx: &mut Context, run: &RunTree, at: u64) -> bool {
    restart_challenge(cx);
    finish_animation(cx);
    let own = cx.timeline.run_tree();
    let has_start = |active: &ActiveChallenge| active.start.is_start_of(run, BranchId::MAIN);
    if own.config() != run.config() || !cx.course.challenge.as_deref().is_none_or(has_start) {
        return false;
    }
    let (branch, here) = cx.timeline.position();
    let pairs = own.steps(branch, 0).zip(run.steps(BranchId::MAIN, 0));
    let shared = pairs.take_while(|(own, received)| own == received).count() as u64;
    if at == here && shared >= here {
        return true;
    }
    let steps = run.steps(BranchId::MAIN, shared).cloned().collect();
    show_steps(cx, branch, shared, steps, at).is_some()
}

/// Creates a paused branch with more steps after the first `shared` ones of another, and goes to a
/// position in it.
fn show_steps(
    cx: &mut Context,
    from: BranchId,
    shared: u64,
    steps: Vec<ReplayStep>,
    at: u64,
) -> Option<BranchId> {
    let topology = cx.view().conditions.topology.clone();
    let paused = NetworkConditions { paused: true, topology, ..NetworkConditions::default() };
    let shown = cx.timeline.run_tree_mut().branch(from, shared, &paused, None).and_then(|branch| {
        for step in steps {
            cx.timeline.run_tree_mut().add_step(branch, step);
        }
        go_to(cx, branch, at).map(|()| branch)
    });
    shown.inspect_err(|sentence| cx.notify(sentence, Severity::Bad)).ok()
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
