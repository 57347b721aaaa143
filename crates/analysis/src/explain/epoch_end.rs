//! Explains what the end of an epoch means for an instance: inside the cut it executes, and beyond it
//! it is a no-op, whose name the next epoch may use again.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::Evidence;
use crate::explain::phrase::{have, names};
use epaxos_observe::events::log::Entry;
use epaxos_protocol::event::{Cause, Event, HeldFor};
use epaxos_protocol::terms::epoch::Epoch;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

pub(super) fn inside(builder: &mut AnswerBuilder<'_>, id: InstanceId, next: &Epoch) {
    let (view, number) = (builder.evidence.0, next.number);
    let text = format!(
        "{id} was executed before epoch {number}. That epoch began with the resulting store and an \
         empty log, so the history of {id} is no longer available."
    );
    builder.add(text, None);
    let lacks = |at: &ReplicaId| {
        let replica = view.replica(*at);
        replica.membership.is_member()
            && replica.membership.number() < number
            && !replica.has_executed(id)
    };
    let late: Vec<_> = view.ids().filter(lacks).collect();
    if let Some(first) = late.first() {
        builder.add(format!("{} not executed it.", have(&late)), ClauseLink::Replica(*first));
    }
}

/// Explains an instance of the latest epoch if it lies beyond the decided cut. Returns whether it does.
pub(super) fn explain_void(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> bool {
    let next = builder.evidence.0.next_epoch().filter(|next| !next.cut().contains(id));
    next.inspect(|next| beyond(builder, id, next)).is_some()
}

pub(super) fn beyond(builder: &mut AnswerBuilder<'_>, id: InstanceId, next: &Epoch) {
    let (evidence, view) = (builder.evidence, builder.evidence.0);
    let text = format!(
        "{id} lies beyond the cut {} that ends epoch {}. A majority has sealed without a vote in this \
         slot, so no command can be committed in it.",
        next.cut(),
        next.number - 1
    );
    builder.add(text, None);
    if let Some(entry) = view.voided_at(next.number, id).and_then(|entry| view.log.get(entry)) {
        let at = entry.step.replica;
        let text = format!("{at} recorded a no-op at #{}, which needs no votes.", entry.id);
        builder.add(text, ClauseLink::Entry(entry.id));
        explain_replacement(builder, id, entry);
    }
    let is_open = |at: &ReplicaId| {
        view.replica(*at).instance(id).is_some_and(|known| !known.phase.is_committed())
    };
    let open: Vec<_> = view.replicas_in(next.number - 1).filter(is_open).collect();
    if let Some(first) = open.first() {
        builder.add(format!("{} not learned the cut.", have(&open)), ClauseLink::Replica(*first));
    }
    if next.number <= evidence.epoch() && evidence.is_known(id) {
        let text = format!("In epoch {}, another instance has this name.", evidence.epoch());
        builder.add(text, ClauseLink::Instance(id, None));
    }
}

/// Explains what the leader did with the commands of an instance that `entry` has made a no-op.
fn explain_replacement(builder: &mut AnswerBuilder<'_>, id: InstanceId, entry: &Entry) {
    let is_void =
        |event: &Event| matches!(event, Event::Status(it) if it.cause == Cause::BeyondCut);
    let after = entry.events().skip_while(|it| !is_void(it) || it.instance() != Some(id)).skip(1);
    let request = after.take_while(|it| !is_void(it)).find_map(|event| match event {
        Event::HeldBack { commands, cause: HeldFor::Change, .. } => {
            Some(&commands.first()?.request)
        }
        _ => None,
    });
    let (evidence, leader) = (builder.evidence, entry.step.replica);
    let Some(request) = request.filter(|_| leader == id.replica) else { return };
    let own = evidence.since(entry.id).filter(|it| it.step.replica == leader);
    let mut events = own.flat_map(|it| it.events().map(|event| (it.id, event)));
    let again = events.find_map(|(entry, event)| match event {
        Event::Proposed { instance, commands, .. } => {
            commands.iter().any(|it| it.request == *request).then_some((entry, instance))
        }
        _ => None,
    });
    if let Some((entry, again)) = again {
        let text = format!("{leader} proposed its commands again in the next epoch, as {again}.");
        builder.add(text, ClauseLink::Entry(entry));
    } else if evidence.replica(leader).held_back.get(request).is_some() {
        builder.add(format!("{leader} defers its commands."), ClauseLink::Replica(leader));
    }
}

/// Names the sealed replicas that do not vote for an undecided instance.
pub(super) fn explain_limits(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let evidence: Evidence<'_> = builder.evidence;
    let refuses = |at: &ReplicaId| evidence.replica(*at).limit().is_some_and(|it| !it.contains(id));
    let sealed: Vec<_> = evidence.replicas().filter(refuses).collect();
    if let Some(first) = sealed.first() {
        let text = format!(
            "{id} lies beyond the limit of {}: a sealed replica votes there only after it has learned \
             a cut that contains the slot.",
            names(&sealed)
        );
        builder.add(text, ClauseLink::Replica(*first));
    }
}
