//! Ballots: which requests and replies count, and what the sender of a refused request learns.

use crate::event::{Event, Reason};
use crate::replica::accept::send_accept_reply;
use crate::replica::{Output, Replica, require};
use crate::terms::command::StateMachine;
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::message::{Message, MessageKind, Nack};
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the highest ballot of an instance that this replica has joined.
    pub(super) fn joined_ballot(&self, id: InstanceId) -> Ballot {
        self.durable.instances.get(id).map_or(Ballot::initial(id.replica), |known| known.ballot)
    }

    /// Checks that the replica may act on a request in `ballot`.
    pub(super) fn check_request(
        &self,
        from: ReplicaId,
        request: MessageKind,
        id: InstanceId,
        ballot: Ballot,
    ) -> Result<(), Reason> {
        require(self.rules.owns_ballot(from, ballot), Reason::NotTheLeader)?;
        let Some(known) = self.durable.instances.get(id) else {
            return require(request != MessageKind::Validate, Reason::NotJoined);
        };
        self.rules.refuses(request, ballot, known).map_or(Ok(()), Err)?;
        let recovers = matches!(request, MessageKind::Recover | MessageKind::Validate);
        require(!(recovers && self.may_hide_conflict(id)), Reason::MayHideConflict)
    }

    /// Checks that a reply in `ballot` belongs to an attempt of this replica. Returns the ballot of
    /// the attempt.
    pub(super) fn check_reply(&self, id: InstanceId, ballot: Ballot) -> Result<Ballot, Reason> {
        let own = self.attempts.ballot(id).ok_or(Reason::NotWaiting)?;
        require(self.rules.counts_reply(ballot, own), Reason::StaleBallot)?;
        Ok(own)
    }

    /// Sends the response to an ignored message, if it is a request whose sender can use one.
    pub(super) fn answer_refused(
        &self,
        to: ReplicaId,
        kind: MessageKind,
        id: InstanceId,
        ballot: Option<Ballot>,
        reason: Reason,
        out: &mut Vec<Output>,
    ) {
        use MessageKind::{Accept, PreAccept, Recover, Validate};
        let (PreAccept | Accept | Recover | Validate, Some(ballot)) = (kind, ballot) else {
            return;
        };
        match reason {
            Reason::AlreadyCommitted => self.send_decision(to, id, out),
            Reason::StaleBallot => {
                let nack = Nack { instance: id, ballot: self.joined_ballot(id) };
                out.push(Output::send(to, Message::Nack(nack)));
            }
            Reason::Repeated if kind == PreAccept => self.send_pre_accept_reply(to, id, out),
            Reason::Repeated if kind == Accept => send_accept_reply(to, id, ballot, out),
            Reason::MayHideConflict => self.ask_for_installed(out),
            _ => {}
        }
    }

    fn send_decision(&self, to: ReplicaId, id: InstanceId, out: &mut Vec<Output>) {
        let decision = self.rules.decision(id, &self.durable.instances[id]);
        out.push(Output::send(to, Message::Commit(decision.expect("it is committed"))));
    }

    /// Handles the news that a replica has joined a higher ballot than this one's.
    pub(super) fn on_nack(
        &mut self,
        now: Time,
        message: &Nack,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let own = self.attempts.ballot(message.instance).ok_or(Reason::NotWaiting)?;
        require(message.ballot > own, Reason::StaleBallot)?;
        // Joining is always safe. The next recovery by this replica uses a higher ballot.
        self.join(now, message.instance, message.ballot, out);
        if self.takeover_delay(message.instance).is_some() {
            // The owner is unreachable only from here. Two hurried replicas would outbid each other.
            self.recoveries.stop(message.instance);
            self.recoveries.schedule(now, message.instance, self.timeouts(), &self.options);
        }
        Ok(())
    }

    /// Joins the ballot of another replica. This ends an attempt of this replica.
    pub(super) fn join(
        &mut self,
        now: Time,
        id: InstanceId,
        ballot: Ballot,
        out: &mut Vec<Output>,
    ) {
        self.yield_attempt(now, id, out);
        self.rules.records_promise(self.instance_mut(id), ballot);
        self.emit(out, || Event::Joined { instance: id, ballot });
        self.restart_recovery_timer(now, id);
    }
}
