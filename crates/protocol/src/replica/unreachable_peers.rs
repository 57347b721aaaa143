//! Unreachable replicas: those that the host has found dead, frozen or cut off.
//!
//! The timers alone must allow for the slowest healthy peer. The host knows more: it sees a stream break,
//! or its probes go unanswered. The replica then does at once what its timers would do later, so a wrong
//! report is as safe as a timer that fires early.
//!
//! * It treats the peer as silent, and sends an open `PreAccept` or `Accept` to the others.
//! * If a validation has the peer in its quorum, it recovers again with another quorum.
//! * It recovers each undecided instance whose ballot the peer owns. It waits 5 ms, plus one `fast-path` delay for each
//!   reachable replica between the owner and itself in ring order.
//! * When the peer becomes reachable, also after its first start, the replica sends it `Executed` so that it catches
//!   up.
//!
//! Two rules prevent dueling proposers. The first `Recover` gives the instance a reachable owner, so the others return
//! to their usual delay. So does a replica that receives a `Nack`: if only one link is cut, the owner of the higher
//! ballot is at work. A replica that reaches no majority starts no recovery early, since it is probably the one that is
//! cut off.

use std::time::Duration;

use crate::replica::state::Stage;
use crate::replica::{Output, Replica};
use crate::terms::command::StateMachine;
use crate::terms::id::InstanceId;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the replicas that the host has last reported as unreachable.
    pub fn unreachable(&self) -> ReplicaSet {
        self.peers.unreachable()
    }

    /// Handles the report that exactly these replicas are unreachable.
    pub(super) fn on_unreachable(&mut self, now: Time, peers: ReplicaSet, out: &mut Vec<Output>) {
        let peers = peers.iter().filter(|peer| self.others().contains(*peer)).collect();
        let had_majority = self.reaches_majority();
        let before = self.peers.set_unreachable(now, peers);
        if self.reaches_majority() && !had_majority {
            self.losses.hurry(now);
        }
        let (lost, found) = (peers.without(before), before.without(peers));
        // They have missed all messages meanwhile, and may have just started for the first time.
        if !found.is_empty() && self.executed() > 0 {
            self.request_progress(found, out);
        }
        for id in self.attempts.instances() {
            let mut unanswered = self.attempts.unanswered(id, self.others());
            if let Some(validation) = self.attempts.validation(id) {
                unanswered = validation.quorum.without(validation.answered);
            }
            if unanswered.without(lost) == unanswered {
                continue;
            }
            match self.attempts.stage(id) {
                Some(Stage::PreAccepting(_) | Stage::Accepting { .. }) => self.resend(id, out),
                // A validation needs all members of its quorum.
                Some(Stage::Validating(_)) if self.reaches_majority() => {
                    self.recover_instance(now, id, out);
                }
                _ => {}
            }
        }
        self.hurry_takeovers(now);
    }

    /// Moves the recovery timers forward to their [takeover](Self::takeover_delay).
    pub(super) fn hurry_takeovers(&mut self, now: Time) {
        for id in self.recoveries.instances() {
            if let Some(delay) = self.takeover_delay(id) {
                self.recoveries.begin_by(now + delay, id);
            }
        }
    }

    /// Returns how soon to recover an instance whose ballot belongs to an unreachable replica.
    ///
    /// The reachable replicas take turns in ring order, so their recoveries do not duel: the Recover of the
    /// first one gives the instance a reachable owner, and the others then wait as usual. A replica
    /// without a majority is probably the one that is cut off. Its ballots could only disturb the others.
    pub(super) fn takeover_delay(&self, id: InstanceId) -> Option<Duration> {
        // During a drain all clients wait, so a silent owner gets no more time either.
        let is_draining = self.durable.membership().decision().is_some();
        let unreachable = if is_draining { self.silent() } else { self.unreachable() };
        if unreachable.is_empty() || !self.reaches_majority() {
            return None;
        }
        let owner = Some(self.joined_ballot(id).replica).filter(|it| unreachable.contains(*it))?;
        let successors = owner.successors(self.options.quorums.replicas());
        let before = successors.take_while(|peer| *peer != self.id());
        let turn = self.timeouts().fast_path;
        // The first one waits a little, too: the last messages of the owner may still arrive.
        let first = (turn / 10).max(Duration::from_micros(1));
        Some(
            before.filter(|peer| !unreachable.contains(*peer)).fold(first, |delay, _| delay + turn),
        )
    }

    pub(super) fn reaches_majority(&self) -> bool {
        self.unreachable().len() <= self.options.quorums.failures()
    }
}
