//! How much of the log a replica retains, what it may truncate, and who lags behind that.

use std::collections::BTreeSet;

use crate::image::RunningImage;
use crate::replica::Options;
use crate::state::durable::Durable;
use crate::state::log_size::LogSize;
use crate::state::retention::Retention;
use crate::terms::attributes::Dependencies;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::{Instance, Phase};
use crate::terms::message::Executed;
use crate::terms::quorum::ReplicaSet;
use crate::util::thresholds::Threshold;

/// The retention of the log. It follows the [`Durable`] state, whose truncated prefixes and progress
/// reports change through this type, or before [`Truncation::follow`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Truncation {
    /// For each row, the amount that is executed and still in the log.
    retained: Vec<LogSize>,
    /// The amount executed since the last progress report.
    unreported: LogSize,
    /// For each replica, the prefixes that it has reported as truncated.
    truncated_by: Vec<Dependencies>,
    /// The replicas that have not executed all instances that this one has truncated.
    lagging: ReplicaSet,
    /// A truncation that does not wait for lagging replicas. The fence covers it.
    planned: Option<Plan>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Plan {
    /// For each row, the prefix to truncate.
    up_to: Dependencies,
    /// The instances that were undecided when the replica extended the fence. They must be decided
    /// first.
    undecided: BTreeSet<InstanceId>,
}

/// Progress.
impl Truncation {
    pub(crate) fn new(replicas: usize) -> Self {
        Self {
            retained: vec![LogSize::NONE; replicas],
            unreported: LogSize::NONE,
            truncated_by: vec![Dependencies::NONE; replicas],
            lagging: ReplicaSet::default(),
            planned: None,
        }
    }

    /// Takes over the executed instances and the lagging replicas of a durable state.
    pub(crate) fn follow(&mut self, durable: &Durable, options: &Options) {
        self.retained = Self::count_retained(durable).collect();
        self.lagging = Self::find_lagging(durable, options);
    }

    /// Records the execution of an instance of this size.
    pub(crate) fn record_execution(&mut self, id: InstanceId, size: LogSize) {
        self.retained[id.replica.index()] += size;
        self.unreported += size;
    }

    /// Returns the amount of the log that is executed and not truncated.
    pub(crate) fn retained(&self) -> LogSize {
        self.retained.iter().copied().sum()
    }

    /// Returns whether a progress report is due, and counts it as sent.
    pub(crate) fn take_report(&mut self, limits: &Retention) -> bool {
        let (LogSize { commands, bytes }, every) = (self.unreported, limits.gossip_every.max(1));
        let is_due = commands >= every || bytes >= limits.gossip_bytes.max(1);
        if is_due {
            // After a report due to bytes, the count of commands continues.
            self.unreported = LogSize { commands: commands % every, bytes: 0 };
        }
        is_due
    }

    /// Records the progress report of another replica.
    pub(crate) fn record_report(
        &mut self,
        from: ReplicaId,
        report: &Executed,
        durable: &mut Durable,
        options: &Options,
    ) {
        durable.executed_by[from.index()].merge(&report.executed);
        self.truncated_by[from.index()].merge(&report.truncated);
        self.lagging = Self::find_lagging(durable, options);
    }

    /// Takes over what others had reported as truncated `before` the installation of a snapshot, and
    /// what its sender has `truncated`.
    pub(crate) fn inherit(&mut self, before: &Self, sender: ReplicaId, truncated: &Dependencies) {
        self.truncated_by.clone_from(&before.truncated_by);
        self.truncated_by[sender.index()].merge(truncated);
    }

    /// Returns the replicas that have not executed all instances that this one has truncated.
    pub(crate) fn lagging(&self) -> ReplicaSet {
        self.lagging
    }

    /// Whether the totals and the lagging replicas are those of the durable state.
    pub(crate) fn is_of(&self, durable: &Durable, options: &Options) -> bool {
        self.lagging == Self::find_lagging(durable, options)
            && Self::count_retained(durable).eq(self.retained.iter().copied())
    }

    fn count_retained(durable: &Durable) -> impl Iterator<Item = LogSize> {
        ReplicaId::all(durable.instances.rows()).map(|row| {
            let executed = durable.instances.row(row).filter(|(_, it)| it.phase == Phase::Executed);
            executed.map(|(_, instance)| LogSize::of(instance)).sum()
        })
    }

    fn find_lagging(durable: &Durable, options: &Options) -> ReplicaSet {
        let Durable { executed_by, truncated, .. } = durable;
        options.others().filter(|peer| !executed_by[peer.index()].covers(truncated)).collect()
    }
}

/// Truncation.
impl Truncation {
    /// Returns how much of the `executed` prefixes to truncate: each row retains its last `retain`
    /// commands, or fewer if these exceed `retain_bytes`. `None` if the rest is not worth the work.
    pub(crate) fn excess(
        &self,
        executed: &Dependencies,
        durable: &Durable,
        options: &Options,
    ) -> Option<Dependencies> {
        let prefix = |row: ReplicaId| {
            let LogSize { commands, bytes } = self.retained[row.index()];
            let mut commands = commands.saturating_sub(options.retention.retain);
            let mut bytes = bytes.saturating_sub(options.retention.retain_bytes);
            let excess = durable.instances.row(row).take_while(|(slot, instance)| {
                let fits =
                    *slot < executed.prefix(row) && (instance.weight() <= commands || bytes > 0);
                commands = commands.saturating_sub(instance.weight());
                bytes = bytes.saturating_sub(instance.bytes());
                fits
            });
            excess.last().map_or(durable.truncated.prefix(row), |(slot, _)| slot + 1)
        };
        let up_to = Dependencies::from_prefixes(prefix, options.quorums.replicas());
        is_worth_truncating(&up_to, durable, options).then_some(up_to)
    }

    /// Removes the instances in `up_to` from the log, and passes each to `removed`.
    pub(crate) fn truncate(
        &mut self,
        up_to: &Dependencies,
        durable: &mut Durable,
        options: &Options,
        mut removed: impl FnMut(InstanceId, Instance),
    ) {
        for row in ReplicaId::all(options.quorums.replicas()) {
            for slot in durable.truncated.prefix(row)..up_to.prefix(row) {
                let id = InstanceId::new(row, slot);
                let instance = durable.instances.remove(id);
                let instance = instance.expect("an executed instance stays until its truncation");
                debug_assert_eq!(instance.phase, Phase::Executed, "truncated before execution");
                self.retained[row.index()] -= LogSize::of(&instance);
                removed(id, instance);
            }
        }
        durable.truncated.merge(up_to);
        self.lagging = Self::find_lagging(durable, options);
    }

    /// Returns the prefixes whose keys the replica may forget.
    ///
    /// The fence takes the place of forgotten keys. A proposal takes the fast path only if it covers
    /// the fence, which it does if its leader has truncated as much. So all other replicas must have
    /// truncated these prefixes as well. Lagging replicas do not count: their requests are ignored.
    pub(crate) fn forgettable(&self, durable: &Durable, options: &Options) -> Dependencies {
        let peers = options.others().filter(|peer| !self.lagging.contains(*peer));
        peers.fold(durable.truncated, |by_all, peer| {
            options.rules.forgets_keys(&by_all, &self.truncated_by[peer.index()])
        })
    }
}

/// Truncation without lagging replicas.
impl Truncation {
    /// Returns the replicas for which a truncation does not wait: lagging ones first, then those
    /// that exceed the limits, furthest behind first. Never so many that the others are no
    /// majority. `own` are the executed prefixes of this replica.
    pub(crate) fn excluded(
        &self,
        own: &Dependencies,
        durable: &Durable,
        options: &Options,
    ) -> ReplicaSet {
        let executed_by = |peer: ReplicaId| &durable.executed_by[peer.index()];
        let mut excluded = self.lagging;
        let most = options.retention.lag_limit();
        if exceeds(self.retained(), most) {
            for peer in options.others().filter(|peer| !self.lagging.contains(*peer)) {
                if self.retains_more(most, executed_by(peer), own, durable) {
                    excluded.insert(peer);
                }
            }
        }
        for _ in options.quorums.failures()..excluded.len() {
            let rank = |peer: &ReplicaId| {
                (self.lagging.contains(*peer), own.slots_beyond(executed_by(*peer)), *peer)
            };
            excluded.remove(excluded.iter().min_by_key(rank).expect("there are too many"));
        }
        excluded
    }

    /// Whether the log retains more than `most` for a replica that has executed these prefixes. Reads
    /// the retained instances only if their total exceeds it, which is rare.
    pub(crate) fn retains_more(
        &self,
        most: LogSize,
        executed: &Dependencies,
        own: &Dependencies,
        durable: &Durable,
    ) -> bool {
        let mut rows = ReplicaId::all(durable.instances.rows());
        let slots = |row| executed.prefix(row).max(durable.truncated.prefix(row))..own.prefix(row);
        // Each instance counts as at least one command.
        let count = rows.clone().map(slots).map(|slots| slots.end.saturating_sub(slots.start));
        if count.sum::<u64>() > most.commands {
            return true;
        }
        let mut amount = LogSize::NONE;
        exceeds(self.retained(), most)
            && rows.any(|row| {
                slots(row).any(|slot| {
                    amount += LogSize::of(&durable.instances[InstanceId::new(row, slot)]);
                    exceeds(amount, most)
                })
            })
    }

    /// Returns the prefixes of the planned truncation.
    pub(crate) fn planned(&self) -> Option<&Dependencies> {
        self.planned.as_ref().map(|plan| &plan.up_to)
    }

    /// Extends the fence over `up_to`, and plans to truncate these prefixes after the decisions of the
    /// `undecided` instances.
    pub(crate) fn plan(
        &mut self,
        up_to: Dependencies,
        undecided: BTreeSet<InstanceId>,
        durable: &mut Durable,
    ) {
        durable.fence.merge(&up_to);
        self.planned = Some(Plan { up_to, undecided });
    }

    /// Ends the plan if its instances are decided and the replica `is_recovering` none. Returns the
    /// prefixes to truncate, if they are still worth the work.
    pub(crate) fn take_plan(
        &mut self,
        is_recovering: bool,
        durable: &Durable,
        options: &Options,
    ) -> Option<Dependencies> {
        let is_open = |id| durable.instances.get(id).is_some_and(|it| !it.phase.is_committed());
        self.planned.as_mut()?.undecided.retain(|id| is_open(*id));
        let plan = self.planned.take_if(|plan| plan.undecided.is_empty() && !is_recovering)?;
        is_worth_truncating(&plan.up_to, durable, options).then_some(plan.up_to)
    }

    /// Drops the plan, since no replica lags too far. Removes the fence if the rules permit it. The
    /// standard rules never do.
    pub(crate) fn cancel_plan(&mut self, durable: &mut Durable, options: &Options) {
        self.planned = None;
        let Durable { fence, executed_by, .. } = &*durable;
        let has_truncated = |peer: ReplicaId| {
            (self.truncated_by[peer.index()].covers(fence) || !options.rules.awaits_truncation())
                && executed_by[peer.index()].covers(fence)
        };
        if options.rules.ends_fence(options.others().all(has_truncated)) {
            durable.fence = Dependencies::NONE;
        }
    }
}

impl Truncation {
    /// Adds this state to an image that has its peers.
    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        for (peer, truncated) in image.peers.iter_mut().zip(&self.truncated_by) {
            peer.truncated = *truncated;
        }
        image.pending_truncation = self.planned.clone().map(|plan| (plan.up_to, plan.undecided));
        image.unreported = self.unreported;
    }

    pub(crate) fn restore(&mut self, image: &RunningImage) {
        self.truncated_by = image.peers.iter().map(|peer| peer.truncated).collect();
        let planned = image.pending_truncation.clone();
        self.planned = planned.map(|(up_to, undecided)| Plan { up_to, undecided });
        self.unreported = image.unreported;
    }
}

fn exceeds(amount: LogSize, most: LogSize) -> bool {
    amount.commands > most.commands || amount.bytes > most.bytes
}

/// Whether truncating up to `up_to` removes enough to be worth the work.
fn is_worth_truncating(up_to: &Dependencies, durable: &Durable, options: &Options) -> bool {
    let size = options.thresholds[Threshold::TruncationSize];
    let stride = (options.retention.retain / 4).clamp(1, size);
    let slots = up_to.slots_beyond(&durable.truncated);
    if slots == 0 || slots >= stride {
        return slots > 0;
    }
    // These are few instances, so reading them is cheap.
    let removed = ReplicaId::all(options.quorums.replicas()).flat_map(|row| {
        let retained = durable.instances.row_from(row, durable.truncated.prefix(row));
        retained.take_while(move |(slot, _)| *slot < up_to.prefix(row))
    });
    let bytes: u64 = removed.map(|(_, instance)| instance.bytes()).sum();
    bytes > options.retention.retain_bytes / 4
}
