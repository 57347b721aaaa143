//! What the tests of several packages share.

#![allow(missing_docs, reason = "only tests use the public items")]

// For simulated runs: random `actions`, `mutations` of the rules, a `scenario` from a file, a `small_cluster`, and the
// `size` of all searches. For real processes: their `limits`, and `waiting` for them.
pub mod actions;
pub mod limits;
pub mod mutations;
pub mod scenario;
pub mod size;
pub mod small_cluster;
pub mod waiting;

// For the server: a `faulty_disk` with a `stored_history`, and a `live` cluster on reserved `ports`.
#[cfg(feature = "server")]
pub mod faulty_disk;
#[cfg(feature = "server")]
pub mod live;
#[cfg(feature = "server")]
pub mod ports;
#[cfg(feature = "server")]
pub mod stored_history;
