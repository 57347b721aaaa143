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
        }
    }

    /// Returns a description in one line.
    pub fn about(self) -> &'static str {
        match self {
            Self::View(format) => format.about(),
            Self::Branch(format) => format.about(),
            Self::Comparison => "a web page with this branch beside its parent",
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
}
