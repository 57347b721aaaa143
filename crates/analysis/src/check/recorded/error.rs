//! The reason why a text is not a trace.

/// The reason why a line cannot belong to a trace.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotATrace {
    /// The text ends in the middle of the line.
    #[error("{0}")]
    CutOff(String),
    /// The line is complete but wrong.
    #[error("{0}")]
    Wrong(String),
}
