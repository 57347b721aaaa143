//! TLS for the connections that this process opens.
//!
//! In addition to the host name, the client checks the identity in the certificate of the server: a
//! replica must not answer in the place of another one, although both may run on the same host.

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioIo;
use tokio::io::AsyncBufReadExt;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls;
use tokio_rustls::rustls::pki_types::ServerName;
use tonic::codegen::http::Uri;
use tower::Service;
use tower::util::BoxCloneSyncService;

use crate::security::credentials::Credentials;
use crate::security::identity::PeerIdentity;
use crate::security::{identity, tls_error};
use epaxos_protocol::id::ReplicaId;

/// Two processes do not trust each other, or only one of them uses TLS. A repetition does not help.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct TrustError(String);

/// Looks up the addresses of a host name.
pub(super) type Resolver = BoxCloneSyncService<Name, std::vec::IntoIter<SocketAddr>, io::Error>;

/// Opens TLS connections to one server.
#[derive(Clone, Debug)]
pub(super) struct SecureConnector {
    /// Opens the TCP connections.
    pub tcp: HttpConnector<Resolver>,
    /// The credentials of this process.
    pub credentials: Credentials,
    /// The replica that must answer. `None` permits every replica.
    pub expected: Option<ReplicaId>,
    /// The time limit for the handshake.
    pub limit: Duration,
}

impl SecureConnector {
    /// Completes the TLS handshake on a new connection to `host`.
    async fn secure(
        self,
        host: &str,
        stream: TcpStream,
    ) -> Result<TlsStream<TcpStream>, Box<dyn Error + Send + Sync>> {
        let host = host.strip_prefix('[').and_then(|it| it.strip_suffix(']')).unwrap_or(host);
        let name = ServerName::try_from(host.to_owned())?;
        let connector = TlsConnector::from(self.credentials.client);
        let mut stream = connector.connect(name, stream).await.map_err(explain)?;
        check_server(identity::of_peer(stream.get_ref().1), self.expected)?;
        // The handshake of a client ends before the server has checked its certificate. The server
        // sends its first bytes after that.
        if stream.fill_buf().await.map_err(explain)?.is_empty() {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        Ok(stream)
    }
}

/// Checks the identity of a server.
fn check_server(
    found: Option<PeerIdentity>,
    expected: Option<ReplicaId>,
) -> Result<(), TrustError> {
    match (found, expected) {
        (Some(PeerIdentity::Replica(found)), Some(expected)) if found != expected => {
            let why = format!("the certificate there belongs to {found}, not to {expected}");
            Err(TrustError(format!("{why}; check the endpoints")))
        }
        (Some(PeerIdentity::Replica(_)), _) => Ok(()),
        _ => Err(TrustError("the certificate there does not belong to a replica".to_owned())),
    }
}

/// Explains an error of the TLS handshake. Returns other errors without a change.
fn explain(error: io::Error) -> Box<dyn Error + Send + Sync> {
    match tls_error::cause(&error) {
        Some(rustls::Error::InvalidMessage(_)) => {
            let why = "the replica does not use TLS; omit the --tls options, or start it with them";
            TrustError(why.to_owned()).into()
        }
        Some(cause) => TrustError(tls_error::describe(cause)).into(),
        None => error.into(),
    }
}

impl Service<Uri> for SecureConnector {
    type Response = TokioIo<TlsStream<TcpStream>>;
    type Error = Box<dyn Error + Send + Sync>;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.tcp.poll_ready(context).map_err(Into::into)
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        let host = uri.host().unwrap_or_default().to_owned();
        let (connecting, connector) = (self.tcp.call(uri), self.clone());
        async move {
            let stream = connecting.await?.into_inner();
            let secure = tokio::time::timeout(connector.limit, connector.secure(&host, stream));
            let late =
                |_| io::Error::new(io::ErrorKind::TimedOut, "the TLS handshake got no answer");
            Ok(TokioIo::new(secure.await.map_err(late)??))
        }
        .boxed()
    }
}
