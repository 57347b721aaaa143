//! Infers the events of external replicas from their messages.
//!
//! Every message reveals the state of its sender: a replica that replies to a PreAccept has
//! recorded these attributes, and a replica that sends a Commit has decided.
//! [`epaxos_protocol::terms::message`] documents what each message promises. The checkers compare the inferred
//! events of all replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::host::step::Effect;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Operation, Payload};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::{Commit, Envelope, Message, PreAccept};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The state of all replicas, inferred from their messages so far.
#[derive(Debug, Default)]
pub(crate) struct InferredEvents {
    /// The state of each instance at each replica, as the replica reported it.
    known: BTreeMap<(ReplicaId, InstanceId), InferredInstance>,
    /// The first proposal of each instance.
    proposals: BTreeMap<InstanceId, (Payload, Attributes)>,
    /// The value of the Accept messages in each ballot.
    ballots: BTreeMap<(InstanceId, Ballot), (Payload, Attributes)>,
    /// The replicas whose reply in this phase reached the owner of the ballot: a matching
    /// PreAcceptReply or an AcceptReply.
    voters: BTreeMap<(InstanceId, Ballot, Phase), Vec<ReplicaId>>,
    /// The PreAcceptReplies that reached the command leader, in order of arrival.
    replies: BTreeMap<InstanceId, Vec<(ReplicaId, Attributes)>>,
    /// The sender of the first Commit that reached a replica, for each instance.
    informed_by: BTreeMap<(ReplicaId, InstanceId), ReplicaId>,
    /// The highest ballot in which a replica (first) has replied to another one (second), for each
    /// instance.
    answered: BTreeMap<(ReplicaId, ReplicaId, InstanceId), Ballot>,
    /// The operations that clients have requested.
    requested: BTreeSet<Operation>,
    /// The first instance that carried these commands.
    led: BTreeMap<Arc<[Command]>, InstanceId>,
}

/// The state of an instance at a replica, as the replica reported it.
#[derive(Clone, Debug)]
struct InferredInstance {
    phase: Phase,
    ballot: Ballot,
    attributes: Attributes,
    payload: Option<Payload>,
}

impl InferredEvents {
    /// Records a request of a client.
    pub(crate) fn record_request(&mut self, operation: &Operation) {
        self.requested.insert(operation.clone());
    }

    /// Returns the events that a message reveals, followed by its sending.
    pub(crate) fn effects(&mut self, envelope: &Envelope) -> Vec<Effect> {
        let events = self.events(envelope).into_iter().map(Box::new).map(Effect::Event);
        events.chain([Effect::Send(envelope.clone())]).collect()
    }

    /// Returns the events at the sender that a message implies.
    fn events(&mut self, envelope: &Envelope) -> Vec<Event> {
        let sender = envelope.id.sender;
        if let Some(event) = self.ballot_regression(envelope) {
            return vec![event];
        }
        match &envelope.message {
            Message::PreAccept(message) => self.proposal(sender, message),
            Message::PreAcceptReply(message) => {
                let (id, from) = (message.instance, message.instance.replica);
                let Some((payload, proposal)) = self.proposals.get(&id).cloned() else {
                    return Vec::new();
                };
                let record = (Phase::PreAccepted, message.ballot, message.attributes);
                self.record(sender, id, record, &payload, Cause::PreAccept { from, proposal })
            }
            Message::Accept(message) => {
                let (id, ballot) = (message.instance, message.ballot);
                let voted = (message.payload.clone(), message.attributes);
                self.ballots.entry((id, ballot)).or_insert(voted);
                let replies = self.votes_behind(id, message.attributes);
                let slow_path = Cause::SlowPath { votes: replies, timed_out: false };
                let cause =
                    if ballot.is_initial() { slow_path } else { Cause::Accept { from: sender } };
                let record = (Phase::Accepted, ballot, message.attributes);
                self.record(sender, id, record, &message.payload, cause)
            }
            Message::AcceptReply(message) => {
                let (id, ballot) = (message.instance, message.ballot);
                let Some((payload, attributes)) = self.ballots.get(&(id, ballot)).cloned() else {
                    return Vec::new();
                };
                let cause = Cause::Accept { from: ballot.replica };
                self.record(sender, id, (Phase::Accepted, ballot, attributes), &payload, cause)
            }
            Message::Commit(message) => self.decision(sender, message),
            Message::Recover(message) => self.join(sender, message.instance, message.ballot, true),
            Message::RecoverReply(message) => {
                self.join(sender, message.instance, message.ballot, false)
            }
            Message::ValidateReply(message) => {
                self.join(sender, message.instance, message.ballot, false)
            }
            Message::Nack(message) => self.join(sender, message.instance, message.ballot, false),
            Message::Validate(_)
            | Message::Waiting(_)
            | Message::Executed(_)
            | Message::Fetch(_)
            | Message::Truncated(_)
            | Message::FetchSnapshot(_)
            | Message::SnapshotPart(_)
            | Message::Change(_) => Vec::new(),
        }
    }

    /// Detects a reply in a lower ballot than an earlier reply to the same replica. Messages
    /// between two replicas arrive in order, so the sender has returned to the lower ballot.
    fn ballot_regression(&mut self, envelope: &Envelope) -> Option<Event> {
        let (Message::PreAcceptReply(_)
        | Message::AcceptReply(_)
        | Message::RecoverReply(_)
        | Message::ValidateReply(_)) = &envelope.message
        else {
            return None;
        };
        let (instance, ballot) = (envelope.message.instance(), envelope.message.ballot()?);
        let stream = (envelope.id.sender, envelope.to, instance);
        let highest = self.answered.entry(stream).or_insert(ballot);
        if ballot < *highest {
            return Some(Event::Joined { instance, ballot });
        }
        *highest = ballot;
        None
    }

    /// Infers a proposal from a PreAccept.
    fn proposal(&mut self, sender: ReplicaId, message: &PreAccept) -> Vec<Event> {
        let (id, proposed) = (message.instance, message.attributes);
        self.proposals.entry(id).or_insert((message.payload.clone(), proposed));
        let mut events = Vec::new();
        if !self.known.contains_key(&(sender, id))
            && let Payload::Commands(commands) = &message.payload
            // A replica can propose only commands that clients requested.
            && commands.iter().all(|command| self.requested.contains(&command.operation))
        {
            let first = *self.led.entry(commands.clone()).or_insert(id);
            events.push(Event::Proposed {
                instance: id,
                commands: commands.clone(),
                attributes: proposed,
                instead_of: (first != id).then_some(first),
            });
        }
        let record = (Phase::PreAccepted, message.ballot, proposed);
        events.extend(self.record(sender, id, record, &message.payload, Cause::Proposed));
        events
    }

    /// Returns the proposal and the replies that have reached the leader, if they explain its
    /// Accept: they differ, and their union is `accepted`. Otherwise the reason for the slow path is
    /// unknown, and the list is empty.
    fn votes_behind(&self, id: InstanceId, accepted: Attributes) -> Vec<(ReplicaId, Attributes)> {
        let Some((_, proposal)) = self.proposals.get(&id) else { return Vec::new() };
        let replies = self.replies.get(&id).into_iter().flatten().copied();
        let votes: Vec<_> = std::iter::once((id.replica, *proposal)).chain(replies).collect();
        let mut union = *proposal;
        for (_, vote) in &votes {
            union.merge(vote);
        }
        if union == accepted && union != *proposal { votes } else { Vec::new() }
    }

    /// Infers a decision from a Commit.
    fn decision(&mut self, sender: ReplicaId, message: &Commit) -> Vec<Event> {
        let id = message.instance;
        let known = self.known.get(&(sender, id));
        let ballot = known.map_or(Ballot::initial(id.replica), |known| known.ballot);
        let quorum = |phase| {
            let voters = self.voters.get(&(id, ballot, phase)).into_iter().flatten();
            voters.copied().chain([sender]).collect::<ReplicaSet>()
        };
        let cause = match (self.informed_by.get(&(sender, id)), message.path) {
            // The sender passes on the decision of another replica.
            (Some(from), path) => Cause::Committed { from: *from, path },
            (None, Path::Fast) => Cause::FastQuorum { equal: quorum(Phase::PreAccepted) },
            (None, Path::Slow) => Cause::SlowQuorum { accepted: quorum(Phase::Accepted) },
            (None, Path::Recovery) => Cause::RecoveryQuorum { accepted: quorum(Phase::Accepted) },
        };
        let record = (Phase::Committed, ballot, message.attributes);
        self.record(sender, id, record, &message.payload, cause)
    }

    /// Records the delivery of a message. Only delivered votes count for a quorum.
    pub(crate) fn delivered(&mut self, envelope: &Envelope) {
        let (id, ballot, phase) = match &envelope.message {
            Message::Commit(message) => {
                self.informed_by
                    .entry((envelope.to, message.instance))
                    .or_insert(envelope.id.sender);
                return;
            }
            Message::PreAcceptReply(message) => {
                let replies = self.replies.entry(message.instance).or_default();
                if replies.iter().all(|(from, _)| *from != envelope.id.sender) {
                    replies.push((envelope.id.sender, message.attributes));
                }
                let proposed = self.proposals.get(&message.instance);
                if proposed.is_none_or(|(_, attributes)| *attributes != message.attributes) {
                    return;
                }
                (message.instance, message.ballot, Phase::PreAccepted)
            }
            Message::AcceptReply(message) => (message.instance, message.ballot, Phase::Accepted),
            _ => return,
        };
        self.voters.entry((id, ballot, phase)).or_default().push(envelope.id.sender);
    }

    /// Records the state of an instance at a replica. Returns an event if the state is new or
    /// contradicts an earlier report.
    fn record(
        &mut self,
        sender: ReplicaId,
        id: InstanceId,
        (phase, ballot, attributes): (Phase, Ballot, Attributes),
        payload: &Payload,
        cause: Cause,
    ) -> Vec<Event> {
        let known = self.known.get(&(sender, id));
        let (from, before) = known.map_or((Phase::Initial, Attributes::default()), |known| {
            (known.phase, known.attributes)
        });
        let nothing_new = known.is_some_and(|known| {
            // A reply can arrive after its sender has moved on, because messages to different
            // receivers arrive in any order.
            let moved_on = known.ballot > ballot || known.phase > phase && known.ballot == ballot;
            let is_same = known.attributes == attributes && known.payload.as_ref() == Some(payload);
            match known.phase {
                Phase::Committed | Phase::Executed => {
                    is_same || phase < Phase::Committed && moved_on
                }
                before => moved_on || is_same && (before, known.ballot) == (phase, ballot),
            }
        });
        if nothing_new {
            return Vec::new();
        }
        let reported = Some(payload.clone());
        let instance = InferredInstance { phase, ballot, attributes, payload: reported };
        self.known.insert((sender, id), instance);
        vec![Event::Status(StatusChange {
            instance: id,
            from,
            to: phase,
            ballot,
            payload: payload.clone(),
            before,
            after: attributes,
            cause,
        })]
    }

    /// Records that a replica has joined a ballot of an instance.
    fn join(
        &mut self,
        sender: ReplicaId,
        instance: InstanceId,
        ballot: Ballot,
        recovers: bool,
    ) -> Vec<Event> {
        let first = InferredInstance {
            phase: Phase::Initial,
            ballot: Ballot::initial(instance.replica),
            attributes: Attributes::default(),
            payload: None,
        };
        let known = self.known.entry((sender, instance)).or_insert(first);
        if known.ballot >= ballot || known.phase.is_committed() {
            return Vec::new();
        }
        known.ballot = ballot;
        vec![if recovers {
            Event::Recovering { instance, ballot }
        } else {
            Event::Joined { instance, ballot }
        }]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::command::RequestId;
    use epaxos_protocol::terms::id::MessageId;
    use epaxos_protocol::terms::message::{Accept, PreAcceptReply, RecoverReply};

    const R: [ReplicaId; 3] = [ReplicaId(0), ReplicaId(1), ReplicaId(2)];
    const ID: InstanceId = InstanceId { replica: R[0], slot: 0 };
    const RECOVERY: Ballot = Ballot { round: 1, replica: R[2] };

    fn send(
        inferred: &mut InferredEvents,
        from: ReplicaId,
        to: ReplicaId,
        message: Message,
    ) -> Vec<Event> {
        let id = MessageId { sender: from, number: 0, copy: 0 };
        inferred.events(&Envelope { id, to, message, epoch: 0 })
    }

    fn payload(value: &str) -> Payload {
        let operation = Operation::put("x", value);
        Payload::one(Command { request: RequestId::named("ann", 0), operation })
    }

    fn pre_accept() -> Message {
        let (ballot, attributes) = (Ballot::initial(R[0]), Attributes::FIRST);
        Message::PreAccept(PreAccept { instance: ID, ballot, payload: payload("1"), attributes })
    }

    fn pre_accepted() -> Message {
        let (ballot, attributes) = (Ballot::initial(R[0]), Attributes::FIRST);
        Message::PreAcceptReply(PreAcceptReply { instance: ID, ballot, attributes })
    }

    fn joined() -> Message {
        Message::RecoverReply(Box::new(RecoverReply {
            instance: ID,
            ballot: RECOVERY,
            phase: Phase::Initial,
            accepted_ballot: Ballot::initial(R[0]),
            payload: None,
            attributes: Attributes::default(),
            initial: None,
        }))
    }

    fn committed(value: &str) -> Message {
        let (payload, attributes) = (payload(value), Attributes::FIRST);
        Message::Commit(Commit { instance: ID, payload, attributes, path: Path::Fast })
    }

    #[test]
    fn a_later_reply_in_a_lower_ballot_is_a_regression() {
        let mut inferred = InferredEvents::default();
        send(&mut inferred, R[0], R[1], pre_accept());
        let first = send(&mut inferred, R[1], R[2], joined());
        assert_eq!(first, [Event::Joined { instance: ID, ballot: RECOVERY }]);
        // A reply to another replica may have been sent earlier.
        assert_eq!(send(&mut inferred, R[1], R[0], pre_accepted()), []);
        let back = send(&mut inferred, R[1], R[2], pre_accepted());
        assert_eq!(back, [Event::Joined { instance: ID, ballot: Ballot::initial(R[0]) }]);
    }

    fn deliver(inferred: &mut InferredEvents, from: ReplicaId, to: ReplicaId, message: Message) {
        send(inferred, from, to, message.clone());
        let id = MessageId { sender: from, number: 0, copy: 0 };
        inferred.delivered(&Envelope { id, to, message, epoch: 0 });
    }

    fn cause(events: &[Event]) -> String {
        let [Event::Status(change)] = events else { panic!("{events:?}") };
        change.cause.to_string()
    }

    #[test]
    fn the_slow_path_has_a_reason_only_if_the_replies_explain_the_accept() {
        let (instance, ballot) = (ID, Ballot::initial(R[0]));
        let with = |seq| Attributes { seq, ..Attributes::FIRST };
        for (replied, accepted, reason) in
            [(2, 2, "attributes differ"), (1, 1, "reason unknown"), (2, 3, "reason unknown")]
        {
            let mut inferred = InferredEvents::default();
            deliver(&mut inferred, R[0], R[1], pre_accept());
            let reply = PreAcceptReply { instance, ballot, attributes: with(replied) };
            deliver(&mut inferred, R[1], R[0], Message::PreAcceptReply(reply));
            let (payload, attributes) = (payload("1"), with(accepted));
            let accept = Message::Accept(Accept { instance, ballot, payload, attributes });
            let events = send(&mut inferred, R[0], R[1], accept);
            assert_eq!(cause(&events), format!("slow path: {reason}"));
        }
    }

    #[test]
    fn a_replica_that_passes_on_a_decision_has_counted_no_quorum() {
        let mut inferred = InferredEvents::default();
        deliver(&mut inferred, R[0], R[1], committed("1"));
        let events = send(&mut inferred, R[1], R[2], committed("1"));
        assert_eq!(cause(&events), "Commit from R0, fast path");
    }

    #[test]
    fn a_command_that_no_client_requested_has_no_proposal() {
        let mut inferred = InferredEvents::default();
        let led = |events: &[Event]| events.iter().any(|it| matches!(it, Event::Proposed { .. }));
        assert!(!led(&send(&mut inferred, R[0], R[1], pre_accept())));
        let mut inferred = InferredEvents::default();
        inferred.record_request(&Operation::put("x", "1"));
        assert!(led(&send(&mut inferred, R[0], R[1], pre_accept())));
        assert!(!led(&send(&mut inferred, R[0], R[2], pre_accept())));
    }

    #[test]
    fn a_repeated_decision_has_no_event_and_a_different_one_has() {
        let mut inferred = InferredEvents::default();
        send(&mut inferred, R[0], R[1], pre_accept());
        assert_eq!(send(&mut inferred, R[0], R[1], committed("1")).len(), 1);
        assert_eq!(send(&mut inferred, R[0], R[2], committed("1")), []);
        assert_eq!(send(&mut inferred, R[0], R[2], committed("2")).len(), 1);
    }
}
