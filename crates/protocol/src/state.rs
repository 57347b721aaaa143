//! The durable state of a replica, its journal, and how much of the log it retains.

pub mod durable; // The part of a replica's state that must survive a crash
pub mod journal; // The journal of a replica
pub mod log_size; // The size of a part of the log, which a replica compares with its memory limits
pub mod retention; // How much of its log a replica retains, and how often it reports what it has executed
pub mod snapshot; // The state of a replica after the installation of a snapshot, for observers
pub mod validity; // Checks values that come from a file or from another process, before a replica uses them
