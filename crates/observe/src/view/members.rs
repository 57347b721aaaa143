//! The members of a cluster as the monitor sees them.

use std::sync::Arc;

use crate::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, Membership};

/// The incarnation of a replica that others have named, and that has taken no step.
pub const ABSENT: Incarnation = Incarnation(u128::MAX);

/// Returns the size of the smallest cluster with all replicas and rows that a step names.
pub(crate) fn width(step: &Step) -> usize {
    let of_epoch = |epoch: &Arc<Epoch>| epoch.members.len().max(epoch.previous_size);
    let input = match &step.input {
        StepInput::Show(snapshot) => snapshot.host.durable().instances.rows(),
        StepInput::Load(stored) => stored.durable.instances.rows(),
        StepInput::Change(request) => request.members.len(),
        input => input.message().map_or(0, |it| it.id.sender.max(it.to).index() + 1),
    };
    let effects = step.effects.iter().map(|effect| match (effect, effect.event()) {
        (Effect::Send(envelope), _) => envelope.to.index() + 1,
        (_, Some(Event::Change(event))) => event.epoch().map_or(0, of_epoch),
        _ => 0,
    });
    let row = step.input.instance().map_or(step.replica, |id| id.replica.max(step.replica));
    effects.fold(input.max(row.index() + 1), usize::max) | 1
}

/// Returns the membership of a replica after an input that replaces its whole state.
pub fn replaced_membership(input: &StepInput) -> Option<Arc<Membership>> {
    let stored = match input {
        StepInput::Wipe(incarnation) => return Some(Arc::new(Membership::joining(*incarnation))),
        StepInput::Load(stored) => &stored.durable.membership,
        StepInput::Show(shown) => {
            shown.excerpt.as_ref().map_or(&shown.host.durable().membership, |it| &it.membership)
        }
        _ => return None,
    };
    Some(stored.clone().unwrap_or_else(|| Arc::new(Membership::FOUNDER)))
}
