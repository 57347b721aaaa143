//! Reads and writes the files that a user names. No other module opens such files, so the same rules
//! apply to all of them:
//!
//! * An input is UTF-8 text, or UTF-16 with a byte order mark, and has the line endings of any system. Each kind has a
//!   size limit, because a device or a pipe may be endless. Only backups are binary and unlimited.
//! * An output never destroys another file of the program. A whole file appears at once, and is on the disk by then.
//! * An error names its cause.
//!
//! This package serves the program `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]
#![allow(missing_docs, reason = "only the program uses the public items")]

pub mod atomic; // Writes a file so that it appears whole or not at all, also after a crash of the machine
pub mod binary; // Binary files of any size, which the program reads and writes piece by piece
pub mod config; // The configuration file `config.json`, which contains the endpoints of the replicas
pub mod diagnosis; // Names what makes a file unreadable, where the message of its parser would mislead
mod error; // The reasons why a file is not read or not written
pub mod fields; // JSON objects whose field names may have any case
mod input; // Reads the files that a user names
mod kind; // The purposes of input files
pub mod output; // Writes the files that a user names
mod overwrite_guard; // Tracks the files that the program reads and writes
pub mod streams; // The standard streams
pub mod write_alarm; // Reports at once that a file of a run can no longer be written, as on a full disk

pub use crate::error::ReadError;
pub use crate::input::{has_standard_input, open_dialogue};
pub use crate::input::{list_folder, open_lines, read_bytes, read_text};
pub use crate::kind::FileKind;
