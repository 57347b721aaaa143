//! The Accept phase (slow path): a majority votes on a value.

use crate::attributes::Attributes;
use crate::command::{Payload, StateMachine};
use crate::event::{Cause, Reason};
use crate::id::{Ballot, InstanceId, ReplicaId};
use crate::instance::Path;
use crate::message::{Accept, AcceptReply, Message, MessageKind};
use crate::quorum::ReplicaSet;
use crate::replica::{Attempt, Output, Replica, Stage, send};
use crate::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Gives up the fast path and proposes the attributes that follow from all replies.
    pub(super) fn start_accept_phase(
        &mut self,
        now: Time,
        id: InstanceId,
        timed_out: bool,
        out: &mut Vec<Output>,
    ) {
        let Some(Attempt { stage: Stage::PreAccepting(tally), .. }) = self.attempts.get(id) else {
            unreachable!("the Accept phase follows the PreAccept phase");
        };
        let attributes = (self.options.rules.slow_path)(tally);
        let cause = Cause::SlowPath { votes: tally.votes().to_vec(), timed_out };
        let instance = self.durable.instances.get(id).expect("the leader recorded it");
        let payload = instance.payload.clone().expect("the leader knows its commands");
        self.ask_for_votes(now, id, cause, payload, attributes, out);
    }

    /// Votes for a payload and its attributes in the ballot of the attempt, and sends Accept. In
    /// the initial ballot the leader asks a slow quorum. In a recovery, some replica has probably
    /// failed, so the recovering replica asks all others.
    pub(super) fn ask_for_votes(
        &mut self,
        now: Time,
        id: InstanceId,
        cause: Cause,
        payload: Payload,
        attributes: Attributes,
        out: &mut Vec<Output>,
    ) {
        let asked = if self.attempts[id].ballot.is_initial() {
            // Replicas that have replied to the PreAccept are up, however late their replies were.
            let answered = match &self.attempts[id].stage {
                Stage::PreAccepting(tally) => tally.voters(),
                _ => ReplicaSet::default(),
            };
            self.peers_for(now, self.options.quorums.slow(), answered)
        } else {
            self.peers().collect()
        };
        let voters = ReplicaSet::from_iter([self.options.id]);
        let ballot = self.enter(now, id, Stage::Accepting { asked, voters });
        let vote = payload.clone();
        self.update(id, cause, |instance| instance.accept(ballot, vote, attributes), out);
        let message = Message::Accept(Accept { instance: id, ballot, payload, attributes });
        let first = out.len();
        send(self.peers().filter(|peer| asked.contains(*peer)), &message, out);
        if self.options.rules.is_first_release && ballot.is_initial() {
            self.ask_lagging_last(&mut out[first..]);
        }
    }

    /// Handles the request of a ballot owner for a vote.
    pub(super) fn on_accept(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: Accept,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        let ballot = message.ballot;
        if let Some(reason) = self.reason_to_refuse(from, MessageKind::Accept, id, ballot) {
            self.ignore(from, &Message::Accept(message), reason, out);
            match reason {
                Reason::AlreadyCommitted => self.send_decision(from, id, out),
                Reason::Repeated => Self::send_accept_reply(from, id, ballot, out),
                Reason::StaleBallot => self.send_nack(from, id, out),
                _ => {}
            }
            return;
        }
        if self.durable.instances.get(id).is_some_and(|known| known.ballot < ballot) {
            self.end_attempt(id);
        }
        let Accept { payload, attributes, .. } = message;
        let cause = Cause::Accept { from };
        let records = self.options.rules.records_vote;
        self.update(id, cause, |instance| records(instance, ballot, payload, attributes), out);
        Self::send_accept_reply(from, id, ballot, out);
        self.restart_recovery_timer(now, id);
    }

    fn send_accept_reply(
        to: ReplicaId,
        instance: InstanceId,
        ballot: Ballot,
        out: &mut Vec<Output>,
    ) {
        let reply = AcceptReply { instance, ballot };
        out.push(Output::Send { to, message: Message::AcceptReply(reply) });
    }

    /// Handles the vote of an acceptor.
    pub(super) fn on_accept_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &AcceptReply,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        let rules = self.options.rules;
        let reason = match self.attempts.get_mut(id) {
            Some(Attempt { ballot, .. }) if !(rules.counts_reply)(message.ballot, *ballot) => {
                Some(Reason::StaleBallot)
            }
            Some(Attempt { stage: Stage::Accepting { voters, .. }, .. }) => {
                (!(rules.counts_vote)(voters, from)).then_some(Reason::Repeated)
            }
            Some(_) | None => Some(Reason::NotWaiting),
        };
        if let Some(reason) = reason {
            return self.ignore(from, &Message::AcceptReply(message.clone()), reason, out);
        }
        let Some(Attempt { ballot, stage: Stage::Accepting { voters, .. }, .. }) =
            self.attempts.get(id)
        else {
            unreachable!("the attempt has just counted this vote");
        };
        let accepted = *voters;
        if accepted.len() < self.options.quorums.slow() {
            return;
        }
        let (cause, path) = if ballot.is_initial() {
            (Cause::SlowQuorum { accepted }, Path::Slow)
        } else {
            (Cause::RecoveryQuorum { accepted }, Path::Recovery)
        };
        let instance = self.durable.instances.get(id).expect("the attempt recorded it");
        self.decide(now, id, instance.attributes, cause, path, out);
    }

    /// Sends the Accept again to all replicas that have not voted, even if this replica is thrifty.
    pub(super) fn resend_accept(&mut self, id: InstanceId, out: &mut Vec<Output>) {
        let peers = self.peers();
        let Some(Attempt { ballot, stage: Stage::Accepting { asked, voters }, .. }) =
            self.attempts.get_mut(id)
        else {
            unreachable!("only an attempt that waits for votes repeats its Accept")
        };
        let instance = self.durable.instances.get(id).expect("the attempt recorded it");
        let payload = instance.payload.clone().expect("an accepted instance has a payload");
        let attributes = instance.attributes;
        let message =
            Message::Accept(Accept { instance: id, ballot: *ballot, payload, attributes });
        for to in peers.filter(|peer| !voters.contains(*peer)) {
            asked.insert(to);
            out.push(Output::Send { to, message: message.clone() });
        }
    }
}
