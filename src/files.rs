//! Reads and writes the files that a user names. No other module opens such files, so the same rules
//! apply to all of them:
//!
//! * Input is UTF-8 text, or UTF-16 with a byte order mark, and has the line endings of any system. It has a size
//!   limit, because a device or a pipe may be endless. Only backups (`large`) are binary and unlimited.
//!   The `inbox` of a class has archives and mails, which it unpacks within limits of its own.
//! * Output never destroys another file of the program ([`output`]). A whole file appears at once, and is on the
//!   disk by then (`atomic`).

pub(crate) mod alarm;
pub(crate) mod atomic;
mod claims;
pub(crate) mod diagnosis;
mod error;
pub(crate) mod fields;
mod input;
mod kind;
pub(crate) mod large;
pub(crate) mod output;
pub(crate) mod streams;

pub(crate) use crate::files::error::ReadError;
pub(crate) use crate::files::input::{has_standard_input, open_dialogue};
pub(crate) use crate::files::input::{list_folder, open_lines, read_bytes, read_text};
pub(crate) use crate::files::kind::FileKind;
