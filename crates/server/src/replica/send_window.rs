//! The send window of a leader: how many bytes of its commands may be undecided, or not yet on its disk.
//!
//! The window is a minimum, plus the bytes that were completed within the *horizon*. It doubles in each round trip
//! until commands take about that long, whatever the bottleneck is. The horizon follows from the latency of a
//! command that had nothing ahead of it, so distance alone does not close the window.

use std::collections::VecDeque;
use std::time::Duration;

use epaxos_protocol::time::Time;

#[derive(Debug, Default)]
pub(super) struct SendWindow {
    /// The own instances, by their slots.
    undecided: Stage<u64>,
    /// The decided ones, by the number of the journal entry that they wait for.
    unstored: Stage<u64>,
    /// The stored ones within the horizon, by their time.
    completed: Stage<Time>,
    /// When the oldest open instance was proposed, if the window was empty then.
    timed: Option<Time>,
    /// The latency of the last such instance, and when it was completed.
    base_latency: Duration,
    measured: Time,
}

/// Amounts of bytes in the order of their keys, and their sum.
#[derive(Debug, Default)]
struct Stage<K> {
    parts: VecDeque<(K, u64)>,
    bytes: u64,
}

impl<K: Copy> Stage<K> {
    fn push(&mut self, key: K, bytes: u64) {
        if bytes > 0 {
            self.parts.push_back((key, bytes));
            self.bytes += bytes;
        }
    }

    /// Removes the first parts, as long as they are done. Returns their sum.
    fn take_while(&mut self, is_done: impl Fn(K) -> bool) -> u64 {
        let before = self.bytes;
        while let Some(&(_, bytes)) = self.parts.front().filter(|(key, _)| is_done(*key)) {
            self.parts.pop_front();
            self.bytes -= bytes;
        }
        before - self.bytes
    }
}

impl SendWindow {
    pub fn in_flight(&self) -> u64 {
        self.undecided.bytes + self.unstored.bytes
    }

    /// Returns for how many more bytes the window has room.
    pub fn room(&self) -> u64 {
        (WINDOW_MIN + self.completed.bytes).min(WINDOW_MAX).saturating_sub(self.in_flight())
    }

    /// Returns whether a full window must drain now, so that the next instance shows the present base latency.
    pub fn must_drain(&self, now: Time) -> bool {
        self.in_flight() > 0 && self.timed.is_none() && now.since(self.measured) > MEASURE_EVERY
    }

    pub fn record_proposal(&mut self, now: Time, slot: u64, bytes: u64) {
        if self.in_flight() == 0 && bytes > 0 {
            self.timed = Some(now);
        }
        self.undecided.push(slot, bytes);
    }

    /// Lets the first instances, as long as they are decided, wait for a journal entry.
    pub fn record_decisions(&mut self, entry: u64, is_decided: impl Fn(u64) -> bool) {
        self.unstored.push(entry, self.undecided.take_while(is_decided));
    }

    /// Records that the disk has so many journal entries.
    pub fn record_stored(&mut self, now: Time, entries: u64) {
        let bytes = self.unstored.take_while(|entry| entry <= entries);
        if bytes > 0
            && let Some(proposed) = self.timed.take()
        {
            self.base_latency = now.since(proposed);
            self.measured = now;
        }
        self.completed.push(now, bytes);
        let horizon = (HORIZON_MIN + 2 * self.base_latency).min(HORIZON_MAX);
        self.completed.take_while(|time| now.since(time) > horizon);
    }
}

/// The window of an idle leader, in bytes.
pub(super) const WINDOW_MIN: u64 = 256 << 10;

/// With a full batch on top, this still fits the queue and the dictionary of a link.
const WINDOW_MAX: u64 = 16 << 20;

const HORIZON_MIN: Duration = Duration::from_millis(200);

/// A longer base latency is more likely a pause than a distance.
const HORIZON_MAX: Duration = Duration::from_secs(3);

const MEASURE_EVERY: Duration = Duration::from_secs(10);
