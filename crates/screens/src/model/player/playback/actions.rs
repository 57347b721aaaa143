//! Automatic playback, and the marks at what the last step changed.

use crate::command::rates::{DEFAULT_RATE, PRESENTATION_RATE, RateChange};
use crate::model::context::{Context, Severity};
use crate::model::following::actions::release_views;
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_observe::events::log::EntryId;
use epaxos_protocol::terms::id::ReplicaId;

impl Context {
    /// Whether the last step involved a replica.
    pub(crate) fn is_replica_changed(&self, replica: ReplicaId) -> bool {
        self.view().replica(replica).last.is_some_and(|last| self.is_changed(last))
    }

    /// Whether the last step changed something, given the entry of its last change. Nothing is
    /// marked while the cluster runs.
    pub(crate) fn is_changed(&self, since: EntryId) -> bool {
        self.is_stepping() && self.timeline.is_marked(since)
    }
}

/// Takes one step after another, from the next tick on.
pub(in crate::model) fn start_playback(cx: &mut Context) {
    cx.playback.on = true;
    cx.playback.last = None;
    report_rate(cx);
}

/// Sets the rate, and shows it.
pub(crate) fn set_rate(cx: &mut Context, change: RateChange) {
    cx.playback.rate = cx.playback.rate_after(change);
    report_rate(cx);
}

/// Shows the rate.
pub(in crate::model) fn report_rate(cx: &mut Context) {
    let label = if cx.playback.on { "playing at" } else { "playback rate:" };
    cx.notify(format!("{label} {}", cx.playback.rate_names(cx.showing())[0]), Severity::Plain);
}

/// Turns presentation mode on or off: the stage, a slower playback, larger diagrams, and a sentence about
/// each step.
pub(crate) fn set_presenting(cx: &mut Context, is_on: bool) {
    cx.settings.presenting = is_on;
    if cx.settings.presenting {
        cx.playback.rate = PRESENTATION_RATE;
    } else {
        cx.playback.rate = DEFAULT_RATE;
    }
    // Answers and errors stay. A remark may be the sentence of a step, which the narration has too.
    cx.feedback.message.take_if(|(_, severity)| *severity == Severity::Plain);
}

/// Starts a new set of change marks if the command causes steps. Releases the views if it acts on the
/// cluster.
pub(in crate::model) fn mark_step_start(cx: &mut Context, command: &ScriptCommand) {
    let steps = matches!(
        command,
        ScriptCommand::Propose { .. }
            | ScriptCommand::Burst(_)
            | ScriptCommand::Step(_)
            | ScriptCommand::Round
            | ScriptCommand::Deliver(_)
            | ScriptCommand::Drop(_)
            | ScriptCommand::Dup(_)
            | ScriptCommand::Wake { .. }
            | ScriptCommand::Crash { .. }
            | ScriptCommand::Restart { .. }
    );
    if steps || *command == ScriptCommand::Run {
        cx.timeline.set_stopped(None);
    }
    // A pause and a breakpoint are ways to look closer at what the views show.
    let only_stops = matches!(
        command,
        ScriptCommand::Pause | ScriptCommand::Break(_) | ScriptCommand::Unbreak(_)
    );
    if !only_stops && !command.is_read_only() {
        release_views(cx);
    }
    if *command == ScriptCommand::Pause {
        cx.derived.subject.set_held(cx.clock.is_some());
    }
    if steps {
        cx.derived.subject.set_held(false);
        let pauses = matches!(command, ScriptCommand::Step(StepCount::Some(_)));
        let first = (cx.view().conditions.paused || pauses).then(|| cx.view().log.len());
        cx.timeline.mark_changes_from(first);
    }
}
