//! The reasons why a file is not read or not written.

use std::io;
use std::path::{Path, PathBuf};

use crate::kind::FileKind;
use epaxos_observe::text::count::size;

/// The reason why a file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The system refuses to read it.
    #[error("cannot read {name}: {source}")]
    Unreadable {
        /// The name of the file.
        name: String,
        /// The cause.
        source: io::Error,
    },
    /// It exceeds the limit, or is endless.
    #[error("cannot read {name}: it exceeds the limit of {} for a {kind}", size(kind.limit()))]
    TooLarge {
        /// The name of the file.
        name: String,
        /// Its purpose.
        kind: FileKind,
    },
    /// It is not UTF-8.
    #[error(
        "cannot read {name}: it is not UTF-8 text, see line {line}, column {column}; save it as UTF-8"
    )]
    NotText {
        /// The name of the file.
        name: String,
        /// The line of the first invalid character, from 1.
        line: usize,
        /// The column of that character, from 1.
        column: usize,
    },
}

/// The reason why a file was not written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// Another output uses the same file.
    #[error("{other} and {role} name the same file")]
    Taken {
        /// The option or command that names the file.
        role: String,
        /// The option or command that already writes it.
        other: String,
    },
    /// The program reads the same file.
    #[error("{role} would overwrite {}, the {kind} that the program reads", name.display())]
    Input {
        /// The option or command that names the file.
        role: String,
        /// The name of the file.
        name: PathBuf,
        /// The purpose of the input.
        kind: FileKind,
    },
    /// The file exists and must not be overwritten.
    #[error("the file {} already exists", .0.display())]
    Exists(PathBuf),
    /// The path is the terminal, on which the monitor draws.
    #[error("{} is the terminal; choose a file", .0.display())]
    Terminal(PathBuf),
    /// The system reports an error.
    #[error("cannot write {}: {source}", name.display())]
    Failed {
        /// The name of the file.
        name: PathBuf,
        /// The cause.
        source: io::Error,
    },
}

impl WriteError {
    /// Explains the error of the system for a file.
    pub(crate) fn of(name: &Path, source: io::Error) -> Self {
        match source.kind() {
            io::ErrorKind::AlreadyExists => Self::Exists(name.to_owned()),
            _ => Self::Failed { name: name.to_owned(), source },
        }
    }
}
