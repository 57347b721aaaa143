//! The streams between replicas, and whether they work.

pub(crate) mod bulk;
pub mod handshake;
pub(crate) mod heartbeat;
pub(crate) mod link;
pub mod liveness;
pub(crate) mod reachability;
pub(crate) mod tls;
