//! Sends answers to waiting clients.

use std::fmt;
use std::sync::Arc;

use tokio::sync::mpsc;
use tokio::sync::oneshot;
use tonic::Status;

use crate::net::formats::convert::ClientRequest;
use crate::net::service::bounds::ConnectionHandle;
use crate::net::service::bounds::budget::Charge;
use crate::net::service::bounds::calls::UNCHARGED_MAX;
use crate::net::wire;
use epaxos_protocol::terms::command::Outcome;
use epaxos_protocol::terms::id::ReplicaId;

/// A client's request, with the responder for its answer.
#[derive(Debug)]
pub(crate) struct PendingRequest {
    /// The request.
    pub request: ClientRequest,
    /// Sends the answer to the client.
    pub responder: Responder,
}

/// Sends the answer to one request. The client may have left in the meantime. If the responder is
/// dropped without an answer, the client learns that the replica is down.
pub(crate) struct Responder {
    replica: ReplicaId,
    /// The connection of the client, and the charge for all requests that arrived together with
    /// this one.
    client: ConnectionHandle,
    charge: Arc<Charge>,
    /// `None` after the answer.
    channel: Option<AnswerChannel>,
}

pub(super) enum AnswerChannel {
    /// A unary call.
    Unary(oneshot::Sender<Result<Charged<Outcome>, Status>>),
    /// One of many requests on a stream, which has room for the answer.
    Stream { answers: mpsc::UnboundedSender<StreamAnswer>, identity: String, number: Option<u64> },
}

/// An answer for a stream. Its value is shared with the store until it is written. Otherwise a
/// client that does not read its answers could make the replica keep a copy for each request.
pub(super) type StreamAnswer = Result<(String, Option<u64>, Charged<Outcome>), Status>;

/// A value with the charges for its memory, while it waits for the client.
#[derive(Debug)]
pub(super) struct Charged<T> {
    pub it: T,
    /// If the outcome is unknown, a number that would do for a new request.
    pub next_number: Option<u64>,
    /// For the request.
    _request: Arc<Charge>,
    /// For the value in the answer.
    _value: Option<Charge>,
}

impl Responder {
    /// Returns the responder for a request to `replica`.
    pub(super) fn new(
        replica: ReplicaId,
        client: ConnectionHandle,
        charge: Arc<Charge>,
        channel: AnswerChannel,
    ) -> Self {
        Self { replica, client, charge, channel: Some(channel) }
    }

    /// Returns whether the client no longer waits.
    pub(crate) fn is_closed(&self) -> bool {
        match &self.channel {
            Some(AnswerChannel::Unary(sender)) => sender.is_closed(),
            Some(AnswerChannel::Stream { answers, .. }) => answers.is_closed(),
            None => true,
        }
    }

    /// Sends the answer, if the client still waits. `next_number` is a number that would do for a new request.
    pub(crate) fn answer(mut self, outcome: Outcome, next_number: Option<u64>) {
        let bytes = outcome.size();
        // The value is in memory already, so it is charged even if the budget is exhausted.
        let value = (bytes > UNCHARGED_MAX).then(|| self.client.requests().force(bytes));
        let outcome =
            Charged { it: outcome, next_number, _request: self.charge.clone(), _value: value };
        match self.channel.take() {
            // Sending fails if the client has left.
            Some(AnswerChannel::Unary(sender)) => drop(sender.send(Ok(outcome))),
            Some(AnswerChannel::Stream { answers, identity, number }) => {
                drop(answers.send(Ok((identity, number, outcome))));
            }
            None => {}
        }
    }

    /// Sends an error instead of an answer.
    pub(crate) fn reject(&mut self, why: &str) {
        self.fail(Status::unavailable(why));
    }

    /// Tells the client that this call has no effect, because the store is full.
    pub(crate) fn reject_as_full(&mut self, why: &str) {
        self.fail(Status::resource_exhausted(why));
    }

    fn fail(&mut self, status: Status) {
        match self.channel.take() {
            Some(AnswerChannel::Unary(sender)) => drop(sender.send(Err(status))),
            Some(AnswerChannel::Stream { answers, .. }) => drop(answers.send(Err(status))),
            None => {}
        }
    }
}

impl Drop for Responder {
    /// A unary call ends when its channel closes. A stream would stay open, and its client would
    /// wait for this answer forever.
    fn drop(&mut self) {
        if let Some(AnswerChannel::Stream { answers, .. }) = self.channel.take() {
            answers.send(Err(down(self.replica))).ok();
        }
    }
}

impl fmt::Debug for Responder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Responder").field("closed", &self.is_closed()).finish()
    }
}

/// Returns the status for clients whose request is open when the replica goes down, and for clients
/// that call a replica that is down. The request may or may not take effect. The client may repeat
/// it under the same identity and number, at any replica.
pub(super) fn down(replica: ReplicaId) -> Status {
    Status::unavailable(format!("{replica} is down"))
}

pub(super) fn response(
    identity: String,
    number: Option<u64>,
    outcome: Outcome,
) -> wire::ProposeResponse {
    wire::ProposeResponse { identity, number, outcome: Some(outcome.into()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::service::bounds::{Bounds, Limits};

    #[tokio::test]
    async fn a_responder_is_closed_when_its_stream_has_ended() {
        let (answers, stream) = mpsc::unbounded_channel();
        let channel = AnswerChannel::Stream { answers, identity: String::new(), number: None };
        let client = Bounds::new(Limits::default()).client();
        let charge = Arc::new(client.requests().force(1));
        let responder = Responder::new(ReplicaId(0), client, charge, channel);
        assert!(!responder.is_closed());
        drop(stream);
        assert!(responder.is_closed());
    }
}
