//! The inputs that a user can trigger: deliveries and timers.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// An input of a replica that a user can trigger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PendingInput {
    /// The delivery of a message.
    Deliver(MessageId),
    /// The next timer of a replica.
    Wake(ReplicaId),
}

impl FromStr for PendingInput {
    type Err = ParseInputError;

    fn from_str(text: &str) -> Result<Self, ParseInputError> {
        let replica = text.parse().map(Self::Wake).ok();
        let next = replica.or_else(|| text.parse().map(Self::Deliver).ok());
        next.ok_or_else(|| ParseInputError(text.to_owned()))
    }
}

/// A text that names no [`PendingInput`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is neither a message, such as R0-5, nor a replica, such as R3")]
pub struct ParseInputError(String);

impl fmt::Display for PendingInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deliver(id) => id.fmt(f),
            Self::Wake(replica) => replica.fmt(f),
        }
    }
}
