//! A client's connection to one replica.

pub mod backup;
pub mod list_all;
pub mod members;

use std::error::Error;
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{Stream, StreamExt, TryStreamExt};
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Code, ConnectError, Request, Response, Status};
use tower::util::MapResponse;

use crate::net::formats::limits::{BATCH_MAX, IDENTITY_MAX, VALUE_MAX};
use crate::net::limited_list::LimitedList;
use crate::net::peers::link::reason;
use crate::net::peers::liveness::{Dialer, Distance};
use crate::net::peers::tls::TrustError;
use crate::net::service::answer_size;
use crate::net::service::batching::Batching;
use crate::net::service::busy::BUSY;
use crate::net::service::deadline::MAY_TAKE_EFFECT;
use crate::net::service::{next_number, watch_heartbeat};
use crate::net::wire;
use crate::net::wire::kv_client::KvClient;
use crate::net::wire::replica_client::ReplicaClient;
use crate::security::credentials::Credentials;
use epaxos_protocol::node::WatchUpdate;
use epaxos_protocol::terms::command::{Client, Command, Operation, Outcome, RequestId};

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The client could not connect, or the replica has no room for the call. It has not received the request.
    #[error("{0}")]
    NotConnected(String),
    /// The replica went down before it answered, or serves no clients at present. The request may
    /// still take effect.
    #[error("{0}")]
    Unreachable(String),
    /// The client and the replica do not trust each other. The replica has not received the request,
    /// and a repetition does not help.
    #[error("{0}")]
    Untrusted(String),
    /// The replica rejected the request.
    #[error("rejected: {0}")]
    Rejected(String),
    /// The replica has ended the call at its deadline. The request may still take effect.
    #[error("{0}")]
    Expired(String),
    /// The answer does not match the request.
    #[error("the replica sent an invalid answer")]
    InvalidAnswer,
}

impl CallError {
    /// Returns whether the replica may have accepted the request.
    pub(crate) fn may_take_effect(&self) -> bool {
        !matches!(self, Self::NotConnected(_) | Self::Untrusted(_) | Self::Rejected(_))
    }
}

/// A connection. It opens on first use, and again after it breaks. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Connection {
    stub: ReplicaClient<Channel>,
    batching: Batching,
}

/// The answer to a request.
#[derive(Clone, Debug)]
pub struct Answered {
    /// The outcome of the request.
    pub outcome: Outcome,
    /// A number that would do for a new request, if the outcome is unknown and none of the calls had an effect.
    pub next_number: Option<u64>,
}

impl Answered {
    /// Returns the answer to a request that another call may have delivered, if `is_repeated`.
    pub(crate) fn repeated_if(self, is_repeated: bool) -> Self {
        Self { next_number: self.next_number.filter(|_| !is_repeated), ..self }
    }
}

/// An answer as another implementation has sent it, which may be incomplete or meant for another client.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct VerbatimAnswer {
    /// The identity that the answer names.
    pub identity: String,
    /// The number that the answer names.
    pub number: Option<u64>,
    /// The outcome.
    pub outcome: Option<Outcome>,
}

/// Answers in any order, each with the number of its request.
pub(crate) type Answers = BoxStream<'static, Result<(u64, Outcome), CallError>>;

impl Connection {
    /// Like [`new`](Self::new), without TLS, for a replica at this distance.
    pub fn at_distance(address: &str, distance: Distance) -> Option<Self> {
        Some(Self::from_channel(Dialer::new(address, distance)?.connect_lazy()))
    }

    /// Returns a connection to the replica at `address`, as `host:port`, with TLS if there are credentials. `None`
    /// if the address is invalid. Requires a Tokio runtime.
    pub fn new(address: &str, credentials: Option<&Credentials>) -> Option<Self> {
        let dialer = Dialer::new(address, Distance::Network)?.with_tls(credentials, None);
        Some(Self::from_channel(dialer.connect_lazy()))
    }

    fn from_channel(channel: Channel) -> Self {
        let stub = ReplicaClient::new(channel).max_decoding_message_size(ANSWER_MAX);
        Self { stub, batching: Batching::Allowed }
    }

    /// Returns the same connection, with this wish for its single calls.
    pub(crate) fn with_batching(&self, batching: Batching) -> Self {
        Self { stub: self.stub.clone(), batching }
    }

    /// Proposes one command.
    pub async fn propose(&self, command: &Command) -> Result<Outcome, CallError> {
        Ok(self.propose_within(command, None).await?.outcome)
    }

    /// Proposes one command, and tells the replica the time limit, if there is one.
    pub(crate) async fn propose_within(
        &self,
        command: &Command,
        limit: Option<Duration>,
    ) -> Result<Answered, CallError> {
        let request = || {
            let mut request = self.batching.request(write(command));
            if let Some(limit) = limit {
                request.set_timeout(limit);
            }
            request
        };
        let answer = self.call(|mut stub| async move { stub.propose(request()).await }).await?;
        let next_number = next_number::read(answer.metadata());
        let outcome = answer.into_inner().outcome.ok_or(CallError::InvalidAnswer)?.into();
        Ok(Answered { outcome, next_number })
    }

    /// Proposes several commands as one instance.
    pub async fn propose_batch(&self, commands: &[Command]) -> Result<Vec<Outcome>, CallError> {
        let answers = self.call_batch(commands).await?;
        let outcomes: Option<Vec<_>> =
            answers.into_iter().map(|answer| answer.outcome.map(Into::into)).collect();
        outcomes.filter(|outcomes| outcomes.len() == commands.len()).ok_or(CallError::InvalidAnswer)
    }

    /// Proposes commands as one instance, and returns the answers without checking them.
    pub async fn propose_verbatim(
        &self,
        commands: &[Command],
    ) -> Result<Vec<VerbatimAnswer>, CallError> {
        let answers = match commands {
            [command] => {
                let request = || self.batching.request(write(command));
                let answer = self.call(|mut stub| async move { stub.propose(request()).await });
                vec![answer.await?.into_inner()]
            }
            _ => self.call_batch(commands).await?,
        };
        let verbatim = |wire::ProposeResponse { identity, number, outcome }| VerbatimAnswer {
            identity,
            number,
            outcome: outcome.map(Into::into),
        };
        Ok(answers.into_iter().map(verbatim).collect())
    }

    async fn call_batch(
        &self,
        commands: &[Command],
    ) -> Result<Vec<wire::ProposeResponse>, CallError> {
        let propose = |mut stub: ReplicaClient<Channel>| async move {
            let proposals = commands.iter().map(write).collect();
            let mut request = self.batching.request(LimitedList(proposals));
            request.metadata_mut().insert(answer_size::KEY, MetadataValue::from(ANSWER_MAX));
            stub.propose_batch(request).await
        };
        Ok(self.call(propose).await?.into_inner().answers)
    }

    /// Makes a call, and returns its answer.
    async fn call<T, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        attempt: impl Fn(ReplicaClient<Channel>) -> F,
    ) -> Result<Response<T>, CallError> {
        Ok(send(|| attempt(self.stub.clone())).await?)
    }

    /// Proposes commands as one instance. Returns the outcome of each command, or why it failed.
    pub(crate) async fn propose_together(
        &self,
        commands: Vec<Command>,
    ) -> impl Iterator<Item = (RequestId, Result<Outcome, String>)> + use<> {
        let answers = match &commands[..] {
            [command] => self.propose(command).await.map(|outcome| vec![outcome]),
            commands => self.propose_batch(commands).await,
        };
        commands.into_iter().enumerate().map(move |(index, Command { request, .. })| {
            let result = answers.as_ref().map(|outcomes| outcomes[index].clone());
            (request, result.map_err(ToString::to_string))
        })
    }

    /// Proposes a stream of operations without waiting for their answers. The caller numbers the
    /// operations, and the server answers each with its number. The client is anonymous, so no
    /// operation can be repeated safely.
    pub async fn propose_stream(
        &self,
        operations: impl Stream<Item = (u64, Operation)> + Send + 'static,
    ) -> Result<Answers, CallError> {
        let requests = operations.map(|(number, operation)| wire::ProposeRequest {
            identity: String::new(),
            number: Some(number),
            operation: Some((&operation).into()),
        });
        let answers = self.stub.clone().propose_stream(requests).await?.into_inner();
        let answers = answers.map(|answer| {
            let wire::ProposeResponse { number, outcome, .. } = answer?;
            let number = number.ok_or(CallError::InvalidAnswer)?;
            Ok((number, outcome.ok_or(CallError::InvalidAnswer)?.into()))
        });
        Ok(answers.boxed())
    }
}

/// The updates of a watch.
pub type Updates = BoxStream<'static, Result<WatchUpdate, CallError>>;

/// A connection for watches. It opens on first use, and again after it breaks.
#[derive(Debug)]
pub struct WatchConnection(Channel);

impl WatchConnection {
    /// Like [`Connection::new`].
    pub fn new(address: &str, credentials: Option<&Credentials>) -> Option<Self> {
        let dialer = Dialer::new(address, Distance::Network)?.with_tls(credentials, None);
        Some(Self(dialer.connect_lazy()))
    }

    /// Begins to watch the keys with a prefix. The updates end with an error if the replica falls silent.
    /// Fails if the replica takes more than 10 s to open the watch, three times in a row.
    pub async fn watch(&self, prefix: &str) -> Result<Updates, CallError> {
        let call = || {
            let mut request = Request::new(wire::WatchRequest { prefix: prefix.to_owned() });
            watch_heartbeat::FLAG.set(request.metadata_mut());
            let mut stub = KvClient::new(MapResponse::new(self.0.clone(), watch_heartbeat::expect));
            async move { stub.watch(request).await }
        };
        let is_news = |it: &WatchUpdate| !matches!(it, WatchUpdate::Changes(all) if all.is_empty());
        let read = move |it: wire::WatchResponse| std::future::ready(Ok(it.read().filter(is_news)));
        for _ in 0..WATCH_OPENINGS {
            let start = Instant::now();
            let response = send(&call).await?;
            if start.elapsed() <= WATCH_OPENING_MAX {
                return Ok(response.into_inner().err_into().try_filter_map(read).boxed());
            }
        }
        Err(CallError::Unreachable(format!(
            "the watch took more than {} s to open, {WATCH_OPENINGS} times; ask another replica",
            WATCH_OPENING_MAX.as_secs()
        )))
    }
}

/// The first state of a watch may be as old as its call, and no heartbeat reveals a freeze before it. A watch that
/// takes longer to open is opened again.
const WATCH_OPENING_MAX: Duration = Duration::from_secs(10);

/// How often a client tries to open a watch in time.
const WATCH_OPENINGS: usize = 3;

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        let why = reason(&status);
        match status.code() {
            _ if has_cause::<TrustError>(&status) => Self::Untrusted(why),
            Code::PermissionDenied => Self::Untrusted(why),
            Code::ResourceExhausted if BUSY.is_set(status.metadata()) => Self::NotConnected(why),
            // Only an error of the transport has a cause. tonic gives this code to the GOAWAY of a full replica.
            Code::ResourceExhausted if status.source().is_some() => Self::Unreachable(why),
            Code::InvalidArgument
            | Code::OutOfRange
            | Code::ResourceExhausted
            | Code::Unimplemented => Self::Rejected(why),
            // The caller adds its own advice.
            Code::DeadlineExceeded => {
                Self::Expired(why.trim_end_matches(MAY_TAKE_EFFECT).to_owned())
            }
            _ if has_cause::<ConnectError>(&status) => Self::NotConnected(why),
            _ => Self::Unreachable(why),
        }
    }
}

/// Makes a call. Repeats it on a new connection if the last one closed before the request left: the
/// replica may then say why.
pub(super) async fn send<T, F: Future<Output = Result<T, Status>>>(
    attempt: impl Fn() -> F,
) -> Result<T, Status> {
    let mut answer = attempt().await;
    for _ in 0..REPETITIONS {
        if !answer.as_ref().is_err_and(was_not_sent) {
            break;
        }
        answer = attempt().await;
    }
    answer
}

/// Waits at most `limit` for a call, or for the next response of a stream.
pub async fn in_time<T>(
    limit: Duration,
    call: impl Future<Output = Result<T, CallError>>,
) -> Result<T, CallError> {
    tokio::time::timeout(limit, call).await.unwrap_or_else(|_| {
        let limit = humantime::format_duration(limit);
        Err(CallError::Unreachable(format!("no answer within {limit}")))
    })
}

/// Returns whether the causes of an error include one of type `T`.
fn has_cause<T: Error + 'static>(error: &dyn Error) -> bool {
    causes(error).any(<dyn Error>::is::<T>)
}

/// Returns whether a call failed because its connection closed before the request left.
fn was_not_sent(status: &Status) -> bool {
    causes(status).any(|cause| cause.downcast_ref().is_some_and(hyper::Error::is_canceled))
}

/// Returns the causes of an error, the last one first.
fn causes(error: &dyn Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    std::iter::successors(error.source(), |cause| (*cause).source())
}

/// How often a client repeats a request that has not left.
const REPETITIONS: usize = 3;

/// Returns the request for a command. The replica assigns the numbers of anonymous clients.
fn write(command: &Command) -> wire::ProposeRequest {
    let Command { request, operation } = command;
    let operation: &Operation = operation;
    let (identity, number) = match &request.client {
        Client::Named(name) => (name.to_string(), Some(request.number)),
        Client::Anonymous(_) => (String::new(), None),
    };
    wire::ProposeRequest { identity, number, operation: Some(operation.into()) }
}

/// Size limit of an answer in bytes: a full batch whose gets all return a value of maximum length.
const ANSWER_MAX: usize = BATCH_MAX * (VALUE_MAX + IDENTITY_MAX + answer_size::FRAME);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_replica_has_not_received_a_request_and_a_full_store_rejects_it() {
        let busy = CallError::from(crate::net::service::busy::busy("no room".to_owned()));
        assert_eq!(busy, CallError::NotConnected("no room".to_owned()));
        let full = CallError::from(Status::resource_exhausted("the store is full"));
        assert_eq!(full, CallError::Rejected("the store is full".to_owned()));
    }

    #[test]
    fn the_code_of_a_status_says_whether_a_call_has_expired() {
        for sentence in ["too late", "too late; the request may still take effect"] {
            let expired = CallError::from(Status::deadline_exceeded(sentence));
            assert_eq!(expired, CallError::Expired("too late".to_owned()));
            let other = CallError::from(Status::unavailable(sentence));
            assert_eq!(other, CallError::Unreachable(sentence.to_owned()));
        }
    }
}
