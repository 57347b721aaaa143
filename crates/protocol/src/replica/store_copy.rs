//! A copy of the store at the moment of a list, which a host reads part by part for a backup.
//!
//! Between two steps, a store may have a write and lack an earlier one of another key. The instance of a list is
//! ordered against all writes, so the store before it is the state of the cluster at one moment.

use std::hash::{Hash, Hasher};
use std::sync::{Arc, OnceLock, Weak};

use crate::image::DraftImage;
use crate::replica::Replica;
use crate::replica::incremental_snapshot::Parts;
use crate::replica::paged_list::PinnedList;
use crate::terms::command::{Command, RequestId, StateMachine};
use crate::terms::message::SnapshotContent;

/// The size of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopySize {
    /// The number of keys with a value.
    pub keys: u64,
    /// The number of records of named writes.
    pub records: u64,
}

/// Asks a replica for a copy of its store.
#[derive(Clone, Debug)]
pub struct CopyOrder {
    list: RequestId,
    size: Weak<OnceLock<CopySize>>,
}

impl CopyOrder {
    /// Returns an order for the moment of this list, and the place for the size of the copy. Dropping the place
    /// cancels the order. Read the copy only after the answer to the list, which waits for the disk.
    pub fn at(list: RequestId) -> (Self, Arc<OnceLock<CopySize>>) {
        let size = Arc::default();
        (Self { list, size: Arc::downgrade(&size) }, size)
    }
}

#[derive(Debug)]
struct OrderedCopy {
    order: CopyOrder,
    /// `None` before the list.
    draft: Option<DraftImage>,
    /// The parts that the host has not read.
    parts: Vec<SnapshotContent>,
}

/// The open orders. They are no part of the state: a clone of the replica has none, and equals the original.
#[derive(Debug, Default)]
pub(super) struct OpenOrders {
    copy: Option<Box<OrderedCopy>>,
    pub lists: Vec<PinnedList>,
}

impl Clone for OpenOrders {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for OpenOrders {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for OpenOrders {}

impl Hash for OpenOrders {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl<M: StateMachine> Replica<M> {
    /// Orders a copy of the store, in place of an earlier order. A restart or a snapshot drops the order.
    pub(crate) fn order_copy(&mut self, order: CopyOrder) {
        let parts = vec![SnapshotContent::default()];
        self.orders.copy = Some(Box::new(OrderedCopy { order, draft: None, parts }));
    }

    /// Returns the next part of the ordered copy. `None` before its list, and after its last part.
    pub(crate) fn read_copy(&mut self) -> Option<SnapshotContent> {
        let OrderedCopy { draft, parts, .. } = self.orders.copy.as_deref_mut()?;
        draft.as_mut()?.fill(Parts { list: parts, limit: PART_BYTES, wanted: 2 }, &self.store);
        let part = parts.remove(0);
        self.orders.copy.take_if(|copy| copy.parts.is_empty());
        Some(part)
    }

    /// Begins the ordered copy at its list, and keeps the effects of commands out of it. Call this before their execution.
    pub(super) fn preserve_copy(&mut self, commands: &[Command]) {
        let Some(OrderedCopy { order, draft, parts }) = self.orders.copy.as_deref_mut() else {
            return;
        };
        let Some(size) = order.size.upgrade() else {
            self.orders.copy = None;
            return;
        };
        if draft.is_none() && commands.iter().any(|it| it.request == order.list) {
            let keys = self.store.machine.key_count() as u64;
            let items = draft.insert(DraftImage::of(&mut self.store, Vec::new())).items;
            size.set(CopySize { keys, records: items - keys }).ok();
        }
        let Some(draft) = draft else { return };
        for command in commands {
            draft.preserve(command, parts, PART_BYTES, &mut self.store);
        }
    }
}

const PART_BYTES: u64 = 256 << 10;
