//! The streams between replicas, and whether they work.

pub(crate) mod bulk; // Bulk streams: streams between replicas that are fit for a backlog of large messages
pub mod handshake; // The handshake between two replicas: each identifies itself before they exchange messages
pub(crate) mod heartbeat; // What a replica answers to the probe of a peer: how far it has come, and whom it reaches
pub(crate) mod link; // Links between replicas
pub mod liveness; // Detection of dead connections
pub(crate) mod reachability; // Which peers a replica can reach
pub(crate) mod tls; // TLS for the connections that this process opens
