//! The model of the monitor: its runs, and the actions on them. It knows no pane and no key. An
//! [`App`](crate::app::App) adds a screen to it, and a [`PlainMonitor`](crate::plain::PlainMonitor) a printer.

mod course;
mod links;
mod performing;
mod runs;
mod wins;

use crate::command::exporting::{Export, ExportFormat};
use crate::command::ids::Screen;
use crate::model::context::Context;
use crate::model::context::MonitorSettings;
use crate::model::context::Navigation;
use crate::model::context::RunKind;
use crate::model::context::Severity;
use crate::model::context::Ticked;
use crate::model::derived::sync::sync_derived;
use crate::model::derived::sync::tick_run;
use crate::model::effect::UiEffect;
use crate::model::failed_test::FailedTest;
use crate::model::feedback::notice::Notice;
use crate::model::jobs::task::Task;
use crate::model::jobs::task::TaskResult;
use crate::model::jobs::task::Ticket;
use crate::model::jobs::task::actions::finish_task;
use crate::model::reports::live::on_reports;
use crate::model::run_kind::Role;
use crate::model::timeline::travel::go_to_and_report;
use crate::model::timeline::travel::open_recording;
use crate::model::wins::Wins;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::tree::RunTree;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterConfig;
use std::collections::BTreeMap;
use std::time::Duration;

/// All runs of a monitor.
pub struct Monitor {
    /// The displayed run.
    pub(crate) context: Context,
    /// The runs that wait behind it. A live cluster goes on there.
    behind: Vec<Context>,
    /// The advice that follows the last message.
    pub(crate) tips: Vec<&'static str>,
    /// Why files of the run have ended early.
    pub(crate) write_errors: Vec<String>,
    wins: Wins,
    /// The wins since the last [`UiEffect::StoreWins`].
    new_wins: Wins,
}

impl Monitor {
    /// Creates the monitor of a cluster without events.
    pub fn new(kind: RunKind, config: ClusterConfig, settings: MonitorSettings) -> Self {
        Self {
            context: Context::new(kind, config, settings),
            behind: Vec::new(),
            tips: Vec::new(),
            write_errors: Vec::new(),
            wins: Wins::default(),
            new_wins: Wins::default(),
        }
    }

    /// Replaces the live cluster by a recorded run, and shows its end.
    #[must_use]
    pub fn with_recording(mut self, run_tree: RunTree) -> Self {
        open_recording(&mut self.context, run_tree);
        if !self.context.timeline.is_live() {
            self.context.kind = RunKind::Recording;
        }
        self
    }

    /// Adds bookmarks to the run.
    #[must_use]
    pub fn with_bookmarks(mut self, bookmarks: BTreeMap<String, (BranchId, u64)>) -> Self {
        self.context.timeline.set_bookmarks(bookmarks);
        self
    }

    /// Notes where the run was saved, if `save` could write there.
    #[must_use]
    pub fn with_place(mut self, place: Option<&str>) -> Self {
        let saved = place.and_then(|place| Export::of_run(place.to_owned(), false).ok());
        self.context.timeline.set_place(saved.and_then(|export| export.file));
        self
    }

    /// Notes that the front end has written an export. A saved run is in that place from now on.
    pub fn note_written(&mut self, export: &Export) {
        if export.format == ExportFormat::Run {
            self.context.timeline.set_place(export.file.clone());
            self.context.settings.kept_runs.extend(export.run_name().map(str::to_owned));
        }
    }

    /// Like [`Self::with_recording`], and says what the user has opened under this name.
    #[must_use]
    pub fn with_opened_run(self, name: &str, run: OpenedRun) -> Self {
        let OpenedRun { recorded, problems, at, bookmarks, .. } = run;
        let steps = recorded.run_tree.main().len();
        let summary = SavedRun::summary(&recorded.run_tree, &bookmarks);
        let first = bookmarks.values().min().copied();
        let keys = match first {
            Some(_) => "Space plays a chapter, ( and ) go between them",
            None => "p and n step back and forth",
        };
        let mut said = vec![format!("{name}: {summary}; {keys}")];
        let severity = if problems.is_empty() { Severity::Plain } else { Severity::Bad };
        said.extend(problems.into_iter().chain(recorded.why));
        said.extend((!recorded.has_comparable_digests).then(|| OpenedRun::NOT_COMPARED.to_owned()));
        let mut monitor = self.with_recording(recorded.run_tree).with_bookmarks(bookmarks);
        if let Some((branch, at)) = first.or((at < steps).then_some((BranchId::MAIN, at))) {
            go_to_and_report(&mut monitor.context, branch, at);
        }
        monitor.notify(said.join("; "), severity);
        monitor
    }

    /// Announces that the live cluster will report a run which has failed a test.
    #[must_use]
    pub fn with_failed_test(mut self, test: FailedTest) -> Self {
        self.context.failed_test = Some(test);
        self
    }

    /// Returns the displayed run.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// Returns the user's settings for changes.
    pub fn settings_mut(&mut self) -> &mut MonitorSettings {
        self.context.feedback.revision += 1;
        &mut self.context.settings
    }

    /// Shows a message above the prompt.
    pub fn notify(&mut self, text: impl Into<String>, severity: Severity) {
        self.context.notify(text, severity);
    }

    /// Removes that message.
    pub fn clear_message(&mut self) {
        self.context.feedback.clear_message();
    }

    /// Shows above all later messages why a file of the run has ended. The error comes unasked, so keys on their
    /// way would close a window, and their answer would replace a message.
    pub fn show_write_error(&mut self, sentence: String) {
        self.write_errors.push(sentence);
        self.context.feedback.revision += 1;
    }

    /// Shows lines in a window.
    pub fn show_window(&mut self, title: String, lines: Vec<String>) {
        self.context.tell(Notice::Window { title, lines });
    }

    /// Shows all panes of a screen.
    pub fn show_screen(&mut self, screen: Screen) {
        self.context.navigate(Navigation::Screen(screen));
    }

    /// Shows a tip until the next command or click. A monitor without a screen prints it at its start.
    pub fn add_tip(&mut self, tip: &'static str) {
        self.tips.push(tip);
        self.context.feedback.revision += 1;
    }

    /// Removes a tip that has proved unnecessary.
    pub fn remove_tip(&mut self, tip: &str) {
        self.tips.retain(|own| *own != tip);
        self.context.feedback.revision += 1;
    }

    /// Sets the time since the start.
    pub fn set_clock(&mut self, now: Duration) {
        for cx in self.runs_mut() {
            cx.clock = Some(now);
        }
    }

    /// Processes reports of the user's cluster, displayed or not.
    pub(crate) fn on_reports(&mut self, reports: Vec<Report>) {
        if let Some(hidden) = self.behind.iter_mut().find(|cx| cx.kind.role() == Role::Home) {
            on_reports(hidden, reports);
            sync_derived(hidden);
        } else if self.context.kind.role() == Role::Home {
            on_reports(&mut self.context, reports);
            self.context.feedback.revision += 1;
        }
    }

    /// Processes the time in the user's cluster, if another run covers it.
    pub(crate) fn tick_behind(&mut self, now: Duration) -> Option<(Ticked, &Context)> {
        let hidden = self.behind.iter_mut().find(|cx| cx.kind.role() == Role::Home)?;
        Some((tick_run(hidden, now), hidden))
    }

    /// Takes a task that the front end will [run](Task::run) on a thread. All others advance with the jobs.
    pub fn take_task(&mut self) -> Option<Task> {
        self.runs_mut().find_map(|cx| cx.jobs.take_task())
    }

    /// Tells the result of such a task.
    pub fn finish_task(&mut self, ticket: &Ticket, result: TaskResult) {
        let has_job = |cx: &&mut Context| cx.jobs.has_ticket(ticket);
        match (self.behind.iter_mut().find(has_job), result) {
            // The branch belongs to the run of the search. The user must hear of a file at once.
            (Some(hidden), found @ TaskResult::Found(_)) => {
                hidden.is_user_busy = true;
                finish_task(hidden, ticket, found);
            }
            (hidden, result) => {
                if let Some(hidden) = hidden {
                    hidden.jobs.take(|job| job.has_ticket(ticket));
                }
                finish_task(&mut self.context, ticket, result);
            }
        }
    }

    /// Returns what the front end must do.
    pub(crate) fn take_effects(&mut self) -> Vec<UiEffect> {
        self.keep_win();
        // A later effect may end the program, or read the stored wins.
        let mut effects = Vec::from_iter(self.store_new_wins());
        for cx in self.runs_mut() {
            let is_demo = cx.kind == RunKind::Demo;
            effects.extend(cx.feedback.effects.drain(..).map(|effect| match effect {
                UiEffect::Request(request) if is_demo => UiEffect::DemoRequest(request),
                other => other,
            }));
        }
        effects
    }

    /// Returns all runs, the displayed one last.
    pub(crate) fn runs_mut(&mut self) -> impl Iterator<Item = &mut Context> {
        self.behind.iter_mut().chain([&mut self.context])
    }
}
