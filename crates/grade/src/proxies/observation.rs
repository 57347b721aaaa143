//! What the proxies report.

use std::sync::Arc;

use crate::proxies::reading::Sent;
use epaxos_protocol::terms::id::ReplicaId;

/// An event on a link.
#[derive(Debug)]
pub(crate) enum Observation {
    /// A replica has sent a message.
    Sent(Box<Sent>),
    /// A running replica has not taken its messages. The sentence says why.
    Refused(ReplicaId, String),
}

/// Receives the observations of all links.
pub(crate) type Observer = Arc<dyn Fn(Observation) + Send + Sync>;
