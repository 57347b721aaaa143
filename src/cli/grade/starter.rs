//! `epaxos-tui grade --starter`: writes the files with which a student begins.

pub(super) mod files;

use std::ffi::OsString;
use std::path::Path;

use anyhow::Context;
use clap::ValueEnum;

use crate::cli::error::UsageError;
use crate::cli::output::print;
use epaxos_grade::starter::Language;
use epaxos_protocol::terms::command::shown;

/// Writes a starter, unless that would replace a file.
pub(crate) fn write(language: &OsString, folder: &Path) -> anyhow::Result<()> {
    let name = language.to_string_lossy();
    let unknown = |_| {
        UsageError(format!("no starter is called {}; choose go or python", shown::quoted(&*name)))
    };
    let language = Language::from_str(&name, true).map_err(unknown)?;
    let mut paths = files::files(language).into_iter().map(|file| folder.join(file.path));
    if let Some(taken) = paths.find(|path| path.symlink_metadata().is_ok()) {
        let message = format!("{} exists already; choose a new folder", taken.display());
        return Err(UsageError(message).into());
    }
    files::write_to(language, folder)
        .with_context(|| format!("cannot write to {}", folder.display()))?;
    let folder = folder.to_string_lossy();
    let quoted = shlex::try_quote(&folder).unwrap_or(folder.clone());
    Ok(print(&format!(
        "wrote the starter; ASSIGNMENT.md says what to do. To grade the first part:\n  cd {quoted}\n  \
         epaxos-tui grade part-a\n"
    ))?)
}
