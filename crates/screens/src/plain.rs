//! The monitor as lines of text, for screen readers. It executes each line as the prompt does, and tells
//! what has changed.

mod course;

use std::mem;

use crate::app::App;
use crate::command::UiCommand;
use crate::context::Severity;
use crate::effect::UiEffect;
use crate::front_end::FrontEnd;
use crate::overlay::Overlay;
use crate::plain::course::{Course, steps};
use crate::prompt_command;
use crate::shell::help;
use crate::shell::line::Line;
use crate::shell::table::Action;
use crate::wins::Wins;
use epaxos_core::control::request::Report;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::view::View;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::session::ScriptRequest;
use epaxos_core::timeline::branch_format::token;

/// A monitor without a screen. Its front end passes lines and reports, and then takes the lines to print and
/// the requests to the cluster.
pub struct PlainMonitor {
    app: App,
    course: Course,
    said: Vec<String>,
    requests: Vec<ScriptRequest>,
    has_quit: bool,
    /// Whether the monitor has opened with a lesson, and ends with its score.
    is_for_lesson: bool,
    /// The wins at the start, or when they were last printed.
    told_wins: Wins,
}

impl PlainMonitor {
    /// Begins with the cluster, the lesson or the challenge of an app. A recording is told at once, and ends.
    pub fn new(mut app: App) -> Self {
        app.announce(FrontEnd::Plain);
        let cx = &mut app.context;
        cx.settings.reduces_motion = true;
        cx.settings.keys.unbind_all();
        cx.feedback.message = None;
        let is_recording = !cx.timeline.is_live() && !cx.settings.has_lessons;
        let mut monitor = Self {
            course: Course::default(),
            said: if is_recording { steps(&cx.view, 0) } else { Vec::new() },
            requests: Vec::new(),
            has_quit: is_recording,
            is_for_lesson: app.screens.lesson().is_some(),
            told_wins: app.wins().clone(),
            app,
        };
        monitor.said.extend(monitor.course.news(&mut monitor.app));
        monitor
    }

    /// Executes a line of the user. `None` is the end of the input, after which a lesson is told to its end.
    pub fn enter(&mut self, text: Option<&str>) {
        let Some(text) = text else {
            self.said.extend(self.course.rest_of_lesson(&mut self.app));
            return self.quit();
        };
        self.app.settle();
        let result = self.app.parse(text).and_then(|line| {
            self.said
                .extend(prompt_command::warning(text).map(|doubt| format!("Warning: {doubt}")));
            line.map_or(Ok(()), |line| self.execute(line))
        });
        self.app.context.notify_error(result);
        self.app.settle();
        self.tell_feedback();
        self.said.extend(self.course.news(&mut self.app));
    }

    /// Processes a report of the live cluster.
    pub fn report(&mut self, report: Report) {
        // The sentence of a step names a successful answer, and `settle` repeats it.
        if matches!(&report, Report::Answer(answer) if answer.result.is_ok()) {
            return;
        }
        if let Some(cluster) = self.app.hidden.as_mut().filter(|side| side.is_home()) {
            return cluster.on_reports(vec![report]);
        }
        let cx = &mut self.app.context;
        let first = cx.view.log.len();
        let was_paused = cx.view.conditions.paused;
        if let (Report::Event(event), None) = (&report, &cx.timeline.replay) {
            self.said.extend(describe(event, &cx.view));
        }
        cx.on_reports(vec![report]);
        self.said.extend(steps(&cx.view, first));
        if cx.view.conditions.paused != was_paused {
            self.said.push(if was_paused { "Running." } else { "Paused." }.to_owned());
        }
        self.tell_feedback();
    }

    /// Returns the new lines to print, and the new requests to the cluster.
    pub fn take(&mut self) -> (Vec<String>, Vec<ScriptRequest>) {
        (mem::take(&mut self.said), mem::take(&mut self.requests))
    }

    /// Like [`App::take_new_wins`].
    pub fn take_new_wins(&mut self) -> Option<Wins> {
        self.app.take_new_wins()
    }

    /// Whether the next line must wait for the result of the last one.
    pub fn is_busy(&self) -> bool {
        !self.app.context.requests.is_idle()
    }

    /// Whether the monitor takes no more lines.
    pub fn has_ended(&self) -> bool {
        let lesson = self.app.screens.panes.lesson.shown_lesson();
        self.has_quit || self.is_for_lesson && lesson.is_some_and(|active| active.step().is_none())
    }

    fn quit(&mut self) {
        self.has_quit = true;
        if *self.app.wins() != self.told_wins {
            self.said.push("To hand in your wins, send this text to your teacher:".to_owned());
            self.said.push(self.app.wins().to_string());
        }
    }

    fn execute(&mut self, line: Line) -> Result<(), String> {
        if matches!(line.action, Action::HandIn) {
            self.told_wins = self.app.wins().clone();
        }
        let cx = &mut self.app.context;
        if !FrontEnd::Plain.offers(line.row) {
            return Err("this command needs the screen; start the program without --plain".into());
        }
        let first = cx.view.log.len();
        let takes_steps = line.script().is_some()
            || line.key().is_some_and(UiCommand::changes_cluster)
            || matches!(line.action, Action::NextOr(_)) && !cx.settings.has_lessons;
        match (line.script().cloned(), line.key(), &line.action) {
            // A screen has a window for the answer, and a row for the changes. The cluster prints both.
            (Some(watch @ ScriptCommand::Watch { .. }), ..) if cx.timeline.replay.is_none() => {
                cx.request(watch);
            }
            (Some(command), ..) => cx.submit(command),
            (_, Some(UiCommand::Quit), _) => self.quit(),
            // Without arguments, these act on the selection of a screen.
            (_, Some(command), _) if line.row.is_script() || command == UiCommand::WhatIf => {
                return Err(format!("usage: {}", help::of_row(line.row, &cx.settings.keys)[0]));
            }
            (_, Some(UiCommand::Answer(_)), _) => {
                self.app.execute_line(line)?;
                // The lesson has the verdict.
                self.app.context.feedback.message = None;
            }
            _ => self.app.execute_line(line)?,
        }
        while self.app.context.has_job() {
            self.app.context.continue_job();
        }
        if takes_steps {
            self.said.extend(steps(&self.app.context.view, first));
        }
        Ok(())
    }

    /// Tells the message and the window of the app, and performs its effects.
    fn tell_feedback(&mut self) {
        let cx = &mut self.app.context;
        cx.answers.begin();
        match cx.feedback.message.take() {
            Some((error, Severity::Bad)) => self.said.push(format!("Error: {error}")),
            Some((message, _)) if self.said.last().is_none_or(|step| !step.ends_with(&message)) => {
                self.said.push(message);
            }
            _ => {}
        }
        if let Some(Overlay::Output(output)) = self.app.overlay.take() {
            self.said.extend(output.lines);
        }
        self.said.extend(cx.feedback.output.take().into_iter().flat_map(|(_, lines)| lines));
        for effect in mem::take(&mut cx.feedback.effects) {
            match effect {
                UiEffect::Request(request) => self.requests.push(request),
                UiEffect::CopyToken => {
                    let token = token(&cx.timeline.run_tree, cx.timeline.position().0);
                    self.said.push(token.unwrap_or_else(|error| format!("Error: {error}")));
                }
                // The commands for all others need the screen.
                _ => {}
            }
        }
    }
}

/// Describes an event that is no step.
fn describe(event: &ClusterEvent, view: &View) -> Option<String> {
    match event {
        ClusterEvent::Held(held, _)
            if view.conditions.paused || !view.conditions.holds.is_empty() =>
        {
            Some(format!("Held: {}, {} to {}.", held.id, held.message.kind(), held.to))
        }
        ClusterEvent::Reachability { replica, failure: Some(why) } => {
            Some(format!("{replica} is unreachable: {why}"))
        }
        _ => None,
    }
}
