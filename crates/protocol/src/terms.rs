//! The basic types: commands, instances, ballots, quorums and messages.

pub mod attributes; // Attributes: the dependencies and the sequence number that replicas agree on for each command
pub mod command; // Client commands: operations on the key-value store, and the batches that instances carry
pub mod epoch; // Epochs: the periods in which a cluster has fixed members, and what a replica stores about them
pub mod id; // Identifiers and their notation: `R0` is a replica, `R0.1` an instance, `b3.R2` a ballot, `R0-5` a message
pub mod instance; // The record of an instance at one replica
pub mod instance_space; // The instance space: the two-dimensional log, with one row per replica
pub mod message; // The messages between replicas
pub mod quorum; // Quorum sizes, and the count of the replies to a PreAccept
pub mod stored_writes; // The record of the writes of a key by named clients
pub mod time; // Time as the protocol sees it: a number that the caller passes with each input
