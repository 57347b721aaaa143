//! The kinds of messages.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumCount, EnumString, IntoStaticStr, VariantArray};

/// The kind of a message, for rules and counters.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display, EnumString)]
#[strum(ascii_case_insensitive)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum MessageKind {
    /// See [`PreAccept`](super::PreAccept).
    PreAccept,
    /// See [`PreAcceptReply`](super::PreAcceptReply).
    PreAcceptReply,
    /// See [`Accept`](super::Accept).
    Accept,
    /// See [`AcceptReply`](super::AcceptReply).
    AcceptReply,
    /// See [`Commit`](super::Commit).
    Commit,
    /// See [`Recover`](super::Recover).
    Recover,
    /// See [`RecoverReply`](super::RecoverReply).
    RecoverReply,
    /// See [`Validate`](super::Validate).
    Validate,
    /// See [`ValidateReply`](super::ValidateReply).
    ValidateReply,
    /// See [`Waiting`](super::Waiting).
    Waiting,
    /// See [`Nack`](super::Nack).
    Nack,
    /// See [`Executed`](super::Executed).
    Executed,
    /// See [`Fetch`](super::Fetch).
    Fetch,
    /// See [`Truncated`](super::Truncated).
    Truncated,
    /// See [`FetchSnapshot`](super::FetchSnapshot).
    FetchSnapshot,
    /// See [`SnapshotPart`](super::SnapshotPart).
    SnapshotPart,
    /// See [`Seal`](super::ChangeMessage::Seal).
    Seal,
    /// See [`SealReply`](super::ChangeMessage::SealReply).
    SealReply,
    /// See [`Close`](super::ChangeMessage::Close).
    Close,
    /// See [`CloseReply`](super::ChangeMessage::CloseReply).
    CloseReply,
    /// See [`Closed`](super::ChangeMessage::Closed).
    Closed,
    /// See [`Started`](super::ChangeMessage::Started).
    Started,
    /// See [`FetchEpoch`](super::ChangeMessage::FetchEpoch).
    FetchEpoch,
}

impl MessageKind {
    /// All kinds, in the order in which an instance needs them.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Whether such a message answers the request of the same name.
    pub fn is_reply(self) -> bool {
        use MessageKind::{
            AcceptReply, CloseReply, PreAcceptReply, RecoverReply, SealReply, ValidateReply,
        };
        matches!(
            self,
            PreAcceptReply | AcceptReply | RecoverReply | ValidateReply | SealReply | CloseReply
        )
    }

    /// Whether such messages change the members, and concern no instance.
    pub fn is_change(self) -> bool {
        self >= Self::Seal
    }

    /// Returns the name used in output and scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the index of the kind in an array with one entry per kind.
    pub fn index(self) -> usize {
        self as usize
    }
}
