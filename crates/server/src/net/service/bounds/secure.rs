//! Completes the TLS handshakes of clients.
//!
//! Before its handshake is complete, a client is a stranger. It gets little time, and strangers take
//! only a part of the connections. If more of them connect, the server closes the connection of the
//! one that has waited longest: the handshake of an honest client takes a few round trips.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;

use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tonic::transport::server::Connected;
use tracing::{debug, warn};

use crate::net::service::bounds::Topic;
use crate::net::service::bounds::accept::{
    GoawayCode, ServerConnection, TLS_HANDSHAKE, send_goaway,
};
use crate::security::credentials::Credentials;
use crate::security::{identity, tls_error};

/// Why a server did not complete a handshake.
enum HandshakeFailure {
    /// The client left, like a probe that only tests the port.
    Left,
    /// The client has no valid certificate, or does not use TLS.
    Rejected(String),
}

/// Completes the TLS handshake of a client, and records the identity of the client. Returns `None` if
/// the client is rejected. `name` identifies the server to the client and in the log.
pub(crate) async fn complete_handshake(
    stream: ServerConnection,
    credentials: &Credentials,
    name: &str,
) -> Option<TlsStream<ServerConnection>> {
    let client = stream.connect_info();
    let (bounds, from) = (client.0.bounds.clone(), stream.peer_address());
    // The time limit below applies, and not the one for the start of HTTP/2.
    client.0.speaks_http2.store(true, Ordering::Relaxed);
    let handshake = bounds.handshakes.start(bounds.limits.handshakes);
    let accepting = handshake.displaced.run_until_cancelled(accept(stream, credentials, name));
    let (counter, why) = match tokio::time::timeout(bounds.limits.handshake, accepting).await {
        Ok(Some(Ok(stream))) => {
            let identity = identity::of_peer(stream.get_ref().1);
            client.0.identity.set(identity).expect("a connection has one handshake");
            return Some(stream);
        }
        Ok(Some(Err(HandshakeFailure::Left))) => {
            debug!("a client left before its TLS handshake");
            return None;
        }
        Ok(Some(Err(HandshakeFailure::Rejected(why)))) => (&bounds.handshakes_rejected, why),
        Ok(None) => (&bounds.handshakes_expired, "too many TLS handshakes are open".to_owned()),
        Err(_) => (&bounds.handshakes_expired, "its TLS handshake took too long".to_owned()),
    };
    counter.fetch_add(1, Ordering::Relaxed);
    bounds.log(Topic::Handshakes, |more| {
        let from = from.map_or("a client".to_owned(), |from: SocketAddr| from.to_string());
        warn!("{name} rejected a connection from {from}: {why}{more}");
    });
    None
}

async fn accept(
    mut stream: ServerConnection,
    credentials: &Credentials,
    name: &str,
) -> Result<TlsStream<ServerConnection>, HandshakeFailure> {
    match stream.first_byte().await {
        Ok(Some(TLS_HANDSHAKE)) => {}
        Ok(Some(_)) => {
            let reason = format!(
                "{name} accepts only TLS connections; use --tls-ca, --tls-cert and --tls-key"
            );
            send_goaway(stream, GoawayCode::InadequateSecurity, &reason).await.ok();
            return Err(HandshakeFailure::Rejected("the client does not use TLS".to_owned()));
        }
        Ok(None) | Err(_) => return Err(HandshakeFailure::Left),
    }
    let accepted = TlsAcceptor::from(credentials.server.clone()).accept(stream).await;
    accepted.map_err(|error| {
        tls_error::cause(&error).map_or(HandshakeFailure::Left, |cause| {
            HandshakeFailure::Rejected(tls_error::describe(cause))
        })
    })
}
