//! Automatic playback, and the marks at what the last step changed.

use std::time::Duration;

use crate::command::UiCommand;
use crate::context::player::Ahead;
use crate::context::{Context, Severity};
use crate::shell::rates::{DEFAULT_RATE, PRESENTATION_RATE, RateChange};
use epaxos_core::observe::log::EntryId;
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Returns the interval at which the screen needs ticks. None for the default interval.
    pub fn pace(&self) -> Option<Duration> {
        self.playback.on.then(|| self.playback.interval())
    }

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

    /// Takes the next step if it is due.
    pub(super) fn play_next_step(&mut self, now: Duration) {
        if self.is_within_film() {
            return self.run_film();
        }
        // The playback waits for the previous step.
        if !self.playback.on || !self.timeline.is_idle() {
            return;
        }
        // If a tick arrives slightly early, the step must not wait for the next tick.
        let interval = self.playback.interval();
        let due = self.playback.last.is_none_or(|last| now + TICK_TOLERANCE >= last + interval);
        if !due {
            return;
        }
        self.playback.last = Some(now);
        if self.ahead() == Ahead::RecordedSteps {
            let (branch, at) = self.timeline.position();
            self.go_to_and_report(branch, at + 1);
            self.start_branch_clock();
            self.feedback.revision += 1;
            return;
        }
        if !self.player().can_step() || self.challenge_excludes(UiCommand::Step) {
            self.playback.on = false;
            self.notify("no message is left to deliver", Severity::Plain);
            return;
        }
        self.submit(ScriptCommand::Step(StepCount::Some(1)));
    }

    /// Turns presentation mode on or off: the stage, a slower playback, larger diagrams, and a sentence about
    /// each step.
    pub(super) fn toggle_presentation(&mut self) {
        self.settings.presenting = !self.settings.presenting;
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

/// How early a tick may arrive.
const TICK_TOLERANCE: Duration = Duration::from_millis(5);
