//! A server that answers every proposal immediately, without a replica, and a client for it. A call
//! to it costs only the transport. Benchmarks use it as the baseline for the cost of replicas.
//!
//! Both ends use the code that tonic generates from `proto/` and tonic's own codec, so that the
//! baseline does not change with the measured code.

use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use prost::Message as _;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Server};
use tonic::{Request, Response, Status, Streaming};

use self::wire::operation::Kind;
use self::wire::propose_response::Outcome;
use self::wire::replica_client::ReplicaClient;
use self::wire::replica_server::{Replica, ReplicaServer};
use crate::net::client::CallError;
use crate::net::formats::limits::WINDOW;
use crate::net::peers::liveness::{Dialer, Distance};
use epaxos_protocol::terms::command::Operation;

/// The code that tonic generates from `proto/`.
mod wire {
    #![allow(dead_code, missing_docs, unreachable_pub, clippy::all, clippy::pedantic)]

    include!("../../../generated/plain/epaxos.v1.rs");
}

/// Answers proposals at `listener` until `cancel`.
pub async fn serve(listener: TcpListener, cancel: CancellationToken) -> Result<(), String> {
    let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
    Server::builder()
        .initial_stream_window_size(WINDOW)
        .initial_connection_window_size(WINDOW)
        .max_concurrent_streams(u32::MAX)
        .add_service(ReplicaServer::new(Echo))
        .serve_with_incoming_shutdown(incoming, cancel.cancelled())
        .await
        .map_err(|error| crate::net::peers::link::root_cause(&error))
}

/// A connection to an echo server. Cheap to clone.
#[derive(Clone, Debug)]
pub struct EchoConnection {
    stub: ReplicaClient<Channel>,
}

impl EchoConnection {
    /// Returns a connection to the server at `address`, as `host:port`. `None` if the address is
    /// invalid. Requires a Tokio runtime.
    pub fn new(address: &str) -> Option<Self> {
        Some(Self {
            stub: ReplicaClient::new(Dialer::new(address, Distance::Network)?.connect_lazy()),
        })
    }

    /// Proposes an operation. The server answers without executing it.
    pub async fn propose(&self, operation: &Operation) -> Result<(), CallError> {
        self.stub.clone().propose(to_request(None, operation)).await?;
        Ok(())
    }

    /// Proposes many operations on one stream. The caller numbers the operations, and the server
    /// answers each with its number.
    pub async fn propose_stream(
        &self,
        operations: impl Stream<Item = (u64, Operation)> + Send + 'static,
    ) -> Result<BoxStream<'static, Result<u64, CallError>>, CallError> {
        let requests = operations.map(|(number, operation)| to_request(Some(number), &operation));
        let answers = self.stub.clone().propose_stream(requests).await?.into_inner();
        Ok(answers.map(|answer| answer?.number.ok_or(CallError::InvalidAnswer)).boxed())
    }
}

fn to_request(number: Option<u64>, operation: &Operation) -> wire::ProposeRequest {
    let key = operation.key().to_string();
    let kind = match operation {
        Operation::Put(_, value) => Kind::Put(wire::Put { key, value: value.to_vec() }),
        Operation::Get(_) => Kind::Get(wire::Get { key }),
        Operation::Delete(_) => Kind::Delete(wire::Delete { key }),
        Operation::Transaction(_) | Operation::List(_) | Operation::Sweep(_) => {
            let bytes = crate::net::wire::Operation::from(operation).encode_to_vec();
            let kind = wire::Operation::decode(&bytes[..]).ok().and_then(|it| it.kind);
            kind.expect("both types have the same definition")
        }
    };
    let operation = Some(wire::Operation { kind: Some(kind) });
    wire::ProposeRequest { identity: String::new(), number, operation }
}

/// A service that answers proposals and supports no other calls.
#[derive(Clone, Copy, Debug)]
struct Echo;

/// Answers a proposal as if its write had taken effect.
fn answer(request: wire::ProposeRequest) -> wire::ProposeResponse {
    let wire::ProposeRequest { identity, number, .. } = request;
    wire::ProposeResponse { identity, number, outcome: Some(Outcome::Written(wire::Written {})) }
}

fn no_replica<T>() -> Result<Response<T>, Status> {
    Err(Status::unimplemented("this server has no replica"))
}

#[tonic::async_trait]
impl Replica for Echo {
    async fn propose(
        &self,
        request: Request<wire::ProposeRequest>,
    ) -> Result<Response<wire::ProposeResponse>, Status> {
        Ok(Response::new(answer(request.into_inner())))
    }

    async fn propose_batch(
        &self,
        _: Request<wire::ProposeBatchRequest>,
    ) -> Result<Response<wire::ProposeBatchResponse>, Status> {
        no_replica()
    }

    type ProposeStreamStream = BoxStream<'static, Result<wire::ProposeResponse, Status>>;

    async fn propose_stream(
        &self,
        request: Request<Streaming<wire::ProposeRequest>>,
    ) -> Result<Response<Self::ProposeStreamStream>, Status> {
        let answers = request.into_inner().map(|request| request.map(answer));
        Ok(Response::new(answers.boxed()))
    }

    type DispatchStream = BoxStream<'static, Result<wire::DispatchResponse, Status>>;

    async fn dispatch(
        &self,
        _: Request<Streaming<wire::Envelope>>,
    ) -> Result<Response<Self::DispatchStream>, Status> {
        no_replica()
    }
}
