//! The gRPC services of a replica. They parse requests, push them to the replica's input queue, and
//! wait for the answers of its event loop. They contain no protocol logic.

mod answers;
mod backup;
mod chunk;
mod connections;
mod kv;
mod members;
mod responder;
mod store_stream;
mod watch;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::{Stream, StreamExt, stream};
use hyper::rt::Executor;
use tokio::sync::Semaphore;
use tokio::sync::mpsc;
use tokio::sync::oneshot;
use tokio::sync::watch::Receiver;
use tokio_util::sync::CancellationToken;
use tonic::Code;
use tonic::Extensions;
use tonic::Request;
use tonic::Response;
use tonic::Status;
use tonic::Streaming;
use tonic::body::Body;
use tonic::codegen::http;
use tonic::server::NamedService;
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;
use tower::ServiceBuilder;
use tower::util::MapResponseLayer;
use tracing::{debug, info};

pub(crate) use self::answers::Answers;
use self::chunk::{ChunkError, ChunkReader, StreamChunk};
use self::responder::{AnswerChannel, Charged, StreamAnswer, down, response};
pub(crate) use self::responder::{PendingRequest, Responder};
pub(crate) use self::watch::{PendingWatch, WatchSender};
use crate::net::formats::bytes::StreamDecoder;
use crate::net::formats::convert;
use crate::net::formats::convert::commands::{check_count, decode_request};
use crate::net::formats::convert::stream_dictionary::COMMAND_WEIGHT;
use crate::net::formats::convert::{ClientRequest, InvalidMessage, MessageCodec, check_bytes};
use crate::net::formats::framing::{FramingError, StreamBody};
use crate::net::formats::limits::MESSAGE_MAX;
use crate::net::limited_list::{LimitedList, Proposals};
use crate::net::monitor::{MonitorHost, MonitorService};
use crate::net::peers::bulk;
use crate::net::peers::bulk::Heartbeats;
use crate::net::peers::handshake::{Admitted, Handshake};
use crate::net::peers::heartbeat::LastPulse;
use crate::net::service::batching::Batching;
use crate::net::service::bounds::budget::Charge;
use crate::net::service::bounds::calls::{AdmissionLayer, AdmittedCall};
use crate::net::service::bounds::{Bounds, Topic, accept};
use crate::net::service::deadline::Deadlines;
use crate::net::service::health::{Health, HealthService, ServiceNames};
use crate::net::service::{answer_size, next_number};
use crate::net::wire;
use crate::net::wire::diagnostics_server::DiagnosticsServer;
use crate::net::wire::kv_server::KvServer;
use crate::net::wire::members_server::MembersServer;
use crate::net::wire::monitor_server::MonitorServer;
use crate::net::wire::replica_server::{Replica, ReplicaServer};
use crate::security::credentials::Credentials;
use crate::world::Listener;
use epaxos_protocol::terms::command::{Operation, Outcome, Payload};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;

/// An input of a replica's event loop. `C` is the type of control requests.
#[derive(Debug)]
pub(crate) enum Incoming<C> {
    /// Messages from another replica, in the order of their arrival, and the charge for their
    /// memory. The receiver keeps the charge until it has processed them.
    Peer(Vec<Envelope>, Option<Charge>),
    /// Another replica has opened a stream. If it had one before, messages may have been lost.
    Connected(ReplicaId),
    /// Requests that become one instance.
    RequestBatch(Vec<PendingRequest>),
    /// Requests that become one instance, which they share with no others.
    OwnInstance(Vec<PendingRequest>),
    /// Independent requests that arrived together.
    Requests(Vec<PendingRequest>),
    /// A client that wants to watch a prefix.
    Watch(PendingWatch),
    /// A control request from this process.
    Control(C),
}

/// The gRPC services of one replica.
#[derive(Debug)]
pub(crate) struct Service<C> {
    /// Converts messages. It contains the id of the replica and the size of the cluster.
    pub codec: MessageCodec,
    /// The input queue of the replica.
    pub queue: mpsc::Sender<Incoming<C>>,
    /// Decides which replicas may connect, and knows whether they accept this one.
    pub handshake: Arc<dyn Handshake>,
    /// Number of messages and requests that were rejected because of their content.
    pub rejected: Arc<AtomicU64>,
    /// Limits on the resources of clients.
    pub bounds: Arc<Bounds>,
    /// Serves the monitors that attach to the replica. `None` if it has no Monitor service.
    pub monitors: Option<Arc<dyn MonitorHost>>,
    /// The health that the health service reports.
    pub health: Receiver<Health>,
    /// The answer to the probes of peers.
    pub(crate) pulse: LastPulse,
    /// Ends the server and all calls.
    pub cancel: CancellationToken,
}

impl<C> Clone for Service<C> {
    fn clone(&self) -> Self {
        Self {
            codec: self.codec,
            queue: self.queue.clone(),
            handshake: self.handshake.clone(),
            rejected: self.rejected.clone(),
            bounds: self.bounds.clone(),
            monitors: self.monitors.clone(),
            health: self.health.clone(),
            pulse: self.pulse.clone(),
            cancel: self.cancel.clone(),
        }
    }
}

/// Serves one replica until it is cancelled, with the reflection and health services. With
/// credentials, all connections use TLS.
pub(crate) async fn serve<C: Send + 'static>(
    listener: Box<dyn Listener>,
    service: Service<C>,
    credentials: Option<Credentials>,
) {
    let (me, cancel) = (service.codec.me, service.cancel.clone());
    let (clients, peers) = (KvServer::<Service<C>>::NAME, ReplicaServer::<Service<C>>::NAME);
    let names = ServiceNames { clients, peers };
    let health_service = HealthServer::new(HealthService {
        names,
        health: service.health.clone(),
        pulse: service.pulse.clone(),
    });
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(wire::FILES)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let compiled = "the compiled descriptors are valid";
    let correcting = service.clone();
    let deadlines = Deadlines(service.health.clone().into());
    let (bounds, name) = (service.bounds.clone(), me.to_string());
    let monitors = service.monitors.clone();
    let monitors = monitors.map(|host| MonitorService { me, host, cancel: cancel.clone() });
    let mut routes = Routes::new(health_service)
        .add_service(reflection().build_v1().expect(compiled))
        .add_service(reflection().build_v1alpha().expect(compiled))
        .add_service(service.backups())
        .add_service(KvServer::new(service.clone()))
        .add_service(ReplicaServer::new(service).max_decoding_message_size(MESSAGE_MAX));
    if let Some(monitors) = monitors {
        routes = routes.add_service(DiagnosticsServer::new(monitors.clone()));
        routes = routes.add_service(MembersServer::new(monitors.clone()));
        routes = routes.add_service(MonitorServer::new(monitors));
    }
    let layered = ServiceBuilder::new()
        .layer(AdmissionLayer::new(&name))
        .layer(MapResponseLayer::new(move |response| correcting.correct_status(response)))
        .layer(deadlines)
        .service(routes.prepare());
    let secure = credentials.map(|credentials| (credentials, Arc::from(&*name)));
    let connections = accept::incoming(listener, bounds.clone(), name, secure.is_some());
    let serving = connections::serve(connections, secure, layered, bounds.limits(), &cancel);
    let timeout = async {
        cancel.cancelled().await;
        tokio::time::sleep(SHUTDOWN_TIMEOUT).await;
    };
    tokio::select! {
        biased;
        () = serving => debug!("{me} has stopped serving"),
        () = timeout => debug!("{me} has stopped serving, with client connections still open"),
    }
}

impl<C: Send + 'static> Service<C> {
    /// Counts and logs a rejection. Returns the status for the sender.
    fn reject(&self, what: &str, reason: &dyn fmt::Display) -> Status {
        self.rejected.fetch_add(1, Ordering::Relaxed);
        let me = self.codec.me;
        self.bounds
            .log(Topic::InvalidContent, |more| info!("{me} rejected a {what}: {reason}{more}"));
        Status::invalid_argument(reason.to_string())
    }

    /// Like [`reject`](Self::reject), for a message above the size limit. gRPC prescribes its code.
    fn reject_size(&self, what: &str, reason: &dyn fmt::Display) -> Status {
        Status::resource_exhausted(self.reject(what, reason).message())
    }

    fn reject_chunk(&self, what: &str, error: &ChunkError) -> Status {
        if let Some(status) = error.downcast_ref::<Status>() {
            return status.clone();
        }
        match error.downcast_ref() {
            Some(FramingError::TooLarge(_)) => self.reject_size(what, error),
            _ => self.reject(what, error),
        }
    }

    /// Returns an error while the other replicas reject this one. It serves no clients then.
    fn check_membership(&self) -> Result<(), Status> {
        self.handshake.rejection().map_or(Ok(()), |why| Err(Status::unavailable(&*why)))
    }

    fn stopped(&self) -> Status {
        down(self.codec.me)
    }

    fn responder(
        &self,
        call: &AdmittedCall,
        charge: &Arc<Charge>,
        channel: AnswerChannel,
    ) -> Responder {
        Responder::new(self.codec.me, call.client().clone(), charge.clone(), channel)
    }

    /// Proposes requests as one instance and waits for their outcomes.
    async fn propose_all(
        &self,
        call: &AdmittedCall,
        requests: Vec<ClientRequest>,
        batching: Batching,
    ) -> Result<Vec<Charged<Outcome>>, Status> {
        self.check_membership()?;
        let charge = Arc::new(call.client().requests().take(weigh_all(&requests)).await);
        call.settle();
        let (proposals, answers): (Vec<_>, Vec<_>) = requests
            .into_iter()
            .map(|request| {
                let (sender, answer) = oneshot::channel();
                let responder = self.responder(call, &charge, AnswerChannel::Unary(sender));
                (PendingRequest { request, responder }, answer)
            })
            .unzip();
        drop(charge);
        let incoming = match batching {
            Batching::Allowed => Incoming::RequestBatch(proposals),
            Batching::Refused => Incoming::OwnInstance(proposals),
        };
        self.queue.send(incoming).await.map_err(|_| self.stopped())?;
        let mut outcomes = Vec::with_capacity(answers.len());
        for answer in answers {
            outcomes.push(answer.await.map_err(|_| self.stopped())??);
        }
        call.answer(outcomes.iter().map(|outcome| outcome.it.size()).sum()).await;
        Ok(outcomes)
    }

    /// Proposes one request, unless it is invalid, and waits for its outcome.
    async fn propose_one(
        &self,
        call: &AdmittedCall,
        request: Result<ClientRequest, InvalidMessage>,
        batching: Batching,
    ) -> Result<Charged<Outcome>, Status> {
        let request = request.map_err(|error| self.reject("request", &error))?;
        let outcomes = self.propose_all(call, vec![request], batching).await?;
        Ok(outcomes.into_iter().next().expect("one request has one outcome"))
    }

    /// Forwards the messages of a peer to the replica until the stream ends. If the handshake has
    /// identified the peer as `from`, every message must come from that replica.
    async fn receive_messages(
        self,
        call: AdmittedCall,
        from: Option<ReplicaId>,
        mut envelopes: ChunkReader,
    ) -> Result<(), Status> {
        let mut decoder = StreamDecoder::new(self.codec);
        if envelopes.heartbeats.is_some() {
            decoder.make_bulk();
        }
        let mut read = |bytes: &[u8], chunk: &mut Vec<_>| {
            let read = decoder.decode(bytes)?;
            check_sender(from, read.id.sender)?;
            let weight = WEIGHT + read.message.payload().map_or(0, weigh_payload);
            chunk.push(read);
            Ok(weight)
        };
        while let Some(StreamChunk { read, weight, error }) = envelopes.next(&mut read).await {
            if !read.is_empty() {
                let charge = call.client().messages().take(weight).await;
                call.settle();
                let pushed = self.queue.send(Incoming::Peer(read, Some(charge))).await;
                pushed.map_err(|_| self.stopped())?;
            }
            if let Some(error) = error {
                return Err(self.reject_chunk("message", &error));
            }
        }
        // The peer has ended the stream.
        Ok(())
    }

    /// Forwards the requests on a client's stream to the replica. Stops reading while too many
    /// answers are outstanding.
    async fn receive_requests(
        &self,
        call: &AdmittedCall,
        mut requests: ChunkReader,
        answers: &mpsc::UnboundedSender<StreamAnswer>,
        room: &Semaphore,
        refused: &CancellationToken,
    ) -> Result<(), Status> {
        let read_one = |bytes: &[u8], chunk: &mut Vec<_>| {
            let (identity, number, operation) = decode_request(bytes)?;
            let request = ClientRequest::read(identity.clone(), number, operation)?;
            let weight = weigh(&request);
            chunk.push((request, identity, number));
            Ok(weight)
        };
        while let Some(StreamChunk { read, weight, error }) =
            refused.run_until_cancelled(requests.next(read_one)).await.flatten()
        {
            self.check_membership()?;
            let count = u32::try_from(read.len()).expect("a chunk is small");
            match room.acquire_many(count).await {
                // `Answers` returns one permit for each answer that it writes.
                Ok(permits) => permits.forget(),
                // The client has left.
                Err(_) => return Ok(()),
            }
            let charge = Arc::new(call.client().requests().take(weight).await);
            call.settle();
            let propose = |(request, identity, number)| {
                let answers = answers.clone();
                let channel = AnswerChannel::Stream { answers, identity, number };
                PendingRequest { request, responder: self.responder(call, &charge, channel) }
            };
            let proposals = read.into_iter().map(propose).collect();
            drop(charge);
            let pushed = self.queue.send(Incoming::Requests(proposals)).await;
            pushed.map_err(|_| self.stopped())?;
            if let Some(error) = error {
                return Err(self.reject_chunk("request", &error));
            }
        }
        // The client has ended the stream, or the replica has refused a request.
        Ok(())
    }

    /// Corrects the status of a request that could not be decoded or was too large, and counts it as
    /// rejected. The services themselves never use the codes that tonic gives these mistakes.
    fn correct_status(&self, response: http::Response<Body>) -> http::Response<Body> {
        let Some(status) = Status::from_header_map(response.headers()) else { return response };
        match status.code() {
            Code::Internal => self.reject("request", &status.message()).into_http(),
            Code::OutOfRange => self.reject_size("request", &status.message()).into_http(),
            _ => response,
        }
    }
}

#[tonic::async_trait]
impl<C: Send + 'static> Replica for Service<C> {
    async fn propose(
        &self,
        request: Request<wire::ProposeRequest>,
    ) -> Result<Response<wire::ProposeResponse>, Status> {
        let call = admitted_call(&request);
        let batching = Batching::read(request.metadata());
        let request = request.into_inner();
        let (identity, number) = (request.identity.clone(), request.number);
        let outcome = self.propose_one(&call, read(request), batching).await?;
        let metadata = next_number::metadata(outcome.next_number);
        let answer = response(identity, number, outcome.it);
        Ok(Response::from_parts(metadata, answer, Extensions::default()))
    }

    async fn propose_batch(
        &self,
        request: Request<Proposals>,
    ) -> Result<Response<wire::ProposeBatchResponse>, Status> {
        let call = admitted_call(&request);
        let (metadata, _, LimitedList(proposals)) = request.into_parts();
        answer_size::check(&metadata, &proposals)
            .map_err(|too_large| self.reject("batch", &too_large))?;
        let named = proposals.iter().map(|request| (request.identity.clone(), request.number));
        let named: Vec<_> = named.collect();
        let requests = read_batch(proposals).map_err(|error| self.reject("batch", &error))?;
        let outcomes = self.propose_all(&call, requests, Batching::read(&metadata)).await?;
        let metadata = next_number::metadata(outcomes.iter().filter_map(|it| it.next_number).max());
        let answers = named.into_iter().zip(outcomes);
        let answers =
            answers.map(|((identity, number), outcome)| response(identity, number, outcome.it));
        let answer = wire::ProposeBatchResponse { answers: answers.collect() };
        Ok(Response::from_parts(metadata, answer, Extensions::default()))
    }

    type ProposeStreamStream = Answers;

    async fn propose_stream(
        &self,
        request: Request<Streaming<wire::ProposeRequest>>,
    ) -> Result<Response<Self::ProposeStreamStream>, Status> {
        let (answers, stream) = mpsc::unbounded_channel();
        let room = Arc::new(Semaphore::new(STREAM_DEPTH as usize));
        let call = admitted_call(&request);
        let client = call.client().clone();
        let answered = Answers::new(stream, room.clone(), client.clone());
        let (service, requests) = (self.clone(), ChunkReader::new(StreamBody::take(&request)));
        let refused = answered.refused.clone();
        client.execute(async move {
            let receiving = service.receive_requests(&call, requests, &answers, &room, &refused);
            let received = service.cancel.child_token().run_until_cancelled(receiving).await;
            if let Err(status) = received.unwrap_or_else(|| Err(service.stopped())) {
                // An error ends the stream, so the earlier requests get their answers first.
                // Sending fails if the client has left.
                let all = room.acquire_many(STREAM_DEPTH).await;
                drop(all);
                answers.send(Err(status)).ok();
            }
        });
        Ok(Response::new(answered))
    }

    type DispatchStream =
        Pin<Box<dyn Stream<Item = Result<wire::DispatchResponse, Status>> + Send>>;

    async fn dispatch(
        &self,
        request: Request<Streaming<wire::Envelope>>,
    ) -> Result<Response<Self::DispatchStream>, Status> {
        let call = admitted_call(&request);
        let mut envelopes = ChunkReader::new(StreamBody::take(&request));
        let (metadata, ..) = request.into_parts();
        let admitted = self.handshake.admit(&metadata).await;
        let admitted = admitted.inspect_err(|status| match status.code() {
            // The handshake itself reports this, once for each rejected process.
            Code::FailedPrecondition => drop(self.rejected.fetch_add(1, Ordering::Relaxed)),
            _ => drop(self.reject("peer", &status.message())),
        })?;
        let Admitted { from, mut answer, ends, open } = admitted;
        if bulk::FLAG.is_set(&metadata) {
            bulk::FLAG.set(&mut answer);
            bulk::PROGRESS_FLAG.set(&mut answer);
            envelopes.heartbeats = Some(Heartbeats::default());
        }
        let heartbeats = envelopes.heartbeats.clone();
        let heartbeats = heartbeats.map(|beats| beats.into_stream(call.client().clone()));
        let heartbeats = stream::iter(heartbeats).flatten();
        let service = self.clone();
        // Polling the responses reads the messages, so both streams end together.
        let reading = async move {
            let _open = open;
            if let Some(from) = from {
                // If the replica has ended, the stream ends too.
                service.queue.send(Incoming::Connected(from)).await.ok();
            }
            // Each poll locks the token, so busy tasks do not share one.
            let cancel = service.cancel.child_token();
            let listening = async {
                tokio::select! {
                    biased;
                    end = ends => end,
                    end = service.receive_messages(call, from, envelopes) => end,
                }
            };
            cancel.run_until_cancelled(listening).await
        };
        let end = stream::once(reading).map(|end| end.and_then(Result::err).map(Err));
        let heartbeats = heartbeats.map(|()| Some(Ok(wire::DispatchResponse {})));
        // `None` ends the call, as an error does.
        let responses =
            stream::select(end, heartbeats).scan((), |(), next| std::future::ready(next));
        let responses: Self::DispatchStream = Box::pin(responses);
        let mut response = Response::new(responses);
        *response.metadata_mut() = answer;
        Ok(response)
    }
}

/// Returns an error if the sender of a message is not the replica that opened the stream.
fn check_sender(from: Option<ReplicaId>, sender: ReplicaId) -> Result<(), String> {
    match from {
        Some(from) if from != sender => {
            Err(format!("the message is from {sender}, but the stream is from {from}"))
        }
        _ => Ok(()),
    }
}

/// Returns the admitted call to which a request belongs.
fn admitted_call<T>(request: &Request<T>) -> AdmittedCall {
    let call = request.extensions().get::<AdmittedCall>();
    call.expect("the server admits every call").clone()
}

/// Returns the bytes charged for a request.
fn weigh(request: &ClientRequest) -> usize {
    match &request.operation {
        // A page takes memory before its charge is known, and a stream may ask for thousands at once.
        Operation::List(listing) => {
            WEIGHT + request.operation.size() + listing.limit * COMMAND_WEIGHT
        }
        Operation::Transaction(_) => WEIGHT + convert::weigh_command(&request.operation),
        operation => WEIGHT + convert::size(operation),
    }
}

fn weigh_all(requests: &[ClientRequest]) -> usize {
    requests.iter().map(weigh).sum()
}

/// Returns the bytes charged for the payload of a message.
fn weigh_payload(payload: &Payload) -> usize {
    payload.operations().map(convert::weigh_command).sum()
}

fn read(request: wire::ProposeRequest) -> Result<ClientRequest, InvalidMessage> {
    let operation = convert::read_operation(request.operation);
    ClientRequest::read(request.identity, request.number, operation)
}

fn read_batch(proposals: Vec<wire::ProposeRequest>) -> Result<Vec<ClientRequest>, InvalidMessage> {
    check_count(proposals.len())?;
    let requests: Vec<_> = proposals.into_iter().map(read).collect::<Result<_, _>>()?;
    check_bytes(requests.iter().map(|request| &request.operation))?;
    Ok(requests)
}

/// Maximum number of outstanding answers per stream.
const STREAM_DEPTH: u32 = 16 << 10;

/// Bytes charged for a request or a message besides its keys and values.
const WEIGHT: usize = 256;

/// How long clients may keep their connections open when a replica shuts down.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(500);
