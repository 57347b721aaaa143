//! When a replica begins to recover an instance, and what it knows of the recoveries of others. A
//! recovery that has begun is an [attempt](super::Attempts).

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{Timer, TimerKind};
use crate::image::{RecoveryImage, RunningImage};
use crate::replica::{Options, Timeouts};
use crate::state::validity::{InvalidState, ensure};
use crate::terms::id::InstanceId;
use crate::terms::instance_space::Rows;
use crate::terms::time::Time;
use crate::util::rng::random_number;

/// The undecided instances that a replica recovers unless another one decides them in time. Each has
/// at most one timer. A crash loses them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Recoveries {
    scheduled: Rows<Schedule>,
    timers: BTreeSet<(Time, Timer)>,
    /// Until when recoveries begin sooner; see [`Recoveries::hurry`].
    hurries_until: Time,
    /// For each instance whose recovery waits at another replica, the highest reported number of
    /// holders.
    waiting: BTreeMap<InstanceId, usize>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Schedule {
    /// When the next recovery begins. `None` during one.
    due: Option<Time>,
    /// How often the timer was set. Determines the next delay.
    tries: u32,
    /// Since when the timer has been [postponed](Recoveries::postpone).
    postponed: Option<Time>,
}

impl Recoveries {
    pub(crate) fn new(replicas: usize) -> Self {
        Self {
            scheduled: Rows::new(replicas),
            timers: BTreeSet::new(),
            hurries_until: Time::default(),
            waiting: BTreeMap::new(),
        }
    }

    /// Sets the timer of an instance, unless it is set or `timeouts` disable recovery.
    pub(crate) fn schedule(
        &mut self,
        now: Time,
        id: InstanceId,
        timeouts: Timeouts,
        options: &Options,
    ) {
        let Some(mut base) = timeouts.recover else { return };
        if now < self.hurries_until {
            base = base.min(timeouts.recover_min());
        }
        let schedule = self.scheduled.get_or_insert_with(id, Schedule::default);
        if schedule.due.is_none() {
            let wait = base.saturating_mul(1 << schedule.tries.min(3));
            // The random part keeps replicas from recovering the same instance at the same time.
            let (own, leader) = (u64::from(options.id.0), u64::from(id.replica.0));
            let purpose = [own, leader, id.slot, u64::from(schedule.tries)];
            let random = random_number(options.seed, purpose);
            let jitter = wait * u32::try_from(random % 1000).expect("it is below 1000") / 1000;
            let due = now + wait + jitter;
            *schedule = Schedule { due: Some(due), tries: schedule.tries + 1, postponed: None };
            self.timers.insert(timer(due, id));
        }
    }

    /// Moves the timer of an instance forward to `due`, if it is set and later. Returns whether it did.
    pub(crate) fn begin_by(&mut self, due: Time, id: InstanceId) -> bool {
        let later = self.scheduled.get_mut(id).and_then(|schedule| schedule.due.as_mut());
        let Some(later) = later.filter(|later| **later > due) else { return false };
        self.timers.remove(&timer(std::mem::replace(later, due), id));
        self.timers.insert(timer(due, id));
        true
    }

    /// Lets a due timer fire again soon. Unlike a further try, this makes no later delay longer. Returns `false`
    /// if the timer has been postponed for too long: the owner of the ballot may have given the instance up.
    pub(crate) fn postpone(&mut self, now: Time, id: InstanceId, timeouts: Timeouts) -> bool {
        self.stop(id);
        let schedule = self.scheduled.get_or_insert_with(id, Schedule::default);
        if now.since(*schedule.postponed.get_or_insert(now)) >= timeouts.congestion_max() {
            return false;
        }
        let due = now + timeouts.recover_min();
        schedule.due = Some(due);
        self.timers.insert(timer(due, id));
        true
    }

    /// Returns the instances whose timer is set.
    pub(crate) fn instances(&self) -> Vec<InstanceId> {
        self.timers.iter().map(|(_, timer)| timer.instance).collect()
    }

    /// Returns how often the timer of an instance was set.
    pub(crate) fn tries(&self, id: InstanceId) -> u32 {
        self.scheduled.get(id).map_or(0, |schedule| schedule.tries)
    }

    /// Removes the timer of an instance. Returns how often it was set.
    pub(crate) fn stop(&mut self, id: InstanceId) -> u32 {
        let Some(schedule) = self.scheduled.get_mut(id) else { return 0 };
        if let Some(due) = schedule.due.take() {
            self.timers.remove(&timer(due, id));
        }
        schedule.tries
    }

    /// Forgets an instance that is decided.
    pub(crate) fn forget(&mut self, id: InstanceId) {
        self.stop(id);
        self.scheduled.remove(id);
        self.waiting.remove(&id);
    }

    /// Cancels the recoveries of all instances.
    pub(crate) fn cancel_all(&mut self) {
        self.scheduled.clear();
        self.timers.clear();
    }

    /// Gives leaders only the shortest permitted delay for some time. A restart of this replica may be
    /// one of the whole cluster. The leaders of undecided instances may then be down, and clients have
    /// already waited.
    pub(crate) fn hurry(&mut self, now: Time, options: &Options) {
        self.hurries_until = now + options.timeouts.recover.unwrap_or_default();
    }

    /// Whether the timer of an instance is set.
    pub(crate) fn is_scheduled(&self, id: InstanceId) -> bool {
        self.scheduled.get(id).is_some_and(|schedule| schedule.due.is_some())
    }

    /// Whether the timer of an instance was ever set.
    pub(crate) fn contains(&self, id: InstanceId) -> bool {
        self.scheduled.get(id).is_some()
    }

    pub(crate) fn len(&self) -> usize {
        self.scheduled.len()
    }

    /// Returns the timer that is due first.
    pub(crate) fn next_timer(&self) -> Option<(Time, Timer)> {
        self.timers.first().copied()
    }

    /// Records that the recovery of an instance waits at another replica, with this many holders.
    pub(crate) fn record_waiting(&mut self, id: InstanceId, holders: usize) {
        let known = self.waiting.entry(id).or_default();
        *known = holders.max(*known);
    }

    /// Returns the most holders of each instance whose recovery waits at another replica.
    pub(crate) fn waiting(&self) -> &BTreeMap<InstanceId, usize> {
        &self.waiting
    }

    /// Checks that the timers are those of the scheduled recoveries.
    pub(crate) fn check(&self) -> Result<(), InvalidState> {
        let due = self.scheduled.iter().filter(|(_, schedule)| schedule.due.is_some());
        ensure!(self.timers.len() == due.count(), "a timer belongs to no recovery");
        Ok(())
    }

    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        for (instance, &Schedule { due, tries, .. }) in self.scheduled.iter() {
            image.recoveries.push(RecoveryImage { instance, due, tries });
        }
        image.hurries_until = self.hurries_until;
        image.waiting_recoveries.clone_from(&self.waiting);
    }

    pub(crate) fn restore(&mut self, image: &RunningImage) {
        for &RecoveryImage { instance, due, tries } in &image.recoveries {
            self.scheduled.insert(instance, Schedule { due, tries, postponed: None });
            self.timers.extend(due.map(|due| timer(due, instance)));
        }
        self.hurries_until = image.hurries_until;
        self.waiting.clone_from(&image.waiting_recoveries);
    }
}

fn timer(due: Time, instance: InstanceId) -> (Time, Timer) {
    (due, Timer { instance, kind: TimerKind::Recover })
}
