//! Random rounds: concurrent clients on few keys, while some messages are late.
//!
//! A late message waits until nothing else can happen, and blocks its link meanwhile. A round is short
//! and has its own keys, so that no later write hides a wrong order.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::suites::trial::{Checked, Trial};
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// The requests of a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Workload {
    /// Puts of different keys.
    Unrelated,
    /// Puts, gets and deletes of the same keys.
    Conflicting,
    /// Batches too. At the end, every replica reads every key.
    Store,
}

/// The percentages of the messages that the network loses and duplicates.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Faults {
    /// Losses. Only the first copy of a message is lost, and no Commit.
    pub loss: u32,
    /// Duplicates.
    pub duplicates: u32,
}

/// Runs rounds on a network that only delays messages.
pub(crate) fn rounds(trial: &mut Trial, count: usize, workload: Workload) -> Checked {
    (0..count).try_for_each(|_| round(trial, workload, Faults::default()))
}

/// Runs one round.
pub(crate) fn round(trial: &mut Trial, workload: Workload, faults: Faults) -> Checked {
    let keys: Vec<_> = (0..trial.random.usize(1..=KEYS_MAX)).map(|_| trial.new_key()).collect();
    let mut leaders = trial.replicas();
    // Few leaders have long rows, and many have wide conflicts.
    leaders.truncate(trial.random.usize(2..=leaders.len() + 1));
    let mut requests: Vec<_> = (0..trial.random.usize(REQUESTS))
        .map(|_| request(trial, workload, &leaders, &keys))
        .collect();
    let mut schedule = Schedule::new(trial, faults);
    let deadline = Instant::now() + ROUND_LIMIT;
    while Instant::now() < deadline {
        schedule.decide_fates(trial)?;
        let is_eager = trial.random.u32(..100) < schedule.eagerness;
        if let Some((at, operations)) = requests.pop_if(|_| is_eager) {
            trial.propose(at, operations)?;
        } else if !trial.wave(|own| !schedule.late.contains(&own.id), 1)? {
            let late = trial.choose(|_| true);
            match (requests.pop_if(|_| late.is_none() || trial.random.bool()), late) {
                (Some((at, operations)), _) => trial.propose(at, operations)?,
                (None, Some(late)) => _ = trial.wave(|own| own.id == late.id, 1)?,
                (None, None) if faults.loss == 0 || trial.open_requests() == 0 => break,
                (None, None) => trial.rest(1)?,
            }
        }
    }
    for (at, operations) in requests {
        trial.request(at, operations);
    }
    if workload == Workload::Store {
        trial.read_everywhere(&keys).map(drop)
    } else {
        trial.finish().map(drop)
    }
}

fn request(
    trial: &mut Trial,
    workload: Workload,
    leaders: &[ReplicaId],
    keys: &[String],
) -> (ReplicaId, Vec<Operation>) {
    let at = leaders[trial.random.usize(..leaders.len())];
    if workload == Workload::Unrelated {
        return (at, vec![trial.unrelated_put()]);
    }
    let is_batch = workload == Workload::Store && trial.random.u32(..4) == 0;
    let operations = (0..if is_batch { 2 } else { 1 }).map(|_| {
        let key = &keys[trial.random.usize(..keys.len())];
        match trial.random.u32(..10) {
            0..6 => trial.put(key),
            6..9 => Operation::get(key),
            _ => Operation::delete(key),
        }
    });
    (at, operations.collect())
}

/// What the network does to the messages of one round.
struct Schedule {
    faults: Faults,
    /// The percentage of the steps that send a request, although messages could move.
    eagerness: u32,
    /// The percentage of the messages of each kind that are late.
    lateness: BTreeMap<MessageKind, u32>,
    /// A link on which every message is late.
    slow_link: LinkId,
    /// The messages whose fate is decided.
    seen: BTreeSet<MessageId>,
    late: BTreeSet<MessageId>,
    /// The messages of which a copy was sent.
    sent: BTreeSet<(LinkId, MessageKind, InstanceId)>,
}

impl Schedule {
    fn new(trial: &mut Trial, faults: Faults) -> Self {
        use MessageKind::{Accept, AcceptReply, Commit, PreAccept, PreAcceptReply};
        let replicas = trial.replicas();
        let mut one_of = |percentages: &[u32]| percentages[trial.random.usize(..percentages.len())];
        let kinds = [PreAccept, PreAcceptReply, Accept, AcceptReply, Commit];
        Self {
            faults,
            eagerness: one_of(&[0, 30, 70]),
            lateness: kinds.map(|kind| (kind, one_of(&[0, 15, 50]))).into(),
            slow_link: LinkId { from: replicas[0], to: replicas[1] },
            seen: BTreeSet::new(),
            late: BTreeSet::new(),
            sent: BTreeSet::new(),
        }
    }

    /// Decides which of the new messages are late, lost or duplicated.
    fn decide_fates(&mut self, trial: &mut Trial) -> Checked {
        let held = trial.network.held().iter();
        let mut new: Vec<Envelope> = held.filter(|own| self.seen.insert(own.id)).cloned().collect();
        new.sort_by_key(LinkId::of);
        for envelope in new {
            let link = LinkId::of(&envelope);
            let kind = envelope.message.kind();
            let is_first = self.sent.insert((link, kind, envelope.message.instance()));
            let mut happens = |percent| trial.random.u32(..100) < percent;
            let is_late = happens(self.lateness.get(&kind).copied().unwrap_or_default());
            let is_lost = happens(self.faults.loss) && kind != MessageKind::Commit;
            let is_duplicated = happens(self.faults.duplicates);
            let is_copy_late = happens(50);
            if is_late || link == self.slow_link {
                self.late.insert(envelope.id);
            }
            if is_first && is_lost {
                trial.lose(|other| other.id == envelope.id)?;
            } else if is_first && is_duplicated {
                let copy = trial.duplicate(&envelope)?;
                self.seen.insert(copy);
                self.late.extend(is_copy_late.then_some(copy));
            }
        }
        Ok(())
    }
}

const KEYS_MAX: usize = 2;

/// The number of requests in a round.
const REQUESTS: std::ops::RangeInclusive<usize> = 3..=8;

/// The time after which no message is late any longer. Replicas should not begin a recovery.
const ROUND_LIMIT: Duration = Duration::from_millis(1_500);
