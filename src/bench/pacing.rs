//! Decides when a client sends its next operation.

use std::collections::VecDeque;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use fastrand::Rng;
use futures::FutureExt;
use futures::future::{BoxFuture, MaybeDone, maybe_done};
use tokio::time::{Instant, sleep_until};

use epaxos_core::sim::closed_loop::random_interval;

/// The pace of the clients.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pace {
    /// A closed loop: the next operation is due when one in flight is answered.
    InFlight {
        /// The maximum number of operations in flight, over all clients.
        max: u64,
        /// The pause between an answer and the next operation.
        think: Duration,
    },
    /// An open loop: the mean number of operations per second, over all clients. They are due at random
    /// times, like those of independent users. Clients in step would rarely form chains of conflicts.
    Rate(f64),
}

/// Returns the mean time between two operations at this rate, up to a year.
pub(super) fn mean_interval(rate: f64) -> Duration {
    Duration::from_secs_f64(rate.recip().min(3.2e7))
}

/// The schedule of one client.
#[derive(Debug)]
pub(super) struct RequestSchedule {
    start: Instant,
    pace: Pace,
    /// In an open loop, when the next operation is due, since the start.
    next: Duration,
    rng: Rng,
    /// In a closed loop with pauses, the time when each pause ends, since the start.
    pauses: VecDeque<Duration>,
    alarm: Option<Alarm>,
}

/// A precise timer. The timers of the runtime fire at whole milliseconds, which would distort the
/// latencies.
struct Alarm {
    at: Instant,
    timer: MaybeDone<BoxFuture<'static, ()>>,
}

impl Alarm {
    fn new(at: Instant) -> Self {
        let timer = async move {
            if at > Instant::now() + PRECISE_WAIT {
                sleep_until(at - PRECISE_WAIT).await;
            }
            let rest = move || std::thread::sleep(at.saturating_duration_since(Instant::now()));
            // This fails only when the runtime ends.
            tokio::task::spawn_blocking(rest).await.ok();
        };
        Self { at, timer: maybe_done(timer.boxed()) }
    }
}

impl fmt::Debug for Alarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Alarm").field("at", &self.at).finish_non_exhaustive()
    }
}

/// The last part of a wait, for which a thread sleeps.
const PRECISE_WAIT: Duration = Duration::from_millis(3);

impl RequestSchedule {
    /// Creates the schedule of a client with this pace, from `start` on.
    pub(super) fn new(start: Instant, pace: Pace, seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let next = match pace {
            // If each client began at once, they would exceed the rate together.
            Pace::Rate(rate) => random_interval(mean_interval(rate), &mut rng),
            Pace::InFlight { .. } => Duration::ZERO,
        };
        Self { start, pace, next, rng, pauses: VecDeque::new(), alarm: None }
    }

    /// Returns the time when the next operation was due, since the start, or `None` if it is not
    /// due yet. `open` is the number of operations in flight.
    pub(super) fn take(&mut self, open: u64) -> Option<Duration> {
        let now = self.start.elapsed();
        match self.pace {
            Pace::InFlight { max, think: Duration::ZERO } => (open < max).then_some(now),
            Pace::InFlight { max, think } => {
                while open + (self.pauses.len() as u64) < max {
                    self.pauses.push_back(now + think);
                }
                let is_due = self.pauses.front().is_some_and(|end| *end <= now);
                is_due.then(|| {
                    self.pauses.pop_front();
                    now
                })
            }
            Pace::Rate(rate) => {
                let due = self.next;
                (due <= now).then(|| {
                    self.next += random_interval(mean_interval(rate), &mut self.rng);
                    due
                })
            }
        }
    }

    /// Completes when the next operation is due by the clock. In a closed loop without pauses, this
    /// never happens.
    pub(super) async fn next(&mut self) {
        std::future::poll_fn(|context| self.poll(context)).await;
    }

    /// Returns whether the next operation is due by the clock.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let due = match self.pace {
            Pace::InFlight { .. } => self.pauses.front().copied(),
            Pace::Rate(_) => Some(self.next),
        };
        let Some(due) = due else { return Poll::Pending };
        let at = self.start + due;
        self.alarm.take_if(|alarm| alarm.at != at);
        let alarm = self.alarm.get_or_insert_with(|| Alarm::new(at));
        Pin::new(&mut alarm.timer).poll(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::util::rng::random_number;

    /// Returns the times at which a client sends operations within `time`, if each answer takes
    /// `service`.
    async fn sent(pace: Pace, service: Duration, time: Duration) -> Vec<Duration> {
        let start = Instant::now();
        let mut due = RequestSchedule::new(start, pace, 0);
        let (mut open, mut sent) = (VecDeque::new(), Vec::new());
        while start.elapsed() < time {
            let now = start.elapsed();
            while open.front().is_some_and(|answered| *answered <= now) {
                open.pop_front();
            }
            while let Some(due) = due.take(open.len() as u64) {
                sent.push(due);
                open.push_back(due + service);
            }
            tokio::task::yield_now().await;
        }
        sent
    }

    #[tokio::test]
    #[ignore = "long"]
    async fn long_a_client_waits_for_the_pause_after_an_answer() {
        let (think, service) = (Duration::from_millis(20), Duration::from_millis(10));
        let pace = Pace::InFlight { max: 2, think };
        let sent = sent(pace, service, Duration::from_secs(1)).await;
        assert!(sent.len() > 2, "{sent:?}");
        for (first, third) in sent.iter().zip(&sent[2..]) {
            assert!(*third >= *first + think + service, "{sent:?}");
        }
    }

    #[tokio::test]
    async fn an_alarm_fires_when_an_operation_is_due() {
        for pace in
            [Pace::Rate(700.0), Pace::InFlight { max: 1, think: Duration::from_micros(1_300) }]
        {
            let mut due = RequestSchedule::new(Instant::now(), pace, 0);
            for _ in 0..20 {
                while due.take(0).is_some() {}
                due.next().await;
                assert!(due.take(0).is_some(), "{pace:?}");
            }
        }
    }

    #[tokio::test]
    async fn many_slow_clients_keep_the_rate_from_the_start() {
        let time = Duration::from_secs(2);
        let start = Instant::now() - time;
        let sent = |seed| {
            let mut due = RequestSchedule::new(start, Pace::Rate(0.1), seed);
            std::iter::from_fn(|| due.take(0).filter(|due| *due < time)).count()
        };
        let all: usize = (0..1000).map(|client| sent(random_number(0, [client]))).sum();
        assert!((160..240).contains(&all), "{all} instead of about 200");
    }

    #[tokio::test]
    async fn overdue_operations_keep_their_scheduled_times() {
        let late = Duration::from_secs(10);
        let start = Instant::now() - late;
        let times = |seed| {
            let mut due = RequestSchedule::new(start, Pace::Rate(1_000.0), seed);
            std::iter::from_fn(move || due.take(1_000).filter(|due| *due < late))
                .collect::<Vec<_>>()
        };
        let late = times(0);
        assert!((9_700..10_300).contains(&late.len()), "{}", late.len());
        assert!(!late[0].is_zero() && late[2] < Duration::from_millis(20) && late.is_sorted());
        // Of exponential intervals, 1 - 1/e are shorter than their mean.
        let is_short = |pair: &&[Duration]| pair[1] < pair[0] + Duration::from_millis(1);
        assert!((6_100..6_550).contains(&late.windows(2).filter(is_short).count()));
        assert!(times(0) == late && times(1) != late);
    }
}
