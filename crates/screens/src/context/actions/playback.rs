//! Automatic playback, and the marks at what the last step changed.

use std::time::Duration;

use crate::command::UiCommand;
use crate::context::playback::{DEFAULT_RATE, PRESENTATION_RATE, RATES, rates};
use crate::context::{Context, Navigation, Severity};
use crate::keys::KeyContext;
use epaxos_core::observe::log::EntryId;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::words::DupTarget;
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Returns the interval at which the screen needs ticks. None for the default interval.
    pub fn pace(&self) -> Option<Duration> {
        self.playback.on.then(|| self.playback.interval())
    }

    /// Starts or stops the playback. Pauses a running cluster first.
    pub(super) fn play_or_stop(&mut self) {
        self.playback.on = !self.playback.on;
        self.playback.last = None;
        if self.playback.on {
            let rate = self.playback.rate();
            let key = |command| self.settings.keys.key(KeyContext::Normal, command);
            let (slower, faster) = (key(UiCommand::Slower), key(UiCommand::Faster));
            self.notify(
                format!("playing at {rate}; {slower} and {faster} change the rate"),
                Severity::Plain,
            );
            if !self.view.conditions.paused && !self.has_next_step() {
                self.submit(ScriptCommand::Pause);
            }
        } else {
            self.notify("stopped playing", Severity::Plain);
        }
    }

    /// Selects the next higher or lower rate.
    pub(super) fn change_rate(&mut self, faster: bool) {
        let rate = self.playback.rate;
        self.playback.rate =
            if faster { (rate + 1).min(RATES.len() - 1) } else { rate.saturating_sub(1) };
        self.report_rate();
    }

    /// Sets the rate, in steps per second.
    pub(super) fn set_rate(&mut self, steps: &str) -> Result<(), String> {
        let named = RATES.iter().position(|(.., name)| *name == steps);
        let known = rates().join(", ");
        let known = || format!("speed needs faster, slower, or steps per second: {known}");
        self.playback.rate = named.ok_or_else(known)?;
        Ok(())
    }

    /// Shows the rate.
    pub(super) fn report_rate(&mut self) {
        let label = if self.playback.on { "playing at" } else { "playback rate:" };
        self.notify(format!("{label} {}", self.playback.rate()), Severity::Plain);
    }

    /// Takes the next step if it is due.
    pub(super) fn play_next_step(&mut self, now: Duration) {
        // The playback waits for the previous step.
        let steps = self.has_next_step() || self.view.conditions.paused;
        if !self.playback.on || !steps || !self.requests.is_idle() {
            return;
        }
        // If a tick arrives slightly early, the step must not wait for the next tick.
        let interval = self.playback.interval();
        let due = self.playback.last.is_none_or(|last| now + TICK_TOLERANCE >= last + interval);
        if !due {
            return;
        }
        self.playback.last = Some(now);
        if self.has_next_step() {
            self.step_by(true);
            self.playback.on &= self.has_next_step();
            self.feedback.revision += 1;
            return;
        }
        if self.view.in_flight.held().next().is_none() {
            self.playback.on = false;
            self.notify("no message is left to deliver", Severity::Plain);
            return;
        }
        self.step_once();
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
        self.feedback.message = None;
    }

    /// Starts a new set of change marks if the command causes steps. Resumes following if the
    /// cluster continues.
    pub(super) fn mark_step_start(&mut self, command: &ScriptCommand) {
        let steps = match command {
            ScriptCommand::Put { .. }
            | ScriptCommand::Get { .. }
            | ScriptCommand::Del { .. }
            | ScriptCommand::Cas { .. }
            | ScriptCommand::Txn { .. }
            | ScriptCommand::List { .. }
            | ScriptCommand::Batch { .. }
            | ScriptCommand::Burst { .. }
            | ScriptCommand::Step { .. }
            | ScriptCommand::Round
            | ScriptCommand::Deliver { .. }
            | ScriptCommand::Drop { .. }
            | ScriptCommand::Wake { .. }
            | ScriptCommand::Crash { .. }
            | ScriptCommand::Restart { .. } => true,
            ScriptCommand::Dup { first, .. } => matches!(first, DupTarget::Term(_)),
            _ => false,
        };
        if steps || *command == ScriptCommand::Run {
            self.timeline.stopped = None;
            self.selection.follow_again();
            self.navigate(Navigation::Continue);
        }
        if steps {
            self.timeline.last_step_start =
                self.view.conditions.paused.then(|| self.view.log.len());
        }
    }

    /// Whether the last step involved a replica.
    pub fn is_replica_changed(&self, replica: ReplicaId) -> bool {
        self.view.replica(replica).last.is_some_and(|last| self.is_changed(last))
    }

    /// Whether the last step changed something, given the entry of its last change. Nothing is
    /// marked while the cluster runs.
    pub fn is_changed(&self, since: EntryId) -> bool {
        self.stands_still() && self.timeline.last_step_start.is_some_and(|start| since >= start)
    }

    /// Whether messages move only by the user's steps.
    pub(crate) fn stands_still(&self) -> bool {
        self.view.conditions.paused || self.timeline.replay.is_some()
    }
}

/// How early a tick may arrive.
const TICK_TOLERANCE: Duration = Duration::from_millis(5);
