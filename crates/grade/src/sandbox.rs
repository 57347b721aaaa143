//! Confines the submissions of a class, so that none reads or changes the files of the teacher or of a classmate.
//!
//! A submission gets a *cell*: a temporary folder with a copy of its files, and a home of its own. It can write there
//! and in the folder of its cluster, and read the installed programs (`readable`). Its environment is a short list
//! (`variables`). The `kernel` enforces the rights. A shared build cache would let one submission change the program
//! of another, so each home begins with a copy of the `cache`.

mod cache;
mod copy;
#[cfg_attr(not(target_os = "linux"), path = "sandbox/no_kernel.rs")]
mod kernel;
mod readable;
mod variables;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use anyhow::{Context, anyhow};
use tempfile::TempDir;

use crate::inbox::{is_of_other_machine, resolved};
use crate::permissions::Rights;
use crate::processes::{Notify, StartCommand};
use crate::sandbox::cache::Cache;
use crate::sandbox::copy::copy_folder;
use crate::starter::WriteStarter;
use crate::submission::{PROGRAM, Submission};

pub use crate::sandbox::kernel::check_support;

/// The sandbox of a class.
#[derive(Debug)]
pub struct Sandbox {
    /// The folder that contains the cells.
    folder: PathBuf,
    /// What no submission may read, unless it is its own.
    private: Vec<PathBuf>,
    /// The paths in the commands of submissions without a folder. Each is private to those that name it.
    of_commands: Vec<PathBuf>,
    /// What all may read.
    readable: Vec<PathBuf>,
    cache: Cache,
    /// By the name of the submission. The first of its scenarios fills a cell, and the others wait for that.
    cells: Mutex<BTreeMap<String, Arc<CellSlot>>>,
}

type CellSlot = OnceLock<Result<Cell, String>>;

#[derive(Debug)]
struct Cell {
    _folder: TempDir,
    start: StartCommand,
}

impl Sandbox {
    /// Returns a sandbox with its cells in `folder`. `of_teacher` stays hidden, even if it lies among the programs.
    pub fn new(
        folder: &Path,
        of_teacher: &[&Path],
        submissions: &[Submission],
        starter: WriteStarter,
    ) -> Self {
        let usual =
            [std::env::current_dir().ok(), std::env::home_dir(), Some(std::env::temp_dir())];
        let named = of_teacher.iter().filter_map(|path| std::path::absolute(path).ok());
        let roots = submissions.iter().filter_map(|submission| submission.root.clone());
        let private = usual.into_iter().flatten().chain(named).chain(roots);
        let private: Vec<_> = private.map(|path| resolved(&path)).collect();
        let readable = readable::without(readable::installed(), &private);
        let commands = submissions.iter().filter(|submission| submission.root.is_none());
        let paths = commands.flat_map(|own| &own.start).flat_map(|start| paths_in(&start.line));
        let of_commands = paths.map(|path| resolved(&path)).collect();
        let folder = resolved(folder);
        Self {
            folder,
            private,
            of_commands,
            readable,
            cache: Cache::new(starter),
            cells: Mutex::default(),
        }
    }

    /// Returns the command that starts a replica in the cell of a submission.
    pub(crate) fn enter(
        &self,
        submission: &Submission,
        notify: Notify,
    ) -> Result<StartCommand, String> {
        let start = submission.start.as_ref()?;
        let slot = self.cells().entry(submission.name.clone()).or_default().clone();
        let cell = slot.get_or_init(|| {
            let cell = self.fill_cell(start, submission.root.as_deref(), notify);
            cell.map_err(|error| format!("cannot confine the submission: {error}"))
        });
        Ok(cell.as_ref()?.start.clone())
    }

    /// Removes the cell of a submission that has finished.
    pub fn leave(&self, submission: &Submission) {
        let slot = self.cells().remove(&submission.name);
        drop(slot);
    }

    fn cells(&self) -> MutexGuard<'_, BTreeMap<String, Arc<CellSlot>>> {
        self.cells.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn has_private(&self, path: &Path) -> bool {
        self.private.iter().any(|own| own.starts_with(path))
    }

    /// Returns the paths that a teacher's command is meant to use.
    fn named_paths(&self, line: &OsStr) -> Vec<PathBuf> {
        paths_in(line).filter(|path| !self.has_private(&resolved(path))).collect()
    }

    fn fill_cell(
        &self,
        start: &StartCommand,
        root: Option<&Path>,
        notify: Notify,
    ) -> io::Result<Cell> {
        let cell = TempDir::with_prefix_in("", &self.folder)?;
        let [files, home, temporary] = ["lab", "home", "tmp"].map(|name| cell.path().join(name));
        [&home, &temporary].into_iter().try_for_each(std::fs::create_dir)?;
        let mut start = start.clone();
        let mut writable = vec![cell.path().to_owned()];
        let mut named = self.named_paths(&start.line);
        let lab = if let Some((root, lab)) = root.zip(start.folder.as_ref()) {
            copy_folder(root, &files, |name| name == ".git" || is_of_other_machine(name))?;
            start.folder = Some(files.join(lab.strip_prefix(root).map_err(io::Error::other)?));
            // A relative path means a file of the lab.
            named.retain(|path| path.is_absolute());
            start.folder.clone()
        } else {
            // Only the command tells where the lab is, so it cannot run in a copy. A script needs its neighbours.
            let folders = named
                .iter()
                .filter(|path| path.is_file())
                .filter_map(|path| resolved(path).parent().map(Path::to_owned));
            let folders: Vec<_> = folders.filter(|folder| !self.has_private(folder)).collect();
            named.extend(folders);
            let lab =
                named.iter().map(|path| resolved(path)).find(|path| path.join(PROGRAM).is_file());
            writable.extend(lab.clone());
            lab
        };
        lab.map_or(Ok(()), |lab| self.cache.copy_for(&lab, &home, notify))?;
        let named: Vec<_> = named.iter().map(|path| resolved(path)).collect();
        let of_others = self.of_commands.iter().filter(|path| !named.contains(path));
        let of_others: Vec<_> = of_others.chain(&self.private).cloned().collect();
        // Python lists the folder of a script to find its modules, also if the script of another command lies there.
        let listable = named.iter().filter(|path| path.is_dir()).cloned().collect();
        let named = readable::without(named, &of_others);
        start.rights = Some(Arc::new(Rights {
            listable,
            readable: [&self.readable[..], &named].concat(),
            writable,
            variables: variables::of_cell(&home, &temporary),
        }));
        Ok(Cell { _folder: cell, start })
    }
}

/// Returns the words of a teacher's command that are paths.
fn paths_in(line: &OsStr) -> impl Iterator<Item = PathBuf> {
    let words = shlex::split(&line.to_string_lossy()).unwrap_or_default().into_iter();
    words.map(|word| PathBuf::from(word.trim_end_matches(';'))).filter(|path| path.exists())
}

/// Gives up all rights but these, and becomes the command.
pub fn run(
    listable: &[PathBuf],
    readable: &[PathBuf],
    writable: &[PathBuf],
    command: &[OsString],
) -> anyhow::Result<()> {
    let (program, arguments) = command.split_first().context("the command is missing")?;
    kernel::confine(listable, readable, writable).context("cannot confine the submission")?;
    let error = Command::new(program).args(arguments).exec();
    Err(anyhow!("cannot start \"{}\": {error}", program.display()))
}
