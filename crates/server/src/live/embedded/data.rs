//! Which replicas a cluster in one process starts from its data folder.

use std::path::Path;

use crate::replica::options::StartError;
use crate::storage::identity::StorageIdentity;
use crate::storage::replica_storage::{ReplicaStorage, has_data, replica_folder};
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The replicas in the folder of a cluster that has changed its members.
#[derive(Clone, Copy, Debug)]
pub(super) struct StoredReplicas {
    /// The size with which the cluster began.
    pub founders: usize,
    /// The replicas that have data, members or not.
    pub found: ReplicaSet,
}

/// Checks that the folder has the data of all members, or no votes at all. Otherwise some replicas would
/// return without their votes. Returns `None` if the configured number of `replicas` counts.
pub(super) fn check_data(
    folder: &Path,
    replicas: usize,
) -> Result<Option<StoredReplicas>, StartError> {
    let configured = ReplicaSet::all(replicas);
    // The start of the replica reports a folder that cannot be read.
    let is_used =
        |id: &ReplicaId| has_data(&replica_folder(folder, *id)).unwrap_or(configured.contains(*id));
    let found: ReplicaSet = ReplicaId::all(REPLICAS_MAX).filter(is_used).collect();
    if found == configured {
        return Ok(None);
    }
    let missing = |size| {
        let replica = ReplicaSet::all(size).without(found).iter().next()?;
        Some(StartError::MissingData { replica, folder: folder.to_owned() })
    };
    if let Some((founders, size)) = stored_sizes(folder, found) {
        return missing(size).map_or(Ok(Some(StoredReplicas { founders, found })), Err);
    }
    let Some(error) = missing(replicas) else { return Ok(None) };
    for replica in (found & configured).iter() {
        // The data keeps its own incarnation.
        let identity = StorageIdentity { replica, replicas, incarnation: 0 };
        // A first start may have ended before it created all folders. No replica has met another then.
        let storage = ReplicaStorage::open(folder, identity)?;
        if !storage.peers()?.is_empty() || storage.starts().origin.is_some() {
            return Err(error);
        }
    }
    Ok(None)
}

/// Returns the first size of the cluster and the latest one. `None` if no change has reached a replica.
fn stored_sizes(folder: &Path, found: ReplicaSet) -> Option<(usize, usize)> {
    let read = |id| {
        let storage = ReplicaStorage::inspect(&replica_folder(folder, id)).ok()?;
        let own = storage.membership().ok()?.as_deref().cloned().unwrap_or(Membership::FOUNDER);
        Some((storage.identity().replicas, own))
    };
    let all: Vec<_> = found.iter().filter_map(read).collect();
    let (founders, _) = all.iter().min_by_key(|(_, own)| own.incarnation)?;
    let changed = all.iter().map(|(_, own)| own).filter(|own| **own != Membership::FOUNDER);
    Some((*founders, changed.max_by_key(|own| own.number())?.members(*founders).len()))
}
