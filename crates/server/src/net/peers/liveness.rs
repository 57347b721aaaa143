//! Detection of dead connections.
//!
//! When a network drops packets, TCP retransmits after ever longer pauses, up to two minutes. It
//! therefore notices late that packets pass again. A link that closes the connection and dials
//! again notices within `CONNECT_TIMEOUT`.
//!
//! That limit applies to TCP. It leaves out the name lookup, which has the limits of the system: a
//! slow name server would otherwise make every attempt fail. TLS has a longer limit of its own.
//!
//! The time limit concerns the remote operating system, not the remote process. While a process is
//! stopped, its system still acknowledges data, and the connection should survive. This rules out
//! pings that the process must answer. The TCP *user timeout* fits: it limits how long sent data
//! may stay without an acknowledgement, including the probes of an idle connection. Linux also
//! closes the connection after that time if the remote system acknowledges data but has no room for
//! more. This happens to a process that is stopped under heavy traffic; its peers dial it again,
//! and it continues when it resumes.
//!
//! Replicas within one process stop together, and no network separates them. A timeout has no
//! meaning there, so [`Distance::SameProcess`] sets no limit.

use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::{GaiAddrs, GaiResolver, Name};
use hyper_util::rt::TokioIo;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::Uri;
use tonic::transport::{Channel, Endpoint, Error};
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceExt, service_fn};

use crate::net::formats::limits::{FRAME_MAX, WINDOW};
use crate::net::peers::tls;
use crate::net::service::own_process;
use crate::security::credentials::Credentials;
use crate::world::{self, Socket, Spawner};
use epaxos_protocol::terms::id::ReplicaId;

/// What separates the two ends of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Distance {
    /// A network, or the boundary between two processes.
    #[default]
    Network,
    /// Nothing: both ends are in this process.
    SameProcess,
}

/// Looks up the addresses of a host name.
type Resolver = BoxCloneSyncService<Name, std::vec::IntoIter<SocketAddr>, io::Error>;

/// Opens connections to one address.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    endpoint: Endpoint,
    connector: HttpConnector<Resolver>,
    /// The credentials for TLS, and the replica that must answer, if it is known.
    secure: Option<(Credentials, Option<ReplicaId>)>,
}

impl Dialer {
    /// Returns a dialer for `address`, as `host:port`. `None` if the address is invalid.
    pub(crate) fn new(address: &str, distance: Distance) -> Option<Self> {
        let list = |addresses: GaiAddrs| addresses.collect::<Vec<_>>().into_iter();
        Self::with_resolver(address, distance, Resolver::new(GaiResolver::new().map_response(list)))
    }

    fn with_resolver(address: &str, distance: Distance, resolver: Resolver) -> Option<Self> {
        let endpoint = Endpoint::from_shared(format!("http://{address}")).ok()?;
        let mut endpoint = endpoint
            .executor(Spawner)
            .max_frame_size(FRAME_MAX)
            .initial_stream_window_size(WINDOW)
            .initial_connection_window_size(WINDOW);
        let mut connector = HttpConnector::new_with_resolver(resolver);
        connector.enforce_http(false);
        connector.set_nodelay(true);
        connector.set_connect_timeout(Some(CONNECT_TIMEOUT));
        connector.set_keepalive(Some(KEEP_ALIVE));
        if distance == Distance::Network {
            connector.set_keepalive_interval(Some(KEEP_ALIVE_INTERVAL));
            #[cfg(target_os = "linux")]
            connector.set_tcp_user_timeout(Some(USER_TIMEOUT));
            if cfg!(not(target_os = "linux")) {
                // Other systems have no user timeout, so only the remote process can answer. A
                // process that was stopped is dialled again when it resumes.
                endpoint = endpoint
                    .http2_keep_alive_interval(KEEP_ALIVE)
                    .keep_alive_timeout(USER_TIMEOUT)
                    .keep_alive_while_idle(true);
            }
        }
        Some(Self { endpoint, connector, secure: None })
    }

    /// Makes all connections use TLS, if there are credentials. Only the replica `expected` may
    /// answer, or any replica if it is `None`.
    #[must_use]
    pub(crate) fn with_tls(
        self,
        credentials: Option<&Credentials>,
        expected: Option<ReplicaId>,
    ) -> Self {
        Self { secure: credentials.map(|credentials| (credentials.clone(), expected)), ..self }
    }

    /// Connects immediately. `abort` closes the connection at once. Dropping the channel closes it only when all
    /// its bytes are sent.
    pub(crate) async fn connect(&self, abort: &CancellationToken) -> Result<Channel, Error> {
        let endpoint = self.endpoint.clone().executor(SpawnerUntil(abort.clone()));
        endpoint.connect_with_connector(self.connector()).await
    }

    /// Returns a channel that connects on first use, and again after the connection breaks.
    pub(crate) fn connect_lazy(&self) -> Channel {
        self.endpoint.connect_with_connector_lazy(self.connector())
    }

    fn connector(&self) -> BoxCloneSyncService<Uri, TokioIo<Box<dyn Transport>>, BoxError> {
        let (tcp, secure) = (self.connector.clone(), self.secure.clone());
        BoxCloneSyncService::new(service_fn(move |uri: Uri| {
            let (dialling, secure) = (dial(tcp.clone(), &uri), secure.clone());
            async move {
                let stream = dialling.await?;
                let Some(secure) = secure else { return Ok(TokioIo::new(Box::new(stream) as _)) };
                let handshake = tls::secure(stream, uri.host().unwrap_or_default(), secure);
                let late = |_| timed_out("the TLS handshake got no answer");
                let stream = timeout(TLS_TIMEOUT, handshake).await.map_err(late)??;
                Ok(TokioIo::new(Box::new(stream) as _))
            }
        }))
    }
}

/// Starts the tasks of a channel, which end with a token.
#[derive(Clone, Debug)]
struct SpawnerUntil(CancellationToken);

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for SpawnerUntil {
    fn execute(&self, task: F) {
        // Each poll locks the token, so busy tasks do not share one.
        world::spawn(self.0.child_token().run_until_cancelled_owned(task).map(drop));
    }
}

/// A connection with or without TLS.
trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// Opens a connection in the world of this task.
fn dial(
    tcp: HttpConnector<Resolver>,
    uri: &Uri,
) -> BoxFuture<'static, Result<Box<dyn Socket>, BoxError>> {
    let endpoint = uri.authority().map_or("", |authority| authority.as_str());
    let Some(world) = world::current() else {
        if let Some(port) = own_process::private_address(endpoint) {
            return own_process::connect(port).map(|stream| Ok(Box::new(stream?) as _)).boxed();
        }
        return tcp.oneshot(uri.clone()).map(|it| Ok(Box::new(it?.into_inner()) as _)).boxed();
    };
    let dialling = timeout(CONNECT_TIMEOUT, world.dial(endpoint));
    dialling.map(|it| Ok(it.map_err(|_| timed_out("the host does not answer"))??)).boxed()
}

fn timed_out(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, why)
}

/// Waits for `limit`, counted from the moment at which the first of these addresses is resolved, or
/// all have failed. A time limit for first answers thus leaves out the name lookup.
pub(crate) fn sleep_after_lookup(
    addresses: &[String],
    limit: Duration,
) -> impl Future<Output = ()> + use<> {
    let lookups = addresses.iter().cloned().map(tokio::net::lookup_host);
    sleep_after_any(lookups.collect(), limit)
}

async fn sleep_after_any<T>(
    lookups: FuturesUnordered<impl Future<Output = io::Result<T>>>,
    limit: Duration,
) {
    lookups.any(|lookup| std::future::ready(lookup.is_ok())).await;
    tokio::time::sleep(limit).await;
}

/// A listener whose connections close if their remote end is dead. It sets this on each one, since a
/// peer may have connected while the process was still loading its data.
pub(crate) struct WatchedListener(pub tokio::net::TcpListener);

impl world::Listener for WatchedListener {
    fn poll_accept(&mut self, context: &mut Context) -> Poll<io::Result<Box<dyn Socket>>> {
        let (stream, _) = ready!(self.0.poll_accept(context))?;
        // This fails only if the client has left, which the first read shows.
        stream.set_nodelay(true).and_then(|()| watch(&SockRef::from(&stream))).ok();
        Poll::Ready(Ok(Box::new(stream)))
    }
}

/// The time limit is longer than that of the dialling side: a server cannot dial again, and a
/// client that was stopped while answers were on their way should keep its connection.
fn watch(socket: &SockRef) -> io::Result<()> {
    let keep_alive = TcpKeepalive::new().with_time(KEEP_ALIVE);
    socket.set_tcp_keepalive(&keep_alive.with_interval(KEEP_ALIVE_INTERVAL))?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(ACCEPTED_USER_TIMEOUT))?;
    Ok(())
}

/// Time limit for opening a connection. The operating system retries after one second and then less
/// and less often, so the dialer must start again to keep trying.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Time limit for the TLS handshake, which is as long as a replica waits for its clients. Here the remote process
/// must answer, and not only its system. A busy one would gain nothing from a new attempt, which waits behind all
/// others. Lost packets end a handshake sooner, by the [`USER_TIMEOUT`].
const TLS_TIMEOUT: Duration = Duration::from_secs(10);

/// How long sent data may stay without an acknowledgement: far longer than any round trip, even if
/// a few packets are lost.
pub const USER_TIMEOUT: Duration = Duration::from_secs(5);

/// The same limit for accepted connections.
#[cfg(target_os = "linux")]
const ACCEPTED_USER_TIMEOUT: Duration = Duration::from_secs(30);

/// Idle time before the operating system probes the remote system.
const KEEP_ALIVE: Duration = Duration::from_secs(5);

/// Time between two probes.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use tokio::net::TcpListener;
    use tokio::sync::oneshot;

    use super::*;
    use crate::security::authority::{CertificateAuthority, Validity};
    use crate::security::identity::PeerIdentity;

    #[expect(clippy::disallowed_methods, reason = "certificates contain the real time")]
    fn credentials() -> Credentials {
        let validity = Validity { now: SystemTime::now(), period: Duration::from_hours(1) };
        let (authority, root) = CertificateAuthority::create(validity).unwrap();
        let own = authority.issue(&PeerIdentity::Operator, &[], None, validity).unwrap();
        let [root, own, key] = [root.certificate, own.certificate, own.key].map(String::into_bytes);
        Credentials::from_pem(&root, &own, &key).unwrap()
    }

    #[tokio::test]
    #[ignore = "long"]
    async fn long_the_time_limit_covers_tls_but_not_the_name_lookup() {
        // The system accepts connections, and no process answers.
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let slow = Resolver::new(service_fn(move |_| async move {
            tokio::time::sleep(CONNECT_TIMEOUT + Duration::from_millis(100)).await;
            Ok(vec![address].into_iter())
        }));
        let name = format!("slow.test:{}", address.port());
        let plain = Dialer::with_resolver(&name, Distance::Network, slow).unwrap();
        let secure = plain.clone().with_tls(Some(&credentials()), None);
        let abort = CancellationToken::new();
        let (plain, secure) = tokio::join!(plain.connect(&abort), secure.connect(&abort));
        plain.expect("the lookup may take longer than the limit");
        let error = format!("{:?}", secure.unwrap_err());
        assert!(error.contains("the TLS handshake got no answer"), "{error}");
    }

    #[tokio::test]
    async fn a_limit_begins_with_the_first_resolved_name() {
        let (senders, lookups): (Vec<_>, Vec<_>) = (0..3).map(|_| oneshot::channel()).unzip();
        let lookups = lookups.into_iter().map(|lookup| lookup.map(Result::unwrap));
        let mut limit = std::pin::pin!(sleep_after_any(lookups.collect(), Duration::ZERO));
        let [failed, resolved, _pending] = senders.try_into().unwrap();
        failed.send(Err(io::ErrorKind::NotFound.into())).unwrap();
        assert!(tokio::time::timeout(Duration::from_millis(20), &mut limit).await.is_err());
        resolved.send(Ok(())).unwrap();
        limit.await;
    }
}
