//! Client commands: operations on the key-value store, and the batches that instances carry.

mod listing;
mod notation;
mod transaction;

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use hipstr::HipByt;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::id::ReplicaId;

pub use self::listing::{Listing, PAGE_KEYS_MAX, Page};
pub use self::notation::{NotAnOperation, text};
pub use self::transaction::{
    Condition, InvalidTransaction, TRANSACTION_PARTS_MAX, Transaction, TransactionResult,
};

/// The most bytes of a page, and of the values that one transaction returns. With all its keys, an answer
/// then fits into the 4 MiB that a gRPC client accepts by default.
pub const ANSWER_BYTES_MAX: usize = 2 << 20;

/// The hidden key of all [scans](Command::is_scan). A client that writes it only causes needless dependencies.
pub static SCANS: Key = Key::new_static("\0sweeps");

/// A key of the store. Cheap to clone, since many messages carry the same key. A key of up to 23
/// bytes is stored inline, without an allocation. The type is part of the released interface.
pub type Key = SmolStr;

/// A value of the store: any bytes. Cheap to clone. A value of up to 23 bytes is stored inline.
/// This saves each replica a cache miss for a write, and an allocation when it decodes a message.
pub type Value = HipByt<'static>;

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

impl fmt::Display for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(name) => f.write_str(name),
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
        write!(f, "{}#{}", self.client, self.number)
    }
}

/// An operation on the key-value store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Operation {
    /// Sets the value of a key.
    Put(Key, Value),
    /// Reads the value of a key.
    Get(Key),
    /// Removes a key.
    Delete(Key),
    /// Compares keys, and executes one of two lists of operations. A compare-and-swap is the simplest case.
    Transaction(Arc<Transaction>),
    /// Reads a page of the keys with a prefix.
    List(Arc<Listing>),
}

impl From<Transaction> for Operation {
    fn from(transaction: Transaction) -> Self {
        Self::Transaction(Arc::new(transaction))
    }
}

impl From<Listing> for Operation {
    fn from(listing: Listing) -> Self {
        Self::List(Arc::new(listing))
    }
}

impl Operation {
    /// Returns the bytes of the keys and the values.
    #[inline]
    pub fn size(&self) -> usize {
        match self {
            Self::Put(key, value) => key.len() + value.len(),
            Self::Get(key) | Self::Delete(key) => key.len(),
            Self::Transaction(transaction) => transaction.size(),
            Self::List(listing) => {
                listing.prefix.len() + listing.after.as_deref().map_or(0, str::len)
            }
        }
    }

    /// Creates a put of a text value.
    pub fn put(key: &str, value: &str) -> Self {
        Self::Put(key.into(), value.as_bytes().into())
    }

    /// Creates a get.
    pub fn get(key: &str) -> Self {
        Self::Get(key.into())
    }

    /// Creates a delete.
    pub fn delete(key: &str) -> Self {
        Self::Delete(key.into())
    }

    /// Returns the main key; see [`Operation::accesses`] for all. For a transaction, it is the smallest key that
    /// a branch writes, whose record of named writes has the request. For a list, it is the prefix.
    #[inline]
    pub fn key(&self) -> &Key {
        match self {
            Self::Put(key, _) | Self::Get(key) | Self::Delete(key) => key,
            Self::Transaction(transaction) => transaction.key(),
            Self::List(listing) => &listing.prefix,
        }
    }

    /// Returns the keys that the operation names, each with whether it may be written there. A transaction may
    /// name a key several times. A list names none.
    pub fn accesses(&self) -> impl Iterator<Item = (&Key, bool)> + Clone {
        (0..).map_while(move |index| match self {
            Self::Put(key, _) | Self::Delete(key) => (index == 0).then_some((key, true)),
            Self::Get(key) => (index == 0).then_some((key, false)),
            Self::Transaction(transaction) => transaction.access(index),
            Self::List(_) => None,
        })
    }

    /// Returns whether the operation is a write: a put, a delete, or a transaction with one in any branch.
    #[inline]
    pub fn is_write(&self) -> bool {
        match self {
            Self::Put(..) | Self::Delete(_) => true,
            Self::Get(_) | Self::List(_) => false,
            Self::Transaction(transaction) => transaction.has_write(),
        }
    }

    /// Returns whether the operation is a list.
    pub fn is_list(&self) -> bool {
        matches!(self, Self::List(_))
    }

    /// For a put or a delete, returns the key and its new content.
    pub fn change(&self) -> Option<(&Key, Option<&Value>)> {
        match self {
            Self::Put(key, value) => Some((key, Some(value))),
            Self::Delete(key) => Some((key, None)),
            Self::Get(_) | Self::Transaction(_) | Self::List(_) => None,
        }
    }

    /// Returns a key that both operations name and at least one of them may write.
    pub fn contested_key(&self, other: &Operation) -> Option<&Key> {
        let is_contested = |(key, is_write): &(&Key, bool)| {
            other.accesses().any(|theirs| (*is_write || theirs.1) && *key == theirs.0)
        };
        self.accesses().find(is_contested).map(|(key, _)| key)
    }

    /// Returns whether replicas must agree on the order of the two operations: they have a
    /// [contested key](Operation::contested_key), or one is a list and the other a write or a list.
    pub fn interferes_with(&self, other: &Operation) -> bool {
        match (self, other) {
            (Self::List(_), rest) | (rest, Self::List(_)) => rest.is_write() || rest.is_list(),
            _ => self.contested_key(other).is_some(),
        }
    }
}

/// An operation and the request that it belongs to. Replicas agree on both, so that each of them
/// recognizes a repeated request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Command {
    /// The client and its number for the request.
    pub request: RequestId,
    /// The operation.
    pub operation: Operation,
}

impl Command {
    /// Creates a sweep as the anonymous request `number` of `replica`.
    pub fn sweep(replica: ReplicaId, number: u64) -> Self {
        Self { request: RequestId::anonymous(replica, number), operation: Operation::delete("") }
    }

    /// Returns whether the command is a *sweep*, with which replicas forget the writes of deleted keys.
    /// Its form is an anonymous delete of the empty key.
    pub fn is_sweep(&self) -> bool {
        matches!(&self.operation, Operation::Delete(key) if key.is_empty())
            && matches!(self.request.client, Client::Anonymous(_))
    }

    /// Returns whether the command is a *scan*: a list or a sweep. A scan cannot name its keys, so it interferes
    /// with every write, and with every other scan.
    pub fn is_scan(&self) -> bool {
        self.operation.is_list() || self.is_sweep()
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_sweep() { f.write_str("sweep") } else { self.operation.fmt(f) }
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
    pub fn weight(&self) -> u64 {
        self.commands().len().max(1) as u64
    }

    /// Returns the bytes of all keys and values. Reads every operation; an instance stores the sum.
    pub fn bytes(&self) -> u64 {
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

    /// Returns whether one of the two payloads has a scan, and the other one a write or a scan.
    pub fn interferes_by_scan(&self, other: &Payload) -> bool {
        self.has_scan() && other.affects_scans() || other.has_scan() && self.affects_scans()
    }

    /// Returns whether any two commands of the two payloads interfere.
    pub fn interferes_with(&self, other: &Payload) -> bool {
        self.operations().any(|mine| other.operations().any(|theirs| mine.interferes_with(theirs)))
            || self.interferes_by_scan(other)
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

/// The outcome of an operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Outcome {
    /// The write took effect. With [`ReplyOn::Commit`](crate::replica::ReplyOn::Commit),
    /// the client may receive this before the write is executed.
    Written,
    /// The value of the key.
    Found(Value),
    /// The key has no value.
    NotFound,
    /// A write that may have taken effect earlier: the replicas no longer remember. It has no
    /// effect now.
    Unknown,
    /// The result of a transaction.
    Transacted(Arc<TransactionResult>),
    /// The result of a list.
    Listed(Arc<Page>),
}

impl Outcome {
    /// Returns the value that a get has found.
    pub fn value(&self) -> Option<&Value> {
        if let Self::Found(value) = self { Some(value) } else { None }
    }

    /// Returns the bytes of all keys and values.
    pub fn size(&self) -> usize {
        match self {
            Self::Written | Self::NotFound | Self::Unknown => 0,
            Self::Found(value) => value.len(),
            Self::Transacted(result) => result.size(),
            Self::Listed(page) => page.size(),
        }
    }

    /// Returns whether a client may receive this answer for the result `full`: both are equal, except for
    /// [omitted values](TransactionResult::reads).
    pub fn reports(&self, full: &Outcome) -> bool {
        let (Self::Transacted(mine), Self::Transacted(full)) = (self, full) else {
            return self == full;
        };
        let mut reads = mine.reads.iter().zip(&full.reads);
        mine.succeeded == full.succeeded
            && mine.reads.len() == full.reads.len()
            && reads.all(|(mine, full)| mine == full || mine.0 == full.0 && mine.1 == Self::Unknown)
    }
}

/// The state that a replica applies committed commands to, in execution order. The replica owns it,
/// and accesses it only through this trait.
pub trait StateMachine {
    /// Applies one operation and returns its outcome. The result must depend only on the operations
    /// applied so far, since every replica applies the same ones. A put or a delete returns
    /// [`Outcome::Written`]. [`Transaction::apply_to`] and [`Listing::page`] help with the other operations.
    fn apply(&mut self, operation: &Operation) -> Outcome;

    /// Applies several operations in order, and appends their outcomes to `outcomes`.
    #[deprecated(note = "a replica calls `apply` for each operation")]
    fn apply_all<'a>(
        &mut self,
        operations: impl ExactSizeIterator<Item = &'a Operation> + Clone,
        outcomes: &mut Vec<Outcome>,
    ) {
        outcomes.extend(operations.map(|operation| self.apply(operation)));
    }

    /// Announces a batch of operations on these keys. This must change no result; see
    /// [`KeyMap::prefetch`](crate::keys::KeyMap::prefetch).
    fn prefetch(&self, _keys: &[&Key]) {}

    /// May replace values in a part of a snapshot by clones of equal own ones, so that both share
    /// their memory. This must change no value.
    fn share_values(&self, _contents: &mut [(Key, Value)]) {}

    /// Returns the complete state for a snapshot: all keys and their values, in key order.
    fn contents(&self) -> Vec<(Key, Value)>;

    /// Returns the state with the contents of a snapshot.
    fn from_contents(contents: Vec<(Key, Value)>) -> Self;
}

#[cfg(test)]
mod tests;
