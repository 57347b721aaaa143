//! Every difference of the first release that is not a rule of its own. Only its recordings select
//! them, through [`Rules::FIRST_RELEASE`]. Skip this file to learn the protocol.
//!
//! A recording names messages by their numbers. Its replay must therefore send the same messages in the
//! same order. Do not improve the branches of that release.

use std::cmp::Reverse;

use crate::replica::{Output, Replica};
use crate::rules::Rules;
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{Ballot, ReplicaId};
use crate::terms::message::Message;
use crate::terms::quorum::ReplicaSet;

/// What every replica does, except one of the first release.
impl Rules {
    /// It remembers the replicas that did not reply in time.
    pub(super) fn marks_silent(&self) -> bool {
        !self.is_first_release
    }

    /// It postpones timers under load.
    pub(super) fn notices_load(&self) -> bool {
        !self.is_first_release
    }

    /// It ignores messages for which it has no room.
    pub(super) fn limits_memory(&self) -> bool {
        !self.is_first_release
    }

    /// It asks for missed decisions after a restart, and when links work again.
    pub(super) fn requests_progress(&self) -> bool {
        !self.is_first_release
    }

    /// It requests the next decisions when their sender has reached its limit of bytes.
    pub(super) fn counts_fetched_bytes(&self) -> bool {
        !self.is_first_release
    }

    /// It recovers instances sooner after a restart.
    pub(super) fn hurries_after_restart(&self) -> bool {
        !self.is_first_release
    }

    /// It extends its fence over all truncated instances at a restart.
    pub(super) fn fences_at_restart(&self) -> bool {
        !self.is_first_release
    }

    /// It finds an instance by its leader's proposal after a restart, too.
    pub(super) fn indexes_proposals_at_restart(&self) -> bool {
        !self.is_first_release
    }

    /// If its fence can end, then only after all replicas have truncated its instances.
    pub(super) fn awaits_truncation(&self) -> bool {
        !self.is_first_release
    }
}

impl<M: StateMachine> Replica<M> {
    /// Orders the copies of a request as the first release did: a leader asks lagging replicas last.
    pub(super) fn order_as_first_release(&self, request: &Message, sent: &mut [Output]) {
        if request.ballot().is_some_and(Ballot::is_initial) {
            sent.sort_by_key(|it| matches!(it, Output::Send { to, .. } if self.is_lagging(*to)));
        }
    }

    /// Returns the `known` prefixes of another replica that this one may fetch: all. The first release
    /// fetches only rows of which at least `fetch_after` decisions are missing.
    pub(super) fn rows_to_fetch(&self, known: &Dependencies) -> Dependencies {
        if !self.rules.is_first_release {
            return *known;
        }
        let prefix = |row| {
            let least = self.execution.committed(row) + self.options.retention.fetch_after;
            Some(known.prefix(row)).filter(|end| *end >= least).unwrap_or(0)
        };
        Dependencies::from_prefixes(prefix, self.options.quorums.replicas())
    }

    /// Returns the replicas for which a truncation does not wait. The first release estimates their lag
    /// from the mean size of an instance.
    pub(super) fn excluded_peers(&self, own: &Dependencies) -> ReplicaSet {
        if !self.rules.is_first_release {
            return self.truncation.excluded(own, &self.durable, &self.options);
        }
        let instances = self.executed() - self.durable.truncated.slots_beyond(&Dependencies::NONE);
        let most = u128::from(self.options.retention.max_lag) * u128::from(instances);
        let is_too_much = |lag: u64| u128::from(lag) * u128::from(self.retained().commands) > most;
        let rank = |peer: ReplicaId| {
            (self.is_lagging(peer), own.slots_beyond(&self.durable.executed_by[peer.index()]), peer)
        };
        let mut far: Vec<_> = self.options.others().map(rank).collect();
        far.retain(|(is_lagging, lag, _)| *is_lagging || is_too_much(*lag));
        far.sort_unstable_by_key(|rank| Reverse(*rank));
        far.into_iter().take(self.options.quorums.failures()).map(|(.., peer)| peer).collect()
    }
}
