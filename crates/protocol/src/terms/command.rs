//! Client commands: operations on the key-value store, and the batches that instances carry.

mod key;
mod listing;
mod notation;
mod operation;
#[doc(hidden)]
pub mod shown;
mod stored_sweep;

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use crate::terms::id::ReplicaId;

pub use self::key::{ANSWER_BYTES_MAX, Key, SCANS, Value};
pub use self::listing::{Listing, PAGE_KEYS_MAX, Page};
pub use self::notation::text;
pub use self::operation::{
    Condition, InvalidTransaction, Operation, Outcome, StateMachine, Sweep, TRANSACTION_PARTS_MAX,
    Transaction, TransactionResult,
};

/// The client that sent a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Client {
    /// A client that chose its own name. It may repeat a request at any replica. It receives the
    /// outcome of the first one, or [`Outcome::Unknown`] when the replicas no longer remember it
    /// (see [`REMEMBERED_WRITES`](crate::replica::REMEMBERED_WRITES)).
    Named(Arc<str>),
    /// An anonymous client. The replica that received the request numbered it. Such a request
    /// cannot be repeated, so no replica remembers its outcome.
    Anonymous(ReplicaId),
}

/// Named clients come first. The requests of a client usually share one allocation of its name, so
/// this compares the pointers before the text.
impl Ord for Client {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Named(mine), Self::Named(theirs)) if Arc::ptr_eq(mine, theirs) => {
                Ordering::Equal
            }
            (Self::Named(mine), Self::Named(theirs)) => mine.cmp(theirs),
            (Self::Named(_), Self::Anonymous(_)) => Ordering::Less,
            (Self::Anonymous(_), Self::Named(_)) => Ordering::Greater,
            (Self::Anonymous(mine), Self::Anonymous(theirs)) => mine.cmp(theirs),
        }
    }
}

impl PartialOrd for Client {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// With `{:#}`, a name has no quotation marks and no escapes.
impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(name) if f.alternate() => f.write_str(name),
            Self::Named(name) => f.write_str(&shown::name(name)),
            Self::Anonymous(replica) => write!(f, "~{replica}"),
        }
    }
}

/// The identity of a request. A command takes effect at most once, however often the client repeats
/// it with the same identity and operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId {
    /// The client.
    pub client: Client,
    /// The client's own number for the request.
    pub number: u64,
}

impl RequestId {
    /// Creates the request `number` of the client `name`.
    pub fn named(name: &str, number: u64) -> Self {
        Self { client: Client::Named(name.into()), number }
    }

    /// Creates the request `number` among the anonymous requests that `replica` received.
    pub fn anonymous(replica: ReplicaId, number: u64) -> Self {
        Self { client: Client::Anonymous(replica), number }
    }
}

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.client.fmt(f)?;
        write!(f, "#{}", self.number)
    }
}

/// An operation and the request that it belongs to. Replicas agree on both, so that each of them
/// recognizes a repeated request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "StoredCommand")]
pub struct Command {
    /// The client and its number for the request.
    pub request: RequestId,
    /// The operation.
    #[serde(serialize_with = "serialize_stored")]
    pub operation: Operation,
}

/// A command in which a sweep has its stored form.
#[derive(Deserialize)]
struct StoredCommand {
    request: RequestId,
    operation: Operation,
}

impl From<StoredCommand> for Command {
    fn from(stored: StoredCommand) -> Self {
        Self::from_stored(stored.request, stored.operation)
    }
}

fn serialize_stored<S: Serializer>(
    operation: &Operation,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match operation {
        Operation::Sweep(sweep) => sweep.to_stored().serialize(serializer),
        operation => operation.serialize(serializer),
    }
}

impl Command {
    /// Creates a sweep as the anonymous request `number` of `replica`.
    pub fn sweep(replica: ReplicaId, number: u64, sweep: Sweep) -> Self {
        Self { request: RequestId::anonymous(replica, number), operation: Operation::Sweep(sweep) }
    }

    /// Creates a command from the parts in a message or a file, where a sweep has its
    /// [stored form](Sweep::to_stored).
    #[inline]
    pub fn from_stored(request: RequestId, operation: Operation) -> Self {
        match (&request.client, Sweep::of_stored(&operation)) {
            (Client::Anonymous(_), Some(sweep)) => {
                Self { request, operation: Operation::Sweep(sweep) }
            }
            _ => Self { request, operation },
        }
    }

    /// Returns whether the command is a [`Sweep`].
    #[inline]
    pub fn is_sweep(&self) -> bool {
        matches!(self.operation, Operation::Sweep(_))
    }

    /// Returns whether the command is a [scan](Operation::is_scan).
    pub fn is_scan(&self) -> bool {
        self.operation.is_scan()
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.operation.fmt(f)
    }
}

/// The content of an instance.
#[derive(Clone, Debug, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[expect(clippy::derived_hash_with_manual_eq, reason = "`eq` returns what the derived one would")]
pub enum Payload {
    /// No operation. Recovery decides on a no-op if the command cannot have been committed.
    Noop,
    /// A batch of one or more client commands, executed in this order.
    Commands(Arc<[Command]>),
}

/// Compares the commands. Equal payloads usually share one allocation, so this compares the
/// pointers first. An `Arc` of a slice does not do that itself.
impl PartialEq for Payload {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Noop, Self::Noop) => true,
            (Self::Commands(mine), Self::Commands(theirs)) => {
                Arc::ptr_eq(mine, theirs) || mine == theirs
            }
            (Self::Noop | Self::Commands(_), _) => false,
        }
    }
}

impl Payload {
    /// Creates a payload of one command.
    pub fn one(command: Command) -> Self {
        Self::Commands([command].into())
    }

    /// Returns the commands; none for a no-op.
    pub fn commands(&self) -> &[Command] {
        match self {
            Self::Noop => &[],
            Self::Commands(commands) => commands,
        }
    }

    /// Returns the number of commands that memory limits count: 1 for a no-op.
    pub(crate) fn weight(&self) -> u64 {
        self.commands().len().max(1) as u64
    }

    /// Returns the bytes of all keys and values. Reads every operation; an instance stores the sum.
    pub(crate) fn bytes(&self) -> u64 {
        self.operations().map(|operation| operation.size() as u64).sum()
    }

    /// Returns whether both payloads share one allocation, or are both no-ops.
    pub fn ptr_eq(&self, other: &Payload) -> bool {
        match (self, other) {
            (Self::Noop, Self::Noop) => true,
            (Self::Commands(mine), Self::Commands(theirs)) => Arc::ptr_eq(mine, theirs),
            (Self::Noop | Self::Commands(_), _) => false,
        }
    }

    /// Returns the operations; none for a no-op.
    pub fn operations(&self) -> impl ExactSizeIterator<Item = &Operation> + Clone {
        self.commands().iter().map(|command| &command.operation)
    }

    /// Returns the keys of a batch, to prefetch them; none for a single command.
    pub(crate) fn batch_keys(&self) -> Vec<&Key> {
        if self.commands().len() < 2 {
            return Vec::new();
        }
        self.operations().map(Operation::key).collect()
    }

    /// Returns whether a command is a write. A sweep is one.
    pub fn has_write(&self) -> bool {
        self.operations().any(Operation::is_write)
    }

    /// Returns the [accesses](Operation::accesses) of all operations.
    pub fn accesses(&self) -> impl Iterator<Item = (&Key, bool)> + Clone {
        self.operations().flat_map(Operation::accesses)
    }

    /// Returns whether a command is a [scan](Command::is_scan).
    pub fn has_scan(&self) -> bool {
        self.commands().iter().any(Command::is_scan)
    }

    /// Returns whether the payload interferes with every scan: it has a write or a scan.
    pub fn affects_scans(&self) -> bool {
        self.operations().any(|operation| operation.is_write() || operation.is_list())
    }

    /// Returns the accesses that determine with what the payload interferes. Each write reads a hidden key, and each
    /// scan writes it.
    pub fn ordering_accesses(&self) -> impl Iterator<Item = (&Key, bool)> {
        self.accesses().chain(self.affects_scans().then(|| (&SCANS, self.has_scan())))
    }

    /// Returns whether one of the two payloads has a scan, and the other one a write or a scan.
    pub fn interferes_by_scan(&self, other: &Payload) -> bool {
        self.has_scan() && other.affects_scans() || other.has_scan() && self.affects_scans()
    }

    /// Returns whether any two commands of the two payloads interfere.
    pub fn interferes_with(&self, other: &Payload) -> bool {
        self.operations().any(|mine| other.operations().any(|theirs| mine.interferes_with(theirs)))
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Noop = self {
            return f.write_str("no-op");
        }
        for (index, command) in self.commands().iter().enumerate() {
            if index > 0 {
                f.write_str("; ")?;
            }
            command.fmt(f)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
