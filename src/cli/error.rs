//! The errors of the command line.

use epaxos_protocol::command::shown;

/// An error in the command line or in a file that it names. Exit status 2.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub String);

/// A check has found no violation, but could not rule one out. Exit status 3.
#[derive(Debug, thiserror::Error)]
#[error("undecided: no violation was found, but a part was not checked")]
pub(crate) struct Undecided;

/// A comparison of `cas` or `txn` has failed, for this reason. Exit status 3.
#[derive(Debug, thiserror::Error)]
#[error("the comparison failed: {0}")]
pub(crate) struct ComparisonFailed(pub String);

/// A majority of the replicas is ready, but not all. Exit status 3.
#[derive(Debug, thiserror::Error)]
#[error("only {ready} of {all} replicas are ready")]
pub(crate) struct Degraded {
    pub ready: usize,
    pub all: usize,
}

/// Joins an error and its causes to one line. Skips a cause that the text already contains.
pub(crate) fn error_message(error: &anyhow::Error) -> String {
    let mut message = String::new();
    for cause in error.chain().map(ToString::to_string) {
        if message.is_empty() {
            message = cause;
        } else if !message.contains(&cause) {
            message = format!("{message}: {cause}");
        }
    }
    shown::lines(&message).into_owned()
}

/// Returns the error for two options that exclude each other.
pub(crate) fn conflict(one: &str, other: &str) -> UsageError {
    UsageError(format!("{one} cannot be used with {other}"))
}
