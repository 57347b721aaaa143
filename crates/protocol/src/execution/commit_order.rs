//! A shortcut for rows that can be executed in commit order, each instance after all its
//! dependencies.

use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::attributes::{Attributes, Dependencies};
use crate::execution::graph::{Graph, Vertex, VertexId};
use crate::execution::row::{Cell, Pending};
use crate::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use crate::keys::KeyAccess;

/// Returns the execution order of `candidates` without building any edges, or `None` if this is not
/// possible. `candidates` must be all instances that are committed and not executed.
///
/// The function walks along all rows at once. It succeeds if it meets each instance after all its
/// dependencies, and if the instance has a higher `seq` than every interfering instance met before.
///
/// Then every edge leads to an instance met earlier. So the graph has no cycles, and each instance
/// is a component of its own. Each edge also leads to a lower `seq`. So the lowest remaining
/// instance can always go first, and the execution order is that of `(seq, replica, slot)`.
///
/// Logs of a few concurrent clients have this property, whatever their length. An example is the
/// whole log of a replica that restarts.
pub fn order(graph: &Graph, candidates: &[VertexId]) -> Option<Vec<InstanceId>> {
    let rows = ReplicaId::all(graph.replicas());
    let keys = candidates.iter().map(|vertex| graph.vertex(*vertex).accesses.as_slice().len());
    let keys_max = KEYS_PER_ACCESS_MAX * keys.sum::<usize>();
    let mut highest = Highest { seqs: Vec::new(), keys_max };
    let mut sort_keys = Vec::with_capacity(candidates.len());
    let mut visited: SmallVec<[u64; REPLICAS_MAX]> =
        rows.clone().map(|row| graph.executed(row)).collect();
    while sort_keys.len() < candidates.len() {
        let before = sort_keys.len();
        for row in rows.clone() {
            while let Some(cell) = graph.cell(InstanceId::new(row, visited[row.index()])) {
                if let Cell::Pending(Pending { vertex, .. }) = cell {
                    let Vertex { instance, attributes, accesses } = graph.vertex(vertex);
                    if !are_visited(&attributes.deps, &visited) {
                        break;
                    }
                    let mut accesses = accesses.as_slice().iter();
                    let rises = accesses.all(|access| highest.rises(*access, attributes.seq));
                    if !rises || attributes.seq > Attributes::SEQ_MAX {
                        return None;
                    }
                    sort_keys.push(SortKey::new(attributes.seq, *instance));
                }
                visited[row.index()] += 1;
            }
        }
        if sort_keys.len() == before {
            return None;
        }
    }
    sort_keys.sort_unstable();
    Some(sort_keys.into_iter().map(SortKey::instance).collect())
}

/// Whether all dependencies lie within the visited prefix of each row.
fn are_visited(deps: &Dependencies, visited: &[u64]) -> bool {
    let mut rows = visited.iter().enumerate();
    rows.all(|(row, visited)| deps.prefix(ReplicaId::from_index(row)) <= *visited)
}

/// The highest `seq` so far among the accesses of each key.
struct Highest {
    /// Indexed by key.
    seqs: Vec<Seqs>,
    /// The maximum length of `seqs`.
    keys_max: usize,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct Seqs {
    /// The highest `seq` of a write.
    write: u64,
    /// The highest `seq` of a read or write.
    any: u64,
}

impl Highest {
    /// Records an access. Returns whether its `seq` is higher than that of every earlier access
    /// that interferes with it. Also returns false if the number of the key is too high for a table
    /// of this size.
    fn rises(&mut self, access: KeyAccess, seq: u64) -> bool {
        let key = access.key.index();
        if key >= self.seqs.len() {
            if key >= self.keys_max {
                return false;
            }
            self.seqs.resize(key + 1, Seqs::default());
        }
        let Seqs { write, any } = &mut self.seqs[key];
        let interfering = if access.write { *any } else { *write };
        *any = seq.max(*any);
        if access.write {
            *write = seq.max(*write);
        }
        seq > interfering
    }
}

/// The sort key of an instance as one number: `seq`, replica, slot. A single number speeds up the
/// sort of long logs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct SortKey(u128);

impl SortKey {
    /// Creates the key of an instance. `seq` must not exceed [`Attributes::SEQ_MAX`].
    fn new(seq: u64, instance: InstanceId) -> Self {
        let high = seq << u8::BITS | u64::from(instance.replica.0);
        Self(u128::from(high) << u64::BITS | u128::from(instance.slot))
    }

    #[expect(clippy::cast_possible_truncation, reason = "selects one field of the number")]
    fn instance(self) -> InstanceId {
        InstanceId::new(ReplicaId((self.0 >> u64::BITS) as u8), self.0 as u64)
    }
}

/// The maximum number of table entries per access of a key.
const KEYS_PER_ACCESS_MAX: usize = 8;
