//! What the folder of one stopped replica knows of the store.

use std::path::Path;

use crate::storage::error::{StorageCause, StorageError};
use crate::storage::identity::StorageIdentity;
use crate::storage::replica_storage::ReplicaStorage;
use epaxos_protocol::command::{Payload, StateMachine};
use epaxos_protocol::epoch::Standing;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::instance::Phase;
use epaxos_protocol::journal::StoredContents;
use epaxos_protocol::replica::Options;
use epaxos_protocol::time::Time;

/// The store of a stopped replica, and the writes in its log that the store lacks.
#[derive(Debug)]
pub struct Survivor {
    /// The replica.
    pub replica: ReplicaId,
    /// The store after all committed instances whose order the replica knows.
    pub contents: StoredContents,
    /// The committed writes that wait for the decision of another instance.
    pub blocked: usize,
    /// The writes whose decision the replica does not know.
    pub undecided: usize,
    /// Whether the replica was a member when it stopped.
    pub standing: Standing,
}

impl Survivor {
    /// Reads and verifies the folder of a replica. Changes no file.
    pub fn read(path: &Path) -> Result<Self, StorageError> {
        let storage = ReplicaStorage::inspect(path)?;
        let StorageIdentity { replica, replicas, .. } = storage.identity();
        let options = Options::new(replica, replicas);
        let mut host = Restartable::stored(options.clone(), storage.load(&options)?);
        // A restart executes all that is ready. Beyond that, a comparison could get another result
        // than its client has seen.
        host.restart_checked(Time::default(), &mut Vec::new())
            .map_err(|violation| storage.error(StorageCause::State { replica, violation }))?;
        let writes_in = |phases: &[Phase]| {
            let instances = host.durable().instances.iter().map(|(_, instance)| instance);
            let instances = instances.filter(|instance| phases.contains(&instance.phase));
            let payloads = instances.filter_map(|instance| instance.payload.as_ref());
            let commands = payloads.flat_map(Payload::commands);
            commands.filter(|it| it.operation.is_write() && !it.is_sweep()).count()
        };
        let blocked = writes_in(&[Phase::Committed]);
        let undecided = writes_in(&[Phase::Initial, Phase::PreAccepted, Phase::Accepted]);
        let store = host.durable_store().expect("it has just restarted");
        let standing = host.membership().standing.clone();
        drop(host);
        let (values, writes) = (store.machine().contents(), store.writes());
        let contents = StoredContents { executed: 0, values, writes };
        Ok(Self { replica, contents, blocked, undecided, standing })
    }
}
