//! Silent replicas: those that did not reply in time.
//!
//! A thrifty leader asks as few replicas as it needs. If one of them is down, the command waits for
//! the resend timer, and so does every later command. The leader therefore remembers which replicas
//! did not reply, and asks others first while enough of them reply. This affects only which
//! replicas the leader asks. Any quorum is safe.
//!
//! Only a reply in time ends the silence. PreAccepts, Recovers and Commits do not end it: a replica
//! that can send but not receive sends them too. A late reply does not end it either: the next
//! command would wait for a reply that is just as late.
//!
//! A replica that receives no requests cannot reply. The leader therefore retries each silent
//! replica from time to time, without waiting for its reply. This needs no timer: an idle cluster
//! sends nothing.
//!
//! A reply or `Nack` is in time within 300 ms of a new request. For a retransmission the limit is 50 ms, since the
//! reply may answer the first copy. A loaded leader marks replicas only at the `resend` timer. A crash loses the marks.
//!
//! A new `PreAccept` or `Accept` goes to:
//!
//! 1. as many replicas that are neither silent nor lagging as the quorum needs;
//! 2. all silent replicas, if those are too few; otherwise only the silent ones that have had no new request for 5 s;
//! 3. lagging replicas, if the quorum still needs more.

use crate::event::Event;
use crate::replica::{Deviation, Output, Replica};
use crate::terms::command::StateMachine;
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::message::MessageKind;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the replicas that did not reply in time. This replica asks others first.
    pub fn silent(&self) -> ReplicaSet {
        self.peers.silent()
    }

    /// Returns the replicas to ask first, so that `quorum` replicas take part, including this one.
    /// Those that have `answered` an earlier request about the instance count as responsive.
    pub(super) fn choose_peers(
        &mut self,
        now: Time,
        quorum: usize,
        answered: ReplicaSet,
    ) -> ReplicaSet {
        self.peers.choose(now, quorum, answered, self.truncation.lagging(), &self.options)
    }

    /// Marks the replicas silent that have not replied to this replica's current request about an
    /// instance. Returns whether a mark is new.
    pub(super) fn mark_silent(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) -> bool {
        let mut has_marked = false;
        for peer in self.attempts.unanswered(id, self.others()).iter() {
            if self.rules.marks_silent() && self.peers.mark_silent(now, peer) {
                self.emit(out, || Event::Silent { peer, instance: id });
                has_marked = true;
            }
        }
        has_marked
    }

    /// Ends the attempt for an instance that another replica has taken over.
    ///
    /// Load or distance may delay the timers of a leader beyond the recovery timer of a peer. Without the marks,
    /// the leader would propose its commands again to the same replicas, and lose them again, for ever.
    pub(super) fn yield_attempt(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let is_leading = || self.attempts.ballot(id).is_some_and(Ballot::is_initial);
        if self.options.is_in_server_mode && is_leading() && self.mark_silent(now, id, out) {
            out.push(Output::Deviate(Deviation::MarkedSilent));
        }
        self.attempts.end(id);
    }

    /// Records that a message has arrived, whether or not the replica acts on it.
    pub(super) fn record_sign_of_life(
        &mut self,
        now: Time,
        from: ReplicaId,
        kind: MessageKind,
        out: &mut Vec<Output>,
    ) {
        if self.is_loaded() {
            self.peers.record_received(now, from, &self.options);
        }
        if self.peers.end_silence(now, from, kind) {
            self.emit(out, || Event::AnswersAgain { peer: from });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::{Input, Options};
    use crate::store::kv::Store;
    use crate::terms::attributes::Attributes;
    use crate::terms::command::{Command, Operation, Payload, RequestId};
    use crate::terms::instance::Path;
    use crate::terms::message::{Accept, Commit, Message, Nack, PreAcceptReply, Recover};

    /// Returns the replicas that R0 of seven marks silent when the fast-path timer of the first of
    /// `count` commands fires. R1, R2 and R3 have replied; R4 has not.
    fn silent(count: u64) -> ReplicaSet {
        let leader = ReplicaId(0);
        let mut replica = Replica::new(Options::textbook(leader, 7), Store::default());
        let mut out = Vec::new();
        for number in 0..count {
            let operation = Operation::put(&format!("key-{number}"), "1");
            let command = Command { request: RequestId::named("ann", number), operation };
            replica.step(Time(1), Input::Propose(vec![command]), &mut out);
        }
        for from in [1, 2, 3].map(ReplicaId) {
            let message = Message::PreAcceptReply(PreAcceptReply {
                instance: InstanceId::new(leader, 0),
                ballot: Ballot::initial(leader),
                attributes: Attributes::FIRST,
            });
            replica.step(Time(1), Input::Receive { from, message }, &mut out);
        }
        let due = Time(1) + replica.options.timeouts.fast_path;
        replica.step(due, Input::Wake, &mut out);
        replica.silent()
    }

    #[test]
    fn a_leader_in_server_mode_that_loses_an_instance_asks_another_replica_next() {
        let instance = InstanceId::new(ReplicaId(0), 0);
        let from = ReplicaId(2);
        let ballot = Ballot { round: 1, replica: from };
        let attributes = Attributes::default();
        let decision = Message::Commit(Commit {
            instance,
            payload: Payload::Noop,
            attributes,
            path: Path::Recovery,
        });
        let takeovers = [
            Message::Recover(Recover { instance, ballot }),
            Message::Nack(Nack { instance, ballot }),
            Message::Accept(Accept { instance, ballot, payload: Payload::Noop, attributes }),
            decision.clone(),
        ];
        for takeover in takeovers {
            for (is_in_server_mode, expected) in [(false, [1, 1]), (true, [1, 2])] {
                let mut replica =
                    Replica::new(Options::textbook(instance.replica, 3), Store::default());
                replica.set_server_mode(is_in_server_mode);
                let operation = Operation::put("x", "1");
                let command = Command { request: RequestId::named("ann", 1), operation };
                let mut out = Vec::new();
                replica.step(Time(1), Input::Propose(vec![command]), &mut out);
                for message in [takeover.clone(), decision.clone()] {
                    replica.step(Time(2), Input::Receive { from, message }, &mut out);
                }
                let asked = out.iter().filter_map(|output| match output {
                    Output::Send { to, message: Message::PreAccept(_), .. } => Some(to.0),
                    _ => None,
                });
                assert_eq!(asked.collect::<Vec<_>>(), expected, "{takeover}");
            }
        }
    }

    #[test]
    fn a_loaded_leader_marks_no_replica_silent_at_the_fast_path_timeout() {
        assert_eq!(silent(1), [ReplicaId(4)].into_iter().collect());
        assert_eq!(silent(2_000), ReplicaSet::default());
    }
}
