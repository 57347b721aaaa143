//! Waits for conditions in real time.

#![expect(clippy::disallowed_methods, reason = "measures real time")]

use std::time::{Duration, Instant};

/// The maximum time to wait for an expected event.
pub const TIMEOUT: Duration = Duration::from_mins(2);

/// The same for a single program, which waits for no cluster.
pub const SHORT_TIMEOUT: Duration = Duration::from_mins(1);

/// Like [`wait_for`], for at most [`SHORT_TIMEOUT`].
pub fn wait_briefly<T>(what: &str, check: impl FnMut() -> Option<T>) -> T {
    wait_within(SHORT_TIMEOUT, what, check)
}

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
