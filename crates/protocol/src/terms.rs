//! The terms: a `command` is decided in an `instance` with an `id` and `attributes`, by a `quorum` of an `epoch`, through
//! `message`s. A `space` has the instances of all leaders.

pub mod attributes;
pub mod command;
pub mod epoch;
pub mod id;
pub mod instance;
pub mod instance_space;
pub mod message;
pub mod quorum;
pub mod stored_writes;
pub mod time;
