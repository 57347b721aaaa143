//! How much of its log a replica retains, and how often it reports what it has executed.

use serde::{Deserialize, Serialize};

use crate::state::log_size::LogSize;

/// The limits of a replica's log. An instance may hold one command or a thousand, of one byte or a
/// million. So commands and bytes have separate limits, and the first one reached applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Retention {
    /// After this many more executed commands, a replica reports to the others what it has
    /// executed.
    pub gossip_every: u64,
    /// The same in bytes of keys and values.
    pub gossip_bytes: u64,
    /// Each row retains at most this many commands that all replicas have executed.
    pub retain: u64,
    /// The same in bytes of keys and values. A part of a snapshot is no larger, unless it has a single
    /// larger item.
    pub retain_bytes: u64,
    /// A replica retains at most this many commands for a lagging replica that has not executed
    /// them. Beyond that it truncates them, provided that the replicas that do not lag are a
    /// majority.
    pub max_lag: u64,
    /// The same in bytes of keys and values.
    pub max_lag_bytes: u64,
    /// A replica fetches missed decisions if it lacks at least this many. Fewer are usually still
    /// on their way.
    pub fetch_after: u64,
}

impl Retention {
    /// Returns how much a replica retains for a lagging one.
    pub(crate) fn lag_limit(&self) -> LogSize {
        LogSize { commands: self.max_lag, bytes: self.max_lag_bytes }
    }
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            gossip_every: GOSSIP_EVERY,
            gossip_bytes: GOSSIP_BYTES,
            retain: RETAIN,
            retain_bytes: RETAIN_BYTES,
            max_lag: MAX_LAG,
            max_lag_bytes: MAX_LAG_BYTES,
            fetch_after: FETCH_AFTER,
        }
    }
}

/// The default of [`Retention::gossip_every`]. Large enough that the reports cost little, even if
/// each instance holds a thousand commands. Small enough that a truncation of single commands does not
/// delay clients. A run that a person follows step by step never reaches it.
pub const GOSSIP_EVERY: u64 = 2_000;

/// The default of [`Retention::gossip_bytes`]: 4 MiB. Commands of 2,100 bytes or more reach it before
/// [`GOSSIP_EVERY`].
pub const GOSSIP_BYTES: u64 = 4 << 20;

/// The default of [`Retention::retain`]. The protocol does not need these commands. They remain for
/// the monitor, whose own log covers about as many.
pub const RETAIN: u64 = 1024;

/// The default of [`Retention::retain_bytes`]: 4 MiB per row.
pub const RETAIN_BYTES: u64 = 4 << 20;

/// The default of [`Retention::max_lag`]: almost a minute at ten thousand commands per second.
pub const MAX_LAG: u64 = 500_000;

/// The default of [`Retention::max_lag_bytes`]: 128 MiB. A laptop that runs five replicas has
/// enough memory for four such logs.
pub const MAX_LAG_BYTES: u64 = 128 << 20;

/// The default of [`Retention::fetch_after`].
pub const FETCH_AFTER: u64 = 64;
