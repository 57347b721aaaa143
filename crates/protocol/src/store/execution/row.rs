//! The committed instances of one row of the log.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use crate::store::execution::graph::VertexId;
use crate::store::keys::KeyId;

/// The execution state of a committed instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Cell {
    /// The instance is executed. The row keeps no other data about it.
    Executed,
    /// The instance is not executed yet.
    Pending(Pending),
}

/// The data of a pending instance that its dependents need. It is kept here so that they need only
/// one distant memory access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Pending {
    /// The vertex, which holds all other data.
    pub vertex: VertexId,
    /// The key that the instance covers: it accesses only this key, writes it, and depends on all
    /// earlier accesses of the key in its row. Otherwise `None`; also `None` for the latest
    /// unindexed instances, until the graph classifies them.
    pub covered_key: Option<KeyId>,
    /// The `seq` of the instance.
    pub seq: u64,
}

/// The committed instances of one row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ExecutionRow {
    /// The length of the executed prefix. The row keeps no other data about these slots.
    executed: u64,
    /// The committed slots that follow the executed prefix without a gap.
    contiguous: VecDeque<Cell>,
    /// The committed slots beyond the first gap.
    ahead: BTreeMap<u64, Cell>,
}

impl ExecutionRow {
    /// Returns the length of the executed prefix.
    pub(crate) fn executed(&self) -> u64 {
        self.executed
    }

    /// Marks the first `count` slots as executed. The row must be empty.
    pub(crate) fn restore_prefix(&mut self, count: u64) {
        assert!(*self == Self::default(), "the row must be empty");
        self.executed = count;
    }

    /// Adds a committed slot. Returns whether it follows the committed prefix without a gap.
    pub(crate) fn commit(&mut self, slot: u64, cell: Cell) -> bool {
        let is_next = slot == self.watermark();
        if is_next {
            self.contiguous.push_back(cell);
        } else {
            self.ahead.insert(slot, cell);
        }
        is_next
    }

    /// Adds a slot to the executed prefix, if it is the next one and the row has no later one. Returns
    /// whether it did.
    pub(crate) fn append_executed(&mut self, slot: u64) -> bool {
        let is_next = slot == self.executed && self.contiguous.is_empty() && self.ahead.is_empty();
        self.executed += u64::from(is_next);
        is_next
    }

    /// Returns the first slot that is not committed.
    pub(crate) fn watermark(&self) -> u64 {
        self.executed + self.contiguous.len() as u64
    }

    /// Returns the state of a slot; `None` if it is not committed.
    pub(crate) fn cell(&self, slot: u64) -> Option<Cell> {
        let Some(offset) = slot.checked_sub(self.executed) else { return Some(Cell::Executed) };
        let contiguous = usize::try_from(offset).ok().and_then(|place| self.contiguous.get(place));
        contiguous.or_else(|| self.ahead.get(&slot)).copied()
    }

    /// Returns the state of a committed slot beyond the executed prefix for modification.
    pub(crate) fn cell_mut(&mut self, slot: u64) -> Option<&mut Cell> {
        let offset = usize::try_from(slot.checked_sub(self.executed)?).ok();
        let contiguous = offset.and_then(|place| self.contiguous.get_mut(place));
        contiguous.or_else(|| self.ahead.get_mut(&slot))
    }

    /// Returns the data of a slot that is committed but not executed.
    pub(crate) fn pending_entry(&self, slot: u64) -> Option<Pending> {
        match self.cell(slot)? {
            Cell::Executed => None,
            Cell::Pending(pending) => Some(pending),
        }
    }

    /// Returns the vertex of a slot that is committed but not executed.
    pub(crate) fn pending(&self, slot: u64) -> Option<VertexId> {
        self.pending_entry(slot).map(|pending| pending.vertex)
    }

    /// Moves the watermark by one slot, if that slot is committed.
    pub(crate) fn advance(&mut self) -> Option<Cell> {
        let cell = self.ahead.remove(&self.watermark())?;
        self.contiguous.push_back(cell);
        Some(cell)
    }

    /// Marks a committed slot as executed.
    pub(crate) fn mark_executed(&mut self, slot: u64) {
        let cell = self.cell_mut(slot);
        *cell.expect("only committed instances are executed") = Cell::Executed;
        self.compact();
    }

    /// Marks all committed slots as executed.
    pub(crate) fn mark_all_executed(&mut self) {
        self.executed = self.watermark();
        self.contiguous.clear();
        if !self.ahead.is_empty() {
            self.ahead.values_mut().for_each(|cell| *cell = Cell::Executed);
        }
    }

    /// Moves leading executed slots into the executed prefix.
    pub(crate) fn compact(&mut self) {
        while let Some(Cell::Executed) = self.contiguous.front() {
            self.contiguous.pop_front();
            self.executed += 1;
        }
    }
}
