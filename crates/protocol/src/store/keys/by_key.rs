//! A table of values by key and row. The log of instances has one row for each replica: the instances that it
//! leads.

use serde::{Deserialize, Serialize};

use crate::store::keys::KeyId;
use crate::terms::id::ReplicaId;

/// One value for each key and each row of the log. Missing values are the default. The values of
/// one key are adjacent in memory because callers read them together.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ByKey<T> {
    rows: usize,
    /// The values of all rows of key 0, then those of key 1, and so on.
    held: Vec<T>,
}

impl<T: Copy + Default> ByKey<T> {
    /// Creates an empty table for a cluster with this many replicas, and so this many rows.
    pub(crate) fn new(rows: usize) -> Self {
        Self { rows, held: Vec::new() }
    }

    /// Returns the values of a key by row; an empty slice if the table has no entry for the key.
    pub(crate) fn rows(&self, key: KeyId) -> &[T] {
        let start = key.index() * self.rows;
        self.held.get(start..start + self.rows).unwrap_or_default()
    }

    /// Returns the value of a key and row for modification.
    pub(crate) fn row_mut(&mut self, key: KeyId, row: ReplicaId) -> &mut T {
        let place = key.index() * self.rows + row.index();
        if place >= self.held.len() {
            self.held.resize((key.index() + 1) * self.rows, T::default());
        }
        &mut self.held[place]
    }

    /// Resets the values of a key to the default.
    pub(crate) fn forget(&mut self, key: KeyId) {
        let start = key.index() * self.rows;
        if let Some(rows) = self.held.get_mut(start..start + self.rows) {
            rows.fill(T::default());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_has_separate_rows() {
        let [first, second, third] = [0, 1, 2].map(KeyId::from_index);
        let mut table = ByKey::<u64>::new(3);
        assert_eq!(table.rows(first), [0; 0]);
        *table.row_mut(second, ReplicaId(0)) = 4;
        *table.row_mut(second, ReplicaId(2)) = 5;
        *table.row_mut(first, ReplicaId(2)) = 6;
        assert_eq!((table.rows(first), table.rows(second)), (&[0, 0, 6][..], &[4, 0, 5][..]));
        table.forget(second);
        table.forget(third);
        assert_eq!((table.rows(first), table.rows(second)), (&[0, 0, 6][..], &[0; 3][..]));
        assert_eq!(table.rows(third), [0; 0]);
    }
}
