//! The parts of a replica's state. Each type keeps its own invariants, its timers and its part of the
//! [image](crate::image). None sends a message or emits an event: the handlers do.

mod attempts; // The instances that a replica is trying to decide, as their leader or in a recovery
mod backoff; // The instances that a leader has lost in a row, and their commands that wait for a retry
mod conflicts; // Which known instances interfere with a command
mod deferred; // The commands that a leader holds back, and its own instances behind which they wait
mod fetches; // The open requests of a replica that catches up
mod missing_commits; // When a replica asks for a decision that blocks its execution
mod peers; // What a replica has learned about the health and the distance of the others
mod recoveries; // When a replica begins to recover an instance, and what it knows of the recoveries of others
mod snapshots; // The snapshot that a lagging replica fetches, and the one that a replica offers to others
mod truncation; // How much of the log a replica retains, what it may truncate, and who lags behind that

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
