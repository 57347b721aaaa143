//! The conditions of a simulated run: its cluster, load and faults. They depend only on a random
//! seed.
//!
//! Each run has a random subset of the kinds of faults. Runs with all of them are similar to each
//! other, and some bugs need a particular fault to be absent (Groce et al., "Swarm testing", 2012).
//!
//! Some plans add server mode, low thresholds, late messages, slow disks, deferred commands, resumable snapshots, an
//! unreliable failure detector, transactions, lists, sweeps or compactions. Some give a replica a twin that emits no
//! events, and must behave identically.

pub(super) mod choice;
mod late_rounds;
mod limits;

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;

use crate::sim::plan::choice::{member, one_of, random_replica};
use crate::sim::plan::limits::{
    lower_later_thresholds, random_retention, random_retention_in_bytes, random_sweeps,
    random_thresholds,
};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::topology::Topology;
use epaxos_protocol::replica::ReplyOn;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, ReplicaSet};

pub(crate) use self::choice::DeliveryOrder;
pub(crate) use self::late_rounds::{Frozen, LateRound};

/// The conditions of one run. Unless stated otherwise, percentages are shares of all actions,
/// messages or operations.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the conditions are independent")]
pub struct Plan {
    /// The random seed for everything else.
    pub seed: u64,
    /// The configuration of the cluster.
    pub config: ClusterConfig,
    /// Whether replicas are in server mode, as servers are. The seed selects which, and when.
    pub server_mode: bool,
    /// Whether some faults may stay while a majority must serve. The seed selects if they do, and which.
    pub lasting: bool,
    /// The number of keys.
    pub keys: u8,
    /// Writes, in percent of the operations.
    pub writes: u8,
    /// Proposals with several commands, in percent.
    pub batches: u8,
    /// The maximum number of commands of such a proposal.
    pub batch_max: u8,
    /// Commands that repeat an earlier request of a client, at any replica, in percent.
    pub repeats: u8,
    /// The number of proposals.
    pub proposals: u8,
    /// The replicas that receive them.
    pub leaders: ReplicaSet,
    /// Lost messages, in percent.
    pub loss: u8,
    /// Duplicated messages, in percent.
    pub duplication: u8,
    /// The order of delivery.
    pub order: DeliveryOrder,
    /// A replica whose incoming and outgoing messages arrive late.
    pub slow: Option<ReplicaId>,
    /// A command leader that receives messages about its own instances late, and others normally.
    /// The replies of a fast quorum are then still in flight while other replicas recover the
    /// instance.
    pub late_leader: Option<ReplicaId>,
    /// The number of the action at which this starts.
    pub late_leader_from: u16,
    /// Replicas that are cut off from the others until the action with this number. Most of them then
    /// lag, and must install a snapshot.
    pub late: BTreeMap<ReplicaId, u16>,
    /// Actions that change the partition, in percent.
    pub partitions: u8,
    /// Crashes, in 1/1000 of the actions. No more than f replicas are down at the same time.
    pub crashes: u8,
    /// Whether the replica that last received a proposal crashes, so that recovery must decide its
    /// commands.
    pub last_leader_crashes: bool,
    /// Messages in flight from a crashing replica that are lost, in percent. A broken connection
    /// loses the contents of its buffers.
    pub crash_loss: u8,
    /// Restarts before the end of the faults, in 1/1000 of the actions.
    pub restarts: u8,
    /// Whether all replicas restart at the end of the faults. Otherwise crashed replicas stay down.
    pub all_restart: bool,
    /// Actions that fire a timer, in percent.
    pub timers: u8,
    /// The number of actions before the end of the faults.
    pub actions: u16,
    /// The disks of the replicas.
    pub disks: DiskModel,
    /// The sites of the replicas. Messages then usually arrive in the order of their distances, and
    /// advance the clock of their receiver.
    pub topology: Option<Arc<Topology>>,
    /// The rounds with frozen messages. Each has all `actions` and `proposals`. Without rounds, the run
    /// has these once, and no message is frozen.
    pub rounds: Vec<LateRound>,
    /// The replicas that also run without events, as they do without a monitor.
    pub unwatched: ReplicaSet,
    /// Whether the clients that repeat no requests have no name.
    pub anonymous: bool,
    /// Actions that tell a replica which others are unreachable, in percent.
    pub suspicions: u8,
    /// Whether a [steady load](crate::sim::steady_load) follows the run.
    pub steady_load: bool,
    /// Whether replicas propose sweeps: when they need one, and also at random.
    pub sweeps: bool,
    /// Whether clients also send transactions and lists.
    pub transactions: bool,
    /// Lost disks and changes of the members, in 1/1000 of the actions.
    pub changes: u8,
}

/// How the disk of a replica stores changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskModel {
    /// The disk stores the changes of each step at once.
    #[default]
    Immediate,
    /// The disk stores changes late, and a crash loses the others. In such runs, inputs also wait and
    /// form batches, and the gates hold, delay, lose and duplicate messages.
    Late,
    /// Like [`DiskModel::Late`], but the disk confirms a write before it has stored it. Tests show the
    /// consequences.
    NotAwaited,
}

impl Plan {
    /// Creates the conditions of a run. `replicas` overrides the random cluster size.
    pub fn from_seed(seed: u64, replicas: Option<usize>) -> Self {
        Self::with_kinds(seed, replicas, &MessageKind::ALL[..MessageKind::Seal.index()])
    }

    /// Creates the conditions of a run in which disks are lost and the members change, amid all other faults.
    pub fn with_changes(seed: u64, replicas: Option<usize>) -> Self {
        Self::with_kinds(seed, replicas, &MessageKind::ALL).changing()
    }

    /// Creates the conditions of a run with these kinds of messages.
    fn with_kinds(seed: u64, replicas: Option<usize>, kinds: &[MessageKind]) -> Self {
        let mut rng = Rng::with_seed(seed ^ VARIATION);
        let basic = Self::basic(seed, replicas);
        let mut plan = match rng.u8(..100) {
            0..50 => basic,
            50..97 => basic.with_rounds(1, kinds, &mut rng),
            _ => basic.with_rounds(rng.usize(3..=10), kinds, &mut rng),
        };
        if rng.u8(..4) != 0 {
            plan.config.options.thresholds = random_thresholds(&mut rng);
        }
        if rng.u8(..4) == 0 {
            plan.disks = DiskModel::Late;
        }
        if rng.u8(..8) == 0 {
            plan.unwatched =
                ReplicaId::all(plan.config.replicas()).filter(|_| rng.bool()).collect();
            plan.anonymous = rng.bool();
        }
        lower_later_thresholds(&mut plan.config.options.thresholds, &mut rng);
        plan.sweeps = random_sweeps(seed, &mut plan.config.options.thresholds);
        plan = plan.in_random_mode();
        // Eight seeds in a row, so that two of them have the options of servers.
        plan.transactions = (32..40).contains(&(seed % 44));
        if seed % 4 == 1 { plan.for_servers(&mut rng) } else { plan }
    }

    /// Puts replicas into server mode for half of the seeds.
    fn in_random_mode(mut self) -> Self {
        let mut rng = Rng::with_seed(self.seed ^ MODE);
        self.server_mode = rng.bool();
        let has_lag = self.server_mode && self.rounds.is_empty() && rng.u8(..4) == 0;
        if has_lag { self.with_overlapping_lag(&mut rng) } else { self }
    }

    /// Returns a variant in which replicas miss decisions, and fetch none before the others have truncated them.
    /// Only if two lag at once does a replica withhold from a recovery, so that rule D6 matters.
    fn with_overlapping_lag(mut self, rng: &mut Rng) -> Self {
        self.config.options.retention = Retention {
            gossip_every: 1,
            retain: 0,
            max_lag: 0,
            fetch_after: 100,
            ..Retention::default()
        };
        Self {
            keys: one_of(rng, [4, 8]),
            writes: 100,
            proposals: one_of(rng, [4, 6, 12]),
            leaders: ReplicaSet::all(self.config.replicas()),
            loss: one_of(rng, [30, 45]),
            // A replica that stays down never reports that it has caught up.
            crashes: 40,
            all_restart: false,
            late: BTreeMap::new(),
            timers: one_of(rng, [2, 5]),
            actions: 150,
            ..self
        }
    }

    /// Returns a variant with what replicas do in processes of their own.
    fn for_servers(mut self, rng: &mut Rng) -> Self {
        let options = &mut self.config.options;
        options.hold_after = NonZeroU64::new(one_of(rng, [0, 1, 1, 2, 3]));
        options.resumes_snapshots = rng.u8(..4) != 0;
        let steady_load = options.hold_after.is_some() && rng.u8(..100) == 0;
        Self { suspicions: one_of(rng, [0, 2, 5, 15]), steady_load, ..self }
    }

    /// Returns a variant with changes, and enough actions for them.
    fn changing(self) -> Self {
        let mut rng = Rng::with_seed(self.seed.rotate_left(16) ^ VARIATION);
        let factor = if self.rounds.is_empty() { one_of(&mut rng, [1, 2, 4]) } else { 1 };
        Self {
            changes: one_of(&mut rng, [5, 15, 50, 150]),
            actions: self.actions * u16::from(factor),
            proposals: self.proposals * factor,
            // Timers that keep firing early would let no ballot of a change finish.
            timers: self.timers.min(one_of(&mut rng, [2, 5, 40])),
            leaders: if rng.bool() { ReplicaSet::all(REPLICAS_MAX) } else { self.leaders },
            steady_load: false,
            ..self
        }
    }

    /// Returns the plan without the conditions that a script cannot cause: lost writes, anonymous
    /// clients, sweeps, and replicas in server mode.
    #[must_use]
    pub fn scriptable(self) -> Self {
        Self {
            disks: DiskModel::Immediate,
            anonymous: false,
            sweeps: false,
            server_mode: false,
            ..self
        }
    }

    /// Returns a variant with rounds, in which replicas truncate. Each round begins with a few
    /// conflicting commands, and with enough timers to recover them.
    fn with_rounds(mut self, count: usize, kinds: &[MessageKind], rng: &mut Rng) -> Self {
        let options = &mut self.config.options;
        let (quorums, replicas) = (options.quorums, options.quorums.replicas());
        options.retention = random_retention_in_bytes(rng);
        if count > 1 && rng.bool() {
            // A truncation removes several instances at a time only if `retain` is 8 or more.
            options.retention.retain = rng.u64(4..=12);
        }
        let mut leaders = ReplicaSet::default();
        let size = one_of(rng, [2, 2, 3]);
        while leaders.len() < size {
            leaders.insert(random_replica(rng, replicas));
        }
        // Further faults mostly end the attempts that the frozen messages belong to.
        let faults = u8::from(rng.u8(..3) == 0);
        Self {
            rounds: (0..count).map(|_| LateRound::random(quorums, leaders, kinds, rng)).collect(),
            leaders,
            keys: one_of(rng, [1, 1, 1, 2]),
            proposals: one_of(rng, [2, 2, 2, 3, 5]),
            timers: one_of(rng, [12, 25, 40]),
            late_leader: rng.bool().then(|| member(rng, leaders)),
            late_leader_from: 0,
            actions: one_of(rng, [40, 80, 120]),
            loss: self.loss * faults,
            crashes: self.crashes * faults,
            partitions: self.partitions * faults,
            late: BTreeMap::new(),
            ..self
        }
    }

    /// Creates the conditions of a short run that [`Plan::from_seed`] varies. It has no rounds, no disks
    /// and the default thresholds.
    pub fn basic(seed: u64, replicas: Option<usize>) -> Self {
        let mut rng = Rng::with_seed(seed);
        let size = CLUSTER_SIZES[rng.usize(..CLUSTER_SIZES.len())];
        let replicas = replicas.unwrap_or(size);
        let mut config = random_config(replicas, seed, &mut rng);
        let one_in = |rng: &mut Rng, n: u32| rng.u32(..n) == 0;
        let mut some = |chance: u32, values: &[u8]| {
            if rng.u32(..100) < chance { values[rng.usize(..values.len())] } else { 0 }
        };
        let (loss, duplication) = (some(50, &[2, 5, 15, 40]), some(50, &[3, 8, 20]));
        let (crashes, restarts) = (some(70, &[5, 15, 40, 100]), some(60, &[10, 30, 200]));
        let crash_loss = some(60, &[50, 100]);
        let partitions = some(30, &[2, 5, 10]);
        let batches = some(30, &[10, 50]);
        let leaders = if rng.bool() {
            ReplicaSet::all(replicas)
        } else {
            let some = 2 + rng.usize(..2);
            (0..some).map(|_| ReplicaId::from_index(rng.usize(..replicas))).collect()
        };
        let batch_max = [2, 6][rng.usize(..2)];
        let repeats = if one_in(&mut rng, 3) { [10, 40][rng.usize(..2)] } else { 0 };
        config.options.reply_on =
            if one_in(&mut rng, 6) { ReplyOn::Commit } else { ReplyOn::Execute };
        let truncates = one_in(&mut rng, 3);
        if truncates {
            config.options.retention = random_retention(&mut rng);
        }
        let keys: &[u8] = if truncates { &[1, 3, 8] } else { &[1, 1, 1, 2, 3] };
        let plan = Self {
            seed,
            config,
            keys: keys[rng.usize(..keys.len())],
            writes: [50, 80, 100][rng.usize(..3)],
            batches,
            batch_max,
            repeats,
            proposals: rng.u8(2..=6) + if truncates { rng.u8(0..=8) } else { 0 },
            leaders,
            loss,
            duplication,
            order: ORDERS[rng.usize(..4)],
            slow: one_in(&mut rng, 3).then(|| ReplicaId::from_index(rng.usize(..replicas))),
            late_leader: one_in(&mut rng, 2).then(|| ReplicaId::from_index(rng.usize(..replicas))),
            late_leader_from: if truncates { rng.u16(..200) } else { 0 },
            late: BTreeMap::new(),
            topology: None,
            rounds: Vec::new(),
            unwatched: ReplicaSet::default(),
            anonymous: false,
            suspicions: 0,
            steady_load: false,
            sweeps: false,
            server_mode: false,
            lasting: true,
            transactions: false,
            changes: 0,
            partitions,
            crashes,
            last_leader_crashes: rng.bool(),
            crash_loss,
            restarts,
            all_restart: rng.bool(),
            timers: [2, 5, 12, 25][rng.usize(..4)],
            actions: [40, 80, 120, 200][rng.usize(..4)] * if truncates { 2 } else { 1 },
            disks: DiskModel::default(),
        };
        let plan = if one_in(&mut rng, 3) { plan.narrowed(truncates, &mut rng) } else { plan };
        if truncates && one_in(&mut rng, 2) { plan.with_late_replicas(&mut rng) } else { plan }
    }

    /// Returns a variant in which up to f replicas lag, and all others truncate without them.
    fn with_late_replicas(mut self, rng: &mut Rng) -> Self {
        let replicas = self.config.replicas();
        let retention = &mut self.config.options.retention;
        (retention.gossip_every, retention.retain, retention.max_lag) = (1, 0, 2);
        if rng.bool() {
            // Each part of a snapshot then has one or two items.
            retention.retain_bytes = 250;
        }
        self.actions = [300, 600][rng.usize(..2)];
        let late = (0..self.config.options.quorums.failures())
            .map(|_| (ReplicaId::from_index(rng.usize(..replicas)), rng.u16(100..=self.actions)));
        Self {
            late: late.collect(),
            leaders: ReplicaSet::all(replicas),
            proposals: rng.u8(8..=20),
            ..self
        }
    }

    /// Returns a variant with a few writes of one key at two replicas, and many recoveries. The
    /// rarest rules decide between two instances, and further instances make such situations less
    /// likely.
    fn narrowed(self, truncates: bool, rng: &mut Rng) -> Self {
        let replicas = self.config.replicas();
        let [one, other] = [0; 2].map(|_| ReplicaId::from_index(rng.usize(..replicas)));
        Self {
            keys: 1,
            writes: 100,
            batches: 0,
            // Truncated instances do not interfere.
            proposals: if truncates { rng.u8(6..=14) } else { rng.u8(2..=3) },
            leaders: [one, other].into_iter().collect(),
            late_leader: self.late_leader.map(|_| one),
            order: [DeliveryOrder::Any, DeliveryOrder::Newest][rng.usize(..2)],
            timers: [12, 25, 40][rng.usize(..3)],
            actions: if truncates { 400 } else { [40, 80][rng.usize(..2)] },
            ..self
        }
    }
}

/// The orders of delivery. Half of the runs use [`DeliveryOrder::Any`].
const ORDERS: [DeliveryOrder; 4] =
    [DeliveryOrder::Any, DeliveryOrder::Any, DeliveryOrder::Oldest, DeliveryOrder::Newest];

/// Makes the random numbers of [`Plan::from_seed`] differ from those of [`Plan::basic`].
const VARIATION: u64 = 0x9e37_79b9_7f4a_7c15;

/// Makes the choice of the mode independent of all other conditions.
const MODE: u64 = 0xa74e_4d36_5ff6_f633;

/// Returns a cluster that may be thrifty, with one of three recovery timeouts.
fn random_config(replicas: usize, seed: u64, rng: &mut Rng) -> ClusterConfig {
    let mut config = ClusterConfig::new(replicas);
    config.options.thrifty = rng.bool();
    config.options.seed = seed;
    // Lessons and older recordings do not ask.
    config.options.ask_after.take_if(|_| seed.is_multiple_of(4));
    let recover = [600, 1000, 3000][rng.usize(..3)];
    config.options.timeouts.recover = Some(Duration::from_millis(recover));
    config
}
