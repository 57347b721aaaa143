//! The errors of the command line.

use std::path::Path;

use epaxos_core::lesson::Lesson;
use epaxos_grade::inbox::LACKS_STUDENTS;
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::shown;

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

/// Marks are empty or missing, for this reason. Exit status 3.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct MarksInDoubt(String);

/// Fails if some rows of a class have no mark, or some students no row.
pub(crate) fn check_certain(
    rows_in_doubt: usize,
    lacks_students: bool,
) -> Result<(), MarksInDoubt> {
    let doubts = (rows_in_doubt > 0).then(|| {
        format!(
            "{} left empty, because of a doubt that the notes name",
            counted(rows_in_doubt, "mark")
        )
    });
    let reasons = [doubts, lacks_students.then(|| LACKS_STUDENTS.to_owned())];
    let reasons: Vec<_> = reasons.into_iter().flatten().collect();
    if reasons.is_empty() { Ok(()) } else { Err(MarksInDoubt(reasons.join("; "))) }
}

/// Fails if a line of a lesson may not mean what its author thinks. Such a file can be played, but its check or its
/// marks would be wrong.
pub(crate) fn check_unambiguous(file: &Path, lesson: &Lesson) -> anyhow::Result<()> {
    let doubts: Vec<_> = lesson.warnings.iter().map(ToString::to_string).collect();
    anyhow::ensure!(doubts.is_empty(), "{}: {}", file.display(), doubts.join("; "));
    Ok(())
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
