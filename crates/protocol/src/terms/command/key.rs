//! Keys and values.

use hipstr::HipByt;
use smol_str::SmolStr;

/// The most bytes of a page, and of the values that one transaction returns. With all its keys, an answer
/// then fits into the 4 MiB that a gRPC client accepts by default.
pub const ANSWER_BYTES_MAX: usize = 2 << 20;

/// The hidden key of all [scans](crate::terms::command::Command::is_scan). A client that writes it only causes needless dependencies.
pub static SCANS: Key = Key::new_static("\0sweeps");

/// A key of the store. Cheap to clone, since many messages carry the same key. A key of up to 23
/// bytes is stored inline, without an allocation.
pub type Key = SmolStr;

/// A value of the store: any bytes. Cheap to clone. A value of up to 23 bytes is stored inline.
/// This saves each replica a cache miss for a write, and an allocation when it decodes a message.
pub type Value = HipByt<'static>;
