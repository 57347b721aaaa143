//! Opens links and files. One that is not valid leaves the run as it is.

use crate::monitor::Monitor;
use epaxos_core::challenge::Challenge;
use epaxos_core::lesson::{LESSONS, Lesson};
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::load::LoadWord;
use epaxos_core::timeline::link::Link;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_protocol::command::shown;
use epaxos_screens::App;
use epaxos_screens::context::Severity;

/// Plays the demo on the empty cluster, unless the visitor wants less motion.
pub fn start_demo(monitor: &mut Monitor) {
    let cx = &mut monitor.app_mut().context;
    if cx.settings.reduces_motion {
        let message = "your system asks for less motion, so the demo waits; type demo to play it";
        cx.notify(message, Severity::Plain);
    } else {
        cx.start_demo();
    }
}

pub fn open_link(monitor: &mut Monitor, fragment: &str) -> Result<(), String> {
    match Link::parse(fragment)? {
        Link::Run(recording, at) => {
            monitor.open_run("the link", OpenedRun::replay("the link", recording, at)?);
        }
        Link::Cluster(replicas) => monitor.open_cluster(replicas),
        Link::Lesson(word) => open_lesson(monitor, &word)?,
        // The visitor has gone back in the history of the browser.
        _ => monitor.call(App::leave_lessons),
    }
    Ok(())
}

/// Opens the lesson or the challenge with a number or a name.
fn open_lesson(monitor: &mut Monitor, word: &str) -> Result<(), String> {
    let settings = &monitor.app().context.settings;
    let count = LESSONS.len() + settings.own_lessons.len();
    match settings.find_lesson(word) {
        Some(index) => monitor.call(|app| app.learn(Some(index))),
        None if monitor.app().find_challenge(word).is_some() => {
            monitor.call(|app| app.take_challenge(word));
        }
        None => {
            let word = shown::quoted(word);
            return Err(format!("the link names the lesson {word}; this page has 1 to {count}"));
        }
    }
    Ok(())
}

/// Opens a recording, a token, a link, a lesson or a challenge. The content tells which one a file is.
pub fn open_file(monitor: &mut Monitor, file: &str, text: &str) -> Result<(), String> {
    if OpenedRun::is_one(text) {
        let name = shown::name(file);
        monitor.open_run(&name, OpenedRun::read(&name, text.as_bytes())?);
    } else if Challenge::is_one(text) {
        let name = add_challenge(monitor, file, text)?;
        monitor.call(|app| app.take_challenge(&name));
    } else if text.trim_start().starts_with('#') || file.to_lowercase().ends_with(".lesson") {
        let index = add_lesson(monitor, file, text)?;
        monitor.call(|app| app.learn(Some(index)));
    } else {
        return Err(format!("{} is neither a recording nor a lesson", shown::name(file)));
    }
    Ok(())
}

/// Lists a lesson, in place of an earlier one with the same name. Returns its index.
pub fn add_lesson(monitor: &mut Monitor, file: &str, text: &str) -> Result<usize, String> {
    let lesson = Lesson::parse(text).map_err(|error| format!("{}: {error}", shown::name(file)))?;
    check_length(file, &lesson)?;
    let entry = (name_of(file), lesson.with_fitting_rules());
    let own = &mut monitor.app_mut().context.settings.own_lessons;
    let index = own.iter().position(|(name, _)| *name == entry.0).unwrap_or(own.len());
    own.splice(index..own.len().min(index + 1), [entry]);
    Ok(LESSONS.len() + index)
}

/// Lists a challenge, in place of an earlier one with the same name. Returns that name.
pub fn add_challenge(monitor: &mut Monitor, file: &str, text: &str) -> Result<String, String> {
    let parsed = Challenge::parse(text);
    let challenge = parsed.map_err(|error| format!("{}: {error}", shown::name(file)))?;
    check_length(file, challenge.opening())?;
    monitor.app_mut().add_challenge(name_of(file), challenge);
    Ok(name_of(file))
}

fn check_length(file: &str, lesson: &Lesson) -> Result<(), String> {
    if is_short(lesson) {
        return Ok(());
    }
    let limits = format!("{COMMANDS_MAX} commands or {SECONDS_MAX} s");
    Err(format!("{} has more than {limits}; use epaxos-tui learn", shown::name(file)))
}

/// Returns the name of a lesson from a file, for links and for its branch. A number would mean a place in the list.
fn name_of(file: &str) -> String {
    let stem = file.rsplit_once('.').map_or(file, |(stem, _)| stem);
    let name: String = stem.chars().map(|c| if c.is_alphanumeric() { c } else { '-' }).collect();
    if name.chars().all(|c| c.is_ascii_digit()) { format!("lesson-{name}") } else { name }
}

/// Whether the page can play a lesson without a noticeable halt. It plays all steps at once.
fn is_short(lesson: &Lesson) -> bool {
    let (mut commands, mut seconds, mut rate) = (0.0, 0.0, 0.0);
    for (_, command) in lesson.steps.iter().flat_map(|step| &step.commands) {
        match command {
            ScriptCommand::Burst { count, .. } => commands += f64::from(*count),
            ScriptCommand::Load { rate: Some(LoadWord::Rate(new)), .. } => {
                rate = f64::from(new.thousandths) / 1e3;
            }
            ScriptCommand::Load { rate: Some(LoadWord::Off), .. } => rate = 0.0,
            ScriptCommand::Sleep { duration } => {
                seconds += duration.as_secs_f64();
                commands += duration.as_secs_f64() * rate;
            }
            _ => commands += 1.0,
        }
    }
    commands <= COMMANDS_MAX && seconds <= SECONDS_MAX
}

const COMMANDS_MAX: f64 = 2_000.0;
const SECONDS_MAX: f64 = 600.0;

/// Returns the word with which a link opens the lesson or the challenge on the screen.
pub fn shown_lesson(app: &App) -> Option<String> {
    if let Some(name) = app.shown_challenge() {
        return Some(name.to_owned());
    }
    let index = app.screens.panes.lesson.shown_lesson()?.index;
    let own =
        index.checked_sub(LESSONS.len()).and_then(|it| app.context.settings.own_lessons.get(it));
    Some(own.map_or_else(|| (index + 1).to_string(), |(name, _)| name.clone()))
}
