//! Requests of clients: which clients wait for an answer, and the outcomes of requests that a
//! client may repeat.
//!
//! An anonymous request leaves no record. Its number starts at random in each process, so an answer for an earlier
//! process never matches. The numbers start at 0 if all replicas share one process, where the durable state survives a
//! crash.

mod numbers;
mod outcomes;
mod writes;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::event::Reply;
use crate::image::RequestImage;
use crate::replica::Output;
use crate::rules::Rules;
use crate::terms::command::{Client, Command, Operation, Outcome, RequestId};
use crate::terms::id::ReplicaId;
use crate::terms::instance::Path;
use crate::terms::instance_space::Row;
use crate::terms::stored_writes::StoredWrites;
use crate::terms::time::Time;
use crate::util::thresholds::Thresholds;

use self::outcomes::RequestOutcomes;

pub use self::writes::{REMEMBERED_WRITES, record_growth_max};

/// The open and the past requests that a replica knows.
///
/// A request is a repetition only if its client, its number *and* its operation match. Two
/// operations under one number are two requests: nothing orders them, so if replicas dropped the
/// second one, some would drop one operation and some the other.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Requests {
    me: ReplicaId,
    /// The outcomes of executed commands of named clients. All replicas that have executed the same
    /// commands know the same outcomes of writes, so a repeated write has no effect at any of them.
    remembered: RequestOutcomes,
    /// The commands of named clients that arrived here and are not executed. A crash loses them,
    /// like the next field, together with the connections of the clients.
    named: BTreeMap<Command, OpenRequest>,
    /// The commands of anonymous clients, by request number.
    anonymous: Row<(Operation, OpenRequest)>,
}

/// A command that arrived at this replica and is not executed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct OpenRequest {
    proposed: Time,
    /// How long the replica has held the command back.
    held: Duration,
    committed: Option<(Time, Path)>,
    /// The answer, if the client received it before execution.
    answered: Option<Outcome>,
}

impl OpenRequest {
    /// Returns the answer to the client. `executed` is `None` before execution.
    fn reply(&self, command: &Command, outcome: Outcome, executed: Option<Time>) -> Reply {
        let latency = |time: Time| time.since(self.proposed);
        Reply {
            command: command.clone(),
            outcome,
            commit_latency: self.committed.map(|(time, _)| latency(time).saturating_sub(self.held)),
            execute_latency: executed.map(latency),
            path: self.committed.map(|(_, path)| path),
        }
    }
}

impl Requests {
    /// Returns an empty record for the replica `me`.
    pub(super) fn new(me: ReplicaId) -> Self {
        let remembered = RequestOutcomes::default();
        Self { me, remembered, named: BTreeMap::new(), anonymous: Row::default() }
    }

    /// Records that a new command has arrived here.
    pub(super) fn open(&mut self, command: &Command, now: Time) {
        let open =
            OpenRequest { proposed: now, held: Duration::ZERO, committed: None, answered: None };
        match command.request.client {
            Client::Named(_) => drop(self.named.insert(command.clone(), open)),
            Client::Anonymous(_) => {
                let Command { request, operation } = command;
                self.anonymous.insert(request.number, (operation.clone(), open));
            }
        }
    }

    fn get(&self, command: &Command) -> Option<&OpenRequest> {
        match command.request.client {
            Client::Named(_) => self.named.get(command),
            Client::Anonymous(at) if at != self.me => None,
            Client::Anonymous(_) => {
                let (operation, open) = self.anonymous.get(command.request.number)?;
                (*operation == command.operation).then_some(open)
            }
        }
    }

    fn get_mut(&mut self, command: &Command) -> Option<&mut OpenRequest> {
        match command.request.client {
            Client::Named(_) => self.named.get_mut(command),
            Client::Anonymous(at) if at != self.me => None,
            Client::Anonymous(_) => {
                let (operation, open) = self.anonymous.get_mut(command.request.number)?;
                (*operation == command.operation).then_some(open)
            }
        }
    }

    fn close(&mut self, command: &Command) -> Option<OpenRequest> {
        match command.request.client {
            Client::Named(_) => self.named.remove(command),
            Client::Anonymous(_) => {
                self.get(command)?;
                self.anonymous.remove(command.request.number).map(|(_, open)| open)
            }
        }
    }

    /// Returns the record of the replica `me` with these writes, or `None` if a record is invalid.
    pub(super) fn from_stored_writes(me: ReplicaId, writes: Vec<StoredWrites>) -> Option<Self> {
        let remembered = RequestOutcomes::from_stored_writes(writes)?;
        Some(Self { remembered, ..Self::new(me) })
    }

    /// Returns the replica.
    pub(super) fn owner(&self) -> ReplicaId {
        self.me
    }

    /// Returns the remembered reads, oldest first.
    pub(super) fn reads(&self) -> Vec<(Command, Outcome)> {
        self.remembered.reads()
    }

    /// Remembers the result of [`Requests::reads`].
    pub(super) fn restore_reads(&mut self, reads: Vec<(Command, Outcome)>) {
        for (command, outcome) in reads {
            if !command.operation.is_write() && self.outcome(&command).is_none() {
                self.remember(&command, &outcome, &Thresholds::default());
            }
        }
    }

    /// Returns the open requests.
    pub(super) fn open_images(&self) -> Vec<RequestImage> {
        let named = self.named.iter().map(|(command, open)| (command.clone(), open));
        let anonymous = self.anonymous.iter().map(|(number, (operation, open))| {
            let request = RequestId::anonymous(self.me, number);
            (Command { request, operation: operation.clone() }, open)
        });
        let images = named.chain(anonymous).map(|(command, open)| {
            let OpenRequest { proposed, held, committed, answered } = open.clone();
            RequestImage { command, proposed, held, committed, answered }
        });
        images.collect()
    }

    /// Opens the result of [`Requests::open_images`].
    pub(super) fn restore_open(&mut self, images: Vec<RequestImage>) {
        for RequestImage { command, proposed, held, committed, answered } in images {
            self.open(&command, proposed);
            if let Some(open) = self.get_mut(&command) {
                (open.held, open.committed, open.answered) = (held, committed, answered);
            }
        }
    }

    /// Returns a copy of what a host stores: the writes of named clients.
    pub(super) fn copy_writes(&self) -> Self {
        Self { remembered: self.remembered.without_reads(), ..Self::new(self.me) }
    }

    /// Returns the number of keys that named clients have written.
    pub(super) fn written_keys(&self) -> usize {
        self.remembered.written_keys()
    }

    /// Returns the approximate size of the records of writes, in bytes.
    pub(super) fn written_bytes(&self) -> u64 {
        self.remembered.written_bytes()
    }

    /// Keeps only the outcomes that all replicas share.
    pub(super) fn begin_epoch(&mut self, rules: &Rules) {
        let before = std::mem::take(&mut self.remembered);
        if rules.membership.keeps_records() {
            self.remembered = before.into_writes();
        }
    }

    /// Closes all requests without an answer.
    pub(super) fn close_all(&mut self) {
        self.named.clear();
        self.anonymous = Row::default();
    }

    /// Returns whether a command is a repetition. Then returns its answer, if that is known; it may
    /// be that the outcome is unknown.
    pub(super) fn is_repeated(&self, command: &Command) -> (bool, Option<Reply>) {
        let open = self.get(command);
        let outcome = open.map_or_else(|| self.outcome(command), |open| open.answered.clone());
        let reply = outcome.map(|outcome| Reply {
            command: command.clone(),
            outcome,
            commit_latency: None,
            execute_latency: None,
            path: None,
        });
        (open.is_some() || reply.is_some(), reply)
    }

    /// Closes the request of an executed command, and answers its client if it waits here.
    pub(super) fn answer(
        &mut self,
        now: Time,
        command: &Command,
        outcome: Outcome,
        out: &mut Vec<Output>,
    ) {
        if let Some(open) = self.close(command)
            && open.answered.is_none()
        {
            out.push(Output::Reply(open.reply(command, outcome, Some(now))));
        }
    }

    /// Records the commit of a command, if it is open here.
    pub(super) fn committed(&mut self, command: &Command, path: Path, now: Time) {
        if let Some(open) = self.get_mut(command) {
            open.committed.get_or_insert((now, path));
        }
    }

    /// Answers the client of a command that is committed but not executed, if it waits here.
    pub(super) fn answer_early(
        &mut self,
        command: &Command,
        outcome: Outcome,
        out: &mut Vec<Output>,
    ) {
        if let Some(open) = self.get_mut(command)
            && open.answered.is_none()
        {
            open.answered = Some(outcome.clone());
            out.push(Output::Reply(open.reply(command, outcome, None)));
        }
    }

    /// Records that a command is no longer held back. Returns whether it is still open.
    pub(super) fn end_hold(&mut self, command: &Command, now: Time) -> bool {
        self.get_mut(command).map(|open| open.held = now.since(open.proposed)).is_some()
    }

    /// Whether a command arrived here and is not executed.
    pub(super) fn is_open(&self, command: &Command) -> bool {
        self.get(command).is_some()
    }

    /// Returns the time since a command arrived here, or `None` if it is not open here.
    pub(super) fn age(&self, command: &Command, now: Time) -> Option<Duration> {
        self.get(command).map(|open| now.since(open.proposed))
    }

    /// Returns the outcome of an executed command of a named client. [`Outcome::Unknown`] means
    /// that a write may have taken effect, too long ago to tell; it stays unknown, at every replica
    /// that has executed the same writes of its key. `None` means that the command has not taken
    /// effect.
    pub(super) fn outcome(&self, command: &Command) -> Option<Outcome> {
        self.remembered.get(command)
    }

    /// Returns the outcomes of executed commands.
    pub(super) fn remembered(&self) -> &RequestOutcomes {
        &self.remembered
    }

    pub(super) fn remembered_mut(&mut self) -> &mut RequestOutcomes {
        &mut self.remembered
    }

    /// Records the outcome of a command, if its client can repeat it.
    pub(super) fn remember(
        &mut self,
        command: &Command,
        outcome: &Outcome,
        thresholds: &Thresholds,
    ) {
        self.remembered.insert(command, outcome, thresholds);
    }
}
