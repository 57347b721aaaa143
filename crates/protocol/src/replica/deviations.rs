//! Notes when an [unattended](crate::replica::Options::is_unattended) replica acts differently from an attended one.
//!
//! Random runs count these steps, to show that they test each rule of that mode.

use std::hash::{Hash, Hasher};

use strum::{EnumCount, IntoStaticStr, VariantArray};

use crate::command::StateMachine;
use crate::replica::Replica;

/// A rule that only an unattended replica follows. Its name is that of its counter.
#[derive(
    EnumCount, VariantArray, IntoStaticStr, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord,
)]
#[non_exhaustive]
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

/// The rules that have made a difference, one bit for each. They change no step, so they are no part of the state,
/// and all sets are equal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Deviations(u32);

impl Deviations {
    pub fn note(&mut self, deviation: Deviation) {
        self.0 |= 1 << deviation as u32;
    }
}

impl PartialEq for Deviations {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Deviations {}

impl Hash for Deviations {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<M: StateMachine> Replica<M> {
    /// Removes one of the rules that have made a difference, and returns it.
    pub(crate) fn take_deviation(&mut self) -> Option<Deviation> {
        let Deviations(bits) = &mut self.deviations;
        let deviation = *Deviation::VARIANTS.get(bits.trailing_zeros() as usize)?;
        *bits &= !(1 << deviation as u32);
        Some(deviation)
    }
}
