//! Predicts the effect of the selected message or timer.

use crate::context::Context;
use crate::effect::UiEffect;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::session::ScriptRequest;

/// The prediction for the selected message or timer.
#[derive(Clone, Debug, Default)]
pub struct Preview {
    /// The pending request: its number and subject.
    pending: Option<(u64, PreviewSubject)>,
    /// The last prediction.
    answer: Option<(PreviewSubject, ScriptResult)>,
    /// The numbers of requests from before the view switched to another cluster. Their results are
    /// ignored.
    stale: Vec<u64>,
}

/// The message or timer, and the step count of its replica. After another step, the prediction may
/// differ.
type PreviewSubject = (PendingInput, u64);

impl Preview {
    /// Returns the prediction for a message or timer, if it is known. The first line describes the
    /// input.
    pub fn of(&self, next: PendingInput) -> Option<&[String]> {
        match &self.answer {
            Some(((answered, _), Ok(lines))) if *answered == next => Some(lines),
            _ => None,
        }
    }

    /// Takes the result of a request. Returns false if the request belongs to another part of the
    /// screen.
    pub fn take(&mut self, request: u64, output: &ScriptResult) -> bool {
        if let Some(index) = self.stale.iter().position(|stale| *stale == request) {
            self.stale.swap_remove(index);
            return true;
        }
        match self.pending.take_if(|(pending, _)| *pending == request) {
            Some((_, subject)) => {
                self.answer = Some((subject, output.clone()));
                true
            }
            None => false,
        }
    }

    /// Discards the prediction, because the cluster may have changed.
    pub fn forget(&mut self) {
        self.answer = None;
    }

    /// Discards the prediction and ignores the pending request, after the view has switched to
    /// another cluster.
    pub fn forget_all(&mut self) {
        self.answer = None;
        self.stale.extend(self.pending.take().map(|(request, _)| request));
    }
}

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
