//! Answers a question that reaches outside the latest epoch.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::epoch_end::{beyond, inside};
use crate::explain::membership;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Answers for an instance or an observer outside the latest epoch. Returns whether it is one.
pub(super) fn explain_outside(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> bool {
    let (evidence, view) = (builder.evidence, builder.evidence.0);
    let outsider = builder.requested_observer().filter(|at| !evidence.has(*at));
    let started = || view.epochs().filter(|it| it.number <= evidence.epoch());
    let held_before = |at: ReplicaId| {
        let replica = view.replica(at);
        replica.instance(id)?;
        started().find(|next| next.number == replica.membership.number() + 1)
    };
    let ended = outsider.and_then(held_before);
    let ended = ended.or_else(|| started().find(|next| next.earlier.contains(id)));
    let ended = ended.or_else(|| {
        let voided = started().rfind(|next| view.voided_at(next.number, id).is_some());
        voided.or_else(|| view.ids().find_map(held_before)).filter(|_| !evidence.is_known(id))
    });
    match (ended, outsider) {
        (Some(next), _) if id.replica.index() < next.previous_size && !next.cut().contains(id) => {
            beyond(builder, id, next);
        }
        (Some(next), _) => inside(builder, id, next),
        (None, Some(at)) => {
            let text = format!("{at} takes no part in epoch {}.", evidence.epoch());
            builder.add(text, ClauseLink::Replica(at));
            membership::explain(builder, at);
        }
        (None, None) => return false,
    }
    true
}
