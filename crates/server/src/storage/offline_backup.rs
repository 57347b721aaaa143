//! What the folders of stopped replicas know of the store, together.

use std::path::Path;

use crate::net::peers::handshake::LogIncarnation;
use crate::net::peers::handshake::history::Roster;
use crate::storage::error::{StorageCause, StorageError};
use crate::storage::identity::StorageIdentity;
use crate::storage::offline_recovery::Reunion;
use crate::storage::replica_storage::ReplicaStorage;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::{Options, Replica};
use epaxos_protocol::state::journal::StoredContents;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Payload, StateMachine};
use epaxos_protocol::terms::epoch::{Incarnation, Standing};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The verified folder of a stopped replica. No replica can start with it while this exists.
#[derive(Debug)]
pub struct Survivor {
    storage: ReplicaStorage,
    host: Restartable<Store>,
    /// Empty if it has never belonged to a cluster.
    roster: Roster,
}

/// The store that survivors have rebuilt, and the writes in their logs that it lacks.
#[derive(Debug)]
pub struct Salvage {
    /// The replica that has come furthest.
    pub replica: ReplicaId,
    /// Its store, after all committed instances whose order it knows.
    pub contents: StoredContents,
    /// The committed writes that wait for the decision of another instance.
    pub blocked: usize,
    /// The writes whose decision it does not know.
    pub undecided: usize,
    /// Whether it is a member.
    pub standing: Standing,
    /// The survivors that are members of its epoch.
    pub members: ReplicaSet,
    /// Whether they are a majority. They then have every answered write.
    pub is_majority: bool,
}

impl Survivor {
    /// Reads and verifies the folder of a replica. Changes no file.
    pub fn read(path: &Path) -> Result<Self, StorageError> {
        let storage = ReplicaStorage::inspect(path)?;
        let StorageIdentity { replica, replicas, incarnation } = storage.identity();
        let options = Options { observed: false, ..Options::new(replica, replicas) };
        let host = Restartable::stored(options.clone(), storage.load(&options)?);
        let mut roster = Roster::default();
        for (peer, incarnation) in storage.peers()? {
            roster.0[peer.index()] = Some(LogIncarnation(incarnation));
        }
        if !roster.is_empty() && host.membership().incarnation == Incarnation::FOUNDER {
            roster.0[replica.index()] = Some(LogIncarnation(incarnation));
        }
        Ok(Self { storage, host, roster })
    }

    /// Whether it has belonged to a cluster.
    pub fn has_cluster(&self) -> bool {
        !self.roster.is_empty()
    }

    /// Whether it began with a backup.
    pub fn is_restored(&self) -> bool {
        self.storage.starts().origin.is_some()
    }

    /// Whether both belong to one cluster. A folder that has replaced a lost one without a membership change does not.
    pub fn is_kin_of(&self, other: &Self) -> bool {
        let mut pairs = self.roster.0.iter().zip(other.roster.0);
        self.roster.overlaps(&other.roster)
            && pairs.all(|(own, other)| own.zip(other).is_none_or(|(own, other)| own == other))
    }

    /// Restarts it in memory with these survivors of its cluster, and returns their store. Changes no file.
    pub fn salvage(self, kin: Vec<Self>) -> Result<Salvage, StorageError> {
        let mut reunion = Reunion::default();
        let mut locked = Vec::new();
        for Self { storage, host, .. } in kin.into_iter().chain([self]) {
            let replica = host.id();
            let invalid = |violation| storage.error(StorageCause::State { replica, violation });
            reunion.add(host).map_err(invalid)?;
            locked.push(storage);
        }
        reunion.settle();
        Ok(Salvage::of(&reunion))
    }
}

impl Salvage {
    fn of(reunion: &Reunion) -> Self {
        let progress = |host: &&Restartable<Store>| {
            let own = host.membership();
            (own.is_member(), own.number(), host.replica().map_or(0, Replica::executed))
        };
        let host = reunion.hosts().rev().max_by_key(progress).expect("a survivor has come");
        let own = host.membership();
        let is_present = |other: &&Restartable<Store>| {
            other.membership().is_member() && other.membership().number() == own.number()
        };
        let members: ReplicaSet = reunion.hosts().filter(is_present).map(Restartable::id).collect();
        let writes_in = |phases: &[Phase]| {
            let instances = host.durable().instances.iter().map(|(_, instance)| instance);
            let instances = instances.filter(|instance| phases.contains(&instance.phase));
            let payloads = instances.filter_map(|instance| instance.payload.as_ref());
            let commands = payloads.flat_map(Payload::commands);
            commands.filter(|command| command.operation.is_write() && !command.is_sweep()).count()
        };
        // All that is ready is executed. Beyond that, a comparison could get another result than its client has seen.
        let store = host.durable_store().expect("it has restarted");
        let values = store.machine().contents();
        Self {
            replica: host.id(),
            contents: StoredContents { executed: 0, values, writes: store.writes() },
            blocked: writes_in(&[Phase::Committed]),
            undecided: writes_in(&[Phase::Initial, Phase::PreAccepted, Phase::Accepted]),
            standing: own.standing.clone(),
            members,
            is_majority: members.len() >= host.options().quorums.slow(),
        }
    }
}
