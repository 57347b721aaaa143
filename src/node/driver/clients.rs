//! The clients of one replica: their proposals, and the responders for the answers.

use std::sync::Arc;

use crate::net::server::PendingRequest;
use crate::net::{convert, limits};
use crate::node::batcher::Capacity;
use crate::node::driver::Driver;
use crate::node::driver::outbox::Outbox;
use epaxos_core::observe::cluster_event::StepInput;
use epaxos_protocol::command::{Client, Command, RequestId};
use epaxos_protocol::event::Reply;
use epaxos_protocol::host::HostError;
use epaxos_protocol::prefetch::{PREFETCHED, PrefetchedKeys};
use epaxos_protocol::replica::Input;
use epaxos_protocol::space::Row;
use epaxos_protocol::time::Time;

impl Driver {
    /// Returns the number of proposed requests without an answer.
    pub(super) fn open_requests(&self) -> usize {
        self.responders.len() + self.anonymous_responders.len()
    }

    /// Returns whether to look for more proposals for a batch. A client that sends one request after
    /// another would only lose time.
    pub(super) fn expects_more_proposals(&self) -> bool {
        self.last_batch != 1 || self.batcher.len() + self.open_requests() > 1
    }

    /// Proposes all collected requests in as few instances as possible.
    pub(super) fn propose_collected(&mut self) {
        let capacity = Capacity { commands: limits::BATCH_MAX, bytes: limits::BATCH_BYTES_MAX };
        let bytes = |proposal: &PendingRequest| convert::size(&proposal.request.operation);
        while let Some(batch) = self.batcher.take(capacity, bytes) {
            let count = batch.iter().map(Vec::len).sum();
            self.last_batch = count;
            self.propose(self.clock.now(), count, batch.into_iter().flatten());
        }
    }

    /// Proposes each request as an instance of its own.
    pub(super) fn propose_separately(&mut self, proposals: Vec<PendingRequest>) {
        if proposals.len() > 1
            && let Some(replica) = self.host.replica()
        {
            for some in proposals.chunks(PREFETCHED) {
                let keys: PrefetchedKeys =
                    some.iter().map(|it| it.request.operation.key()).collect();
                replica.prefetch_conflicts(&keys);
            }
        }
        // Steps without a report share one reading of the clock, like those for messages.
        let arrived = self.delivers_directly().then(|| self.clock.now());
        for proposal in proposals {
            let now = arrived.unwrap_or_else(|| self.clock.now());
            self.propose(now, 1, std::iter::once(proposal));
        }
    }

    /// Proposes `count` requests as one instance.
    pub(super) fn propose(
        &mut self,
        now: Time,
        count: usize,
        proposals: impl Iterator<Item = PendingRequest>,
    ) {
        if let Some(why) = self.reason_not_serving().or_else(|| self.reason_not_leading()) {
            for mut proposal in proposals {
                proposal.responder.reject(&why);
            }
            return;
        }
        // If the replica is down, this drops the responders, which informs the clients.
        if self.host.is_up() {
            self.catch_panic(|it| {
                let mut commands = Vec::with_capacity(count);
                commands.extend(proposals.map(|proposal| it.register(proposal)));
                let is_reporting = it.subscribers.is_reporting();
                let reported = is_reporting.then(|| StepInput::Propose(commands.clone()));
                it.step(now, reported, Input::Propose(commands));
            })
            .ok();
        }
    }

    /// Gives an identity to an anonymous request, and stores the responder for the answer.
    fn register(&mut self, pending: PendingRequest) -> Command {
        let PendingRequest { request, responder } = pending;
        let Some(id) = request.id else {
            let number = self.next_anonymous;
            self.next_anonymous += 1;
            self.anonymous_responders.insert(number, responder);
            let id = RequestId::anonymous(self.host.id(), number);
            return Command { request: id, operation: request.operation };
        };
        let command = Command { request: id, operation: request.operation };
        let responders = self.responders.entry(command.clone()).or_default();
        // Remove the responders of earlier attempts that the client has given up.
        responders.retain(|responder| !responder.is_closed());
        responders.push(responder);
        command
    }

    /// Returns the reason if the replica is up but serves no clients.
    pub(super) fn reason_not_serving(&self) -> Option<Arc<str>> {
        let is_lagging = |error: &HostError| matches!(error, HostError::Lagging(_));
        let lagging = || self.host.check_serves().err().filter(is_lagging);
        let lagging = || lagging().map(|error| error.to_string().into());
        self.exclusion().cloned().or_else(lagging)
    }

    /// Returns the reason if the replica takes no part in the protocol: it cannot store its state,
    /// or other replicas reject it.
    pub(super) fn exclusion(&self) -> Option<&Arc<str>> {
        self.outbox.as_ref().and_then(Outbox::failure).or(self.rejection.as_ref())
    }

    /// Returns the reason if the replica accepts no new commands, but still answers earlier ones.
    pub(super) fn reason_not_leading(&self) -> Option<Arc<str>> {
        let is_full = |error: &HostError| matches!(error, HostError::Full(_));
        let error = self.host.check_leads().err().filter(is_full)?;
        Some(error.to_string().into())
    }

    /// If the replica can no longer serve clients, because it lags too far behind or others reject
    /// it, sends the reason to all waiting clients.
    pub(super) fn reject_waiting_clients(&mut self) {
        let is_lagging = self.host.replica().is_some_and(|replica| replica.missing().is_some());
        if !is_lagging && self.exclusion().is_none() || self.open_requests() == 0 {
            return;
        }
        if let Some(why) = self.reason_not_serving() {
            let named = self.responders.values_mut().flatten();
            let responders = named.chain(self.anonymous_responders.values_mut());
            responders.for_each(|responder| responder.reject(&why));
            self.drop_responders();
        }
    }

    /// Sends an answer to the clients that wait for it.
    pub(super) fn answer(&mut self, reply: Reply) {
        self.stats.answer(&reply);
        if let Client::Anonymous(_) = reply.command.request.client {
            let number = reply.command.request.number;
            if let Some(responder) = self.anonymous_responders.remove(number) {
                responder.answer(reply.outcome);
            }
            return;
        }
        for responder in self.responders.remove(&reply.command).into_iter().flatten() {
            responder.answer(reply.outcome.clone());
        }
    }

    /// Drops all responders. Each waiting client receives an error.
    pub(super) fn drop_responders(&mut self) {
        self.responders.clear();
        self.anonymous_responders = Row::default();
    }
}
