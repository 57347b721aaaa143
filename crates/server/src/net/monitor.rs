//! Sessions of monitors in other processes: the Monitor service, and its client.
//!
//! A session carries encoded messages in both directions. This module does not know their contents.

use std::fmt;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Request, Response, Status, Streaming};

use crate::net::client::CallError;
use crate::net::client::members::{MemberState, MembersError};
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::service::bounds::calls::AdmittedCall;
use crate::net::service::diagnostics::{Diagnosis, Figures};
use crate::net::service::health::Health;
use crate::net::wire::attach_request::Request as Content;
use crate::net::wire::diagnostics_server::Diagnostics;
use crate::net::wire::monitor_client::MonitorClient;
use crate::net::wire::monitor_server::Monitor;
use crate::net::wire::status_response::Trouble;
use crate::net::wire::{self, AttachRequest, AttachResponse};
use crate::security::credentials::Credentials;
use crate::world;
use epaxos_protocol::replica::{CopyOrder, ListOrder};
use epaxos_protocol::terms::command::{Page, RequestId};
use epaxos_protocol::terms::epoch::ChangeRequest;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::SnapshotContent;

/// The introduction of a monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MonitorHello {
    /// The format of the encoded messages.
    pub format: String,
    /// The name under which other monitors see the changes of this one.
    pub name: String,
    /// Whether the replica refuses all operations of this monitor.
    pub read_only: bool,
    /// Whether the monitor has seen events of an earlier session. It then always needs the state of
    /// the replica, which may be a new process.
    pub resumes: bool,
}

/// One end of a session.
pub(crate) struct MonitorStream {
    /// The messages of the other end. The error says why the session has ended.
    pub incoming: BoxStream<'static, Result<Vec<u8>, CallError>>,
    /// The messages to the other end.
    pub outgoing: mpsc::Sender<Vec<u8>>,
}

impl fmt::Debug for MonitorStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MonitorStream").finish_non_exhaustive()
    }
}

/// Serves the monitors of one replica.
pub(crate) trait MonitorHost: fmt::Debug + Send + Sync {
    /// Returns the format of the encoded messages that the host understands.
    fn format(&self) -> String;

    /// Passes an order to the replica, for the Backup service.
    fn order_copy(&self, order: CopyOrder) -> BoxFuture<'_, ()>;

    /// Returns the next part of the ordered copy, unless the replica has dropped it.
    fn read_copy(&self) -> BoxFuture<'_, Option<SnapshotContent>>;

    /// Passes an order to the replica, for `Kv.ListAll`.
    fn pin_list(&self, order: ListOrder) -> BoxFuture<'_, ()>;

    /// Returns the next page of a pinned list, unless the replica has dropped it.
    fn read_pinned_page(&self, moment: RequestId) -> BoxFuture<'_, Option<Page>>;

    /// Serves a monitor until it leaves.
    fn serve(&self, hello: MonitorHello, stream: MonitorStream) -> BoxFuture<'static, ()>;

    /// Returns the state of the replica for the Diagnostics service.
    fn diagnose(&self) -> BoxFuture<'_, Diagnosis>;

    /// Returns the state of the replica for the Members service.
    fn describe_members(&self) -> BoxFuture<'_, Result<MemberState, MembersError>>;

    /// Begins a change for the Members service.
    fn change_members(&self, request: ChangeRequest) -> BoxFuture<'_, Result<(), MembersError>>;
}

/// The Monitor, Diagnostics and Members services of one replica.
#[derive(Clone, Debug)]
pub(super) struct MonitorService {
    pub me: ReplicaId,
    pub host: Arc<dyn MonitorHost>,
    pub cancel: CancellationToken,
}

#[tonic::async_trait]
impl Diagnostics for MonitorService {
    async fn status(
        &self,
        _: Request<wire::StatusRequest>,
    ) -> Result<Response<wire::StatusResponse>, Status> {
        let Diagnosis { health, version, figures, durable } = self.host.diagnose().await;
        Ok(Response::new(wire::StatusResponse {
            replica: self.me.0.into(),
            version,
            trouble: match health {
                Health::Ready => None,
                Health::Unready(reason) => Some(Trouble::Unready(reason.to_string())),
                Health::Failed(reason) => Some(Trouble::Failed(reason.to_string())),
            },
            figures: figures.map(|Figures { lag, keys, bytes }| wire::Figures { lag, keys, bytes }),
            durable,
        }))
    }
}

#[tonic::async_trait]
impl Monitor for MonitorService {
    type AttachStream = BoxStream<'static, Result<AttachResponse, Status>>;

    async fn attach(
        &self,
        request: Request<Streaming<AttachRequest>>,
    ) -> Result<Response<Self::AttachStream>, Status> {
        let call = request.extensions().get::<AdmittedCall>();
        let call = call.expect("the server admits every call").clone();
        let mut requests = request.into_inner();
        let first = requests.next().await.transpose()?;
        let Some(AttachRequest { request: Some(Content::Hello(hello)) }) = first else {
            return Err(Status::invalid_argument("the first request of a monitor is its hello"));
        };
        let wire::MonitorHello { format, name, read_only, resumes } = hello;
        if format != self.host.format() {
            let (me, own) = (self.me, self.host.format());
            return Err(Status::failed_precondition(format!(
                "{me} reports its events in version {own}, which this monitor does not read; \
                 upgrade the older of the two programs"
            )));
        }
        let (outgoing, messages) = mpsc::channel(QUEUE);
        let incoming = requests.filter_map(move |request| {
            call.settle();
            std::future::ready(match request {
                Ok(AttachRequest { request: Some(Content::Message(message)) }) => Some(Ok(message)),
                Ok(_) => None,
                Err(status) => Some(Err(CallError::from(status))),
            })
        });
        let stream = MonitorStream { incoming: incoming.boxed(), outgoing };
        let serving = self.host.serve(MonitorHello { format, name, read_only, resumes }, stream);
        let cancel = self.cancel.clone();
        world::spawn(async move { _ = cancel.run_until_cancelled(serving).await });
        let parts = received(messages).flat_map(|message| stream::iter(split(&message)));
        Ok(Response::new(parts.map(Ok).boxed()))
    }
}

/// Returns the messages of a queue.
fn received(mut queue: mpsc::Receiver<Vec<u8>>) -> impl Stream<Item = Vec<u8>> {
    stream::poll_fn(move |context| queue.poll_recv(context))
}

/// Splits a message into responses of a limited size.
fn split(message: &[u8]) -> Vec<AttachResponse> {
    let count = message.len().div_ceil(PART_MAX);
    let parts = message.chunks(PART_MAX).enumerate();
    parts
        .map(|(index, part)| AttachResponse { part: part.to_vec(), continues: index + 1 < count })
        .collect()
}

/// Opens a session with the replica `id` at `address`, as `host:port`.
pub(crate) async fn attach(
    address: &str,
    id: ReplicaId,
    credentials: Option<&Credentials>,
    hello: MonitorHello,
) -> Result<MonitorStream, CallError> {
    let dialer = Dialer::new(address, Distance::Network);
    let invalid = || CallError::NotConnected(format!("{address:?} is not an address"));
    let dialer = dialer.ok_or_else(invalid)?.with_tls(credentials, Some(id));
    let MonitorHello { format, name, read_only, resumes } = hello;
    let hello = wire::MonitorHello { format, name, read_only, resumes };
    let (outgoing, messages) = mpsc::channel(QUEUE);
    let messages = received(messages).map(Content::Message);
    let requests = stream::iter([Content::Hello(hello)]).chain(messages);
    let requests = requests.map(|request| AttachRequest { request: Some(request) });
    let responses = match MonitorClient::new(dialer.connect_lazy()).attach(requests).await {
        Err(status) if status.code() == Code::Unimplemented => {
            return Err(CallError::Rejected(NO_SERVICE.to_owned()));
        }
        responses => responses?,
    };
    Ok(MonitorStream { incoming: join(responses.into_inner()).boxed(), outgoing })
}

/// Joins the parts of messages.
fn join(
    parts: impl Stream<Item = Result<AttachResponse, Status>>,
) -> impl Stream<Item = Result<Vec<u8>, CallError>> {
    let mut message = Vec::new();
    parts.filter_map(move |part| {
        std::future::ready(match part {
            Ok(AttachResponse { part, continues }) => {
                message.extend_from_slice(&part);
                (!continues).then(|| Ok(std::mem::take(&mut message)))
            }
            Err(status) => Some(Err(status.into())),
        })
    })
}

const NO_SERVICE: &str = "the process has no service for monitors. To watch replicas of another \
    implementation, end them, and let the monitor start them: epaxos-tui attach --start './run {id} {config}'";

/// The maximum size of a part, in bytes.
const PART_MAX: usize = 1 << 20;

/// The number of messages that may wait in each direction.
const QUEUE: usize = 16;

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn large_messages_have_several_parts() {
        let messages = [vec![1; 2 * PART_MAX + 1], vec![2], vec![3; PART_MAX]];
        let parts: Vec<_> = messages.iter().flat_map(|message| split(message)).collect();
        assert_eq!(parts.len(), 5);
        let joined = join(stream::iter(parts.into_iter().map(Ok)));
        let joined: Vec<_> = joined.map(|message| message.expect("no error")).collect().await;
        assert!(joined == messages);
    }
}
