//! The summary of a replica's folder that `epaxos-tui data` prints.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::storage::error::{StorageCause, StorageError};
use crate::storage::identity::StorageIdentity;
use crate::storage::replica_storage::ReplicaStorage;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::epoch::{Membership, Standing, member_name};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// What the folder of a replica contains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StorageSummary {
    /// The folder.
    pub path: PathBuf,
    /// Its owner.
    pub identity: StorageIdentity,
    /// The version of its format.
    pub version: u64,
    /// The size of its files, in bytes.
    pub bytes: u64,
    /// The number of keys in the store.
    pub keys: usize,
    /// The digest of the store. Replicas that have executed the same commands have the same digest.
    pub digest: u64,
    /// The number of instances that the replica has executed.
    pub executed: u64,
    /// The log of each replica, R0 first.
    pub rows: Vec<RowSummary>,
    /// The epoch of the replica, and its part in it.
    pub membership: Membership,
}

/// The part of the log that one replica leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowSummary {
    /// The number of instances before the first one that is not executed.
    pub executed: u64,
    /// The number of instances at the beginning that are no longer in the log.
    pub truncated: u64,
    /// The number of instances in the log.
    pub retained: usize,
}

impl StorageSummary {
    /// Reads a folder, and verifies all of it: the checksums, the journal, and the invariants of the
    /// state.
    pub fn read(path: &Path) -> Result<Self, StorageError> {
        let storage = ReplicaStorage::inspect(path)?;
        let identity = storage.identity();
        let options = Options::new(identity.replica, identity.replicas);
        let state = storage.load(&options)?;
        let in_folder = |cause| StorageError { path: path.to_owned(), cause };
        let bytes = storage.bytes().map_err(|error| in_folder(error.into()))?;
        let (keys, digest) = (state.store.machine().len(), state.store.machine().digest());
        let executed = state.store.executed();
        let mut host = Restartable::stored(options, state);
        host.restart_checked(Time::default(), &mut Vec::new()).map_err(|violation| {
            in_folder(StorageCause::State { replica: identity.replica, violation })
        })?;
        let replica = host.replica().expect("it has just restarted");
        let (durable, prefixes) = (host.durable(), replica.executed_prefixes());
        let rows = ReplicaId::all(durable.instances.rows()).map(|row| RowSummary {
            executed: prefixes.prefix(row),
            truncated: durable.truncated.prefix(row),
            retained: durable.instances.row(row).count(),
        });
        let rows = rows.collect();
        let (path, version, membership) =
            (path.to_owned(), storage.version(), host.membership().clone());
        Ok(Self { path, identity, version, bytes, keys, digest, executed, rows, membership })
    }

    /// Returns the summary as several lines of text.
    pub fn to_text(&self) -> String {
        let (replica, replicas) = (self.identity.replica, self.rows.len());
        let mut text = format!(
            "{}: {replica} of {replicas} replicas, valid, {} bytes\n  store  {} keys, digest \
             {:016x}, after {} instances\n",
            self.path.display(),
            self.bytes,
            self.keys,
            self.digest,
            self.executed,
        );
        if self.membership != Membership::FOUNDER {
            let (number, name) =
                (self.membership.number(), member_name(replica, self.membership.incarnation));
            writeln!(text, "  epoch  {number}, {name}: {}", self.standing()).expect("infallible");
        }
        for (id, row) in ReplicaId::all(replicas).zip(&self.rows) {
            let RowSummary { executed, truncated, retained } = row;
            writeln!(
                text,
                "  {id}     {executed} executed, {truncated} truncated, {retained} in the log"
            )
            .expect("infallible");
        }
        text
    }

    fn standing(&self) -> &'static str {
        match self.membership.standing {
            Standing::Member if self.membership.seal.is_some() => "sealed",
            Standing::Member => "member",
            Standing::Joining => "joining",
            Standing::Removed(_) => "removed",
        }
    }

    /// Returns the summary as a JSON object.
    pub fn to_json(&self) -> Value {
        let rows = self.rows.iter().map(|RowSummary { executed, truncated, retained }| {
            json!({ "executed": executed, "truncated": truncated, "retained": retained })
        });
        json!({
            "folder": self.path.to_string_lossy(),
            "replica": self.identity.replica.0,
            "replicas": self.rows.len(),
            "version": self.version,
            "bytes": self.bytes,
            "keys": self.keys,
            "digest": format!("{:016x}", self.digest),
            "executed": self.executed,
            "log": rows.collect::<Vec<_>>(),
            "epoch": self.membership.number(),
            "standing": self.standing(),
        })
    }
}
