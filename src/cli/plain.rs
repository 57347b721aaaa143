//! `--plain`: the monitor as lines of text, for screen readers. It moves no cursor, and uses no
//! colour and no diagram.

use std::io::{self, Write};

use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use crate::cli::challenges::rule_off;
use crate::cli::output::print;
use crate::tui::MonitorOptions;
use epaxos_core::control::backlog::Backlog;
use epaxos_core::control::request::Report;
use epaxos_core::explain::sentence;
use epaxos_core::lesson::{Lesson, LessonQuestion};
use epaxos_core::observe::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_core::observe::view::View;
use epaxos_core::script::session::ScriptRequest;
use epaxos_core::script::typed::TypedLine;
use epaxos_protocol::id::ReplicaId;
use epaxos_screens::app::App;
use epaxos_screens::context::checks::Checks;

/// Executes the lines of standard input on a live cluster, and prints each step, until `quit` or the
/// end of the input. Returns the final view.
pub(super) async fn monitor(
    options: &MonitorOptions,
    config: ClusterConfig,
    requests: UnboundedSender<ScriptRequest>,
    mut reports: UnboundedReceiver<Report>,
    backlog: &Backlog,
) -> io::Result<View> {
    let say = |line: &str| writeln!(io::stdout(), "{}", spoken(line));
    let (sender, mut lines) = mpsc::channel(1);
    let read = move || io::stdin().lines().try_for_each(|line| sender.blocking_send(line));
    std::thread::Builder::new().spawn(read)?;
    backlog.set_limit(BACKLOG_MAX);
    say(&format!("{} replicas. Type a command such as put x 1, help or quit.", config.replicas()))?;
    options.window.iter().flat_map(|(_, lines)| lines).try_for_each(|line| say(line))?;
    let (mut checks, mut view, mut is_busy) = (Checks::new(&config), View::new(config), false);
    loop {
        tokio::select! {
            () = options.ended.cancelled() => break,
            line = lines.recv(), if !is_busy => {
                let line = line.transpose()?.filter(|line| !is_quit(line));
                if let Some(advice) = line.as_deref().and_then(without_screen) {
                    say(&format!("Error: this command needs the screen; {advice}"))?;
                    continue;
                }
                match line.map(|line| TypedLine::parse(&line)) {
                    None => break,
                    Some(Ok(None)) => {}
                    Some(Ok(Some(TypedLine { command, warning }))) => {
                        warning.iter().try_for_each(|text| say(&format!("Warning: {text}")))?;
                        let request = ScriptRequest { id: 0, default_replica: ReplicaId(0), command };
                        is_busy = requests.send(request).is_ok();
                    }
                    Some(Err(error)) => say(&format!("Error: {error}"))?,
                }
            }
            report = reports.recv() => match report {
                None => break,
                Some(Report::Event(event)) => {
                    backlog.acknowledge(event.weight());
                    describe(event, &mut view, &mut checks).iter().try_for_each(|line| say(line))?;
                }
                Some(Report::CommandOutput { result, .. }) => {
                    is_busy = false;
                    let output = result.unwrap_or_else(|error| vec![format!("Error: {error}")]);
                    output.iter().try_for_each(|line| say(line))?;
                }
                // The sentence of a step names a successful answer.
                Some(Report::Answer(answer)) => if let Err(error) = answer.result {
                    say(&format!("Request {} has an unknown outcome: {error}", answer.request))?;
                },
            },
        }
    }
    Ok(view)
}

pub(super) fn is_quit(line: &str) -> bool {
    ["quit", "q", "exit"].iter().any(|word| line.trim().eq_ignore_ascii_case(word))
}

/// Returns what replaces a command that changes to another cluster.
fn without_screen(line: &str) -> Option<&'static str> {
    match line.split_whitespace().next()?.to_ascii_lowercase().as_str() {
        "learn" => Some("quit, and run epaxos-tui learn 1 --plain"),
        "demo" => Some("quit, and run epaxos-tui --demo"),
        "reset" => Some("quit, and start the program again"),
        _ => None,
    }
}

/// Applies an event, and returns its description.
fn describe(event: ClusterEvent, view: &mut View, checks: &mut Checks) -> Vec<String> {
    let mut lines = Vec::from_iter(match &event {
        ClusterEvent::Held(held, _)
            if view.conditions.paused || !view.conditions.holds.is_empty() =>
        {
            Some(format!("Held: {}, {} to {}.", held.id, held.message.kind(), held.to))
        }
        ClusterEvent::Reachability { replica, failure: Some(why) } => {
            Some(format!("{replica} is unreachable: {why}"))
        }
        _ => None,
    });
    let (first, was_paused) = (view.log.len(), view.conditions.paused);
    checks.event(&event);
    view.apply(event);
    lines.extend(steps(view, first));
    if view.conditions.paused != was_paused {
        lines.push(if was_paused { "Running." } else { "Paused." }.to_owned());
    }
    lines
        .extend(checks.next_unreported().map(|(_, violation)| format!("Violation of {violation}")));
    lines
}

pub(super) fn steps(view: &View, first: u64) -> impl Iterator<Item = String> {
    let entries = (first..view.log.len()).filter_map(|id| view.log.get(id));
    entries.map(|entry| format!("Step {}: {}", entry.id, sentence(view, entry)))
}

/// Replaces the signs that a screen reader would name or skip.
fn spoken(line: &str) -> String {
    line.replace(" → ", " to ").replace('→', " to ").replace('←', "from").replace('…', "...")
}

/// Prints the recording that a monitor has opened, or teaches its lesson.
pub(super) fn finished_run(app: &App) -> anyhow::Result<()> {
    if let Some(lesson) = app.screens.lesson() {
        return teach(lesson);
    }
    anyhow::ensure!(!app.context.settings.has_lessons, "name a lesson; learn --list lists them");
    let view = &app.context.view;
    print_lines(rule_off(&view.config).into_iter().chain(steps(view, 0)))
}

pub(super) fn print_lines(lines: impl IntoIterator<Item = String>) -> anyhow::Result<()> {
    Ok(lines.into_iter().try_for_each(|line| print(&(spoken(&line) + "\n")))?)
}

fn teach(lesson: &Lesson) -> anyhow::Result<()> {
    print_lines([lesson.title.clone(), lesson.about.clone()])?;
    let mut score = 0;
    for (step, scene) in lesson.steps.iter().zip(lesson.play()?) {
        print_lines([String::new(), step.heading.clone()])?;
        print_lines([scene.transcript(), step.narration.clone()].concat())?;
        if let Some(question) = &step.question {
            score += usize::from(ask(question)?);
        }
    }
    print_lines([format!("Score: {score} of {}.", lesson.questions())])
}

/// Asks until the user answers or the input ends. Returns whether the answer is right.
fn ask(question: &LessonQuestion) -> anyhow::Result<bool> {
    let choices = || ('a'..).zip(&question.choices);
    print_lines([question.text.clone()])?;
    print_lines(choices().map(|(letter, choice)| format!("{letter}: {}", choice.text)))?;
    loop {
        print("Type the letter of your answer.\n")?;
        let Some(line) = io::stdin().lines().next().transpose()? else { return Ok(false) };
        if let Some((_, choice)) =
            choices().find(|(letter, _)| line.trim().to_lowercase() == letter.to_string())
        {
            let verdict = if choice.right { "Right." } else { "Wrong." };
            print_lines([format!("{verdict} {}", question.explanation)])?;
            return Ok(choice.right);
        }
    }
}

/// The weight of the events that may wait for a slow reader.
const BACKLOG_MAX: u64 = 100_000;
