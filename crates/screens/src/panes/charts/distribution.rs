//! The distribution of the recent answers over round bands of latency.

use std::time::Duration;

use epaxos_observe::metrics::series::{Request, Series};
use epaxos_observe::text::time::time_word;

/// The answers with a latency from `least` up to, but not including, `end`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Band {
    pub least: Duration,
    pub end: Duration,
    pub count: u64,
}

impl Band {
    pub(super) fn name(&self) -> String {
        if self.least.is_zero() {
            format!("under {}", time_word(self.end))
        } else {
            format!("{}..{}", time_word(self.least), time_word(self.end))
        }
    }

    /// Returns the filter for its requests.
    pub(super) fn filter(&self) -> String {
        let least = (!self.least.is_zero()).then(|| format!("answer>={} ", time_word(self.least)));
        format!("{}answer<{}", least.unwrap_or_default(), time_word(self.end))
    }
}

/// Returns at most this many bands, the fastest first. The first one has all answers below the others.
pub(super) fn bands(series: &Series, most: usize) -> Vec<Band> {
    let mut counts = [0; ENDS];
    for wait in series.latest_requests().filter_map(Request::answered_after) {
        counts[(0..ENDS - 1).find(|index| wait < end(*index)).unwrap_or(ENDS - 1)] += 1;
    }
    let Some(last) = counts.iter().rposition(|count| *count > 0) else { return Vec::new() };
    let lowest = counts.iter().position(|count| *count > 0).unwrap_or(last);
    let first = lowest.max((last + 1).saturating_sub(most));
    let band = |index: usize| {
        if index == first {
            Band { least: Duration::ZERO, end: end(index), count: counts[..=index].iter().sum() }
        } else {
            Band { least: end(index - 1), end: end(index), count: counts[index] }
        }
    };
    (first..=last).map(band).collect()
}

fn end(index: usize) -> Duration {
    Duration::from_millis(ENDS_MS[index])
}

const ENDS: usize = 19;

/// The ends of the bands, in milliseconds. The last band also has all longer waits.
const ENDS_MS: [u64; ENDS] = [
    1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 60_000, 120_000,
    600_000, 3_600_000, 86_400_000,
];
