//! Sends commands to the displayed cluster, live or simulated.

use crate::context::observed::{Observed, Origin};
use crate::context::{Context, Severity};
use crate::effect::UiEffect;
use crate::shell::front_end::FrontEnd;
use crate::shell::help;
use crate::shell::row::{Row, When};
use epaxos_core::script::command::{Inspection, ScriptCommand, StepCount};
use epaxos_core::script::service::{Order, ScriptRequest};
use epaxos_protocol::time::Time;

impl Context {
    /// Executes a script command on the displayed cluster: sends it to the live one, or executes it on
    /// a branch. Panes need not know which one is displayed.
    pub fn submit(&mut self, command: ScriptCommand) {
        if !self.has_consent_to(&command) {
            return;
        }
        self.feedback.submitted.push(command.clone());
        // The help includes the commands of the screen, which the cluster does not know.
        if let ScriptCommand::Inspect(Inspection::Help(command)) = &command {
            let result = self.help(command.as_deref().unwrap_or_default());
            return self.notify_error(result);
        }
        self.derived.watching.mark_seen();
        // The changes arrive between commands too, so the monitor derives them from its own view.
        if let ScriptCommand::Watch(request) = &command {
            let output = self.derived.watching.perform(
                request.clone(),
                self.timeline.view(),
                self.selection.target,
            );
            return self.show_result(command.to_string(), output);
        }
        self.mark_step_start(&command);
        self.derived.subject.awaits_proposal |= command.proposes();
        let ends_live_load = matches!(command, ScriptCommand::Load(None))
            && self.view().load.is_none()
            && self.timeline.live_or_shown().view.load.is_some();
        if ends_live_load {
            self.notify("the load of the live cluster is off", Severity::Plain);
        } else if !self.showing().is_live() {
            let result = self.execute_on_branch(&command);
            return self.notify_error(result);
        }
        if let ScriptCommand::Clock { replica, time } = command {
            self.derived.timers.set_forward(replica, Time::default() + time);
        }
        match command {
            ScriptCommand::Run => self.end_until(),
            // The command itself removes the breakpoint of `until`.
            ScriptCommand::Unbreak(_) => self.jobs.until = None,
            _ => {}
        }
        self.request(Origin::Live, self.order_of(command));
    }

    /// Returns what a command means in a monitor, where `step` is that of the player.
    pub(super) fn order_of(&self, command: ScriptCommand) -> Order {
        // A film is a script, whose pictures must not depend on a timer.
        let controls_time = self.waits().is_own && self.front_end() != FrontEnd::Film;
        match command {
            ScriptCommand::Step(StepCount::Some(count @ 1..)) => {
                Order::Step { count, controls_time }
            }
            command => Order::Command(command),
        }
    }

    /// Sends a command to the live cluster, as a script would, also while a replay is shown. Returns the number of the
    /// request.
    pub(crate) fn request_live(&mut self, command: ScriptCommand) -> Option<u64> {
        self.request(Origin::Live, Order::Command(command))
    }

    /// Sends a request that awaits an output. Returns its number, unless the cluster does not exist.
    pub(super) fn request(&mut self, to: Origin, order: Order) -> Option<u64> {
        let Observed { requests, view, .. } = self.timeline.observed_mut(to)?;
        let target = self.selection.target;
        let id = match &order {
            Order::Command(command) => requests.add(command.clone(), target, view),
            Order::Step { count, .. } => {
                requests.add(ScriptCommand::Step(StepCount::Some(*count)), target, view)
            }
            Order::Cancel => {
                requests.note_cancel();
                requests.number()
            }
        };
        self.send(to, id, order);
        Some(id)
    }

    /// Passes a request to its cluster. A branch serves it at once.
    pub(super) fn send(&mut self, to: Origin, id: u64, order: Order) {
        let request = ScriptRequest { id, default_replica: self.selection.target, order };
        match &mut self.timeline.replay {
            Some(replay) if to != Origin::Live => {
                replay.service.receive(request);
                self.serve_branch();
            }
            _ => self.feedback.effects.push(UiEffect::Request(request)),
        }
    }

    /// Shows the main commands, or explains a command, a topic or a term.
    pub(crate) fn help(&mut self, name: &str) -> Result<(), String> {
        let front = self.front_end();
        // A later state may allow the other examples.
        let applies = |row: &Row| {
            self.is_available(row) || !self.is_read_only() && row.when != When::Resettable
        };
        let lines = match name {
            "" if self.challenge_in_force().is_some() => {
                help::overview(help::IN_CHALLENGE, front, applies)
            }
            "" => help::overview(help::ESSENTIALS, front, applies),
            name => help::about(name, front, &self.settings.keys)?,
        };
        self.feedback.message = None;
        self.show_result(format!("help {name}").trim_end().to_owned(), Ok(lines));
        Ok(())
    }
}
