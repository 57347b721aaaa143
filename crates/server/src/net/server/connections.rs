//! Serves a replica's connections over HTTP/2.
//!
//! tonic's own server sets a timer for the deadline of each call, outside all layers, and answers
//! CANCELLED when it fires. On a busy machine it sometimes fired before the timer of
//! [`Deadlines`](crate::net::service::deadline::Deadlines). Here only `Deadlines` ends calls.

use std::error::Error;
use std::sync::Arc;

use futures::{Stream, StreamExt};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::TokioIo;
use hyper_util::server::graceful::GracefulShutdown;
use hyper_util::service::TowerToHyperService;
use tokio_util::sync::CancellationToken;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::server::Connected;
use tower::{Service, ServiceExt};
use tracing::debug;

use crate::net::formats::limits::FRAME_MAX;
use crate::net::service::bounds::accept::ServerConnection;
use crate::net::service::bounds::secure::complete_handshake;
use crate::net::service::bounds::{ConnectionHandle, Limits};
use crate::security::credentials::Credentials;
use crate::world;

/// Serves each connection with a clone of `service`, until `cancel`. Returns when all clients have
/// left. With credentials and the name of the server, all connections use TLS. Each request carries
/// the [`ConnectionHandle`] of its connection as an extension.
pub(crate) async fn serve<S>(
    connections: impl Stream<Item = ServerConnection>,
    secure: Option<(Credentials, Arc<str>)>,
    service: S,
    limits: &Limits,
    cancel: &CancellationToken,
) where
    S: Service<Request<Body>, Response = Response<Body>> + Clone + Send + 'static,
    S::Future: Send,
    S::Error: Into<Box<dyn Error + Send + Sync>>,
{
    let open = GracefulShutdown::new();
    let mut connections = std::pin::pin!(connections);
    while let Some(Some(stream)) = cancel.run_until_cancelled(connections.next()).await {
        let client = stream.connect_info();
        let service = service.clone().map_request(move |mut request: Request<Incoming>| {
            request.extensions_mut().insert(client.clone());
            request.map(Body::new)
        });
        let service = TowerToHyperService::new(service);
        let http = http(limits, stream.connect_info());
        let (secure, watcher, cancel) = (secure.clone(), open.watcher(), cancel.clone());
        world::spawn(stream.connect_info().in_turns(Box::pin(async move {
            let Some((credentials, name)) = secure else {
                let connection = http.serve_connection(TokioIo::new(stream), service);
                return log_failure(watcher.watch(connection).await);
            };
            let handshake = complete_handshake(stream, &credentials, &name);
            if let Some(Some(stream)) = cancel.run_until_cancelled(handshake).await {
                let connection = http.serve_connection(TokioIo::new(stream), service);
                log_failure(watcher.watch(connection).await);
            }
        })));
    }
    open.shutdown().await;
}

fn log_failure(ended: Result<(), hyper::Error>) {
    if let Err(error) = ended {
        debug!("a connection failed: {error}");
    }
}

/// Returns an HTTP/2 server with the limits of a replica. `client` starts its calls.
fn http(limits: &Limits, client: ConnectionHandle) -> http2::Builder<ConnectionHandle> {
    let Limits { calls_per_connection, window_bytes, header_bytes, .. } = *limits;
    // A client may cancel all its calls at once, more than once.
    let resets = calls_per_connection as usize;
    let mut http = http2::Builder::new(client);
    http.initial_stream_window_size(window_bytes)
        .initial_connection_window_size(window_bytes)
        .max_frame_size(FRAME_MAX)
        // gRPC has no use for it, and it would come from the real clock.
        .auto_date_header(false)
        // Every open call is one HTTP/2 stream.
        .max_concurrent_streams(calls_per_connection)
        .max_header_list_size(header_bytes)
        .max_pending_accept_reset_streams(Some(resets))
        .max_local_error_reset_streams(Some(resets + FIRST_CALLS));
    http
}

/// The number of calls that most clients may open before they know the limit of the server. The server
/// refuses the excess ones, which must not close the connection.
const FIRST_CALLS: usize = 100;
