//! Admits calls, and charges the bytes that they send and receive.
//!
//! A message is charged as soon as its length is known, before the rest of it is read, so the
//! server never has to abandon a message half-way. The transport receives an answer in pieces as
//! the client reads it, and so holds no more than one piece.
//!
//! A call learns that length from a frame, which it holds while it waits for room. The weight of a
//! stream includes one frame. Unary calls are too many for that: they charge the frames that they
//! hold, and leave further ones in the window of the transport, which makes the client wait.

use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use futures::future::{BoxFuture, Either, Join, Map, Ready, join, ready as at_once};
use http_body::{Body as HttpBody, Frame, SizeHint};
use prost::bytes::Bytes;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{HeaderValue, Request, Response, Uri};
use tower::{Layer, Service};
use tracing::{info, warn};

use crate::net::access::{self, AUXILIARY, AccessError, MONITOR};
use crate::net::bounds::budget::{Account, Charge};
use crate::net::bounds::{Bounds, ConnectionHandle, ConnectionState, Topic};
use crate::net::conformance::{self, shorten_status};
use crate::net::framing::{Framing, StreamBody};
use crate::net::limits::{FRAME_MAX, MESSAGE_MAX};

const LOG_TARGET: &str = "epaxos_tui::net::bounds::calls";

/// The kind of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallKind {
    /// One request and one answer.
    Unary,
    /// A stream of client requests.
    Stream,
    /// A stream of messages from a replica.
    Dispatch,
    /// A call to the health or reflection service.
    Auxiliary,
    /// The session of a monitor.
    Monitor,
}

impl CallKind {
    fn of(path: &str) -> Self {
        match path {
            "/epaxos.v1.Replica/ProposeStream" => Self::Stream,
            "/epaxos.v1.Replica/Dispatch" => Self::Dispatch,
            path if path.starts_with(MONITOR) => Self::Monitor,
            path if path.starts_with(AUXILIARY) => Self::Auxiliary,
            _ => Self::Unary,
        }
    }

    /// Returns the bytes that such a call occupies apart from its metadata and its charged messages.
    /// `None` for the few calls that clients must not displace.
    fn weight(self) -> Option<usize> {
        match self {
            Self::Unary => Some(CALL_WEIGHT),
            Self::Stream | Self::Auxiliary => Some(CALL_WEIGHT + FRAME_MAX as usize),
            Self::Dispatch | Self::Monitor => None,
        }
    }
}

/// An admitted call. It counts as open until all code that serves it has dropped its clone.
#[derive(Clone, Debug)]
pub struct AdmittedCall(Arc<CallState>);

#[derive(Debug)]
struct CallState {
    kind: CallKind,
    client: ConnectionHandle,
    /// The bytes that the call counts towards the limit for open calls.
    weight: usize,
    /// The charge for the received message, until [`AdmittedCall::settle`].
    arrived: Mutex<Option<Charge>>,
    /// The charge for the answer of a unary call.
    answer: Mutex<Option<Charge>>,
}

impl Drop for CallState {
    fn drop(&mut self) {
        let ConnectionState { bounds, calls, streams, dispatches, unused_since, .. } =
            &*self.client.0;
        bounds.calls.lower();
        bounds.call_bytes.subtract(self.weight);
        match self.kind {
            CallKind::Unary => {}
            CallKind::Stream => streams.lower(),
            CallKind::Dispatch => dispatches.lower(),
            CallKind::Auxiliary => bounds.auxiliary_calls.lower(),
            CallKind::Monitor => bounds.monitors.lower(),
        }
        unused_since.store(bounds.now(), Ordering::Relaxed);
        calls.fetch_sub(1, Ordering::AcqRel);
    }
}

impl AdmittedCall {
    /// Admits a call, unless too many are open. The error says which limit is reached.
    fn open(client: &ConnectionHandle, kind: CallKind, weight: usize) -> Result<Self, String> {
        let ConnectionState { bounds, calls, streams, dispatches, .. } = &*client.0;
        let limits = &bounds.limits;
        if !bounds.calls.try_raise(limits.calls) {
            return Err(format!("{} calls are open", limits.calls));
        }
        if !bounds.call_bytes.try_add(weight, limits.call_bytes) {
            bounds.calls.lower();
            return Err(format!("the open calls occupy {} MiB", limits.call_bytes >> 20));
        }
        let (admitted, why) = match kind {
            CallKind::Unary => (true, String::new()),
            CallKind::Stream => {
                let limit = limits.streams_per_connection;
                let why = format!("{limit} ProposeStream calls are open on this connection");
                (streams.try_raise(limit), why)
            }
            CallKind::Dispatch => {
                let limit = limits.dispatches_per_connection;
                let why = format!("{limit} Dispatch calls are open on this connection");
                (dispatches.try_raise(limit), why)
            }
            CallKind::Auxiliary => {
                let limit = limits.auxiliary_calls;
                let why = format!("{limit} health and reflection calls are open");
                (bounds.auxiliary_calls.try_raise(limit), why)
            }
            CallKind::Monitor => {
                let why = format!("{} monitors are attached", limits.monitors);
                (bounds.monitors.try_raise(limits.monitors), why)
            }
        };
        if !admitted {
            bounds.calls.lower();
            bounds.call_bytes.subtract(weight);
            return Err(why);
        }
        calls.fetch_add(1, Ordering::AcqRel);
        let (arrived, answer) = (Mutex::default(), Mutex::default());
        Ok(Self(Arc::new(CallState { kind, client: client.clone(), weight, arrived, answer })))
    }

    /// Returns the connection of the call.
    pub fn client(&self) -> &ConnectionHandle {
        &self.0.client
    }

    /// Releases the charge for the received message. The caller has charged another account for it.
    pub fn settle(&self) {
        drop(replace_charge(&self.0.arrived, None));
    }

    /// Charges the answer of a unary call, before it is written and until the client has read it.
    pub async fn answer(&self, bytes: usize) {
        if bytes > UNCHARGED_MAX {
            let charge = self.client().answers().take(bytes).await;
            drop(replace_charge(&self.0.answer, Some(charge)));
        }
    }

    /// Releases the charge for the answer, so that a stream can charge its next one.
    pub fn release_answer(&self) {
        drop(replace_charge(&self.0.answer, None));
    }

    fn arriving(&self) -> &Account {
        let ConnectionState { clients, peers, .. } = &*self.client().0;
        if self.0.kind == CallKind::Dispatch { &peers.arriving } else { &clients.arriving }
    }
}

/// Replaces a charge and returns the old one. The caller drops it after the lock is released.
fn replace_charge(held: &Mutex<Option<Charge>>, charge: Option<Charge>) -> Option<Charge> {
    let mut held = held.lock().unwrap_or_else(PoisonError::into_inner);
    std::mem::replace(&mut held, charge)
}

/// A layer that admits the calls of a server. It adds an [`AdmittedCall`] to each request, as an
/// extension, and a `StreamBody` to each stream of requests or messages.
#[derive(Clone, Debug)]
pub struct AdmissionLayer {
    name: Arc<str>,
}

impl AdmissionLayer {
    /// Returns the layer. Its error messages contain the `name` of the server.
    pub fn new(name: &str) -> Self {
        Self { name: name.into() }
    }
}

impl<S> Layer<S> for AdmissionLayer {
    type Service = AdmissionService<S>;

    fn layer(&self, inner: S) -> AdmissionService<S> {
        AdmissionService { inner, name: self.name.clone() }
    }
}

/// The service of an [`AdmissionLayer`].
#[derive(Clone, Debug)]
pub struct AdmissionService<S> {
    inner: S,
    name: Arc<str>,
}

impl<S> AdmissionService<S> {
    fn reject(&self, bounds: &Bounds, why: &str) -> Status {
        bounds.calls_rejected.fetch_add(1, Ordering::Relaxed);
        let name = &self.name;
        bounds.log(
            Topic::Calls,
            |more| warn!(target: LOG_TARGET, "{name} rejected a call: {why}{more}"),
        );
        Status::resource_exhausted(format!("{name} accepts no more calls: {why}; try again later"))
    }

    /// Rejects a call that the certificate of the client does not permit.
    fn forbid(&self, bounds: &Bounds, why: &AccessError) -> Response<Body> {
        bounds.calls_forbidden.fetch_add(1, Ordering::Relaxed);
        let name = &self.name;
        bounds.log(
            Topic::Access,
            |more| warn!(target: LOG_TARGET, "{name} rejected a call: {why}{more}"),
        );
        let status = Status::permission_denied(format!("{name} rejects the call: {why}"));
        let mut response = status.into_http();
        shorten_status(response.headers_mut());
        response
    }
}

type AdmittedFuture<F, E> = Map<
    Join<F, Ready<AdmittedCall>>,
    fn((Result<Response<Body>, E>, AdmittedCall)) -> Result<Response<Body>, E>,
>;

impl<S> Service<Request<Body>> for AdmissionService<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future =
        Either<Ready<Result<Response<Body>, S::Error>>, AdmittedFuture<S::Future, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let client = request.extensions_mut().remove::<ConnectionHandle>();
        let client = client.expect("the server adds a handle to each request");
        if let Err(why) = conformance::check(&request) {
            let (name, bounds) = (&self.name, &client.0.bounds);
            bounds.log(
                Topic::InvalidContent,
                |more| info!(target: LOG_TARGET, "{name} rejected a call: {why}{more}"),
            );
            return Either::Left(at_once(Ok(why.response())));
        }
        if let Some(identity) = client.0.identity.get()
            && let Err(why) =
                access::check(identity.as_ref(), request.uri().path(), request.headers())
        {
            return Either::Left(at_once(Ok(self.forbid(&client.0.bounds, &why))));
        }
        let kind = CallKind::of(request.uri().path());
        let is_early = client.0.calls.load(Ordering::Relaxed) < FREE_CALLS;
        let weight = kind.weight().filter(|_| !is_early);
        let weight = weight.map_or(0, |weight| weight + copy_metadata(&mut request));
        let call = match AdmittedCall::open(&client, kind, weight) {
            Ok(call) => call,
            Err(why) => {
                let rejected = self.reject(&client.0.bounds, &why).into_http();
                return Either::Left(at_once(Ok(rejected)));
            }
        };
        request.extensions_mut().insert(call.clone());
        let mut request = request.map(|body| Body::new(RequestBody::new(body, call.clone())));
        if matches!(call.0.kind, CallKind::Stream | CallKind::Dispatch) {
            StreamBody::detach(&mut request);
        }
        let answered: fn((Result<_, _>, AdmittedCall)) -> _ = |(answered, call)| {
            let answering = |body| Body::new(ResponseBody { body, rest: Bytes::new(), call });
            answered.map(|mut response: Response<Body>| {
                shorten_status(response.headers_mut());
                response.map(answering)
            })
        };
        Either::Right(join(self.inner.call(request), at_once(call)).map(answered))
    }
}

/// Replaces the metadata of a request by a copy, and returns its weight in bytes. The original would keep
/// a whole buffer of the transport alive.
fn copy_metadata(request: &mut Request<Body>) -> usize {
    *request.uri_mut() = Uri::try_from(request.uri().path()).unwrap_or_default();
    let mut weight = request.uri().path().len();
    for (name, value) in request.headers_mut().iter_mut() {
        if let Ok(copy) = HeaderValue::from_bytes(value.as_bytes()) {
            *value = copy;
        }
        weight += HEADER_WEIGHT + name.as_str().len() + value.len();
    }
    weight
}

/// The body of a request. It charges each message before the service reads it.
struct RequestBody {
    body: Body,
    call: AdmittedCall,
    framing: Framing,
    /// The charge for the partly received message.
    current: Option<Charge>,
    /// A frame that the service receives once its message is charged.
    waiting: Option<(BoxFuture<'static, Charge>, ChargedMessage, Frame<Bytes>)>,
    /// Waits until a unary call may take its first frame.
    reserving: Option<BoxFuture<'static, Charge>>,
}

/// The message for which a charge is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChargedMessage {
    /// The partly received message.
    Current,
    /// A complete message, which the call keeps.
    Arrived,
}

impl RequestBody {
    fn new(body: Body, call: AdmittedCall) -> Self {
        let (framing, current, waiting) = (Framing::default(), None, None);
        Self { body, call, framing, current, waiting, reserving: None }
    }

    /// Waits until the call could hold another frame. Does not wait if no call of the connection
    /// holds one.
    fn poll_room(&mut self, context: &mut Context<'_>) -> Poll<Option<Charge>> {
        let frames = &self.call.client().0.frames;
        if self.reserving.is_none() && frames.taken() == 0 {
            return Poll::Ready(None);
        }
        let reserving = self.reserving.get_or_insert_with(|| {
            let frames = frames.clone();
            async move { frames.take(FRAME_MAX as usize).await }.boxed()
        });
        let room = ready!(reserving.poll_unpin(context));
        self.reserving = None;
        Poll::Ready(Some(room))
    }

    /// Advances by `bytes`. Returns the charge that must be taken before the service receives them.
    fn due(&mut self, bytes: &[u8]) -> Option<(usize, ChargedMessage)> {
        let before = self.framing.left;
        let ended = self.framing.read(bytes);
        if before > bytes.len() {
            // The same message continues.
            return None;
        }
        let is_unary = matches!(self.call.0.kind, CallKind::Unary | CallKind::Auxiliary);
        let current = self.current.take();
        let was_charged = current.is_some();
        if was_charged {
            drop(replace_charge(&self.call.0.arrived, current));
        }
        // The service rejects a message above the limit at once, so it need not wait for room.
        if self.framing.left > 0 && (UNCHARGED_MAX + 1..=MESSAGE_MAX).contains(&self.framing.len) {
            if is_unary {
                // A unary call has only one message. If another one follows, it must not wait for
                // room while the call still holds the charge for the first.
                drop(replace_charge(&self.call.0.arrived, None));
            }
            return Some((self.framing.len, ChargedMessage::Current));
        }
        // A message that arrives complete is processed at once, unless it belongs to a unary call,
        // which may have to wait.
        let is_due = is_unary && !was_charged && ended > UNCHARGED_MAX;
        is_due.then_some((ended, ChargedMessage::Arrived))
    }

    fn charge(&mut self, charge: Charge, message: ChargedMessage) {
        match message {
            ChargedMessage::Current => self.current = Some(charge),
            ChargedMessage::Arrived => drop(replace_charge(&self.call.0.arrived, Some(charge))),
        }
    }
}

impl HttpBody for RequestBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        if this.waiting.is_none() {
            let is_unary = this.call.0.kind == CallKind::Unary;
            // Later frames must not wait here: other calls wait for the charge of their message.
            let is_first = is_unary && this.framing.len == 0;
            let room = if is_first { ready!(this.poll_room(context)) } else { None };
            let Some(frame) = ready!(Pin::new(&mut this.body).poll_frame(context)) else {
                return Poll::Ready(None);
            };
            let frame = frame?;
            let Some(bytes) = frame.data_ref() else { return Poll::Ready(Some(Ok(frame))) };
            this.call.client().note_progress();
            let Some((due, slot)) = this.due(bytes) else { return Poll::Ready(Some(Ok(frame))) };
            let account = this.call.arriving().clone();
            if let Some(charge) = account.try_take(due) {
                this.charge(charge, slot);
                return Poll::Ready(Some(Ok(frame)));
            }
            if is_unary && !is_first {
                return Poll::Ready(Some(Err(Status::internal("the call has a second message"))));
            }
            drop(room);
            let held = is_unary.then(|| this.call.client().0.frames.force(bytes.len()));
            let taking = async move {
                let _held = held;
                account.take(due).await
            };
            // The original would keep a whole buffer of the transport alive.
            let frame = Frame::data(Bytes::copy_from_slice(bytes));
            this.waiting = Some((taking.boxed(), slot, frame));
        }
        let (taking, _, _) = this.waiting.as_mut().expect("a frame is waiting");
        let charge = ready!(taking.poll_unpin(context));
        let (_, slot, frame) = this.waiting.take().expect("a frame is waiting");
        this.charge(charge, slot);
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.waiting.is_none() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        if self.waiting.is_none() { self.body.size_hint() } else { SizeHint::default() }
    }
}

/// The body of an answer. The transport receives it in pieces.
struct ResponseBody {
    body: Body,
    /// The rest of the current frame.
    rest: Bytes,
    call: AdmittedCall,
}

impl HttpBody for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        if this.rest.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut this.body).poll_frame(context)) else {
                return Poll::Ready(None);
            };
            match frame?.into_data() {
                Ok(bytes) if bytes.len() > PIECE => this.rest = bytes,
                Ok(bytes) => {
                    this.call.client().note_progress();
                    return Poll::Ready(Some(Ok(Frame::data(bytes))));
                }
                Err(mut trailers) => {
                    trailers.trailers_mut().map(shorten_status);
                    return Poll::Ready(Some(Ok(trailers)));
                }
            }
        }
        this.call.client().note_progress();
        let piece = this.rest.split_to(PIECE.min(this.rest.len()));
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        if self.rest.is_empty() { self.body.size_hint() } else { SizeHint::default() }
    }
}

/// Maximum size of a message that is not charged, in bytes. Every call has that much overhead
/// anyway.
pub const UNCHARGED_MAX: usize = 1 << 10;

/// The bytes that a call occupies: its task, its stream, its buffer, and a message that is not charged.
const CALL_WEIGHT: usize = 8 << 10;

/// The bytes that an entry of metadata occupies besides its name and its value.
const HEADER_WEIGHT: usize = 128;

/// The number of open calls of each connection that have no weight. A client with few calls is thus
/// served while others use up the limit.
const FREE_CALLS: usize = 8;

/// Maximum size of a piece of an answer, in bytes.
const PIECE: usize = 32 << 10;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::framing::tests::framed;

    fn arriving(kind: CallKind) -> (RequestBody, ConnectionHandle) {
        let bounds = Bounds::new(crate::net::bounds::Limits::default());
        let client = bounds.client();
        let call = AdmittedCall::open(&client, kind, 0).unwrap();
        (RequestBody::new(Body::empty(), call), client)
    }

    #[tokio::test]
    async fn a_message_is_charged_once_before_its_rest_arrives() {
        let bytes = framed(&[5000, 100, 6000]);
        for kind in [CallKind::Stream, CallKind::Dispatch, CallKind::Unary] {
            let (mut body, client) = arriving(kind);
            let mut all = Vec::new();
            for chunk in bytes.chunks(1000) {
                if let Some((due, slot)) = body.due(chunk) {
                    all.push((due, slot));
                    let charge = client.requests().try_take(due).unwrap();
                    body.charge(charge, slot);
                }
            }
            let expected = [5000, 6000].map(|len| (len, ChargedMessage::Current));
            assert_eq!(all, expected, "{kind:?}");
            assert_eq!(client.requests().taken(), 6000, "the call holds the last charge");
            body.call.settle();
            assert_eq!(client.requests().taken(), 0);
        }
    }

    #[tokio::test]
    async fn a_complete_message_is_charged_only_in_a_unary_call() {
        let bytes = framed(&[5000]);
        assert_eq!(arriving(CallKind::Unary).0.due(&bytes), Some((5000, ChargedMessage::Arrived)));
        assert_eq!(arriving(CallKind::Stream).0.due(&bytes), None);
        assert_eq!(arriving(CallKind::Unary).0.due(&framed(&[100])), None);
    }

    #[tokio::test]
    async fn a_message_above_the_limit_waits_for_no_room() {
        assert_eq!(arriving(CallKind::Unary).0.due(&[0, 255, 255, 255, 255]), None);
    }
}
