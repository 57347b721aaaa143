//! The formats of exported files.

use std::fmt;
use std::path::Path;

use epaxos_analysis::export::{Format, UnknownFormat, check_file_name};
use epaxos_core::timeline::branch_format::BranchFormat;

/// The format of an exported file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportFormat {
    /// A format for the events that the monitor has seen.
    View(Format),
    /// A format for the steps of the displayed branch.
    Branch(BranchFormat),
    /// A web page with the displayed branch beside its parent.
    Comparison,
    /// The whole run, with its branches and bookmarks. `save` writes it.
    Run,
}

const COMPARISON: &str = "comparison";

impl ExportFormat {
    /// Returns the names of all formats.
    pub(crate) fn names() -> Vec<String> {
        let branch = BranchFormat::ALL.into_iter().map(|format| format.name().to_owned());
        Format::ALL
            .into_iter()
            .map(|format| format.to_string())
            .chain(branch)
            .chain([COMPARISON.to_owned()])
            .collect()
    }

    /// Returns the file extension.
    pub fn extension(self) -> &'static str {
        match self {
            Self::View(format) => format.extension(),
            Self::Branch(format) => format.extension(),
            Self::Comparison => Format::Html.extension(),
            Self::Run => "json",
        }
    }

    /// Returns a description in one line.
    pub fn about(self) -> &'static str {
        match self {
            Self::View(format) => format.about(),
            Self::Branch(format) => format.about(),
            Self::Comparison => "a web page with this branch beside its parent",
            Self::Run => "the run",
        }
    }

    fn parse(name: &str) -> Result<Self, String> {
        if name == COMPARISON {
            return Ok(Self::Comparison);
        }
        if let Ok(format) = name.parse() {
            return Ok(Self::Branch(format));
        }
        let unknown = |_: UnknownFormat| {
            format!("unknown format \"{name}\"; use {}", Self::names().join(", "))
        };
        name.parse().map(Self::View).map_err(unknown)
    }
}

impl fmt::Display for ExportFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::View(format) => format.name(),
            Self::Branch(format) => format.name(),
            Self::Comparison => COMPARISON,
            Self::Run => "run",
        })
    }
}

/// An export to a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Export {
    /// The format.
    pub format: ExportFormat,
    /// The file name. None for a new, numbered file.
    pub file: Option<String>,
    /// Whether to overwrite an existing file.
    pub replace: bool,
}

impl Export {
    /// Checks the name of a format, and that of a file, which may be empty.
    pub(crate) fn new(format: &str, file: String, replace: bool) -> Result<Self, String> {
        let format = ExportFormat::parse(format)?;
        if replace && file.is_empty() {
            return Err(format!("export! {format} needs the name of a file"));
        }
        let file = (!file.is_empty()).then_some(file);
        if let Some(file) = &file {
            check_file_name(Path::new(file), format.extension())?;
        }
        Ok(Self { format, file, replace })
    }

    /// Checks where a run is to be saved: in a JSON file, or under a name.
    pub(crate) fn of_run(place: String, replace: bool) -> Result<Self, String> {
        if !is_run_file(&place) {
            check_run_name(&place)?;
        }
        Ok(Self { format: ExportFormat::Run, file: Some(place), replace })
    }

    /// Returns the name under which the state folder is to keep a run. `None` for a file.
    pub fn run_name(&self) -> Option<&str> {
        self.file.as_deref().filter(|file| self.format == ExportFormat::Run && !is_run_file(file))
    }

    /// Returns the command that replaces an existing file, without the file.
    pub fn replacing(&self) -> String {
        match self.format {
            ExportFormat::Run => "save!".to_owned(),
            format => format!("export! {format}"),
        }
    }
}

fn is_run_file(place: &str) -> bool {
    Path::new(place).extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json"))
}

/// Whether a word ends like the name of a file. `week-3.1` does not.
pub(crate) fn has_extension(word: &str) -> bool {
    word.rsplit_once('.').is_some_and(|(_, ending)| ending.starts_with(char::is_alphabetic))
}

/// The name becomes that of a file, and an argument of `resume`.
fn check_run_name(name: &str) -> Result<(), String> {
    if name.contains('/') || has_extension(name) {
        return Err(format!(
            "\"{name}\" should end in .json for the run, or in .txt or .svg for the screen"
        ));
    }
    let is_plain = name.chars().all(|sign| sign.is_alphanumeric() || " -_.".contains(sign));
    // `resume 2` opens the run before the last.
    let is_number = name.chars().all(|sign| sign.is_ascii_digit());
    if !is_plain
        || is_number
        || !name.starts_with(char::is_alphanumeric)
        || name.len() > NAME_BYTES_MAX
    {
        return Err(format!(
            "the name of a run is up to {NAME_BYTES_MAX} bytes of letters, digits, spaces and - _ . and is no \
             number, as in save lecture-3"
        ));
    }
    Ok(())
}

const NAME_BYTES_MAX: usize = 100;

/// The result of an export, for the front end to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportedFile {
    /// Where it goes.
    pub target: Export,
    /// Its content.
    pub text: String,
    /// What it contains, as in `the counters, as a table`.
    pub about: String,
    /// What it lacks, if a user might expect it.
    pub remark: Option<String>,
}

impl ExportedFile {
    /// Completes a sentence about the file with the remark.
    pub fn with_remark(&self, sentence: String) -> String {
        match &self.remark {
            Some(remark) => format!("{sentence}; {remark}"),
            None => sentence,
        }
    }
}
