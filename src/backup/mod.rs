//! Backups: the values of a store and its records of named writes, without any log or vote.
//!
//! A running replica [streams](crate::net::backup) a backup [`file`](mod@file), and [`survivor`] makes one from a
//! stopped folder. [`restore`](crate::storage::restore) turns it into the folder of a new replica.

pub mod file;
pub mod survivor;
