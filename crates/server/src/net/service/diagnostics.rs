//! The state that a replica reports in the Diagnostics service, and the client of that service.

use crate::net::client::{CallError, send};
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::service::health::Health;
use crate::net::wire;
use crate::net::wire::diagnostics_client::DiagnosticsClient;
use crate::net::wire::status_response::Trouble;
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::id::ReplicaId;

/// What a replica says about itself.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// Whether it serves clients.
    pub health: Health,
    /// The version of its program.
    pub version: String,
    /// `None` if it is too busy to count, or has stopped.
    pub figures: Option<Figures>,
    /// Whether it stores its state on a disk. `None` if its release does not say.
    pub durable: Option<bool>,
}

/// The progress of a replica, and the size of its store.
#[derive(Clone, Copy, Debug)]
pub struct Figures {
    /// The instances that another replica has executed, and this one has not.
    pub lag: u64,
    /// The keys in the store.
    pub keys: u64,
    /// The size of the store, as its quota counts it.
    pub bytes: u64,
}

/// Asks the replica `id` at `address`, as `host:port`, for its state. The call has no time limit.
pub async fn diagnose(
    address: &str,
    id: ReplicaId,
    credentials: Option<&Credentials>,
) -> Result<Diagnosis, CallError> {
    let invalid = || CallError::NotConnected(format!("{address:?} is not an address"));
    let dialer = Dialer::new(address, Distance::Network).ok_or_else(invalid)?;
    let channel = dialer.with_tls(credentials, Some(id)).connect_lazy();
    let client = DiagnosticsClient::new(channel);
    let answer = send(|| async { client.clone().status(wire::StatusRequest {}).await }).await;
    let wire::StatusResponse { replica, version, trouble, figures, durable } = answer?.into_inner();
    if replica != u32::from(id.0) {
        let reason = format!("R{replica} answers at this address; check the configuration");
        return Err(CallError::NotConnected(reason));
    }
    let health = match trouble {
        None => Health::Ready,
        Some(Trouble::Unready(reason)) => Health::Unready(reason.into()),
        Some(Trouble::Failed(reason)) => Health::Failed(reason.into()),
    };
    let figures = figures.map(|wire::Figures { lag, keys, bytes }| Figures { lag, keys, bytes });
    Ok(Diagnosis { health, version, figures, durable })
}
