//! The agreement on the next epoch: single-decree Paxos, whose first phase also seals the log.
//!
//! A stale ballot gets no Nack. Its receiver is sealed, and so has a timer to complete the change itself.

use std::sync::Arc;

use crate::event::{ChangeEvent, Reason};
use crate::image::{ChangeAttempt, ChangeStage};
use crate::membership::Participant;
use crate::replica::{Output, require};
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::epoch::{ChangeRequest, Epoch, Member, Seal};
use crate::terms::id::{Ballot, ReplicaId};
use crate::terms::message::{ChangeMessage, MessageKind};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

impl<M: StateMachine> Participant<M> {
    /// Begins a change, unless [`ChangeRequest::check`] refuses it.
    pub(crate) fn request(&mut self, now: Time, request: &ChangeRequest, out: &mut Vec<Output>) {
        if request.check(self.replica.options(), self.membership()).is_ok() {
            let start = self.begin_step(out);
            self.begin_ballot(1, request.members.clone(), out);
            self.end_step(now, &start, out);
        }
    }

    /// Handles a message about the change that ends the present epoch.
    pub(super) fn on_change(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: ChangeMessage,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        match message {
            ChangeMessage::Seal { ballot, wanted } => {
                self.check_request(from, MessageKind::Seal, ballot, out)?;
                let Seal { limit, vote, .. } = self.promise(ballot, wanted, out).clone();
                self.send(from.into(), ChangeMessage::SealReply { ballot, limit, vote }, out);
            }
            ChangeMessage::SealReply { ballot, limit, vote } => {
                self.on_seal_reply(from, ballot, &limit, vote, out)?;
            }
            ChangeMessage::Close { ballot, next } => {
                self.check_request(from, MessageKind::Close, ballot, out)?;
                self.check_successor(&next)?;
                self.vote(ballot, next, out);
                self.send(from.into(), ChangeMessage::CloseReply { ballot }, out);
            }
            ChangeMessage::CloseReply { ballot } => self.on_close_reply(now, from, ballot, out)?,
            ChangeMessage::Closed { next } => {
                require(self.membership().decision().is_none(), Reason::Repeated)?;
                self.close(now, next, out)?;
            }
            ChangeMessage::FetchEpoch => self.send_started(from.into(), out),
            ChangeMessage::Started { .. } => unreachable!("it is valid in every epoch"),
        }
        Ok(())
    }

    /// S5: takes an undecided change over, or repeats the decision.
    pub(super) fn repeat_seal(&mut self, out: &mut Vec<Output>) {
        let Some(seal) = &self.membership().seal else { return };
        if seal.decision.is_some() {
            self.send_closed(self.replica.others(), out);
        } else if self.rules().retries() && seal.promised.round < Ballot::ROUND_MAX {
            self.begin_ballot(seal.promised.round + 1, seal.wanted.clone(), out);
        }
    }

    fn begin_ballot(&mut self, round: u32, wanted: Vec<Member>, out: &mut Vec<Output>) {
        let ballot = Ballot { round, replica: self.replica.id() };
        let Seal { limit: cut, vote, .. } = self.promise(ballot, wanted.clone(), out).clone();
        self.begin_stage(ballot, ChangeStage::Sealing { cut, vote });
        self.send(self.replica.others(), ChangeMessage::Seal { ballot, wanted }, out);
    }

    fn begin_stage(&mut self, ballot: Ballot, stage: ChangeStage) {
        self.change.attempt = Some(ChangeAttempt { ballot, replied: ballot.replica.into(), stage });
    }

    fn check_request(
        &self,
        from: ReplicaId,
        kind: MessageKind,
        ballot: Ballot,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        require(ballot.replica == from, Reason::NotTheLeader)?;
        let Some(seal) = &self.membership().seal else { return Ok(()) };
        if seal.decision.is_some() {
            self.send_closed(from.into(), out);
            return Err(Reason::AlreadyCommitted);
        }
        require(self.rules().permits_ballot(kind, ballot, seal.promised), Reason::StaleBallot)
    }

    /// Checks that an epoch can follow the present one.
    fn check_successor(&self, next: &Epoch) -> Result<(), Reason> {
        let (own, durable) = (self.replica.id(), self.replica.durable());
        require(self.replica.range().successor(self.membership(), next), Reason::OtherEpoch)?;
        require(self.replica.options().permits_size(next.members.len()), Reason::OtherEpoch)?;
        require(next.cut().prefix(own) <= durable.next_slot, Reason::NeverLed)
    }

    /// S1: seals the log unless it is sealed, and joins a ballot. This ends an attempt of this replica.
    fn promise(&mut self, ballot: Ballot, wanted: Vec<Member>, out: &mut Vec<Output>) -> &mut Seal {
        (self.change.attempt, self.change.due) = (None, None);
        let limit = self.rules().limit(self.replica.id(), self.replica.durable());
        if self.membership().seal.is_none() {
            self.change.tries = 0;
            self.report(ChangeEvent::Sealed(limit), out);
        }
        let new = Seal { limit, promised: ballot, wanted: Vec::new(), vote: None, decision: None };
        let seal = self.replica.membership_mut().seal.get_or_insert(Box::new(new));
        (seal.promised, seal.wanted) = (ballot.max(seal.promised), wanted);
        seal
    }

    /// S2: with the promises of a majority, proposes the next epoch.
    fn on_seal_reply(
        &mut self,
        from: ReplicaId,
        ballot: Ballot,
        limit: &Dependencies,
        voted: Option<(Ballot, Arc<Epoch>)>,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        voted.iter().try_for_each(|(_, next)| self.check_successor(next))?;
        let (rules, quorums) = (self.rules(), self.replica.options().quorums);
        let attempt = self.change.attempt.as_mut().filter(|it| it.ballot == ballot);
        let Some(ChangeAttempt { replied, stage: ChangeStage::Sealing { cut, vote }, .. }) =
            attempt
        else {
            return Err(Reason::NotWaiting);
        };
        require(replied.insert(from), Reason::Repeated)?;
        rules.extends_cut(cut, limit);
        *vote = vote.take().max(voted);
        if replied.len() >= quorums.slow() {
            let own = self.replica.durable().membership();
            let wanted = own.seal.as_ref().expect("the ballot began with a promise").wanted.clone();
            let new = own.successor(quorums.replicas(), wanted, cut);
            let next = Arc::new(rules.proposes(vote.as_ref().map(|(_, voted)| &**voted), new));
            self.check_successor(&next)?;
            self.vote(ballot, next.clone(), out);
            self.begin_stage(ballot, ChangeStage::Closing(next.clone()));
            self.send(self.replica.others(), ChangeMessage::Close { ballot, next }, out);
        }
        Ok(())
    }

    /// S3: a vote is also a promise.
    fn vote(&mut self, ballot: Ballot, next: Arc<Epoch>, out: &mut Vec<Output>) {
        self.promise(ballot, next.members.clone(), out).vote = Some((ballot, next.clone()));
        self.report(ChangeEvent::Voted(ballot, next), out);
    }

    /// S4: the votes of a majority decide.
    fn on_close_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        ballot: Ballot,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let attempt = self.change.attempt.as_mut().filter(|it| it.ballot == ballot);
        let Some(ChangeAttempt { replied, stage: ChangeStage::Closing(next), .. }) = attempt else {
            return Err(Reason::NotWaiting);
        };
        require(replied.insert(from), Reason::Repeated)?;
        if replied.len() < self.replica.options().quorums.slow() {
            return Ok(());
        }
        let next = next.clone();
        self.close(now, next, out)
    }

    /// D1: records the decision, and begins to drain.
    pub(super) fn close(
        &mut self,
        now: Time,
        next: Arc<Epoch>,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        self.check_successor(&next)?;
        let rules = self.rules();
        let seal = self.promise(Ballot::initial(self.replica.id()), next.members.clone(), out);
        (seal.limit, seal.decision) =
            (rules.final_limit(seal.limit, next.cut()), Some(next.clone()));
        self.report(ChangeEvent::Closed(next), out);
        // Every replica passes the decision on, so that it precedes the repeated requests on each link.
        self.send_closed(self.replica.others(), out);
        self.replica.begin_drain(now, out);
        Ok(())
    }

    /// Sends the decision, if this replica knows it.
    pub(super) fn send_closed(&self, receivers: ReplicaSet, out: &mut Vec<Output>) {
        if let Some(next) = self.membership().decision() {
            self.send(receivers, ChangeMessage::Closed { next: next.clone() }, out);
        }
    }
}
