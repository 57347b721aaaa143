//! Limits on the slots and `seq` values that a message may name, and on the memory for instances
//! that are not executed.
//!
//! The conflict index and the execution graph trust the slots that a message names: after one PreAccept for slot 2^60,
//! every later command on its key would wait for all slots before that one. A replica therefore ignores a message that
//! names more than a correct peer can, as if the network had lost it. A replica that was down for a long time may
//! receive such a message from a correct peer. It then fetches the missing instances from the sender, and accepts later
//! messages. If the sender does not lead that row, the leader may be down, so the replica also sets a `recover` timer
//! for the first undecided slot.
//!
//! A `seq` is too high if it exceeds the number of all permitted slots. In its own row, a replica permits only the
//! slots that it has led.

use crate::event::Reason;
use crate::replica::{Output, Replica, require};
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Command, StateMachine};
use crate::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use crate::terms::message::{Commit, Message, SnapshotContent, ValidateReply};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

/// The approximate size of an instance without its keys and values, in bytes. Includes the numbers
/// of its keys, its timer and its vertex in the execution graph.
const INSTANCE_BYTES: u64 = 768;

impl<M: StateMachine> Replica<M> {
    /// Returns the approximate memory for commands that are not executed, in bytes.
    pub fn backlog_bytes(&self) -> u64 {
        // The next epoch leads all deferred commands at once, and must have room for their instances.
        let instances =
            self.unexecuted() + (self.recoveries.waiting().len() + self.held.deferred()) as u64;
        self.unexecuted_bytes + instances * INSTANCE_BYTES + self.held.bytes() + self.losses.bytes()
    }

    /// Returns the number of instances in the log that are not executed.
    pub(super) fn unexecuted(&self) -> u64 {
        let retained = self.executed() - self.durable.truncated.slots_beyond(&Dependencies::NONE);
        self.durable.instances.len() as u64 - retained
    }

    /// Whether the replica has room for new commands from clients.
    pub fn has_room(&self) -> bool {
        self.backlog_bytes() < self.options.thresholds[Threshold::BacklogBytes]
    }

    /// Returns the number of keys with a record of the writes of named clients.
    pub fn write_records(&self) -> usize {
        self.store.requests.written_keys()
    }

    /// Whether a command repeats an earlier request, and so has no effect of its own.
    pub fn is_repetition(&self, command: &Command) -> bool {
        self.store.requests.is_repeated(command).0
    }

    /// Checks what applies to every message, before its handler sees it.
    pub(super) fn admit(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &Message,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let about = message.instance();
        // Recording it would take the slot of a command that this replica has yet to lead.
        let is_unused = about.replica == self.options.id && about.slot >= self.durable.next_slot;
        require(!is_unused, Reason::NeverLed)?;
        let is_progress = matches!(
            message,
            Message::Executed(_)
                | Message::Truncated(_)
                | Message::FetchSnapshot(_)
                | Message::SnapshotPart(_)
        );
        if self.is_lagging(from) && !is_progress && !matches!(message, Message::Commit(_)) {
            self.send_truncated(from, out);
            return Err(Reason::SenderLagging);
        }
        require(is_progress || !self.durable.truncated.contains(about), Reason::Truncated)?;
        self.check_limits(message).inspect_err(|_| self.fetch_gap(now, from, message, out))
    }

    /// Checks that a message names no slot or `seq` that is too high, and that the replica has room
    /// for it.
    fn check_limits(&self, message: &Message) -> Result<(), Reason> {
        require(!self.exceeds_reach(message), Reason::TooFarAhead)?;
        let records = matches!(
            message,
            Message::PreAccept(_)
                | Message::Accept(_)
                | Message::Commit(_)
                | Message::Recover(_)
                | Message::Validate(_)
                | Message::Waiting(_)
        );
        let reason = if self.missing().is_some() { Reason::Lagging } else { Reason::NoRoom };
        require(!records || self.has_room_for(message) || !self.rules.limits_memory(), reason)
    }

    /// Returns the number of slots of a row that a message may name. In the replica's own row these
    /// are the slots that it has led.
    #[inline]
    fn reach(&self, row: ReplicaId) -> u64 {
        if row == self.options.id {
            self.durable.next_slot
        } else if row.index() < self.options.quorums.replicas() {
            self.execution
                .committed(row)
                .saturating_add(self.options.thresholds[Threshold::SlotsAhead])
        } else {
            0
        }
    }

    /// Whether a message may name these prefixes.
    fn reaches(&self, prefixes: &Dependencies) -> bool {
        ReplicaId::all(REPLICAS_MAX).all(|row| prefixes.prefix(row) <= self.reach(row))
    }

    /// Whether a message may name this `seq`. The `seq` of an instance exceeds that of another one by
    /// at most 1, so it cannot exceed the number of slots.
    fn reaches_seq(&self, seq: u64) -> bool {
        let mut slots = 0_u64;
        ReplicaId::all(self.options.quorums.replicas()).any(|row| {
            slots = slots.saturating_add(self.reach(row));
            seq <= slots
        })
    }

    fn exceeds_reach(&self, message: &Message) -> bool {
        let far = |it: &Attributes| !self.reaches_seq(it.seq) || !self.reaches(&it.deps);
        let is_far = |instance: InstanceId| instance.slot >= self.reach(instance.replica);
        match message {
            Message::PreAccept(it) => is_far(it.instance) || far(&it.attributes),
            Message::PreAcceptReply(it) => far(&it.attributes),
            Message::Accept(it) => is_far(it.instance) || far(&it.attributes),
            Message::Commit(it) => is_far(it.instance) || far(&it.attributes),
            Message::Recover(it) => is_far(it.instance),
            Message::RecoverReply(it) => {
                let initial = it.initial.as_ref();
                far(&it.attributes) || initial.is_some_and(|initial| far(&initial.attributes))
            }
            Message::Validate(it) => is_far(it.instance) || far(&it.proposal.attributes),
            Message::ValidateReply(ValidateReply { conflicts, .. }) => {
                conflicts.iter().any(|conflict| is_far(conflict.instance))
            }
            Message::Waiting(it) => is_far(it.instance),
            Message::Executed(it) => {
                let mut named = it.executed;
                named.merge(&it.decided);
                named.merge(&it.truncated);
                !self.reaches(&named)
            }
            // For other rows, this message tells a replica that it was down for too long.
            Message::Truncated(it) => it.truncated.prefix(self.options.id) > self.durable.next_slot,
            // So does a snapshot. The replica takes over what it contains.
            Message::SnapshotPart(it) => {
                let SnapshotContent { progress, executed, .. } = &it.content;
                let own = InstanceId::new(self.options.id, self.durable.next_slot);
                progress.as_ref().is_some_and(|progress| progress.truncated.contains(own))
                    || executed.iter().any(|decision| {
                        let Commit { instance, attributes, .. } = decision;
                        attributes.deps.contains(own)
                            || (instance.replica == own.replica && instance.slot >= own.slot)
                    })
            }
            // These messages affect only the replica's own attempts, or nothing.
            Message::AcceptReply(_)
            | Message::Nack(_)
            | Message::Fetch(_)
            | Message::FetchSnapshot(_)
            | Message::Change(_) => false,
        }
    }

    /// Whether the replica has room for the instance that a message would create.
    fn has_room_for(&self, message: &Message) -> bool {
        let id = message.instance();
        let known = self.durable.instances.get(id);
        if known.is_some_and(|instance| instance.payload.is_some()) {
            return true;
        }
        // A lagging replica executes nothing beyond its gap, however many instances of the row it
        // has committed. After a snapshot its gap closes, and it would have to fetch what it ignores.
        let (next, most) = if self.missing().is_some() {
            let most = if self.follows_snapshot() {
                Threshold::BacklogBytes
            } else {
                Threshold::LaggingBytes
            };
            (self.execution.executed(id.replica), most)
        } else {
            (self.execution.committed(id.replica), Threshold::BacklogBytes)
        };
        let thresholds = &self.options.thresholds;
        id.slot < next.saturating_add(thresholds[Threshold::NearSlots])
            || self.backlog_bytes() < thresholds[most]
    }

    /// Fetches the instances between the log and a message beyond the limits. Ensures that the
    /// first missing slot is decided, since the replica records nothing beyond the limit before
    /// that.
    fn fetch_gap(&mut self, now: Time, from: ReplicaId, message: &Message, out: &mut Vec<Output>) {
        if self.missing().is_some() {
            return;
        }
        if let Message::Executed(it) = message {
            let executed = it.executed;
            return self.fetch_missed(now, from, &executed, false, out);
        }
        let InstanceId { replica: row, slot } = message.instance();
        let next = InstanceId::new(row, self.execution.committed(row));
        if row == self.options.id || slot <= next.slot {
            return;
        }
        if !self.fetches.is_open(row) {
            self.fetch(row, from, slot, out);
        }
        // The leader of the row completes its own instances. If another replica sent the message,
        // the leader may be down.
        if from != row {
            self.schedule_recovery(now, next);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::Event;
    use crate::replica::{Input, Options};
    use crate::store::kv::Store;
    use crate::terms::command::{Operation, Payload, RequestId, Value};
    use crate::terms::id::Ballot;
    use crate::terms::instance::{Path, Proposal};
    use crate::terms::message::{
        Accept, Executed, Fetch, PreAccept, Recover, Truncated, Validate, Waiting,
    };

    const AHEAD_MAX: u64 = Threshold::SlotsAhead.default_value();
    const BACKLOG_BYTES_MAX: u64 = Threshold::BacklogBytes.default_value();
    const LAGGING_BYTES_MAX: u64 = Threshold::LaggingBytes.default_value();

    const LEADER: ReplicaId = ReplicaId(1);

    /// Returns R0 of three replicas, with an empty log.
    fn replica() -> Replica<Store> {
        Replica::new(Options::textbook(ReplicaId(0), 3), Store::default())
    }

    fn receive(replica: &mut Replica<Store>, from: ReplicaId, message: Message) -> Vec<Output> {
        let mut out = Vec::new();
        replica.step(Time(0), Input::Receive { from, message }, &mut out);
        out
    }

    /// Returns the reason for which the replica ignored a message, or `None`.
    fn ignored(out: &[Output]) -> Option<Reason> {
        out.iter().find_map(|output| match output {
            Output::Observe(event) => match **event {
                Event::Ignored { reason, .. } => Some(reason),
                _ => None,
            },
            _ => None,
        })
    }

    fn put(number: u64, value: Value) -> Payload {
        let operation = Operation::Put("x".into(), value);
        Payload::one(Command { request: RequestId::named("ann", number), operation })
    }

    fn one() -> Value {
        b"1".as_slice().into()
    }

    fn led(slot: u64) -> InstanceId {
        InstanceId::new(LEADER, slot)
    }

    /// Attributes that depend on all earlier slots of the row.
    fn attributes(slot: u64) -> Attributes {
        let before = slot.checked_sub(1).map(led);
        Attributes { seq: slot.min(AHEAD_MAX) + 1, deps: before.into_iter().collect() }
    }

    fn pre_accept(slot: u64, attributes: Attributes) -> Message {
        Message::PreAccept(PreAccept {
            instance: led(slot),
            ballot: Ballot::initial(LEADER),
            payload: put(slot, one()),
            attributes,
        })
    }

    fn commit(slot: u64, value: Value) -> Message {
        Message::Commit(Commit {
            instance: led(slot),
            payload: put(slot, value),
            attributes: attributes(slot),
            path: Path::Fast,
        })
    }

    /// Returns one message of each kind that would create an instance.
    fn about(slot: u64) -> [Message; 6] {
        let (instance, payload) = (led(slot), put(slot, one()));
        let (ballot, recovery) = (Ballot::initial(LEADER), Ballot { round: 1, replica: LEADER });
        let attributes = Attributes::FIRST;
        let proposal = Proposal { payload: payload.clone(), attributes };
        [
            pre_accept(slot, attributes),
            Message::Accept(Accept { instance, ballot, payload: payload.clone(), attributes }),
            Message::Commit(Commit { instance, payload, attributes, path: Path::Slow }),
            Message::Recover(Recover { instance, ballot: recovery }),
            Message::Validate(Validate { instance, ballot: recovery, proposal }),
            Message::Waiting(Waiting { instance, holders: 1 }),
        ]
    }

    #[test]
    fn messages_for_slots_far_beyond_the_log_are_ignored() {
        let mut replica = replica();
        for slot in [AHEAD_MAX, 1 << 60, u64::MAX - 1, u64::MAX] {
            for message in about(slot) {
                let kind = message.kind();
                let out = receive(&mut replica, LEADER, message);
                assert_eq!(ignored(&out), Some(Reason::TooFarAhead), "{kind} of slot {slot}");
            }
        }
        assert!(replica.durable.instances.is_empty() && replica.recoveries.waiting().is_empty());
        let found = replica.conflicts.interfering(&put(0, one()));
        assert_eq!(found, Dependencies::NONE, "no later command depends on such a slot");
        replica.check_invariants();
    }

    #[test]
    fn the_highest_permitted_slot_is_recorded() {
        let mut replica = replica();
        let message = pre_accept(AHEAD_MAX - 1, Attributes::FIRST);
        assert_eq!(ignored(&receive(&mut replica, LEADER, message)), None);
        assert_eq!(replica.durable.instances.len(), 1);
    }

    #[test]
    fn messages_with_impossible_attributes_are_ignored() {
        let on = |id| Attributes { seq: 1, deps: [id].into_iter().collect() };
        let other = InstanceId::new(ReplicaId(2), AHEAD_MAX);
        let never_led = InstanceId::new(ReplicaId(0), 0);
        let huge = Attributes { seq: Attributes::SEQ_MAX, ..Attributes::FIRST };
        for attributes in [on(other), on(never_led), huge] {
            let mut replica = replica();
            let out = receive(&mut replica, LEADER, pre_accept(0, attributes));
            assert_eq!(ignored(&out), Some(Reason::TooFarAhead), "{attributes}");
            assert!(replica.durable.instances.is_empty());
        }
    }

    #[test]
    fn progress_reports_with_slots_never_led_are_ignored() {
        let mut replica = replica();
        let (instance, own) = (led(0), InstanceId::new(ReplicaId(0), 7));
        let (claimed, none) = ([own].into_iter().collect(), Dependencies::NONE);
        for (executed, truncated) in [(claimed, none), (none, claimed)] {
            let executed = Box::new(Executed {
                instance,
                executed,
                decided: executed,
                truncated,
                catching_up: false,
            });
            let out = receive(&mut replica, LEADER, Message::Executed(executed));
            assert_eq!(ignored(&out), Some(Reason::TooFarAhead));
        }
        let message = Truncated { instance, truncated: [own].into_iter().collect() };
        let out = receive(&mut replica, LEADER, Message::Truncated(message));
        assert_eq!(ignored(&out), Some(Reason::TooFarAhead));
        assert_eq!(replica.durable.executed_by, [Dependencies::NONE; 3]);
        let peers = replica.image().running.expect("it is up").peers;
        assert!(peers.iter().all(|peer| peer.truncated == Dependencies::NONE));
        assert!(replica.missing().is_none());
    }

    /// Returns the first slots of the Fetch messages in `out`.
    fn fetched(out: &[Output]) -> Vec<u64> {
        let fetches = out.iter().filter_map(|output| match output {
            Output::Send { message: Message::Fetch(Fetch { instance, .. }), .. } => {
                Some(instance.slot)
            }
            _ => None,
        });
        fetches.collect()
    }

    #[test]
    fn a_replica_far_behind_fetches_the_gap_once_and_resumes() {
        let mut replica = replica();
        let far = AHEAD_MAX + 100;
        let out = receive(&mut replica, LEADER, pre_accept(far, Attributes::FIRST));
        assert_eq!(fetched(&out), [0]);
        let out = receive(&mut replica, LEADER, pre_accept(far + 1, Attributes::FIRST));
        assert!(fetched(&out).is_empty(), "one request is enough");
        let mut next = Vec::new();
        for slot in 0..256 {
            next.extend(receive(&mut replica, LEADER, commit(slot, one())));
        }
        assert_eq!(fetched(&next), [256]);
        // The committed prefix has grown, and the limit with it.
        let out = receive(&mut replica, LEADER, pre_accept(far, Attributes::FIRST));
        assert_eq!(ignored(&out), None);
        replica.check_invariants();
    }

    #[test]
    #[ignore = "long"]
    fn long_memory_for_blocked_instances_is_bounded() {
        let mut replica = replica();
        // All commands share one value in memory, but the limit counts each of them.
        let value: Value = vec![b'v'; 1 << 20].into();
        let mut reasons = Vec::new();
        for slot in 1..400 {
            let out = receive(&mut replica, LEADER, commit(slot, value.clone()));
            reasons.extend(ignored(&out));
        }
        assert!(replica.backlog_bytes() <= BACKLOG_BYTES_MAX + (2 << 20));
        assert!(reasons.len() > 100 && reasons.iter().all(|it| *it == Reason::NoRoom));
        assert!(!replica.has_room());
        replica.check_invariants();
        // The replica records the next slot of the row in spite of the limit. This frees memory.
        let out = receive(&mut replica, LEADER, commit(0, value));
        assert_eq!(ignored(&out), None);
        assert!(replica.has_room() && replica.executed() > 200);
        replica.check_invariants();
    }

    #[test]
    fn memory_of_a_lagging_replica_is_bounded() {
        let mut replica = replica();
        let message = Truncated { instance: led(0), truncated: [led(9)].into_iter().collect() };
        receive(&mut replica, LEADER, Message::Truncated(message));
        assert!(replica.missing().is_some());
        let value: Value = vec![b'v'; 1 << 10].into();
        let mut last = None;
        for slot in 10..20_000 {
            last = ignored(&receive(&mut replica, LEADER, commit(slot, value.clone())));
        }
        assert_eq!(last, Some(Reason::Lagging));
        assert!(replica.backlog_bytes() <= LAGGING_BYTES_MAX + (64 << 11));
        let held = replica.durable.instances.len();
        for slot in 20_000..20_100 {
            let out = receive(&mut replica, LEADER, pre_accept(slot, attributes(slot)));
            assert_eq!(ignored(&out), Some(Reason::Lagging));
        }
        assert_eq!(replica.durable.instances.len(), held);
        replica.check_invariants();
        // A replica that still has the missing instances sends them.
        for slot in 0..10 {
            receive(&mut replica, ReplicaId(2), commit(slot, one()));
        }
        assert!(replica.missing().is_none());
        replica.check_invariants();
    }
}
