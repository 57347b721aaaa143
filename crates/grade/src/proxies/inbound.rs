//! The end of a link that its sender dials.

use std::collections::BTreeSet;
use std::convert::Infallible;

use futures::stream::{self, BoxStream, StreamExt};
use prost::bytes::Bytes;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tonic::body::Body;
use tonic::codegen::http;
use tonic::server::Grpc;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status, Streaming};
use tower::service_fn;

use crate::proxies::introductions::ProxyHandshake;
use crate::proxies::observation::{Observation, Observer};
use crate::proxies::raw::{DISPATCH, HEALTH_CHECK, RawCodec};
use crate::proxies::reading::StreamReader;
use epaxos_observe::network::links::LinkId;
use epaxos_server::net::formats::limits::MESSAGE_MAX;
use epaxos_server::net::peers::handshake::{Admitted, Handshake};

/// A server that stands for the receiver of one link.
#[derive(Clone)]
pub(crate) struct Inbound {
    /// The link.
    pub link: LinkId,
    /// The size of the cluster.
    pub replicas: usize,
    /// The handshakes in the name of the receiver.
    pub handshake: ProxyHandshake,
    /// Receives the messages.
    pub observer: Observer,
    /// The links whose senders have opened a stream.
    pub dialled: watch::Sender<BTreeSet<LinkId>>,
}

impl Inbound {
    /// Serves until the runtime ends.
    pub(crate) async fn serve(self, listener: TcpListener) {
        let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
        let service = service_fn(move |request| self.clone().route(request));
        // The sender notices a server that has failed.
        Server::builder().serve_with_incoming(service, incoming).await.ok();
    }

    async fn route(self, request: http::Request<Body>) -> Result<http::Response<Body>, Infallible> {
        let mut grpc = Grpc::new(RawCodec).max_decoding_message_size(MESSAGE_MAX);
        Ok(match request.uri().path() {
            DISPATCH => {
                grpc.streaming(service_fn(move |call| self.clone().dispatch(call)), request).await
            }
            HEALTH_CHECK => {
                let serving = || std::future::ready(Ok(Response::new(SERVING)));
                grpc.unary(service_fn(|_: Request<Bytes>| serving()), request).await
            }
            _ => Status::unimplemented("grade passes only Dispatch between replicas").into_http(),
        })
    }

    async fn dispatch(
        self,
        request: Request<Streaming<Bytes>>,
    ) -> Result<Response<BoxStream<'static, Result<Bytes, Status>>>, Status> {
        let (metadata, _, messages) = request.into_parts();
        let Admitted { answer, ends, .. } = self.handshake.admit(&metadata).await?;
        self.dialled.send_if_modified(|dialled| dialled.insert(self.link));
        let end = async move {
            tokio::select! {
                end = ends => end,
                end = self.receive(messages) => end,
            }
        };
        // The response stream stays empty. Polling it reads the messages.
        let responses = stream::once(end).filter_map(async |end| end.err().map(Err));
        let mut response = Response::new(responses.boxed());
        *response.metadata_mut() = answer;
        Ok(response)
    }

    async fn receive(&self, mut messages: Streaming<Bytes>) -> Result<(), Status> {
        let mut reader = StreamReader::new(self.link, self.replicas);
        while let Some(bytes) = messages.message().await? {
            (self.observer)(Observation::Sent(Box::new(reader.read(bytes))));
        }
        Ok(())
    }
}

/// A `HealthCheckResponse` with the status `SERVING`.
const SERVING: Bytes = Bytes::from_static(&[0x08, 1]);
