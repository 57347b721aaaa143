//! Admits calls, and charges the bytes of their answers.
//!
//! An open unary call is charged 8 KiB plus its metadata. A `ProposeStream`, health or reflection call is charged one
//! frame more, up to 128 KiB. The first eight open calls of each connection are free, as are the calls of replicas and
//! monitors. A client may cancel all its calls at once.
//!
//! A pending list is charged 64 bytes per possible key. The values of a response are already in memory, so they are
//! charged even beyond the limit. That connection then waits, and never takes more than its own limit from the shared
//! budget.
//!
//! The transport receives an answer in pieces as the client reads it, and so holds no more than one piece.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use futures::future::{Either, Join, Map, Ready, join, ready as at_once};
use http_body::{Body as HttpBody, Frame, SizeHint};
use prost::bytes::Bytes;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{HeaderValue, Request, Response, Uri};
use tower::{Layer, Service};
use tracing::{info, warn};

use crate::net::formats::framing::StreamBody;
use crate::net::service::access;
use crate::net::service::access::AccessError;
use crate::net::service::bounds::admitted::CallKind;
use crate::net::service::bounds::arrival::RequestBody;
use crate::net::service::bounds::{Bounds, ConnectionHandle, Topic};
use crate::net::service::busy::busy;
use crate::net::service::conformance;
use crate::net::service::conformance::shorten_status;

pub(crate) use crate::net::service::bounds::admitted::{AdmittedCall, UNCHARGED_MAX};

/// A layer that admits the calls of a server. It adds an [`AdmittedCall`] to each request, as an
/// extension, and a `StreamBody` to each stream of requests or messages.
#[derive(Clone, Debug)]
pub(crate) struct AdmissionLayer {
    name: Arc<str>,
}

impl AdmissionLayer {
    /// Returns the layer. Its error messages contain the `name` of the server.
    pub(crate) fn new(name: &str) -> Self {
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
pub(crate) struct AdmissionService<S> {
    inner: S,
    name: Arc<str>,
}

impl<S> AdmissionService<S> {
    fn reject(&self, bounds: &Bounds, why: &str) -> Status {
        bounds.calls_rejected.fetch_add(1, Ordering::Relaxed);
        let name = &self.name;
        bounds.log(Topic::Calls, |more| warn!("{name} rejected a call: {why}{more}"));
        busy(format!("{name} accepts no more calls: {why}; try again later"))
    }

    /// Rejects a call that the certificate of the client does not permit.
    fn forbid(&self, bounds: &Bounds, why: &AccessError) -> Response<Body> {
        bounds.calls_forbidden.fetch_add(1, Ordering::Relaxed);
        let name = &self.name;
        bounds.log(Topic::Access, |more| warn!("{name} rejected a call: {why}{more}"));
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
            bounds.log(Topic::InvalidContent, |more| info!("{name} rejected a call: {why}{more}"));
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
        if matches!(call.kind(), CallKind::Stream | CallKind::Dispatch) {
            StreamBody::detach(&mut request);
        }
        let answered: fn((Result<_, _>, AdmittedCall)) -> _ = |(answered, call)| {
            let answering = |body| Body::new(ResponseBody::new(body, call));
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

/// The body of an answer. The transport receives it in pieces.
struct ResponseBody {
    body: Body,
    /// The rest of the current frame.
    rest: Bytes,
    call: AdmittedCall,
    /// Whether bytes of a budget wait for the client to read this answer.
    is_charged: bool,
    /// A clone of the connection's `unread`, while the transport has not asked for the next piece.
    unread: Option<Arc<()>>,
}

impl ResponseBody {
    fn new(body: Body, call: AdmittedCall) -> Self {
        let is_charged = call.has_charged_answer() || call.kind() == CallKind::Stream;
        Self { body, rest: Bytes::new(), call, is_charged, unread: None }
    }
}

impl HttpBody for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        this.unread = None;
        if this.rest.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut this.body).poll_frame(context)) else {
                return Poll::Ready(None);
            };
            match frame?.into_data() {
                Ok(bytes) => this.rest = bytes,
                Err(mut trailers) => {
                    trailers.trailers_mut().map(shorten_status);
                    return Poll::Ready(Some(Ok(trailers)));
                }
            }
        }
        if this.is_charged {
            let client = this.call.client();
            client.note(&client.0.last_read);
            this.unread = Some(client.0.unread.clone());
        }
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

/// The bytes that an entry of metadata occupies besides its name and its value.
const HEADER_WEIGHT: usize = 128;

/// The number of open calls of each connection that have no weight. A client with few calls is thus
/// served while others use up the limit.
const FREE_CALLS: usize = 8;

/// Maximum size of a piece of an answer, in bytes.
const PIECE: usize = 32 << 10;
