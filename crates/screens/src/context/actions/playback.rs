//! Automatic playback, and the marks at what the last step changed.

use crate::context::{Context, Severity};
use crate::shell::rates::{DEFAULT_RATE, PRESENTATION_RATE, RateChange};
use epaxos_core::observe::log::EntryId;
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Takes one step after another, from the next tick on.
    pub(super) fn start_playback(&mut self) {
        self.playback.on = true;
        self.playback.last = None;
        self.report_rate();
    }

    /// Sets the rate, and shows it.
    pub(crate) fn set_rate(&mut self, change: RateChange) {
        self.playback.rate = self.playback.rate_after(change);
        self.report_rate();
    }

    /// Shows the rate.
    pub(super) fn report_rate(&mut self) {
        let label = if self.playback.on { "playing at" } else { "playback rate:" };
        self.notify(
            format!("{label} {}", self.playback.rate_names(self.showing())[0]),
            Severity::Plain,
        );
    }

    /// Turns presentation mode on or off: the stage, a slower playback, larger diagrams, and a sentence about
    /// each step.
    pub(crate) fn set_presenting(&mut self, is_on: bool) {
        self.settings.presenting = is_on;
        if self.settings.presenting {
            self.playback.rate = PRESENTATION_RATE;
        } else {
            self.playback.rate = DEFAULT_RATE;
        }
        // Answers and errors stay. A remark may be the sentence of a step, which the narration has too.
        self.feedback.message.take_if(|(_, severity)| *severity == Severity::Plain);
    }

    /// Starts a new set of change marks if the command causes steps. Releases the views if it acts on the
    /// cluster.
    pub(super) fn mark_step_start(&mut self, command: &ScriptCommand) {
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
            self.timeline.stopped = None;
        }
        // A pause and a breakpoint are ways to look closer at what the views show.
        let only_stops = matches!(
            command,
            ScriptCommand::Pause | ScriptCommand::Break(_) | ScriptCommand::Unbreak(_)
        );
        if !only_stops && !command.is_read_only() {
            self.release_views();
        }
        if *command == ScriptCommand::Pause {
            self.derived.subject.is_held = self.clock.is_some();
        }
        if steps {
            self.derived.subject.is_held = false;
            let pauses = matches!(command, ScriptCommand::Step(StepCount::Some(_)));
            self.timeline.last_step_start =
                (self.view().conditions.paused || pauses).then(|| self.view().log.len());
        }
    }

    /// Whether the last step involved a replica.
    pub(crate) fn is_replica_changed(&self, replica: ReplicaId) -> bool {
        self.view().replica(replica).last.is_some_and(|last| self.is_changed(last))
    }

    /// Whether the last step changed something, given the entry of its last change. Nothing is
    /// marked while the cluster runs.
    pub(crate) fn is_changed(&self, since: EntryId) -> bool {
        self.is_stepping() && self.timeline.last_step_start.is_some_and(|start| since >= start)
    }
}
