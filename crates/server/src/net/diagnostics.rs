//! The state that a replica reports in the Diagnostics service, and the client of that service.

use std::sync::Arc;

use tonic::server::NamedService;
use tonic::transport::Channel;
use tonic::{Code, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::net::client::{CallError, send};
use crate::net::health::Health;
use crate::net::liveness::{Dialer, Distance};
use crate::net::wire;
use crate::net::wire::diagnostics_client::DiagnosticsClient;
use crate::net::wire::kv_server::KvServer;
use crate::net::wire::status_response::Trouble;
use crate::security::credentials::Credentials;
use epaxos_protocol::id::ReplicaId;

/// What a replica says about itself.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// Whether it serves clients.
    pub health: Health,
    /// The version of its program. `None` for a release without the service.
    pub version: Option<String>,
    /// `None` if it is too busy to count, has stopped, or lacks the service.
    pub figures: Option<Figures>,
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
    let client = DiagnosticsClient::new(channel.clone());
    let answer = send(|| async { client.clone().status(wire::StatusRequest {}).await }).await;
    let wire::StatusResponse { replica, version, trouble, figures } = match answer {
        Ok(answer) => answer.into_inner(),
        // An earlier release lacks the service. With TLS, it forbids the calls that it does not know.
        Err(status) if matches!(status.code(), Code::Unimplemented | Code::PermissionDenied) => {
            let health = check_health(channel).await.map_err(|_| status)?;
            return Ok(Diagnosis { health, version: None, figures: None });
        }
        Err(status) => return Err(status.into()),
    };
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
    Ok(Diagnosis { health, version: Some(version), figures })
}

/// Asks the health service, which gives no reasons.
async fn check_health(channel: Channel) -> Result<Health, Status> {
    let request = HealthCheckRequest { service: KvServer::<()>::NAME.to_owned() };
    let status = HealthClient::new(channel).check(request).await?.into_inner().status();
    let reason = Arc::from("this version gives its reason only at /readyz");
    Ok(if status == ServingStatus::Serving { Health::Ready } else { Health::Unready(reason) })
}
