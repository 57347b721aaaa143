//! The proxies between the replicas: each replica connects to them as if they were the other
//! replicas. Every link has its own port, so the sender of a message is known whatever it contains.

mod inbound;
mod introductions;
mod observation;
mod outbound;
mod raw;
mod reading;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use prost::bytes::Bytes;
use tokio::net::TcpSocket;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

pub(crate) use crate::proxies::observation::{Observation, Observer};
pub(crate) use crate::proxies::reading::{Content, Sent};

use crate::proxies::inbound::Inbound;
use crate::proxies::introductions::{Introductions, ProxyHandshake};
use crate::proxies::outbound::{Outbound, wait_until_serving};
use epaxos_files::config::Endpoint;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The proxies of a cluster. They end with their runtime.
pub(crate) struct Proxies {
    runtime: Handle,
    /// For each replica, the endpoints in its configuration: its own, and proxies for all others.
    pub configurations: Vec<Vec<Endpoint>>,
    /// The ports that do not accept connections yet.
    closed: Vec<(LinkId, TcpSocket)>,
    /// The queue of each link whose receiver is up. Dropping it closes the link.
    queues: BTreeMap<LinkId, mpsc::UnboundedSender<Bytes>>,
    introductions: Arc<Introductions>,
    observer: Observer,
    /// The links whose senders have opened a stream.
    dialled: watch::Sender<BTreeSet<LinkId>>,
}

impl Proxies {
    /// Reserves the ports of the proxies for replicas with these endpoints.
    pub(crate) fn new(
        runtime: &Handle,
        replicas: &[Endpoint],
        observer: Observer,
    ) -> Result<Self, String> {
        let mut configurations = vec![replicas.to_vec(); replicas.len()];
        let mut closed = Vec::new();
        for link in links(replicas.len()) {
            let failed = |error| format!("cannot listen in place of {}: {error}", link.to);
            let socket = bind(replicas).map_err(failed)?;
            let address = socket.local_addr().map_err(failed)?;
            configurations[link.from.index()][link.to.index()] = Endpoint::of_socket(address);
            closed.push((link, socket));
        }
        let introductions = Arc::new(Introductions::new(&configurations));
        let dialled = watch::Sender::default();
        let runtime = runtime.clone();
        let queues = BTreeMap::new();
        Ok(Self { runtime, configurations, closed, queues, introductions, observer, dialled })
    }

    /// Accepts connections in place of these replicas.
    pub(crate) fn listen_for(&mut self, receivers: ReplicaSet) -> Result<(), String> {
        let _runtime = self.runtime.enter();
        for (link, socket) in self.closed.extract_if(.., |(link, _)| receivers.contains(link.to)) {
            let failed = |error| format!("cannot listen in place of {}: {error}", link.to);
            let inbound = Inbound {
                link,
                replicas: self.configurations.len(),
                handshake: ProxyHandshake::new(link.to, self.introductions.clone()),
                observer: self.observer.clone(),
                dialled: self.dialled.clone(),
            };
            self.runtime.spawn(inbound.serve(socket.listen(BACKLOG).map_err(failed)?));
        }
        Ok(())
    }

    /// Waits until a replica that listens answers calls, and opens the remaining links to it.
    pub(crate) fn open_links(&mut self, to: ReplicaId) -> Result<(), String> {
        if !self.serves(to, SERVE_LIMIT)? {
            let seconds = SERVE_LIMIT.as_secs();
            return Err(format!(
                "{to} listens, but has answered no gRPC call within {seconds} seconds"
            ));
        }
        for link in links(self.configurations.len()) {
            if link.to == to && !self.queues.contains_key(&link) {
                self.open_link(link)?;
            }
        }
        Ok(())
    }

    /// Opens the links among some replicas, if each answers a call within `limit`. Returns whether they do.
    pub(crate) fn open_links_among(
        &mut self,
        replicas: ReplicaSet,
        limit: Duration,
    ) -> Result<bool, String> {
        for id in replicas.iter() {
            if !self.serves(id, limit)? {
                return Ok(false);
            }
        }
        links_among(replicas).try_for_each(|link| self.open_link(link))?;
        Ok(true)
    }

    fn serves(&self, replica: ReplicaId, limit: Duration) -> Result<bool, String> {
        let endpoint = self.endpoint(replica)?;
        let serving = async { timeout(limit, wait_until_serving(&endpoint)).await };
        Ok(self.runtime.block_on(serving).is_ok())
    }

    /// Like [`wait_for_dials`](Self::wait_for_dials), for the whole cluster.
    pub(crate) fn wait_for_all_dials(&self) -> bool {
        self.wait_for_dials(ReplicaSet::all(self.configurations.len()), DIAL_LIMIT)
    }

    /// Waits until some replicas have dialled each other, or until none has dialled for `limit`.
    /// Returns whether all have.
    pub(crate) fn wait_for_dials(&self, replicas: ReplicaSet, limit: Duration) -> bool {
        let mut dialled = self.dialled.subscribe();
        let all = links_among(replicas).collect();
        self.runtime.block_on(async {
            while !dialled.borrow_and_update().is_superset(&all) {
                if timeout(limit, dialled.changed()).await.is_err() {
                    return false;
                }
            }
            true
        })
    }

    /// Prepares for the restart of a replica. Introduces it to the others again, because it may
    /// have lost the identity that they know.
    pub(crate) fn prepare_restart(&mut self, from: ReplicaId) -> Result<(), String> {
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
    pub(crate) fn close_links(&mut self, to: ReplicaId) {
        self.queues.retain(|link, _| link.to != to);
    }

    /// Forwards a message to its receiver, if that is up.
    pub(crate) fn forward(&self, link: LinkId, bytes: Bytes) {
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
    links_among(ReplicaSet::all(replicas))
}

fn links_among(replicas: ReplicaSet) -> impl Iterator<Item = LinkId> {
    let from_one = move |from: ReplicaId| {
        replicas.without(from.into()).iter().map(move |to| LinkId { from, to })
    };
    replicas.iter().flat_map(from_one)
}

/// Binds a free port that no replica uses, even if that replica is not running yet.
fn bind(replicas: &[Endpoint]) -> io::Result<TcpSocket> {
    // Keep the rejected ports open, or the system would offer them again.
    let mut taken = Vec::new();
    loop {
        let socket = TcpSocket::new_v4()?;
        socket.bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))?;
        let port = socket.local_addr()?.port();
        if replicas.iter().all(|replica| replica.port != port) {
            return Ok(socket);
        }
        taken.push(socket);
    }
}

/// The connections that may wait at a proxy.
const BACKLOG: u32 = 128;

/// The time limit for a replica that listens to answer a call.
const SERVE_LIMIT: Duration = Duration::from_secs(30);

/// The time without a new stream after which the replicas count as dialling on demand.
const DIAL_LIMIT: Duration = Duration::from_secs(5);
