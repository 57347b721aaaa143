//! The options for the output files of a run.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, PathBufValueParser, TypedValueParser};
use clap::{Args, ValueHint};

use crate::cli::arguments::known_values::{EXPORTS, KnownValues};
use epaxos_analysis::export::{Format, UnknownFormat, check_file_name};
use epaxos_core::timeline::branch_format::BranchFormat;

/// The output files of a run.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct OutputArguments {
    /// Record the run in a new FILE for 'epaxos-tui replay'
    #[arg(long, value_name = "FILE", help_heading = "Recording", value_parser = file_of("jsonl"))]
    pub record: Option<PathBuf>,
    /// Write the trace to FILE during the run, one JSON object per line
    #[arg(long, value_name = "FILE", help_heading = "Recording", value_parser = file_of("jsonl"))]
    pub trace: Option<PathBuf>,
    /// Write the counters to FILE at the end of the run, as JSON
    #[arg(long, value_name = "FILE", help_heading = "Recording", value_parser = file_of("json"))]
    pub metrics: Option<PathBuf>,
    /// Export the run at the end as html, space-time, history, shiviz, mermaid, dot, svg or csv; can be repeated
    #[arg(long, value_name = "FORMAT=FILE", value_parser = KnownValues::new(OsStringValueParser::new().try_map(parse_export), EXPORTS), hide_possible_values = true, value_hint = ValueHint::Other, help_heading = "Recording")]
    pub export: Vec<ExportArgument>,
}

/// A format and the file to export to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ExportArgument {
    /// The format of the file.
    pub format: Format,
    /// The path of the file.
    pub file: PathBuf,
}

/// Parses `FORMAT=FILE`.
#[expect(clippy::needless_pass_by_value, reason = "clap passes the value")]
pub(crate) fn parse_export(text: OsString) -> Result<ExportArgument, String> {
    let expected = "expected a format and a file, such as mermaid=run.mmd";
    let bytes = text.as_bytes();
    let sign = bytes.iter().position(|byte| *byte == b'=').ok_or(expected)?;
    // The format must be UTF-8; the name of the file need not be.
    let format = std::str::from_utf8(&bytes[..sign]).map_err(|_| expected)?;
    let file = OsStr::from_bytes(&bytes[sign + 1..]);
    if format.parse::<BranchFormat>().is_ok() {
        return Err(format!(
            "{format} covers one branch only; at the monitor's prompt, use: export {format} FILE; \
             to record the whole run, use --record FILE"
        ));
    }
    let format = format.parse().map_err(|error: UnknownFormat| error.to_string())?;
    if file.is_empty() {
        return Err(expected.to_owned());
    }
    check_file_name(file.as_ref(), Format::extension(format))?;
    Ok(ExportArgument { format, file: file.into() })
}

/// Parses the name of an output file in the format with this extension.
pub(crate) fn file_of(extension: &'static str) -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(move |file| check_file_name(&file, extension).map(|()| file))
}
