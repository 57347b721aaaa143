//! One replica in its own process. The other replicas run elsewhere.
//!
//! With a data folder, the replica continues from its stored state after a restart. Otherwise it keeps
//! its state in memory. After a restart it has then lost its votes, and replicas that have met it before
//! reject it ([`handshake`](crate::net::peers::handshake)). It returns as a new member, with
//! [`ClusterOptions::join`] and a [change](crate::net::client::members::change).

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::runtime::Handle;
use tokio::sync::watch;

use crate::admission::MembershipStatus;
use crate::net::listen::{ListenAddress, Port, has_network_name};
use crate::net::peers::liveness::Distance;
use crate::net::service::bounds::Usage;
use crate::net::service::health::Health;
use crate::net::service::http::{HttpPage, HttpPages, PLAIN_TEXT, serve_http};
use crate::replica::event_throttle::Subscriber;
use crate::replica::handle::ReplicaHandle;
use crate::replica::launch::{ClusterContext, stored_endpoints};
use crate::replica::metrics::CONTENT_TYPE;
use crate::replica::options::{ClusterOptions, StartError, listen, listen_error};
#[cfg(feature = "otlp")]
use crate::replica::otlp::OtlpExporter;
use crate::replica::tasks::Tasks;
use crate::security::credentials::Credentials;
use crate::storage::replica_storage::{ReplicaStorage, replica_folder};
use epaxos_protocol::terms::id::ReplicaId;

/// A running replica.
#[derive(Debug)]
pub struct Standalone {
    address: String,
    bound: SocketAddr,
    handle: ReplicaHandle,
    tasks: Tasks,
}

impl Standalone {
    /// Starts replica `id` of the cluster that `options` describes. The options must contain the
    /// endpoint of every replica. The replica reports its events to `subscriber`.
    pub fn start(
        options: &ClusterOptions,
        id: ReplicaId,
        subscriber: Option<Subscriber>,
        runtime: &Handle,
    ) -> Result<Standalone, StartError> {
        let _runtime = runtime.enter();
        let endpoints = options.endpoints.clone().unwrap_or_default();
        let context = ClusterContext::new(options, endpoints, subscriber)?;
        let context = ClusterContext {
            distance: Distance::Network,
            joins: options.join,
            listening: options.listen.is_none().then(|| options.clone()),
            ..context
        };
        let Some(endpoint) = context.config.endpoints.get(id.index()) else {
            return Err(StartError::Replica(id, options.replicas));
        };
        let (listener, address) = match &options.listen {
            Some(address) => {
                let failed = |error| listen_error(id, address.to_string(), error);
                (address.take().map_err(failed)?, address.to_string())
            }
            None => (listen(id, endpoint)?, endpoint.clone()),
        };
        let listener = options.restrict_access(id, &address, listener)?;
        let bound = listener.address().map_err(|error| listen_error(id, address.clone(), error))?;
        let credentials = options.access.credentials();
        let host = endpoint.rsplit_once(':').map_or(&**endpoint, |(host, _)| host);
        if credentials.is_some_and(|credentials| !credentials.is_valid_for(host)) {
            return Err(StartError::CertificateHost(host.to_owned()));
        }
        let mut handle = context.start_replica(id, listener)?;
        if let Some(credentials) = credentials {
            handle.expiry = Some(credentials.expiry);
            context.tasks.spawn(credentials.expiry.warn_daily());
        }
        let tasks = context.tasks;
        tasks.spawn(handle.clone().track_health());
        if options.paused {
            tracing::warn!("{id} is paused by --paused, until a monitor resumes it");
        }
        Ok(Standalone { address, bound, handle, tasks })
    }

    /// Returns the address at which the replica listens, as text for a user.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns the IP address and the port to which its [address](Self::address) has led.
    pub fn bound(&self) -> SocketAddr {
        self.bound
    }

    /// Whether its address has a name for other hosts, which this host takes for its loopback interface. Debian
    /// does that with its own name.
    pub fn has_name_of_loopback(&self) -> bool {
        self.bound.ip().is_loopback() && has_network_name(&self.address)
    }

    /// Returns whether the other replicas accept this one.
    pub fn standing(&self) -> watch::Receiver<MembershipStatus> {
        self.handle.admission.membership()
    }

    /// Returns the number of messages and requests that the replica rejected because of their
    /// content.
    pub fn rejected(&self) -> u64 {
        self.handle.rejected.load(Ordering::Relaxed)
    }

    /// Returns how often clients reached the limits of the replica.
    pub fn usage(&self) -> Usage {
        self.handle.bounds.usage()
    }

    /// Returns the number of messages of this replica that were discarded before they reached their
    /// receiver.
    pub fn lost(&self) -> u64 {
        self.handle.lost.load(Ordering::Relaxed)
    }

    /// Serves metrics and health checks over HTTP. A port alone is one at the address of the replica. Returns the
    /// address of the server.
    pub fn serve_http(&self, at: &ListenAddress, runtime: &Handle) -> io::Result<SocketAddr> {
        let _runtime = runtime.enter();
        let port = at.or_at(self.bound.ip()).take()?;
        let (address, listener) = (port.address()?, port.open(Distance::Network)?);
        let handle = self.handle.clone();
        let pages: HttpPages = Arc::new(move |path| Box::pin(page(path, handle.clone())));
        self.tasks.spawn(serve_http(listener, pages));
        Ok(address)
    }

    /// Sends the metrics of the replica to a collector from now on.
    #[cfg(feature = "otlp")]
    pub fn send_metrics(&self, exporter: &OtlpExporter, runtime: &Handle) {
        let _runtime = runtime.enter();
        self.tasks.spawn(exporter.clone().send_metrics(self.handle.clone()));
    }

    /// Finishes the open instances, so that no other replica has to recover them, and takes no new
    /// requests. Takes at most two seconds. Call this before [`Standalone::shutdown`].
    pub async fn leave(&self) {
        self.handle.leave().await;
    }

    /// Stops the replica and waits for the end of its tasks.
    pub async fn shutdown(&self) {
        self.tasks.shutdown().await;
    }
}

/// Returns the endpoints of the members that the replica `id` has stored in a data folder. `None` if they have
/// never changed, or the folder cannot be read.
pub fn stored_members(data: &Path, id: ReplicaId) -> Option<Vec<String>> {
    let storage = ReplicaStorage::inspect(&replica_folder(data, id)).ok()?;
    stored_endpoints(&*storage.membership().ok()??, id)
}

/// Returns the stored endpoints of the replica `id`, if it must start with them: the `configured` ones lack the
/// replica, or name an address at which it can no longer run. With `listens_elsewhere`, it needs no port there.
pub fn endpoints_in_place_of(
    configured: &[String],
    (data, id): (&Path, ReplicaId),
    credentials: Option<&Credentials>,
    listens_elsewhere: bool,
) -> Option<Vec<String>> {
    let is_usable = |endpoint: &String| {
        let (name, _) = endpoint.rsplit_once(':').unwrap_or_default();
        credentials.iter().all(|it| it.is_valid_for(name))
            && (listens_elsewhere || Port::at(endpoint).is_ok())
    };
    if configured.get(id.index()).is_some_and(is_usable) {
        return None;
    }
    stored_members(data, id).filter(|stored| is_usable(&stored[id.index()]))
}

/// Returns the page at `path`, for tools that observe a replica.
async fn page(path: String, handle: ReplicaHandle) -> Option<HttpPage> {
    let health = handle.health.borrow().clone();
    let (is_ok, text) = match (path.as_str(), health) {
        ("/metrics", _) => {
            let Some(metrics) = handle.metrics().await else {
                let text = format!("{} does not answer\n", handle.id);
                return Some(HttpPage { is_ok: false, content_type: PLAIN_TEXT, text });
            };
            let text = metrics.to_text();
            return Some(HttpPage { is_ok: true, content_type: CONTENT_TYPE, text });
        }
        ("/readyz", Health::Unready(reason)) | ("/livez" | "/readyz", Health::Failed(reason)) => {
            (false, format!("{reason}\n"))
        }
        ("/livez" | "/readyz", _) => (true, "ok\n".to_owned()),
        _ => return None,
    };
    Some(HttpPage { is_ok, content_type: PLAIN_TEXT, text })
}
