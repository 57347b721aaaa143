//! The end of a link that dials its receiver.

use std::time::Duration;

use prost::bytes::Bytes;
use tokio::sync::mpsc::UnboundedReceiver;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};

use crate::proxies::introductions::ProxyHandshake;
use crate::proxies::observation::{Observation, Observer};
use crate::proxies::raw::{DISPATCH, HEALTH_CHECK, RawCodec};
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::command::shown;
use epaxos_server::net::peers::handshake::Handshake;

/// A client that stands for the sender of one link.
pub(crate) struct Outbound {
    /// The link.
    pub link: LinkId,
    /// The endpoint of the receiver.
    pub endpoint: Endpoint,
    /// The handshakes in the name of the sender.
    pub handshake: ProxyHandshake,
    /// Learns of messages that the receiver has not taken.
    pub observer: Observer,
}

impl Outbound {
    /// Writes the queue to a stream, and replaces a stream that ends. Returns when the queue closes.
    pub(crate) async fn carry(self, mut queue: UnboundedReceiver<Bytes>) {
        let LinkId { from, to } = self.link;
        let mut first = None;
        loop {
            let (writer, messages) = futures::channel::mpsc::unbounded();
            let mut has_written = false;
            let write = async {
                while let Some(bytes) =
                    if first.is_some() { first.take() } else { queue.recv().await }
                {
                    has_written = true;
                    // This fails only after the call has ended.
                    writer.unbounded_send(bytes).ok();
                }
            };
            let end = tokio::select! {
                end = self.call(messages) => end,
                () = write => return,
            };
            if let Err(status) = &end {
                self.handshake.ended(to, status);
            }
            if has_written {
                let reason = end.map_or_else(|status| describe(&status), |()| RETURNED.to_owned());
                let sentence = format!("{to} does not accept the messages of {from}: {reason}");
                (self.observer)(Observation::Refused(to, sentence));
            }
            match tokio::time::timeout(REDIAL_AFTER, queue.recv()).await {
                Ok(None) => return,
                next => first = next.ok().flatten(),
            }
        }
    }

    /// Calls `Dispatch`, and waits for its end. The messages leave at once, because some servers
    /// send no response headers before their first message.
    async fn call(
        &self,
        messages: futures::channel::mpsc::UnboundedReceiver<Bytes>,
    ) -> Result<(), Status> {
        let mut request = Request::new(messages);
        *request.metadata_mut() = self.handshake.introduce(self.link.to).await;
        let path = PathAndQuery::from_static(DISPATCH);
        let response = connect(&self.endpoint).await?.streaming(request, path, RawCodec).await?;
        self.handshake.check_answer(self.link.to, response.metadata()).ok();
        let mut responses = response.into_inner();
        while responses.message().await?.is_some() {}
        Ok(())
    }
}

/// Waits until a gRPC server answers at an endpoint. A process may listen long before it serves.
pub(crate) async fn wait_until_serving(endpoint: &Endpoint) {
    let check = async || {
        let path = PathAndQuery::from_static(HEALTH_CHECK);
        connect(endpoint).await?.unary(Request::new(Bytes::new()), path, RawCodec).await
    };
    // Only an error of the connection has a source. Any other one is an answer.
    while check().await.is_err_and(|status| std::error::Error::source(&status).is_some()) {
        tokio::time::sleep(PROBE_AFTER).await;
    }
}

async fn connect(endpoint: &Endpoint) -> Result<Grpc<Channel>, Status> {
    let failed = |error: tonic::transport::Error| Status::from_error(error.into());
    let mut grpc = Grpc::new(endpoint.connect().await.map_err(failed)?);
    grpc.ready().await.map_err(failed)?;
    Ok(grpc)
}

fn describe(status: &Status) -> String {
    let message = shown::quoted(status.message());
    match status.code() {
        Code::Unimplemented => format!("Dispatch is not implemented: {message}"),
        code => format!("Dispatch failed with {code:?}: {message}"),
    }
}

const RETURNED: &str = "its Dispatch handler returned before the stream ended";

/// The time after which a link without messages replaces its stream.
const REDIAL_AFTER: Duration = Duration::from_millis(250);

/// The interval between two attempts to reach a server.
const PROBE_AFTER: Duration = Duration::from_millis(20);
