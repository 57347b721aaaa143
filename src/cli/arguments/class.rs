//! The arguments of `grade` for several submissions.

use std::num::NonZero;
use std::path::PathBuf;

use clap::{ArgGroup, Args, ValueHint};

use crate::cli::arguments::outputs::file_of;

/// The submissions of a class, and the files with their points.
#[derive(Clone, Debug, Args)]
#[command(group(ArgGroup::new("class").args(["submission", "submissions"]).multiple(true).conflicts_with("replicas")))]
pub(crate) struct ClassArguments {
    /// Grade the replicas that COMMAND starts, under this name
    ///
    /// Repeat the option for several submissions. COMMAND has the same placeholders as for --start.
    #[arg(long, value_name = "NAME=COMMAND", value_parser = parse_submission, conflicts_with = "config")]
    pub submission: Vec<NamedCommand>,
    /// Grade each student's folder, archive or mail in FOLDER, which may itself be an archive or an mbox
    ///
    /// The program "run" in the folder of a submission starts a replica. Its arguments are the number
    /// of the replica, the configuration file, and an empty folder. If you specify --start, that
    /// command runs in each folder instead.
    #[arg(long, value_name = "FOLDER", value_hint = ValueHint::DirPath, conflicts_with = "config")]
    pub submissions: Option<PathBuf>,
    /// Run N scenarios in parallel [default: the number of processors]
    #[arg(long, value_name = "N", requires = "class")]
    pub jobs: Option<NonZero<usize>>,
    /// Run the submissions with your own rights and variables, and not confined
    #[arg(long, requires = "class")]
    pub no_sandbox: bool,
    /// Write the points to FILE, as comma-separated values
    #[arg(long, value_name = "FILE", requires = "class", value_parser = file_of("csv"))]
    pub csv: Option<PathBuf>,
    /// Write the results to FILE, as JUnit XML
    #[arg(long, value_name = "FILE", requires = "class", value_parser = file_of("xml"))]
    pub junit: Option<PathBuf>,
}

impl ClassArguments {
    /// Returns whether the arguments name any submissions.
    pub(crate) fn is_given(&self) -> bool {
        !self.submission.is_empty() || self.submissions.is_some()
    }
}

/// A submission on the command line: its name, and the command that starts a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NamedCommand {
    /// The name.
    pub name: String,
    /// The command.
    pub command: String,
}

fn parse_submission(text: &str) -> Result<NamedCommand, String> {
    let (name, command) = text.split_once('=').unwrap_or_default();
    let (name, command) = (name.trim().to_owned(), command.trim().to_owned());
    if name.is_empty() || command.is_empty() {
        return Err("expected a name and a command, such as ann='./replica {id} {config}'".into());
    }
    Ok(NamedCommand { name, command })
}
