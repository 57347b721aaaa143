//! Times as words.

use std::time::Duration;

/// Formats a time as a word of a command.
pub fn time_word(time: Duration) -> String {
    humantime::format_duration(time).to_string().replace(' ', "")
}

/// Formats microseconds with one decimal, and a unit that keeps the number short.
pub fn micros(micros: u64) -> String {
    match micros {
        0..1_000 => format!("{micros}µs"),
        1_000..1_000_000 => format!("{}.{}ms", micros / 1_000, micros / 100 % 10),
        _ => format!("{}.{}s", micros / 1_000_000, micros / 100_000 % 10),
    }
}

/// Formats microseconds with two or three digits.
pub fn short_time(time: u64) -> String {
    match time {
        0 => "0".to_owned(),
        10_000..1_000_000 => format!("{}ms", time / 1_000),
        10_000_000.. => format!("{}s", time / 1_000_000),
        _ => micros(time),
    }
}

/// Formats a duration with two or three digits.
pub fn short_duration(time: Duration) -> String {
    short_time(time.as_micros().try_into().unwrap_or(u64::MAX))
}

/// Formats the time of a step in seconds since the start, to the microsecond.
pub fn timestamp(time: Duration) -> String {
    format!("{}.{:06}s", time.as_secs(), time.subsec_micros())
}
