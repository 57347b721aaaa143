//! The predicted effect of the selected message or timer.

pub(crate) mod actions;

use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::request::ScriptResult;

/// The prediction for the selected message or timer.
#[derive(Clone, Debug, Default)]
pub struct Preview {
    /// The pending request: its number and subject.
    pending: Option<(u64, PreviewSubject)>,
    /// The last prediction.
    answer: Option<(PreviewSubject, ScriptResult)>,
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
    pub(crate) fn take(&mut self, request: u64, output: &ScriptResult) -> bool {
        match self.pending.take_if(|(pending, _)| *pending == request) {
            Some((_, subject)) => {
                self.answer = Some((subject, output.clone()));
                true
            }
            None => false,
        }
    }

    /// Discards the prediction, because the cluster may have changed.
    pub(crate) fn forget(&mut self) {
        self.answer = None;
    }
}
