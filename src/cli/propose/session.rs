//! The requests of one `propose`: their names, and the replicas that receive them.

use std::time::SystemTime;

use crate::cli::arguments::propose::ProposeArguments;
use crate::cli::propose::answer::Answer;
use crate::node::client::{ClientError, NamedClient, propose_at_any};
use crate::security::credentials::Credentials;
use epaxos_protocol::command::{Command, Operation, RequestId};
use epaxos_protocol::id::ReplicaId;

/// How a session chooses the replica for a request.
#[derive(Clone, Copy, Debug)]
enum Recipient {
    /// Always the same replica.
    One,
    /// Each replica in turn.
    RoundRobin,
    /// The replica that has answered last, and the others if it does not answer.
    Any,
}

/// A client of a whole cluster.
#[derive(Debug)]
pub struct Session {
    clients: Vec<NamedClient>,
    recipient: Recipient,
    /// The index of the replica for the next request.
    replica: usize,
    /// The name of the next request.
    request: RequestId,
}

impl Session {
    /// Creates a session, which connects on first use. Call this on a runtime.
    pub fn new(
        arguments: &ProposeArguments,
        endpoints: &[String],
        credentials: Option<&Credentials>,
    ) -> Result<Self, ClientError> {
        let request = arguments.request.clone().unwrap_or_else(new_request);
        let identity = request.client.to_string();
        let connect = |endpoint: &String| {
            let client = NamedClient::connect_with(endpoint, &identity, credentials)?;
            Ok(client.with_timeout(arguments.timeout).telling_deadline())
        };
        let clients = endpoints.iter().map(connect).collect::<Result<_, ClientError>>()?;
        let recipient = match arguments.at {
            Some(_) => Recipient::One,
            None if arguments.round_robin => Recipient::RoundRobin,
            None => Recipient::Any,
        };
        Ok(Self { clients, recipient, replica: arguments.at.map_or(0, usize::from), request })
    }

    /// Proposes an operation under the next number.
    pub async fn propose(&mut self, operation: Operation) -> Result<Answer, ClientError> {
        let command = Command { request: self.request.clone(), operation };
        self.request.number = self.request.number.wrapping_add(1);
        let (index, outcome) = match self.recipient {
            Recipient::Any => propose_at_any(&self.clients, self.replica, &command).await?,
            Recipient::One | Recipient::RoundRobin => {
                (self.replica, self.clients[self.replica].propose_as(&command).await?)
            }
        };
        let step = usize::from(matches!(self.recipient, Recipient::RoundRobin));
        self.replica = (index + step) % self.clients.len();
        Ok(Answer { replica: ReplicaId::from_index(index), command, outcome })
    }
}

/// Returns the first request of a new client. The time makes its name unique: a second process with
/// the same name and numbers would seem to repeat the requests of the first. The numbers start at the
/// time too, because a replica that has forgotten many clients treats low numbers as possibly used.
#[expect(clippy::disallowed_methods, reason = "for unique identities, not for the protocol")]
fn new_request() -> RequestId {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let micros = u64::try_from(now.as_micros()).unwrap_or(u64::MAX);
    RequestId::named(&format!("propose-{}-{micros}", std::process::id()), micros)
}
