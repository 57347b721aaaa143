//! What remains when a monitor has ended.

use epaxos_screens::Monitor;

/// The end of a monitor, with or without a screen.
pub struct Ending {
    /// The last state.
    pub monitor: Monitor,
    /// What has failed, and must set the exit status.
    pub failures: Vec<String>,
}
