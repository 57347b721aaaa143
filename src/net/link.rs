//! Links between replicas. A link sends the messages of one replica to one peer: it consists of a
//! bounded queue, and a task that writes the queue to a stream, which the replica opens at the
//! peer.
//!
//! A link never blocks the event loop and does not guarantee delivery. It loses messages that do
//! not fit the queue, that wait while the peer is unreachable, or that are in transit when the
//! stream breaks. The protocol repeats its requests.
//!
//! A stream begins with a handshake ([`handshake`](crate::net::handshake)). The link sends no
//! message before the peer has identified itself.

mod queue;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::task::AtomicWaker;
use http_body::Frame;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::body::Body;
use tonic::codegen::{Bytes, http};
use tonic::{Code, Request, Status, Streaming};
use tower::ServiceExt;
use tracing::{debug, info, warn};

use crate::epaxos::id::{MessageId, ReplicaId};
use crate::epaxos::message::Envelope;
use crate::net::bytes::{StreamEncoder, USUAL_MESSAGE};
use crate::net::convert::MessageCodec;
use crate::net::convert::stream_dictionary::DictionaryEncoder;
use crate::net::encode_cache::EncodeCache;
use crate::net::handshake::Handshake;
use crate::net::link::queue::{CHUNK, LinkQueue, QueueEnd, QueuedMessages};
use crate::net::liveness::{Dialer, Distance};
use crate::net::task_group::TaskGroup;
use crate::net::wire;
use crate::net::wire::replica_client::ReplicaClient;
use crate::security::credentials::Credentials;

/// The sending end of a link.
#[derive(Debug)]
pub struct PeerLink {
    queue: QueueEnd,
    /// The messages that have not entered the queue, and their size.
    buffered: QueuedMessages,
    buffered_bytes: u64,
    losses: LossReporter,
    is_open: Arc<AtomicBool>,
}

/// A callback that receives the id of each lost message.
#[derive(Clone)]
pub struct LossReporter(Arc<dyn Fn(MessageId) + Send + Sync>);

impl LossReporter {
    /// Returns a reporter that calls `report` for each lost message.
    pub fn new(report: impl Fn(MessageId) + Send + Sync + 'static) -> Self {
        Self(Arc::new(report))
    }

    fn report_all(&self, messages: &QueuedMessages) {
        for envelope in messages {
            (self.0)(envelope.id);
        }
    }
}

impl fmt::Debug for LossReporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LossReporter")
    }
}

impl PeerLink {
    /// Returns a link to the replica `to` at `address`, as `host:port`, and the task that writes
    /// its queue. The link works only while that task runs. `None` if the address is invalid.
    pub fn new(
        codec: MessageCodec,
        to: ReplicaId,
        (address, distance): (&str, Distance),
        handshake: Arc<dyn Handshake>,
        losses: LossReporter,
    ) -> Option<(PeerLink, LinkWriter)> {
        let dialer = Dialer::new(address, distance)?;
        let queued = QueueEnd(Arc::default());
        let queue = QueueEnd(queued.0.clone());
        let is_open = Arc::new(AtomicBool::new(false));
        let link = PeerLink {
            queue,
            buffered: QueuedMessages::new(),
            buffered_bytes: 0,
            losses: losses.clone(),
            is_open: is_open.clone(),
        };
        let (always_full, cache) = (false, EncodeCache::default());
        let writer = LinkWriter {
            codec,
            to,
            dialer,
            handshake,
            queued,
            losses,
            is_open,
            always_full,
            cache,
        };
        Some((link, writer))
    }

    /// Queues a message, or loses it if the queue is full. The queue holds 64 Ki messages and 32
    /// MiB; if it is empty, it accepts a message of any size.
    pub fn send(&self, envelope: Envelope) {
        let bytes = envelope.message.bytes();
        let mut messages = vec![envelope];
        self.queue.0.push(&mut messages, bytes);
        self.losses.report_all(&messages);
    }

    /// Keeps a message until the next [flush](PeerLink::flush), or until enough for a write have
    /// gathered.
    #[inline]
    pub fn buffer(&mut self, envelope: Envelope) {
        if self.buffered.is_empty() {
            self.buffered.reserve_exact(CHUNK);
        }
        self.buffered_bytes += envelope.message.bytes();
        self.buffered.push(envelope);
        if queue::is_full(&self.buffered, self.buffered_bytes) {
            self.flush();
        }
    }

    /// [Sends](PeerLink::send) the buffered messages.
    pub fn flush(&mut self) {
        if !self.buffered.is_empty() {
            self.queue.0.push(&mut self.buffered, std::mem::take(&mut self.buffered_bytes));
            self.losses.report_all(&self.buffered);
            self.buffered.clear();
        }
    }

    /// Returns whether a stream to the peer is open.
    pub fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Relaxed)
    }

    /// Reports a message as lost.
    pub fn lose(&self, envelope: &Envelope) {
        (self.losses.0)(envelope.id);
    }
}

/// The task that writes to one peer.
#[derive(Debug)]
pub struct LinkWriter {
    codec: MessageCodec,
    to: ReplicaId,
    dialer: Dialer,
    handshake: Arc<dyn Handshake>,
    /// Shared with the open stream, which belongs to the transport.
    queued: QueueEnd,
    losses: LossReporter,
    is_open: Arc<AtomicBool>,
    /// Whether messages always contain their commands, and never refer to earlier ones.
    always_full: bool,
    cache: EncodeCache,
}

/// The body of a call of `Dispatch`. The transport takes messages from the queue when it has room.
/// tonic's own body would move each message three times before it is encoded.
struct Outgoing {
    queue: Arc<LinkQueue>,
    /// A reusable buffer for the messages that leave the queue.
    taken: QueuedMessages,
    encoder: StreamEncoder,
    state: Arc<StreamState>,
}

/// Whether messages may pass on a stream.
#[derive(Debug)]
struct StreamState {
    value: AtomicU8,
    /// Wakes the transport when the state changes.
    waker: AtomicWaker,
}

/// The peer has not identified itself yet.
const HANDSHAKE: u8 = 0;

/// Messages may pass.
const OPEN: u8 = 1;

/// The stream has ended, though the transport may not have noticed yet.
const ENDED: u8 = 2;

impl StreamState {
    fn new(value: u8) -> Arc<Self> {
        Arc::new(Self { value: AtomicU8::new(value), waker: AtomicWaker::new() })
    }

    fn set(&self, value: u8) {
        self.value.store(value, Ordering::Release);
        self.waker.wake();
    }

    fn get(&self) -> u8 {
        self.value.load(Ordering::Acquire)
    }
}

impl http_body::Body for Outgoing {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.state.get() == HANDSHAKE {
            self.state.waker.register(context.waker());
        }
        match self.state.get() {
            HANDSHAKE => return Poll::Pending,
            ENDED => return Poll::Ready(None),
            _ => {}
        }
        let Self { queue, taken, encoder, .. } = &mut *self;
        ready!(queue.poll_take(context, taken));
        let mut bytes = Vec::new();
        while !taken.is_empty() {
            bytes.reserve(taken.len() * USUAL_MESSAGE);
            for envelope in &*taken {
                encoder.append_with_prefix(envelope, &mut bytes);
            }
            taken.clear();
            if bytes.len() >= FRAME_BYTES || queue.poll_take(context, taken).is_pending() {
                break;
            }
        }
        Poll::Ready((!bytes.is_empty()).then(|| Ok(Frame::data(bytes.into()))))
    }
}

impl LinkWriter {
    /// Makes every message contain its commands, for peers that may not support references to
    /// earlier commands.
    #[must_use]
    pub fn without_dictionary(self) -> Self {
        Self { always_full: true, ..self }
    }

    /// Makes the link use TLS, if there are credentials.
    #[must_use]
    pub fn with_tls(self, credentials: Option<&Credentials>) -> Self {
        Self { dialer: self.dialer.with_tls(credentials, Some(self.to)), ..self }
    }

    /// Shares a cache and a task with the links to the other peers.
    #[must_use]
    pub fn sharing(self, cache: EncodeCache, group: TaskGroup) -> Self {
        Self { cache, dialer: self.dialer.in_group(group), ..self }
    }

    /// Writes messages until `cancel`, and reconnects when necessary.
    pub async fn run(mut self, cancel: CancellationToken) {
        cancel.run_until_cancelled(self.keep_writing()).await;
    }

    async fn keep_writing(&mut self) {
        let (from, to) = (self.codec.me, self.to);
        let mut backoff = BACKOFF_MIN;
        // Whether the log already says that the peer is unreachable.
        let mut is_lost = false;
        // The reasons that the log has given since the link was up. The first one may be outdated: a
        // peer that was down may now reject this replica.
        let mut reasons = Vec::new();
        while !self.queued.0.is_finished() {
            let dialled = Instant::now();
            let waits = self.handshake.waits_for_answer();
            let state = StreamState::new(if waits { HANDSHAKE } else { OPEN });
            match self.open(&state).await {
                Ok(mut responses) => {
                    if std::mem::take(&mut is_lost) {
                        info!("the link from {from} to {to} is up again");
                    } else {
                        debug!("the link from {from} to {to} is up");
                    }
                    self.is_open.store(true, Ordering::Relaxed);
                    reasons.clear();
                    let up = Instant::now();
                    let why = match responses.message().await {
                        Ok(_) => "the stream has ended".to_owned(),
                        Err(status) => {
                            self.handshake.ended(to, &status);
                            status.message().to_owned()
                        }
                    };
                    self.is_open.store(false, Ordering::Relaxed);
                    warn!("the link from {from} to {to} is down: {why}");
                    is_lost = true;
                    if up.elapsed() > BACKOFF_MAX {
                        backoff = BACKOFF_MIN;
                    }
                }
                Err(OpenError::Rejected(_)) if is_lost => {}
                Err(OpenError::Other(error))
                    if reasons.contains(&error) || reasons.len() >= REASONS_MAX => {}
                Err(OpenError::Rejected(error) | OpenError::Other(error)) => {
                    warn!("{from} cannot reach {to}: {error}");
                    reasons.push(error);
                    is_lost = true;
                }
            }
            state.set(ENDED);
            // Old messages would only delay new ones when the peer is back.
            self.losses.report_all(&self.queued.0.take_all());
            // The time spent dialling counts, so that the link finds a recovered peer soon.
            let next = (dialled + backoff).max(Instant::now() + BACKOFF_MIN);
            tokio::time::sleep_until(next).await;
            backoff = (backoff * 2).min(BACKOFF_MAX);
        }
    }

    /// Opens a stream at the peer. The returned stream stays empty until it ends.
    async fn open(
        &self,
        state: &Arc<StreamState>,
    ) -> Result<Streaming<wire::DispatchResponse>, OpenError> {
        let channel =
            self.dialer.connect().await.map_err(|error| OpenError::Other(root_cause(&error)))?;
        let dictionary = DictionaryEncoder::new(self.cache.clone(), self.always_full);
        let mut body = Body::new(Outgoing {
            queue: self.queued.0.clone(),
            taken: QueuedMessages::new(),
            encoder: StreamEncoder::with_dictionary(self.codec, dictionary),
            state: state.clone(),
        });
        let with_body = |call: http::Request<Body>| call.map(|_| std::mem::take(&mut body));
        let mut client = ReplicaClient::new(channel.map_request(with_body));
        let mut request = Request::new(futures::stream::empty());
        *request.metadata_mut() = self.handshake.introduce(self.to).await;
        let answer = client.dispatch(request).await.map_err(|status| {
            self.handshake.ended(self.to, &status);
            match status.code() {
                Code::FailedPrecondition => OpenError::Rejected(reason(&status)),
                _ => OpenError::Other(reason(&status)),
            }
        })?;
        let checked = self.handshake.check_answer(self.to, answer.metadata());
        checked.map_err(|error| OpenError::Rejected(error.to_string()))?;
        state.set(OPEN);
        Ok(answer.into_inner())
    }
}

/// Why a link cannot open its stream.
enum OpenError {
    /// One replica rejects the other. The handshake reports that itself.
    Rejected(String),
    Other(String),
}

/// Returns the innermost cause of an error. It describes the problem best.
pub(super) fn root_cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

/// Returns why a call failed. If the server has closed the connection with a reason, that is the
/// reason. `h2` provides it only as a part of a text.
pub(super) fn reason(status: &Status) -> String {
    let Some(cause) = std::error::Error::source(status).map(root_cause) else {
        return status.message().to_owned();
    };
    let given = cause.split_once("(b\"").and_then(|(_, rest)| rest.strip_suffix("\")"));
    given.map_or_else(|| cause.clone(), str::to_owned)
}

/// The size at which a link passes its encoded messages to the transport, even if more are queued.
const FRAME_BYTES: usize = 32 << 10;

/// Maximum number of different reasons that the log gives for one interruption of a link.
const REASONS_MAX: usize = 8;

/// Delay before the first attempt to reconnect.
const BACKOFF_MIN: Duration = Duration::from_millis(10);

/// Maximum time between the starts of two attempts, unless an attempt itself takes longer.
const BACKOFF_MAX: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;
    use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
    use std::sync::Mutex;

    use tokio::sync::{mpsc, watch};

    use super::queue::{QUEUE, QUEUE_BYTES};
    use super::*;
    use crate::epaxos::attributes::Attributes;
    use crate::epaxos::command::{Command, Operation, Payload, RequestId};
    use crate::epaxos::id::{Ballot, InstanceId};
    use crate::epaxos::instance::Path;
    use crate::epaxos::message::{AcceptReply, Commit, Message};
    use crate::net::bounds::{Bounds, Limits};
    use crate::net::handshake::admission::{PeerAdmission, RejectionReporter};
    use crate::net::handshake::{Hello, Incarnation};
    use crate::net::health::Health;
    use crate::net::server::{Incoming, Service, serve};

    const FROM: MessageCodec = MessageCodec { me: ReplicaId(1), replicas: 3 };
    const TO: MessageCodec = MessageCodec { me: ReplicaId(0), replicas: 3 };

    fn envelope(number: u64) -> Envelope {
        let instance = InstanceId::new(TO.me, number);
        let reply = AcceptReply { instance, ballot: Ballot::initial(TO.me) };
        let id = MessageId { sender: FROM.me, number, copy: 0 };
        Envelope { id, to: TO.me, message: Message::AcceptReply(reply) }
    }

    fn handshake(me: MessageCodec) -> Arc<dyn Handshake> {
        let endpoints = ["a:1", "b:2", "c:3"].map(str::to_owned).into();
        let me = Hello { replica: me.me, endpoints, incarnation: Incarnation(1) };
        Arc::new(PeerAdmission::new(me, RejectionReporter::default()))
    }

    fn connect(address: &str, losses: LossReporter) -> (PeerLink, LinkWriter) {
        PeerLink::new(FROM, TO.me, (address, Distance::Network), handshake(FROM), losses).unwrap()
    }

    /// Starts the services of a replica. Returns its address, its queue and the services.
    async fn replica(
        cancel: &CancellationToken,
    ) -> (SocketAddr, mpsc::Receiver<Incoming<()>>, Service<()>) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (queue, incoming) = mpsc::channel(1000);
        let cancel = cancel.clone();
        let (rejected, handshake) = (Arc::default(), handshake(TO));
        let bounds = Bounds::new(Limits::default());
        let (_, health) = watch::channel(Health::Ready);
        let monitors = None;
        let service =
            Service { codec: TO, queue, handshake, rejected, bounds, monitors, health, cancel };
        tokio::spawn(serve(listener, service.clone(), None));
        (address, incoming, service)
    }

    /// Starts a proxy for `behind`. Returns its address and its open streams, which the test can
    /// cut.
    fn proxy(behind: SocketAddr) -> (SocketAddr, Arc<Mutex<Vec<TcpStream>>>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let streams = Arc::new(Mutex::new(Vec::new()));
        let open = streams.clone();
        std::thread::spawn(move || {
            for near in listener.incoming() {
                let (near, far) = (near.unwrap(), TcpStream::connect(behind).unwrap());
                for (mut from, mut to) in [
                    (near.try_clone().unwrap(), far.try_clone().unwrap()),
                    (far.try_clone().unwrap(), near.try_clone().unwrap()),
                ] {
                    std::thread::spawn(move || std::io::copy(&mut from, &mut to).ok());
                }
                open.lock().unwrap().extend([near, far]);
            }
        });
        (address, streams)
    }

    /// The numbers of the messages that a replica receives.
    struct Arrivals {
        incoming: mpsc::Receiver<Incoming<()>>,
        read: VecDeque<u64>,
    }

    impl Arrivals {
        async fn number(&mut self) -> Option<u64> {
            while self.read.is_empty() {
                let next = tokio::time::timeout(Duration::from_secs(10), self.incoming.recv());
                if let Incoming::Peer(envelopes, _) = next.await.expect("a message arrives")? {
                    self.read.extend(envelopes.iter().map(|envelope| envelope.id.number));
                }
            }
            self.read.pop_front()
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_link_reconnects_after_a_cut() {
        let cancel = CancellationToken::new();
        let (behind, incoming, service) = replica(&cancel).await;
        let mut arrivals = Arrivals { incoming, read: VecDeque::new() };
        let (address, streams) = proxy(behind);
        let losses = LossReporter::new(|_| {});
        let (link, writer) = connect(&address.to_string(), losses);
        let writer = tokio::spawn(writer.run(cancel.clone()));
        let mut next = 0;
        for _cut in 0..3 {
            link.send(envelope(next));
            // The link may lose messages sent just before the cut, and until it notices the cut.
            let first = loop {
                let wait = tokio::time::timeout(Duration::from_millis(5), arrivals.number());
                if let Ok(number) = wait.await {
                    break number.unwrap();
                }
                next += 1;
                link.send(envelope(next));
            };
            let mut last = first;
            while last < next {
                let number = arrivals.number().await.unwrap();
                assert_eq!(number, last + 1, "an intact stream keeps all messages in order");
                last = number;
            }
            next += 1;
            for stream in streams.lock().unwrap().drain(..) {
                stream.shutdown(Shutdown::Both).ok();
            }
        }
        assert_eq!(service.rejected.load(std::sync::atomic::Ordering::Relaxed), 0);
        cancel.cancel();
        writer.await.unwrap();
    }

    #[test]
    fn buffered_messages_keep_their_order_and_the_limit_of_the_queue() {
        let (report, mut lost) = mpsc::unbounded_channel();
        let losses = LossReporter::new(move |id| report.send(id.number).unwrap());
        let (mut link, writer) = connect("127.0.0.1:1", losses);
        let (limit, end) = (QUEUE as u64, QUEUE as u64 + 200);
        for number in 0..=end {
            link.buffer(envelope(number));
            assert_eq!(link.queue.0.bytes() == 0, number + 1 < CHUNK as u64);
            if number % 100 == 99 || number == end {
                link.flush();
            }
        }
        assert!(writer.queued.0.take_all().iter().map(|it| it.id.number).eq(0..limit));
        assert!(std::iter::from_fn(|| lost.try_recv().ok()).eq(limit..=end));
    }

    #[tokio::test]
    async fn the_size_of_a_queue_is_limited_in_bytes() {
        let (report, mut lost) = mpsc::unbounded_channel();
        let losses = LossReporter::new(move |id| report.send(id.number).unwrap_or_default());
        let (link, writer) =
            PeerLink::new(FROM, TO.me, ("127.0.0.1:1", Distance::Network), handshake(FROM), losses)
                .unwrap();
        let large = |number| {
            let operation = Operation::Put("x".into(), vec![b'v'; 1 << 20].into());
            let payload = Payload::one(Command { request: RequestId::named("a", 1), operation });
            let instance = InstanceId::new(FROM.me, number);
            let (attributes, path) = (Attributes::FIRST, Path::Fast);
            let commit = Commit { instance, payload, attributes, path };
            Envelope { message: Message::Commit(commit), ..envelope(number) }
        };
        (0..100).for_each(|number| link.send(large(number)));
        assert!(link.queue.0.bytes() <= QUEUE_BYTES);
        // 31 messages fit, because each of them takes a little more than its value.
        assert_eq!(lost.try_recv(), Ok(31));
        assert_eq!(std::iter::from_fn(|| lost.try_recv().ok()).count(), 68);
        // A small message still fits, and messages that leave the queue make room.
        link.send(envelope(100));
        assert!(lost.try_recv().is_err());
        let context = Context::from_waker(std::task::Waker::noop());
        while writer.queued.0.poll_take(&context, &mut QueuedMessages::new()).is_ready() {}
        assert_eq!(link.queue.0.bytes(), 0);
        link.send(large(101));
        assert!(lost.try_recv().is_err());
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_link_reports_each_message_that_it_loses() {
        let cancel = CancellationToken::new();
        // The bound socket reserves the port: no other process listens there, and dialling fails.
        let unused = tokio::net::TcpSocket::new_v4().unwrap();
        unused.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = unused.local_addr().unwrap().to_string();
        let (report, mut lost) = mpsc::unbounded_channel();
        let losses = LossReporter::new(move |id| report.send(id.number).unwrap_or_default());
        let (link, writer) = connect(&address, losses);
        let many = QUEUE as u64 + 10;
        (0..many).for_each(|number| link.send(envelope(number)));
        for number in many - 10..many {
            assert_eq!(lost.recv().await, Some(number), "the queue was full");
        }
        tokio::spawn(writer.run(cancel.clone()));
        for number in 0..many - 10 {
            assert_eq!(lost.recv().await, Some(number), "the peer is unreachable");
        }
        cancel.cancel();
    }
}
