//! Bytes and their meaning: of wire messages, of stored commands and of backups, with the limits of their content.

pub mod backup_file;
pub mod bytes;
pub mod convert;
pub(crate) mod framing;
pub(crate) mod invalid_message;
pub mod limits;
pub(crate) mod stored;
