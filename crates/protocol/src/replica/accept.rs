//! The Accept phase (slow path): a majority votes on a value.

use crate::event::{Cause, Reason};
use crate::replica::state::Stage;
use crate::replica::{Output, Replica, require};
use crate::terms::attributes::Attributes;
use crate::terms::command::{Payload, StateMachine};
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::Path;
use crate::terms::message::{Accept, AcceptReply, Message, MessageKind};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Gives up the fast path and proposes the attributes that follow from all replies.
    pub(super) fn start_accept_phase(
        &mut self,
        now: Time,
        id: InstanceId,
        timed_out: bool,
        out: &mut Vec<Output>,
    ) {
        let (_, tally) = self.attempts.tally(id).expect("this phase follows the PreAccept phase");
        let attributes = self.rules.slow_path(tally);
        let cause = Cause::SlowPath { votes: tally.votes().to_vec(), timed_out };
        // Replicas that have replied to the PreAccept are up, however late their replies were.
        let answered = tally.voters();
        let asked = self.choose_peers(now, self.options.quorums.slow(), answered);
        let payload = self.durable.instances[id].payload.clone().expect("the leader recorded it");
        self.ask_for_votes(now, id, asked, cause, (payload, attributes), out);
        self.note_conflict(now, id);
    }

    /// Votes for a value in the ballot of the attempt, and sends Accept to the `asked` replicas.
    pub(super) fn ask_for_votes(
        &mut self,
        now: Time,
        id: InstanceId,
        asked: ReplicaSet,
        cause: Cause,
        (payload, attributes): (Payload, Attributes),
        out: &mut Vec<Output>,
    ) {
        let stage = Stage::Accepting { asked, voters: ReplicaSet::from_iter([self.options.id]) };
        let ballot = self.attempts.enter(id, stage, self.resend_time(now, 0));
        self.update(id, cause, |it| it.accept(ballot, payload.clone(), attributes), out);
        let message = Message::Accept(Accept { instance: id, ballot, payload, attributes });
        self.send_request(asked, &message, out);
    }

    /// Handles the request of a ballot owner for a vote.
    pub(super) fn on_accept(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: Accept,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let Accept { instance: id, ballot, payload, attributes } = message;
        self.check_request(from, MessageKind::Accept, id, ballot)?;

        if self.joined_ballot(id) < ballot {
            self.yield_attempt(now, id, out);
        }
        let cause = Cause::Accept { from };
        self.update(id, cause, |it| self.rules.records_vote(it, ballot, payload, attributes), out);
        send_accept_reply(from, id, ballot, out);
        self.restart_recovery_timer(now, id);
        Ok(())
    }

    /// Handles the vote of an acceptor.
    pub(super) fn on_accept_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &AcceptReply,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let id = message.instance;
        let ballot = self.check_reply(id, message.ballot)?;
        let voters = self.attempts.voters(id).ok_or(Reason::NotWaiting)?;
        require(self.rules.counts_vote(voters, from), Reason::Repeated)?;

        let accepted = *voters;
        if accepted.len() >= self.options.quorums.slow() {
            let (cause, path) = if ballot.is_initial() {
                (Cause::SlowQuorum { accepted }, Path::Slow)
            } else {
                (Cause::RecoveryQuorum { accepted }, Path::Recovery)
            };
            self.decide(now, id, self.durable.instances[id].attributes, cause, path, out);
        }
        Ok(())
    }
}

/// Sends a vote.
pub(super) fn send_accept_reply(
    to: ReplicaId,
    instance: InstanceId,
    ballot: Ballot,
    out: &mut Vec<Output>,
) {
    out.push(Output::send(to, Message::AcceptReply(AcceptReply { instance, ballot })));
}
