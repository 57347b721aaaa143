//! `learn --check FOLDER`: marks the challenges that a class has handed in. A file in the folder is only
//! searched for runs, so it cannot define a challenge.

pub(super) mod runs;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anyhow::bail;
use walkdir::WalkDir;

use crate::cli::files::open_output;
use crate::cli::output::print;
use crate::files::{FileKind, list_folder, read_any_text};
use crate::grade::gradebook::sheet::{MarkSheet, SheetRow};
use epaxos_core::challenge::CHALLENGES;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::observe::count::counted;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_protocol::command::shown;

/// A challenge of the homework.
pub(super) struct Task {
    /// Its file, or the name of a built-in one.
    pub source: PathBuf,
    pub start: Attempt,
}

impl Task {
    fn points(&self) -> u32 {
        self.start.challenge().opening().points
    }

    fn is_attempted_in(&self, run: &RunTree) -> bool {
        self.start.is_start_of(run, BranchId::MAIN)
    }
}

/// What a student has handed in.
#[derive(Default)]
struct Submission {
    runs: Vec<RunTree>,
    /// What could not be read.
    problems: Vec<String>,
}

/// Prints the marks. Without tasks, these are the built-in challenges that any student has attempted.
pub(super) fn mark(folder: &Path, mut tasks: Vec<Task>, csv: Option<&Path>) -> anyhow::Result<()> {
    let of_teacher = tasks.iter().map(|task| task.source.as_path()).chain(csv);
    let of_teacher: Vec<_> = of_teacher.filter_map(|file| file.canonicalize().ok()).collect();
    let mut paths = list_folder(folder)?;
    paths.retain(|path| !path.file_name().is_some_and(is_hidden));
    paths.retain(|path| !path.canonicalize().is_ok_and(|file| of_teacher.contains(&file)));
    if paths.is_empty() {
        bail!("{} is empty; it needs a file or a folder for each student", folder.display());
    }
    let mut submissions: BTreeMap<String, Submission> = BTreeMap::new();
    for (name, path) in names(&paths).iter().zip(&paths) {
        // Moodle has one folder for a student's text, and another for the files.
        let student = name.split("_assignsubmission_").next().unwrap_or_default();
        submissions.entry(student.to_owned()).or_default().read(path);
    }
    let are_guessed = tasks.is_empty();
    if are_guessed {
        tasks = attempted_built_in(&submissions)?;
    }
    let sources: Vec<_> = tasks.iter().map(|task| task.source.clone()).collect();
    let tasks: Vec<_> = names(&sources).into_iter().zip(tasks).collect();
    let students = submissions.into_iter();
    let mut sheet = MarkSheet {
        rows: students
            .map(|(name, submission)| submission.marks(name, &tasks, are_guessed))
            .collect(),
        columns: tasks.iter().map(|(name, task)| (name.clone(), task.points())).collect(),
    };
    if let [only] = &paths[..]
        && only.is_dir()
    {
        let doubt = "this folder counts as one student; if it has the class, name it instead";
        sheet.rows[0].remarks.push(doubt.to_owned());
    }
    let printed = print(&sheet.to_string());
    if let Some(file) = csv {
        open_output("--csv", file)?.write(&sheet.to_csv()?)?;
    }
    match sheet.rows.iter().filter(|row| !row.reasons.is_empty()).count() {
        0 => Ok(printed?),
        failed => {
            bail!(
                "{failed} of {} did not solve every challenge",
                counted(sheet.rows.len(), "student")
            )
        }
    }
}

fn attempted_built_in(submissions: &BTreeMap<String, Submission>) -> anyhow::Result<Vec<Task>> {
    let mut tasks = Vec::new();
    for source in CHALLENGES {
        tasks.push(Task { source: source.name.into(), start: Attempt::new(source.parse())? });
    }
    // The start of one challenge may begin with that of another.
    let meant = |run| {
        let attempted = tasks.iter().filter(|task| task.is_attempted_in(run));
        Some(attempted.max_by_key(|task| task.start.view().log.len())?.source.clone())
    };
    let attempted: Vec<_> =
        submissions.values().flat_map(|own| &own.runs).filter_map(meant).collect();
    tasks.retain(|task| attempted.contains(&task.source));
    Ok(tasks)
}

impl Submission {
    /// Reads a file, or all files below a folder.
    fn read(&mut self, path: &Path) {
        let entries = WalkDir::new(path).follow_root_links(false).sort_by_file_name();
        for entry in entries.into_iter().filter_entry(|entry| !is_hidden(entry.file_name())) {
            match entry {
                Ok(entry) if entry.file_type().is_dir() => {}
                Ok(entry) => self.add(&entry),
                Err(error) => self.problems.push(shown::name(&error.to_string())),
            }
        }
        self.problems.dedup();
    }

    fn add(&mut self, file: &walkdir::DirEntry) {
        // A symbolic link could lead to the work of another student, and a pipe may never end.
        let found = if file.file_type().is_file() {
            runs_in_file(file.path())
        } else {
            vec![Err("it is not a regular file".to_owned())]
        };
        let name = shown::name(&file.file_name().to_string_lossy());
        for run in found {
            match run {
                Ok(run) => self.runs.push(run),
                Err(reason) => self.problems.push(format!("{name}: {reason}")),
            }
        }
    }

    /// The best run for each challenge counts. If the tasks `are_guessed`, any other run may deserve points too.
    fn marks(self, name: String, tasks: &[(String, Task)], are_guessed: bool) -> SheetRow {
        let mut points = Vec::new();
        let mut reasons = Vec::new();
        // Two challenges may share a start. The win of one is no failed attempt at the other.
        let is_win = |run| tasks.iter().any(|(_, task)| task.start.verify(run).is_ok());
        for (name, task) in tasks {
            let attempts = self.runs.iter().filter(|run| task.is_attempted_in(run));
            let verdicts = attempts.filter_map(|run| {
                Some(task.start.verify(run)).filter(|verdict| verdict.is_ok() || !is_win(run))
            });
            let best = verdicts.max_by_key(Result::is_ok);
            points.push(best.as_ref().map(|best| if best.is_ok() { task.points() } else { 0 }));
            match best {
                Some(Ok(_)) => {}
                Some(Err(reason)) => reasons.push(format!("{name}: {reason}")),
                None => reasons.push(format!("{name}: not handed in")),
            }
        }
        if self.runs.is_empty() {
            reasons = vec!["no valid link or token".to_owned()];
        }
        let is_foreign = |run| !tasks.iter().any(|(_, task)| task.is_attempted_in(run));
        let foreign = self.runs.iter().any(is_foreign).then(|| FOREIGN.to_owned());
        let mut remarks = Vec::new();
        if !reasons.is_empty() || tasks.is_empty() {
            reasons.extend(foreign);
            reasons.extend(self.problems);
        } else if are_guessed {
            remarks.extend(foreign);
        }
        SheetRow { name, points, reasons, remarks }
    }
}

fn runs_in_file(file: &Path) -> Vec<Result<RunTree, String>> {
    let text = match read_any_text(file, FileKind::Lesson) {
        Ok(text) => text,
        Err(error) => return vec![Err(shown::name(&format!("{:#}", anyhow::Error::from(error))))],
    };
    let mut found = runs::in_text(&text);
    if ["PK\u{3}\u{4}", "%PDF"].iter().any(|start| text.starts_with(start)) {
        found.push(Err("it is an archive or a document; unpack it, or save it as text".to_owned()));
    }
    found
}

/// Returns the names of files without their extensions, unless that makes two of them equal.
fn names(paths: &[PathBuf]) -> Vec<String> {
    let name = |path: &PathBuf| {
        let namesakes = paths.iter().filter(|other| other.file_stem() == path.file_stem()).count();
        let name = if namesakes > 1 || path.is_dir() { path.file_name() } else { path.file_stem() };
        shown::name(&name.unwrap_or_default().to_string_lossy())
    };
    paths.iter().map(name).collect()
}

/// Whether a file belongs to an operating system or an editor.
fn is_hidden(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b".")
        || ["__MACOSX", "Thumbs.db", "desktop.ini"].iter().any(|known| name == *known)
}

const FOREIGN: &str =
    "a run belongs to none of these challenges; name its challenge if it should count";
