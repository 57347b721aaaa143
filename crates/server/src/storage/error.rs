//! The reasons why the stored state of a replica cannot be read or written.

use std::path::PathBuf;

use crate::storage::invalid_part::InvalidPart;
use epaxos_protocol::replica::JournalError;
use epaxos_protocol::terms::id::ReplicaId;

/// An error of the storage. Each one names the folder of the replica.
#[derive(Debug, thiserror::Error)]
#[error("{}: {cause}", path.display())]
pub struct StorageError {
    /// The folder of the replica, or the one that contains it.
    pub path: PathBuf,
    /// The cause.
    #[source]
    pub cause: StorageCause,
}

/// What is wrong with the files of a replica.
#[derive(Debug, thiserror::Error)]
pub enum StorageCause {
    /// Another process uses the files.
    #[error("another process uses this directory; two processes must not run as one replica")]
    InUse,
    /// A file belongs to another program, or is damaged beyond recognition.
    #[error("this is not the data of a replica, or it is corrupt: {0}")]
    Foreign(String),
    /// A file is missing.
    #[error("the file {0} is missing; without it, the replica may have forgotten its votes")]
    Missing(&'static str),
    /// Another version of this program wrote the files.
    #[error(
        "the data has format version {0}, and this program reads versions 2 to {FORMAT_VERSION}"
    )]
    Version(u64),
    /// The files belong to another replica or cluster.
    #[error("the data belongs to {found}, not to {expected}")]
    Identity {
        /// The owner of the files, such as "R2 of 5 replicas".
        found: String,
        /// The replica that tried to open it.
        expected: String,
    },
    /// A part of a file has an impossible content.
    #[error("{0}; the data is corrupt")]
    Part(#[from] InvalidPart),
    /// The journal has lost records that were on the disk.
    #[error("the journal ends after {found} of {confirmed} confirmed records; the data is corrupt")]
    Lost {
        /// The number of records up to the first invalid one.
        found: u64,
        /// The number of records that were on the disk.
        confirmed: u64,
    },
    /// The data folder is the folder of a replica.
    #[error("this is the directory of one replica; --data needs the directory that contains it")]
    NotDataFolder,
    /// The folder of a replica contains that of another one.
    #[error(
        "it contains the data of {0} in a directory of its own; to continue from it, pass this path to --data"
    )]
    Nested(String),
    /// A restore has found files of a replica.
    #[error(
        "it already has files of a replica, and a restore overwrites nothing; name another --data"
    )]
    Occupied,
    /// A restore has not completed the files.
    #[error("a restore into this directory has not finished; wait for it, or run it again")]
    Restoring,
    /// The journal contradicts itself.
    #[error("{0}; the data is corrupt")]
    Journal(#[from] JournalError),
    /// The state violates an invariant of the protocol.
    #[error("{replica} cannot start from this state: {violation}")]
    State {
        /// The replica.
        replica: ReplicaId,
        /// The violation.
        violation: String,
    },
    /// The caller has cancelled the operation.
    #[error("the operation was cancelled")]
    Cancelled,
    /// The system reports an error, such as a full disk.
    #[error("{0}")]
    Io(#[from] std::io::Error),
}

/// The version of the storage format that this program writes. It migrates version 2.
pub(crate) const FORMAT_VERSION: u64 = 3;
