//! Processes the reports of a cluster, live or simulated, and tells the user what they mean.

pub(crate) mod live;

use crate::model::context::{Context, Navigation, Severity};
use crate::model::feedback::answers::ONE_LINE;
use crate::model::feedback::notice::AnswerNotice;
use crate::model::feedback::notice::Notice;
use crate::model::jobs::until::RunUntil;
use crate::model::observed::{Observed, Origin};
use crate::model::requests::Pending;
use crate::model::requests::outage::Outage;
use crate::model::subject::actions::follow_proposal;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::proposals::Answer;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::events::cluster_event::Effect;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::instance_of;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::{BreakpointHit, View};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::Outcome;
use epaxos_protocol::terms::id::InstanceId;

/// Processes the new reports of the displayed replay.
pub(in crate::model) fn follow_replay(cx: &mut Context, origin: Origin) {
    let Some(replay) = cx.timeline.replay_mut() else { return };
    if origin == Origin::Branch {
        replay.at = replay.cluster.view().log.len();
    }
    for report in replay.cluster.take_reports() {
        on_report(cx, origin, report);
    }
    if let Some(replay) = cx.timeline.replay_mut() {
        replay.follow_clock();
    }
}

/// Returns the command that an output ends. Keeps a preview, and shows an output without a command.
pub(in crate::model) fn take_pending(
    cx: &mut Context,
    origin: Origin,
    request: u64,
    output: &ScriptResult,
) -> Option<Pending> {
    let Observed { requests, .. } = cx.timeline.observed_mut(origin)?;
    if requests.preview_mut().take(request, output) {
        return None;
    }
    let pending = requests.take(request);
    if pending.is_none() {
        cx.show_result(String::new(), output.clone());
    }
    pending
}

/// Processes a report that is no output.
pub(in crate::model) fn on_report(cx: &mut Context, origin: Origin, report: Report) {
    let is_shown = origin != Origin::Live || cx.showing().is_live();
    if let Report::Event(event) = &report {
        let live = &cx.timeline.live_or_shown().view;
        if origin == Origin::Live && cx.is_elsewhere() && begins_process(event, live) {
            cx.timeline.expect_new_clock();
        }
        if is_shown {
            follow_event(cx, event);
        }
    }
    // The numbers in the header change without the view.
    cx.feedback.revision += u64::from(matches!(report, Report::Progress { .. }));
    let last_hit = cx.view().breakpoint_hit.clone();
    let answer = cx.timeline.apply(origin, report);
    // The user knows what the recorded steps have led to.
    if origin == Origin::Past {
        return;
    }
    if is_shown {
        report_violation(cx);
        if cx.view().breakpoint_hit != last_hit {
            report_breakpoint(cx);
        }
    }
    if let Some(answer) = answer {
        show_answer(cx, &answer, origin);
    }
}

/// Reports a new violation. At the first one, opens the Checks screen.
pub(in crate::model) fn report_violation(cx: &mut Context) {
    let Some((index, violation)) = cx.timeline.shown_mut().checks.next_unreported() else {
        return;
    };
    // The page of a challenge explains its violation.
    if cx.challenge_in_force().is_some() {
        return;
    }
    cx.notify(format!("#{}: {violation}", violation.at.saturating_sub(1)), Severity::Bad);
    if index == 0 {
        cx.navigate(Navigation::Checks(violation.property));
    }
    cx.feedback.revision += 1;
}

/// Reports the breakpoint hit, and selects its instance and its event.
pub(in crate::model) fn report_breakpoint(cx: &mut Context) {
    let Some(hit) = cx.view().breakpoint_hit.clone() else { return };
    cx.playback.stop();
    cx.derived.subject.set_held(false);
    // The breakpoint of `until` is only its means, and a match is a success.
    let goal = cx.jobs.until().map(RunUntil::goal);
    match goal.filter(|goal| goal.breakpoint().as_ref() == Some(&hit.at)) {
        Some(goal) => cx.notify(format!("{goal} at #{}", hit.entry), Severity::Good),
        None => cx.tell(Notice::Breakpoint(hit.to_string())),
    }
    cx.timeline.set_stopped(Some(hit.clone()));
    let instance = matching_instance(cx.view(), &hit);
    if let Some(instance) = instance.or(cx.selection.instance) {
        cx.selection.select_for_program(instance);
    }
    cx.navigate(Navigation::Event(hit.entry));
}

/// Returns the instance that a breakpoint is about. The Commit of one command may let a cycle of others execute.
fn matching_instance(view: &View, hit: &BreakpointHit) -> Option<InstanceId> {
    let entry = view.log.get(hit.entry)?;
    let lines = TraceLine::of(entry, 0);
    let matching = lines
        .iter()
        .filter(|line| hit.at.matches(&EventFields::of_line(line, view), || line.to_string()));
    let instances: Vec<InstanceId> = matching.filter_map(TraceLine::instance).collect();
    let own = instance_of(entry);
    own.filter(|id| instances.contains(id)).or(instances.first().copied()).or(own)
}

/// Selects the new instance of a displayed step if the selection follows. Reports a panic of a replica.
fn follow_event(cx: &mut Context, event: &ClusterEvent) {
    let ClusterEvent::Step(step) = event else { return };
    if let StepInput::Panic(sentence) = &step.input {
        cx.notify(format!("{} has failed: {sentence}", step.replica), Severity::Bad);
    }
    let events = || step.effects.iter().filter_map(Effect::event);
    // The start of an epoch proposes the commands that have waited for it.
    if !matches!(step.input, StepInput::Propose(_))
        && !events().any(|event| matches!(event, Event::Change(_)))
    {
        return;
    }
    for event in events() {
        if let Event::Proposed { instance, commands, .. } = event {
            follow_proposal(cx, *instance, commands);
        }
    }
}

/// Tells the answer to a proposal.
fn show_answer(cx: &mut Context, answer: &Answer, origin: Origin) {
    let is_simulated = origin != Origin::Live;
    let name = answer.proposal.operation.to_string();
    // A long value must not push the result off the screen.
    let name =
        if cx.front_end().has_screen() { crate::cells::text::cut(&name, ONE_LINE) } else { name };
    // A lesson has no live cluster that the user could mistake for the source.
    let remark = if is_simulated && !cx.kind.is_course() { " (simulated)" } else { "" };
    let result = match &answer.result {
        Ok(outcome @ Outcome::Unknown) => {
            Err(format!("{name} = {outcome}: an earlier attempt may have taken effect{remark}"))
        }
        Ok(outcome) => Ok(outcome.clone()),
        Err(error) => {
            // A process may end before the monitor hears of its last proposal.
            let error = if answer.proposal.instance.is_some() || cx.is_elsewhere() {
                format!("{name}: outcome unknown, it may still be executed: {error}{remark}")
            } else {
                format!("{name} failed: {error}{remark}")
            };
            if let Some(Observed { requests, view, .. }) = cx.timeline.observed_mut(origin) {
                requests.set_outage(Outage::of_answer(&error, view));
                requests.doubt(answer, name.clone());
            }
            Err(error)
        }
    };
    cx.feedback.answered += 1;
    cx.tell(Notice::Answer(AnswerNotice { name, result, is_simulated, remark }));
}

/// Says what has become of the commands of the displayed cluster whose outcome was unknown.
pub(crate) fn report_fates(cx: &mut Context) {
    let Observed { requests, view, .. } = cx.timeline.shown_mut();
    for (name, fate) in requests.take_fates(view) {
        // A later answer would bring the error back.
        cx.feedback.answers.withdraw_error(&name);
        cx.notify(fate, Severity::Plain);
    }
}

/// Whether an event may be the first step that a view gets from a process.
fn begins_process(event: &ClusterEvent, view: &View) -> bool {
    let ClusterEvent::Step(step) = event else { return false };
    matches!(step.input, StepInput::Show(_) | StepInput::Load(_))
        || view.replicas.get(step.replica.index()).is_none_or(|replica| replica.steps == 0)
}
