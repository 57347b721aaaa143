//! Postponed timers under load.
//!
//! While thousands of instances are undecided, replies take longer than the timers of a single instance allow, although
//! no message is lost. If a loaded replica repeated all requests and recovered all instances, the extra messages would
//! increase the delay further. It therefore postpones both a few times while the replicas concerned are up, that is,
//! while it has recently received a message from them. A replica that is down sends nothing, so its instances are not
//! postponed. By default, a replica is loaded from 1,024 undecided instances on, postpones up to three times, and
//! counts a message for 5 s.
//!
//! A few large commands on a slow link have the same effect. Only the host can see that, so it tells a replica in
//! server mode which peers are *congested*. Without an uncongested majority, the replica postpones the recovery of such
//! a peer's ballots for up to a minute. A validation waits for that peer about a minute longer in each ballot. The
//! replica also stops a fetch if the leader's own queue delivers the same decisions about as fast.

use crate::replica::Replica;
use crate::replica::state::Stage;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Whether so many instances are undecided here that replies may take long.
    pub(super) fn is_loaded(&self) -> bool {
        let undecided = self.attempts.len() + self.recoveries.len();
        undecided as u64 >= self.options.thresholds[Threshold::Loaded] && self.rules.notices_load()
    }

    /// Whether to postpone a request that was repeated or postponed `resends` times, including this
    /// time. This requires that all replicas with missing replies are up.
    pub(super) fn can_postpone_resend(&self, now: Time, id: InstanceId, resends: u32) -> bool {
        let is_up = |peer| self.peers.is_up(now, peer, &self.options);
        self.can_postpone(resends)
            && !self.attempts.stage(id).is_some_and(Stage::is_recovery)
            && self.attempts.unanswered(id, self.others()).iter().all(is_up)
    }

    /// Whether to postpone the recovery of an instance whose timer has fired `times` times. This
    /// requires that its leader is up.
    pub(super) fn can_postpone_recovery(&self, now: Time, id: InstanceId, times: u32) -> bool {
        self.can_postpone(times) && self.peers.is_up(now, id.replica, &self.options)
    }

    pub(crate) fn set_congested(&mut self, peers: ReplicaSet) {
        self.peers.congested = peers;
    }

    /// Whether a peer works, and large messages between it and this replica are still in transit.
    pub(super) fn is_congested(&self, peer: ReplicaId) -> bool {
        self.options.is_in_server_mode
            && self.peers.congested.without(self.unreachable()).contains(peer)
    }

    /// Whether this replica can decide an instance without a congested link.
    #[doc(hidden)]
    pub fn has_uncongested_majority(&self) -> bool {
        (self.peers.congested | self.unreachable()).len() <= self.options.quorums.failures()
    }

    /// Whether a validation lacks only the replies of congested peers, and has not waited too long. A new
    /// ballot would send the commands again. Each one waits longer, so that any link is fast enough in the end.
    pub(super) fn awaits_congested(&self, id: InstanceId, resends: u32) -> bool {
        let Some(Stage::Validating(validation)) = self.attempts.stage(id) else { return false };
        let timeouts = self.timeouts();
        let patience = timeouts.congestion_max().saturating_mul(self.joined_ballot(id).round);
        let unanswered = validation.quorum.without(validation.answered);
        unanswered.iter().all(|peer| self.is_congested(peer))
            && resends * timeouts.resend_max <= patience
    }

    fn can_postpone(&self, times: u32) -> bool {
        self.is_loaded() && u64::from(times) <= self.options.thresholds[Threshold::Postponements]
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::replica::{Input, Options, Output};
    use crate::store::kv::Store;
    use crate::terms::attributes::{Attributes, Dependencies};
    use crate::terms::command::{Command, Operation, Payload, RequestId};
    use crate::terms::id::Ballot;
    use crate::terms::instance::Proposal;
    use crate::terms::message::{Executed, Message, PreAccept};

    const LOADED: usize = 1_024;
    const SECOND: Duration = Duration::from_secs(1);

    fn command(number: u64) -> Command {
        let operation = Operation::put(&format!("key-{number}"), "1");
        Command { request: RequestId::named("ann", number), operation }
    }

    fn replica() -> Replica<Store> {
        Replica::new(Options::textbook(ReplicaId(0), 3), Store::default())
    }

    /// Runs a step and returns the instances about which the replica sends PreAccept or Recover.
    fn step(replica: &mut Replica<Store>, now: Time, input: Input) -> Vec<InstanceId> {
        let mut out = Vec::new();
        replica.step(now, input, &mut out);
        let asked = out.into_iter().filter_map(|output| match output {
            Output::Send { message: Message::PreAccept(message), .. } => Some(message.instance),
            Output::Send { message: Message::Recover(message), .. } => Some(message.instance),
            _ => None,
        });
        asked.collect()
    }

    /// Delivers a message that changes nothing.
    fn receive(replica: &mut Replica<Store>, now: Time, from: ReplicaId) {
        let (instance, executed) = (InstanceId::new(from, 0), Dependencies::NONE);
        let message = Message::Executed(Box::new(Executed {
            instance,
            executed,
            decided: executed,
            truncated: executed,
            catching_up: false,
        }));
        step(replica, now, Input::Receive { from, message });
    }

    /// Returns how many requests R0 repeats when `count` are open and the replicas in `up` are up.
    fn repeated(count: usize, up: &[u8]) -> usize {
        let mut replica = replica();
        for number in 0..count as u64 {
            step(&mut replica, Time(1), Input::Propose(vec![command(number)]));
        }
        for peer in up {
            receive(&mut replica, Time(2), ReplicaId(*peer));
        }
        let due = Time(1) + replica.options.timeouts.resend;
        step(&mut replica, due, Input::Wake).len()
    }

    #[test]
    fn a_loaded_leader_postpones_requests_while_the_others_are_up() {
        assert_eq!(repeated(LOADED, &[1, 2]), 0);
        assert!(repeated(LOADED, &[]) >= LOADED, "without messages from them, they may be down");
        assert!(repeated(LOADED - 1, &[1, 2]) >= LOADED - 1, "without load, nothing is postponed");
    }

    /// Returns the second in which the replica recovers the first of `count` instances that R1
    /// leads, or `None`. `up` says whether R1 keeps sending messages.
    fn recovered(count: usize, up: bool) -> Option<u64> {
        recovered_by(replica(), count, up)
    }

    fn recovered_by(mut replica: Replica<Store>, count: usize, up: bool) -> Option<u64> {
        let leader = ReplicaId(1);
        for slot in 0..count as u64 {
            let message = Message::PreAccept(PreAccept {
                instance: InstanceId::new(leader, slot),
                ballot: Ballot::initial(leader),
                payload: Payload::one(command(slot)),
                attributes: Attributes::FIRST,
            });
            step(&mut replica, Time(1), Input::Receive { from: leader, message });
        }
        (1..200).find(|second| {
            let now = Time(1) + SECOND * u32::try_from(*second).expect("it is below 200");
            if up {
                receive(&mut replica, now, leader);
            }
            !step(&mut replica, now, Input::Wake).is_empty()
        })
    }

    #[test]
    fn only_a_server_waits_for_a_congested_leader_and_only_for_a_minute() {
        for (is_in_server_mode, seconds) in [(false, 3..=6), (true, 63..=66)] {
            let mut replica = replica();
            replica.set_server_mode(is_in_server_mode);
            replica.set_congested(replica.others());
            assert!(
                recovered_by(replica, 1, false).is_some_and(|second| seconds.contains(&second))
            );
        }
    }

    #[test]
    fn an_uncongested_majority_does_not_wait_for_a_congested_leader() {
        let mut replica = replica();
        replica.set_server_mode(true);
        replica.set_congested(ReplicaId(1).into());
        assert!(recovered_by(replica, 1, false).is_some_and(|second| (3..=6).contains(&second)));
    }

    /// Returns the second in which R0 gives up a validation in its `round`th ballot, to which R2 does not reply.
    fn validation_restarted(congested: ReplicaSet, round: u32) -> Option<u32> {
        let mut replica = replica();
        let mut out = Vec::new();
        replica.set_server_mode(true);
        replica.set_congested(congested);
        let id = InstanceId::new(ReplicaId(1), 0);
        let proposal =
            Proposal { payload: Payload::one(command(0)), attributes: Attributes::FIRST };
        let quorum = [0, 2].map(ReplicaId).into_iter().collect();
        (0..round).for_each(|_| replica.recover_instance(Time(0), id, &mut out));
        replica.validate(Time(0), id, quorum, 1, proposal, &mut out);
        (1..200).find(|second| {
            step(&mut replica, Time(0) + SECOND * *second, Input::Wake);
            replica.joined_ballot(id).round > round
        })
    }

    #[test]
    fn a_validation_waits_for_a_congested_peer_a_minute_longer_in_each_ballot() {
        assert_eq!(validation_restarted(ReplicaSet::NONE, 1), Some(7));
        assert_eq!(validation_restarted(ReplicaId(2).into(), 1), Some(52));
        assert_eq!(validation_restarted(ReplicaId(2).into(), 2), Some(112));
    }

    #[test]
    fn a_loaded_replica_postpones_recovery_while_the_leader_is_up() {
        let soon = 3..=6;
        assert!(recovered(LOADED, false).is_some_and(|second| soon.contains(&second)));
        assert!(recovered(LOADED - 1, true).is_some_and(|second| soon.contains(&second)));
        // The replica postpones the recovery three times, and each delay is twice as long as the
        // one before.
        assert!(recovered(LOADED, true).is_some_and(|second| (20..100).contains(&second)));
    }
}
