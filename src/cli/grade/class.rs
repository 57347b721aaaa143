//! Grades the submissions of a class, and writes the gradebook.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;
use std::sync::{Arc, RwLock};
use std::thread;

use anyhow::{Context, anyhow, bail, ensure};

use crate::cli::arguments::GradeArguments;
use crate::cli::error::{UsageError, check_certain};
use crate::cli::files::{write_error, write_folder};
use crate::cli::grade::scenarios;
use crate::cli::grade::starter::files::write_to;
use crate::cli::interrupt::Interrupt;
use crate::cli::output::{notify, print, warn_about};
use crate::cli::resources;
use epaxos_files::output::{Claim, IfExists, OutputFile, temporary_folder};
use epaxos_files::streams;
use epaxos_grade::class::Class;
use epaxos_grade::gradebook::Gradebook;
use epaxos_grade::inbox::{Inbox, LACKS_STUDENTS, Notes, Room};
use epaxos_grade::sandbox::{Sandbox, check_support};
use epaxos_grade::submission::{Submission, Submissions, distinct};
use epaxos_grade::{StartCommand, kill_all};
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::shown;

/// Runs all submissions through all scenarios, and prints and writes the gradebook.
pub(crate) fn run(arguments: &GradeArguments) -> anyhow::Result<()> {
    let interrupt = Interrupt::listen_and(kill_all)?;
    let room = Room::default();
    let mut class = read_class(arguments, &room)?;
    let cells = temporary_folder("epaxos-cells-").context("cannot create a temporary folder")?;
    class.sandbox = sandbox(arguments, &class, cells.path())?;
    let class = Arc::new(class);
    // Reports an unwritable file before there are results to lose.
    let (csv, junit) = (&arguments.class.csv, &arguments.class.junit);
    let claim = |role, file: &Option<PathBuf>| {
        file.as_ref().map(|file| Claim::new(role, file)).transpose().map_err(write_error)
    };
    let (csv, junit) = (claim("--csv", csv)?, claim("--junit", junit)?);
    let open = |claim: Option<Claim>| {
        claim.map(|claim| claim.file(IfExists::Replace)).transpose().map_err(write_error)
    };
    let (csv, junit) = (open(csv)?, open(junit)?);
    let jobs = arguments.class.jobs.map_or_else(resources::processors, Into::into);
    let jobs = jobs.min(class.submissions.len() * class.scenarios.len());
    let replicas = class.scenarios.iter().map(|(_, scenario)| scenario.replicas()).max();
    let replicas = replicas.unwrap_or_default();
    let files = resources::external_files(replicas) * jobs as u64;
    resources::require(files, jobs * (replicas + resources::processors()))?;

    let book = grade(&class, jobs, &interrupt);
    let own = &arguments.class;
    let csv = csv.filter(|_| may_write(&book, own.csv.as_deref()));
    let junit = junit.filter(|_| may_write(&book, own.junit.as_deref()));
    let written = write(&book, csv, junit).and(write_reports(&class, &book));
    // A failure to write one output must not prevent the others.
    let printed = if arguments.json {
        let lines = book.to_json().into_iter().map(|line| format!("{line}\n"));
        print(&lines.collect::<String>())
    } else {
        print(&book.to_string())
    };
    kill_all();
    interrupt.check()?;
    written?;
    check_certain(book.sheet().in_doubt(), class.lacks_students)?;
    match (book.failed(), class.submissions.len()) {
        (0, _) => Ok(printed?),
        (failed, all) => {
            let all = counted(all, "submission");
            Err(anyhow!("{failed} of {all} did not pass every scenario"))
        }
    }
}

/// Returns the sandbox with its cells in `folder`, unless the user wants none.
fn sandbox(
    arguments: &GradeArguments,
    class: &Class,
    folder: &Path,
) -> Result<Option<Sandbox>, UsageError> {
    let own = &arguments.class;
    if own.no_sandbox {
        return Ok(None);
    }
    check_support().map_err(|reason| {
        UsageError(format!(
            "cannot confine the submissions: {reason}. With --no-sandbox they run with all your rights, so use it \
             for your own code, or in a container"
        ))
    })?;
    let named = [&own.submissions, &own.csv, &own.junit, &arguments.logs].into_iter().flatten();
    let of_teacher: Vec<_> = named.chain(&arguments.scenario).map(PathBuf::as_path).collect();
    Ok(Some(Sandbox::new(folder, &of_teacher, &class.submissions, write_to)))
}

/// Returns whether a gradebook may go to a file. After a signal, it must not replace that of a whole grading.
fn may_write(book: &Gradebook, file: Option<&Path>) -> bool {
    let Some(kept) = file.filter(|file| !book.is_complete() && file.is_file()) else { return true };
    notify(&format!("{} is unchanged, since the grading is incomplete", kept.display()));
    false
}

/// Grades the class until it has finished or a signal asks the process to end.
fn grade(class: &Arc<Class>, jobs: usize, interrupt: &Interrupt) -> Gradebook {
    let mut book = Gradebook::new(class.clone());
    let (sender, results) = channel();
    let from_jobs = sender.clone();
    // After a signal, the receiver no longer exists.
    let started = class.grade(jobs, move |finished| drop(from_jobs.send(Some(finished))));
    let interrupt = interrupt.clone();
    let signals = thread::Builder::new().spawn(move || {
        futures::executor::block_on(interrupt.wait());
        sender.send(None).ok();
    });
    if let Err(error) = started.and(signals.map(drop)) {
        writeln!(streams::stderr(), "epaxos-tui: cannot start a thread: {error}").ok();
        return book;
    }
    while !book.is_complete()
        && let Ok(Some(finished)) = results.recv()
    {
        let index = finished.submission;
        if book.record(finished) {
            // The table follows later, so the progress may be lost.
            writeln!(streams::stderr(), "{}", book.headline(index)).ok();
            if let Some(sandbox) = &class.sandbox {
                sandbox.leave(&class.submissions[index]);
            }
        }
    }
    book
}

fn write(
    book: &Gradebook,
    csv: Option<OutputFile>,
    junit: Option<OutputFile>,
) -> anyhow::Result<()> {
    let csv = csv.map_or(Ok(()), |file| Ok(file.write(&book.sheet().to_csv()?)?));
    let junit = junit.map_or(Ok(()), |file| Ok(file.write(&book.to_junit()?)?));
    csv.and(junit)
}

/// Writes a report for each author, if there is a folder for logs.
fn write_reports(class: &Class, book: &Gradebook) -> anyhow::Result<()> {
    let Some(logs) = &class.logs else { return Ok(()) };
    let mut written = Ok(());
    for index in 0..class.submissions.len() {
        let Some(folder) = class.folder(index) else { continue };
        if !book.has_finished(index) && folder.join(REPORT).exists() {
            // It is the report of an earlier grading.
            continue;
        }
        let report = (REPORT.to_owned(), book.report(index));
        written = written.and(write_folder("--logs", &folder, vec![report]));
    }
    written?;
    notify(&format!("each submission has a report: {}", logs.join("NAME").join(REPORT).display()));
    Ok(())
}

const REPORT: &str = "report.txt";

/// Reads the scenarios, and finds the submissions. Unpacks archives into `room`.
fn read_class(arguments: &GradeArguments, room: &Room) -> anyhow::Result<Class> {
    let own = &arguments.class;
    if arguments.tls.ca.is_some() {
        return Err(UsageError("--tls-ca does not work with submissions".to_owned()).into());
    }
    if arguments.start.is_some() && own.submissions.is_none() {
        let message = "--start does not work with --submission, which has its own command";
        return Err(UsageError(message.to_owned()).into());
    }
    let read = arguments.scenario.iter().map(|word| scenarios::read(word));
    let read = read.collect::<anyhow::Result<Vec<_>>>()?;
    let names = distinct(arguments.scenario.iter().map(|word| scenarios::stem(word)));
    let mut submissions: Vec<_> = own
        .submission
        .iter()
        .map(|own| {
            let start = Ok(StartCommand::new(own.command.clone().into(), None));
            Submission { name: own.name.clone(), start, root: None, notes: Notes::default() }
        })
        .collect();
    let mut unread = Vec::new();
    let mut lacks_students = false;
    if let Some(folder) = &own.submissions {
        let found = read_folder(folder, arguments, room)?;
        submissions.extend(found.rows);
        unread = found.unread;
        lacks_students = found.lacks_students;
    }
    let distinct = distinct(submissions.iter().map(|submission| submission.name.clone()));
    for (submission, name) in submissions.iter_mut().zip(distinct) {
        if submission.name != name {
            let before = std::mem::replace(&mut submission.name, name);
            let name = &submission.name;
            let (before, name) = (shown::quoted(&before), shown::quoted(name));
            writeln!(
                streams::stderr(),
                "epaxos-tui: another submission is called {before}; this one is listed as {name}"
            )
            .ok();
        }
    }
    Ok(Class {
        submissions,
        unread,
        lacks_students,
        scenarios: names.into_iter().zip(read).collect(),
        logs: arguments.logs.clone(),
        quiet: arguments.idle_timeout,
        seed: arguments.seed,
        repeat: arguments.repeat,
        rerun_options: arguments.rerun_options(),
        notify,
        sandbox: None,
        machine: RwLock::default(),
    })
}

fn read_folder(
    folder: &Path,
    arguments: &GradeArguments,
    room: &Room,
) -> anyhow::Result<Submissions> {
    let name = folder.display();
    let outputs = [&arguments.class.csv, &arguments.class.junit, &arguments.logs];
    let outputs: Vec<_> = outputs.into_iter().filter_map(Option::as_deref).collect();
    let inbox = Inbox::read(folder, &outputs, Some(room));
    let inbox = inbox.map_err(|error| UsageError(format!("cannot read {name}: {error}")))?;
    let found = Submissions::of(inbox, arguments.start.as_deref(), Some(room));
    // The table comes much later, and JSON has no place for these.
    warn_about(folder, &found.unread);
    if found.rows.is_empty() {
        ensure!(!found.lacks_students, LACKS_STUDENTS);
        bail!(UsageError(format!(
            "{name} contains no submissions; each one needs its own folder or archive"
        )));
    }
    Ok(found)
}
