//! Reads and writes the files that a user names. No other module opens such files, so the same rules
//! apply to all of them:
//!
//! * The `input` is UTF-8 text, or UTF-16 with a byte order mark, and has the line endings of any system. Each `kind`
//!   has a size limit, because a device or a pipe may be endless. Only backups ([`large`]) are binary and unlimited.
//! * The [`output`] never destroys another file of the program, which `claims` keeps track of. A whole file appears at
//!   once, and is on the disk by then ([`atomic`]). If a growing file cannot be written, its [`alarm`] says so.
//! * An `error` names its cause, with a [`diagnosis`] where the message of a parser would mislead.
//!
//! [`config`] reads `config.json`, whose [`fields`] may have any case. [`streams`] has the standard streams.
//!
//! This package serves the program `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]
#![allow(missing_docs, reason = "only the program uses the public items")]

pub mod atomic;
pub mod binary;
pub mod config;
pub mod diagnosis;
mod error;
pub mod fields;
mod input;
mod kind;
pub mod output;
mod overwrite_guard;
pub mod streams;
pub mod write_alarm;

pub use crate::error::ReadError;
pub use crate::input::{has_standard_input, open_dialogue};
pub use crate::input::{list_folder, open_lines, read_bytes, read_text};
pub use crate::kind::FileKind;
