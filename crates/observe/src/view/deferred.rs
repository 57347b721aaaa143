//! The commands that a replica holds back, as the monitor sees them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::command::RequestId;

/// For each held request, the [`Event::HeldBack`] of its group.
#[derive(Clone, Debug, Default)]
pub struct HeldBack(BTreeMap<RequestId, Arc<Event>>);

impl HeldBack {
    /// Processes a step of the replica.
    pub(crate) fn step(&mut self, step: &Step) {
        match &step.input {
            StepInput::Wipe(_) | StepInput::Crash | StepInput::Panic(_) | StepInput::Load(_) => {
                self.0.clear();
            }
            StepInput::Show(snapshot) => {
                self.0.clear();
                let replica = snapshot.host.replica().into_iter();
                replica.flat_map(Replica::held_back).for_each(|event| self.record(&event));
            }
            _ => {}
        }
        for effect in &step.effects {
            match effect {
                Effect::Event(event) => self.record(event),
                Effect::Reply(reply) => drop(self.0.remove(&reply.command.request)),
                Effect::Send(_) => {}
            }
        }
    }

    fn record(&mut self, event: &Event) {
        match event {
            Event::HeldBack { commands, .. } => {
                let event = Arc::new(event.clone());
                self.0.extend(commands.iter().map(|it| (it.request.clone(), event.clone())));
            }
            Event::Proposed { commands, .. } if !self.0.is_empty() => {
                commands.iter().for_each(|command| drop(self.0.remove(&command.request)));
            }
            Event::Lagging { .. }
            | Event::Change(
                ChangeEvent::Started(_) | ChangeEvent::Entered(_) | ChangeEvent::Removed(_),
            ) => self.0.clear(),
            _ => {}
        }
    }

    /// Returns the event that has held a request back, if it is still held.
    pub fn get(&self, request: &RequestId) -> Option<&Event> {
        self.0.get(request).map(|event| &**event)
    }

    /// Returns the number of held commands, and the event of one of them.
    pub fn summary(&self) -> Option<(usize, &Event)> {
        self.0.values().next().map(|event| (self.0.len(), &**event))
    }
}
