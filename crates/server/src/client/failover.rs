//! A request that moves to other replicas until one answers.
//!
//! A client cannot tell a frozen replica from a slow one. It therefore leaves each call open, and
//! takes the first complete answer. All calls have the same request name, so a write takes effect at most once.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::{Instant, sleep_until};

use crate::client::{ClientError, NamedClient, RETRY};
use crate::net::client::{Answered, CallError};
use epaxos_protocol::terms::command::{Command, Outcome};

/// Proposes a command of a named client at `clients[first]`, and at the following replicas whenever
/// one fails or is slow. Returns the index of the replica that has answered, and its answer. The time
/// limit of the first client applies to all calls together.
pub async fn propose_at_any(
    clients: &[NamedClient],
    first: usize,
    command: &Command,
) -> Result<(usize, Answered), ClientError> {
    let (start, timeout) = (Instant::now(), clients[first].timeout);
    let patience = PATIENCE.min(timeout / u32::try_from(clients.len()).unwrap_or(u32::MAX));
    let deadline = start + timeout;
    let call = async |index: usize| {
        let limit = deadline.saturating_duration_since(Instant::now());
        (index, clients[index].connection.propose_within(command, Some(limit)).await)
    };
    let (mut attempts, mut calls) = (Attempts::new(clients, first), FuturesUnordered::new());
    let (mut next_call, mut end) = (start, deadline);
    loop {
        // A call at the last moment could only leave it unclear whether the request has left.
        let next = attempts.next().filter(|_| next_call + RETRY.min(patience / 2) < end);
        if next.is_none() && calls.is_empty() {
            break;
        }
        tokio::select! {
            biased;
            () = sleep_until(end) => break,
            Some((index, result)) = calls.next() => {
                if let Ok(answer @ Answered { outcome, .. }) = &result && is_complete(outcome) {
                    return Ok((index, Answered::clone(answer)));
                }
                attempts.close(index, result);
                let now = Instant::now();
                next_call = if attempts.has_untried() { now } else { now + RETRY };
                // After an incomplete answer, the open calls keep all their time: only the call that was
                // executed first gets the values that a transaction has read.
                if attempts.answer.is_none() && attempts.rejection().is_some() {
                    end = end.min(now + patience);
                }
            }
            () = sleep_until(next_call), if next.is_some() => {
                calls.extend(next.map(|index| call(attempts.open(index))));
                next_call = Instant::now() + patience;
            }
        }
    }
    attempts.result(command, timeout)
}

/// Returns whether an outcome lacks nothing. The answer to a repetition may lack what the first call gets.
pub(super) fn is_complete(outcome: &Outcome) -> bool {
    match outcome {
        Outcome::Unknown => false,
        Outcome::Transacted(result) => result.reads.iter().all(|(_, read)| is_complete(read)),
        _ => true,
    }
}

/// The calls of one request.
struct Attempts<'a> {
    clients: &'a [NamedClient],
    /// For each replica, whether a call is open.
    open: Vec<bool>,
    /// For each replica, the error of its last call.
    errors: Vec<Option<CallError>>,
    /// The replica whose turn is next.
    turn: usize,
    /// The best answer so far.
    answer: Option<(usize, Answered)>,
    /// Whether a failed call may have reached its replica.
    maybe_received: bool,
}

impl<'a> Attempts<'a> {
    fn new(clients: &'a [NamedClient], turn: usize) -> Self {
        let (open, errors) = (vec![false; clients.len()], vec![None; clients.len()]);
        Self { clients, open, errors, turn, answer: None, maybe_received: false }
    }

    /// Returns the first replica whose error is of this kind, and the error.
    fn find(&self, is_kind: fn(&CallError) -> bool) -> Option<(usize, &CallError)> {
        let errors = self.errors.iter().enumerate();
        errors.filter_map(|(index, error)| Some((index, error.as_ref()?))).find(|it| is_kind(it.1))
    }

    fn rejection(&self) -> Option<(usize, &CallError)> {
        self.find(|error| matches!(error, CallError::Rejected(_)))
    }

    fn distrust(&self) -> Option<(usize, &CallError)> {
        self.find(|error| matches!(error, CallError::Untrusted(_)))
    }

    /// Returns whether a replica has judged the request, so that further calls do not help.
    fn is_settled(&self) -> bool {
        self.answer.is_some() || self.rejection().is_some()
    }

    fn has_untried(&self) -> bool {
        self.open.iter().zip(&self.errors).any(|(is_open, error)| !is_open && error.is_none())
    }

    /// Returns the replica for another call. Distrust is usually due to the client's own certificate, so
    /// each replica then gets only one call.
    fn next(&self) -> Option<usize> {
        let (count, repeats) = (self.clients.len(), self.distrust().is_none());
        let mut order = (0..count).map(|step| (self.turn + step) % count);
        let is_free =
            |index: &usize| !self.open[*index] && (repeats || self.errors[*index].is_none());
        order.find(is_free).filter(|_| !self.is_settled())
    }

    fn open(&mut self, index: usize) -> usize {
        (self.open[index], self.turn) = (true, index + 1);
        index
    }

    fn close(&mut self, index: usize, result: Result<Answered, CallError>) {
        self.open[index] = false;
        match result {
            Ok(Answered { outcome: Outcome::Unknown, .. }) if self.answer.is_some() => {}
            Ok(answer) => self.answer = Some((index, answer)),
            Err(error) => {
                self.maybe_received |= error.may_take_effect();
                self.errors[index] = Some(error);
            }
        }
    }

    fn result(self, command: &Command, after: Duration) -> Result<(usize, Answered), ClientError> {
        let is_unsure = self.maybe_received || self.open.contains(&true);
        if let Some((index, answer)) = self.answer {
            return Ok((index, answer.repeated_if(is_unsure)));
        }
        let failure = |index: usize, error: Option<&CallError>| {
            let endpoint = self.clients[index].endpoint.to_string();
            match error {
                Some(source) => ClientError::Call { endpoint, source: source.clone() },
                None => ClientError::TimedOut { endpoint, after },
            }
        };
        let error = if let Some((index, error)) = self.rejection().or(self.distrust()) {
            failure(index, Some(error))
        } else {
            let errors = self.errors.iter().enumerate();
            ClientError::NoReplica(errors.map(|(index, it)| failure(index, it.as_ref())).collect())
        };
        let is_unsure = is_unsure && command.operation.is_write();
        Err(if is_unsure { ClientError::Unsure(Box::new(error)) } else { error })
    }
}

/// How long a client waits for a replica before it also calls the next one.
pub(super) const PATIENCE: Duration = Duration::from_millis(500);
