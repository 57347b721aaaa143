//! Bytes and their meaning: of wire messages, of stored commands and of backups, with the limits of their content.

pub mod backup_file; // The backup file
pub mod bytes; // The two ends of a stream between replicas, which convert messages to bytes and back
pub mod convert; // Converts wire messages to protocol messages and back
pub(crate) mod framing; // The messages within the body of a gRPC call
pub(crate) mod invalid_message; // The reasons why a message or a request is invalid
pub mod limits; // The limits for the content of messages and requests
pub(crate) mod stored; // Commands, members and the contents of a store as bytes, for the storage
