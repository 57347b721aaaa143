//! The rules that only a replica in [server mode](crate::replica::Options::is_in_server_mode) follows.
//!
//! Deterministic simulation counts these steps, to show that it tests each rule. Three rules concern recoveries:
//!
//! * **A recovery keeps its ballot until a quorum has joined.** Suppose that R4 of five hears nobody, but its messages
//!   arrive. With a new ballot every few seconds, it would end each recovery of the majority, for ever. The rule only
//!   omits the start of a recovery, and no safety argument needs one. The replica retransmits its `Recover` to the
//!   peers that have not joined. It does not ask the others again, since their `Nack`s would let two such replicas
//!   outbid each other. If one of them learns the decision, its heartbeat shows that. A recovery that waits for a
//!   conflict keeps its ballot too: with one-way links it may never hear how the conflict ends, and must not displace a
//!   replica that does hear it.
//! * **A leader that loses an instance to a recovery marks the peers that have not replied as silent.** Otherwise it
//!   might propose the command to the same quorum, and lose it again, for ever.
//! * **Rule D6 applies from the start**, and not only after the first seal.

use strum::{EnumCount, IntoStaticStr, VariantArray};

/// A rule that only a replica in server mode follows. Its name is that of its counter.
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
    /// A leader has not proposed the commands of a no-op again at once.
    #[strum(serialize = "retries put off")]
    BackedOff,
}
