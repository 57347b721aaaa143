//! Predicts the effect of the selected message or timer.

use crate::context::Context;
use crate::effect::UiEffect;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::session::ScriptRequest;

impl Context {
    /// Requests the prediction for the selected message or timer, unless it is known or pending.
    /// A lesson does not reveal its next step.
    pub fn request_preview(&mut self) {
        let is_predictable = !self.view.config.external;
        let Some(next) = self.selection.input.filter(|_| is_predictable) else { return };
        let receiver = match next {
            PendingInput::Deliver(id) => {
                self.view.in_flight.get(id).map(|flight| flight.envelope.to)
            }
            PendingInput::Wake(replica) => Some(replica),
        };
        let Some(replica) = receiver.filter(|_| !self.timeline.is_in_lesson()) else { return };
        let replica = self.view.replica(replica);
        // In a running cluster, a prediction is outdated immediately. The ticks discard it, which
        // leads to a new request.
        let steps = if self.view.conditions.paused { replica.steps } else { 0 };
        let subject = (next, steps);
        let known =
            self.requests.preview.answer.as_ref().is_some_and(|(answered, _)| *answered == subject);
        if known || self.requests.preview.pending.is_some() || !replica.up {
            return;
        }
        let command = ScriptCommand::Preview { next };
        if let Some(replay) = &mut self.timeline.replay {
            let output = replay.session.perform(&mut replay.cluster, &command);
            self.requests.preview.answer = Some((subject, output));
            return;
        }
        let id = self.requests.next;
        self.requests.next += 1;
        self.requests.preview.pending = Some((id, subject));
        let default_replica = self.selection.target;
        let request = ScriptRequest { id, default_replica, command };
        self.feedback.effects.push(UiEffect::Request(request));
    }
}
