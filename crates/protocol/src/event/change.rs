//! The events of a [change of the members](crate::membership).

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::attributes::Dependencies;
use crate::terms::epoch::Epoch;
use crate::terms::id::{Ballot, ReplicaId};

/// A step of one replica from one epoch to the next. Its text is a predicate, such as `starts epoch 1`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeEvent {
    /// It stopped leading, and votes only within this limit.
    Sealed(Dependencies),
    /// It voted for the next epoch in this ballot.
    Voted(Ballot, Arc<Epoch>),
    /// It learned which epoch follows, and drains its own.
    Closed(Arc<Epoch>),
    /// It needs a snapshot of this epoch, and asks this replica first. It answers no clients meanwhile.
    Fetching(Arc<Epoch>, ReplicaId),
    /// It executed the cut, and started this epoch with an empty log.
    Started(Arc<Epoch>),
    /// It started this epoch with the snapshot that the next event installs.
    Entered(Arc<Epoch>),
    /// It learned that a majority has started its epoch.
    Established(Arc<Epoch>),
    /// It learned that this epoch is established without it, and stopped.
    Removed(Arc<Epoch>),
}

impl ChangeEvent {
    /// Returns the name of the event in the trace.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Sealed(_) => "seal",
            Self::Voted(..) => "vote-epoch",
            Self::Closed(_) => "close",
            Self::Fetching(..) => "fetch-epoch",
            Self::Started(_) => "start-epoch",
            Self::Entered(_) => "enter-epoch",
            Self::Established(_) => "established",
            Self::Removed(_) => "removed",
        }
    }

    /// Returns the new epoch, unless the event precedes its choice.
    pub fn epoch(&self) -> Option<&Arc<Epoch>> {
        match self {
            Self::Sealed(_) => None,
            Self::Voted(_, epoch)
            | Self::Closed(epoch)
            | Self::Fetching(epoch, _)
            | Self::Started(epoch)
            | Self::Entered(epoch)
            | Self::Established(epoch)
            | Self::Removed(epoch) => Some(epoch),
        }
    }
}

impl fmt::Display for ChangeEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sealed(limit) => write!(f, "seals its log: limit={limit}"),
            Self::Voted(ballot, it) => write!(f, "votes in {ballot} for epoch {}: {it}", it.number),
            Self::Closed(it) => write!(f, "drains its log for epoch {}: {it}", it.number),
            Self::Fetching(it, from) => {
                write!(f, "asks {from} for a snapshot of epoch {}", it.number)
            }
            Self::Started(it) => write!(f, "starts epoch {}", it.number),
            Self::Entered(it) => write!(f, "starts epoch {} with a snapshot", it.number),
            Self::Established(it) => write!(f, "finds epoch {} established", it.number),
            Self::Removed(it) => write!(f, "stops: epoch {} is established without it", it.number),
        }
    }
}
