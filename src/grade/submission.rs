//! Submissions: replicas of several authors, which `grade` runs through the same scenarios.

mod program;

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

pub use crate::grade::submission::program::PROGRAM;
pub(crate) use crate::grade::submission::program::start_command;

use crate::files::archive::{self, ArchiveError};
use crate::files::list_folder;
use crate::grade::processes::StartCommand;
use crate::grade::submission::program::is_clutter;
use epaxos_protocol::command::shown;

/// The replica of one author.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Submission {
    /// The name in the gradebook.
    pub name: String,
    /// The command that starts a replica, or the reason why there is none.
    pub start: Result<StartCommand, String>,
}

/// Returns the submissions in a folder, by name: one for each folder in it, except hidden ones. An
/// archive without such a folder is a submission that cannot start. `line` starts a replica in the folder
/// of a submission. Without it, the program [`PROGRAM`] in or below that folder does.
pub fn submissions_in(folder: &Path, line: Option<&OsStr>) -> io::Result<Vec<Submission>> {
    find(folder, line, |_| Err("is an archive; unpack it into a folder of its own".to_owned()))
}

/// Like [`submissions_in`], and unpacks each archive into a new folder below `room`.
pub(crate) fn unpack_submissions(
    folder: &Path,
    line: Option<&OsStr>,
    room: &Path,
) -> io::Result<Vec<Submission>> {
    let unpack = |file: &Path| -> Result<PathBuf, ArchiveError> {
        let own = tempfile::Builder::new().prefix("").tempdir_in(room)?;
        archive::unpack(file, own.path(), is_of_other_machine)?;
        let own = own.keep();
        Ok(only_entry(&own).filter(|entry| entry.is_dir()).unwrap_or(own))
    };
    find(folder, line, |file| unpack(file).map_err(|error| error.to_string()))
}

/// `unpack` returns the folder with the content of an archive.
fn find(
    folder: &Path,
    line: Option<&OsStr>,
    unpack: impl Fn(&Path) -> Result<PathBuf, String>,
) -> io::Result<Vec<Submission>> {
    let unpack = |file: &Path| {
        unpack(file).map_err(|reason| format!("{} {reason}", shown::quoted(name_of(file))))
    };
    let mut paths = if folder.is_file() {
        // A student checks an archive before handing it in.
        vec![std::path::absolute(folder)?]
    } else {
        let entries = fs::read_dir(folder)?;
        entries.map(|entry| std::path::absolute(entry?.path())).collect::<io::Result<_>>()?
    };
    paths.sort();
    let mut found = Vec::new();
    for path in paths.into_iter().filter(|path| !is_clutter(path)) {
        let full_name = name_of(&path);
        let mut name = full_name.as_str();
        let own = if path.is_dir() {
            // A learning platform gives each upload a folder.
            let upload = only_entry(&path)
                .filter(|entry| entry.is_file() && archive_stem(&name_of(entry)).is_some());
            upload.map_or(Ok(path), |file| unpack(&file))
        } else if let Some(stem) = archive_stem(name).filter(|stem| !folder.join(stem).is_dir()) {
            name = stem;
            unpack(&path)
        } else {
            continue;
        };
        let start = own.and_then(|own| match line {
            Some(line) => Ok(StartCommand { line: line.to_owned(), folder: Some(own) }),
            None => start_command(&own),
        });
        found.push(Submission { name: name.to_owned(), start });
    }
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn only_entry(folder: &Path) -> Option<PathBuf> {
    let mut entries = list_folder(folder).ok()?;
    entries.retain(|path| !is_clutter(path));
    <[_; 1]>::try_from(entries).ok().map(|[only]| only)
}

/// Returns whether a file or a folder of this name works only where it was made.
fn is_of_other_machine(name: &str) -> bool {
    [".build", ".venv", "venv", "__pycache__", "__MACOSX"].contains(&name) || name.starts_with("._")
}

/// Returns the name of an archive without its extension.
pub(crate) fn archive_stem(name: &str) -> Option<&str> {
    ARCHIVES.iter().find_map(|extension| {
        let (stem, end) = name.split_at_checked(name.len().checked_sub(extension.len())?)?;
        end.eq_ignore_ascii_case(extension).then_some(stem)
    })
}

/// Makes names distinct: a repeated name gets a number. Replaces control characters, which could
/// destroy a table.
pub fn distinct(names: impl IntoIterator<Item = String>) -> Vec<String> {
    let plain = |name: String| name.replace(shown::is_control, "\u{fffd}");
    let names: Vec<String> = names.into_iter().map(plain).collect();
    let mut taken: BTreeSet<String> = names.iter().cloned().collect();
    let mut seen = BTreeSet::new();
    let distinct = names.into_iter().map(|name| {
        if seen.insert(name.clone()) {
            return name;
        }
        let mut numbered = (2..).map(|number: u64| format!("{name}-{number}"));
        let free = numbered.find(|name| taken.insert(name.clone()));
        free.expect("there are more numbers than names")
    });
    distinct.collect()
}

/// Returns distinct names of folders for these names.
pub fn folder_names(names: impl IntoIterator<Item = String>) -> Vec<String> {
    distinct(names.into_iter().map(|name| {
        // These names would lead to another folder.
        if name.chars().all(|c| c == '.') { "-".repeat(name.len()) } else { name.replace('/', "-") }
    }))
}

const ARCHIVES: [&str; 9] =
    [".zip", ".tgz", ".tar.gz", ".tar.bz2", ".tar.xz", ".tar.zst", ".tar", ".7z", ".rar"];

#[cfg(test)]
mod tests {
    use super::*;

    fn owned(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn repeated_names_get_a_number_that_is_free() {
        let names = distinct(owned(&["ann", "bob", "ann", "ann-2", "ann", "a\nb"]));
        assert_eq!(names, ["ann", "bob", "ann-3", "ann-2", "ann-4", "a\u{fffd}b"]);
    }

    #[test]
    fn a_folder_name_stays_in_its_folder() {
        let names = folder_names(owned(&["a/b", "a-b", "..", "../x", "J. \"Q\", 1"]));
        assert_eq!(names, ["a-b", "a-b-2", "--", "..-x", "J. \"Q\", 1"]);
    }
}
