//! The PreAccept phase: the leader proposes attributes, and acceptors add the interfering instances
//! that they know.

use std::sync::Arc;

use crate::event::{Cause, Event, Reason};
use crate::replica::state::Stage;
use crate::replica::{Output, Replica, require};
use crate::terms::attributes::Attributes;
use crate::terms::command::{Command, Payload, StateMachine};
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::{Path, Proposal};
use crate::terms::message::{Message, MessageKind, PreAccept, PreAcceptReply};
use crate::terms::quorum::{PreAcceptTally, ReplicaSet, Verdict};
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Handles commands from clients. All new commands become one instance. A repeated command gets
    /// the answer of the first one, at once or after its execution.
    pub(super) fn on_propose(
        &mut self,
        now: Time,
        mut commands: Vec<Command>,
        out: &mut Vec<Output>,
    ) {
        if self.missing().is_some() {
            // The host has checked this and has rejected the commands.
            return;
        }
        commands.retain(|command| {
            self.store.prepare(command);
            let (is_repeated, reply) = self.store.requests.is_repeated(command);
            if is_repeated {
                self.emit(out, || Event::Repeated { request: command.request.clone() });
                out.extend(reply.map(Output::Reply));
            } else {
                self.store.requests.open(command, now);
            }
            !is_repeated
        });
        if commands.is_empty() {
            return;
        }
        match self.cause_to_hold(now, commands.iter().map(|command| &command.operation)) {
            None => self.lead(now, commands.into(), None, out),
            Some(cause) => self.hold(cause, commands, out),
        }
    }

    /// Creates an instance for client commands and sends PreAccept to a fast quorum.
    pub(super) fn lead(
        &mut self,
        now: Time,
        commands: Arc<[Command]>,
        instead_of: Option<InstanceId>,
        out: &mut Vec<Output>,
    ) {
        if self.is_sealed() {
            return self.defer(&commands, instead_of, out);
        }
        let id = InstanceId::new(self.options.id, self.durable.next_slot);
        self.durable.next_slot += 1;
        let payload = Payload::Commands(commands.clone());
        let truncated = Attributes { seq: 0, deps: *self.rules.covers_fences(&self.durable) };
        let attributes = self.add_interfering(id, &payload, truncated);
        self.emit(out, || Event::Proposed { instance: id, commands, attributes, instead_of });

        let proposal = Proposal { payload: payload.clone(), attributes };
        self.update(id, Cause::Proposed, |instance| instance.pre_accept(proposal, attributes), out);

        let chosen = self.choose_peers(now, self.options.quorums.fast(), ReplicaSet::default());
        let asked = self.peers.pre_accept(now, id.slot, chosen, &self.options);
        let mut tally = PreAcceptTally::new(self.options.id, attributes);
        asked.iter().for_each(|peer| tally.ask(peer));
        let ballot = Ballot::initial(self.options.id);
        self.attempts.begin(id, ballot, Stage::PreAccepting(tally), self.resend_time(now, 0));
        let message = Message::PreAccept(PreAccept { instance: id, ballot, payload, attributes });
        self.send_request(asked, &message, out);
        self.note_conflict(now, id);
    }

    /// Handles the proposal of a command leader: adds the interfering instances that this replica
    /// knows.
    pub(super) fn on_pre_accept(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: PreAccept,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let PreAccept { instance: id, ballot, payload, attributes: proposed } = message;
        require(ballot == Ballot::initial(id.replica), Reason::NotTheLeader)?;
        self.check_request(from, MessageKind::PreAccept, id, ballot)?;

        let attributes = self.add_interfering(id, &payload, proposed);
        let cause = Cause::PreAccept { from, proposal: proposed };
        let proposal = Proposal { payload, attributes: proposed };
        self.update(id, cause, |it| self.rules.records_pre_accept(it, proposal, attributes), out);
        self.send_pre_accept_reply(from, id, out);
        self.schedule_recovery(now, id);
        Ok(())
    }

    /// Returns `attributes` with the known instances that interfere with a new one, and the fence.
    fn add_interfering(
        &mut self,
        id: InstanceId,
        payload: &Payload,
        mut attributes: Attributes,
    ) -> Attributes {
        attributes.merge(&self.conflicts.attributes(id, payload, &self.options));
        if self.conflicts.has_scan(id) {
            self.rules.orders_scans(&mut attributes.deps, &self.known_writes(id));
        }
        attributes.deps.merge(self.rules.fence(&self.durable));
        attributes
    }

    /// Sends the recorded attributes as the reply to a PreAccept. Repetitions get the same reply.
    pub(super) fn send_pre_accept_reply(
        &self,
        to: ReplicaId,
        id: InstanceId,
        out: &mut Vec<Output>,
    ) {
        let attributes = self.durable.instances[id].attributes;
        let reply =
            PreAcceptReply { instance: id, ballot: Ballot::initial(id.replica), attributes };
        out.push(Output::send(to, Message::PreAcceptReply(reply)));
    }

    /// Handles the attributes with which an acceptor has recorded a command.
    pub(super) fn on_pre_accept_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &PreAcceptReply,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let id = message.instance;
        self.peers.record_pre_accept_reply(now, from, id.slot);
        let (ballot, tally) = self.attempts.tally(id).ok_or(Reason::NotWaiting)?;
        require(self.rules.counts_reply(message.ballot, ballot), Reason::StaleBallot)?;
        require(tally.record(from, message.attributes), Reason::Repeated)?;

        match self.rules.fast_path(tally, self.options.quorums, self.peers.silent()) {
            Verdict::Fast { holders, attributes } => {
                let cause = Cause::FastQuorum { equal: holders };
                self.decide(now, id, attributes, cause, Path::Fast, out);
            }
            Verdict::Slow
                if self.options.single_acceptor && self.rules.has_single_acceptor(tally) =>
            {
                let cause = Cause::SingleAcceptor { acceptor: from };
                self.decide(now, id, message.attributes, cause, Path::Fast, out);
            }
            Verdict::Slow => self.start_accept_phase(now, id, false, out),
            Verdict::FastPossible => {
                self.attempts.await_fast_quorum(id, now + self.timeouts().fast_path);
            }
            Verdict::Waiting => {}
        }
        Ok(())
    }
}
