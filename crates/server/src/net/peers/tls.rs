//! TLS for the connections that this process opens.
//!
//! In addition to the host name, the client checks the identity in the certificate of the server: a
//! replica must not answer in the place of another one, although both may run on the same host.

use std::error::Error;
use std::io;

use tokio::io::AsyncBufReadExt;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls;
use tokio_rustls::rustls::pki_types::ServerName;

use crate::security::credentials::Credentials;
use crate::security::identity::PeerIdentity;
use crate::security::{identity, tls_error};
use crate::world::Socket;
use epaxos_protocol::terms::id::ReplicaId;

/// Two processes do not trust each other, or only one of them uses TLS. A repetition does not help.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct TrustError(String);

/// Completes the TLS handshake on a new connection to `host`. Only the replica `expected` may answer, or any
/// replica if it is `None`.
pub(crate) async fn secure(
    stream: Box<dyn Socket>,
    host: &str,
    (credentials, expected): (Credentials, Option<ReplicaId>),
) -> Result<TlsStream<Box<dyn Socket>>, Box<dyn Error + Send + Sync>> {
    let host = host.strip_prefix('[').and_then(|it| it.strip_suffix(']')).unwrap_or(host);
    let name = ServerName::try_from(host.to_owned())?;
    let connector = TlsConnector::from(credentials.client);
    let mut stream = connector.connect(name, stream).await.map_err(explain)?;
    check_server(identity::of_peer(stream.get_ref().1), expected)?;
    // The handshake of a client ends before the server has checked its certificate. The server
    // sends its first bytes after that.
    if stream.fill_buf().await.map_err(explain)?.is_empty() {
        return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
    }
    Ok(stream)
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
