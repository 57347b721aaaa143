//! Slow motion: every message takes a time that an eye can follow, and all timers stretch with it.
//!
//! The replicas and their timeouts stay as they are. On their clocks a message takes at most 100 ms,
//! and the clocks run as much slower than the user's as is needed for the rest. A recording therefore
//! replays like any other, since it has the times of the replicas' clocks.

use crate::text::time::time_word;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The real time that a message takes. The default is no slow motion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlowMotion(Duration);

impl SlowMotion {
    /// The slow motion of `slow` without a time.
    pub const USUAL: Self = Self(Duration::from_millis(400));

    /// Returns the slow motion in which a message takes this real time.
    pub fn new(hop: Duration) -> Self {
        Self(hop)
    }

    /// Returns the real time that a message takes. `None` without slow motion.
    pub fn hop(self) -> Option<Duration> {
        Some(self.0).filter(|hop| !hop.is_zero())
    }

    /// Whether messages and clocks have their normal speed.
    pub fn is_off(&self) -> bool {
        self.0.is_zero()
    }

    /// Returns the time that a message takes on the clocks of the replicas.
    pub(crate) fn delay(self) -> Duration {
        self.0.min(HOP)
    }

    /// Returns the real time in which the clocks of the replicas advance by `time`.
    pub fn in_real_time(self, time: Duration) -> Duration {
        scaled(time, self.0.max(HOP), HOP)
    }

    /// Returns how far the clocks of the replicas advance in this real time.
    pub fn on_clocks(self, time: Duration) -> Duration {
        scaled(time, HOP, self.0.max(HOP))
    }
}

/// Multiplies a time by a fraction. It rounds up, so that no alarm rings before its time.
fn scaled(time: Duration, numerator: Duration, denominator: Duration) -> Duration {
    if numerator == denominator {
        return time;
    }
    let product = time.as_nanos().saturating_mul(numerator.as_nanos());
    u64::try_from(product.div_ceil(denominator.as_nanos()))
        .map_or(Duration::MAX, Duration::from_nanos)
}

/// The longest time that a message takes on the clocks of the replicas. A round trip then ends a third
/// before the first repetition of its request.
const HOP: Duration = Duration::from_millis(100);

impl FromStr for SlowMotion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "off" {
            return Ok(Self::default());
        }
        match humantime::parse_duration(text) {
            Ok(hop) if hop.is_zero() || (HOP_MIN..=HOP_MAX).contains(&hop) => Ok(Self::new(hop)),
            _ => Err("expected a time from 1ms to 10s, such as 400ms, or off".to_owned()),
        }
    }
}

impl fmt::Display for SlowMotion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.hop().map_or_else(|| "off".to_owned(), time_word))
    }
}

/// The bounds of the time that a message takes.
const HOP_MIN: Duration = Duration::from_millis(1);
const HOP_MAX: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::replica::Timeouts;

    #[test]
    fn a_message_takes_its_time_and_no_request_is_repeated() {
        for millis in [1, 40, 100, 101, 400, 10_000] {
            let hop = Duration::from_millis(millis);
            let slow = SlowMotion::new(hop);
            assert_eq!(slow.in_real_time(slow.delay()), hop);
            assert_eq!(slow.on_clocks(hop), slow.delay());
            assert!(3 * slow.delay() <= Timeouts::default().resend);
        }
    }

    #[test]
    fn a_time_from_another_process_cannot_overflow() {
        assert_eq!(SlowMotion::new(Duration::MAX).in_real_time(Duration::MAX), Duration::MAX);
    }
}
