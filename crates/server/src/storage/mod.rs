//! The stored state of a replica: a folder with a checkpoint and a journal, from which a new
//! process continues.
//!
//! The checkpoint is the complete state of the replica at some time, and the [`journal`] contains
//! all [changes](epaxos_protocol::state::journal) since then. To load the state, the storage reads the
//! checkpoint and applies the journal. For a new checkpoint, it merges the changes of the journal
//! into the last one, unless the caller has a copy of the state.
//!
//! | file | content |
//! |---|---|
//! | `journal-0`, `journal-1` | the journal, in turn |
//! | `checkpoint-0`, `checkpoint-1` | the valid checkpoint, and the last or the next one |
//!
//! All are [files of records](record_file). A database would serve as well, but it writes several
//! pages where this writes one, and every command waits for two or three writes.
//!
//! [`ReplicaStorage::write`](replica_storage::ReplicaStorage::write) returns when the changes are
//! on the disk. The program that runs the replica must not send a message before that if the
//! message depends on these changes.

mod checkpoint;
mod contents;
pub mod error;
mod folder;
pub mod format;
pub mod identity;
mod installation;
mod invalid_part;
pub mod journal;
mod locked_file;
pub mod offline_backup;
mod offline_recovery;
mod opening;
pub mod private;
pub mod record_file;
pub mod replica_storage;
pub mod restore;
mod state_files;
pub mod summary;
mod v1;
