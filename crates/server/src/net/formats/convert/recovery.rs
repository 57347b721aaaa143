//! Conversion of the messages of recovery.

use prost::Message as _;

use crate::net::formats::convert::MessageCodec;
use crate::net::formats::invalid_message::{InvalidMessage, present};
use crate::net::formats::limits::{CONFLICTS_MAX, MESSAGE_MAX};
use crate::net::wire;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::{Phase, Proposal};
use epaxos_protocol::terms::message::{
    Conflict, Nack, Recover, RecoverReply, Validate, ValidateReply, Waiting,
};

/// The payload of a reply to Recover that has the commands of the leader's proposal.
const SAME_AS_INITIAL: wire::Payload =
    wire::Payload { kind: Some(wire::payload::Kind::Earlier(0)) };

/// The most bytes that an envelope adds to its message.
const ENVELOPE_BYTES: usize = 64;

/// Returns the conflicts that a reply must name. A replica may retain any number of committed ones, but one of them
/// decides the validation (rule V2). The memory of a replica limits the undecided ones.
fn decisive(conflicts: &[Conflict], most: usize) -> &[Conflict] {
    match conflicts.iter().find(|it| it.committed) {
        Some(committed) if conflicts.len() > most => std::slice::from_ref(committed),
        _ => conflicts,
    }
}

/// The most conflicts that a reply names if one of them decides. This keeps it below the size limit.
const ALL_CONFLICTS_MAX: usize = 100_000;

impl MessageCodec {
    pub(super) fn recover(self, message: wire::Recover) -> Result<Recover, InvalidMessage> {
        let instance = self.instance(message.instance)?;
        Ok(Recover { instance, ballot: self.ballot(message.ballot, instance)? })
    }

    /// Decodes a reply to Recover. Rejects impossible votes, because the recovering replica relies
    /// on them.
    pub(super) fn recover_reply(
        self,
        message: wire::RecoverReply,
    ) -> Result<RecoverReply, InvalidMessage> {
        let instance = self.instance(message.instance)?;
        let ballot = self.ballot(message.ballot, instance)?;
        let phase = phase(message.phase)?;
        let vote = self.ballot(message.accepted_ballot, instance)?;
        let possible = if phase == Phase::Accepted { vote <= ballot } else { vote.is_initial() };
        if !possible {
            return Err(InvalidMessage::Vote { instance, vote, phase, ballot });
        }
        if phase != Phase::Initial {
            present(message.payload.as_ref(), "payload")?;
        }
        if phase == Phase::PreAccepted {
            present(message.initial.as_ref(), "proposal")?;
        }
        let initial =
            message.initial.map(|initial| self.proposal(Some(initial), instance)).transpose()?;
        let payload = match (message.payload, &initial) {
            (Some(SAME_AS_INITIAL), Some(initial)) => Some(initial.payload.clone()),
            (payload, _) => payload.map(|payload| self.payload(Some(payload))).transpose()?,
        };
        Ok(RecoverReply {
            instance,
            ballot,
            phase,
            accepted_ballot: vote,
            payload,
            attributes: self.attributes(message.attributes, instance)?,
            initial,
        })
    }

    pub(super) fn validate(self, message: wire::Validate) -> Result<Validate, InvalidMessage> {
        let instance = self.instance(message.instance)?;
        Ok(Validate {
            instance,
            ballot: self.ballot(message.ballot, instance)?,
            proposal: self.proposal(message.proposal, instance)?,
        })
    }

    pub(super) fn validate_reply(
        self,
        message: wire::ValidateReply,
    ) -> Result<ValidateReply, InvalidMessage> {
        if message.conflicts.len() > CONFLICTS_MAX {
            return Err(InvalidMessage::Conflicts(message.conflicts.len()));
        }
        let conflict = |conflict: wire::Conflict| {
            let instance = self.instance(conflict.instance)?;
            Ok(Conflict { instance, committed: conflict.committed })
        };
        let about = self.instance(message.instance)?;
        Ok(ValidateReply {
            instance: about,
            ballot: self.ballot(message.ballot, about)?,
            conflicts: message
                .conflicts
                .into_iter()
                .map(conflict)
                .collect::<Result<_, InvalidMessage>>()?,
        })
    }

    pub(super) fn waiting(self, message: wire::Waiting) -> Result<Waiting, InvalidMessage> {
        let holders =
            usize::try_from(message.holders).ok().filter(|count| *count <= self.size_max());
        Ok(Waiting {
            instance: self.instance(message.instance)?,
            holders: holders.ok_or(InvalidMessage::Holders(message.holders))?,
        })
    }

    pub(super) fn nack(self, message: wire::Nack) -> Result<Nack, InvalidMessage> {
        let instance = self.instance(message.instance)?;
        Ok(Nack { instance, ballot: self.ballot(message.ballot, instance)? })
    }

    fn proposal(
        self,
        proposal: Option<wire::Proposal>,
        of: InstanceId,
    ) -> Result<Proposal, InvalidMessage> {
        let proposal = present(proposal, "proposal")?;
        Ok(Proposal {
            payload: self.payload(proposal.payload)?,
            attributes: self.attributes(proposal.attributes, of)?,
        })
    }

    pub(super) fn write_recover_reply(self, message: &RecoverReply) -> wire::RecoverReply {
        let mut reply = wire::RecoverReply {
            instance: Some(message.instance.into()),
            ballot: Some(message.ballot.into()),
            phase: wire::Phase::from(message.phase).into(),
            accepted_ballot: Some(message.accepted_ballot.into()),
            payload: message.payload.as_ref().map(Into::into),
            attributes: Some(self.write_attributes(&message.attributes)),
            initial: message.initial.as_ref().map(|initial| self.write_proposal(initial)),
        };
        // Other implementations need not know the reference, so it stands only in a reply that would be too large.
        let is_repeated =
            message.payload.as_ref() == message.initial.as_ref().map(|it| &it.payload);
        if is_repeated && reply.encoded_len() > MESSAGE_MAX - ENVELOPE_BYTES {
            reply.payload = Some(SAME_AS_INITIAL);
        }
        reply
    }

    pub(super) fn write_proposal(self, proposal: &Proposal) -> wire::Proposal {
        wire::Proposal {
            payload: Some((&proposal.payload).into()),
            attributes: Some(self.write_attributes(&proposal.attributes)),
        }
    }
}

fn phase(phase: i32) -> Result<Phase, InvalidMessage> {
    match wire::Phase::try_from(phase) {
        Ok(wire::Phase::Initial) => Ok(Phase::Initial),
        Ok(wire::Phase::PreAccepted) => Ok(Phase::PreAccepted),
        Ok(wire::Phase::Accepted) => Ok(Phase::Accepted),
        Ok(wire::Phase::Unspecified) | Err(_) => Err(InvalidMessage::Phase(phase)),
    }
}

impl From<Phase> for wire::Phase {
    fn from(phase: Phase) -> Self {
        match phase {
            Phase::Initial => Self::Initial,
            Phase::PreAccepted => Self::PreAccepted,
            Phase::Accepted => Self::Accepted,
            Phase::Committed | Phase::Executed => {
                unreachable!("the reply for a decided instance is a Commit")
            }
        }
    }
}

impl From<&ValidateReply> for wire::ValidateReply {
    fn from(message: &ValidateReply) -> Self {
        let conflict = |conflict: &Conflict| wire::Conflict {
            instance: Some(conflict.instance.into()),
            committed: conflict.committed,
        };
        Self {
            instance: Some(message.instance.into()),
            ballot: Some(message.ballot.into()),
            conflicts: decisive(&message.conflicts, ALL_CONFLICTS_MAX)
                .iter()
                .map(conflict)
                .collect(),
        }
    }
}

impl From<&Waiting> for wire::Waiting {
    fn from(message: &Waiting) -> Self {
        let holders = u32::try_from(message.holders).expect("the number of replicas is small");
        Self { instance: Some(message.instance.into()), holders }
    }
}
