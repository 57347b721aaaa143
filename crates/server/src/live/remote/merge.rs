//! Merges the sessions with all replicas into one order that agrees with cause and effect.
//!
//! Each session reports the events of one replica in order, but one session may be faster than
//! another: the delivery of a message could arrive before its sending. The merge therefore holds back
//! an event about a message until its sender has reported the sending.
//!
//! The state with which a session begins is an effect too, of the messages that have arrived before it. If
//! the sending of one came later, nothing would report its arrival, and it would stay in flight.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, StepInput};
use epaxos_protocol::terms::id::{MessageId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Merges events and other items of type `T`, which wait only for the events before them.
#[derive(Debug)]
pub(super) struct Merge<T> {
    sessions: Vec<MergedSession<T>>,
    /// When the last item was released.
    released: Option<Instant>,
}

/// An item of a session.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most items are events")]
pub(super) enum MergeItem<T> {
    Event(ClusterEvent),
    /// The items after this one wait for the sending of these messages.
    Causes(Vec<MessageId>),
    /// The replica has reported its state, and reports every event from here on.
    Begin,
    Other(T),
}

#[derive(Debug)]
struct MergedSession<T> {
    waiting: VecDeque<MergeItem<T>>,
    /// When the first waiting item came to the front.
    blocked_since: Option<Instant>,
    /// The number of messages whose sending the replica has reported.
    sent: u64,
    /// Whether the replica has ever answered.
    has_begun: bool,
    /// Whether the replica reports every step now. Nothing waits for one that does not.
    is_reporting: bool,
    /// The epoch that has brought this process. Messages of earlier ones come from the one that it replaces.
    first_epoch: u64,
}

impl<T> MergedSession<T> {
    /// Returns the number of the first message whose sending is still to come. Nothing waits for a state that
    /// waits itself: its causes may include the reply to a message that was sent before it.
    fn next_number(&self) -> u64 {
        if let Some(MergeItem::Causes(_)) = self.waiting.front()
            && let Some(MergeItem::Event(ClusterEvent::Step(step))) = self.waiting.get(1)
            && let StepInput::Show(snapshot) = &step.input
        {
            return snapshot.sent;
        }
        self.sent
    }
}

impl<T> Merge<T> {
    /// Creates a merge of this many sessions. Each is about to begin. Nothing waits for those of further IDs
    /// before they have begun.
    pub(crate) fn new(replicas: usize) -> Self {
        let session = |index| MergedSession {
            waiting: VecDeque::new(),
            blocked_since: None,
            sent: 0,
            has_begun: false,
            first_epoch: 0,
            is_reporting: index < replicas,
        };
        Self { sessions: (0..REPLICAS_MAX).map(session).collect(), released: None }
    }

    /// Waits for the session with a process that an epoch has added.
    pub(crate) fn expect(&mut self, id: ReplicaId, epoch: u64) {
        let session = &mut self.sessions[id.index()];
        (session.is_reporting, session.first_epoch) = (true, epoch);
    }

    /// Adds the next item of a session.
    pub(crate) fn push(&mut self, from: ReplicaId, item: MergeItem<T>) {
        let session = &mut self.sessions[from.index()];
        session.has_begun |= matches!(item, MergeItem::Begin);
        session.waiting.push_back(item);
    }

    /// Returns whether the state of a replica waits for its causes.
    pub(crate) fn holds_a_state(&self) -> bool {
        self.sessions.iter().any(|it| matches!(it.waiting.front(), Some(MergeItem::Causes(_))))
    }

    /// Returns the replicas that report every step, and of which no item waits.
    pub(crate) fn current(&self) -> ReplicaSet {
        let sessions = ReplicaId::all(REPLICAS_MAX).zip(&self.sessions);
        sessions
            .filter(|(_, it)| it.is_reporting && it.waiting.is_empty())
            .map(|(id, _)| id)
            .collect()
    }

    /// Removes the next item that may follow all earlier ones.
    pub(crate) fn next(&mut self, now: Instant) -> Option<MergeItem<T>> {
        for index in 0..self.sessions.len() {
            let Some(first) = self.sessions[index].waiting.front() else { continue };
            let is_ready = self.is_ready(first);
            let session = &mut self.sessions[index];
            let since = *session.blocked_since.get_or_insert(now);
            if is_ready || now >= end_of_patience(since, self.released) {
                (session.blocked_since, self.released) = (None, Some(now));
                let item = session.waiting.pop_front()?;
                match &item {
                    MergeItem::Event(event) => {
                        if !is_ready && let Some(Envelope { id, .. }) = message_of(event) {
                            // The other events need not wait as long for this sender.
                            self.sessions[id.sender.index()].is_reporting = false;
                        }
                        self.record(event);
                    }
                    MergeItem::Begin => session.is_reporting = true,
                    MergeItem::Causes(_) | MergeItem::Other(_) => {}
                }
                return Some(item);
            }
        }
        None
    }

    /// Returns when to call [`Merge::next`] again if nothing arrives before.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.sessions
            .iter()
            .filter_map(|session| session.blocked_since)
            .min()
            .map(|since| end_of_patience(since, self.released))
    }

    fn is_ready(&self, item: &MergeItem<T>) -> bool {
        let event = match item {
            MergeItem::Event(event) => event,
            MergeItem::Causes(causes) => return !causes.iter().any(|id| self.will_report(*id)),
            MergeItem::Begin | MergeItem::Other(_) => return true,
        };
        let Some(Envelope { id, message, epoch, .. }) = message_of(event) else { return true };
        let asks_to_join = *epoch == 0 && message.kind() == MessageKind::FetchEpoch;
        self.sessions.get(id.sender.index()).is_none_or(|sender| {
            !sender.is_reporting
                || sender.next_number() > id.number
                || *epoch < sender.first_epoch && !asks_to_join
        })
    }

    /// Returns whether a state that includes this message must wait for its sending.
    fn will_report(&self, id: MessageId) -> bool {
        let sender = self.sessions.get(id.sender.index());
        sender.is_some_and(|it| it.has_begun && it.is_reporting && it.next_number() <= id.number)
    }

    /// Records what a replica has reported.
    fn record(&mut self, event: &ClusterEvent) {
        match event {
            ClusterEvent::Step(step) => {
                let session = &mut self.sessions[step.replica.index()];
                session.is_reporting = true;
                if let StepInput::Show(snapshot) = &step.input {
                    session.sent = snapshot.sent;
                }
                for effect in &step.effects {
                    if let Effect::Send(envelope) = effect {
                        session.sent = envelope.id.number + 1;
                    }
                }
            }
            // Its state follows, with the number of its messages.
            ClusterEvent::Reachability { replica, failure: None } => {
                let session = &mut self.sessions[replica.index()];
                (session.is_reporting, session.sent) = (true, 0);
            }
            ClusterEvent::Throttled { replica, .. }
            | ClusterEvent::Reachability { replica, .. } => {
                self.sessions[replica.index()].is_reporting = false;
            }
            ClusterEvent::Held(..)
            | ClusterEvent::Lost(_)
            | ClusterEvent::Conditions(_)
            | ClusterEvent::ChangedBy { .. }
            | ClusterEvent::Load(_)
            | ClusterEvent::Armed => {}
        }
    }
}

/// Returns the message whose sending must come before an event.
pub(super) fn message_of(event: &ClusterEvent) -> Option<&Envelope> {
    match event {
        ClusterEvent::Step(step) => step.input.message(),
        ClusterEvent::Held(envelope, _) => Some(envelope),
        _ => None,
    }
}

/// Returns when an event stops waiting for the sending of its message. While other events pass, the session
/// of the sender may only be behind.
fn end_of_patience(blocked: Instant, released: Option<Instant>) -> Instant {
    (released.map_or(blocked, |it| it.max(blocked)) + PATIENCE).min(blocked + PATIENCE_MAX)
}

/// If no event passes for this time, the sender of a message may have stopped. On a busy machine, one message
/// of each session can take seconds.
const PATIENCE: Duration = Duration::from_secs(5);

/// The longest time that an event waits.
const PATIENCE_MAX: Duration = Duration::from_secs(20);

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::{ShownState, Step};
    use epaxos_protocol::host::Restartable;
    use epaxos_protocol::replica::Options;
    use epaxos_protocol::terms::id::InstanceId;
    use epaxos_protocol::terms::message::{Message, Waiting};
    use epaxos_protocol::terms::time::Time;

    fn message(number: u64) -> Envelope {
        let id = MessageId { sender: ReplicaId(0), number, copy: 0 };
        let waiting = Waiting { instance: InstanceId::new(ReplicaId(0), 0), holders: 1 };
        Envelope { id, to: ReplicaId(1), message: Message::Waiting(waiting), epoch: 0 }
    }

    fn step(replica: u8, input: StepInput, sent: &[Envelope]) -> MergeItem<&'static str> {
        let effects = sent.iter().cloned().map(Effect::Send).collect();
        let step = Step { replica: ReplicaId(replica), now: Time(0), input, effects, timer: None };
        MergeItem::Event(ClusterEvent::Step(step.into()))
    }

    /// Returns a merge of three sessions that have begun.
    fn merge() -> Merge<&'static str> {
        let mut merge = Merge::new(3);
        ReplicaId::all(3).for_each(|id| merge.push(id, MergeItem::Begin));
        assert_eq!(ready(&mut merge, Instant::now()).len(), 3);
        merge
    }

    /// Returns the replicas of the next steps, and the other items.
    fn ready(merge: &mut Merge<&'static str>, now: Instant) -> Vec<String> {
        let items = std::iter::from_fn(|| merge.next(now));
        let name = |item: MergeItem<&str>| match item {
            MergeItem::Event(ClusterEvent::Step(step)) => step.replica.to_string(),
            MergeItem::Event(event) => format!("{event:?}"),
            MergeItem::Causes(_) => "causes".to_owned(),
            MergeItem::Begin => "begin".to_owned(),
            MergeItem::Other(other) => other.to_owned(),
        };
        items.map(name).collect()
    }

    #[test]
    fn only_the_messages_of_a_new_process_wait_for_its_session() {
        let (mut merge, now) = (merge(), Instant::now());
        merge.expect(ReplicaId(0), 1);
        let later = Envelope { epoch: 1, ..message(0) };
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(99)), &[]));
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(later.clone()), &[]));
        assert_eq!(ready(&mut merge, now), ["R1"]);
        merge.push(ReplicaId(0), step(0, StepInput::Wake, &[later]));
        assert_eq!(ready(&mut merge, now), ["R0", "R1"]);
    }

    /// Begins the session with a replica that has sent and received messages.
    fn begin(merge: &mut Merge<&'static str>, replica: u8, sent: u64, causes: &[(u8, u64)]) {
        let id = ReplicaId(replica);
        let cause = |&(from, number)| MessageId { sender: ReplicaId(from), number, copy: 0 };
        let state = ShownState { sent, ..ShownState::of(Restartable::new(Options::new(id, 3))) };
        merge.push(id, MergeItem::Causes(causes.iter().map(cause).collect()));
        merge.push(id, step(replica, StepInput::Show(state.into()), &[]));
        merge.push(id, MergeItem::Begin);
    }

    #[test]
    fn a_state_waits_for_the_sending_of_the_messages_that_it_includes() {
        let (mut merge, now) = (Merge::new(3), Instant::now());
        begin(&mut merge, 0, 7, &[(1, 3)]);
        begin(&mut merge, 1, 4, &[(0, 7)]);
        assert_eq!(ready(&mut merge, now), ["causes", "R0", "begin"]);
        assert!(merge.holds_a_state());
        merge.push(ReplicaId(0), step(0, StepInput::Wake, &[message(7)]));
        assert_eq!(ready(&mut merge, now), ["R0", "causes", "R1", "begin"]);
        assert!(!merge.holds_a_state());
    }

    #[test]
    fn a_state_may_include_the_reply_to_a_message_from_before_it() {
        let (mut merge, now) = (Merge::new(3), Instant::now());
        begin(&mut merge, 0, 7, &[(1, 4)]);
        begin(&mut merge, 1, 4, &[]);
        let id = MessageId { sender: ReplicaId(1), number: 4, copy: 0 };
        let reply = Envelope { id, to: ReplicaId(0), ..message(0) };
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(6)), &[reply]));
        assert_eq!(
            ready(&mut merge, now),
            ["causes", "R1", "begin", "R1", "causes", "R0", "begin"]
        );
    }

    #[test]
    fn a_state_waits_neither_for_another_state_nor_for_a_silent_replica() {
        let mut merge = Merge::new(3);
        begin(&mut merge, 0, 7, &[(1, 3), (2, 9)]);
        begin(&mut merge, 1, 4, &[(0, 6)]);
        assert_eq!(ready(&mut merge, Instant::now()).len(), 6);
    }

    #[test]
    fn a_delivery_waits_for_the_sending() {
        let (mut merge, now) = (merge(), Instant::now());
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(0)), &[]));
        merge.push(ReplicaId(1), MergeItem::Other("result"));
        merge.push(ReplicaId(2), step(2, StepInput::Wake, &[]));
        assert_eq!(ready(&mut merge, now), ["R2"], "unrelated events do not wait");
        merge.push(ReplicaId(0), step(0, StepInput::Wake, &[message(0)]));
        assert_eq!(ready(&mut merge, now), ["R0", "R1", "result"]);
    }

    #[test]
    fn a_delivery_waits_longer_while_the_session_of_its_sender_catches_up() {
        let (mut merge, start) = (merge(), Instant::now());
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(99)), &[]));
        for number in 0..8 {
            merge.push(ReplicaId(0), step(0, StepInput::Wake, &[message(number.into())]));
            assert_eq!(ready(&mut merge, start + PATIENCE / 2 * number), ["R0"]);
        }
        assert_eq!(ready(&mut merge, start + PATIENCE_MAX), ["R1"]);
    }

    #[test]
    fn nothing_waits_for_a_replica_that_does_not_report() {
        let (mut merge, now) = (merge(), Instant::now());
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(0)), &[]));
        assert_eq!(ready(&mut merge, now), [""; 0]);
        assert_eq!(merge.deadline(), Some(now + PATIENCE));
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(1)), &[]));
        assert_eq!(ready(&mut merge, now + PATIENCE), ["R1", "R1"], "only the first one waits");
        let failure = Some("it is down".into());
        let event = ClusterEvent::Reachability { replica: ReplicaId(0), failure };
        merge.push(ReplicaId(0), MergeItem::Event(event));
        merge.push(ReplicaId(1), step(1, StepInput::Deliver(message(7)), &[]));
        assert_eq!(ready(&mut merge, now).last().map(String::as_str), Some("R1"));
    }
}
