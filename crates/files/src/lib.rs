//! Reads and writes the files that a user names. No other module opens such files, so the same rules
//! apply to all of them:
//!
//! * Input is UTF-8 text, or UTF-16 with a byte order mark, and has the line endings of any system. It has a size
//!   limit, because a device or a pipe may be endless. Only backups (`large`) are binary and unlimited.
//!   The `inbox` of a class has archives and mails, which it unpacks within limits of its own.
//! * Output never destroys another file of the program ([`output`]). A whole file appears at once, and is on the
//!   disk by then (`atomic`).
//!
//! This package serves the program `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]
#![allow(missing_docs, reason = "only the program uses the public items")]

pub mod alarm;
pub mod atomic;
mod claims;
pub mod config;
pub mod diagnosis;
mod error;
pub mod fields;
mod input;
mod kind;
pub mod large;
pub mod output;
pub mod streams;

pub use crate::error::ReadError;
pub use crate::input::{has_standard_input, open_dialogue};
pub use crate::input::{list_folder, open_lines, read_bytes, read_text};
pub use crate::kind::FileKind;
