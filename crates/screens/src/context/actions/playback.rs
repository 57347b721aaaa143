//! Automatic playback, and the marks at what the last step changed.

use std::time::Duration;

use crate::context::{Context, Navigation, Severity};
use crate::rates::{DEFAULT_RATE, PRESENTATION_RATE, RATES, rates};
use epaxos_core::observe::log::EntryId;
use epaxos_core::observe::slow_motion::SlowMotion;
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
            self.report_rate();
            if !self.view.conditions.paused && !self.has_next_step() {
                self.submit(ScriptCommand::Pause);
            }
        } else {
            self.notify("stopped playing", Severity::Plain);
        }
    }

    /// Whether the header shows a speed: that of the live cluster, or the rate of the playback.
    pub(crate) fn shows_speed(&self) -> bool {
        self.playback.on || self.is_speed_of_cluster()
    }

    /// Whether the speed on the screen is that of the live cluster. In the past and in a branch, messages
    /// take no time.
    pub(crate) fn is_speed_of_cluster(&self) -> bool {
        let conditions = &self.view.conditions;
        let is_live = self.timeline.replay.is_none() && !self.playback.on;
        is_live && !(conditions.paused && conditions.slow.is_off())
    }

    /// Returns the next faster or slower motion of the live cluster, if there is one.
    pub(super) fn next_slow_motion(&self, faster: bool) -> Option<SlowMotion> {
        let now = self.view.conditions.slow.hop().unwrap_or_default();
        // In a browser, a message at full speed would take no time at all.
        let hops = &HOPS[usize::from(self.settings.is_in_browser)..];
        let mut hops = hops.iter().map(|millis| Duration::from_millis(*millis));
        let next = if faster { hops.rfind(|hop| *hop < now) } else { hops.find(|hop| *hop > now) };
        next.filter(|_| !self.is_read_only()).map(SlowMotion::new)
    }

    /// Changes the speed that the header shows. Without one, it changes the rate of the next playback.
    pub(super) fn change_speed(&mut self, faster: bool) {
        if !self.is_speed_of_cluster() {
            self.change_rate(faster);
            self.report_rate();
        } else if let Some(slow) = self.next_slow_motion(faster) {
            self.feedback.message = None;
            self.submit(ScriptCommand::Slow { duration: Some(slow) });
        }
    }

    /// Selects the next higher or lower rate.
    fn change_rate(&mut self, faster: bool) {
        let rate = self.playback.rate;
        self.playback.rate =
            if faster { (rate + 1).min(RATES.len() - 1) } else { rate.saturating_sub(1) };
    }

    /// Sets the rate, in steps per second or as `faster` or `slower`.
    pub(super) fn set_rate(&mut self, steps: &str) -> Result<(), String> {
        if let "faster" | "slower" = steps {
            self.change_rate(steps == "faster");
            return Ok(());
        }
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
        // Answers and errors stay. A remark may be the sentence of a step, which the narration has too.
        self.feedback.message.take_if(|(_, severity)| *severity == Severity::Plain);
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

/// The times of a message through which the keys for the speed go, in milliseconds. 0 is full speed.
const HOPS: [u64; 7] = [0, 100, 200, 400, 800, 1_600, 3_200];

/// How early a tick may arrive.
const TICK_TOLERANCE: Duration = Duration::from_millis(5);
