//! The limits for the content of messages and requests. Every replica rejects what exceeds them.

use epaxos_protocol::node::BatchLimits;
use epaxos_protocol::terms::id::Ballot;

/// Maximum length of a key, in bytes. Every replica indexes the keys.
pub(crate) const KEY_MAX: usize = 4 << 10;

/// Maximum length of a value, in bytes. Every PreAccept, Accept and Commit contains the value.
pub const VALUE_MAX: usize = 1 << 20;

/// Maximum length of a client name, in bytes.
pub(crate) const IDENTITY_MAX: usize = 256;

/// Maximum number of commands in one instance.
pub const BATCH_MAX: usize = BatchLimits::SERVER.commands;

/// Maximum size of all keys and values in one instance, in bytes.
pub const BATCH_BYTES_MAX: usize = BatchLimits::SERVER.bytes;

/// Upper bound of slots and of numbers that count commands. A replica that leads a million commands
/// per second reaches it after nine years.
pub const SLOT_LIMIT: u64 = 1 << 48;

/// Upper bound of ballot rounds.
pub(crate) const ROUND_LIMIT: u32 = Ballot::ROUND_MAX + 1;

/// Maximum number of conflicts in one reply: more than the undecided instances that fit into the memory of a replica.
pub(crate) const CONFLICTS_MAX: usize = 500_000;

/// Size limit of a message that a replica decodes, in bytes: a full batch and its overhead.
pub const MESSAGE_MAX: usize = 2 * BATCH_BYTES_MAX;

/// The HTTP/2 window: bytes that the other end may send before this end reads them. It has room for
/// several answers with values of maximum length.
pub(crate) const WINDOW: u32 = 8 << 20;

/// The largest HTTP/2 frame that the other end may send, in bytes. Each frame costs a system call, and
/// a message that spans several frames is copied.
pub(crate) const FRAME_MAX: u32 = 128 << 10;
