//! Clients of one replica and of a whole cluster, for tools. Their requests have a name and a number, so
//! they can repeat them safely.

mod cluster; // A client of a whole cluster, which follows its members
mod discovery; // Finds the present members of a cluster, from addresses that may be outdated
mod failover; // A request that moves to other replicas until one answers
pub mod members; // Leads a cluster to the members of a goal
pub mod status; // Asks all members of a cluster whether they serve

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep_until, timeout_at};

pub use self::cluster::ClusterClient;
pub use self::discovery::{Survey, find_members};
pub use self::failover::propose_at_any;
use crate::net::client::{Answered, CallError, Connection};
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;

/// The reason why a proposal failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// The endpoint is not a valid address.
    #[error("\"{0}\" is not an address such as localhost:7000")]
    Endpoint(String),
    /// The replica rejects the request or is unreachable.
    #[error("{endpoint}: {source}")]
    Call {
        /// The endpoint of the replica.
        endpoint: String,
        /// The cause.
        source: CallError,
    },
    /// No answer arrived in time.
    #[error("{endpoint} did not answer within {}", humantime::format_duration(*.after))]
    TimedOut {
        /// The endpoint of the replica.
        endpoint: String,
        /// The time limit.
        after: Duration,
    },
    /// A write failed for one of these reasons, but the replica may have received it.
    #[error("{0}; the write may still take effect, so read the key before you write it again")]
    Unsure(Box<ClientError>),
    /// The request has failed at every replica, for these reasons.
    #[error("no replica has answered: {}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    NoReplica(Vec<ClientError>),
    /// The cluster has no such replica, or the one at its address has other data.
    #[error("{0} is not a member of the cluster")]
    NoMember(ReplicaId),
}

/// A named client of one replica. Clones are cheap and share the numbering.
#[derive(Clone, Debug)]
pub struct NamedClient {
    connection: Connection,
    endpoint: Arc<str>,
    identity: Arc<str>,
    next: Arc<AtomicU64>,
    timeout: Duration,
    /// Whether the replica learns the time limit.
    tells_deadline: bool,
}

impl NamedClient {
    /// Creates a client named `identity` of the replica at `endpoint`, given as `host:port`. The
    /// client connects on first use. With credentials, it uses TLS. Call this on a runtime.
    pub fn connect(
        endpoint: &str,
        identity: &str,
        credentials: Option<&Credentials>,
    ) -> Result<Self, ClientError> {
        let connection = Connection::new(endpoint, credentials);
        Ok(Self {
            connection: connection.ok_or_else(|| ClientError::Endpoint(endpoint.to_owned()))?,
            endpoint: endpoint.into(),
            identity: identity.into(),
            next: Arc::new(AtomicU64::new(1)),
            timeout: TIMEOUT,
            tells_deadline: false,
        })
    }

    /// Sets the time limit for an answer, which is 10 s by default.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Tells the replica the time limit of each call, which costs a timer there. A replica that is not
    /// ready then says why it has not answered.
    #[must_use]
    pub fn telling_deadline(self) -> Self {
        Self { tells_deadline: true, ..self }
    }

    /// Proposes an operation under the next number. If the connection fails, proposes it again
    /// under the same number, until an answer arrives or the time limit ends.
    pub async fn propose(&self, operation: Operation) -> Result<Outcome, ClientError> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let request = RequestId::named(&self.identity, number);
        self.propose_as(&Command { request, operation }).await
    }

    /// Proposes a command under its existing identity.
    pub async fn propose_as(&self, command: &Command) -> Result<Outcome, ClientError> {
        Ok(self.call(command).await?.outcome)
    }

    async fn call(&self, command: &Command) -> Result<Answered, ClientError> {
        let (endpoint, deadline) = (self.endpoint.to_string(), Instant::now() + self.timeout);
        let mut error = ClientError::TimedOut { endpoint: endpoint.clone(), after: self.timeout };
        // Whether the replica may have received the request.
        let mut maybe_received = false;
        let mut end = deadline;
        loop {
            let limit = self.tells_deadline.then(|| end.saturating_duration_since(Instant::now()));
            let source = match timeout_at(end, self.connection.propose_within(command, limit)).await
            {
                Ok(Ok(answer)) => return Ok(answer.repeated_if(maybe_received)),
                // The connection has a timer of its own for such a call.
                Ok(Err(CallError::Unreachable(_))) if limit.is_some() && Instant::now() >= end => {
                    maybe_received = true;
                    break;
                }
                Ok(Err(source)) => source,
                Err(_) => {
                    maybe_received = true;
                    break;
                }
            };
            maybe_received |= source.may_take_effect();
            let may_pass = matches!(source, CallError::NotConnected(_) | CallError::Unreachable(_));
            error = ClientError::Call { endpoint: endpoint.clone(), source };
            if !may_pass || Instant::now() >= deadline {
                break;
            }
            sleep_until(deadline.min(Instant::now() + RETRY)).await;
            end = deadline.max(Instant::now() + ATTEMPT_MIN);
        }
        let is_unsure = maybe_received && command.operation.is_write();
        Err(if is_unsure { ClientError::Unsure(Box::new(error)) } else { error })
    }
}

/// The default time limit for an answer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The time that a further attempt gets, also beyond the time limit. After an interrupted attempt, the
/// client cannot tell whether the request has left.
const ATTEMPT_MIN: Duration = Duration::from_secs(1);

/// The delay before another attempt.
const RETRY: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;
    use crate::net::reserved_port::ReservedPort;

    /// Returns the error message for an operation without an answer.
    fn failure(endpoint: &str, operation: Operation) -> String {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let proposal = async {
            let client = NamedClient::connect(endpoint, "test", None).unwrap();
            client.with_timeout(Duration::from_millis(300)).propose(operation).await
        };
        runtime.block_on(proposal).unwrap_err().to_string()
    }

    #[test]
    fn the_error_of_a_write_says_whether_it_may_take_effect() {
        // This server accepts connections and never answers.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = silent.local_addr().unwrap().to_string();
        let timeout = format!("{endpoint} did not answer within 300ms");
        let warning =
            "; the write may still take effect, so read the key before you write it again";
        assert_eq!(failure(&endpoint, Operation::put("x", "1")), format!("{timeout}{warning}"));
        assert_eq!(failure(&endpoint, Operation::delete("x")), format!("{timeout}{warning}"));
        assert_eq!(failure(&endpoint, Operation::get("x")), timeout);
        // This port refuses connections, and no other test can take it.
        let closed = ReservedPort::new().unwrap();
        let endpoint = closed.address().to_string();
        let error = failure(&endpoint, Operation::put("x", "1"));
        assert!(error.contains("Connection refused"), "{error}");
        assert!(!error.contains("take effect"), "{error}");
    }
}
