//! The selected message or timer: predicts its effect, and triggers it.

use crate::model::context::{Context, Navigation, Severity};
use crate::model::requests::send::send;
use crate::model::requests::submit::submit;
use crate::model::timeline::branch_execution::serve_branch;
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_core::script::service::Order;
use epaxos_core::script::stepping::steppable;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::conditions::{Delivery, HeldBy};
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::MessageId;

impl Context {
    /// Returns the previewed message or timer, if the user has chosen it.
    pub(crate) fn chosen_input(&self) -> Option<PendingInput> {
        let is_chosen = self.selection.focused.previews && self.selection.is_input_chosen;
        self.selection.input.filter(|_| is_chosen && !self.is_read_only())
    }

    /// Whether buttons take the place of the list of held messages, whose cursor is then out of sight.
    pub(crate) fn has_move_buttons(&self) -> bool {
        self.front_end().is_in_browser() && self.course.challenge().is_some()
    }

    /// Returns the effect of Enter in a sentence. In a pane, Enter triggers the selection. At the prompt it
    /// does so only for a [chosen](Self::chosen_input) one, and otherwise takes the next step.
    pub(crate) fn preview(&self, is_at_prompt: bool) -> Option<String> {
        // The selected message is not the next move of a solution, and after the end none is.
        let challenge = self.challenge_in_force();
        if challenge.is_some_and(|active| active.shows_solution() || active.possible().is_empty()) {
            return None;
        }
        if self.has_move_buttons() && self.chosen_input().is_none() {
            return None;
        }
        // Until the first step, a pause keeps the story in its place.
        let previews = self.selection.focused.previews || is_at_prompt && self.is_stepping();
        let next = self.selection.input.filter(|_| previews)?;
        if is_at_prompt && self.chosen_input().is_none() {
            let steps = self.stands_still() && self.player().can_step() && !self.has_next_step();
            if !steps || self.player().next_input() != Some(next) {
                return None;
            }
            // Only a delivery by name bypasses the faults of the link.
            if let Some(envelope) = steppable(self.view()).next().map(|flight| &flight.envelope)
                && self.view().conditions.delivery_of(envelope) == Delivery::Lost
            {
                return Some(format!(
                    "{} is next, and the link {} loses it",
                    envelope.id,
                    LinkId::of(envelope)
                ));
            }
        }
        if let PendingInput::Deliver(id) = next
            && let Some(receiver) = self.view().in_flight.get(id).map(|flight| flight.envelope.to)
            && self.view().replicas.get(receiver.index()).is_some_and(|replica| !replica.up)
        {
            return Some(format!("{id} is next, and {receiver} is down, so the message is lost"));
        }
        let effect = self.requests().preview.of(next)?.first()?;
        Some(match next {
            PendingInput::Deliver(id) => format!("if {id} is delivered: {effect}"),
            PendingInput::Wake(replica) => format!("if {replica}'s timer fires: {effect}"),
        })
    }
}

/// Selects a message in the list of held ones. Pauses the own cluster if the message would move on.
pub(crate) fn pick_message(cx: &mut Context, id: MessageId) {
    let Some(held) = cx.view().in_flight.get(id).and_then(|flight| flight.held) else {
        let advice = "pause, or type slow, to catch a message";
        return cx.notify(format!("{id} is no longer in flight; {advice}"), Severity::Plain);
    };
    cx.feedback.clear_message();
    if held != HeldBy::Rule && !cx.stands_still() && !cx.is_elsewhere() {
        submit(cx, ScriptCommand::Pause);
    }
    cx.derived.subject.set_held(false);
    cx.navigate(Navigation::Deliverable(id));
}

/// Requests the prediction for the selected message or timer, unless it is known or pending.
/// A lesson does not reveal its next step.
pub(crate) fn request_preview(cx: &mut Context) {
    // In a running cluster, the first message changes all the time, and each prediction copies a replica.
    let is_shown =
        cx.selection.focused.previews || cx.selection.event.is_some() || cx.stands_still();
    if cx.view().config.external || !is_shown {
        return;
    }
    let Some(next) = cx.selection.input else { return };
    let receiver = match next {
        PendingInput::Deliver(id) => cx.view().in_flight.get(id).map(|flight| flight.envelope.to),
        PendingInput::Wake(replica) => Some(replica),
    };
    let Some(replica) = receiver.filter(|_| !cx.is_in_lesson()) else { return };
    let replica = cx.view().replica(replica);
    // In a running cluster, a prediction is outdated immediately. The ticks discard it, which
    // leads to a new request.
    let steps = if cx.view().conditions.paused { replica.steps } else { 0 };
    let subject = (next, steps);
    let preview = &cx.requests().preview;
    let known = preview.answer.as_ref().is_some_and(|(answered, _)| *answered == subject);
    if known || preview.pending.is_some() || !replica.up {
        return;
    }
    let requests = &mut cx.timeline.shown_mut().requests;
    let id = requests.number();
    requests.preview.pending = Some((id, subject));
    let command = ScriptCommand::Inspect(Inspection::Preview(next));
    send(cx, cx.timeline.addressee(), id, Order::Command(command));
    serve_branch(cx);
}
