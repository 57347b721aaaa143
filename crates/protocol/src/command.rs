//! Client commands: operations on the key-value store, and the batches that instances carry.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use hipstr::HipByt;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::id::ReplicaId;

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
}

impl Operation {
    /// Returns the bytes of the key and the value.
    pub fn size(&self) -> usize {
        match self {
            Self::Put(key, value) => key.len() + value.len(),
            Self::Get(key) | Self::Delete(key) => key.len(),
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

    /// Returns the key that the operation accesses.
    pub fn key(&self) -> &Key {
        match self {
            Self::Put(key, _) | Self::Get(key) | Self::Delete(key) => key,
        }
    }

    /// Returns whether the operation is a write: a put or a delete.
    pub fn is_write(&self) -> bool {
        !matches!(self, Self::Get(_))
    }

    /// Returns whether the order of the two operations can affect a result: they access the same
    /// key, and at least one of them writes it.
    pub fn interferes_with(&self, other: &Operation) -> bool {
        (self.is_write() || other.is_write()) && self.key() == other.key()
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Put(key, value) => write!(f, "put {} {}", Text(key), text(value)),
            Self::Get(key) => write!(f, "get {}", Text(key)),
            Self::Delete(key) => write!(f, "del {}", Text(key)),
        }
    }
}

/// Formats a value on one line: as text, or as its length if it is not UTF-8.
pub fn text(value: &[u8]) -> String {
    match std::str::from_utf8(value) {
        Ok(value) => Text(value).to_string(),
        Err(_) => format!("<{} bytes>", value.len()),
    }
}

/// A key or a text value on one line. Quoted if a script would not read it as one word.
struct Text<'a>(&'a str);

impl fmt::Display for Text<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plain = |c: char| c.is_alphanumeric() || "_-./:+,%&=~".contains(c);
        if !self.0.is_empty() && self.0.chars().all(plain) {
            f.write_str(self.0)
        } else {
            write!(f, "{:?}", self.0)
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
    /// It interferes with every write. Its form is an anonymous delete of the empty key.
    pub fn is_sweep(&self) -> bool {
        matches!(&self.operation, Operation::Delete(key) if key.is_empty())
            && matches!(self.request.client, Client::Anonymous(_))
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

    /// Returns whether a command is a [sweep](Command::is_sweep).
    pub fn has_sweep(&self) -> bool {
        self.commands().iter().any(Command::is_sweep)
    }

    /// Returns whether one of the two payloads has a sweep, and the other one a write.
    pub fn interferes_by_sweep(&self, other: &Payload) -> bool {
        self.has_sweep() && other.has_write() || other.has_sweep() && self.has_write()
    }

    /// Returns whether any two commands of the two payloads interfere.
    pub fn interferes_with(&self, other: &Payload) -> bool {
        self.operations().any(|mine| other.operations().any(|theirs| mine.interferes_with(theirs)))
            || self.interferes_by_sweep(other)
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
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Written => f.write_str("ok"),
            Self::Found(value) => f.write_str(&text(value)),
            Self::NotFound => f.write_str("not found"),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

/// The state that a replica applies committed commands to, in execution order. The replica owns it,
/// and accesses it only through this trait.
pub trait StateMachine {
    /// Applies one operation and returns its outcome. The result must depend only on the operations
    /// applied so far, since every replica applies the same ones. A write returns
    /// [`Outcome::Written`].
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
mod tests {
    use super::*;

    #[test]
    fn operations_interfere_if_they_share_a_key_and_one_writes() {
        let put = Operation::put("x", "1");
        assert!(put.interferes_with(&Operation::put("x", "2")));
        assert!(put.interferes_with(&Operation::get("x")));
        assert!(Operation::delete("x").interferes_with(&Operation::get("x")));
        assert!(!Operation::get("x").interferes_with(&Operation::get("x")));
        assert!(!put.interferes_with(&Operation::put("y", "1")));
    }

    #[test]
    fn clients_are_ordered_by_their_names_wherever_these_are_stored() {
        let clients = || {
            let named = ["ann", "bob"].map(|name| Client::Named(name.into()));
            [named, [0, 1].map(|replica| Client::Anonymous(ReplicaId(replica)))].concat()
        };
        let (first, copies) = (clients(), clients());
        for (one, client) in first.iter().enumerate() {
            for other in 0..first.len() {
                assert_eq!(client.cmp(&first[other]), one.cmp(&other));
                assert_eq!(client.cmp(&copies[other]), one.cmp(&other));
            }
        }
    }

    #[test]
    fn text_that_is_not_one_word_is_quoted() {
        assert_eq!(Operation::put("x", "hello world").to_string(), "put x \"hello world\"");
        assert_eq!(Operation::put("é", "").to_string(), "put é \"\"");
        assert_eq!(text(&[0xff, 0xfe]), "<2 bytes>");
    }
}
