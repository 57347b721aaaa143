//! The reasons to ignore a message.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumCount, IntoStaticStr, VariantArray};

/// Why a replica ignored a message. Most reasons are normal, since networks duplicate, reorder and
/// delay messages.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Reason {
    /// Its ballot is lower than the one joined. For a reply: it belongs to another ballot than
    /// the one this replica owns now.
    StaleBallot,
    /// This replica has already handled it, and repeats its reply, if any.
    Repeated,
    /// The instance is committed here. This replica sends the decision to the sender, unless the
    /// message is a Commit.
    AlreadyCommitted,
    /// This replica has already voted, so a PreAccept or Validate comes too late.
    AlreadyAccepted,
    /// This replica does not wait for the message, or no longer does.
    NotWaiting,
    /// The sender does not own the ballot or, for a PreAccept, does not lead the instance.
    NotTheLeader,
    /// It is for a member of a recovery quorum, and this replica has not joined that ballot.
    NotJoined,
    /// It names an instance of this replica that this replica has never led. The sender is wrong,
    /// or this replica has lost its log.
    NeverLed,
    /// This replica has executed and truncated the instance.
    Truncated,
    /// The sender lags: it lacks instances that this replica has truncated. This replica reports
    /// that to the sender.
    SenderLagging,
    /// It is a part of a snapshot that this replica does not expect, or a request for a newer
    /// snapshot than this replica can send.
    OtherSnapshot,
    /// It is part of a recovery, and this replica has installed a snapshot instead of instances that
    /// may conflict with the recovered one. Another replica has not executed all of them.
    MayHideConflict,
    /// It names slots further beyond this replica's log than a correct sender can, or slots of this
    /// replica that it has never led.
    TooFarAhead,
    /// The instances that are not executed here have reached the memory limit.
    NoRoom,
    /// This replica lags: it sends no snapshot, and has reached the lower memory limit for instances
    /// that it cannot execute.
    Lagging,
    /// It asks for a vote or a promise beyond the limit of this sealed replica.
    Sealed,
    /// It belongs to another epoch than this replica.
    OtherEpoch,
    /// This replica, or the sender, is no member of the epoch.
    NotAMember,
}

impl Reason {
    /// All reasons, in the order in which counters list them.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name used in output and scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }
}
