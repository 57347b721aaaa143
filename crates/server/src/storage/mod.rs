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

mod checkpoint; // Checkpoints: the complete state of a replica, in parts of bounded size
mod contents; // Converts the contents of a key-value store to the messages of the storage format, and back
pub mod error; // The reasons why the stored state of a replica cannot be read or written
mod folder; // The folder of a replica in the file system
pub mod format; // Converts the state of a replica to the messages of the storage format, and back
pub mod identity; // The owner of the files of a replica
mod installation; // The entry that installs a snapshot
mod invalid_part; // The error for a part of a file that this program cannot have written
pub mod journal; // The journal of a replica, in two files that it uses in turn
mod locked_file; // A file that is locked for as long as its value exists
pub mod offline_backup; // What the folders of stopped replicas know of the store, together
mod offline_recovery; // Stopped replicas that meet again in memory, in virtual time
mod opening; // Opens the four files of a replica, creates them, or migrates them from version 2
pub mod private; // Folders and files that only their owner can open
pub mod record_file; // A file of records
pub mod replica_storage; // The stored state of a replica, and how it is read and written
pub mod restore; // Creates the folder of a replica that begins with the store of a backup, and an empty log
mod state_files; // Rebuilds the state of a replica from its files: in memory, or as a new checkpoint
pub mod summary; // The summary of a replica's folder that `epaxos-tui data` prints
mod v1; // The messages of the storage format, generated from `proto/epaxos/storage/v1/storage.proto`
