//! Limits the events that a replica reports when its subscriber cannot keep up.
//!
//! Normally a replica reports every step. At high load, unprocessed events take memory, and
//! processing them takes CPU time from the replicas. If too many events wait, or a replica reports
//! events at a high rate for too long, the replica stops its reports for a while: it creates no
//! events, and reports only the number of skipped steps. After the subscriber has processed the
//! backlog, the replica sends a snapshot of its state and reports events again. While the load
//! lasts, the replica alternates between short periods with events and long ones without, which
//! keeps the cost low.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;

use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, Step};
use epaxos_protocol::terms::id::ReplicaId;

/// The receiver of the events of a cluster.
#[derive(Clone, Debug)]
pub struct Subscriber {
    /// The channel for reports.
    pub reports: mpsc::UnboundedSender<Report>,
    /// The reported events that the subscriber has not processed yet.
    pub backlog: Arc<Backlog>,
    /// Whether the subscriber is in another process. Events and snapshots then cost more, because
    /// the replica must encode them.
    pub is_remote: bool,
    /// Whether the subscriber reads the states of replicas. One that only counts steps does not.
    pub reads_states: bool,
}

/// Creates a subscriber without a limit: it receives every event, at any delay.
impl From<mpsc::UnboundedSender<Report>> for Subscriber {
    fn from(reports: mpsc::UnboundedSender<Report>) -> Self {
        Self { reports, backlog: Arc::default(), is_remote: false, reads_states: true }
    }
}

/// Decides whether a replica reports its events.
#[derive(Debug)]
pub(super) struct EventThrottle {
    subscriber: Subscriber,
    /// The number of skipped steps while the replica is throttled, else `None`.
    skipped: Option<u64>,
    /// Whether the replica was throttled recently. It may then report only a fraction of the usual
    /// amount.
    is_reduced: bool,
    /// The weight of recent events: the level of a leaky bucket.
    recent: u64,
    last_leak: Instant,
    /// The overflow count of the backlog when the replica last resumed its reports.
    known_overflows: u64,
    /// The time of the next call of [`EventThrottle::resume`].
    next_check: Option<Instant>,
    /// The length of the current pause, and its earliest end.
    pause: Duration,
    pause_end: Option<Instant>,
    /// The number of steps skipped since the last check.
    newly_skipped: u64,
}

impl EventThrottle {
    pub(crate) fn new(subscriber: Subscriber) -> Self {
        Self {
            subscriber,
            skipped: None,
            is_reduced: false,
            recent: 0,
            last_leak: Instant::now(),
            known_overflows: 0,
            next_check: None,
            pause: MIN_PAUSE,
            pause_end: None,
            newly_skipped: 0,
        }
    }

    /// Returns whether the replica reports its steps.
    pub(crate) fn is_reporting(&self) -> bool {
        self.skipped.is_none()
    }

    /// Returns the subscriber.
    pub(crate) fn subscriber(&self) -> &Subscriber {
        &self.subscriber
    }

    /// Returns whether the subscriber has left.
    pub(crate) fn is_closed(&self) -> bool {
        self.subscriber.reports.is_closed()
    }

    /// Reports a step, or counts it as skipped. Calls `before` before it sends the report. Stops the
    /// reports if the subscriber cannot keep up.
    ///
    /// If another replica has stopped its reports, this one stops before its next step, not after
    /// it: the step may deliver a message whose sending was not reported. Subscribers therefore
    /// never receive an effect without its cause.
    pub(crate) fn step(&mut self, step: &Arc<Step>, before: impl FnOnce(&Arc<Step>)) {
        if self.skipped.is_some() {
            return self.skip();
        }
        let Subscriber { backlog, .. } = &self.subscriber;
        if backlog.limit().is_some() && backlog.overflows() != self.known_overflows {
            self.skipped = Some(1);
            return self.throttle(step.replica);
        }
        before(step);
        self.recent += self.send(ClusterEvent::Step(step.clone()));
        let Some(limit) = backlog.limit() else { return };
        let allowed = if self.is_reduced { limit / REDUCTION } else { limit };
        let mut is_too_much = backlog.len() > allowed;
        let burst = if self.subscriber.is_remote { allowed.min(REMOTE_BURST) } else { allowed };
        if self.recent > burst {
            let now = Instant::now();
            let leak = leak(limit, now - self.last_leak);
            // A smaller bucket needs a higher rate to absorb the same variations of the load.
            let leak = if self.subscriber.is_remote { leak.saturating_add(leak / 2) } else { leak };
            self.recent = self.recent.saturating_sub(leak);
            // A fraction below one unit carries over to the next call.
            if leak > 0 {
                self.last_leak = now;
            }
            is_too_much |= self.recent > burst;
        }
        if is_too_much {
            backlog.overflow();
            self.throttle(step.replica);
        }
    }

    /// Counts a skipped step while the replica is throttled.
    pub(crate) fn skip(&mut self) {
        if let Some(skipped) = &mut self.skipped {
            *skipped += 1;
            self.newly_skipped += 1;
        }
    }

    /// Reports another event, unless the replica is throttled.
    pub(crate) fn report(&self, event: &ClusterEvent) {
        if self.is_reporting() {
            self.send(event.clone());
        }
    }

    /// Sends an event to the subscriber. Returns the weight of the event.
    fn send(&self, event: ClusterEvent) -> u64 {
        let Subscriber { reports, backlog, .. } = &self.subscriber;
        let weight = event.weight();
        backlog.add(weight);
        // If the subscriber has left, its throttle is removed after the next step.
        reports.send(Report::Event(event)).ok();
        weight
    }

    /// Stops the reports of the replica. The pause doubles each time, up to [`MAX_PAUSE`], until
    /// the load drops.
    fn throttle(&mut self, replica: ReplicaId) {
        self.send(ClusterEvent::Throttled { replica, skipped: 0 });
        self.skipped.get_or_insert(0);
        self.pause = if self.is_reduced { MAX_PAUSE.min(2 * self.pause) } else { MIN_PAUSE };
        self.is_reduced = true;
        let now = Instant::now();
        (self.next_check, self.pause_end) = (Some(now + MIN_PAUSE), Some(now + self.pause));
    }

    /// Returns the time of the next call of [`EventThrottle::resume`].
    pub(crate) fn next_check(&self) -> Option<Instant> {
        self.next_check
    }

    /// Resumes the reports if the pause is over and the subscriber has caught up. Returns the
    /// number of skipped steps, and the replica must then send a snapshot. Otherwise returns
    /// `None`.
    pub(crate) fn resume(&mut self, replica: ReplicaId, now: Instant) -> Option<u64> {
        self.next_check.filter(|next| *next <= now)?;
        let backlog = &self.subscriber.backlog;
        self.next_check = Some(now + MIN_PAUSE);
        let has_caught_up =
            backlog.limit().is_none_or(|limit| backlog.len() <= limit / REDUCTION / 2);
        if self.skipped.is_none() && has_caught_up {
            // The subscriber has kept up for a while, so the usual limit applies again.
            self.is_reduced = false;
            self.next_check = None;
        }
        let skipped = self.skipped?;
        let is_busy = std::mem::take(&mut self.newly_skipped) >= BUSY_STEPS;
        let delay =
            if is_busy && self.subscriber.is_remote { REMOTE_DELAY } else { Duration::ZERO };
        if !has_caught_up || self.pause_end.is_some_and(|end| end + delay > now) {
            self.send(ClusterEvent::Throttled { replica, skipped });
            return None;
        }
        self.skipped = None;
        (self.recent, self.last_leak) = (0, now);
        self.known_overflows = backlog.overflows();
        Some(skipped)
    }
}

/// Returns the weight of events that a replica may report in `time` at a constant rate: one tenth
/// of the backlog limit per second. If each of three replicas reports this much, the monitor uses
/// one tenth of two cores.
fn leak(limit: u64, time: Duration) -> u64 {
    let leak = u128::from(limit) * time.as_micros() / 10_000_000;
    u64::try_from(leak).unwrap_or(u64::MAX)
}

/// After a replica was throttled, its limits are divided by this number.
const REDUCTION: u64 = 50;

/// The length of the first pause. Also the time that the subscriber must keep up before the usual
/// limit applies again.
const MIN_PAUSE: Duration = Duration::from_secs(1);

/// The maximum length of a pause. For each subscriber, a snapshot copies the replica with its
/// store. The cost of this copy must be small compared to the pause.
const MAX_PAUSE: Duration = Duration::from_secs(8);

/// The size of the largest replica that a subscriber in another process receives whole.
pub(super) const WHOLE_BYTES: u64 = 4 << 20;

/// How much it receives of the store of a larger one, and how much of its log.
pub(super) const EXCERPT_BYTES: u64 = 1 << 20;

/// The weight that a replica reports to another process beyond the constant rate.
const REMOTE_BURST: u64 = 100_000;

/// How much longer a busy replica pauses for a subscriber in another process.
const REMOTE_DELAY: Duration = Duration::from_secs(15);

/// A replica is busy if it takes this many steps between two checks.
const BUSY_STEPS: u64 = 100;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::StepInput;
    use epaxos_protocol::terms::time::Time;

    impl EventThrottle {
        /// Reports a step without a `before` callback. Returns whether the reports stop now.
        fn report_step(&mut self, step: Step) -> bool {
            let was_reporting = self.is_reporting();
            self.step(&Arc::new(step), |_| ());
            was_reporting && !self.is_reporting()
        }
    }

    fn step() -> Step {
        Step {
            replica: ReplicaId(0),
            now: Time(0),
            input: StepInput::Wake,
            effects: Vec::new(),
            timer: None,
        }
    }

    #[test]
    fn reports_stop_until_the_subscriber_has_caught_up() {
        let (reports, mut events) = mpsc::unbounded_channel();
        let subscriber = Subscriber::from(reports);
        let backlog = subscriber.backlog.clone();
        let (mut throttle, mut other) =
            (EventThrottle::new(subscriber.clone()), EventThrottle::new(subscriber));
        // Without a limit, every step is reported.
        backlog.add(2_000);
        assert!(!throttle.report_step(step()) && throttle.is_reporting());
        backlog.set_limit(1_000);
        assert!(throttle.report_step(step()));
        assert!(!throttle.is_reporting());
        // The other replicas stop too, before they report another step.
        assert!(other.report_step(step()) && !other.is_reporting());
        for _ in 0..3 {
            assert!(!throttle.report_step(step()));
        }
        let later = Instant::now() + 2 * MIN_PAUSE;
        let id = ReplicaId(0);
        assert_eq!(throttle.resume(id, later), None, "the subscriber has not caught up");
        backlog.acknowledge(backlog.len());
        assert_eq!(throttle.resume(id, later), None, "the pause is not over");
        assert_eq!(throttle.resume(id, later + MIN_PAUSE), Some(3));
        assert!(throttle.is_reporting());
        assert!(!throttle.report_step(step()));
        let reported = std::iter::from_fn(|| events.try_recv().ok()).count();
        assert_eq!(reported, 6, "three steps and three throttling events");
        // A short burst throttles the replica again, for a longer time.
        backlog.add(20);
        assert!(throttle.report_step(step()));
        backlog.acknowledge(backlog.len());
        let now = Instant::now();
        assert_eq!(throttle.resume(id, now + MIN_PAUSE), None);
        assert_eq!(throttle.resume(id, now + 2 * MIN_PAUSE), Some(0));
        // When the load drops, the usual limit applies again.
        assert_eq!(throttle.resume(id, now + 3 * MIN_PAUSE), None);
        assert_eq!(throttle.next_check(), None);
        backlog.add(21);
        assert!(!throttle.report_step(step()));
    }

    #[test]
    fn a_remote_subscriber_waits_longer_only_while_the_replica_is_busy() {
        for (busy_checks, expected) in [(0, 1), (3, 4), (100, 16)] {
            let (reports, _events) = mpsc::unbounded_channel();
            let mut throttle = EventThrottle::new(Subscriber { is_remote: true, ..reports.into() });
            throttle.throttle(ReplicaId(0));
            let start = Instant::now();
            let resumed = (1..100).find(|check| {
                if *check <= busy_checks {
                    (0..BUSY_STEPS).for_each(|_| throttle.skip());
                }
                throttle.resume(ReplicaId(0), start + *check * MIN_PAUSE).is_some()
            });
            assert_eq!(resumed, Some(expected));
        }
    }

    #[test]
    fn a_high_rate_throttles_a_replica_even_without_a_backlog() {
        let (reports, _events) = mpsc::unbounded_channel();
        let subscriber = Subscriber::from(reports);
        let backlog = subscriber.backlog.clone();
        backlog.set_limit(1_000);
        let mut throttle = EventThrottle::new(subscriber);
        let mut steps = 0;
        while !throttle.report_step(step()) {
            backlog.acknowledge(1);
            steps += 1;
        }
        assert!(steps >= 1_000, "{steps}");
        assert_eq!(leak(1_000, Duration::from_secs(2)), 200);
    }
}
