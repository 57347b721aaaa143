//! The rules by which an [unattended](crate::replica::Options::is_unattended) replica acts differently from an attended one.
//!
//! Random runs count these steps, to show that they test each rule of that mode.

use strum::{EnumCount, IntoStaticStr, VariantArray};

/// A rule that only an unattended replica follows. Its name is that of its counter.
#[derive(
    EnumCount, VariantArray, IntoStaticStr, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord,
)]
pub enum Deviation {
    /// A recovery has not started again in a higher ballot.
    #[strum(serialize = "ballots kept")]
    KeptBallot,
    /// A leader has lost an instance to a recovery, and has marked a peer as silent.
    #[strum(serialize = "silent after a takeover")]
    MarkedSilent,
    /// Before any membership change, rule D6 has let the replica take part in a recovery.
    #[strum(serialize = "recoveries joined by D6")]
    FollowedD6,
    /// The replica has left an instance to a congested peer for longer.
    #[strum(serialize = "recoveries postponed")]
    PostponedRecovery,
    /// A validation has kept its ballot for a congested peer.
    #[strum(serialize = "validations prolonged")]
    ProlongedValidation,
    /// The replica has not fetched decisions that a congested leader still sends.
    #[strum(serialize = "fetches left out")]
    SkippedFetch,
    /// The replica has not waited for its timer to take over from a straggler.
    #[strum(serialize = "stragglers taken over")]
    TookOver,
    /// A straggler has not proposed a command again whose clients have left.
    #[strum(serialize = "lost commands shed")]
    ShedCommand,
}
