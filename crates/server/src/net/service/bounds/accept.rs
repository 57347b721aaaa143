//! Admits connections, and closes those that are unused or stalled.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::Stream;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::sync::Semaphore;
use tokio::time::{Instant, Sleep, sleep};
use tonic::transport::server::Connected;
use tracing::{debug, warn};

use crate::net::service::bounds::{
    Bounds, CloseReason, ConnectionHandle, ConnectionSlot, ConnectionState, Topic,
};
use crate::world::{self, Listener, Socket};

/// Returns the connections that `listener` accepts and `bounds` admits. `name` identifies the
/// listener in the log. If the clients use TLS, they cannot read why a connection is rejected before
/// their handshake, so the server only closes it.
pub(crate) fn incoming(
    listener: impl Into<Box<dyn Listener>>,
    bounds: Arc<Bounds>,
    name: String,
    uses_tls: bool,
) -> impl Stream<Item = ServerConnection> {
    let listener = listener.into();
    let rejections = if uses_tls { Rejections::silent() } else { Rejections::explained() };
    let acceptor = Acceptor { listener, bounds, name, rejections };
    futures::stream::unfold(acceptor, async move |mut acceptor| {
        let connection = acceptor.next().await;
        Some((connection, acceptor))
    })
}

struct Acceptor {
    listener: Box<dyn Listener>,
    bounds: Arc<Bounds>,
    name: String,
    rejections: Rejections,
}

impl Acceptor {
    /// Returns the next admitted connection.
    async fn next(&mut self) -> ServerConnection {
        let mut backoff = BACKOFF_MIN;
        loop {
            match self.listener.accept().await {
                Ok(stream) => {
                    backoff = BACKOFF_MIN;
                    match self.bounds.try_connect() {
                        Some((client, slot)) => return ServerConnection::new(stream, client, slot),
                        None => self.reject(stream),
                    }
                }
                // The client left before its connection was accepted. Other clients may be waiting.
                Err(error) if is_of_one_client(&error) => {}
                Err(error) => {
                    self.bounds.accept_failures.fetch_add(1, Ordering::Relaxed);
                    self.bounds.log(Topic::Connections, |more| {
                        warn!("{} cannot accept connections: {error}{more}", self.name);
                    });
                    sleep(backoff).await;
                    backoff = (backoff * 2).min(BACKOFF_MAX);
                }
            }
        }
    }

    /// Closes a connection above the limit, and tells the client why.
    fn reject(&self, stream: Box<dyn Socket>) {
        self.bounds.connections_rejected.fetch_add(1, Ordering::Relaxed);
        let limit = self.bounds.limits.connections;
        self.bounds.log(Topic::Connections, |more| {
            let from = stream.peer_address().map_or("a client".to_owned(), |it| it.to_string());
            let why = format!("{limit} are open, which is the limit");
            warn!("{} rejected a connection from {from}: {why}{more}", self.name);
        });
        let reason = format!("{} has {limit} connections open; try again later", self.name);
        self.rejections.close(stream, GoawayCode::EnhanceYourCalm, reason);
    }
}

/// Permits for tasks that explain a rejection to the client.
pub(crate) struct Rejections(Arc<Semaphore>);

impl Rejections {
    pub(crate) fn explained() -> Self {
        Self(Arc::new(Semaphore::new(REJECTING_MAX)))
    }

    fn silent() -> Self {
        Self(Arc::new(Semaphore::new(0)))
    }

    /// Closes a connection. If many are rejected at once, the others close without an explanation.
    pub(crate) fn close(&self, stream: Box<dyn Socket>, code: GoawayCode, reason: String) {
        if let Ok(permit) = self.0.clone().try_acquire_owned() {
            world::spawn(async move {
                tokio::time::timeout(REJECTION_TIMEOUT, send_goaway(stream, code, &reason))
                    .await
                    .ok();
                drop(permit);
            });
        }
    }
}

/// Returns whether an error concerns one connection, and not the listener.
fn is_of_one_client(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionRefused
            | io::ErrorKind::Interrupted
    )
}

/// The error code of a GOAWAY frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GoawayCode {
    /// The client asks for too much.
    EnhanceYourCalm = 0xb,
    /// The connection is not secure enough.
    InadequateSecurity = 0xc,
}

/// Closes a connection with HTTP/2 frames: the server's settings, and a GOAWAY with a reason.
///
/// The GOAWAY follows the client's first call. A client passes the reason only to calls that are
/// open. A later call would fail with "connection closed".
pub(super) async fn send_goaway(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    code: GoawayCode,
    reason: &str,
) -> io::Result<()> {
    const SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    const GOAWAY: u8 = 7;
    let len = u32::try_from(8 + reason.len()).expect("a reason is short").to_be_bytes();
    // Some clients wait for the settings before they call.
    stream.write_all(&SETTINGS).await?;
    tokio::time::timeout(FIRST_CALL_TIMEOUT, read_until_call(&mut stream)).await.ok();
    let mut frames = len[1..].to_vec();
    // No flags; stream 0, which is the connection; 0 as the last stream that was served.
    frames.extend_from_slice(&[GOAWAY, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    frames.extend_from_slice(&(code as u32).to_be_bytes());
    frames.extend_from_slice(reason.as_bytes());
    stream.write_all(&frames).await?;
    stream.shutdown().await?;
    // Closing a connection with unread data would reset it, and the client would not see the
    // reason.
    let mut unread = [0; 1024];
    while stream.read(&mut unread).await? > 0 {}
    Ok(())
}

/// Discards the bytes of a new HTTP/2 connection until the client begins a call (RFC 9113, sections
/// 3.4 and 4.1).
async fn read_until_call(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<()> {
    const HEADERS: u8 = 1;
    stream.read_exact(&mut [0; 24]).await?;
    loop {
        let mut header = [0; 9];
        stream.read_exact(&mut header).await?;
        let [high, middle, low, kind, ..] = header;
        if kind == HEADERS {
            return Ok(());
        }
        let len = u32::from_be_bytes([0, high, middle, low]);
        tokio::io::copy(&mut (&mut *stream).take(len.into()), &mut tokio::io::sink()).await?;
    }
}

/// A connection that closes itself when it has been unused or stalled for too long.
#[derive(Debug)]
pub(crate) struct ServerConnection {
    stream: Box<dyn Socket>,
    client: ConnectionHandle,
    /// Number of received bytes, counted only up to [`PREFACE_LEN`].
    preface_bytes: usize,
    tick: Pin<Box<Sleep>>,
    ended: Option<CloseReason>,
    _slot: ConnectionSlot,
}

impl ServerConnection {
    fn new(stream: Box<dyn Socket>, client: ConnectionHandle, slot: ConnectionSlot) -> Self {
        let tick = Box::pin(sleep(client.0.bounds.limits.tick()));
        Self { stream, client, preface_bytes: 0, tick, ended: None, _slot: slot }
    }

    /// Checks the connection from time to time while it waits for the client. Returns why it is
    /// closed.
    fn is_ended(&mut self, context: &mut Context<'_>) -> Option<CloseReason> {
        while self.ended.is_none() && self.tick.as_mut().poll(context).is_ready() {
            let bounds = &self.client.0.bounds;
            self.ended = self.client.close_reason();
            match self.ended {
                None => self.tick.as_mut().reset(Instant::now() + bounds.limits.tick()),
                Some(CloseReason::Idle) => {
                    bounds.connections_idle.fetch_add(1, Ordering::Relaxed);
                    debug!("closed an unused connection");
                }
                Some(CloseReason::Stalled) => {
                    bounds.connections_stalled.fetch_add(1, Ordering::Relaxed);
                    bounds.log(Topic::Closed, |more| {
                        warn!("closed a stalled connection that held bytes others needed{more}");
                    });
                }
            }
        }
        self.ended
    }

    /// Returns the first byte that the client sends, without reading it. `None` if the client leaves
    /// before.
    pub(super) async fn first_byte(&mut self) -> io::Result<Option<u8>> {
        let mut first = [0];
        let mut first = ReadBuf::new(&mut first);
        std::future::poll_fn(|context| self.stream.poll_peek(context, &mut first)).await?;
        Ok(first.filled().first().copied())
    }

    /// Returns the address of the client.
    pub(super) fn peer_address(&self) -> Option<SocketAddr> {
        self.stream.peer_address()
    }

    fn count_preface(&mut self, bytes: &[u8]) {
        if self.preface_bytes < PREFACE_LEN {
            let is_first = self.preface_bytes == 0;
            self.preface_bytes += bytes.len();
            let ConnectionState { bounds, speaks_http2, .. } = &*self.client.0;
            if is_first
                && bytes.first() == Some(&TLS_HANDSHAKE)
                && !speaks_http2.load(Ordering::Relaxed)
            {
                bounds.handshakes_rejected.fetch_add(1, Ordering::Relaxed);
                bounds.log(Topic::Handshakes, |more| {
                    warn!("rejected a client that uses TLS, because this replica does not{more}");
                });
            }
            if self.preface_bytes >= PREFACE_LEN {
                self.client.0.speaks_http2.store(true, Ordering::Relaxed);
            }
        }
    }

    /// Returns the result of a write for which the socket is not ready.
    fn blocked<T>(&mut self, context: &mut Context<'_>) -> Poll<io::Result<T>> {
        match self.is_ended(context) {
            None => Poll::Pending,
            Some(_) => Poll::Ready(Err(io::ErrorKind::TimedOut.into())),
        }
    }
}

impl Connected for ServerConnection {
    type ConnectInfo = ConnectionHandle;

    fn connect_info(&self) -> ConnectionHandle {
        self.client.clone()
    }
}

impl AsyncRead for ServerConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.client.0.turns.is_over() {
            // `in_turns` wakes the task.
            return Poll::Pending;
        }
        let before = buffer.filled().len();
        match Pin::new(&mut self.stream).poll_read(context, buffer) {
            Poll::Ready(read) => {
                let bytes = &buffer.filled()[before..];
                self.client.0.turns.count(bytes.len());
                self.client.0.received.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                self.count_preface(bytes);
                Poll::Ready(read)
            }
            Poll::Pending => match self.is_ended(context) {
                None => Poll::Pending,
                // As if the client had closed the connection.
                Some(CloseReason::Idle) => Poll::Ready(Ok(())),
                Some(CloseReason::Stalled) => Poll::Ready(Err(io::ErrorKind::TimedOut.into())),
            },
        }
    }
}

impl AsyncWrite for ServerConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match Pin::new(&mut self.stream).poll_write(context, bytes) {
            Poll::Pending => self.blocked(context),
            written @ Poll::Ready(_) => written,
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match Pin::new(&mut self.stream).poll_write_vectored(context, pieces) {
            Poll::Pending => self.blocked(context),
            written @ Poll::Ready(_) => written,
        }
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

/// Length of the first bytes of every client: the preface of HTTP/2, and an empty settings frame.
const PREFACE_LEN: usize = 24 + 9;

/// The first byte of every TLS connection.
pub(super) const TLS_HANDSHAKE: u8 = 0x16;

/// Maximum number of rejections that the server explains at the same time.
const REJECTING_MAX: usize = 8;

/// How long a rejected client may take to begin a call. After that, it receives the reason anyway.
const FIRST_CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a rejected client may take to close the connection.
const REJECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// Delay after the first failure to accept a connection.
const BACKOFF_MIN: Duration = Duration::from_millis(10);

/// Maximum delay.
const BACKOFF_MAX: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;
    use crate::net::service::bounds::Limits;

    /// A listener that always fails, as if the process had too many open files.
    struct Full(Arc<AtomicUsize>);

    impl Listener for Full {
        fn poll_accept(&mut self, _: &mut Context) -> Poll<io::Result<Box<dyn Socket>>> {
            self.0.fetch_add(1, Ordering::Relaxed);
            // EMFILE, "Too many open files".
            Poll::Ready(Err(io::Error::from_raw_os_error(24)))
        }
    }

    #[tokio::test]
    async fn the_reason_for_a_rejection_waits_for_the_first_call() {
        let (mut client, server) = tokio::io::duplex(1024);
        let mut rejecting = Box::pin(send_goaway(server, GoawayCode::InadequateSecurity, "why"));
        let mut received = [0; 100];
        // The preface, and settings whose content looks like the header of a call.
        client.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
        client.write_all(&[0, 0, 12, 4, 0, 0, 0, 0, 0]).await.unwrap();
        client.write_all(&[0, 3, 0, 1, 0, 0, 0, 4, 0, 1, 0, 0]).await.unwrap();
        assert!(futures::poll!(&mut rejecting).is_pending());
        assert_eq!(client.read(&mut received).await.unwrap(), 9, "only the settings");
        client.write_all(&[0, 0, 0, 1, 4, 0, 0, 0, 1]).await.unwrap();
        assert!(futures::poll!(&mut rejecting).is_pending());
        let len = client.read(&mut received).await.unwrap();
        assert_eq!((received[3], &received[17..len]), (7, &b"why"[..]));
    }

    #[tokio::test(start_paused = true)]
    async fn failures_to_accept_increase_the_delay() {
        let bounds = Bounds::new(Limits::default());
        let rejections = Rejections::explained();
        let attempts = Arc::new(AtomicUsize::new(0));
        let listener = Box::new(Full(attempts.clone()));
        let name = "R0".to_owned();
        let mut acceptor = Acceptor { listener, bounds: bounds.clone(), name, rejections };
        let waited = Duration::from_millis(500);
        assert!(tokio::time::timeout(waited, acceptor.next()).await.is_err());
        // At once, and after pauses of 10, 20, 40, 80 and 160 ms.
        assert_eq!((attempts.load(Ordering::Relaxed), bounds.usage().accept_failures), (6, 6));
    }
}
