//! Asking: a replica whose execution stays blocked fetches the decision that it lacks.
//!
//! No replica repeats a Commit. After the loss of one, a recovery would only learn a decision that a peer has, and its
//! timer must leave the leader seconds. A Fetch disturbs no leader, so it may come as early as a retransmission.
//!
//! This needs no timer: the replica asks at the end of a step that it takes anyway. In an idle cluster, the recovery
//! comes first.
//!
//! * It waits for `--ask-after`, and at least the `resend` delay. `--commit-delay` raises this to twice its own time. A
//!   request of another replica about the instance starts the wait again. The `recover` timer runs on, since the
//!   instance may be undecided everywhere.
//! * It asks the ballot owner first, and then the other reachable replicas in ring order. The delay doubles after every
//!   third request, up to 5 s. A `Fetch` includes the following missing slots that the execution needs too.
//! * It does not ask while it tries to decide the instance, fetches its row, lags, is loaded, or has a congested peer.
//!
//! The reply is an ordinary `Commit`, so `hold` and `delay` apply to it. The replicas of lessons and challenges do not
//! ask, because their scripts name messages by number.

use crate::replica::{Deviation, Output, Replica};
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{Fetch, Message};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Notes that an instance blocks the execution from now on.
    pub(super) fn plan_ask(&mut self, now: Time, id: InstanceId) {
        if let Some(due) = self.ask_time(now, 0) {
            self.asks.plan(id, due);
        }
    }

    /// Waits again before asking, since another replica has just shown that it works on the instance.
    pub(super) fn postpone_ask(&mut self, now: Time, id: InstanceId) {
        if let Some(due) = self.ask_time(now, 0) {
            self.asks.postpone(id, due);
        }
    }

    /// Asks for each decision that has blocked the execution for too long.
    pub(super) fn ask_for_blockers(&mut self, now: Time, out: &mut Vec<Output>) {
        while let Some((id, tries)) = self.asks.next_due(now) {
            // A snapshot decides instances without a Commit.
            let is_blocker = self.execution.committed(id.replica) == id.slot;
            let next = self.ask_time(now, tries.saturating_add(1)).filter(|next| *next > now);
            let Some(next) = next.filter(|_| is_blocker) else {
                self.asks.forget(id);
                continue;
            };
            self.asks.postpone(id, next);
            if self.expects_decision(id) {
                continue;
            }
            // The decision may be in a queue, and its copy would make that longer.
            if self.others().iter().any(|peer| self.is_congested(peer)) {
                out.push(Output::Deviate(Deviation::SkippedFetch));
            } else {
                self.ask(id, tries, out);
            }
        }
    }

    /// Returns when to ask after `tries` earlier requests. `None` if this replica never asks.
    fn ask_time(&self, now: Time, tries: u32) -> Option<Time> {
        let earliest = now + self.options.ask_after?;
        Some(earliest.max(self.resend_time(now, tries / TRIES_PER_DELAY)))
    }

    /// Whether this replica gets the decision in another way, or must not add to its load.
    fn expects_decision(&self, id: InstanceId) -> bool {
        self.attempts.stage(id).is_some()
            || self.fetches.is_open(id.replica)
            || self.missing().is_some()
            || self.is_loaded()
    }

    /// Requests the decisions from `first` up to the next one that this replica has, or does not need.
    fn ask(&mut self, first: InstanceId, tries: u32, out: &mut Vec<Output>) {
        let Some(peer) = self.peer_to_ask(first, tries) else { return };
        let most = first.slot.saturating_add(self.options.thresholds[Threshold::FetchSize]);
        let end = self.execution.awaited_prefix(first.replica).min(most);
        let lacking = (first.slot..end).map(|slot| InstanceId::new(first.replica, slot));
        let last = lacking.take_while(|id| !self.is_decided(*id)).last().unwrap_or(first);
        out.push(Output::send(peer, Message::Fetch(Fetch { instance: first, until: last.slot })));
        self.asks.count(first);
        if !self.rules.recovers_after_asking() {
            self.recoveries.stop(first);
        }
    }

    /// Returns the owner of the ballot, which knows the decision first. After that, the others take turns.
    fn peer_to_ask(&self, id: InstanceId, tries: u32) -> Option<ReplicaId> {
        let owner = self.joined_ballot(id).replica;
        let ring = std::iter::once(owner).chain(owner.successors(self.options.quorums.replicas()));
        let reachable = self.others().without(self.unreachable());
        let turn = usize::try_from(tries).ok()?.checked_rem(reachable.len())?;
        ring.filter(|peer| reachable.contains(*peer)).nth(turn)
    }
}

/// The delay doubles after this many requests. The first ones often come before the decision.
const TRIES_PER_DELAY: u32 = 3;
