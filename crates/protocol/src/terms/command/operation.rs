//! Operations, transactions of them, and their outcomes.

use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::command::{ANSWER_BYTES_MAX, Key, Listing, Page, Value};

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
    /// Frees deduplication records, and changes no value. A node proposes it by itself.
    #[serde(skip)]
    Sweep(Sweep),
}

/// The kind of a *sweep*: a command with which replicas free the deduplication records of deleted keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sweep {
    /// It has an effect only if it finds enough records.
    Ordinary,
    /// It has an effect however few records it finds. No replica proposes one, but stored logs have them.
    Forced,
    /// It shrinks the long records of all keys, if the records are still in this
    /// [generation](crate::replica::Replica::record_generation).
    Compaction(u64),
}

/// The hidden key through which a replica orders its sweeps. No client can name it.
static SWEEPS: Key = Key::new_static("");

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
    // Many loops over batches call this. In a debug build, their copies would not be optimized.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn size(&self) -> usize {
        match self {
            Self::Put(key, value) => key.len() + value.len(),
            Self::Get(key) | Self::Delete(key) => key.len(),
            Self::Transaction(transaction) => transaction.size(),
            Self::List(listing) => {
                listing.prefix.len() + listing.after.as_deref().map_or(0, str::len)
            }
            Self::Sweep(Sweep::Compaction(generation)) => size_of_val(generation),
            Self::Sweep(Sweep::Ordinary | Sweep::Forced) => 0,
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
    /// a branch writes, whose record of named writes has the request. For a list, it is the prefix, and
    /// for a sweep it is empty.
    #[inline]
    pub fn key(&self) -> &Key {
        match self {
            Self::Put(key, _) | Self::Get(key) | Self::Delete(key) => key,
            Self::Transaction(transaction) => transaction.key(),
            Self::List(listing) => &listing.prefix,
            Self::Sweep(_) => &SWEEPS,
        }
    }

    /// Returns the keys that the operation names, each with whether it may be written there. A transaction may
    /// name a key several times. A scan names none.
    pub fn accesses(&self) -> impl Iterator<Item = (&Key, bool)> + Clone {
        (0..).map_while(move |index| match self {
            Self::Put(key, _) | Self::Delete(key) => (index == 0).then_some((key, true)),
            Self::Get(key) => (index == 0).then_some((key, false)),
            Self::Transaction(transaction) => transaction.access(index),
            Self::List(_) | Self::Sweep(_) => None,
        })
    }

    /// Returns the [accesses](Self::accesses) that a replica tracks: those of a sweep have a hidden key. The steps
    /// of stored recordings depend on that key.
    pub fn tracked_accesses(&self) -> impl Iterator<Item = (&Key, bool)> + Clone {
        let hidden = matches!(self, Self::Sweep(_)).then_some((&SWEEPS, true));
        self.accesses().chain(hidden)
    }

    /// Returns whether the operation is a write: a put, a delete, a transaction with one in any branch, or a sweep.
    #[inline]
    pub fn is_write(&self) -> bool {
        match self {
            Self::Put(..) | Self::Delete(_) | Self::Sweep(_) => true,
            Self::Get(_) | Self::List(_) => false,
            Self::Transaction(transaction) => transaction.has_write(),
        }
    }

    /// Returns whether the operation is a list.
    pub fn is_list(&self) -> bool {
        matches!(self, Self::List(_))
    }

    /// Returns whether the operation is a *scan*: a list or a sweep. A scan cannot name its keys, so it interferes
    /// with every write, and with every other scan.
    #[inline]
    pub fn is_scan(&self) -> bool {
        matches!(self, Self::List(_) | Self::Sweep(_))
    }

    /// Returns whether the operation may concern several keys at once: it is a transaction or a list.
    #[inline]
    pub fn ties_keys(&self) -> bool {
        matches!(self, Self::Transaction(_) | Self::List(_))
    }

    /// For a put or a delete, returns the key and its new content.
    pub fn change(&self) -> Option<(&Key, Option<&Value>)> {
        match self {
            Self::Put(key, value) => Some((key, Some(value))),
            Self::Delete(key) => Some((key, None)),
            Self::Get(_) | Self::Transaction(_) | Self::List(_) | Self::Sweep(_) => None,
        }
    }

    /// Returns a key that both operations name and at least one of them may write.
    fn contested_key(&self, other: &Operation) -> Option<&Key> {
        let is_contested = |(key, is_write): &(&Key, bool)| {
            other.accesses().any(|theirs| (*is_write || theirs.1) && *key == theirs.0)
        };
        self.accesses().find(is_contested).map(|(key, _)| key)
    }

    /// Returns whether replicas must agree on the order of the two operations: they have a
    /// contested key, or one is a scan and the other a write or a scan.
    pub fn interferes_with(&self, other: &Operation) -> bool {
        match (self, other) {
            (Self::List(_) | Self::Sweep(_), rest) | (rest, Self::List(_) | Self::Sweep(_)) => {
                rest.is_write() || rest.is_scan()
            }
            _ => self.contested_key(other).is_some(),
        }
    }
}

/// The most conditions and operations of one transaction, and so the most keys. Each key may tie more
/// instances into a component.
pub const TRANSACTION_PARTS_MAX: usize = 128;

/// `if CONDITIONS then OPERATIONS else OPERATIONS`, executed at once.
///
/// Replicas order a command before they know which branch it takes. A transaction therefore accesses the keys
/// of its conditions and of both branches.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "UncheckedTransaction")]
pub struct Transaction {
    conditions: Vec<Condition>,
    then: Vec<Operation>,
    otherwise: Vec<Operation>,
}

/// The serialized fields of a [`Transaction`].
#[derive(Deserialize)]
struct UncheckedTransaction {
    conditions: Vec<Condition>,
    then: Vec<Operation>,
    otherwise: Vec<Operation>,
}

impl TryFrom<UncheckedTransaction> for Transaction {
    type Error = InvalidTransaction;

    fn try_from(fields: UncheckedTransaction) -> Result<Self, InvalidTransaction> {
        Self::new(fields.conditions, fields.then, fields.otherwise)
    }
}

/// A comparison of the content of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Condition {
    /// The key.
    pub key: Key,
    /// The content to compare with. `None` stands for a key without a value.
    pub value: Option<Value>,
    /// Whether the condition holds if both are equal. Otherwise it holds if they differ.
    pub is_equal: bool,
}

/// Why conditions and operations are no transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidTransaction {
    /// It has no parts.
    #[error("a transaction needs a condition or an operation")]
    Empty,
    /// It has this number of parts.
    #[error(
        "the transaction has {0} conditions and operations; the limit is {TRANSACTION_PARTS_MAX}"
    )]
    TooLong(usize),
    /// A branch contains a transaction or a scan.
    #[error("a transaction can contain only put, get and del")]
    Nested,
}

impl Transaction {
    /// Creates a transaction. Its branches may contain puts, gets and deletes.
    pub fn new(
        conditions: Vec<Condition>,
        then: Vec<Operation>,
        otherwise: Vec<Operation>,
    ) -> Result<Self, InvalidTransaction> {
        match conditions.len() + then.len() + otherwise.len() {
            0 => Err(InvalidTransaction::Empty),
            parts if parts > TRANSACTION_PARTS_MAX => Err(InvalidTransaction::TooLong(parts)),
            _ if then.iter().chain(&otherwise).any(|part| part.ties_keys() || part.is_scan()) => {
                Err(InvalidTransaction::Nested)
            }
            _ => Ok(Self { conditions, then, otherwise }),
        }
    }

    /// Creates a compare-and-swap. `None` stands for a key without a value.
    pub fn swap(key: Key, expected: Option<Value>, new: Option<Value>) -> Self {
        let condition = Condition { key: key.clone(), value: expected, is_equal: true };
        let write = match new {
            Some(value) => Operation::Put(key, value),
            None => Operation::Delete(key),
        };
        Self { conditions: vec![condition], then: vec![write], otherwise: Vec::new() }
    }

    /// Returns the arguments of [`Transaction::swap`], if the transaction has that form.
    pub fn as_swap(&self) -> Option<(&Key, Option<&Value>, Option<&Value>)> {
        let ([condition], [write], []) = (&*self.conditions, &*self.then, &*self.otherwise) else {
            return None;
        };
        let (key, new) = write.change()?;
        (condition.is_equal && condition.key == *key).then_some((
            key,
            condition.value.as_ref(),
            new,
        ))
    }

    /// Returns the conditions. The transaction *succeeds* if all of them hold.
    pub fn conditions(&self) -> &[Condition] {
        &self.conditions
    }

    /// Returns the operations for success, or those for failure.
    pub fn branch(&self, succeeded: bool) -> &[Operation] {
        if succeeded { &self.then } else { &self.otherwise }
    }

    /// Returns the operations of both branches.
    pub fn operations(&self) -> impl Iterator<Item = &Operation> + Clone {
        self.then.iter().chain(&self.otherwise)
    }

    /// Returns the key of the condition or operation with this index, and whether that writes it.
    fn access(&self, index: usize) -> Option<(&Key, bool)> {
        let Some(later) = index.checked_sub(self.conditions.len()) else {
            return Some((&self.conditions[index].key, false));
        };
        self.operations().nth(later).map(|operation| (operation.key(), operation.is_write()))
    }

    /// Returns whether a branch has a put or a delete.
    fn has_write(&self) -> bool {
        self.operations().any(|operation| operation.change().is_some())
    }

    /// Returns the smallest key that a branch writes, or else the smallest key.
    fn key(&self) -> &Key {
        let accesses = (0..).map_while(|index| self.access(index));
        let first = accesses.min_by_key(|(key, is_write)| (!is_write, *key));
        first.expect("a transaction is not empty").0
    }

    /// Returns the bytes of all keys and values.
    #[inline(never)]
    fn size(&self) -> usize {
        let compared = |it: &Condition| it.key.len() + it.value.as_ref().map_or(0, Value::len);
        self.conditions.iter().map(compared).chain(self.operations().map(Operation::size)).sum()
    }

    /// Executes the transaction with the puts, gets and deletes of a state machine.
    pub fn apply_to(&self, machine: &mut impl StateMachine) -> TransactionResult {
        let succeeded = self.conditions.iter().all(|Condition { key, value, is_equal }| {
            let content = machine.apply(&Operation::Get(key.clone()));
            (content.value() == value.as_ref()) == *is_equal
        });
        self.apply_branch(succeeded, machine)
    }

    /// Executes one branch, whatever the conditions say.
    pub fn apply_branch(
        &self,
        succeeded: bool,
        machine: &mut impl StateMachine,
    ) -> TransactionResult {
        let (mut reads, mut room) = (Vec::new(), ANSWER_BYTES_MAX);
        for operation in self.branch(succeeded) {
            let outcome = machine.apply(operation);
            if let Operation::Get(key) = operation {
                let left = room.checked_sub(outcome.size());
                room = left.unwrap_or(room);
                reads.push((key.clone(), if left.is_some() { outcome } else { Outcome::Unknown }));
            }
        }
        TransactionResult { succeeded, reads }
    }

    /// Returns the result of a branch with all its values omitted.
    pub(crate) fn result_without_values(&self, succeeded: bool) -> TransactionResult {
        let gets = self.branch(succeeded).iter().filter(|operation| !operation.is_write());
        let reads = gets.map(|get| (get.key().clone(), Outcome::Unknown)).collect();
        TransactionResult { succeeded, reads }
    }
}

/// What a transaction has done.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TransactionResult {
    /// Whether all conditions held.
    pub succeeded: bool,
    /// The key and the outcome of each get of the branch, in order. [`Outcome::Unknown`] stands for an
    /// omitted value: one beyond [`ANSWER_BYTES_MAX`], or one that the replicas have not kept for a repetition.
    pub reads: Vec<(Key, Outcome)>,
}

impl TransactionResult {
    /// Returns the bytes of all keys and values.
    pub(crate) fn size(&self) -> usize {
        self.reads.iter().map(|(key, outcome)| key.len() + outcome.size()).sum()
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
    /// applied so far, since every replica applies the same ones. A put, a delete or a sweep returns
    /// [`Outcome::Written`]. [`Transaction::apply_to`] and [`Listing::page`] help with the other operations.
    fn apply(&mut self, operation: &Operation) -> Outcome;

    /// Announces a batch of operations on these keys. This must change no result; see
    /// `KeyMap::prefetch`.
    fn prefetch(&self, _keys: &[&Key]) {}

    /// May replace values in a part of a snapshot by clones of equal own ones, so that both share
    /// their memory. This must change no value.
    fn share_values(&self, _contents: &mut [(Key, Value)]) {}

    /// Returns the complete state for a snapshot: all keys and their values, in key order.
    fn contents(&self) -> Vec<(Key, Value)>;

    /// Returns the [contents](Self::contents) from a key on. A snapshot calls this for each part, so a
    /// large state should not copy more than is read.
    fn contents_from(&self, start: Bound<&Key>) -> impl Iterator<Item = (Key, Value)> {
        self.contents()
            .into_iter()
            .filter(move |(key, _)| (start.cloned(), Bound::Unbounded).contains(key))
    }

    /// Returns the number of keys.
    fn key_count(&self) -> usize {
        self.contents().len()
    }

    /// Returns the state with the contents of a snapshot.
    fn from_contents(contents: Vec<(Key, Value)>) -> Self;
}
