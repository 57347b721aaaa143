//! `epaxos-tui resume`: lists the saved runs, and opens one.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use indicatif::HumanDuration;

use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::output::print;
use crate::cli::preferences::Preferences;
use crate::cli::{monitor, replay};
use crate::tui::state_folder::{RunSource, StateFolder};
use epaxos_core::timeline::saved_run::{Bookmarks, SavedRun};
use epaxos_core::timeline::tree::RunTree;
use epaxos_files::{FileKind, read_bytes};
use epaxos_protocol::terms::command::shown;
use epaxos_screens::cells::text;
use epaxos_screens::model::context::Severity;

fn folder(screen: &ScreenArguments) -> anyhow::Result<Option<StateFolder>> {
    Ok(Preferences::of(screen)?.state_folder())
}

/// Returns the state folder for a command that only reads it. Such a command needs no settings.
fn usual_folder() -> Option<StateFolder> {
    Preferences::default().state_folder()
}

/// Returns the saved runs with the words that open them: names first, and then numbers, from the last run on.
fn all_runs(folder: &StateFolder) -> impl Iterator<Item = (String, PathBuf)> {
    let numbered = (1_usize..).map(|number| number.to_string()).zip(folder.runs());
    folder.kept_runs().into_iter().chain(numbered)
}

fn read(file: &Path) -> anyhow::Result<(RunTree, Bookmarks)> {
    SavedRun::read(&read_bytes(file, FileKind::Recording)?)
        .map_err(|reason| anyhow!("cannot resume {}: {reason}", file.display()))
}

/// Prints a line for each saved run.
pub(crate) fn list() -> anyhow::Result<()> {
    let folder = usual_folder().context(NO_RUN)?;
    let runs: Vec<_> = all_runs(&folder).map(|(word, file)| (shown::name(&word), file)).collect();
    let width =
        runs.iter().map(|(word, _)| text::width(word)).max().context(NO_RUN)?.max(RUN.len());
    print(&format!("{RUN:<width$}  {:<14}  content\n", "saved"))?;
    for (word, file) in runs {
        let saved = fs::metadata(&file).and_then(|metadata| metadata.modified());
        let age = saved.ok().and_then(|time| time.elapsed().ok()).unwrap_or(Duration::ZERO);
        let age = format!("{} ago", HumanDuration(age));
        // One damaged file must not hide the others.
        let content = match read(&file) {
            Ok((tree, bookmarks)) => SavedRun::summary(&tree, &bookmarks),
            Err(error) => error.to_string(),
        };
        let is_piped = word.parse::<usize>().is_ok() && RunSource::of(&file) == RunSource::Piped;
        let source = if is_piped { ", piped" } else { "" };
        print(&format!("{}  {age:<14}  {content}{source}\n", text::left(&word, width)))?;
    }
    Ok(())
}

/// Prints the name of each run that has one, for the completion scripts.
pub(crate) fn print_names() -> anyhow::Result<()> {
    let names = usual_folder().into_iter().flat_map(|folder| folder.kept_runs().into_keys());
    Ok(print(&names.map(|name| name + "\n").collect::<String>())?)
}

/// Opens a run by its name, its number or its file.
pub(crate) fn open(run: &Path, screen: &ScreenArguments) -> anyhow::Result<()> {
    let saved = folder(screen)?
        .and_then(|folder| all_runs(&folder).find(|(word, _)| Path::new(word) == run));
    match saved {
        Some((_, file)) => replay::open(&file, run, screen),
        None if run.exists() => replay::open(run, run, screen),
        None => bail!(
            "{} is neither a saved run nor a file; resume --list lists the runs",
            shown::name(&run.to_string_lossy())
        ),
    }
}

/// Returns the file that an argument of `replay` means: itself, or else the run that is kept under this name.
pub(crate) fn file_or_kept_run(word: &Path) -> PathBuf {
    // A folder may well have the name of a lecture.
    if word == Path::new("-") || word.exists() && !word.is_dir() {
        return word.to_owned();
    }
    let kept = usual_folder().and_then(|folder| folder.kept_runs().remove(word.to_str()?));
    kept.unwrap_or_else(|| word.to_owned())
}

/// Opens the run that the last monitor has saved, or with `only_typed` the last one that a person has typed.
pub(crate) fn open_last(only_typed: bool, screen: &ScreenArguments) -> anyhow::Result<()> {
    let folder = folder(screen)?.context(NO_RUN)?;
    let runs = folder.runs();
    let last = runs.first().context(NO_RUN)?;
    let last_typed = runs.iter().find(|file| RunSource::of(file) == RunSource::Typed);
    let file = if only_typed {
        last_typed
            .context("no typed run is saved; without --typed, resume opens the last piped one")?
    } else {
        last
    };
    let (mut run_tree, bookmarks) = read(file)?;
    replay::replay_to_end(&mut run_tree)
        .with_context(|| format!("cannot resume {}", file.display()))?;
    replay::keep_stored_values_private(&run_tree);
    monitor::look_at(screen, run_tree.config().clone(), |monitor| {
        let mut monitor = monitor.with_recording(run_tree).with_bookmarks(bookmarks);
        let name = if file == last { "last run" } else { "last typed run" };
        let greeting = format!("this is your {name}; a command continues it in a branch");
        monitor.notify(greeting, Severity::Plain);
        if last_typed.is_some_and(|typed| typed != file) {
            monitor.add_tip("this run was piped, and epaxos-tui resume --typed opens the last one that you typed");
        } else if !folder.kept_runs().is_empty() {
            monitor.add_tip("epaxos-tui resume --list lists the other runs");
        }
        monitor
    })
}

/// The heading of the words that `resume` takes.
const RUN: &str = "run";

const NO_RUN: &str = "no run is saved yet; the monitor saves its run when it ends";
