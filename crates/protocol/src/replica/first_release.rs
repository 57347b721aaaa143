//! The behaviour of the first release, where it differs in more than an omission. Only its recordings
//! select it, through [`Rules::FIRST_RELEASE`](crate::rules::Rules::FIRST_RELEASE). Skip this
//! file to learn the protocol.
//!
//! A recording names messages by their numbers. Its replay must therefore send the same messages in the
//! same order. Do not improve these functions.

use std::cmp::Reverse;

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::id::ReplicaId;
use crate::quorum::ReplicaSet;
use crate::replica::{Output, Replica};

impl<M: StateMachine> Replica<M> {
    /// Moves the requests to lagging replicas behind the others. `sent` are the requests of one phase.
    pub(super) fn ask_lagging_last(&self, sent: &mut [Output]) {
        sent.sort_by_key(|it| matches!(it, Output::Send { to, .. } if self.is_lagging(*to)));
    }

    /// Returns the prefixes of those rows of which at least `fetch_after` decisions are missing.
    pub(super) fn rows_to_fetch(&self, known: &Dependencies) -> Dependencies {
        let prefix = |row| {
            let least = self.execution.committed(row) + self.options.retention.fetch_after;
            Some(known.prefix(row)).filter(|end| *end >= least).unwrap_or(0)
        };
        Dependencies::from_prefixes(prefix, self.options.quorums.replicas())
    }

    /// Returns the replicas for which a truncation does not wait. Estimates their lag from the mean size
    /// of an instance.
    pub(super) fn peers_far_behind(&self, own: &Dependencies) -> ReplicaSet {
        let instances = self.executed - self.durable.truncated.slots_beyond(&Dependencies::NONE);
        let most = u128::from(self.options.retention.max_lag) * u128::from(instances);
        let is_too_much = |lag: u64| u128::from(lag) * u128::from(self.retained().commands) > most;
        let rank = |peer: ReplicaId| {
            (self.is_lagging(peer), own.slots_beyond(&self.durable.executed_by[peer.index()]), peer)
        };
        let mut far: Vec<_> = self.peers().map(rank).collect();
        far.retain(|(is_lagging, lag, _)| *is_lagging || is_too_much(*lag));
        far.sort_unstable_by_key(|rank| Reverse(*rank));
        far.into_iter().take(self.options.quorums.failures()).map(|(.., peer)| peer).collect()
    }
}
