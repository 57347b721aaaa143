//! `epaxos-tui learn`: opens, lists or checks lessons and challenges.

use std::fmt::Write;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};

use crate::cli::arguments::LearnArguments;
use crate::cli::arguments::outputs::ExportArgument;
use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::challenges::{self, Judge};
use crate::cli::error::{UsageError, check_unambiguous};
use crate::cli::files::write_folder;
use crate::cli::homework::{self, Task, runs, search};
use crate::cli::monitor;
use crate::cli::output::{print, warn_about};
use crate::tools::lesson_site;
use epaxos_analysis::export::Format;
use epaxos_analysis::export::html;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::challenge::{CHALLENGES, Challenge};
use epaxos_core::lesson::{BUILT_IN, Lesson, LessonStep, find_lesson};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_files::output::begins_with;
use epaxos_files::{FileKind, read_text};
use epaxos_grade::inbox;
use epaxos_grade::inbox::{Content, Item, Room};
use epaxos_observe::text::count::counted;

/// Opens the monitor on a lesson, or lists lessons, or checks them without a screen.
pub(crate) fn run(arguments: &LearnArguments) -> anyhow::Result<()> {
    if arguments.list {
        return list();
    }
    if arguments.csv.is_some() || !arguments.check.is_empty() {
        let room = Room::default();
        let words = &arguments.check;
        if arguments.csv.is_some() || words.iter().any(|word| is_class(word, &room)) {
            return check_class(words, arguments.csv.as_deref(), &room);
        }
        return check(words, &room);
    }
    if let Some(target) = &arguments.export {
        return export(&arguments.lesson, target);
    }
    if arguments.lesson.len() > 1 {
        return Err(UsageError("name one lesson; only --export takes several".to_owned()).into());
    }
    // Without a lesson and a terminal, as in `learn | head`, the list is the useful output.
    if arguments.lesson.is_empty()
        && !(arguments.screen.print_keys || arguments.screen.print_config)
        && !io::stdout().is_terminal()
    {
        return list();
    }
    let screen = &arguments.screen;
    let Some(word) = arguments.lesson.first() else { return open_built_in(None, screen) };
    if let Some(index) = named_by(word) {
        return open_built_in(Some(index), screen);
    }
    let text = text_of(word)?;
    if Challenge::is_one(&text) {
        return open_challenge(word, challenges::parse(word, &text)?, screen);
    }
    let lesson = parse(word, &text)?;
    warn_about(word, &lesson.warnings);
    // Reports an unplayable lesson before the monitor takes over the terminal.
    lesson.play().with_context(|| branch_name(word))?;
    let config = lesson.config.clone();
    monitor::look_at(screen, config, |monitor| {
        monitor.with_lessons(vec![(branch_name(word), lesson)], Some(0))
    })
}

/// Parses the built-in lessons. Returns each with its name.
fn built_in() -> anyhow::Result<Vec<(String, Lesson)>> {
    let parsed = BUILT_IN.iter().map(|source| {
        let lesson = Lesson::parse(source.text).context(source.name)?;
        Ok((source.name.to_owned(), lesson))
    });
    parsed.collect()
}

/// Returns the branch name for a lesson from a file.
fn branch_name(file: &Path) -> String {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    stem.chars().map(|c| if c.is_alphanumeric() { c } else { '-' }).collect()
}

fn open_built_in(chosen: Option<usize>, screen: &ScreenArguments) -> anyhow::Result<()> {
    let lessons = built_in()?;
    let config = lessons[chosen.unwrap_or(0)].1.config.clone();
    monitor::look_at(screen, config, |monitor| {
        monitor.with_lessons(lessons, chosen).with_challenges()
    })
}

fn open_challenge(
    word: &Path,
    challenge: Challenge,
    screen: &ScreenArguments,
) -> anyhow::Result<()> {
    warn_about(word, &challenge.opening().warnings);
    let start = Attempt::new(challenge.clone());
    start.and_then(|start| start.solution()).with_context(|| word.display().to_string())?;
    let lessons = built_in()?;
    monitor::look_at(screen, lessons[0].1.config.clone(), |monitor| {
        let mut monitor = monitor.with_lessons(lessons, None);
        if challenges::built_in(word).is_none() {
            monitor.settings_mut().add_challenge(branch_name(word), challenge);
        }
        monitor.take_challenge(&branch_name(word));
        monitor
    })
}

/// Reads the lesson with this number, name or file.
pub(super) fn read(word: &Path) -> anyhow::Result<Lesson> {
    let text = text_of(word)?;
    if Challenge::is_one(&text) {
        let name = word.display();
        return Err(
            UsageError(format!("{name} is a challenge, which only a learner can play")).into()
        );
    }
    parse(word, &text)
}

/// Returns the text of the lesson or the challenge with this number, name or file.
fn text_of(word: &Path) -> anyhow::Result<String> {
    match named_by(word).map(|index| BUILT_IN[index].text).or_else(|| challenges::built_in(word)) {
        Some(text) => Ok(text.to_owned()),
        None if is_number(word) => Err(unknown_lesson(word)),
        None if word.extension().is_none() && !word.exists() => read_text(word, FileKind::Lesson)
            .context(
                "no built-in lesson or challenge has this name, and a file needs its extension",
            ),
        None => Ok(read_text(word, FileKind::Lesson)?),
    }
}

fn parse(word: &Path, text: &str) -> anyhow::Result<Lesson> {
    let lesson = Lesson::parse(text).with_context(|| word.display().to_string())?;
    Ok(lesson.with_fitting_rules())
}

/// Returns the index of the built-in lesson with this number or name.
fn named_by(word: &Path) -> Option<usize> {
    find_lesson(word.to_str()?)
}

/// Returns whether a word is a lesson number, and not the name of an existing file.
fn is_number(word: &Path) -> bool {
    word.to_str().is_some_and(|word| word.chars().all(|c| c.is_ascii_digit())) && !word.exists()
}

fn unknown_lesson(number: &Path) -> anyhow::Error {
    let number = number.display();
    let last = BUILT_IN.len();
    UsageError(format!("unknown lesson {number}; choose 1 to {last}; --list lists them")).into()
}

fn list() -> anyhow::Result<()> {
    let mut lines = String::new();
    for (number, source) in (1..).zip(BUILT_IN) {
        let lesson = Lesson::parse(source.text).context(source.name)?;
        let (name, title) = (source.name, &lesson.title);
        let (steps, questions) = (lesson.steps.len(), lesson.questions());
        let (steps, questions) = (counted(steps, "step"), counted(questions, "question"));
        writeln!(lines, "{number:<2} {name:12} {title} ({steps}, {questions})")?;
        writeln!(lines, "   {:12} {}", "", lesson.about)?;
        for source in CHALLENGES.iter().filter(|challenge| challenge.lesson == name) {
            let challenge = source.parse();
            let title = &challenge.opening().title;
            writeln!(lines, "   {:12} Challenge {}: {title}", "", source.name)?;
        }
    }
    Ok(print(&lines)?)
}

/// Checks each lesson, challenge or run, and prints its result. Continues after one that fails.
fn check(words: &[PathBuf], room: &Room) -> anyhow::Result<()> {
    let mut failed = 0;
    // A failure to print must not hide the verdict.
    let mut printed = Ok(());
    let mut judge = Judge::default();
    for word in words {
        match check_one(word, &mut judge, room) {
            Ok(report) => printed = printed.and_then(|()| print(&format!("{report}\n"))),
            Err(error) if words.len() == 1 => return Err(error),
            Err(error) => {
                failed += 1;
                let message = format!("{}\n", crate::cli::error::error_message(&error));
                printed = printed.and_then(|()| print(&message));
            }
        }
    }
    match failed {
        0 => Ok(printed?),
        failed => Err(anyhow!("{failed} of {} lessons failed", words.len())),
    }
}

fn check_one(word: &Path, judge: &mut Judge, room: &Room) -> anyhow::Result<String> {
    if let Some(run) = word.to_str().filter(|word| OpenedRun::is_one(word)) {
        return judge.check_runs(None, vec![runs::open(run).into()]);
    }
    if is_packed(word) {
        let (found, notes) = search::in_file(word, room);
        warn_about(word, &notes.all().collect::<Vec<_>>());
        if found.is_empty() {
            bail!("{} has no link or token that could be read", word.display());
        }
        return judge.check_runs(Some(word), found);
    }
    let text = match text_of(word) {
        Err(error) if word.is_file() => {
            let (found, _) = search::in_file(word, room);
            return if found.is_empty() { Err(error) } else { judge.check_runs(Some(word), found) };
        }
        text => text?,
    };
    let name = word.display();
    if !is_of_author(word, &text) {
        let mut found = search::in_text(&text, room)?;
        if found.is_empty() && OpenedRun::is_one(&text) {
            found.push(runs::open(&text).into());
        }
        if !found.is_empty() {
            return judge.check_runs(Some(word), found);
        }
        if !text.lines().any(|line| line.trim_start().starts_with(['#', '>'])) {
            bail!("{name} has no link or token; if it is a lesson, begin it with # and its title");
        }
        // Any note with two headings has the form of a lesson.
        if word.extension().is_some() && Lesson::parse(&text).is_ok() {
            bail!(
                "{name} has no link, token, command or question to check; if it is a lesson, \
                 let its name end in .lesson"
            );
        }
    }
    if Challenge::is_one(&text) {
        return judge.check_challenge(word, &text);
    }
    let lesson = parse(word, &text)?;
    check_unambiguous(word, &lesson)?;
    let report = lesson.check().with_context(|| name.to_string())?;
    Ok(format!("{name}: {report}"))
}

/// Whether a file is surely a lesson or a challenge, and no homework.
fn is_of_author(file: &Path, text: &str) -> bool {
    let is_prose = |step: &LessonStep| {
        step.commands.is_empty() && step.expectations.is_empty() && step.question.is_none()
    };
    let is_named = file.extension().is_some_and(|own| own == "lesson" || own == "challenge");
    is_named && !OpenedRun::is_one(text)
        || Challenge::parse(text).is_ok()
        || Lesson::parse(text).is_ok_and(|lesson| !lesson.steps.iter().all(is_prose))
}

/// Whether a file has its text in parts, as an archive, a mail or a document of an office suite does.
fn is_packed(file: &Path) -> bool {
    let content = Item::named(file).content();
    content.is_wrapping() || content == Content::Document
}

/// A folder does not hide a built-in lesson or challenge with its name.
fn is_class(word: &Path, room: &Room) -> bool {
    let is_built_in =
        named_by(word).is_some() || CHALLENGES.iter().any(|own| word.as_os_str() == own.name);
    !is_built_in && (word.is_dir() || inbox::is_class(&Item::named(word), Some(room)))
}

/// Marks the folder or the archive among the words. The other words are the challenges.
fn check_class(words: &[PathBuf], csv: Option<&Path>, room: &Room) -> anyhow::Result<()> {
    let usage = "name the challenges, and one folder with a file or a folder for each student";
    let (folders, sources): (Vec<_>, Vec<_>) = words
        .iter()
        .partition(|word| Item::named(word).content() == Content::Archive || is_class(word, room));
    let mut tasks = Vec::new();
    for source in sources {
        let name = source.display();
        let no_challenge = UsageError(format!("{name} is no challenge; {usage}"));
        if is_packed(source) {
            bail!(no_challenge);
        }
        let text = text_of(source)?;
        if !Challenge::is_one(&text) {
            bail!(no_challenge);
        }
        let challenge = challenges::parse(source, &text)?;
        check_unambiguous(source, challenge.opening())?;
        challenge.check().with_context(|| name.to_string())?;
        tasks.push(Task { source: source.clone(), start: Attempt::new(challenge)? });
    }
    let [folder] = folders[..] else { bail!(UsageError(usage.to_owned())) };
    homework::mark(folder, tasks, csv, room)
}

/// Writes lessons as a web site. Without names, these are the built-in ones.
fn export(words: &[PathBuf], target: &ExportArgument) -> anyhow::Result<()> {
    if target.format != Format::Html {
        return Err(
            UsageError("lessons have one format; use --export html=FOLDER".to_owned()).into()
        );
    }
    let named = words.iter().map(|word| {
        let lesson = read(word)?;
        warn_about(word, &lesson.warnings);
        Ok((word.display().to_string(), lesson))
    });
    let lessons =
        if words.is_empty() { built_in()? } else { named.collect::<anyhow::Result<_>>()? };
    let files = lesson_site::files(&lessons)?;
    for (name, _) in &files {
        check_replaceable(&target.file.join(name))?;
    }
    write_folder("--export", &target.file, files)?;
    Ok(print(&format!("wrote {}\n", target.file.join("index.html").display()))?)
}

/// Fails if a page of the site would replace a file that no export has written. The user has named only its folder.
fn check_replaceable(page: &Path) -> Result<(), UsageError> {
    if page.symlink_metadata().is_err() || begins_with(page, html::opening()) {
        return Ok(());
    }
    Err(UsageError(format!(
        "{} exists, and is no exported lesson; remove the file, or choose another folder",
        page.display()
    )))
}
