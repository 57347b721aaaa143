//! The PreAccept phase: the leader proposes attributes, and acceptors add the interfering instances
//! that they know.

use std::sync::Arc;

use crate::attributes::Attributes;
use crate::command::{Command, Payload, StateMachine};
use crate::event::{Cause, Event, Reason, Timer, TimerKind};
use crate::id::{Ballot, InstanceId, ReplicaId};
use crate::instance::{Path, Proposal};
use crate::message::{Message, MessageKind, PreAccept, PreAcceptReply};
use crate::quorum::{PreAcceptTally, ReplicaSet, Verdict};
use crate::replica::{Attempt, Output, Replica, Stage};
use crate::round_trips::QuorumOrder;
use crate::thresholds::Threshold;
use crate::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Creates an instance for client commands and sends PreAccept to a fast quorum.
    pub(super) fn lead(
        &mut self,
        now: Time,
        commands: Arc<[Command]>,
        instead_of: Option<InstanceId>,
        out: &mut Vec<Output>,
    ) {
        let id = InstanceId::new(self.options.id, self.durable.next_slot);
        self.durable.next_slot += 1;
        let ballot = Ballot::initial(self.options.id);
        let payload = Payload::Commands(commands.clone());
        let truncated = *(self.options.rules.covers_fences)(&self.durable);
        let mut attributes = Attributes { seq: 0, deps: truncated };
        let accesses = self.keys.accesses(&payload);
        self.add_interfering(&accesses, id.replica, &mut attributes);
        self.accesses.insert(id, accesses);
        self.emit(out, || Event::Proposed { instance: id, commands, attributes, instead_of });

        let proposal = Proposal { payload: payload.clone(), attributes };
        self.update(id, Cause::Proposed, |instance| instance.pre_accept(proposal, attributes), out);

        let mut tally = PreAcceptTally::new(self.options.id, attributes);
        let message = Message::PreAccept(PreAccept { instance: id, ballot, payload, attributes });
        let asked = self.peers_for(now, self.options.quorums.fast(), ReplicaSet::default());
        let probes = self.options.quorum_order == QuorumOrder::Nearest;
        let slots = self.options.thresholds[Threshold::ProbeSlots];
        let first = out.len();
        for to in self.peers() {
            let is_probe = || probes && self.round_trips.needs_probe(now, to, id.slot, slots);
            if !(asked.contains(to) || is_probe()) {
                continue;
            }
            if self.options.measures_round_trips() {
                self.round_trips.record_request(now, to, id.slot);
            }
            tally.ask(to);
            out.push(Output::Send { to, message: message.clone() });
        }
        if self.options.rules.is_first_release {
            self.ask_lagging_last(&mut out[first..]);
        }
        self.begin_attempt(now, id, ballot, Stage::PreAccepting(tally));
    }

    /// Handles the proposal of a command leader: adds the interfering instances that this replica
    /// knows.
    pub(super) fn on_pre_accept(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: PreAccept,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        // A PreAccept uses only the initial ballot, which the command leader owns.
        let reason = if message.ballot == Ballot::initial(id.replica) {
            self.reason_to_refuse(from, MessageKind::PreAccept, id, message.ballot)
        } else {
            Some(Reason::NotTheLeader)
        };
        if let Some(reason) = reason {
            self.ignore(from, &Message::PreAccept(message), reason, out);
            match reason {
                Reason::AlreadyCommitted => self.send_decision(from, id, out),
                Reason::Repeated => self.send_pre_accept_reply(from, id, out),
                Reason::StaleBallot => self.send_nack(from, id, out),
                _ => {}
            }
            return;
        }

        let mut attributes = message.attributes;
        let accesses = self.keys.accesses(&message.payload);
        self.add_interfering(&accesses, id.replica, &mut attributes);
        self.accesses.insert(id, accesses);
        let cause = Cause::PreAccept { from, proposal: message.attributes };
        let proposal = Proposal { payload: message.payload, attributes: message.attributes };
        let records = self.options.rules.records_pre_accept;
        self.update(id, cause, |instance| records(instance, proposal, attributes), out);
        self.send_pre_accept_reply(from, id, out);
        self.schedule_recovery(now, id);
    }

    /// Sends the recorded attributes as the reply to a PreAccept. Repetitions get the same reply.
    fn send_pre_accept_reply(&self, to: ReplicaId, id: InstanceId, out: &mut Vec<Output>) {
        let instance = self.durable.instances.get(id).expect("a pre-accepted instance is recorded");
        let ballot = Ballot::initial(id.replica);
        let reply = PreAcceptReply { instance: id, ballot, attributes: instance.attributes };
        out.push(Output::Send { to, message: Message::PreAcceptReply(reply) });
    }

    /// Handles the attributes with which an acceptor has recorded a command.
    pub(super) fn on_pre_accept_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &PreAcceptReply,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        self.round_trips.record_reply(now, from, id.slot);
        let (silent, rules) = (self.silent(), self.options.rules);
        let ignored = |reason| (reason, Message::PreAcceptReply(message.clone()));
        let Some(Attempt { ballot, stage: Stage::PreAccepting(tally), timer, .. }) =
            self.attempts.get_mut(id)
        else {
            let (reason, message) = ignored(Reason::NotWaiting);
            return self.ignore(from, &message, reason, out);
        };
        if !(rules.counts_reply)(message.ballot, *ballot) {
            let (reason, message) = ignored(Reason::StaleBallot);
            return self.ignore(from, &message, reason, out);
        }
        if !tally.record(from, message.attributes) {
            let (reason, message) = ignored(Reason::Repeated);
            return self.ignore(from, &message, reason, out);
        }
        let patient = timer.1.kind != TimerKind::FastPath;
        match (rules.fast_path)(tally, self.options.quorums, silent) {
            Verdict::Fast { holders, attributes } => {
                let cause = Cause::FastQuorum { equal: holders };
                self.decide(now, id, attributes, cause, Path::Fast, out);
            }
            Verdict::Slow if self.options.single_acceptor && (rules.has_single_acceptor)(tally) => {
                let cause = Cause::SingleAcceptor { acceptor: from };
                self.decide(now, id, message.attributes, cause, Path::Fast, out);
            }
            Verdict::Slow => self.start_accept_phase(now, id, false, out),
            // The timer is set once, so later replies do not extend the wait.
            Verdict::FastPossible if patient => {
                let timer = Timer { instance: id, kind: TimerKind::FastPath };
                self.set_timer((now + self.timeouts().fast_path, timer));
            }
            Verdict::FastPossible | Verdict::Waiting => {}
        }
    }

    /// Sends the PreAccept again to all replicas that have not replied, even if this replica is
    /// thrifty.
    pub(super) fn resend_pre_accept(&mut self, id: InstanceId, out: &mut Vec<Output>) {
        let peers = self.peers();
        let Some(Attempt { ballot, stage: Stage::PreAccepting(tally), .. }) =
            self.attempts.get_mut(id)
        else {
            unreachable!("only an attempt that waits for these replies repeats its PreAccept")
        };
        let instance = self.durable.instances.get(id).expect("the leader recorded it");
        let Proposal { payload, attributes } =
            instance.initial.clone().expect("the leader knows its proposal");
        let message =
            Message::PreAccept(PreAccept { instance: id, ballot: *ballot, payload, attributes });
        let voters = tally.voters();
        for to in peers.filter(|peer| !voters.contains(*peer)) {
            tally.ask(to);
            out.push(Output::Send { to, message: message.clone() });
        }
    }
}
