//! The lists of members that a random run has requested, and the states with which they began.

use std::collections::BTreeMap;

use epaxos_protocol::state::journal::StoredContents;
use epaxos_protocol::terms::epoch::Member;
use epaxos_protocol::terms::id::ReplicaId;

/// The changes of a run.
#[derive(Debug)]
pub(super) struct Changes {
    /// The members of the last established epoch, and all that were requested for later ones.
    pub lists: Vec<(u64, Vec<Member>)>,
    /// The state with which each epoch begins.
    pub states: BTreeMap<u64, StoredContents>,
    /// The state with which each replica has started an epoch. A crash may still undo this step.
    pub starts: BTreeMap<(ReplicaId, u64), StoredContents>,
    /// The state of the sender of each snapshot after epoch 0, by its number.
    pub snapshots: BTreeMap<(ReplicaId, u64), StoredContents>,
    pub requests: u8,
}

impl Changes {
    pub(crate) fn new(founders: usize) -> Self {
        Self {
            lists: vec![(0, vec![Member::default(); founders])],
            states: BTreeMap::new(),
            starts: BTreeMap::new(),
            snapshots: BTreeMap::new(),
            requests: 0,
        }
    }
}
