//! Decides when a client sends its next operation.

use std::collections::VecDeque;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, MaybeDone, maybe_done};
use tokio::time::{Instant, sleep_until};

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
    /// An open loop: the number of operations per second, over all clients.
    Rate(f64),
}

/// The schedule of one client.
#[derive(Debug)]
pub(super) struct RequestSchedule {
    start: Instant,
    pace: Pace,
    /// In an open loop, the number of operations that have been due.
    count: u64,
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
    pub(super) fn new(start: Instant, pace: Pace) -> Self {
        Self { start, pace, count: 0, pauses: VecDeque::new(), alarm: None }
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
                let due = self.scheduled(rate);
                (due <= now).then(|| {
                    self.count += 1;
                    due
                })
            }
        }
    }

    /// Returns the time of the next operation of an open loop.
    #[expect(clippy::cast_precision_loss, reason = "the number of operations is small")]
    fn scheduled(&self, rate: f64) -> Duration {
        Duration::from_secs_f64(self.count as f64 / rate)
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
            Pace::Rate(rate) => Some(self.scheduled(rate)),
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

    /// Returns the times at which a client sends operations within `time`, if each answer takes
    /// `service`.
    async fn sent(pace: Pace, service: Duration, time: Duration) -> Vec<Duration> {
        let start = Instant::now();
        let mut due = RequestSchedule::new(start, pace);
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
    async fn a_client_waits_for_the_pause_after_an_answer() {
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
            let mut due = RequestSchedule::new(Instant::now(), pace);
            for _ in 0..20 {
                while due.take(0).is_some() {}
                due.next().await;
                assert!(due.take(0).is_some(), "{pace:?}");
            }
        }
    }

    #[tokio::test]
    async fn overdue_operations_keep_their_scheduled_times() {
        let mut due = RequestSchedule::new(Instant::now(), Pace::Rate(1_000.0));
        std::thread::sleep(Duration::from_millis(20));
        let late: Vec<_> = std::iter::from_fn(|| due.take(1_000)).collect();
        assert!(late.len() >= 20);
        assert_eq!(late[..3], [0, 1, 2].map(Duration::from_millis));
    }
}
