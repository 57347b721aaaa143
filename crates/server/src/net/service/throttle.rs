//! Rate-limited logging of events that any client can cause.

use std::sync::Mutex;
use std::time::Duration;

use tokio::time::Instant;

/// Logs at most one line per [`INTERVAL`] and counts the suppressed ones.
#[derive(Debug, Default)]
pub(crate) struct Throttle(Mutex<ThrottleState>);

#[derive(Debug, Default)]
struct ThrottleState {
    last: Option<Instant>,
    suppressed: u64,
}

impl Throttle {
    /// Calls `log`, unless it did so less than [`INTERVAL`] ago. The argument is a suffix for the
    /// line with the number of lines suppressed since the last one; it is empty if there were none.
    pub(crate) fn log(&self, log: impl FnOnce(&str)) {
        let suppressed = {
            let mut state = self.0.lock().expect("no code panics while it holds the lock");
            if state.last.is_some_and(|last| last.elapsed() < INTERVAL) {
                state.suppressed += 1;
                return;
            }
            state.last = Some(Instant::now());
            std::mem::take(&mut state.suppressed)
        };
        match suppressed {
            0 => log(""),
            lines => log(&format!(" ({lines} similar lines suppressed)")),
        }
    }
}

/// Minimum time between two lines.
const INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_in_quick_succession_are_counted_but_not_logged() {
        let throttle = Throttle::default();
        let mut lines = Vec::new();
        for _ in 0..1000 {
            throttle.log(|suffix| lines.push(suffix.to_owned()));
        }
        assert!(lines.len() < 1000, "some lines are suppressed");
        let last = Instant::now().checked_sub(2 * INTERVAL);
        {
            let mut state = throttle.0.lock().unwrap();
            *state = ThrottleState { last, suppressed: 7 };
        }
        let mut suffix = String::new();
        throttle.log(|more| more.clone_into(&mut suffix));
        assert_eq!(suffix, " (7 similar lines suppressed)");
    }
}
