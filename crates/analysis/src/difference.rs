//! How the attributes at a replica differ from the leader's proposal. One such difference prevents the fast path.

use std::fmt;

use crate::explain::proposal;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::message::{Envelope, Message};

/// What attributes have beyond a proposal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Difference {
    /// Their `seq`, if it is another one.
    pub seq: Option<u64>,
    /// The dependencies that the proposal lacks.
    pub added: Dependencies,
}

impl Difference {
    /// Compares attributes with a proposal.
    pub fn between(proposal: &Attributes, own: &Attributes) -> Self {
        Self {
            seq: (own.seq != proposal.seq).then_some(own.seq),
            added: own.deps.iter().filter(|last| !proposal.deps.contains(*last)).collect(),
        }
    }

    /// Returns what a replica has changed in the step in which it pre-accepts. `None` for all other steps.
    pub fn of_step(entry: &Entry) -> Option<Self> {
        entry.events().find_map(|event| {
            let Event::Status(change) = event else { return None };
            let Cause::PreAccept { proposal, .. } = &change.cause else { return None };
            Some(Self::between(proposal, &change.after))
        })
    }

    /// Returns what a PreAcceptReply has changed. `None` for other messages, and if the proposal is unknown.
    pub fn of_reply(view: &View, envelope: &Envelope, sent_in: Option<EntryId>) -> Option<Self> {
        let Message::PreAcceptReply(reply) = &envelope.message else { return None };
        let sending = sent_in.and_then(|id| view.log.get(id));
        let sending = sending.filter(|entry| entry.step.input.instance() == Some(reply.instance));
        // A repeated reply changes nothing at its sender. Another epoch uses the names of instances again.
        let by_name = || {
            let proposed = proposal(view, reply.instance)?;
            let is_same_epoch = envelope.epoch == view.epoch_number();
            is_same_epoch.then(|| Self::between(proposed, &reply.attributes))
        };
        sending.and_then(|entry| Self::of_step(entry)).or_else(by_name)
    }

    /// Whether a message is a PreAcceptReply that is known to differ from the proposal.
    pub fn is_in_reply(view: &View, envelope: &Envelope, sent_in: Option<EntryId>) -> bool {
        Self::of_reply(view, envelope, sent_in).is_some_and(|difference| !difference.is_empty())
    }

    /// Says what a replica does to the proposal, such as `adds R1.0`.
    pub fn in_words(&self) -> String {
        let added: Vec<String> = self.added.iter().map(|id| id.to_string()).collect();
        match self.seq {
            Some(seq) if added.is_empty() => format!("seq is {seq}"),
            _ => format!("adds {}", added.join(" ")),
        }
    }

    /// Whether the attributes equal the proposal.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Writes the added dependencies, such as `+R1.0 +R4.2`, or else the other `seq`.
impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let added: Vec<String> = self.added.iter().map(|id| format!("+{id}")).collect();
        match self.seq {
            Some(seq) if added.is_empty() => write!(f, "seq {seq}"),
            _ => f.write_str(&added.join(" ")),
        }
    }
}
