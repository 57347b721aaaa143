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

use std::collections::btree_map::Entry;

use crate::command::StateMachine;
use crate::event::Event;
use crate::id::{InstanceId, ReplicaId};
use crate::message::MessageKind;
use crate::quorum::ReplicaSet;
use crate::replica::{Output, Replica, Stage};
use crate::time::Time;

/// The state of a silent replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Silence {
    /// When this replica last sent it a new request, or marked it silent.
    pub(super) asked: Time,
    /// A reply before this time ends the silence.
    pub(super) deadline: Time,
}

impl<M: StateMachine> Replica<M> {
    /// Returns the replicas that did not reply in time. This replica asks others first.
    pub fn silent(&self) -> ReplicaSet {
        self.silent.keys().copied().collect()
    }

    /// Marks the replicas silent that have not replied to this replica's current request about an
    /// instance.
    pub(super) fn mark_silent(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        if self.options.rules.is_first_release {
            return;
        }
        for peer in self.unanswered(id).iter() {
            if let Entry::Vacant(entry) = self.silent.entry(peer) {
                entry.insert(Silence { asked: now, deadline: now });
                self.emit(out, || Event::Silent { peer, instance: id });
            }
        }
    }

    /// Returns the replicas that have not replied to this replica's current request about an
    /// instance.
    pub(super) fn unanswered(&self, id: InstanceId) -> ReplicaSet {
        match &self.attempts[id].stage {
            Stage::PreAccepting(tally) => tally.outstanding(),
            Stage::Accepting { asked, voters } => asked.without(*voters),
            Stage::Recovering(replies) => {
                self.peers().filter(|peer| !replies.contains_key(peer)).collect()
            }
            Stage::Validating(validation) | Stage::Waiting(validation) => {
                self.peers().filter(|peer| !validation.has_answered(*peer)).collect()
            }
        }
    }

    /// Allows silent replicas a short time to reply to a repeated request. A later reply may be a
    /// late one to the first request.
    pub(super) fn extend_deadlines(&mut self, now: Time) {
        let soon = now + self.timeouts().fast_path;
        for silence in self.silent.values_mut() {
            silence.deadline = silence.deadline.max(soon);
        }
    }

    /// Ends the silence of a replica whose reply arrives in time. A Commit does not count, although
    /// it may be a reply: replicas also send Commits without a request.
    pub(super) fn end_silence(
        &mut self,
        now: Time,
        from: ReplicaId,
        kind: MessageKind,
        out: &mut Vec<Output>,
    ) {
        let is_answer = matches!(
            kind,
            MessageKind::PreAcceptReply
                | MessageKind::AcceptReply
                | MessageKind::RecoverReply
                | MessageKind::ValidateReply
                | MessageKind::Nack
        );
        if is_answer && self.silent.get(&from).is_some_and(|silence| now < silence.deadline) {
            self.silent.remove(&from);
            self.emit(out, || Event::AnswersAgain { peer: from });
        }
    }

    /// Returns the silent replicas that receive a new request: all of them if the quorum needs
    /// them, since any of them may reply; otherwise those that have had no new request for a while.
    pub(super) fn retry(&mut self, now: Time, silent: ReplicaSet, is_needed: bool) -> ReplicaSet {
        let timeouts = self.timeouts();
        let mut retried = ReplicaSet::default();
        for (peer, silence) in self.silent.iter_mut().filter(|(peer, _)| silent.contains(**peer)) {
            if is_needed || now.since(silence.asked) >= timeouts.resend_max {
                retried.insert(*peer);
                silence.asked = now;
                // If each request extended the deadline, any late reply would count.
                if silence.deadline <= now {
                    silence.deadline = now + timeouts.resend;
                }
            }
        }
        retried
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::attributes::Attributes;
    use crate::command::{Command, Operation, RequestId};
    use crate::id::Ballot;
    use crate::kv::Store;
    use crate::message::{Message, PreAcceptReply};
    use crate::replica::{Input, Options};

    /// Returns the replicas that R0 of seven marks silent when the fast-path timer of the first of
    /// `count` commands fires. R1, R2 and R3 have replied; R4 has not.
    fn silent(count: u64) -> ReplicaSet {
        let leader = ReplicaId(0);
        let mut replica = Replica::new(Options::new(leader, 7), Store::default());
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
    fn a_loaded_leader_marks_no_replica_silent_at_the_fast_path_timeout() {
        assert_eq!(silent(1), [ReplicaId(4)].into_iter().collect());
        assert_eq!(silent(2_000), ReplicaSet::default());
    }
}
