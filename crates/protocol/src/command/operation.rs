//! Transactions: conditions on some keys, and one list of operations for each answer.

use serde::{Deserialize, Serialize};

use crate::command::{ANSWER_BYTES_MAX, Key, Operation, Outcome, StateMachine, Value};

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
    /// A branch contains a transaction or a list.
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
        let is_nested =
            |it: &Operation| matches!(it, Operation::Transaction(_) | Operation::List(_));
        match conditions.len() + then.len() + otherwise.len() {
            0 => Err(InvalidTransaction::Empty),
            parts if parts > TRANSACTION_PARTS_MAX => Err(InvalidTransaction::TooLong(parts)),
            _ if then.iter().chain(&otherwise).any(is_nested) => Err(InvalidTransaction::Nested),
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
    pub(super) fn access(&self, index: usize) -> Option<(&Key, bool)> {
        let Some(later) = index.checked_sub(self.conditions.len()) else {
            return Some((&self.conditions[index].key, false));
        };
        self.operations().nth(later).map(|operation| (operation.key(), operation.is_write()))
    }

    /// Returns whether a branch has a put or a delete.
    pub(super) fn has_write(&self) -> bool {
        self.operations().any(|operation| operation.change().is_some())
    }

    /// Returns the smallest key that a branch writes, or else the smallest key.
    pub(super) fn key(&self) -> &Key {
        let accesses = (0..).map_while(|index| self.access(index));
        let first = accesses.min_by_key(|(key, is_write)| (!is_write, *key));
        first.expect("a transaction is not empty").0
    }

    /// Returns the bytes of all keys and values.
    pub(super) fn size(&self) -> usize {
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
    pub fn result_without_values(&self, succeeded: bool) -> TransactionResult {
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
    pub fn size(&self) -> usize {
        self.reads.iter().map(|(key, outcome)| key.len() + outcome.size()).sum()
    }
}
