//! Waits for conditions in real time.

#![expect(clippy::disallowed_methods, reason = "measures real time")]

use std::time::{Duration, Instant};

/// The maximum time to wait for an expected event.
pub const TIMEOUT: Duration = Duration::from_mins(2);

/// Calls `check` repeatedly until it returns a value.
pub fn wait_for<T>(what: &str, check: impl FnMut() -> Option<T>) -> T {
    wait_within(TIMEOUT, what, check)
}

/// Calls `check` repeatedly until it returns a value, for at most `timeout`.
pub fn wait_within<T>(timeout: Duration, what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(found) = check() {
            return found;
        }
        assert!(Instant::now() < deadline, "timeout while waiting: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
