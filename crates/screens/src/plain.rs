//! The monitor as lines of text, for screen readers and pipes. It performs each line as the prompt does,
//! and prints the notices and the steps.

mod course;
mod turn;
mod views;

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::ScreenAction;
use crate::command::exporting::Export;
use crate::command::front_end::FrontEnd;
use crate::command::line::Line;
use crate::model::context::RunKind;
use crate::model::context::{Context, LessonProgress, Severity};
use crate::model::derived::sync::sync_derived;
use crate::model::effect::UiEffect;
use crate::model::feedback::notice::AnswerNotice;
use crate::model::feedback::notice::Notice;
use crate::model::jobs::until::actions::check_until_idle;
use crate::model::jobs::until::actions::give_up_goal;
use crate::model::monitor::Monitor;
use crate::model::reports::live::on_reports;
use crate::model::timeline::clocks::extend_charts;
use crate::model::wins::Wins;
use crate::plain::course::{Told, steps};
use crate::plain::turn::{Turn, Wait, check_room, describe_open};
use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::control::free_run::FREE_RUN_MAX;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::abridge::abridged;
use epaxos_observe::view::View;

/// A monitor without a screen. Its front end passes lines and reports, and then takes the lines to print and
/// the requests to the cluster.
pub struct PlainMonitor {
    monitor: Monitor,
    /// What the user has been told about the course.
    course: Told,
    turn: Turn,
    /// How long the live cluster has run until its goal.
    waited_for_goal: Duration,
    /// The answers of the live cluster in this turn.
    answers: Vec<AnswerNotice>,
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
    /// Begins with the cluster, the lesson or the challenge of a monitor. A recording is told at once.
    ///
    /// For [`FrontEnd::Pipe`], each line waits for the result of the last one, and errors are
    /// [kept apart](Self::take_complaints).
    pub fn new(mut monitor: Monitor) -> Self {
        let cx = &mut monitor.context;
        cx.settings.keys.unbind_all();
        // A greeting names keys.
        cx.feedback.clear_message();
        let mut plain = Self {
            course: Told::default(),
            turn: Turn::default(),
            waited_for_goal: Duration::ZERO,
            answers: Vec::new(),
            stage: Stage::Reading,
            said: if cx.kind == RunKind::Recording { steps(cx.view(), 0) } else { Vec::new() },
            complaints: Vec::new(),
            errors: 0,
            line: 0,
            effects: Vec::new(),
            untouched_progress: Some(cx.settings.lessons.clone()),
            is_for_lesson: cx.lesson().is_some(),
            told_wins: monitor.wins().clone(),
            monitor,
        };
        plain.settle();
        plain.complaints.extend(plain.monitor.tips.drain(..).map(|tip| format!("Note: {tip}")));
        plain.said.extend(plain.course.news(&mut plain.monitor.context));
        plain
    }

    /// Executes a line of the user. `None` is the end of the input, after which a lesson is told to its end.
    pub fn enter(&mut self, text: Option<&str>) {
        let Some(text) = text else { return self.end_input() };
        self.line += 1;
        self.settle();
        let line = self.monitor.parse(text);
        let result = line.and_then(|line| line.map_or(Ok(()), |line| self.execute(line)));
        self.monitor.context.notify_error(result);
        self.settle();
        if self.stage == Stage::Reading {
            self.said.extend(self.course.news(&mut self.monitor.context));
        }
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
        self.monitor.runs_mut().for_each(|cx| extend_charts(cx, time));
        let cx = &mut self.monitor.context;
        check_until_idle(cx);
        // Nobody can cancel a run that will not reach its goal. It has as much time as in a branch.
        self.waited_for_goal =
            if cx.jobs.until().is_some() { self.waited_for_goal + time } else { Duration::ZERO };
        if self.waited_for_goal >= FREE_RUN_MAX {
            self.waited_for_goal = Duration::ZERO;
            give_up_goal(cx, FREE_RUN_MAX);
        }
        self.print_notices();
        if !self.is_busy()
            && self.turn.pass(time)
            && let Some(open) = self.open_proposals()
        {
            self.said.push(format!("Waiting for {open}."));
        }
        self.check_turn();
    }

    /// Whether the monitor needs calls of [`Self::continue_job`].
    pub fn has_job(&self) -> bool {
        self.monitor.context.has_job()
    }

    /// Does a slice of a search, or an export.
    pub fn continue_job(&mut self) {
        self.monitor.continue_job();
        self.finish_replays();
        self.print_notices();
        self.check_turn();
    }

    /// Tells the result of [`UiEffect::Write`].
    pub fn finish_export(&mut self, export: &Export, result: Result<String, String>) {
        if result.is_ok() {
            self.monitor.note_written(export);
        }
        self.tell(result);
    }

    /// Tells the result of another effect.
    pub fn tell(&mut self, result: Result<String, String>) {
        match result {
            Ok(sentence) => self.said.push(sentence),
            Err(error) => self.fail(&error),
        }
    }

    /// Returns the new effects: requests to the cluster, and work with files.
    pub fn take_effects(&mut self) -> Vec<UiEffect> {
        mem::take(&mut self.effects)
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
        let cx = &self.monitor.context;
        !cx.timeline.is_idle() || !cx.jobs.is_empty()
    }

    /// Whether the effects of the last line are told, as far as the next line or the end must wait for them.
    pub fn is_ready(&self) -> bool {
        !self.is_busy() && self.turn.is_over()
    }

    /// Whether the monitor takes no more lines.
    pub fn has_ended(&self) -> bool {
        let lesson = self.monitor.context.lesson();
        self.stage != Stage::Reading
            || self.is_for_lesson && lesson.is_some_and(|active| active.step().is_none())
    }

    /// Returns the model, and the number of errors.
    pub fn finish(self) -> (Monitor, usize) {
        (self.monitor, self.errors)
    }

    fn is_pipe(&self) -> bool {
        self.monitor.context.front_end() == FrontEnd::Pipe
    }

    fn fail(&mut self, error: &str) {
        self.errors += 1;
        self.complain("Error", error);
    }

    fn warn(&mut self, doubt: &str) {
        self.complain("Warning", doubt);
    }

    fn complain(&mut self, kind: &str, text: &str) {
        let text = abridged(text.to_owned());
        if !self.is_pipe() {
            self.said.push(format!("{kind}: {text}"));
        } else if self.stage == Stage::Reading && self.line > 0 {
            self.complaints.push(format!("{kind}: line {}: {text}", self.line));
        } else {
            self.complaints.push(format!("{kind}: {text}"));
        }
    }

    fn tell_report(&mut self, report: Report) {
        if self.monitor.context.kind.is_course() {
            return self.monitor.on_reports(vec![report]);
        }
        let cx = &mut self.monitor.context;
        let first = cx.view().log.len();
        let was_paused = cx.view().conditions.paused;
        if let Report::Event(event) = &report
            && cx.showing().is_live()
        {
            self.said.extend(describe(event, cx.view()));
        }
        on_reports(cx, vec![report]);
        self.said.extend(steps(cx.view(), first));
        if cx.view().conditions.paused != was_paused {
            self.said.push(if was_paused { "Running." } else { "Paused." }.to_owned());
        }
        self.print_notices();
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
        let home = self.monitor.home().unwrap_or(&self.monitor.context);
        self.turn.check(home.timeline.live_or_shown(), wait);
        if self.turn.is_over() {
            self.tell_answers();
            if let Stage::Ending(_) = self.stage {
                self.tell_end();
            }
        }
    }

    fn tell_answers(&mut self) {
        for answer in mem::take(&mut self.answers) {
            self.print_answer(answer);
        }
    }

    fn print_answer(&mut self, AnswerNotice { name, result, remark, .. }: AnswerNotice) {
        self.tell(result.map(|outcome| format!("{name} = {outcome}{remark}")));
    }

    /// Describes the proposals without an answer.
    fn open_proposals(&self) -> Option<String> {
        describe_open(self.monitor.home()?.timeline.live()?)
    }

    fn end_input(&mut self) {
        self.said.extend(self.course.rest_of_lesson(&mut self.monitor.context));
        // Printing a lesson must not replace the score of someone who has taken it.
        if let Some(active) = self.monitor.context.lesson()
            && let Some(before) = &mut self.untouched_progress
        {
            let title = active.lesson.title.clone();
            let lessons = &mut self.monitor.context.settings.lessons;
            lessons.remove(&title);
            lessons.extend(before.remove_entry(&title));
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
            if self.is_pipe() && !self.monitor.home().is_some_and(is_paused) {
                self.fail(&sentence);
            } else {
                self.warn(&sentence);
            }
        }
        if *self.monitor.wins() != self.told_wins {
            self.said.push("To hand in your wins, send this text to your teacher:".to_owned());
            self.said.push(self.monitor.wins().to_string());
        }
    }

    /// Like [`Monitor::hand_in`]. The output may go to the teacher, so all words for the student are kept apart.
    pub fn hand_in(
        &mut self,
        stored: Result<Wins, String>,
        write_file: impl FnOnce(&str) -> Result<String, String>,
    ) {
        match self.monitor.write_wins(stored, write_file) {
            Ok(remarks) => {
                self.told_wins = self.monitor.wins().clone();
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
        let cx = &self.monitor.context;
        if let Some(view) = views::as_text(&line.action, cx) {
            self.said.extend(view);
            return Ok(());
        }
        match &line.action {
            Action::Screen(ScreenAction::Filter(text)) => return self.set_filter(text),
            Action::Screen(ScreenAction::OpenFilter) => return self.set_filter(""),
            _ => {}
        }
        self.monitor.check_line(&line, cx.front_end().performs(&line.action))?;
        if line.action.script().is_some_and(ScriptCommand::proposes) {
            check_room(cx.timeline.shown())?;
        }
        let first = cx.view().log.len();
        let takes_steps = line.action.script().is_some()
            || line.action.changes_cluster()
            || matches!(line.action, Action::Course(CourseAction::NextOr(_)))
                && !cx.kind.is_course();
        let is_answer = matches!(line.action, Action::Course(CourseAction::Answer(_)));
        self.monitor.perform(line.action)?;
        self.finish_replays();
        let cx = &mut self.monitor.context;
        if is_answer {
            self.untouched_progress = None;
            // The lesson has the verdict.
            cx.feedback.clear_message();
        }
        if takes_steps && cx.view().log.len() > first {
            self.said.extend(steps(cx.view(), first));
            cx.feedback.unprinted.retain(|notice| !matches!(notice, Notice::Position(_)));
        }
        Ok(())
    }

    /// Sets the filter of the trace and of the clients. Without terms, removes it.
    fn set_filter(&mut self, text: &str) -> Result<(), String> {
        Query::advice(text).map_or(Ok(()), Err)?;
        let filter = Query::parse(text);
        let shown =
            if filter.is_empty() { "all".to_owned() } else { format!("what matches {filter}") };
        self.said.push(format!("trace and clients show {shown}"));
        self.monitor.context.trace_filter = filter;
        Ok(())
    }

    /// Completes the jobs whose steps belong to the present line.
    fn finish_replays(&mut self) {
        while self.monitor.context.is_replaying() {
            self.monitor.continue_job();
        }
    }

    /// Updates what the model derives from the last change, and prints what it has to tell.
    fn settle(&mut self) {
        sync_derived(&mut self.monitor.context);
        self.print_notices();
    }

    /// Prints the notices of the displayed run, and passes the effects on.
    fn print_notices(&mut self) {
        let feedback = &mut self.monitor.context.feedback;
        // These are for a screen.
        feedback.navigation.clear();
        feedback.submitted.clear();
        for notice in mem::take(&mut feedback.unprinted) {
            match notice {
                Notice::Failure(error) | Notice::Message(error, Severity::Bad) => self.fail(&error),
                Notice::Message(text, _) | Notice::Position(text) | Notice::Breakpoint(text) => {
                    self.said.push(text);
                }
                Notice::Output { lines, .. } | Notice::Window { lines, .. } => {
                    self.said.extend(lines);
                }
                Notice::Answer(answer) if answer.is_live() => self.answers.push(answer),
                Notice::Answer(answer) => self.print_answer(answer),
            }
        }
        for effect in self.monitor.take_effects() {
            match &effect {
                UiEffect::Request(request) => self.turn.begin(&request.order),
                UiEffect::Quit => self.quit(self.wait()),
                _ => {}
            }
            self.effects.push(effect);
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
