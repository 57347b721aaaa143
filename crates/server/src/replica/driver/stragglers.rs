//! Keeps a slow minority from delaying the majority.
//!
//! Suppose that a minute of traffic waits on the links to R2, and R2 proposes a list. Its `PreAccept` arrives at once,
//! so every later write depends on the list. But the replies take a minute. R2 is a *straggler*: it answers probes, yet
//! blocks the others. A slow disk has the same effect. Three rules limit the damage:
//!
//! * **The majority takes over.** A replica whose own commits are quick has a quick majority, whatever slows the others
//!   down. While its commands are blocked, it times the undecided instances of others. When one outlasts the takeover
//!   timeout (`patience`), it recovers all that have this ballot: for an initial ballot, all of that leader. The
//!   timeout is at least twice the `resend` delay, and doubles with each recovery from an instance's second one on.
//! * **The straggler refuses requests** while it is unready for its lag, and also slow: it has no uncongested majority,
//!   or its commits exceed the minimum timeout.
//! * **The straggler sheds lost commands.** When a peer's `Commit` turns its instance into a no-op, it does not propose
//!   the commands again whose clients have left.
//!
//! While a monitor or a topology holds, drops or delays its messages, a replica takes nothing over early, refuses
//! nothing, and ignores the claims of hedged requests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tracing::warn;

use crate::net::peers::reachability::PROBE_INTERVAL;
use crate::replica::driver::Driver;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::time::Time;

/// For how many rounds each instance has blocked the own commands in its present ballot.
pub(super) type Blockers = BTreeMap<(InstanceId, Ballot), u32>;

impl Driver {
    /// Returns how long the replica waits for another leader.
    pub(super) fn patience(&self, now: Time) -> Duration {
        self.patience_min().max(COMMITS * self.flow.window.latency(now))
    }

    /// Half the recovery delay, but enough for a leader to retransmit its request.
    fn patience_min(&self) -> Duration {
        let timeouts = self.node.host().options().timeouts;
        (timeouts.recover.unwrap_or_default() / 2).max(2 * timeouts.resend)
    }

    /// Recovers the instances that have blocked the own commands for too long. Call this once in each round.
    pub(super) fn take_over_from_stragglers(&mut self, now: Time) {
        let before = std::mem::take(&mut self.rounds.blockers);
        let Some(replica) = self.node.host().replica() else { return };
        if !self.is_undisturbed() || !self.has_majority() {
            return;
        }
        let patience = self.patience(now);
        let mut overdue = BTreeSet::new();
        for (id, ballot) in replica.blockers() {
            let rounds = before.get(&(id, ballot)).map_or(0, |rounds| rounds + 1);
            self.rounds.blockers.insert((id, ballot), rounds);
            // Exponential backoff ends a duel of recoveries.
            let backoff = 2_u32.saturating_pow(ballot.round.saturating_sub(1));
            if PROBE_INTERVAL * rounds >= patience.saturating_mul(backoff) {
                overdue.insert(ballot);
            }
        }
        // The later instances of the same owner would only prolong the chain of dependencies.
        for (id, ballot) in self.rounds.blockers.keys() {
            if overdue.contains(ballot) {
                self.node.hurry_recovery(now, *id);
            }
        }
    }

    /// Tells the operator that a peer has taken over an own instance, if that was for its latency. To its peers, a
    /// leader that fills its links looks like a straggler.
    pub(super) fn warn_of_takeover(&self, now: Time, peer: ReplicaId) {
        let latency = self.flow.window.latency(now);
        if latency < self.patience_min() || !self.is_undisturbed() || !self.has_majority() {
            return;
        }
        self.flow.takeover_log.log(|more| {
            warn!(
                "the commands of {me} are being taken over by {peer}, because its commits take {latency:.1?}; \
                 if {me} is only busy or distant, raise --recover-after at all replicas{more}",
                me = self.id()
            );
        });
    }

    /// Returns why this replica should lead no commands: it would answer them late, and delay those of the others.
    pub(super) fn straggles(&self, now: Time) -> Option<String> {
        let is_slow = !self.node.host().replica()?.has_uncongested_majority()
            || self.flow.window.latency(now) > self.patience_min();
        let lag = self.lag_behind_current_peer()?;
        (is_slow && self.is_undisturbed()).then(|| format!("{lag}; ask another replica"))
    }
}

/// Another leader may take as long as so many own commits. A slow path alone takes two.
const COMMITS: u32 = 4;
