//! The health of a replica, and the gRPC health service that reports it.

use std::sync::Arc;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use tokio::sync::watch;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse, health_server};

use crate::net::peers::heartbeat;
use crate::net::peers::heartbeat::LastPulse;

/// Whether a replica works.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// The replica serves clients.
    Ready,
    /// The replica serves no clients now, for this reason. It continues by itself.
    Unready(Arc<str>),
    /// The replica has stopped, for this reason. Only a restart of the process helps.
    Failed(Arc<str>),
}

/// The names under which gRPC clients ask for the health of a replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ServiceNames {
    /// The service that works while the replica is ready.
    pub clients: &'static str,
    /// The service that works until the replica fails.
    pub peers: &'static str,
}

/// The gRPC health service of a replica.
#[derive(Clone, Debug)]
pub(crate) struct HealthService {
    pub names: ServiceNames,
    pub health: watch::Receiver<Health>,
    pub pulse: LastPulse,
}

impl ServiceNames {
    /// Returns the status of a service. The empty name stands for the whole server.
    fn status(self, service: &str, health: &Health) -> ServingStatus {
        let works = if service == self.clients {
            *health == Health::Ready
        } else if service == self.peers || service.is_empty() {
            !matches!(health, Health::Failed(_))
        } else {
            return ServingStatus::ServiceUnknown;
        };
        if works { ServingStatus::Serving } else { ServingStatus::NotServing }
    }
}

#[tonic::async_trait]
impl health_server::Health for HealthService {
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        match self.names.status(&request.get_ref().service, &self.health.borrow()) {
            ServingStatus::ServiceUnknown => Err(Status::not_found("service not registered")),
            status => {
                let mut response = Response::new(HealthCheckResponse { status: status.into() });
                if request.metadata().contains_key(heartbeat::KEY) {
                    self.pulse.write(response.metadata_mut());
                }
                Ok(response)
            }
        }
    }

    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    /// Sends the status, and then each change. The call stays open, also for an unknown service.
    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (names, service) = (self.names, request.into_inner().service);
        let first = (self.health.clone(), service, None);
        let changes = stream::unfold(first, move |(mut health, service, sent)| async move {
            let is_new = |health: &Health| Some(names.status(&service, health)) != sent;
            let status = names.status(&service, &*health.wait_for(is_new).await.ok()?);
            let response = HealthCheckResponse { status: status.into() };
            Some((Ok(response), (health, service, Some(status))))
        });
        // If no task updates the health, it stays the same.
        Ok(Response::new(changes.chain(stream::pending()).boxed()))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use health_server::Health as _;

    use super::*;

    #[tokio::test]
    async fn a_watch_sends_each_change_of_its_status_and_stays_open() {
        use ServingStatus::{NotServing, ServiceUnknown, Serving};
        let (sender, health) = watch::channel(Health::Ready);
        let service = HealthService {
            names: ServiceNames { clients: "c", peers: "p" },
            health,
            pulse: LastPulse::default(),
        };
        let request = |name: &str| Request::new(HealthCheckRequest { service: name.to_owned() });
        let mut watches = Vec::new();
        for name in ["c", "p", "other"] {
            watches.push(service.watch(request(name)).await.unwrap().into_inner());
        }
        let mut next = || {
            let answers = watches.iter_mut().map(|watch| watch.next().now_or_never());
            answers.map(|it| Some(it?.expect("open").unwrap().status())).collect::<Vec<_>>()
        };
        assert_eq!(next(), [Some(Serving), Some(Serving), Some(ServiceUnknown)]);
        sender.send_replace(Health::Unready("busy".into()));
        assert_eq!(next(), [Some(NotServing), None, None]);
        sender.send_replace(Health::Failed("stopped".into()));
        assert_eq!(next(), [None, Some(NotServing), None]);
        drop(sender);
        assert_eq!(next(), [None; 3]);
        let unknown = service.check(request("other")).await.unwrap_err();
        assert_eq!(unknown.code(), tonic::Code::NotFound);
    }
}
