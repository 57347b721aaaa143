//! The time of all that moves on the screen. It stands still while a pause freezes the picture.

use std::time::Duration;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PictureClock {
    /// The length of all earlier pauses.
    skipped: Duration,
    frozen_since: Option<Duration>,
}

impl PictureClock {
    pub(crate) fn set_frozen(&mut self, is_frozen: bool, now: Duration) {
        if is_frozen {
            self.frozen_since.get_or_insert(now);
        } else if let Some(since) = self.frozen_since.take() {
            self.skipped += now.saturating_sub(since);
        }
    }

    /// Returns its time at a time of the screen.
    pub(crate) fn at(self, now: Duration) -> Duration {
        self.frozen_since.unwrap_or(now).saturating_sub(self.skipped)
    }
}
