//! The argument of the command `slow`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::observe::slow_motion::SlowMotion;
use crate::script::words::time_word;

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
