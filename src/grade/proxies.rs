//! The proxies between the replicas: each replica connects to them as if they were the other
//! replicas.

mod introductions;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::config::Endpoint;
use crate::grade::proxies::introductions::{Introductions, ProxyHandshake};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::message::Envelope;
use epaxos_server::net::bounds::{Bounds, Limits};
use epaxos_server::net::convert::MessageCodec;
use epaxos_server::net::health::Health;
use epaxos_server::net::link::{LossReporter, PeerLink};
use epaxos_server::net::liveness::Distance;
use epaxos_server::net::server::{Incoming, Service, serve};

/// One proxy for each replica: it listens in place of the replica, and sends to it in place of the
/// others.
#[derive(Debug)]
pub struct Proxies {
    runtime: Handle,
    /// The endpoint of each proxy.
    pub endpoints: Vec<Endpoint>,
    /// The endpoint of each replica.
    replicas: Vec<Endpoint>,
    /// The links to each receiver, by sender. Empty if the receiver is down.
    links: Vec<Vec<Option<ProxyLink>>>,
    introductions: Arc<Introductions>,
    cancel: CancellationToken,
    rejected: Arc<AtomicU64>,
    lost: Arc<AtomicU64>,
}

/// A link to a replica in place of another one. Dropping it closes the link.
#[derive(Debug)]
struct ProxyLink {
    link: PeerLink,
    _ends: DropGuard,
}

/// Returns the endpoints in the configuration of replica `of`: its own endpoint, and the proxies of
/// all others.
pub fn configuration(of: usize, replicas: &[Endpoint], proxies: &[Endpoint]) -> Vec<Endpoint> {
    let place = |index: usize| if index == of { &replicas[of] } else { &proxies[index] };
    (0..replicas.len()).map(place).cloned().collect()
}

impl Proxies {
    /// Starts the proxies. They pass the messages between replicas to `receive`.
    pub fn start(
        runtime: &Handle,
        replicas: &[Endpoint],
        receive: impl Fn(Vec<Envelope>) + Clone + Send + 'static,
    ) -> Result<Self, String> {
        let cancel = CancellationToken::new();
        let rejected = Arc::new(AtomicU64::new(0));
        let (mut endpoints, mut listeners) = (Vec::new(), Vec::new());
        for me in ReplicaId::all(replicas.len()) {
            let failed = |error| format!("cannot listen in place of {me}: {error}");
            let listener = runtime.block_on(listen(replicas)).map_err(failed)?;
            let address = listener.local_addr().map_err(failed)?;
            endpoints.push(Endpoint { host: address.ip().to_string(), port: address.port() });
            listeners.push(listener);
        }
        let configurations = (0..replicas.len()).map(|of| configuration(of, replicas, &endpoints));
        let introductions = Arc::new(Introductions::new(&configurations.collect::<Vec<_>>()));
        for (me, listener) in ReplicaId::all(replicas.len()).zip(listeners) {
            let (queue, mut incoming) = mpsc::channel::<Incoming<()>>(QUEUE_CAPACITY);
            let codec = MessageCodec { me, replicas: replicas.len() };
            let (rejected, cancel) = (rejected.clone(), cancel.clone());
            let handshake = Arc::new(ProxyHandshake::new(me, introductions.clone()));
            let bounds = Bounds::new(Limits::default());
            let (_, health) = watch::channel(Health::Ready);
            let service = Service {
                codec,
                queue,
                handshake,
                rejected,
                bounds,
                monitors: None,
                group: None,
                health,
                cancel,
            };
            runtime.spawn(serve(listener, service, None));
            let receive = receive.clone();
            runtime.spawn(async move {
                while let Some(incoming) = incoming.recv().await {
                    // A dropped client request fails with an error.
                    if let Incoming::Peer(envelopes, _charge) = incoming {
                        receive(envelopes);
                    }
                }
            });
        }
        Ok(Self {
            runtime: runtime.clone(),
            endpoints,
            replicas: replicas.to_vec(),
            links: replicas.iter().map(|_| Vec::new()).collect(),
            introductions,
            cancel,
            rejected,
            lost: Arc::default(),
        })
    }

    /// Opens the links to a replica that now listens.
    pub fn open_links(&mut self, to: ReplicaId) -> Result<(), String> {
        let from = ReplicaId::all(self.replicas.len());
        let links = from.map(|from| (from != to).then(|| self.open_link(from, to)).transpose());
        self.links[to.index()] = links.collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Prepares for the restart of a replica. Introduces it to the others again, because it may
    /// have lost the identity that they know.
    pub fn prepare_restart(&mut self, from: ReplicaId) -> Result<(), String> {
        self.introductions.forget(from);
        for to in ReplicaId::all(self.replicas.len()) {
            if self.links[to.index()].get(from.index()).is_some_and(Option::is_some) {
                let link = self.open_link(from, to)?;
                self.links[to.index()][from.index()] = Some(link);
            }
        }
        Ok(())
    }

    fn open_link(&self, me: ReplicaId, to: ReplicaId) -> Result<ProxyLink, String> {
        let _runtime = self.runtime.enter();
        let (address, replicas) = (self.replicas[to.index()].to_string(), self.replicas.len());
        let lost = self.lost.clone();
        let losses = LossReporter::new(move |_| {
            lost.fetch_add(1, Ordering::Relaxed);
        });
        let handshake = Arc::new(ProxyHandshake::new(me, self.introductions.clone()));
        let at = (address.as_str(), Distance::Network);
        let link = PeerLink::new(MessageCodec { me, replicas }, to, at, handshake, losses);
        let (link, writer) = link.ok_or_else(|| format!("\"{address}\" is not an address"))?;
        let ends = self.cancel.child_token();
        // Send every command in full, which every implementation of `epaxos.v1` can read.
        self.runtime.spawn(writer.without_dictionary().run(ends.clone()));
        Ok(ProxyLink { link, _ends: ends.drop_guard() })
    }

    /// Closes the links to a replica that is down.
    pub fn close_links(&mut self, to: ReplicaId) {
        self.links[to.index()].clear();
    }

    /// Forwards a message to its receiver.
    pub fn forward(&mut self, envelope: Envelope) {
        let links = &mut self.links[envelope.to.index()];
        if let Some(Some(proxy_link)) = links.get_mut(envelope.id.sender.index()) {
            proxy_link.link.send(envelope);
        }
    }

    /// Returns how many messages could not be delivered to a running replica.
    pub fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }

    /// Returns how many invalid messages the replicas sent.
    pub fn rejected(&self) -> u64 {
        self.rejected.load(Ordering::Relaxed)
    }
}

impl Drop for Proxies {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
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

/// The queue between a proxy's server and its consumer, in batches of messages.
const QUEUE_CAPACITY: usize = 1024;
