//! Opens links and files. One that is not valid leaves the run as it is.

use crate::history::Visit;
use crate::run::first_conditions;
use epaxos_core::challenge::Challenge;
use epaxos_core::lesson::{BUILT_IN, Lesson};
use epaxos_core::script::command::{Burst, ScriptCommand};
use epaxos_core::timeline::link::{Link, LinkedLesson};
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_protocol::terms::command::shown;
use epaxos_screens::Monitor;
use epaxos_screens::action::Action;
use epaxos_screens::model::context::Severity;

/// Plays the demo on the stage. If the cluster is empty, it plays there, and the visitor can take it over.
pub(crate) fn start_demo(visit: &mut Visit) {
    visit.show_run();
    let app = visit.app();
    let cx = app.context();
    let is_empty =
        cx.timeline.replay().is_none() && cx.view().log.is_empty() && !app.monitor().has_work();
    if is_empty && cx.view().conditions == first_conditions() {
        visit.play();
        visit.call(Monitor::start_demo);
    } else {
        let result = visit.call(|monitor| monitor.perform(Action::Demo));
        visit.show_error(result);
    }
}

pub(crate) fn open_link(visit: &mut Visit, fragment: &str) -> Result<(), String> {
    let link = Link::parse(fragment)?;
    visit.discard_demo();
    match (link, LinkedLesson::of(fragment)) {
        (Link::Run(recording, at), lesson) => {
            open_run(visit, OpenedRun::replay("the link", recording, at)?, lesson);
        }
        (_, Some(lesson)) => open_lesson(visit, &lesson)?,
        (Link::Cluster(replicas), _) => visit.open_cluster(replicas),
        (Link::Lessons, _) => visit.call(|monitor| monitor.learn(None)),
        (Link::Challenges, _) => visit.call(Monitor::list_challenges),
        (Link::Play, _) => visit.play(),
        _ if visit.app().context().settings.reduces_motion => {
            visit.play();
            let message =
                "your system asks for less motion, so the demo waits; type demo to play it";
            visit.notify(message.to_owned(), Severity::Plain);
        }
        _ => start_demo(visit),
    }
    Ok(())
}

/// Like [`open_link`], but the visitor's run stays as it is, also if it is a recording.
pub(crate) fn return_to(visit: &mut Visit, place: &str) -> Result<(), String> {
    if Link::parse(place)? != Link::Play {
        return open_link(visit, place);
    }
    visit.show_run();
    Ok(())
}

/// Opens a run within its lesson or challenge, or else as a recording.
fn open_run(visit: &mut Visit, mut run: OpenedRun, lesson: Option<LinkedLesson>) {
    if let Some(lesson) = lesson
        && run.problems.is_empty()
    {
        if visit.call(|monitor| monitor.open_linked(&lesson) && monitor.follow_run(&run)) {
            return;
        }
        let name = shown::quoted(&lesson.name);
        run.problems.push(format!("its lesson {name} is missing on this page, or has changed"));
    }
    visit.open_run("the link", run);
}

fn open_lesson(visit: &mut Visit, lesson: &LinkedLesson) -> Result<(), String> {
    if visit.call(|monitor| monitor.open_linked(lesson)) {
        return Ok(());
    }
    let count = BUILT_IN.len() + visit.app().context().settings.own_lessons.len();
    let word = shown::quoted(&lesson.name);
    Err(format!("the link names the lesson {word}; this page has 1 to {count}"))
}

/// Opens a recording, a saved run, a token, a link, a lesson or a challenge. The content tells which one a file is.
pub(crate) fn open_file(visit: &mut Visit, file: &str, text: &str) -> Result<(), String> {
    if Link::is_one(text) && LinkedLesson::of(text).is_some() {
        open_link(visit, text)?;
    } else if OpenedRun::is_one(text) || SavedRun::is_one(text.as_bytes()) {
        let name = shown::name(file);
        visit.open_run(&name, OpenedRun::read(&name, text.as_bytes())?);
    } else if Challenge::is_one(text) {
        let name = add_challenge(visit, file, text)?;
        visit.call(|monitor| monitor.take_challenge(&name));
        warn(visit, file, Challenge::parse(text).ok().as_ref().map(Challenge::opening));
    } else if text.trim_start().starts_with('#') || file.to_lowercase().ends_with(".lesson") {
        let index = add_lesson(visit, file, text)?;
        visit.call(|monitor| monitor.learn(Some(index)));
        warn(visit, file, Lesson::parse(text).ok().as_ref());
    } else {
        return Err(format!("{} is neither a recording nor a lesson", shown::name(file)));
    }
    Ok(())
}

/// Shows the warnings about a file that its author tries out.
fn warn(visit: &mut Visit, file: &str, lesson: Option<&Lesson>) {
    if let Some(lesson) = lesson.filter(|lesson| !lesson.warnings.is_empty()) {
        let title = format!("Warnings about {}", shown::name(file));
        let lines = lesson.warnings.iter().map(ToString::to_string).collect();
        visit.call(|monitor| monitor.show_window(title, lines));
    }
}

/// Lists a lesson, in place of an earlier one with the same name. Returns its index.
pub(crate) fn add_lesson(visit: &mut Visit, file: &str, text: &str) -> Result<usize, String> {
    let lesson = Lesson::parse(text).map_err(|error| format!("{}: {error}", shown::name(file)))?;
    check_length(file, &lesson)?;
    let entry = (name_of(file), lesson.with_fitting_rules());
    visit.change_settings(|settings| {
        let own = &mut settings.own_lessons;
        let index = own.iter().position(|(name, _)| *name == entry.0).unwrap_or(own.len());
        own.splice(index..own.len().min(index + 1), [entry]);
        Ok(BUILT_IN.len() + index)
    })
}

/// Lists a challenge, in place of an earlier one with the same name. Returns that name.
pub(crate) fn add_challenge(visit: &mut Visit, file: &str, text: &str) -> Result<String, String> {
    let parsed = Challenge::parse(text);
    let challenge = parsed.map_err(|error| format!("{}: {error}", shown::name(file)))?;
    check_length(file, challenge.opening())?;
    visit.change_settings(|settings| settings.add_challenge(name_of(file), challenge));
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
            ScriptCommand::Burst(Burst { count, .. }) => commands += f64::from(*count),
            ScriptCommand::Load(load) => {
                rate = load.map_or(0.0, |load| f64::from(load.rate.thousandths) / 1e3);
            }
            ScriptCommand::Sleep(duration) => {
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
