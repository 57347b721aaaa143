//! The demo: a slow load, and now and then a conflict, a crash and a recovery, each with a sentence. It
//! sends the commands that a person could type, and ends with the first key that is no control of the player.

use std::time::Duration;

use crate::context::demo::{Cue, Demo};
use crate::context::observed::Observed;
use crate::context::{Context, Severity};
use epaxos_core::observe::slow_motion::SlowMotion;
use epaxos_core::script::command::{NetworkChange, ScriptCommand};

impl Context {
    /// Starts the demo with the next tick.
    pub(crate) fn start_demo(&mut self) {
        self.demo = Some(Demo::default());
    }

    /// Lets the cluster wait while the user looks back.
    pub(crate) fn pause_demo(&mut self) {
        if !self.stands_still() {
            self.play_commands(vec![ScriptCommand::Pause]);
        }
    }

    /// Ends the demo, and returns whether it ran. It leaves a healthy and idle cluster, unless the user has
    /// paused it to have a closer look.
    pub(crate) fn end_demo(&mut self) -> bool {
        let Some(demo) = self.demo.take() else { return false };
        let mut commands = vec![ScriptCommand::Load(None)];
        let is_paused = self.stands_still();
        // A simulated message would take no time at all.
        if !is_paused && !self.front_end().is_in_browser() {
            commands.push(NetworkChange::Slow(SlowMotion::default()).into());
        }
        if !is_paused {
            commands.extend(demo.repair(self.view()));
        }
        self.play_commands(commands);
        let cluster = if is_paused { "the paused cluster" } else { "the cluster" };
        self.notify(format!("the demo has ended; {cluster} is yours"), Severity::Plain);
        true
    }

    /// Begins the next scene if the present one is over.
    pub(super) fn advance_demo(&mut self, now: Duration) {
        let stands_still = self.stands_still();
        let Some(demo) = &mut self.demo else { return };
        demo.pass_time(now, (!stands_still).then_some(self.timeline.view().conditions.slow));
        if stands_still {
            return;
        }
        let mut cue = demo.next_scene(self.timeline.view(), self.settings.presenting);
        if cue.is_none() && self.timeline.is_idle() {
            cue = demo.hurry_recovery(self.timeline.view());
        }
        let Some(Cue { commands, subject }) = cue else { return };
        self.play_commands(commands);
        self.selection.instance = subject.or(self.selection.instance);
        self.feedback.revision += 1;
    }

    fn play_commands(&mut self, commands: Vec<ScriptCommand>) {
        self.feedback.answers.begin();
        for command in commands {
            self.submit(command);
        }
        if let Some(Observed { requests, .. }) = &mut self.timeline.live {
            requests.demo_end = requests.next;
        }
    }
}
