//! Links between replicas. A link sends the messages of one replica to one peer: it consists of a
//! bounded queue, and a task that writes the queue to a stream, which the replica opens at the
//! peer.
//!
//! A link never blocks the event loop and does not guarantee delivery. It loses messages that do
//! not fit the queue, that wait while the peer is unreachable, or that are in transit when the
//! stream breaks. The protocol repeats its requests. A link also drops the copy of a large message that
//! is still in transit.
//!
//! A stream begins with a handshake ([`handshake`](crate::net::peers::handshake)). The link sends no
//! message before the peer has identified itself.

mod in_transit;
mod probes;
mod queue;
#[cfg(test)]
mod tests;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::Stream;
use futures::future::OptionFuture;
use futures::task::AtomicWaker;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};
use tracing::{debug, info, warn};

use crate::net::formats::bytes::StreamEncoder;
use crate::net::formats::convert::MessageCodec;
use crate::net::formats::convert::stream_dictionary::DictionaryEncoder;
use crate::net::peers::bulk;
use crate::net::peers::handshake::{AnswerError, Handshake};
use crate::net::peers::link::in_transit::{InTransit, Receipt};
use crate::net::peers::link::probes::StallDetector;
use crate::net::peers::link::queue::{CHUNK, LinkQueue, QueueEnd, QueuedMessages};
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::peers::reachability::Contact;
use crate::net::wire;
use crate::net::wire::replica_client::ReplicaClient;
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;

pub(crate) use self::in_transit::TRACKED_BYTES;

/// The sending end of a link.
#[derive(Debug)]
pub(crate) struct PeerLink {
    queue: QueueEnd,
    /// The messages that have not entered the queue, and their size.
    buffered: QueuedMessages,
    buffered_bytes: u64,
    losses: LossReporter,
    is_open: Arc<AtomicBool>,
    /// How many streams have ended, with the loss of all queued messages.
    ended: Arc<AtomicU64>,
    in_transit: InTransit,
    contact: Option<Contact>,
}

/// A callback that receives the id of each lost message.
#[derive(Clone)]
pub(crate) struct LossReporter(Arc<dyn Fn(MessageId) + Send + Sync>);

impl LossReporter {
    /// Returns a reporter that calls `report` for each lost message.
    pub(crate) fn new(report: impl Fn(MessageId) + Send + Sync + 'static) -> Self {
        Self(Arc::new(report))
    }

    /// Reports one lost message.
    pub(crate) fn report(&self, id: MessageId) {
        (self.0)(id);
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
    pub(crate) fn new(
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
            ended: Arc::default(),
            in_transit: InTransit::default(),
            contact: None,
        };
        let writer = LinkWriter {
            codec,
            to,
            dialer,
            handshake,
            queued,
            losses,
            is_open,
            ended: link.ended.clone(),
            contact: None,
        };
        Some((link, writer))
    }

    /// Makes the `writer` of this link report whether its peer is reachable.
    pub(crate) fn probe(&mut self, writer: &mut LinkWriter, contact: Contact) {
        writer.contact = Some(contact.clone());
        self.contact = Some(contact);
    }

    /// Returns the contact with the peer, if the link [probes](PeerLink::probe) it.
    pub(crate) fn contact(&self) -> Option<&Contact> {
        self.contact.as_ref()
    }

    /// Queues a message, or loses it if the queue is full. The queue holds 64 Ki messages and 32
    /// MiB; if it is empty, it accepts a message of any size.
    pub(crate) fn send(&mut self, envelope: Envelope) {
        self.buffer(envelope);
        self.flush();
    }

    /// Keeps a message until the next [flush](PeerLink::flush), or until enough for a write have
    /// gathered.
    #[inline]
    pub(crate) fn buffer(&mut self, envelope: Envelope) {
        let bytes = envelope.message.bytes();
        if bytes >= TRACKED_BYTES
            && !self.in_transit.insert(&envelope, self.ended.load(Ordering::Relaxed))
        {
            return self.lose(&envelope);
        }
        if self.buffered.is_empty() {
            self.buffered.reserve_exact(CHUNK);
        }
        self.buffered_bytes += bytes;
        self.buffered.push(envelope);
        if queue::is_full(&self.buffered, self.buffered_bytes) {
            self.flush();
        }
    }

    /// [Sends](PeerLink::send) the buffered messages.
    pub(crate) fn flush(&mut self) {
        if !self.buffered.is_empty() {
            self.queue.0.push(&mut self.buffered, std::mem::take(&mut self.buffered_bytes));
            self.losses.report_all(&self.buffered);
            self.buffered.drain(..).for_each(|lost| self.in_transit.remove(&lost));
        }
    }

    /// Records that the peer has the messages with numbers below `received`. With `None`, the link drops no
    /// copies. Call this once in each probe interval.
    pub(crate) fn acknowledge(&mut self, received: Option<u64>) {
        let stream = self.ended.load(Ordering::Relaxed);
        self.in_transit.acknowledge(received.map(|received| Receipt { stream, received }));
    }

    /// Returns whether large messages are in transit.
    pub(crate) fn is_sending(&self) -> bool {
        !self.in_transit.is_empty()
    }

    /// Returns whether one of them is late.
    pub(crate) fn is_congested(&self) -> bool {
        self.in_transit.is_late()
    }

    /// Ends the stream after the present messages, and loses later ones. The link stays
    /// [open](PeerLink::is_open) until the peer has read them.
    pub(crate) fn finish(&mut self) {
        self.flush();
        self.queue.0.close();
    }

    /// Returns whether a stream to the peer is open.
    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Relaxed)
    }

    /// Reports a message as lost.
    pub(crate) fn lose(&self, envelope: &Envelope) {
        (self.losses.0)(envelope.id);
    }
}

/// The task that writes to one peer.
#[derive(Debug)]
pub(crate) struct LinkWriter {
    codec: MessageCodec,
    to: ReplicaId,
    dialer: Dialer,
    handshake: Arc<dyn Handshake>,
    /// Shared with the open stream, which belongs to the transport.
    queued: QueueEnd,
    losses: LossReporter,
    is_open: Arc<AtomicBool>,
    ended: Arc<AtomicU64>,
    /// `None` if the link does not probe its peer.
    contact: Option<Contact>,
}

/// The messages of a call of `Dispatch`. The transport takes them from the queue when it has room.
struct Outgoing {
    queue: Arc<LinkQueue>,
    /// The next messages from the queue, the last one first.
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

/// Messages may pass, and the peer has agreed to a [bulk] stream.
const BULK: u8 = 3;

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

impl Stream for Outgoing {
    type Item = wire::Envelope;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.state.get() == HANDSHAKE {
            self.state.waker.register(context.waker());
        }
        match self.state.get() {
            HANDSHAKE => return Poll::Pending,
            ENDED => return Poll::Ready(None),
            BULK => self.encoder.make_bulk(),
            _ => {}
        }
        let Self { queue, taken, encoder, .. } = &mut *self;
        if taken.is_empty() {
            ready!(queue.poll_take(context, taken));
            taken.reverse();
        }
        Poll::Ready(taken.pop().map(|envelope| encoder.write(envelope)))
    }
}

impl LinkWriter {
    /// Makes the link use TLS, if there are credentials.
    #[must_use]
    pub(crate) fn with_tls(self, credentials: Option<&Credentials>) -> Self {
        Self { dialer: self.dialer.with_tls(credentials, Some(self.to)), ..self }
    }

    /// Writes messages until `cancel`, and reconnects when necessary.
    pub(crate) async fn run(mut self, cancel: CancellationToken) {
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
            let opened = match &self.contact {
                Some(contact) => contact.dial(self.open(&state)).await,
                None => self.open(&state).await,
            };
            match opened {
                Ok(stream) => {
                    if std::mem::take(&mut is_lost) {
                        info!("the link from {from} to {to} is up again");
                    } else {
                        debug!("the link from {from} to {to} is up");
                    }
                    self.is_open.store(true, Ordering::Relaxed);
                    reasons.clear();
                    let up = Instant::now();
                    let end = self.follow(stream, up - dialled).await;
                    let why = match end {
                        Ok(()) => "the stream has ended".to_owned(),
                        Err(status) => {
                            self.handshake.ended(to, &status);
                            status.message().to_owned()
                        }
                    };
                    self.is_open.store(false, Ordering::Relaxed);
                    if self.queued.0.is_finished() {
                        return;
                    }
                    // Only later messages show that the peer still runs.
                    self.contact.iter().for_each(|contact| _ = contact.take_heard());
                    warn!("the link from {from} to {to} is down: {why}");
                    is_lost = true;
                    if up.elapsed() > BACKOFF_MAX {
                        backoff = BACKOFF_MIN;
                    }
                }
                Err(OpenError::Early) => {}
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
            self.ended.fetch_add(1, Ordering::Relaxed);
            // The time spent dialling counts, so that the link finds a recovered peer soon.
            tokio::time::sleep(BACKOFF_MIN).await;
            tokio::select! {
                biased;
                () = tokio::time::sleep_until(dialled + backoff) => {}
                Some(()) = OptionFuture::from(self.contact.as_ref().map(Contact::connected)) => {}
            }
            backoff = (backoff * 2).min(BACKOFF_MAX);
        }
    }

    /// Probes the peer until a stream, which took `opening` to open, ends or stalls.
    async fn follow(&self, stream: OpenStream, opening: Duration) -> Result<(), Status> {
        let OpenStream { mut heartbeats, channel, abort, reports_progress } = stream;
        let Some(contact) = &self.contact else { return heartbeats.message().await.map(drop) };
        let detector = StallDetector::default();
        let read_heartbeats = async {
            while heartbeats.message().await?.is_some() {
                contact.record_message();
                detector.record_progress();
            }
            Ok(())
        };
        let probing = probes::keep_probing(contact, &channel, &self.dialer, opening, &detector);
        tokio::select! {
            biased;
            end = read_heartbeats => end,
            () = probing => unreachable!("it never ends"),
            () = detector.stalled(), if reports_progress => {
                abort.cancel();
                Err(Status::unavailable("the stream has stalled, although a second connection works"))
            }
        }
    }

    /// Opens a stream at the peer.
    async fn open(&self, state: &Arc<StreamState>) -> Result<OpenStream, OpenError> {
        let abort = CancellationToken::new();
        let channel = self
            .dialer
            .connect(&abort)
            .await
            .map_err(|error| OpenError::Other(root_cause(&error)))?;
        let dictionary = DictionaryEncoder::default();
        let mut request = Request::new(Outgoing {
            queue: self.queued.0.clone(),
            taken: QueuedMessages::new(),
            encoder: StreamEncoder::with_dictionary(self.codec, dictionary),
            state: state.clone(),
        });
        *request.metadata_mut() = self.handshake.introduce(self.to).await;
        // Without a handshake, messages are already on their way, and a probe may wait behind them.
        let is_probed = self.contact.is_some() && state.get() == HANDSHAKE;
        if is_probed {
            bulk::FLAG.set(request.metadata_mut());
        }
        let mut client = ReplicaClient::new(channel.clone());
        let answer = tokio::select! {
            biased;
            answer = client.dispatch(request) => answer,
            () = Box::pin(probes::stalled_handshake(&channel, &self.dialer)), if is_probed => {
                abort.cancel();
                let why = "the handshake has stalled, although a second connection works";
                return Err(OpenError::Other(why.to_owned()));
            }
        };
        let answer = answer.map_err(|status| {
            self.handshake.ended(self.to, &status);
            match status.code() {
                Code::FailedPrecondition => OpenError::Rejected(reason(&status)),
                _ => OpenError::Other(reason(&status)),
            }
        })?;
        let checked = self.handshake.check_answer(self.to, answer.metadata());
        checked.map_err(|error| match error {
            AnswerError::Founding => OpenError::Early,
            error => OpenError::Rejected(error.to_string()),
        })?;
        state.set(if bulk::FLAG.is_set(answer.metadata()) { BULK } else { OPEN });
        let reports_progress = bulk::PROGRESS_FLAG.is_set(answer.metadata());
        Ok(OpenStream { heartbeats: answer.into_inner(), channel, abort, reports_progress })
    }
}

/// A stream whose handshake has succeeded.
struct OpenStream {
    heartbeats: Streaming<wire::DispatchResponse>,
    channel: Channel,
    /// Closes the connection at once.
    abort: CancellationToken,
    /// Whether the peer has set [`bulk::PROGRESS_FLAG`]. Otherwise a slow stream would look like a stalled one.
    reports_progress: bool,
}

/// Why a link cannot open its stream.
enum OpenError {
    /// One replica rejects the other. The handshake reports that itself.
    Rejected(String),
    /// The cluster is not founded yet. The handshake reports who is missing.
    Early,
    Other(String),
}

/// Returns the innermost cause of an error. It describes the problem best.
pub(crate) fn root_cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

/// Returns why a call failed. If the server has closed the connection with a reason, that is the
/// reason. `h2` provides it only as a part of a text.
pub(crate) fn reason(status: &Status) -> String {
    let Some(cause) = std::error::Error::source(status).map(root_cause) else {
        return status.message().to_owned();
    };
    let given = cause.split_once("(b\"").and_then(|(_, rest)| rest.strip_suffix("\")"));
    given.map_or_else(|| cause.clone(), str::to_owned)
}

/// Maximum number of different reasons that the log gives for one interruption of a link.
const REASONS_MAX: usize = 8;

/// Delay before the first attempt to reconnect.
const BACKOFF_MIN: Duration = Duration::from_millis(10);

/// Maximum time between the starts of two attempts, unless an attempt itself takes longer.
const BACKOFF_MAX: Duration = Duration::from_secs(1);
