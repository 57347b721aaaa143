//! The messages that [change the members](crate::membership).

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::attributes::Dependencies;
use crate::terms::epoch::{Epoch, Member, member_list};
use crate::terms::id::Ballot;
use crate::terms::message::kind::MessageKind;
use crate::terms::quorum::ReplicaSet;

/// A message about the epoch in its envelope.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ChangeMessage {
    /// A request to join a ballot of the change, and to vote in no new slot.
    Seal {
        /// The ballot. The sender owns it.
        ballot: Ballot,
        /// The members that the operator has asked for.
        wanted: Vec<Member>,
    },
    /// A promise. The sender votes in no lower ballot of the change, and in no slot beyond its limit.
    SealReply {
        /// The ballot joined.
        ballot: Ballot,
        /// The limit. It covers every slot in which the sender has voted.
        limit: Dependencies,
        /// The last vote of the sender in the change.
        vote: Option<(Ballot, Arc<Epoch>)>,
    },
    /// A request to vote for the next epoch.
    Close {
        /// The ballot. The sender owns it.
        ballot: Ballot,
        /// The members and the cut.
        next: Arc<Epoch>,
    },
    /// A vote.
    CloseReply {
        /// Its ballot.
        ballot: Ballot,
    },
    /// The decision. It is final.
    Closed {
        /// The members and the cut.
        next: Arc<Epoch>,
    },
    /// A report that the sender has stored the state with which an epoch begins.
    Started {
        /// The epoch.
        epoch: Arc<Epoch>,
        /// The members of which the sender knows this.
        started: ReplicaSet,
    },
    /// A request for [`ChangeMessage::Started`].
    FetchEpoch,
}

impl ChangeMessage {
    /// Returns the kind of the message.
    pub fn kind(&self) -> MessageKind {
        match self {
            Self::Seal { .. } => MessageKind::Seal,
            Self::SealReply { .. } => MessageKind::SealReply,
            Self::Close { .. } => MessageKind::Close,
            Self::CloseReply { .. } => MessageKind::CloseReply,
            Self::Closed { .. } => MessageKind::Closed,
            Self::Started { .. } => MessageKind::Started,
            Self::FetchEpoch => MessageKind::FetchEpoch,
        }
    }

    /// Returns the ballot of the change, if the message belongs to one.
    pub fn ballot(&self) -> Option<Ballot> {
        match self {
            Self::Seal { ballot, .. }
            | Self::SealReply { ballot, .. }
            | Self::Close { ballot, .. }
            | Self::CloseReply { ballot } => Some(*ballot),
            Self::Closed { .. } | Self::Started { .. } | Self::FetchEpoch => None,
        }
    }
}

impl fmt::Display for ChangeMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind())?;
        self.ballot().iter().try_for_each(|ballot| write!(f, " {ballot}"))?;
        match self {
            Self::Seal { wanted, .. } => write!(f, " members={}", member_list(wanted)),
            Self::SealReply { limit, vote, .. } => {
                write!(f, " limit={limit}")?;
                vote.iter().try_for_each(|(ballot, _)| write!(f, " voted={ballot}"))
            }
            Self::Close { next, .. } | Self::Closed { next } => write!(f, " {next}"),
            Self::Started { epoch, started } => write!(f, " epoch={} by={started}", epoch.number),
            Self::CloseReply { .. } | Self::FetchEpoch => Ok(()),
        }
    }
}
