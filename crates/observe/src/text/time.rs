//! Times as words.

use std::time::Duration;

/// Formats a time as a word of a command.
pub fn time_word(time: Duration) -> String {
    humantime::format_duration(time).to_string().replace(' ', "")
}
