//! Finds the program of a submission, as it is after a download: perhaps in a folder of its own,
//! without permission to execute, or with the line ends of Windows.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::inbox::Item;
use crate::processes::StartCommand;

/// The name of the program that starts a replica in the folder of a submission.
pub const PROGRAM: &str = "run";

/// Returns the command that starts the program in a folder.
pub fn start_command(folder: &Path) -> Result<StartCommand, String> {
    let launcher = launcher(&folder.join(PROGRAM))?;
    let line = format!("exec {launcher}./{PROGRAM} {{id}} {{config}} {{folder}}");
    Ok(StartCommand::new(line.into(), Some(folder.to_owned())))
}

/// Returns the folders with a program that are the fewest levels below a submission.
pub(crate) fn nearest_programs(submission: &Item) -> Vec<Item> {
    let mut level = vec![submission.clone()];
    for _ in 0..=DEPTH_MAX {
        let found = level.iter().filter(|folder| folder.path.join(PROGRAM).is_file());
        let found: Vec<_> = found.cloned().collect();
        if !found.is_empty() {
            return found;
        }
        let below = level.iter().flat_map(|folder| folder.children().unwrap_or_default());
        let is_searched = |item: &Item| {
            item.path.is_dir() && !item.name().starts_with('.') && !item.is_environment()
        };
        level = below.filter(is_searched).take(FOLDERS_MAX).collect();
    }
    Vec::new()
}

/// Returns the words of a teacher's command that may be paths inside a lab.
pub(crate) fn named_paths(line: &OsStr) -> Vec<PathBuf> {
    let line = line.to_string_lossy();
    let words = line.split_whitespace().filter(|word| !word.starts_with('/') && *word != ".");
    words.map(|word| word.trim_start_matches("./").into()).collect()
}

/// Returns the words that must precede a program which the system would not start by itself.
fn launcher(program: &Path) -> Result<String, String> {
    let failed = |error| format!("cannot read the file \"{PROGRAM}\": {error}");
    let is_executable = fs::metadata(program).map_err(failed)?.permissions().mode() & 0o111 != 0;
    let mut beginning = Vec::new();
    File::open(program)
        .and_then(|file| file.take(READ_MAX).read_to_end(&mut beginning))
        .map_err(failed)?;
    let text = String::from_utf8_lossy(&beginning);
    let is_from_windows = text.starts_with('\u{feff}') || text.contains("\r\n");
    let first_line = text.trim_start_matches('\u{feff}').lines().next().unwrap_or_default();
    let interpreter = match first_line.strip_prefix("#!") {
        _ if beginning.contains(&0) && !is_executable => {
            return Err(format!(
                "the file \"{PROGRAM}\" is not executable; 'chmod +x {PROGRAM}' helps"
            ));
        }
        _ if is_executable && (!is_from_windows || beginning.contains(&0)) => {
            return Ok(String::new());
        }
        named => named.unwrap_or("sh"),
    };
    let words =
        shlex::try_join(interpreter.split_whitespace()).map_err(|error| error.to_string())?;
    let is_shell = |word| {
        Path::new(word)
            .file_name()
            .and_then(OsStr::to_str)
            .is_some_and(|name| SHELLS.contains(&name))
    };
    Ok(if is_from_windows && interpreter.split_whitespace().any(is_shell) {
        // Other interpreters accept such a file. The next word stays the name of the script.
        format!("{words} -c \"$(tr -d '\\r' < {PROGRAM} | sed '1s/^\u{feff}//')\" ")
    } else {
        format!("{words} ")
    })
}

const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "zsh"];

/// How many folders may stand between a submission and its program.
const DEPTH_MAX: usize = 8;

/// The number of folders of one level that are searched.
const FOLDERS_MAX: usize = 1_000;

/// The bytes of a program that say what it is.
const READ_MAX: u64 = 4 << 10;
