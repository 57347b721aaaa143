//! `deps` and `seq` cover the interfering instances that a replica knows.
//!
//! A replica certainly knows an instance once it has proposed it or replied to it. It may know more,
//! and may name more, so the rules are lower bounds. They leave out instances with a recovery, which
//! may become no-ops.

use std::collections::BTreeMap;

use crate::finding::Finding;
use crate::rules::ledger::{Instance, Ledger, Value};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Key, Payload};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, Message};

/// For each replica and key, the instances that the replica has shown to know.
#[derive(Debug, Default)]
pub(crate) struct Reports(BTreeMap<(ReplicaId, Key), Vec<Known>>);

/// An instance that a replica knows.
#[derive(Clone, Copy, Debug)]
struct Known {
    id: InstanceId,
    /// When a message showed that.
    since: u64,
    /// The lowest seq that the replica can have for it from then on.
    seq: u64,
}

/// The attributes that a replica gives an instance.
struct Claim<'a> {
    replica: ReplicaId,
    id: InstanceId,
    payload: &'a Payload,
    attributes: Attributes,
    /// The replica cannot have computed them before this time.
    not_before: u64,
}

impl Reports {
    /// Checks a message that the ledger does not have yet.
    pub(crate) fn check(&self, ledger: &Ledger, envelope: &Envelope) -> Option<Finding> {
        let replica = envelope.id.sender;
        let id = envelope.message.instance();
        let instance = ledger.get(id);
        let proposal = instance.and_then(|instance| instance.proposal.as_ref());
        let (payload, attributes, not_before) = match &envelope.message {
            Message::PreAccept(message) if proposal.is_none() => {
                let requested = ledger.first_request(replica, &message.payload);
                (&message.payload, message.attributes, requested.unwrap_or_default())
            }
            // Later, a replica may reply with the attributes of an Accept or a Commit.
            Message::PreAcceptReply(message) if instance.is_some_and(is_in_first_phase) => {
                (&proposal?.payload, message.attributes, *instance?.reached.get(&replica)?)
            }
            _ => return None,
        };
        let claim = Claim { replica, id, payload, attributes, not_before };
        payload.accesses().find_map(|(key, _)| {
            let mut recent = self.0.get(&(replica, key.clone()))?.iter().rev().take(RECENT);
            recent.find_map(|known| claim.check(ledger, key, *known))
        })
    }

    /// Records what a message that the ledger has shows of its sender.
    pub(crate) fn record(&mut self, ledger: &Ledger, envelope: &Envelope) {
        let id = envelope.message.instance();
        let Some(instance) = ledger.get(id) else { return };
        let value = match &envelope.message {
            // A reply may have a higher seq than the decision, which then replaces it.
            Message::PreAccept(_) | Message::PreAcceptReply(_) => instance.proposal.as_ref(),
            Message::Accept(_) | Message::AcceptReply(_) => instance.accepts.values().next(),
            Message::Commit(_) => instance.decision.as_ref(),
            _ => None,
        };
        let Some(Value { payload, attributes, .. }) = value else { return };
        for (key, _) in payload.accesses() {
            let all = self.0.entry((envelope.id.sender, key.clone())).or_default();
            let seq = attributes.seq;
            if !all.iter().rev().take(RECENT).any(|known| known.id == id && known.seq == seq) {
                all.push(Known { id, since: ledger.now, seq });
            }
        }
    }
}

impl Claim<'_> {
    /// Compares the attributes with an instance that the replica knows.
    fn check(&self, ledger: &Ledger, key: &Key, known: Known) -> Option<Finding> {
        let Self { replica, id, payload, attributes, not_before } = *self;
        let Known { id: other, since, seq } = known;
        // The leader knows its row best, so the others may leave that to it.
        let counts = other.replica != id.replica || replica == id.replica && other.slot < id.slot;
        let instance = ledger.get(other).filter(|own| counts && !own.has_recovery)?;
        let proposal = instance.proposal.as_ref()?;
        // A leader has proposed its earlier slots before, whenever their messages show.
        let is_own_proposal = other.replica == id.replica && seq == proposal.attributes.seq;
        if since >= not_before && !is_own_proposal
            || !payload.interferes_with(&proposal.payload)
            || proposal.attributes.deps.contains(id)
        {
            return None;
        }
        let gives = format!("{replica} gives {id} {attributes}, although it knows {other}");
        let finding = if !attributes.deps.contains(other) {
            Finding::breaking(
                "deps",
                &format!("{gives}, which interferes with it; both access {key}"),
            )
        } else if is_last_of_row(attributes, other) && attributes.seq <= seq {
            Finding::breaking("seq", &format!("{gives}, which has at least seq={seq}"))
        } else {
            return None;
        };
        Some(finding.by([replica]).involving([id, other]))
    }
}

fn is_in_first_phase(instance: &Instance) -> bool {
    instance.accepts.is_empty() && instance.decision.is_none() && !instance.has_recovery
}

/// The paper lets a replica look only at the last interfering instance of each row.
fn is_last_of_row(attributes: Attributes, other: InstanceId) -> bool {
    attributes.deps.last(other.replica) == Some(other.slot)
}

/// The number of instances of a key with which a message is compared. Earlier ones add only time.
const RECENT: usize = 32;
