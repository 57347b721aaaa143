//! The fields of a step.

use crate::events::cluster_event::{Effect, Step, StepInput};
use crate::network::fields::EventFields;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

impl<'a> EventFields<'a> {
    /// Returns the fields of a step. `payload` returns the payloads that its replica knows. The
    /// second result is false if a payload is missing: neither the step nor the replica contains
    /// it.
    pub(crate) fn of_step(
        step: &'a Step,
        payload: impl Fn(InstanceId) -> Option<&'a Payload>,
    ) -> (Self, bool) {
        let mut fields = Self::default();
        fields.replicas.push(step.replica);
        fields.events.push(step.input.name());
        fields.add_input(&step.input);
        for effect in &step.effects {
            match effect {
                Effect::Event(event) => {
                    fields.events.push(event.name());
                    fields.add_event(event);
                }
                Effect::Reply(reply) => {
                    fields.events.push("reply");
                    fields.add_reply(reply);
                }
                Effect::Send(_) => {}
            }
        }
        if !fields.payloads.is_empty() || !fields.commands.is_empty() {
            return (fields, true);
        }
        let known: Option<Vec<_>> = fields.instances.iter().map(|id| payload(*id)).collect();
        let complete = known.is_some();
        fields.payloads.extend(known.into_iter().flatten());
        (fields, complete)
    }

    pub(crate) fn add_input(&mut self, input: &'a StepInput) {
        match input {
            StepInput::Deliver(envelope)
            | StepInput::Drop(envelope)
            | StepInput::Duplicate(envelope, _) => self.add_message(envelope, envelope.id.sender),
            StepInput::Lose(envelope) => self.add_message(envelope, envelope.to),
            StepInput::Propose(commands) => self.commands.extend(commands),
            StepInput::Wake
            | StepInput::Crash
            | StepInput::Restart
            | StepInput::Reconnect(_)
            | StepInput::Wipe(_)
            | StepInput::Change(_)
            | StepInput::Unreachable(_)
            | StepInput::Panic(_)
            | StepInput::Show(_)
            | StepInput::Load(_) => {}
        }
    }
}
