//! The log: all steps in the order in which the monitor received them, with their causes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::causality::{Moment, VectorClock};
use crate::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::event::{ChangeEvent, Event, Reply, StatusChange};
use epaxos_protocol::terms::command::{Command, Payload};
use epaxos_protocol::terms::id::{InstanceId, MessageId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Envelope, Message};

pub use crate::causality::EntryId;

/// A step in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its number, from 0.
    pub id: EntryId,
    /// The entry before it in this run. None for the first.
    pub parent: Option<EntryId>,
    /// The entry that sent the message. The log may have truncated it. None if the input is not a
    /// message.
    pub cause: Option<EntryId>,
    /// Its position in the happened-before order.
    pub moment: Moment,
    /// Its time on the clock of the user, which all replicas share, and which stops in a pause.
    pub time: Duration,
    /// The step.
    pub step: Arc<Step>,
    /// Whether the events of the step are inferred from messages, and not reported by the replica.
    pub inferred: bool,
}

/// The log. Its size is bounded: it truncates the oldest entries.
#[derive(Clone, Debug)]
pub struct Log {
    entries: VecDeque<Arc<Entry>>,
    /// The size of each entry. Computing it again would read old entries from memory.
    sizes: VecDeque<usize>,
    /// For each message in flight, the entry that sent it and its past.
    senders: BTreeMap<MessageId, (EntryId, VectorClock)>,
    /// The current past of each replica.
    clocks: [VectorClock; REPLICAS_MAX],
    /// The number of entries so far, including truncated ones.
    total: EntryId,
    capacity: usize,
    /// The number of effects in all retained entries.
    effects: usize,
    /// The approximate size of the retained entries.
    bytes: usize,
    /// Whether the events of all entries are inferred.
    inferred: bool,
}

impl Log {
    /// Returns a log that keeps the last `capacity` entries, or fewer large ones: one commit can
    /// have thousands of effects, and one value may have a megabyte.
    pub fn new(capacity: usize) -> Self {
        Self {
            entries: VecDeque::new(),
            sizes: VecDeque::new(),
            senders: BTreeMap::new(),
            clocks: [VectorClock::default(); REPLICAS_MAX],
            total: 0,
            capacity,
            effects: 0,
            bytes: 0,
            inferred: false,
        }
    }

    /// Sets [`Entry::inferred`] for all new entries.
    #[must_use]
    pub fn inferred(self, inferred: bool) -> Self {
        Self { inferred, ..self }
    }

    /// Appends a step, with the time of its replica.
    pub fn append(&mut self, step: impl Into<Arc<Step>>) -> Arc<Entry> {
        let step = step.into();
        let time = Duration::from_micros(step.now.0);
        self.append_at(step, time)
    }

    /// Appends a step that took place at a time of the user.
    pub(crate) fn append_at(&mut self, step: Arc<Step>, time: Duration) -> Arc<Entry> {
        let id = self.total;
        let sender = self.sender(&step.input);
        self.total += 1;
        let moment = self.moment(&step, sender.map(|(_, clock)| clock));
        for effect in &step.effects {
            if let Effect::Send(envelope) = effect {
                self.senders.insert(envelope.id, (id, moment.clock));
            }
        }
        let cause = sender.map(|(entry, _)| entry);
        let (parent, inferred) = (id.checked_sub(1), self.inferred);
        let entry = Arc::new(Entry { id, parent, cause, moment, time, step, inferred });
        self.effects += entry.step.effects.len();
        let size = entry.bytes();
        self.bytes += size;
        self.sizes.push_back(size);
        self.entries.push_back(entry.clone());
        while self.entries.len() > self.capacity || self.is_too_large() {
            if let Some((oldest, size)) = self.entries.pop_front().zip(self.sizes.pop_front()) {
                self.effects -= oldest.step.effects.len();
                self.bytes -= size;
            }
        }
        entry
    }

    /// Returns the entry that sent the message of an input, and its past.
    fn sender(&mut self, input: &StepInput) -> Option<(EntryId, VectorClock)> {
        if let Some(envelope) = input.message().filter(|it| self.has_namesake(it)) {
            self.senders.remove(&envelope.id);
        }
        match input {
            StepInput::Deliver(envelope)
            | StepInput::Drop(envelope)
            | StepInput::Lose(envelope) => self.senders.remove(&envelope.id),
            StepInput::Duplicate(envelope, copy) => {
                let sender = self.senders.get(&envelope.id).copied();
                self.senders.extend(sender.map(|sender| (*copy, sender)));
                sender
            }
            StepInput::Propose(_)
            | StepInput::Wake
            | StepInput::Crash
            | StepInput::Restart
            | StepInput::Reconnect(_)
            | StepInput::Wipe(_)
            | StepInput::Change(_)
            | StepInput::Unreachable(_)
            | StepInput::Panic(_)
            | StepInput::Show(_)
            | StepInput::Load(_) => None,
        }
    }

    /// Whether the log has sent another message under this name. Each process of a replica counts from 0.
    fn has_namesake(&self, envelope: &Envelope) -> bool {
        let Envelope { id, to, message, epoch } = envelope;
        let differs = |effect: &Effect| match effect {
            Effect::Send(it) => {
                it.id.number == id.number
                    && (it.to != *to || it.epoch != *epoch || it.message != *message)
            }
            Effect::Reply(_) | Effect::Event(_) => false,
        };
        let sender = self.senders.get(id).and_then(|(entry, _)| self.get(*entry));
        sender.is_some_and(|entry| entry.step.effects.iter().any(differs))
    }

    /// Returns the position of a step in the happened-before order. An event about a message in
    /// flight is no step of a replica: it has a past, but no later event depends on it.
    fn moment(&mut self, step: &Step, sent: Option<VectorClock>) -> Moment {
        // Some of these messages arrived in skipped steps. Nothing else would remove them.
        if let StepInput::Show(_) = step.input {
            let first = self.truncated();
            self.senders.retain(|_, (entry, _)| *entry >= first);
        }
        if let StepInput::Drop(_) | StepInput::Duplicate(..) | StepInput::Lose(_) = step.input {
            return Moment { clock: sent.unwrap_or_default(), at: None };
        }
        let clock = &mut self.clocks[step.replica.index()];
        if let Some(sent) = sent {
            clock.join(&sent);
        }
        clock.tick(step.replica);
        Moment { clock: *clock, at: Some(step.replica) }
    }

    /// Whether the entries have too many effects or bytes. The last entry always stays.
    fn is_too_large(&self) -> bool {
        let too_many = self.effects > self.capacity.saturating_mul(EFFECTS_EACH);
        self.entries.len() > 1 && (too_many || self.bytes > self.bytes_max())
    }

    /// Returns the approximate limit for the size of the retained entries, in bytes.
    pub fn bytes_max(&self) -> usize {
        self.capacity.saturating_mul(BYTES_EACH).min(BYTES_MAX)
    }

    /// Returns an entry. None if it is truncated.
    pub fn get(&self, id: EntryId) -> Option<&Arc<Entry>> {
        let index = id.checked_sub(self.truncated())?;
        self.entries.get(usize::try_from(index).ok()?)
    }

    /// Returns the retained entries, the oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<Entry>> + ExactSizeIterator {
        self.entries.iter()
    }

    /// Returns the number of entries so far, including truncated ones.
    pub fn len(&self) -> u64 {
        self.total
    }

    /// Whether the cluster has taken no steps yet.
    pub fn is_empty(&self) -> bool {
        self.total == 0
    }

    /// Returns how many entries are truncated.
    pub fn truncated(&self) -> u64 {
        self.total - self.entries.len() as u64
    }

    /// Returns the approximate size of the retained entries, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Entry {
    /// Returns the replica at which a diagram shows the step: its own, or the receiver of a lost message.
    pub fn lane(&self) -> ReplicaId {
        match &self.step.input {
            StepInput::Lose(envelope) => envelope.to,
            _ => self.step.replica,
        }
    }

    /// Returns the events of the step, in order.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.step.effects.iter().filter_map(Effect::event)
    }

    /// Returns the messages that the step has sent.
    pub fn sent(&self) -> impl Iterator<Item = &Envelope> {
        self.step.effects.iter().filter_map(|effect| match effect {
            Effect::Send(envelope) => Some(envelope),
            Effect::Reply(_) | Effect::Event(_) => None,
        })
    }

    /// Returns the answers that the step has given to clients.
    pub fn replies(&self) -> impl Iterator<Item = &Reply> {
        self.step.effects.iter().filter_map(|effect| match effect {
            Effect::Reply(reply) => Some(reply),
            Effect::Send(_) | Effect::Event(_) => None,
        })
    }

    /// Returns the instances that the step has executed, in their order.
    pub fn executions(&self) -> impl Iterator<Item = (InstanceId, &Payload)> {
        self.events().filter_map(|event| match event {
            Event::Executed { instance, payload, .. } => Some((*instance, payload)),
            _ => None,
        })
    }

    /// Returns the events that belong to a change of the members.
    pub fn changes(&self) -> impl Iterator<Item = &ChangeEvent> {
        self.events()
            .filter_map(|event| if let Event::Change(it) = event { Some(it) } else { None })
    }

    /// Returns what a replica of another implementation does in a step without a visible input: it
    /// `sends` or `answers`. Such a step is recorded as [`StepInput::Wake`], but no timer need have
    /// fired. None for all other steps.
    pub fn unprompted(&self) -> Option<&'static str> {
        let answers = || matches!(self.step.effects.first(), Some(Effect::Reply(_)));
        let is_unprompted = self.inferred && matches!(self.step.input, StepInput::Wake);
        is_unprompted.then(|| if answers() { "answers" } else { "sends" })
    }

    /// Returns the message of the input, if no entry of the log has sent it.
    pub(crate) fn unseen_message(&self) -> Option<&Envelope> {
        self.step.input.message().filter(|_| self.cause.is_none())
    }

    /// Returns the approximate size of the entry with its effects, in bytes. All entries of a
    /// replica share one copy of a payload. It counts where it first appears: in the proposal, or
    /// in the message that made the instance known. In a live cluster, each replica decodes its own
    /// copy.
    fn bytes(&self) -> usize {
        let bytes = |commands: &[Command]| -> usize {
            let each = |command: &Command| command.operation.size() + size_of::<Command>();
            commands.iter().map(each).sum()
        };
        let is_first = |event: &Event| {
            matches!(event, Event::Status(StatusChange { from: Phase::Initial, .. }))
        };
        let payload = match &self.step.input {
            StepInput::Propose(commands) => bytes(commands),
            StepInput::Deliver(envelope) if self.events().any(is_first) => {
                envelope.message.payload().map_or(0, |payload| bytes(payload.commands()))
            }
            _ => 0,
        };
        // Each part of a snapshot and the installed state have their own copies.
        let content = match &self.step.input {
            StepInput::Deliver(Envelope { message: Message::SnapshotPart(part), .. }) => {
                part.content.bytes()
            }
            _ => 0,
        };
        let installed = self.events().map(|event| match event {
            Event::SnapshotInstalled { state, .. } => state.bytes(),
            _ => 0,
        });
        let snapshot = usize::try_from(content + installed.sum::<u64>()).unwrap_or(usize::MAX);
        let events = self.events().count() * size_of::<Event>();
        let effects = self.step.effects.capacity() * size_of::<Effect>();
        size_of::<Entry>() + size_of::<Step>() + effects + events + payload + snapshot
    }
}

/// How many effects an entry may have on average.
const EFFECTS_EACH: usize = 4;

/// How many bytes an entry may have on average.
const BYTES_EACH: usize = 2_560;

/// How many bytes all entries may have. With this log, a busy monitor stays below 300 MB.
const BYTES_MAX: usize = 48_000_000;

/// Returns the main instance of a log entry.
pub fn instance_of(entry: &Entry) -> Option<InstanceId> {
    let reported = || {
        entry.step.effects.iter().find_map(|effect| match effect {
            Effect::Event(event) => event.instance(),
            Effect::Send(_) | Effect::Reply(_) => None,
        })
    };
    match &entry.step.input {
        StepInput::Crash
        | StepInput::Restart
        | StepInput::Reconnect(_)
        | StepInput::Wipe(_)
        | StepInput::Change(_)
        | StepInput::Unreachable(_)
        | StepInput::Panic(_)
        | StepInput::Show(_)
        | StepInput::Load(_) => None,
        input => input.instance().or_else(reported),
    }
}

/// Returns the instance that an entry proposes.
pub fn proposed_instance(entry: &Entry) -> Option<InstanceId> {
    entry.events().find_map(|event| match event {
        Event::Proposed { instance, .. } => Some(*instance),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::causality::CausalOrder;
    use epaxos_protocol::event::Cause;
    use epaxos_protocol::terms::attributes::Attributes;
    use epaxos_protocol::terms::command::{Operation, Payload, RequestId};
    use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
    use epaxos_protocol::terms::instance::Path;
    use epaxos_protocol::terms::message::{Commit, Waiting};
    use epaxos_protocol::terms::time::Time;

    fn step(effects: usize) -> Step {
        let searched = Effect::Event(Box::new(Event::Searched { candidates: 0, edges: 0 }));
        Step {
            replica: ReplicaId(0),
            now: Time::default(),
            input: StepInput::Wake,
            effects: vec![searched; effects],
            timer: None,
        }
    }

    #[test]
    fn messages_determine_the_causal_order() {
        let mut log = Log::new(100);
        let message = |number, to| {
            let id = MessageId { sender: ReplicaId(0), number, copy: 0 };
            let waiting = Waiting { instance: InstanceId::new(ReplicaId(0), 0), holders: 1 };
            Envelope { id, to: ReplicaId(to), message: Message::Waiting(waiting), epoch: 0 }
        };
        let mut at = |replica, input, sent: &[Envelope]| {
            let effects = sent.iter().cloned().map(Effect::Send).collect();
            let replica = ReplicaId(replica);
            let step = Step { replica, now: Time::default(), input, effects, timer: None };
            log.append(step).moment
        };
        let sends = at(0, StepInput::Wake, &[message(0, 1), message(1, 2)]);
        let apart = at(1, StepInput::Wake, &[]);
        let lost = at(0, StepInput::Lose(message(1, 2)), &[]);
        let receives = at(1, StepInput::Deliver(message(0, 1)), &[]);
        let later = at(0, StepInput::Wake, &[]);
        assert_eq!(sends.order(&apart), CausalOrder::Concurrent);
        assert_eq!(sends.order(&receives), CausalOrder::Before);
        assert_eq!(receives.order(&sends), CausalOrder::After);
        assert_eq!(apart.order(&receives), CausalOrder::Before);
        assert_eq!(later.order(&receives), CausalOrder::Concurrent);
        assert_eq!(sends.order(&lost), CausalOrder::Before);
        assert_eq!(lost.order(&later), CausalOrder::Concurrent);
        assert_eq!(receives.clock.text(3), "R0:1 R1:2 R2:0");
    }

    #[test]
    fn the_number_of_effects_is_bounded() {
        let mut log = Log::new(10);
        (0..20).for_each(|_| drop(log.append(step(1))));
        assert_eq!((log.iter().len(), log.truncated()), (10, 10));
        log.append(step(35));
        assert_eq!((log.iter().len(), log.truncated()), (6, 15));
        log.append(step(1_000));
        assert_eq!((log.iter().len(), log.len()), (1, 22));
        assert!(log.get(21).is_some() && log.get(20).is_none());
    }

    /// Returns the delivery of a Commit for an unknown instance, with a value of `bytes` bytes.
    fn commit_delivery(slot: u64, bytes: usize) -> Step {
        let (replica, instance) = (ReplicaId(1), InstanceId::new(ReplicaId(0), slot));
        let operation = Operation::put("x", &"v".repeat(bytes));
        let payload = Payload::one(Command { request: RequestId::named("script", 1), operation });
        let (attributes, path) = (Attributes::FIRST, Path::Fast);
        let status = StatusChange {
            instance,
            from: Phase::Initial,
            to: Phase::Committed,
            ballot: Ballot::initial(instance.replica),
            payload: payload.clone(),
            before: Attributes::default(),
            after: attributes,
            cause: Cause::Committed { from: instance.replica, path },
        };
        let id = MessageId { sender: instance.replica, number: slot, copy: 0 };
        let message = Message::Commit(Commit { instance, payload, attributes, path });
        Step {
            replica,
            input: StepInput::Deliver(Envelope { id, to: replica, message, epoch: 0 }),
            effects: vec![Effect::Event(Box::new(Event::Status(status)))],
            ..step(0)
        }
    }

    #[test]
    fn the_size_of_values_is_bounded() {
        let mut log = Log::new(10);
        let proposal = |bytes: usize| {
            let operation = Operation::put("x", &"v".repeat(bytes));
            let command = Command { request: RequestId::named("script", 1), operation };
            Step { input: StepInput::Propose(vec![command]), ..step(0) }
        };
        for _ in 0..20 {
            log.append(proposal(10_000));
            assert!(log.bytes() <= log.bytes_max(), "{} of {}", log.bytes(), log.bytes_max());
        }
        assert_eq!(log.iter().len(), 2);
        let mut log = Log::new(10);
        for slot in 0..20 {
            log.append(commit_delivery(slot, 10_000));
            assert!(log.bytes() <= log.bytes_max(), "each receiver has its own copy");
        }
        assert_eq!(log.iter().len(), 2);
        // The last entry stays, whatever its size.
        log.append(proposal(1_000_000));
        assert_eq!(log.iter().len(), 1);
    }
}
