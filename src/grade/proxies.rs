//! The proxies between the replicas: each replica connects to them as if they were the other
//! replicas. Every link has its own port, so the sender of a message is known whatever it contains.

mod inbound;
mod introductions;
mod observation;
mod outbound;
mod raw;
mod reading;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use prost::bytes::Bytes;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

pub use crate::grade::proxies::observation::{Observation, Observer};
pub use crate::grade::proxies::reading::{Content, Sent};

use crate::config::Endpoint;
use crate::grade::proxies::inbound::Inbound;
use crate::grade::proxies::introductions::{Introductions, ProxyHandshake};
use crate::grade::proxies::outbound::{Outbound, wait_until_serving};
use epaxos_core::observe::links::LinkId;
use epaxos_protocol::id::ReplicaId;

/// The proxies of a cluster. They end with their runtime.
pub struct Proxies {
    runtime: Handle,
    /// For each replica, the endpoints in its configuration: its own, and proxies for all others.
    pub configurations: Vec<Vec<Endpoint>>,
    /// The queue of each link whose receiver is up. Dropping it closes the link.
    queues: BTreeMap<LinkId, mpsc::UnboundedSender<Bytes>>,
    introductions: Arc<Introductions>,
    observer: Observer,
    /// The links whose senders have opened a stream.
    dialled: watch::Sender<BTreeSet<LinkId>>,
}

impl Proxies {
    /// Starts the proxies for replicas with these endpoints.
    pub fn start(
        runtime: &Handle,
        replicas: &[Endpoint],
        observer: Observer,
    ) -> Result<Self, String> {
        let mut configurations = vec![replicas.to_vec(); replicas.len()];
        let mut listeners = Vec::new();
        for link in links(replicas.len()) {
            let failed = |error| format!("cannot listen in place of {}: {error}", link.to);
            let listener = runtime.block_on(listen(replicas)).map_err(failed)?;
            let address = listener.local_addr().map_err(failed)?;
            configurations[link.from.index()][link.to.index()] = Endpoint::of_socket(address);
            listeners.push((link, listener));
        }
        let introductions = Arc::new(Introductions::new(&configurations));
        let dialled = watch::Sender::default();
        for (link, listener) in listeners {
            let inbound = Inbound {
                link,
                replicas: replicas.len(),
                handshake: ProxyHandshake::new(link.to, introductions.clone()),
                observer: observer.clone(),
                dialled: dialled.clone(),
            };
            runtime.spawn(inbound.serve(listener));
        }
        let runtime = runtime.clone();
        let queues = BTreeMap::new();
        Ok(Self { runtime, configurations, queues, introductions, observer, dialled })
    }

    /// Waits until a replica that listens answers calls, and opens the links to it.
    pub fn open_links(&mut self, to: ReplicaId) -> Result<(), String> {
        let endpoint = self.endpoint(to)?;
        let serving = async { timeout(SERVE_LIMIT, wait_until_serving(&endpoint)).await };
        self.runtime.block_on(serving).map_err(|_| {
            let seconds = SERVE_LIMIT.as_secs();
            format!("{to} listens, but has answered no gRPC call within {seconds} seconds")
        })?;
        let mut incoming = links(self.configurations.len()).filter(|link| link.to == to);
        incoming.try_for_each(|link| self.open_link(link))
    }

    /// Waits until each replica has dialled all others, or until none has dialled for a while.
    /// Returns whether all have.
    pub fn wait_for_dials(&self) -> bool {
        let mut dialled = self.dialled.subscribe();
        let all = links(self.configurations.len()).count();
        self.runtime.block_on(async {
            while dialled.borrow_and_update().len() < all {
                if timeout(DIAL_LIMIT, dialled.changed()).await.is_err() {
                    return false;
                }
            }
            true
        })
    }

    /// Prepares for the restart of a replica. Introduces it to the others again, because it may
    /// have lost the identity that they know.
    pub fn prepare_restart(&mut self, from: ReplicaId) -> Result<(), String> {
        self.introductions.forget(from);
        self.dialled.send_modify(|dialled| dialled.retain(|link| link.from != from));
        let open: Vec<_> = self.queues.keys().copied().filter(|link| link.from == from).collect();
        open.into_iter().try_for_each(|link| self.open_link(link))
    }

    fn open_link(&mut self, link: LinkId) -> Result<(), String> {
        let outbound = Outbound {
            link,
            endpoint: self.endpoint(link.to)?,
            handshake: ProxyHandshake::new(link.from, self.introductions.clone()),
            observer: self.observer.clone(),
        };
        let (queue, queued) = mpsc::unbounded_channel();
        self.runtime.spawn(outbound.carry(queued));
        self.queues.insert(link, queue);
        Ok(())
    }

    fn endpoint(&self, replica: ReplicaId) -> Result<tonic::transport::Endpoint, String> {
        let address = &self.configurations[replica.index()][replica.index()];
        let endpoint = tonic::transport::Endpoint::from_shared(format!("http://{address}"));
        endpoint.map_err(|_| format!("\"{address}\" is not an address"))
    }

    /// Closes the links to a replica that goes down.
    pub fn close_links(&mut self, to: ReplicaId) {
        self.queues.retain(|link, _| link.to != to);
    }

    /// Forwards a message to its receiver, if that is up.
    pub fn forward(&self, link: LinkId, bytes: Bytes) {
        if let Some(queue) = self.queues.get(&link) {
            // The task of a link outlives its queue.
            queue.send(bytes).ok();
        }
    }
}

impl fmt::Debug for Proxies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proxies").field("open", &self.queues.keys()).finish_non_exhaustive()
    }
}

/// Returns all links of a cluster.
fn links(replicas: usize) -> impl Iterator<Item = LinkId> {
    let from_one =
        move |from: ReplicaId| from.successors(replicas).map(move |to| LinkId { from, to });
    ReplicaId::all(replicas).flat_map(from_one)
}

/// Listens at a free port that no replica uses, even if that replica is not running yet.
async fn listen(replicas: &[Endpoint]) -> io::Result<TcpListener> {
    // Keep the rejected ports open, or the system would offer them again.
    let mut taken = Vec::new();
    loop {
        let listener = TcpListener::bind(LOOPBACK).await?;
        let port = listener.local_addr()?.port();
        if replicas.iter().all(|replica| replica.port != port) {
            return Ok(listener);
        }
        taken.push(listener);
    }
}

/// Any free local port.
const LOOPBACK: &str = "127.0.0.1:0";

/// The time limit for a replica that listens to answer a call.
const SERVE_LIMIT: Duration = Duration::from_secs(30);

/// The time without a new stream after which the replicas count as dialling on demand.
const DIAL_LIMIT: Duration = Duration::from_secs(5);
