//! The parts of a replica's state. Each type keeps its own invariants, its timers and its part of the
//! [image](crate::image). None sends a message or emits an event: the handlers do.

mod attempts;
mod backoff;
mod conflicts;
mod deferred;
mod fetches;
mod missing_commits;
mod peers;
mod recoveries;
mod snapshots;
mod truncation;

pub(super) use self::attempts::{Attempts, Stage};
pub(super) use self::backoff::Losses;
pub(super) use self::conflicts::Conflicts;
pub(super) use self::deferred::Held;
pub(super) use self::fetches::Fetches;
pub(super) use self::missing_commits::Asks;
pub(super) use self::peers::Peers;
pub(super) use self::recoveries::Recoveries;
pub(super) use self::snapshots::{ITEM_BYTES, SnapshotStep, Snapshots, part_size};
pub(super) use self::truncation::Truncation;
