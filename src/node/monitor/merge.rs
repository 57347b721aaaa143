//! Merges the sessions with all replicas into one order that agrees with cause and effect.
//!
//! Each session reports the events of one replica in order, but one session may be faster than
//! another: the delivery of a message could arrive before its sending. The merge therefore holds back
//! an event about a message until its sender has reported the sending.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use epaxos_core::observe::cluster_event::{ClusterEvent, Effect, StepInput};
use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::message::{Envelope, MessageKind};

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
    /// Whether the replica reports every step now. Nothing waits for one that does not.
    is_reporting: bool,
    /// The epoch that has brought this process. Messages of earlier ones come from the one that it replaces.
    first_epoch: u64,
}

impl<T> Merge<T> {
    /// Creates a merge of this many sessions. Each is about to begin. Nothing waits for those of further IDs
    /// before they have begun.
    pub fn new(replicas: usize) -> Self {
        let session = |index| MergedSession {
            waiting: VecDeque::new(),
            blocked_since: None,
            sent: 0,
            first_epoch: 0,
            is_reporting: index < replicas,
        };
        Self { sessions: (0..REPLICAS_MAX).map(session).collect(), released: None }
    }

    /// Waits for the session with a process that an epoch has added.
    pub fn expect(&mut self, id: ReplicaId, epoch: u64) {
        let session = &mut self.sessions[id.index()];
        (session.is_reporting, session.first_epoch) = (true, epoch);
    }

    /// Adds the next item of a session.
    pub fn push(&mut self, from: ReplicaId, item: MergeItem<T>) {
        self.sessions[from.index()].waiting.push_back(item);
    }

    /// Removes the next item that may follow all earlier ones.
    pub fn next(&mut self, now: Instant) -> Option<MergeItem<T>> {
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
                    MergeItem::Other(_) => {}
                }
                return Some(item);
            }
        }
        None
    }

    /// Returns when to call [`Merge::next`] again if nothing arrives before.
    pub fn deadline(&self) -> Option<Instant> {
        self.sessions
            .iter()
            .filter_map(|session| session.blocked_since)
            .min()
            .map(|since| end_of_patience(since, self.released))
    }

    fn is_ready(&self, item: &MergeItem<T>) -> bool {
        let MergeItem::Event(event) = item else { return true };
        let Some(Envelope { id, message, epoch, .. }) = message_of(event) else { return true };
        let asks_to_join = *epoch == 0 && message.kind() == MessageKind::FetchEpoch;
        self.sessions.get(id.sender.index()).is_none_or(|sender| {
            !sender.is_reporting
                || sender.sent > id.number
                || *epoch < sender.first_epoch && !asks_to_join
        })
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
fn message_of(event: &ClusterEvent) -> Option<&Envelope> {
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
    use epaxos_core::observe::cluster_event::Step;
    use epaxos_protocol::id::{InstanceId, MessageId};
    use epaxos_protocol::message::{Message, Waiting};
    use epaxos_protocol::time::Time;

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
