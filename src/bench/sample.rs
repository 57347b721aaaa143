//! The answers that a load measures.

use std::time::Duration;

use hdrhistogram::Histogram;

/// The answers within a period, with their latencies.
#[derive(Clone, Debug)]
pub struct Sample {
    /// The length of the period.
    pub time: Duration,
    /// The time from when an operation was due until its answer, in nanoseconds.
    pub latency: Histogram<u64>,
    /// The number of answers in each `INTERVAL` of the period.
    pub intervals: Vec<u32>,
}

/// The resolution of the throughput over time.
pub(crate) const INTERVAL: Duration = Duration::from_millis(100);

impl Default for Sample {
    fn default() -> Self {
        Self { time: Duration::ZERO, latency: histogram(), intervals: Vec::new() }
    }
}

impl Sample {
    /// Records an answer.
    pub(crate) fn record(&mut self, latency: Duration) {
        self.latency.saturating_record(u64::try_from(latency.as_nanos()).unwrap_or(u64::MAX));
    }

    /// Records that the last `count` answers arrived at the present end of the period.
    pub(crate) fn record_arrivals(&mut self, count: u64) {
        let index = usize::try_from(self.time.as_millis() / INTERVAL.as_millis()).unwrap_or(0);
        self.intervals.resize(self.intervals.len().max(index + 1), 0);
        self.intervals[index] += u32::try_from(count).unwrap_or(0);
    }

    /// Returns the number of answers.
    pub fn answered(&self) -> u64 {
        self.latency.len()
    }

    /// Adds the sample of another client for the same period.
    pub(crate) fn add(&mut self, other: &Sample) {
        self.time = self.time.max(other.time);
        self.intervals.resize(self.intervals.len().max(other.intervals.len()), 0);
        self.intervals.iter_mut().zip(&other.intervals).for_each(|(own, other)| *own += other);
        self.latency.add(&other.latency).expect("both have the same bounds");
    }

    /// Returns the number of answers per second.
    pub(crate) fn throughput(&self) -> f64 {
        #[expect(clippy::cast_precision_loss, reason = "the number of answers is small")]
        let answered = self.answered() as f64;
        if self.time.is_zero() { 0.0 } else { answered / self.time.as_secs_f64() }
    }

    /// Returns the latency that this percentage of the answers does not exceed.
    pub(crate) fn percentile(&self, percent: f64) -> Duration {
        Duration::from_nanos(self.latency.value_at_percentile(percent))
    }
}

/// Returns a histogram for nanoseconds up to one hour, with three significant digits.
pub(super) fn histogram() -> Histogram<u64> {
    Histogram::new_with_max(3_600_000_000_000, 3).expect("the bounds are valid")
}

/// Returns the median. For an even count, returns the lower of the two middle numbers.
pub(crate) fn median(mut numbers: Vec<f64>) -> f64 {
    numbers.sort_by(f64::total_cmp);
    numbers.get((numbers.len().max(1) - 1) / 2).copied().unwrap_or(0.0)
}
