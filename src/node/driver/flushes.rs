//! Decides when the buffered messages of each link leave.
//!
//! A write to a socket costs more than ten steps of a replica. Most messages leave when the event loop
//! has processed the waiting inputs. But without conflicts, no client waits for a Commit. A busy
//! leader therefore lets it wait for the next message to the same peer, for at most [`COMMIT_WAIT`].
//! A progress report waits as if it were the next Commit. The order of the messages does not change.

use std::time::Duration;

use tokio::time::Instant;

use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::instance::Path;
use epaxos_protocol::message::{Commit, Envelope, Message};
use epaxos_protocol::quorum::ReplicaSet;

/// The links of one replica that have buffered messages.
#[derive(Debug, Default)]
pub(super) struct Flushes {
    /// The links with a message that must not wait.
    urgent: ReplicaSet,
    /// For each other link, the oldest message that waits.
    waiting: [Option<WaitingMessage>; REPLICAS_MAX],
    /// The highest slot for which this replica has buffered a Commit of the fast path.
    last_slot: u64,
    /// The number of new such slots since the last call of [`Flushes::take_due`].
    decided: u32,
    /// Whether a peer has needed a waiting Commit since that call.
    is_needed: bool,
    last_need: Option<Instant>,
}

/// The state of a leader, as far as it concerns its Commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LeaderState {
    /// All its clients have their answers.
    Idle,
    /// It has open requests, so more messages follow.
    Busy,
    /// No Commit may wait.
    Urgent,
}

/// A Commit or a progress report in the buffer of a link.
#[derive(Clone, Copy, Debug)]
struct WaitingMessage {
    /// The first slot whose Commit may be in the buffer.
    slot: u64,
    /// When it leaves. `None` until the next call of [`Flushes::take_due`].
    due: Option<Instant>,
}

impl Flushes {
    /// Records a message that this replica buffers.
    #[inline]
    pub fn record_buffered(&mut self, Envelope { id, to, message }: &Envelope) {
        match message {
            // Other Commits follow a conflict or a failure, or a peer has asked for them.
            Message::Commit(Commit { instance, path: Path::Fast, .. })
                if instance.replica == id.sender && instance.slot >= self.last_slot =>
            {
                self.decided += u32::from(instance.slot > self.last_slot);
                self.last_slot = instance.slot;
                self.waiting[to.index()]
                    .get_or_insert(WaitingMessage { slot: instance.slot, due: None });
            }
            Message::Executed(report) if !report.catching_up => {
                let slot = self.last_slot + 1;
                self.waiting[to.index()].get_or_insert(WaitingMessage { slot, due: None });
            }
            _ => _ = self.urgent.insert(*to),
        }
    }

    /// Records a received message. It may show that a command of its sender depends on a waiting
    /// Commit.
    #[inline]
    pub fn record_received(&mut self, Envelope { id, to, message }: &Envelope) {
        if let Some(waiting) = &self.waiting[id.sender.index()]
            && message.instance().replica != *to
        {
            self.is_needed |=
                message.attributes().is_some_and(|it| it.deps.prefix(*to) > waiting.slot);
        }
    }

    /// Returns the links with a message that must not wait. The caller flushes them.
    pub fn take_urgent(&mut self) -> ReplicaSet {
        for peer in self.urgent.iter() {
            self.waiting[peer.index()] = None;
        }
        std::mem::take(&mut self.urgent)
    }

    /// Returns the links whose waiting messages leave now. The caller flushes them.
    pub fn take_due(&mut self, now: Instant, state: LeaderState) -> ReplicaSet {
        if std::mem::take(&mut self.is_needed) {
            self.last_need = Some(now);
        }
        let has_conflicts = self.last_need.is_some_and(|last| now < last + CONFLICT_PERIOD);
        let is_busy = std::mem::take(&mut self.decided) > 1 || state == LeaderState::Busy;
        let due = if is_busy { now + COMMIT_WAIT } else { now };
        let is_due = |oldest: &mut WaitingMessage| {
            has_conflicts || state == LeaderState::Urgent || *oldest.due.get_or_insert(due) <= now
        };
        let peers = ReplicaId::all(REPLICAS_MAX);
        peers.filter(|peer| self.waiting[peer.index()].take_if(is_due).is_some()).collect()
    }

    /// Returns when the next waiting message leaves.
    pub fn next_due(&self) -> Option<Instant> {
        self.waiting.iter().flatten().filter_map(|oldest| oldest.due).min()
    }
}

/// The longest wait of a message. The timers of the runtime may add a millisecond.
const COMMIT_WAIT: Duration = Duration::from_millis(2);

/// After a peer has needed a waiting Commit, no Commit waits for this time.
const CONFLICT_PERIOD: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::attributes::{Attributes, Dependencies};
    use epaxos_protocol::command::Payload;
    use epaxos_protocol::id::{InstanceId, MessageId};
    use epaxos_protocol::message::Executed;

    const LEADER: ReplicaId = ReplicaId(0);
    const PEERS: [ReplicaId; 2] = [ReplicaId(1), ReplicaId(2)];

    /// Returns a Commit that depends on the slot `after` of the leader.
    fn commit([sender, to]: [ReplicaId; 2], slot: u64, path: Path, after: u64) -> Envelope {
        let deps = [InstanceId::new(LEADER, after)].into_iter().collect();
        let (instance, attributes) = (InstanceId::new(sender, slot), Attributes { seq: 1, deps });
        let message =
            Message::Commit(Commit { instance, payload: Payload::Noop, attributes, path });
        Envelope { id: MessageId { sender, number: 0, copy: 0 }, to, message }
    }

    /// Buffers the Commits of a slot. Returns how many leave at once.
    fn decide(flushes: &mut Flushes, slot: u64, now: Instant) -> usize {
        for to in PEERS {
            flushes.record_buffered(&commit([LEADER, to], slot, Path::Fast, 0));
        }
        flushes.take_urgent().len() + flushes.take_due(now, LeaderState::Busy).len()
    }

    /// Returns a leader whose Commits of slot 2 have begun to wait, and the time.
    fn busy_leader() -> (Flushes, Instant) {
        let (mut flushes, now) = (Flushes::default(), Instant::now());
        assert_eq!(decide(&mut flushes, 2, now), 0);
        (flushes, now)
    }

    #[test]
    fn a_progress_report_waits_unless_it_asks_for_an_answer() {
        let (mut flushes, now) = (Flushes::default(), Instant::now());
        for (to, catching_up) in PEERS.into_iter().zip([true, false]) {
            let [executed, decided, truncated] = [Dependencies::NONE; 3];
            let instance = InstanceId::new(LEADER, 0);
            let report = Executed { instance, executed, decided, truncated, catching_up };
            let message = Message::Executed(report.into());
            flushes
                .record_buffered(&Envelope { message, ..commit([LEADER, to], 0, Path::Fast, 0) });
        }
        assert_eq!(flushes.take_urgent(), ReplicaSet::from_iter([PEERS[0]]));
        assert!(flushes.take_due(now, LeaderState::Busy).is_empty());
        let due = flushes.take_due(now + COMMIT_WAIT, LeaderState::Busy);
        assert_eq!(due, ReplicaSet::from_iter([PEERS[1]]));
    }

    #[test]
    fn later_commits_do_not_extend_the_wait() {
        let (mut flushes, now) = busy_leader();
        assert_eq!(decide(&mut flushes, 3, now + COMMIT_WAIT / 2), 0);
        assert_eq!(flushes.next_due(), Some(now + COMMIT_WAIT));
        assert_eq!(flushes.take_due(now + COMMIT_WAIT, LeaderState::Busy).len(), 2);
        assert_eq!(flushes.next_due(), None);
    }

    #[test]
    fn the_commit_for_a_single_client_does_not_wait() {
        for (slots, flushed) in [(1..=1, 1), (1..=2, 0)] {
            let mut flushes = Flushes::default();
            for slot in slots {
                flushes.record_buffered(&commit([LEADER, PEERS[0]], slot, Path::Fast, 0));
            }
            assert_eq!(flushes.take_due(Instant::now(), LeaderState::Idle).len(), flushed);
        }
    }

    #[test]
    fn a_slow_or_an_old_commit_takes_the_waiting_ones_of_its_link_along() {
        for (slot, path) in [(3, Path::Slow), (3, Path::Recovery), (1, Path::Fast)] {
            let (mut flushes, now) = busy_leader();
            flushes.record_buffered(&commit([LEADER, PEERS[0]], slot, path, 0));
            assert_eq!(flushes.take_urgent(), ReplicaSet::from_iter([PEERS[0]]));
            assert_eq!(
                flushes.take_due(now, LeaderState::Urgent),
                ReplicaSet::from_iter([PEERS[1]])
            );
        }
    }

    #[test]
    fn no_commit_waits_for_a_while_after_a_peer_has_needed_one() {
        let (mut flushes, now) = busy_leader();
        for (after, flushed) in [(1, 0), (2, 2)] {
            flushes.record_received(&commit([PEERS[0], LEADER], 0, Path::Fast, after));
            assert_eq!(flushes.take_due(now, LeaderState::Busy).len(), flushed);
        }
        assert_eq!(decide(&mut flushes, 3, now + CONFLICT_PERIOD / 2), 2);
        assert_eq!(decide(&mut flushes, 4, now + CONFLICT_PERIOD), 0);
    }
}
