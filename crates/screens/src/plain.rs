//! The monitor as lines of text, for screen readers and pipes. It executes each line as the prompt does,
//! and tells what has changed.

mod course;
mod turn;
mod views;
mod work;

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use crate::app::App;
use crate::command::UiCommand;
use crate::context::observed::Origin;
use crate::context::{Context, LessonProgress, Severity};
use crate::effect::UiEffect;
use crate::overlay::Overlay;
use crate::plain::course::{Course, steps};
use crate::plain::turn::{Turn, Wait, describe_open};
use crate::plain::work::Work;
use crate::shell::action::Action;
use crate::shell::front_end::FrontEnd;
use crate::shell::line::Line;
use crate::wins::Wins;
use epaxos_core::control::request::Report;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::view::View;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::branch_format::token;

/// A monitor without a screen. Its front end passes lines and reports, and then takes the lines to print and
/// the requests to the cluster.
pub struct PlainMonitor {
    app: App,
    course: Course,
    turn: Turn,
    work: Work,
    stage: Stage,
    said: Vec<String>,
    /// The errors and warnings of a pipe, the tips, and the remarks of `hand in`.
    complaints: Vec<String>,
    errors: usize,
    /// The number of lines so far.
    line: usize,
    effects: Vec<UiEffect>,
    /// Whether the monitor has opened with a lesson, and ends with its score.
    is_for_lesson: bool,
    /// The wins at the start, or when they were last printed.
    told_wins: Wins,
    /// The progress at the start, until the user answers a question.
    untouched_progress: Option<BTreeMap<String, LessonProgress>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Reading,
    /// The input has ended, and answers may still come.
    Ending(Wait),
    Ended,
}

impl PlainMonitor {
    /// Begins with the cluster, the lesson or the challenge of an app. A recording is told at once.
    pub fn new(app: App) -> Self {
        Self::of(app, FrontEnd::Plain)
    }

    /// Like [`Self::new`], for lines that were written in advance. Each waits for the result of the last one,
    /// and errors are [kept apart](Self::take_complaints).
    pub fn for_pipe(app: App) -> Self {
        Self::of(app, FrontEnd::Pipe)
    }

    fn of(mut app: App, front_end: FrontEnd) -> Self {
        if let Some(side) = &mut app.hidden {
            side.context.settings.front_end = front_end;
        }
        app.context.settings.front_end = front_end;
        let cx = &mut app.context;
        cx.settings.reduces_motion = true;
        cx.settings.keys.unbind_all();
        // The others name keys.
        cx.feedback.message.take_if(|(_, severity)| *severity != Severity::Bad);
        let is_recording = !cx.timeline.is_live() && !cx.settings.has_lessons;
        let mut monitor = Self {
            course: Course::default(),
            turn: Turn::default(),
            work: Work::default(),
            stage: Stage::Reading,
            said: if is_recording { steps(cx.view(), 0) } else { Vec::new() },
            complaints: Vec::new(),
            errors: 0,
            line: 0,
            effects: Vec::new(),
            untouched_progress: Some(cx.settings.lessons.clone()),
            is_for_lesson: app.screens.lesson().is_some(),
            told_wins: app.wins().clone(),
            app,
        };
        monitor.tell_feedback();
        monitor.complaints.extend(monitor.app.tips.drain(..).map(|tip| format!("Note: {tip}")));
        monitor.said.extend(monitor.course.news(&mut monitor.app));
        monitor
    }

    /// Executes a line of the user. `None` is the end of the input, after which a lesson is told to its end.
    pub fn enter(&mut self, text: Option<&str>) {
        let Some(text) = text else { return self.end_input() };
        self.line += 1;
        self.app.settle();
        self.tell_feedback();
        if !self.is_pipe() {
            self.app.prompt.remember(text);
        }
        let line = self.app.parse(text);
        let result = line.and_then(|line| line.map_or(Ok(()), |line| self.execute(line)));
        self.app.context.notify_error(result);
        self.app.settle();
        self.tell_feedback();
        self.said.extend(self.course.news(&mut self.app));
    }

    /// Counts a line that the front end cannot read, and reports the reason.
    pub fn refuse(&mut self, reason: &str) {
        self.line += 1;
        self.fail(reason);
    }

    /// Processes a report of the live cluster.
    pub fn report(&mut self, report: Report) {
        match &report {
            Report::Answer(_) if !self.turn.is_over() => self.turn.restart(),
            Report::CommandOutput { result: Ok(lines), .. } if !lines.is_empty() => {
                self.tell_answers();
            }
            _ => {}
        }
        self.tell_report(report);
        self.check_turn();
    }

    /// Lets time pass, so that no line waits for ever, and the metrics count idle time too.
    pub fn pass_time(&mut self, time: Duration) {
        let hidden = self.app.hidden.iter_mut().map(|side| &mut side.context);
        hidden.chain([&mut self.app.context]).for_each(|cx| cx.extend_charts(time));
        self.work.pass_time(&mut self.app, time);
        self.tell_feedback();
        if !self.is_busy()
            && self.turn.pass(time)
            && let Some(open) = self.open_proposals()
        {
            self.said.push(format!("Waiting for {open}."));
        }
        self.check_turn();
    }

    /// Whether the monitor needs calls of [`Self::continue_search`].
    pub fn is_searching(&self) -> bool {
        self.work.is_searching()
    }

    /// Does a slice of the search of `find`.
    pub fn continue_search(&mut self) {
        self.work.continue_search(&mut self.app);
        self.finish_jobs();
        self.tell_feedback();
        self.check_turn();
    }

    /// Returns the app, from which the front end takes what an effect needs.
    pub fn app(&self) -> &App {
        &self.app
    }

    /// Tells the result of an effect, such as an export.
    pub fn tell(&mut self, result: Result<String, String>) {
        match result {
            Ok(sentence) => self.said.push(sentence),
            Err(error) => self.fail(&error),
        }
    }

    /// Returns the new effects: requests to the cluster, and work with files or on another cluster.
    pub fn take_effects(&mut self) -> Vec<UiEffect> {
        let wins = self.app.store_new_wins();
        wins.into_iter().chain(mem::take(&mut self.effects)).collect()
    }

    /// Returns the new lines to print.
    pub fn take_lines(&mut self) -> Vec<String> {
        mem::take(&mut self.said)
    }

    /// Returns the new errors and warnings of a pipe, the tips, and the remarks of `hand in`.
    pub fn take_complaints(&mut self) -> Vec<String> {
        mem::take(&mut self.complaints)
    }

    /// Whether the last line is still being executed.
    fn is_busy(&self) -> bool {
        let cx = &self.app.context;
        !cx.timeline.is_idle() || cx.awaits_goal() || self.is_searching()
    }

    /// Whether the effects of the last line are told, as far as the next line or the end must wait for them.
    pub fn is_ready(&self) -> bool {
        !self.is_busy() && self.turn.is_over()
    }

    /// Whether the monitor takes no more lines.
    pub fn has_ended(&self) -> bool {
        let lesson = self.app.screens.panes.lesson.shown_lesson();
        self.stage != Stage::Reading
            || self.is_for_lesson && lesson.is_some_and(|active| active.step().is_none())
    }

    /// Returns the app, and the number of errors.
    pub fn finish(self) -> (App, usize) {
        (self.app, self.errors)
    }

    fn is_pipe(&self) -> bool {
        self.app.context.front_end() == FrontEnd::Pipe
    }

    fn fail(&mut self, error: &str) {
        self.errors += 1;
        self.complain("Error", error);
    }

    fn warn(&mut self, doubt: &str) {
        self.complain("Warning", doubt);
    }

    fn complain(&mut self, kind: &str, text: &str) {
        if !self.is_pipe() {
            self.said.push(format!("{kind}: {text}"));
        } else if self.stage == Stage::Reading && self.line > 0 {
            self.complaints.push(format!("{kind}: line {}: {text}", self.line));
        } else {
            self.complaints.push(format!("{kind}: {text}"));
        }
    }

    fn tell_report(&mut self, report: Report) {
        if let Some(cluster) = self.app.hidden.as_mut().filter(|side| side.is_home()) {
            return cluster.on_reports(vec![report]);
        }
        let cx = &mut self.app.context;
        let first = cx.view().log.len();
        let was_paused = cx.view().conditions.paused;
        if let Report::Event(event) = &report
            && cx.showing().is_live()
        {
            self.said.extend(describe(event, cx.view()));
        }
        cx.on_reports(vec![report]);
        self.said.extend(steps(cx.view(), first));
        if cx.view().conditions.paused != was_paused {
            self.said.push(if was_paused { "Running." } else { "Paused." }.to_owned());
        }
        self.tell_feedback();
    }

    fn wait(&self) -> Wait {
        match self.stage {
            Stage::Ending(wait) => wait,
            _ if self.is_pipe() => Wait::Result,
            _ => Wait::Moment,
        }
    }

    /// Ends the turn if it is over. Its answers come last, where a reader finds them.
    fn check_turn(&mut self) {
        if self.is_busy() {
            return;
        }
        let wait = self.wait();
        self.turn.check(self.app.home_mut().timeline.live_or_shown(), wait);
        if self.turn.is_over() {
            self.tell_answers();
            if let Stage::Ending(_) = self.stage {
                self.tell_end();
            }
        }
    }

    fn tell_answers(&mut self) {
        for answer in mem::take(&mut self.app.home_mut().feedback.answers.untold) {
            if let Ok(outcome) = &answer.result {
                self.said.push(format!("{} = {outcome}", answer.proposal.operation));
            } else {
                self.app.home_mut().show_answer(&answer, Origin::Live);
                self.tell_feedback();
            }
        }
    }

    /// Describes the proposals without an answer.
    fn open_proposals(&self) -> Option<String> {
        describe_open(self.app.home()?.timeline.live.as_ref()?)
    }

    fn end_input(&mut self) {
        self.said.extend(self.course.rest_of_lesson(&mut self.app));
        // Printing a lesson must not replace the score of someone who has taken it.
        if let Some(active) = self.app.screens.panes.lesson.shown_lesson()
            && let Some(before) = &mut self.untouched_progress
        {
            let lessons = &mut self.app.context.settings.lessons;
            lessons.remove(&active.lesson.title);
            lessons.extend(before.remove_entry(&active.lesson.title));
        }
        self.quit(Wait::Result);
    }

    fn quit(&mut self, wait: Wait) {
        self.stage = Stage::Ending(wait);
        // In a pipe, the last line has waited already.
        if !self.is_pipe() && self.open_proposals().is_some() {
            self.turn.restart();
        }
        self.check_turn();
    }

    /// Says what the monitor leaves behind.
    fn tell_end(&mut self) {
        self.stage = Stage::Ended;
        if let Some(open) = self.open_proposals() {
            let sentence = format!("no answer to {open}");
            let is_paused = |cx: &Context| cx.timeline.live_or_shown().view.conditions.paused;
            if self.is_pipe() && !self.app.home().is_some_and(is_paused) {
                self.fail(&sentence);
            } else {
                self.warn(&sentence);
            }
        }
        if *self.app.wins() != self.told_wins {
            self.said.push("To hand in your wins, send this text to your teacher:".to_owned());
            self.said.push(self.app.wins().to_string());
        }
    }

    fn needs_screen(&self) -> String {
        let place = if self.is_pipe() { "in a terminal" } else { "without --plain" };
        format!("this command needs the screen; start the program {place}")
    }

    /// Like [`App::hand_in`]. The output may go to the teacher, so all words for the student are kept apart.
    pub fn hand_in(
        &mut self,
        stored: Result<Wins, String>,
        write_file: impl FnOnce(&str) -> Result<String, String>,
    ) {
        match self.app.write_wins(stored, write_file) {
            Ok(remarks) => {
                self.told_wins = self.app.wins().clone();
                self.said.extend(self.told_wins.to_string().lines().map(str::to_owned));
                self.complaints.extend(remarks);
            }
            Err(error) => {
                self.errors += 1;
                self.complaints.push(format!("Error: {error}"));
            }
        }
    }

    fn execute(&mut self, line: Line) -> Result<(), String> {
        if let Action::Key(UiCommand::Show(_)) | Action::Enlarge(_) = line.action {
            let refusal =
                || format!("{}, or use logs, graph, trace or metrics", self.needs_screen());
            let lines = views::as_text(&line.action, &self.app.context).ok_or_else(refusal)?;
            self.said.extend(lines);
            return Ok(());
        }
        let cx = &mut self.app.context;
        if !cx.front_end().offers(line.row) {
            return Err(self.needs_screen());
        }
        let first = cx.view().log.len();
        let takes_steps = line.script().is_some()
            || matches!(line.action, Action::Until(_))
            || line.key().is_some_and(UiCommand::changes_cluster)
            || matches!(line.action, Action::NextOr(_)) && !cx.settings.has_lessons;
        match (line.script().cloned(), line.key(), &line.action) {
            // A screen has a window for the answer, and a row for the changes. The cluster prints both.
            (Some(watch @ ScriptCommand::Watch(_)), ..) if cx.showing().is_live() => {
                cx.request_live(watch);
            }
            (Some(command), ..) => cx.submit(command),
            (_, Some(UiCommand::Quit), _) => self.quit(self.wait()),
            (.., Action::HandIn) => self.effects.push(UiEffect::HandIn),
            // Without arguments, these act on the selection of a screen, or begin a line at its prompt.
            (_, Some(command), _)
                if line.row.is_script()
                    || matches!(command, UiCommand::WhatIf | UiCommand::Export) =>
            {
                return Line::read(line.row, "").map(drop);
            }
            (_, Some(UiCommand::Answer(_)), _) => {
                self.app.execute_line(line)?;
                self.untouched_progress = None;
                // The lesson has the verdict.
                self.app.context.feedback.message = None;
            }
            _ => self.app.execute_line(line)?,
        }
        self.finish_jobs();
        if takes_steps {
            self.said.extend(steps(self.app.context.view(), first));
        }
        Ok(())
    }

    fn finish_jobs(&mut self) {
        while self.app.context.has_job() {
            self.app.context.continue_job();
        }
    }

    /// Tells the message and the window of the app, and performs its effects.
    fn tell_feedback(&mut self) {
        let cx = &mut self.app.context;
        cx.feedback.answers.begin();
        let is_breakpoint =
            |text: &str| cx.timeline.stopped.as_ref().is_some_and(|hit| hit.to_string() == text);
        match cx.feedback.message.take() {
            Some((error, Severity::Bad)) if !is_breakpoint(&error) => self.fail(&error),
            Some((message, _)) if self.said.last().is_none_or(|step| !step.ends_with(&message)) => {
                self.said.push(message);
            }
            _ => {}
        }
        if let Some(Overlay::Output(output)) = self.app.overlay.take() {
            self.said.extend(output.lines);
        }
        let cx = &mut self.app.context;
        self.said.extend(cx.feedback.output.take().into_iter().flat_map(|(_, lines)| lines));
        for effect in mem::take(&mut cx.feedback.effects) {
            match effect {
                UiEffect::Request(request) => {
                    self.turn.begin(&request.order);
                    self.effects.push(UiEffect::Request(request));
                }
                UiEffect::CopyToken => {
                    let timeline = &self.app.context.timeline;
                    match token(&timeline.run_tree, timeline.position().0) {
                        Ok(token) => self.said.push(token),
                        Err(error) => self.fail(&error),
                    }
                }
                UiEffect::Find => {
                    if let Err(error) = self.work.begin_search(&mut self.app) {
                        self.fail(&error);
                    }
                }
                UiEffect::Export(_) | UiEffect::RunLive => self.effects.push(effect),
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
