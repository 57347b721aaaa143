//! A copy of the store, taken while the replica executes a list.
//!
//! Between two steps, a store may have a write and lack an earlier one of another key. A list is ordered
//! against all writes, so the store that it sees is the state of the cluster at one moment.

use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock, Weak};

use crate::command::{Key, RequestId, StateMachine, Value};
use crate::journal::StoredContents;
use crate::replica::requests::Requests;
use crate::replica::requests::remembered::RequestOutcomes;

/// The values and the records of named writes. Long keys and values share their memory with the store.
#[derive(Debug)]
pub struct StoreCopy {
    values: Vec<(Key, Value)>,
    remembered: RequestOutcomes,
}

impl StoreCopy {
    /// Sorts the contents, which takes much longer than the copy. They count no executed instances.
    pub fn contents(&self) -> StoredContents {
        let mut values = self.values.clone();
        values.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        StoredContents { executed: 0, values, writes: self.remembered.stored_writes() }
    }
}

/// Asks a replica for a copy of its store.
#[derive(Clone, Debug)]
pub struct CopyOrder {
    list: RequestId,
    target: Weak<OnceLock<StoreCopy>>,
}

impl CopyOrder {
    /// Returns an order for the moment of this list, and the place for the copy. Dropping the place cancels
    /// the order. Use the copy only after the answer to the list, which waits for the disk.
    pub fn at(list: RequestId) -> (Self, Arc<OnceLock<StoreCopy>>) {
        let target = Arc::default();
        (Self { list, target: Arc::downgrade(&target) }, target)
    }
}

/// The open order. It is no part of the state: a clone of the replica has none, and equals the original.
#[derive(Debug, Default)]
pub(super) struct OpenOrder(Option<Box<CopyOrder>>);

impl Clone for OpenOrder {
    fn clone(&self) -> Self {
        Self(None)
    }
}

impl PartialEq for OpenOrder {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for OpenOrder {}

impl Hash for OpenOrder {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Requests {
    /// Replaces the open order.
    pub(in crate::replica) fn order_copy(&mut self, order: CopyOrder) {
        self.order = OpenOrder(Some(Box::new(order)));
    }

    /// Takes the copy if the open order names this list.
    #[cold]
    pub(in crate::replica) fn copy_at(&mut self, list: &RequestId, machine: &impl StateMachine) {
        let order = self.order.0.take_if(|order| order.list == *list);
        if let Some(target) = order.and_then(|order| order.target.upgrade()) {
            let (values, remembered) = (machine.copy_values(), self.remembered.without_reads());
            target.set(StoreCopy { values, remembered }).ok();
        }
    }
}
