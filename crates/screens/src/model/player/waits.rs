//! Who acts next, and when, while the cluster waits.

use std::time::Duration;

use crate::cells::text;
use crate::model::connectivity;
use crate::model::derived::timers::Timers;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Timer, TimerKind};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The timers and the slow messages of the displayed cluster.
#[derive(Clone, Copy)]
pub(crate) struct Waits<'a> {
    pub(crate) view: &'a View,
    pub(crate) timers: &'a Timers,
    /// Whether the replicas run in this process.
    pub(crate) is_own: bool,
    /// Whether the screen counts down.
    pub(crate) is_shown: bool,
    pub(crate) is_running: bool,
}

impl Waits<'_> {
    /// Returns the present speed of the clocks. Only the monitor's own leave out idle time.
    pub(crate) fn speed(&self) -> SlowMotion {
        if self.is_own { self.view.pace() } else { self.view.conditions.slow }
    }

    /// Whether the screen offers a step that fires a timer. In challenges and other processes, only `wake` does that.
    pub(crate) fn offers_timers(&self) -> bool {
        self.is_shown && self.is_own
    }

    /// Returns the next timer of a replica, the real time until it fires, and which share of its time that
    /// is. The long timers run out after the messages have arrived, and so without slow motion.
    pub(crate) fn timer_of(&self, id: ReplicaId) -> Option<(Timer, Duration, f64)> {
        let (timer, left, share) = self.timers.of(id)?;
        let runs_out_idle = matches!(timer.kind, TimerKind::Recover | TimerKind::Change)
            && self.is_own
            && self.view.load.is_none();
        Some((timer, if runs_out_idle { left } else { self.speed().in_real_time(left) }, share))
    }

    /// Returns the next timer of a replica with the real time that is left, if the cluster waits for it.
    /// Timers also run while messages travel, but those usually end them.
    pub(crate) fn countdown(&self, id: ReplicaId) -> Option<(Timer, Duration)> {
        if !self.is_shown {
            return None;
        }
        let (timer, left, _) = self.timer_of(id)?;
        let flights = self.view.in_flight.iter().take(FLIGHTS_MAX);
        let mut moving = flights.filter(|flight| flight.held != Some(HeldBy::Rule));
        let is_awaited = if self.has_lost_leader(timer) {
            moving.all(|flight| flight.envelope.message.instance() != timer.instance)
        } else {
            moving.next().is_none() && self.view.load.is_none()
        };
        (is_awaited && self.view.replica(id).is_available()).then_some((timer, left))
    }

    /// Returns the replica that ends the present wait of a running cluster, and the real time until then.
    pub(crate) fn next_actor(&self) -> Option<(ReplicaId, Duration)> {
        if !self.is_running || !self.is_shown {
            return None;
        }
        let timers = self.view.ids().filter_map(|id| Some((id, self.countdown(id)?.1)));
        timers.chain(self.slow_arrivals()).min_by_key(|(_, left)| *left)
    }

    /// Says what the first awaited timer will do, and for which instance.
    pub(crate) fn countdown_sentence(&self) -> Option<(Option<InstanceId>, String)> {
        let timers = self.view.ids().filter_map(|id| Some((id, self.countdown(id)?)));
        let (id, (timer, left)) = timers.min_by_key(|(_, (_, left))| *left)?;
        let instance = timer.instance;
        let time = text::seconds_left(left);
        let sentence = match timer.kind {
            TimerKind::Recover if !connectivity::with_majority(self.view).contains(id) => {
                format!("{id} tries a recovery in {time}, but reaches no majority.")
            }
            TimerKind::Recover if self.has_lost_leader(timer) => format!(
                "{id} recovers {instance} in {time}: {} is down, and {id} times out first.",
                instance.replica
            ),
            TimerKind::Recover => {
                format!("{id} recovers {instance} in {time}, since it lacks the decision.")
            }
            TimerKind::Resend => format!("{id} lacks replies, and asks again in {time}."),
            TimerKind::FastPath => {
                format!("{id} lacks a fast quorum, and takes the slow path in {time}.")
            }
            TimerKind::Change => format!("{id} continues the membership change in {time}."),
        };
        Some(((timer.kind != TimerKind::Change).then_some(instance), sentence))
    }

    fn has_lost_leader(&self, timer: Timer) -> bool {
        let leader = self.view.replicas.get(timer.instance.replica.index());
        timer.kind == TimerKind::Recover && leader.is_some_and(|leader| !leader.is_available())
    }

    /// Returns the receivers of the messages that take a second or more, each with the time that is left.
    fn slow_arrivals(&self) -> impl Iterator<Item = (ReplicaId, Duration)> {
        let slow = self.view.conditions.slow;
        self.view.in_flight.held().take(FLIGHTS_MAX).filter_map(move |flight| {
            let Some(HeldBy::Delay(delay)) = flight.held else { return None };
            if slow.in_real_time(delay) < Duration::from_secs(1) {
                return None;
            }
            let sent = &self.view.log.get(flight.entry)?.step;
            let left = slow.in_real_time(self.timers.until(sent.replica, sent.now + delay));
            Some((flight.envelope.to, left))
        })
    }
}

/// The most messages that are examined. It bounds the cost of a frame.
const FLIGHTS_MAX: usize = 200;
