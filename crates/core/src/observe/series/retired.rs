//! The types of released fields that the monitor does not read.

/// What happened within one second.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Second {
    /// The number of answers, with or without a latency.
    pub answers: u32,
    /// The commit latencies of the commands.
    pub commit: MeanLatency,
    /// The latencies of the executions at the leaders.
    pub execute: MeanLatency,
}

/// The sum and the number of latencies.
#[derive(Clone, Copy, Debug, Default)]
pub struct MeanLatency(u64, u64);

impl MeanLatency {
    pub(super) fn add(&mut self, micros: u64, count: u64) {
        *self = Self(self.0.saturating_add(micros.saturating_mul(count)), self.1 + count);
    }

    /// Returns the mean in microseconds, if there is a latency.
    pub fn micros(self) -> Option<u64> {
        self.0.checked_div(self.1)
    }
}
