//! The send window of a leader: how many bytes of its commands may be undecided, or not yet on its disk.
//!
//! The window is a minimum, plus the bytes that were completed within the [`TARGET`] latency. It grows with each
//! round trip until commands take about that long, whatever the bottleneck is.
//!
//! Deferred commands count too, because the leader proposes them without asking the window. Those of a blocked key
//! must not stop all others, so they then get a window of their own. At most two windows are thus ever in flight.

use std::collections::VecDeque;
use std::time::Duration;

use epaxos_protocol::terms::time::Time;

#[derive(Debug, Default)]
pub(super) struct SendWindow {
    /// The own instances, each with its slot.
    undecided: VecDeque<(u64, Flight)>,
    /// The decided ones, each with the number of the journal entry that it waits for.
    unstored: VecDeque<(u64, Flight)>,
    /// The bytes of both.
    in_flight: u64,
    /// The bytes that widen the window, each until its time.
    credits: VecDeque<(Time, u64)>,
    /// Their sum.
    credit: u64,
    /// The bytes of the commands that are held back, and when the leader last released some or had none.
    held: u64,
    released: Time,
    /// Whether that was so long ago that their keys must be blocked.
    is_blocked: bool,
    /// How long the last completed instance has taken.
    latency: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Flight {
    proposed: Time,
    bytes: u64,
}

impl Flight {
    /// Returns the credit for its completion. A late one earns less: a disk may complete a whole window at once,
    /// which would otherwise never shrink.
    fn credit(self, now: Time) -> u64 {
        let latency = now.since(self.proposed);
        if latency <= TARGET {
            return self.bytes;
        }
        let share = u128::from(self.bytes) * TARGET.as_micros() / latency.as_micros();
        share.try_into().expect("it is less than the bytes")
    }
}

impl SendWindow {
    /// Returns for how many more bytes the window has room.
    pub(crate) fn room(&self) -> u64 {
        let used = self.in_flight + if self.is_blocked { 0 } else { self.held };
        self.size().saturating_sub(used)
    }

    /// Whether the commands of blocked keys have filled their window. The leader must defer no further ones.
    pub(crate) fn is_clogged(&self) -> bool {
        self.is_blocked && self.held >= self.size()
    }

    fn size(&self) -> u64 {
        (WINDOW_MIN + self.credit).min(WINDOW_MAX)
    }

    /// Returns how long the leader takes at present to decide and store an instance.
    pub(crate) fn latency(&self, now: Time) -> Duration {
        let oldest = self.unstored.front().or(self.undecided.front());
        oldest.map_or(self.latency, |(_, flight)| now.since(flight.proposed).max(self.latency))
    }

    /// Counts the commands that wait at hot keys. Those of a blocked key must not stop all others.
    pub(crate) fn record_held(&mut self, now: Time, bytes: u64) {
        if bytes < self.held || self.held == 0 {
            self.released = now;
        }
        self.held = bytes;
        self.is_blocked = now.since(self.released) > 2 * TARGET;
    }

    pub(crate) fn record_proposal(&mut self, now: Time, slot: u64, bytes: u64) {
        self.undecided.push_back((slot, Flight { proposed: now, bytes }));
        self.in_flight += bytes;
    }

    /// Lets the first instances, as long as they are decided, wait for a journal entry.
    pub(crate) fn record_decisions(&mut self, entry: u64, mut is_decided: impl FnMut(u64) -> bool) {
        while let Some(&(_, flight)) = self.undecided.front().filter(|(slot, _)| is_decided(*slot))
        {
            self.undecided.pop_front();
            self.unstored.push_back((entry, flight));
        }
    }

    /// Records that the disk has so many journal entries.
    pub(crate) fn record_stored(&mut self, now: Time, entries: u64) {
        let mut earned = 0;
        while let Some(&(_, flight)) = self.unstored.front().filter(|(entry, _)| *entry <= entries)
        {
            self.unstored.pop_front();
            self.in_flight -= flight.bytes;
            self.latency = now.since(flight.proposed);
            earned += flight.credit(now);
        }
        if earned > 0 {
            self.credits.push_back((now + TARGET, earned));
            self.credit += earned;
        }
        while let Some(&(_, expired)) = self.credits.front().filter(|(end, _)| *end < now) {
            self.credits.pop_front();
            self.credit -= expired;
        }
    }
}

/// The window of an idle leader, in bytes.
pub(super) const WINDOW_MIN: u64 = 256 << 10;

/// With a full batch on top, this still fits the queue and the dictionary of a link.
const WINDOW_MAX: u64 = 16 << 20;

/// The time to a commit under overload. It allows for a slow path around the world. A measured base latency would
/// include the queues of other leaders, and so grow with them.
const TARGET: Duration = Duration::from_millis(700);

#[cfg(test)]
mod tests {
    use super::*;

    const START: Time = Time(0);

    #[test]
    fn only_stored_decisions_widen_the_window_and_late_ones_less() {
        for (latency, credit) in [(TARGET, 1000), (4 * TARGET, 250)] {
            let mut window = SendWindow::default();
            window.record_proposal(START, 0, 1000);
            window.record_decisions(7, |_| true);
            window.record_stored(START, 6);
            assert_eq!(window.room(), WINDOW_MIN - 1000);
            window.record_stored(START + latency, 7);
            assert_eq!(window.room(), WINDOW_MIN + credit);
            window.record_stored(START + latency + 2 * TARGET, 7);
            assert_eq!(window.room(), WINDOW_MIN);
        }
    }

    #[test]
    fn a_blocked_key_closes_the_window_only_for_a_moment() {
        let mut window = SendWindow::default();
        window.record_held(START, WINDOW_MIN);
        assert_eq!((window.room(), window.is_clogged()), (0, false));
        window.record_held(START + 3 * TARGET, WINDOW_MIN);
        assert_eq!((window.room(), window.is_clogged()), (WINDOW_MIN, true));
        window.record_held(START + 4 * TARGET, 1000);
        assert_eq!((window.room(), window.is_clogged()), (WINDOW_MIN - 1000, false));
    }
}
