//! Attributes: the dependencies and the sequence number that replicas agree on for each command.

use std::fmt;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};

/// The dependencies of a command: for each row of the log, the last slot that it depends on, or
/// none.
///
/// An entry has *prefix meaning*: it stands for every interfering instance of the row up to and
/// including this slot. If it stood for the named instance alone, the order of execution would rely
/// on chains of dependencies. A no-op depends on nothing and breaks such a chain.
///
/// An array, so that dependencies are copied and compared without an allocation. The union is the
/// maximum of each row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Dependencies {
    /// For each row, the number of slots in the prefix: the last slot plus one, 0 for none.
    prefix: [u64; REPLICAS_MAX],
}

impl Dependencies {
    /// No dependencies.
    pub const NONE: Dependencies = Dependencies { prefix: [0; REPLICAS_MAX] };

    /// Returns the last slot of `row` in the dependencies.
    pub fn last(&self, row: ReplicaId) -> Option<u64> {
        self.prefix[row.index()].checked_sub(1)
    }

    /// Returns the number of slots of `row` in the dependencies, counted from slot 0.
    pub fn prefix(&self, row: ReplicaId) -> u64 {
        self.prefix[row.index()]
    }

    /// Adds `instance` and all earlier instances of its row.
    pub fn add(&mut self, instance: InstanceId) {
        let prefix = &mut self.prefix[instance.replica.index()];
        *prefix = (*prefix).max(instance.slot.saturating_add(1));
    }

    /// Creates dependencies for a cluster of `replicas`. `prefix` returns the number of slots of a
    /// row.
    pub fn from_prefixes(mut prefix: impl FnMut(ReplicaId) -> u64, replicas: usize) -> Self {
        let mut prefixes = [0; REPLICAS_MAX];
        for row in ReplicaId::all(replicas) {
            prefixes[row.index()] = prefix(row);
        }
        Self { prefix: prefixes }
    }

    /// Returns whether `self` contains all dependencies of `other`.
    #[inline]
    #[expect(clippy::needless_bitwise_bool, reason = "a branch per row is hard to predict")]
    pub fn covers(&self, other: &Dependencies) -> bool {
        self.prefix
            .iter()
            .zip(&other.prefix)
            .fold(true, |all, (mine, theirs)| all & (mine >= theirs))
    }

    /// Returns the dependencies that `self` and `other` share.
    #[must_use]
    pub fn intersection(&self, other: &Dependencies) -> Dependencies {
        Self { prefix: std::array::from_fn(|row| self.prefix[row].min(other.prefix[row])) }
    }

    /// Returns the dependencies without the last `count` slots of each row.
    #[must_use]
    pub fn without_last(&self, count: u64) -> Dependencies {
        Dependencies { prefix: self.prefix.map(|prefix| prefix.saturating_sub(count)) }
    }

    /// Returns the number of slots that `self` contains and `other` does not.
    pub fn slots_beyond(&self, other: &Dependencies) -> u64 {
        let beyond = self.prefix.iter().zip(other.prefix);
        beyond.map(|(mine, theirs)| mine.saturating_sub(theirs)).fold(0, u64::saturating_add)
    }

    /// Returns the first instance, in row order, that `self` contains and `other` does not.
    pub fn first_beyond(&self, other: &Dependencies) -> Option<InstanceId> {
        let mut rows = ReplicaId::all(REPLICAS_MAX);
        let row = rows.find(|row| self.prefix(*row) > other.prefix(*row))?;
        Some(InstanceId::new(row, other.prefix(row)))
    }

    /// Returns whether the dependencies contain `instance`.
    pub fn contains(&self, instance: InstanceId) -> bool {
        instance.slot < self.prefix[instance.replica.index()]
    }

    /// Adds all dependencies of `other`.
    pub fn merge(&mut self, other: &Dependencies) {
        for (mine, theirs) in self.prefix.iter_mut().zip(other.prefix) {
            *mine = (*mine).max(theirs);
        }
    }

    /// Returns the last instance of each row that has any, in row order.
    pub fn iter(&self) -> impl Iterator<Item = InstanceId> + '_ {
        ReplicaId::all(REPLICAS_MAX)
            .filter_map(|row| self.last(row).map(|slot| InstanceId::new(row, slot)))
    }

    /// Returns the smallest odd number of rows that has room for these dependencies.
    pub fn size(&self) -> usize {
        self.prefix.iter().rposition(|prefix| *prefix > 0).map_or(0, |last| last + 1) | 1
    }

    /// Returns the vector form for a cluster of `count` replicas: the last slot of each row, -1 for
    /// none, such as `[0, -1, -1, -1, -1]`.
    pub fn vector(&self, count: usize) -> Vec<i64> {
        self.last_slots(count).collect()
    }

    /// Returns the entries of the [vector form](Dependencies::vector).
    fn last_slots(&self, count: usize) -> impl Iterator<Item = i64> {
        self.prefix[..count].iter().map(|prefix| i64::try_from(*prefix).map_or(i64::MAX, |p| p - 1))
    }

    /// Parses the vector form. Returns `None` if it has more than [`REPLICAS_MAX`] entries, or if
    /// an entry is below -1 or equals `i64::MAX`.
    pub fn from_vector(vector: &[i64]) -> Option<Self> {
        let mut prefix = [0; REPLICAS_MAX];
        if vector.len() > prefix.len() {
            return None;
        }
        for (prefix, last) in prefix.iter_mut().zip(vector) {
            *prefix = u64::try_from(last.checked_add(1)?).ok()?;
        }
        Some(Self { prefix })
    }
}

/// Writes the length of each prefix, without the zeros at the end.
impl Serialize for Dependencies {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let rows = self.prefix.iter().rposition(|prefix| *prefix > 0).map_or(0, |last| last + 1);
        self.prefix[..rows].serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Dependencies {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let prefixes = Vec::<u64>::deserialize(deserializer)?;
        if prefixes.len() > REPLICAS_MAX {
            return Err(D::Error::invalid_length(prefixes.len(), &"one prefix for each replica"));
        }
        Ok(Self::from_prefixes(|row| prefixes[row.index()], prefixes.len()))
    }
}

impl FromIterator<InstanceId> for Dependencies {
    fn from_iter<I: IntoIterator<Item = InstanceId>>(instances: I) -> Self {
        let mut dependencies = Self::NONE;
        instances.into_iter().for_each(|instance| dependencies.add(instance));
        dependencies
    }
}

impl fmt::Display for Dependencies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (index, instance) in self.iter().enumerate() {
            if index > 0 {
                f.write_str(" ")?;
            }
            instance.fmt(f)?;
        }
        f.write_str("}")
    }
}

/// The attributes of a command: what replicas agree on besides the command itself. Written
/// `seq=2 deps={R4.1}`.
///
/// Two attributes are equal only if both `seq` and `deps` are equal. If replicas compared only
/// `deps` and committed the largest `seq`, they would diverge.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Attributes {
    /// The sequence number: greater than that of every interfering instance known when it was
    /// computed, and at least 1 for a command. Orders the instances of a strongly connected
    /// component.
    pub seq: u64,
    /// The interfering instances known when it was computed.
    pub deps: Dependencies,
}

impl Attributes {
    /// The attributes of a command that interferes with no known instance.
    pub const FIRST: Attributes = Attributes { seq: 1, deps: Dependencies::NONE };

    /// The largest valid `seq`. No correct run reaches it. After a false message with this value, a
    /// replica must not send a larger one, which the others would reject.
    pub const SEQ_MAX: u64 = (1 << 48) - 1;

    /// The attributes of a no-op.
    pub const NONE: Attributes = Attributes { seq: 0, deps: Dependencies::NONE };

    /// Returns whether merging `other` would change nothing.
    pub fn covers(&self, other: &Attributes) -> bool {
        self.seq >= other.seq && self.deps.covers(&other.deps)
    }

    /// Takes the larger `seq` and the union of the dependencies.
    pub fn merge(&mut self, other: &Attributes) {
        self.seq = self.seq.max(other.seq);
        self.deps.merge(&other.deps);
    }
}

impl fmt::Display for Attributes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seq={} deps={}", self.seq, self.deps)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(replica: u8, slot: u64) -> InstanceId {
        InstanceId::new(ReplicaId(replica), slot)
    }

    #[test]
    fn an_entry_stands_for_the_whole_prefix() {
        let deps = Dependencies::from_iter([instance(0, 2), instance(4, 0)]);
        assert!(deps.contains(instance(0, 0)) && deps.contains(instance(0, 2)));
        assert!(!deps.contains(instance(0, 3)) && !deps.contains(instance(1, 0)));
        assert_eq!(deps.to_string(), "{R0.2 R4.0}");
        assert_eq!(deps.vector(5), [2, -1, -1, -1, 0]);
        assert_eq!(Dependencies::from_vector(&deps.vector(5)), Some(deps));
    }

    #[test]
    fn invalid_vectors_are_rejected() {
        assert_eq!(Dependencies::from_vector(&[-2]), None);
        assert_eq!(Dependencies::from_vector(&[0; REPLICAS_MAX + 1]), None);
        assert_eq!(Dependencies::from_vector(&[i64::MAX]), None);
    }

    #[test]
    fn merging_takes_the_maxima() {
        let mut mine = Attributes { seq: 2, deps: [instance(0, 2)].into_iter().collect() };
        mine.merge(&Attributes {
            seq: 1,
            deps: [instance(0, 1), instance(3, 0)].into_iter().collect(),
        });
        assert_eq!(mine.to_string(), "seq=2 deps={R0.2 R3.0}");
    }
}
