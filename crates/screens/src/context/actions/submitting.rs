//! Executes a script command on the displayed cluster, whichever that is.

use crate::context::Context;
use crate::context::Severity;
use crate::context::observed::Origin;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::script::command::MessageSelector;
use epaxos_core::script::command::ScriptCommand;
use epaxos_protocol::time::Time;

impl Context {
    /// Executes a script command on the displayed cluster: sends it to the live one, or executes it on
    /// a branch. Panes need not know which one is displayed.
    pub(crate) fn submit(&mut self, command: ScriptCommand) {
        if !self.has_consent_to(&command) {
            return;
        }
        self.feedback.submitted.push(command.clone());
        self.derived.watching.mark_seen();
        // The changes arrive between commands too, so the monitor derives them from its own view. Without a screen, the live
        // cluster prints them.
        if let ScriptCommand::Watch(request) = &command
            && (self.front_end().has_screen() || !self.showing().is_live())
        {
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
            ScriptCommand::Unbreak(_) => drop(self.jobs.take_until()),
            _ => {}
        }
        self.request(Origin::Live, self.order_of(command));
    }

    /// Delivers a message, or fires a timer.
    pub(crate) fn trigger(&mut self, input: PendingInput) {
        self.submit(match input {
            PendingInput::Deliver(id) => ScriptCommand::Deliver(MessageSelector::Id(id)),
            PendingInput::Wake(replica) => ScriptCommand::Wake { replica },
        });
    }
}
