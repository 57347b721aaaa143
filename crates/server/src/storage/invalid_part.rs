//! The error for a part of a file that this program cannot have written.

/// A part of a file that this program cannot have written. Contains the name of the part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0} is invalid")]
pub struct InvalidPart(pub &'static str);
