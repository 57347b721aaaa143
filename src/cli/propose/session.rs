//! The requests of one `propose`: their names, and the replicas that receive them.

use std::time::SystemTime;

use crate::cli::arguments::propose::ProposeArguments;
use crate::cli::propose::answer::Answer;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::client::{ClientError, ClusterClient};
use epaxos_server::security::credentials::Credentials;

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
pub(super) struct Session {
    client: ClusterClient,
    recipient: Recipient,
    /// The replica of `--at`, or the number of turns so far.
    replica: usize,
    /// The name of the next request.
    request: RequestId,
    /// Whether no earlier process can have used this name.
    is_new: bool,
}

impl Session {
    /// Creates a session, which connects on first use. Call this on a runtime.
    pub(crate) fn new(
        arguments: &ProposeArguments,
        endpoints: &[String],
        credentials: Option<&Credentials>,
    ) -> Result<Self, ClientError> {
        let request = arguments.request.clone().unwrap_or_else(new_request);
        let client = ClusterClient::connect(endpoints, credentials, arguments.timeout)?;
        let recipient = match arguments.at {
            Some(_) => Recipient::One,
            None if arguments.round_robin => Recipient::RoundRobin,
            None => Recipient::Any,
        };
        let (replica, is_new) = (arguments.at.map_or(0, usize::from), arguments.request.is_none());
        Ok(Self { client, recipient, replica, request, is_new })
    }

    /// Returns the address of a replica that has answered.
    pub(super) fn endpoint(&self, replica: ReplicaId) -> String {
        self.client.endpoints().swap_remove(replica.index())
    }

    /// Proposes an operation under the next number.
    pub(crate) async fn propose(&mut self, operation: Operation) -> Result<Answer, ClientError> {
        let mut command = Command { request: self.request.clone(), operation };
        let at = match self.recipient {
            Recipient::Any => None,
            Recipient::One => Some(self.replica),
            Recipient::RoundRobin => Some(self.replica % self.client.endpoints().len()),
        };
        let at = at.map(ReplicaId::from_index);
        let (replica, outcome) = if self.is_new {
            self.client.propose_new(at, &mut command).await?
        } else {
            self.client.propose(at, &command).await?
        };
        self.request.number = command.request.number.wrapping_add(1);
        self.replica += usize::from(matches!(self.recipient, Recipient::RoundRobin));
        Ok(Answer { replica, command, outcome, next_number: self.client.next_number() })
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
