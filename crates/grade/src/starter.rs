//! The starters, with which a student begins. The program has their files.

use std::io;
use std::path::Path;

use clap::ValueEnum;

/// The language of a starter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Language {
    /// Go, with the compiled `.proto` files.
    Go,
    /// Python.
    Python,
}

/// Writes a starter into a folder.
pub(crate) type WriteStarter = fn(Language, &Path) -> io::Result<()>;

/// The file of each starter into which a student writes the solution.
pub(crate) const SOLUTIONS: [&str; 2] = ["replica/replica.go", "replica/replica.py"];
