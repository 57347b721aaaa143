//! The clients of external replicas: sends their requests, and checks their answers.

use crate::calls::Origin;
use crate::external_cluster::{ExternalCluster, InboxItem};
use crate::finding::Finding;
use crate::rules::Scope;
use epaxos_observe::control::cluster::requests;
use epaxos_observe::control::request::ProposalResult;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_protocol::event::Reply;
use epaxos_protocol::terms::command::{Client, Command, Operation, Outcome, RequestId, shown};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::{CallError, VerbatimAnswer};

impl ExternalCluster {
    /// Proposes commands as one instance, without waiting for the reaction of the replica.
    pub(crate) fn request(&mut self, at: ReplicaId, commands: Vec<Command>) {
        self.send_proposals(at, &commands);
        self.step(at, StepInput::Propose(commands), Vec::new());
    }

    /// Sends proposals. Their answers arrive in the inbox.
    pub(super) fn send_proposals(&mut self, at: ReplicaId, commands: &[Command]) {
        if let Some(report) = self.load.submission(at, commands) {
            self.report(report);
        }
        for command in commands {
            self.calls.record_request(command);
            self.inferred.record_request(&command.operation);
            self.rules.requested(at, command);
            self.open.insert(command.request.clone(), (at, command.clone()));
        }
        let connection = self.connections[at.index()].clone();
        let outbox = self.outbox.clone();
        let commands = commands.to_vec();
        let requests = requests(&commands);
        let call = self.runtime.spawn(async move {
            let answers = match connection.propose_verbatim(&commands).await {
                Ok(answers) if answers.len() == commands.len() => Ok(answers),
                Ok(answers) => {
                    Err(format!("a batch of {} has {} answers", commands.len(), answers.len()))
                }
                Err(error) => Err(error.to_string()),
            };
            for (index, command) in commands.into_iter().enumerate() {
                let answer = answers.as_ref().map(|all| all[index].clone()).map_err(String::clone);
                // The cluster may have been dropped.
                outbox.send(InboxItem::Answer(command.request, answer)).ok();
            }
        });
        self.clients.extend(requests.into_iter().map(|request| (request, call.abort_handle())));
    }

    /// Cancels the calls that have no answer yet.
    pub(crate) fn cancel_requests(&mut self) {
        self.open.clear();
        for call in std::mem::take(&mut self.clients).into_values() {
            call.abort();
        }
    }

    /// Returns the origin of the answer to a request.
    pub(crate) fn origin(&self, request: &RequestId) -> Option<Origin> {
        self.calls.origin(request)
    }

    pub(super) fn take_answer(
        &mut self,
        request: &RequestId,
        answer: Result<VerbatimAnswer, String>,
    ) {
        let Some((at, command)) = self.open.remove(request) else { return };
        self.clients.remove(request);
        let instance = self.rules.ledger().carriers(at, &command).last().map(|(id, _)| *id);
        let result = answer.and_then(|answer| self.check_answer(at, &command, answer));
        match &result {
            Ok(outcome) => {
                let origin = Origin { replica: at, instance, step: self.view.log.len() + 1 };
                self.calls.record_answer(&command, outcome, origin);
                let reply = Reply {
                    command,
                    outcome: outcome.clone(),
                    commit_latency: None,
                    execute_latency: None,
                    path: None,
                };
                self.step(at, StepInput::Wake, vec![Effect::Reply(reply)]);
            }
            Err(error) if self.is_up(at) => {
                let operation = &command.operation;
                let error = shown::lines(error).replace('\n', " ");
                let sentence = format!("{operation} failed at {at}: {error}");
                let finding =
                    Finding::from(sentence).by([at]).involving(instance).on(operation.key());
                self.first_refusal.get_or_insert(finding.after(Some(self.view.log.len())));
            }
            Err(_) => {}
        }
        if !self.load.take_answer(request, &result) {
            self.report(Report::Answer(ProposalResult { request: request.clone(), result }));
        }
    }

    /// Keeps a report for a monitor, and applies it to the proposals.
    pub(super) fn report(&mut self, report: Report) {
        self.answers.extend(self.proposals.apply(&report));
        self.reports.push(report);
    }

    /// Checks an answer, and returns its outcome.
    fn check_answer(
        &mut self,
        at: ReplicaId,
        command: &Command,
        answer: VerbatimAnswer,
    ) -> Result<Outcome, String> {
        let operation = &command.operation;
        let early = self.rules.answered(at, command);
        let misdirected = other_client(command, &answer).map(|named| {
            let sentence = format!("{at} answered {operation} of {} with {named}", command.request);
            Finding::from(sentence).by([at]).on(operation.key())
        });
        if let Some(finding) = misdirected.or(early) {
            self.find(finding);
        }
        match (self.rules.scope(), answer.outcome) {
            (Scope::Store, None) => Err("the answer has no outcome".to_owned()),
            (Scope::Store, Some(outcome)) if !fits(operation, &outcome) => {
                Err(format!("the outcome \"{outcome}\" belongs to another kind of operation"))
            }
            (Scope::Lesson, None) => Err(CallError::InvalidAnswer.to_string()),
            (_, outcome) => Ok(outcome.unwrap_or(Outcome::Written)),
        }
    }
}

/// Describes the client that an answer names, if that is not the one of the command.
fn other_client(command: &Command, answer: &VerbatimAnswer) -> Option<String> {
    let Client::Named(name) = &command.request.client else { return None };
    if !answer.identity.is_empty() && answer.identity != **name {
        return Some(format!("the identity {} of another client", shown::quoted(&answer.identity)));
    }
    let other = answer.number.filter(|number| *number != command.request.number)?;
    Some(format!("the number {other} of another request"))
}

/// Returns whether a put, a get or a delete can have an outcome.
fn fits(operation: &Operation, outcome: &Outcome) -> bool {
    match outcome {
        Outcome::Written => operation.is_write(),
        Outcome::Found(_) | Outcome::NotFound => !operation.is_write(),
        _ => false,
    }
}
