//! `learn --check FOLDER`: marks the challenges that a class has handed in. A file in the folder is only
//! searched for runs, so it cannot define a challenge.

pub(super) mod runs;
pub(super) mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};

use crate::cli::error::check_certain;
use crate::cli::files::open_output;
use crate::cli::homework::search::Search;
use crate::cli::output::{print, warn_about};
use crate::cli::terminal;
use epaxos_core::challenge::CHALLENGES;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_grade::gradebook::sheet::{Mark, MarkSheet, SheetRow};
use epaxos_grade::inbox::{
    Content, Inbox, Item, LACKS_STUDENTS, MAY_BE_CLASS, Naming, Notes, Room, Student, printable,
};
use epaxos_observe::text::count::counted;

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

    /// Returns the moves of a win or the reason against it, if a run attempts this task.
    fn verdict(&self, run: &RunTree) -> Option<Result<u64, String>> {
        self.start.is_start_of(run, BranchId::MAIN).then(|| self.start.verify(run))
    }
}

/// What remains of a run: for each task that it attempts, whether it wins, or why not.
type Verdicts = Vec<Option<Result<u64, String>>>;

/// The results of what a student has handed in.
struct Submission {
    name: String,
    runs: Vec<Verdicts>,
    /// Whether a file could not be read, and so may have more runs.
    has_unread: bool,
    /// Whether a link or a token does not open, and so may be a win.
    has_damaged: bool,
    notes: Notes,
}

/// A task that counts.
struct Column {
    /// Its index among the verdicts.
    task: usize,
    name: String,
    points: u32,
}

/// Prints the marks. Without tasks, these are the built-in challenges that any student has attempted.
pub(super) fn mark(
    folder: &Path,
    mut tasks: Vec<Task>,
    csv: Option<&Path>,
    room: &Room,
) -> anyhow::Result<()> {
    let of_teacher: Vec<_> = tasks.iter().map(|task| task.source.as_path()).chain(csv).collect();
    let Inbox { students, unread, lacks_students } = read_class(folder, &of_teacher, room)?;
    let are_guessed = tasks.is_empty();
    if are_guessed {
        for source in CHALLENGES {
            tasks.push(Task { source: source.name.into(), start: Attempt::new(source.parse())? });
        }
    }
    let submissions = judge_all(students, &tasks, room)?;
    let counted_tasks =
        if are_guessed { attempted(&submissions, &tasks) } else { (0..tasks.len()).collect() };
    let columns: Vec<_> = counted_tasks.into_iter().map(|task| Column::of(task, &tasks)).collect();
    let sheet = MarkSheet {
        rows: submissions.into_iter().map(|own| own.marks(&columns, are_guessed)).collect(),
        columns: columns.into_iter().map(|column| (column.name, column.points)).collect(),
        unread,
    };
    let printed = print(&sheet.to_string());
    if let Some(file) = csv {
        open_output("--csv", file)?.write(&sheet.to_csv()?)?;
    }
    check_certain(sheet.in_doubt(), lacks_students)?;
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

/// Returns a class with at least one student.
fn read_class(folder: &Path, of_teacher: &[&Path], room: &Room) -> anyhow::Result<Inbox> {
    let name = folder.display();
    let item = Item::named(folder);
    let inbox = if item.content() == Content::Archive {
        Inbox::read_packed(&item, room)
    } else {
        Inbox::read(folder, of_teacher, Some(room))
            .with_context(|| format!("cannot read {name}"))?
    };
    if inbox.students.is_empty() {
        warn_about(folder, &inbox.unread);
        ensure!(!inbox.lacks_students, LACKS_STUDENTS);
        bail!("{name} is empty; it needs a file or a folder for each student");
    }
    Ok(inbox)
}

fn judge_all(
    students: BTreeMap<String, Student>,
    tasks: &[Task],
    room: &Room,
) -> anyhow::Result<Vec<Submission>> {
    let bar = terminal::progress_bar()?.with_message("marking");
    bar.set_length(students.len() as u64);
    let is_alone = students.len() == 1;
    let judge =
        |(name, student): (String, _)| Submission::judge(&name, student, is_alone, tasks, room);
    Ok(bar.wrap_iter(students.into_iter()).map(judge).collect())
}

/// Returns the indices of the tasks that any run is meant for.
fn attempted(submissions: &[Submission], tasks: &[Task]) -> BTreeSet<usize> {
    // The start of one challenge may begin with that of another.
    let meant = |run: &Verdicts| {
        let attempted = (0..tasks.len()).filter(|task| run[*task].is_some());
        attempted.max_by_key(|task| tasks[*task].start.view().log.len())
    };
    submissions.iter().flat_map(|own| &own.runs).filter_map(meant).collect()
}

impl Column {
    /// Its name is that of the task's file without the extension, unless that makes two of them equal.
    fn of(task: usize, tasks: &[Task]) -> Self {
        let source = &tasks[task].source;
        let namesakes = tasks.iter().filter(|other| other.source.file_stem() == source.file_stem());
        let name = if namesakes.count() > 1 { source.file_name() } else { source.file_stem() };
        let name = printable(&name.unwrap_or_default().to_string_lossy());
        Self { task, name, points: tasks[task].points() }
    }
}

impl Submission {
    fn judge(name: &str, student: Student, is_alone: bool, tasks: &[Task], room: &Room) -> Self {
        let task_names = tasks.iter().filter_map(|task| task.source.file_stem()?.to_str());
        let known = task_names.chain(CHALLENGES.iter().map(|source| source.name)).chain([name]);
        let uploads: Vec<_> = student.uploads.iter().map(|upload| &upload.item).collect();
        let naming = Naming::of(&uploads, known);
        let may_be_several = student.may_be_several();
        let mut runs = Vec::new();
        let mut judge = |_: &Item, run: Result<RunTree, String>| {
            runs.extend(run.map(|run| tasks.iter().map(|task| task.verdict(&run)).collect()));
        };
        let mut search = Search::new(room, student.notes, &mut judge);
        for upload in &student.uploads {
            search.read(&upload.item, 0);
        }
        if !student.is_enrolled {
            search.check_owners(&naming);
        }
        let has_unread = search.unread > 0;
        let has_damaged = search.has_damaged;
        let may_be_class = is_alone && may_be_several && search.sources() > 1;
        let mut notes = search.finish(may_be_several);
        notes.doubts.extend(may_be_class.then(|| MAY_BE_CLASS.to_owned()));
        Self { name: printable(name), runs, has_unread, has_damaged, notes }
    }

    /// The best run for each challenge counts. If the tasks `are_guessed`, any other run may deserve points too.
    fn marks(self, columns: &[Column], are_guessed: bool) -> SheetRow {
        let mut points = Vec::new();
        let mut reasons = Vec::new();
        let missing =
            if self.has_unread { "not in the files that were read" } else { "not handed in" };
        // Two challenges may share a start. The win of one is no failed attempt at the other.
        let is_win =
            |run: &Verdicts| columns.iter().any(|own| matches!(run[own.task], Some(Ok(_))));
        for Column { task, name, points: maximum } in columns {
            let verdicts = self.runs.iter().filter_map(|run| {
                run[*task].as_ref().filter(|verdict| verdict.is_ok() || !is_win(run))
            });
            let best = verdicts.max_by_key(|verdict| verdict.is_ok());
            points.push(match best {
                Some(Ok(_)) => Mark::Points(*maximum),
                _ if self.has_unread || self.has_damaged => Mark::InDoubt(0),
                Some(Err(_)) => Mark::Points(0),
                None => Mark::Missing,
            });
            match best {
                Some(Ok(_)) => {}
                Some(Err(reason)) => reasons.push(format!("{name}: {reason}")),
                None => reasons.push(format!("{name}: {missing}")),
            }
        }
        if self.runs.is_empty() {
            let reason =
                if self.has_unread { "could not be marked" } else { "no valid link or token" };
            reasons = vec![reason.to_owned()];
        }
        let is_foreign = |run: &Verdicts| columns.iter().all(|own| run[own.task].is_none());
        let foreign = self.runs.iter().any(is_foreign).then(|| FOREIGN.to_owned());
        let mut notes = self.notes;
        if !reasons.is_empty() || columns.is_empty() {
            reasons.extend(foreign);
        } else if are_guessed {
            notes.choices.extend(foreign);
        }
        SheetRow { name: self.name, points, reasons, notes, remarks: Vec::new() }
    }
}

const FOREIGN: &str =
    "a run belongs to none of these challenges; name its challenge if it should count";
