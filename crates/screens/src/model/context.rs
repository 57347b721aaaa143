//! The state of one run, which all panes read: the displayed cluster, the selection and the settings.
//!
//! It returns all actions outside the screen as [`UiEffect`](crate::model::effect::UiEffect)s, and requests to the
//! screen as `Navigation`.

use std::time::Duration;

use crate::cells::theme::Theme;
use crate::command::front_end::FrontEnd;
use crate::model::checks::Checks;
use crate::model::confirmation::Confirmation;
use crate::model::course::Course;
use crate::model::course::lesson::ActiveLesson;
use crate::model::demo::Demo;
use crate::model::derived::Derived;
use crate::model::failed_test::FailedTest;
use crate::model::feedback::notice::Notice;
use crate::model::jobs::Jobs;
use crate::model::player::Ahead;
use crate::model::player::playback::Playback;
use crate::model::player::waits::Waits;
use crate::model::questions::QuestionSelection;
use crate::model::requests::PendingCommands;
use crate::model::selection::Selection;
use crate::model::showing::Showing;
use crate::model::timeline::Timeline;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

pub use crate::model::feedback::Feedback;
pub(crate) use crate::model::feedback::Navigation;
pub use crate::model::feedback::notice::Severity;
pub use crate::model::run_kind::{Hosting, RunKind};
pub use crate::model::settings::{LessonProgress, MonitorSettings};

/// The shared state.
pub struct Context {
    /// What the run is.
    pub kind: RunKind,
    /// The run, its branches, and the displayed position.
    pub timeline: Timeline,
    /// The selection that several panes show.
    pub selection: Selection,
    /// The selected question about the selection.
    pub questions: QuestionSelection,
    /// The filter of the trace. Without a screen, it is that of all lists.
    pub(crate) trace_filter: Query,
    /// The user's settings.
    pub settings: MonitorSettings,
    /// Messages to the user, and actions outside the panes.
    pub feedback: Feedback,
    /// The open question.
    pub(in crate::model) confirmation: Confirmation,
    /// Background work on the run.
    pub(crate) jobs: Jobs,
    /// The automatic playback.
    pub playback: Playback,
    /// What several panes derive from the displayed cluster.
    pub derived: Derived,
    /// The columns that a window has for its text. 0 without a screen.
    pub(crate) window_columns: usize,
    /// Whether the user types, or reads a window, so that another branch must not take the screen.
    pub(crate) is_user_busy: bool,
    /// The time since the start, as of the present event. Without it, nothing moves.
    pub clock: Option<Duration>,
    /// The demo, while it runs.
    pub(crate) demo: Option<Demo>,
    pub(crate) course: Course,
    /// The test that the displayed run has failed.
    pub(crate) failed_test: Option<FailedTest>,
    /// Where the user returns to from a lesson, or from a demo on a cluster of its own.
    pub(crate) way_back: Option<RunKind>,
}

impl Context {
    /// Creates the state for a cluster without events.
    pub(crate) fn new(kind: RunKind, config: ClusterConfig, settings: MonitorSettings) -> Self {
        Self {
            kind,
            timeline: Timeline::new(config),
            selection: Selection::default(),
            questions: QuestionSelection::default(),
            trace_filter: Query::default(),
            settings,
            feedback: Feedback::default(),
            confirmation: Confirmation::default(),
            jobs: Jobs::default(),
            playback: Playback::default(),
            derived: Derived::default(),
            window_columns: 0,
            is_user_busy: false,
            clock: None,
            demo: None,
            course: Course::default(),
            failed_test: None,
            way_back: None,
        }
    }

    /// Returns the displayed cluster: the live one, or a replay.
    pub fn view(&self) -> &View {
        self.timeline.view()
    }

    /// Returns the checks of the displayed cluster.
    pub fn checks(&self) -> &Checks {
        &self.timeline.shown().checks
    }

    /// Returns the commands on their way to the displayed cluster.
    pub fn requests(&self) -> &PendingCommands {
        &self.timeline.shown().requests
    }

    pub(crate) fn front_end(&self) -> FrontEnd {
        self.settings.front_end
    }

    /// Returns what the screen shows. All that differs between the present, the past, branches, lessons and
    /// challenges follows from this one value.
    pub(crate) fn showing(&self) -> Showing {
        let Some(replay) = self.timeline.replay() else {
            return if self.demo.is_some() { Showing::Demo } else { Showing::Live };
        };
        match self.course.challenge() {
            Some(active) if active.shows_own_moves() => Showing::Challenge,
            Some(_) => Showing::Solution,
            None if self.is_in_lesson() => Showing::Lesson(self.course.quiz()),
            None if replay.branch != BranchId::MAIN => Showing::Branch,
            None if self.timeline.is_live() => Showing::Past,
            None if self.kind.is_course() && self.timeline.branch().is_empty() => Showing::Lessons,
            None => Showing::Recording,
        }
    }

    /// Whether the displayed position belongs to the present step of the lesson.
    pub fn is_in_lesson(&self) -> bool {
        self.course.step().is_some_and(|step| step.contains(self.timeline.position()))
    }

    /// Whether the displayed position is the result of that step.
    pub(crate) fn is_after_lesson_step(&self) -> bool {
        self.course.step().is_some_and(|step| step.end() == self.timeline.position())
    }

    /// Whether a branch is read-only: the run itself, that of the lesson, and a solution.
    pub(crate) fn is_protected(&self, branch: BranchId) -> bool {
        branch == BranchId::MAIN || self.course.is_authored(branch)
    }

    /// Whether a command for the cluster would start a branch here.
    pub(crate) fn change_starts_branch(&self) -> bool {
        let replay = self.timeline.replay();
        replay.is_some_and(|replay| self.is_protected(replay.branch) || !self.timeline.is_at_end())
    }

    /// Returns what the displayed cluster waits for.
    pub(crate) fn waits(&self) -> Waits<'_> {
        Waits {
            view: self.view(),
            timers: &self.derived.timers,
            is_own: !self.showing().is_live() || !self.is_elsewhere(),
            // In a lesson or a challenge, a countdown would give the answer away.
            is_shown: self.has_real_time() && self.ahead() == Ahead::Time,
            is_running: !self.stands_still(),
        }
    }

    /// Returns a number that changes with everything visible.
    pub fn version(&self) -> (u64, u64) {
        (self.feedback.revision, self.view().version)
    }

    /// Returns the colour theme.
    pub fn theme(&self) -> Theme {
        self.settings.theme
    }

    /// Returns the number of replicas, with joining and removed ones.
    pub(crate) fn replicas(&self) -> usize {
        self.view().replicas.len()
    }

    /// Returns the replica with the highest ID. Another position of the run may have fewer replicas.
    pub(crate) fn last_replica(&self) -> ReplicaId {
        ReplicaId::from_index(self.replicas() - 1)
    }

    /// Whether the demo runs.
    pub fn is_in_demo(&self) -> bool {
        self.demo.is_some()
    }

    /// Whether the displayed cluster refuses all changes.
    pub(crate) fn is_read_only(&self) -> bool {
        self.kind == RunKind::ReadOnly && self.showing().is_live()
    }

    /// Whether the live cluster runs in other processes.
    pub(crate) fn is_elsewhere(&self) -> bool {
        self.kind.is_attached() || self.view().config.external
    }

    /// Whether the screen lists the messages that wait for the user. The list would replace a paused story.
    pub(crate) fn is_holding(&self) -> bool {
        let flights = &self.view().in_flight;
        if self.is_frozen() && self.running_story().is_some() {
            return flights.held().any(|flight| flight.held == Some(HeldBy::Rule));
        }
        let has_timer =
            self.view().replicas.iter().any(|replica| replica.up && replica.timer.is_some());
        // An empty list would displace the explanation of the instance that has just ended.
        let has_input = has_timer || !flights.is_empty();
        self.view().conditions.paused && has_input
            || flights.len() > flights.in_transit() + flights.delayed()
    }

    /// Gives a notice to the user: on the screen, or to the printer of a front end without one.
    pub(crate) fn tell(&mut self, notice: Notice) {
        if self.front_end().has_screen() {
            self.feedback.show(notice);
        } else {
            self.feedback.keep_for_printer(notice);
        }
    }

    /// Shows a message above the prompt. It replaces the previous one.
    pub fn notify(&mut self, text: impl Into<String>, severity: Severity) {
        self.tell(Notice::Message(text.into(), severity));
    }

    /// Shows an error, if there is one.
    pub(crate) fn notify_error(&mut self, result: Result<(), String>) {
        if let Err(sentence) = result {
            self.notify(sentence, Severity::Bad);
        }
    }

    /// Asks the screen to show something else.
    pub(crate) fn navigate(&mut self, to: Navigation) {
        self.feedback.navigation.push(to);
    }

    /// Shows the result of a command: one line above the prompt, several lines in a window.
    pub fn show_result(&mut self, title: String, output: ScriptResult) {
        self.tell(match output {
            Ok(lines) => Notice::Output { title, lines },
            Err(sentence) => Notice::Failure(sentence),
        });
    }

    /// Returns the lesson that the user takes. None while the list is open.
    pub fn lesson(&self) -> Option<&ActiveLesson> {
        self.course.lessons()?.shown()
    }
}

/// What a tick has changed.
#[derive(Clone, Copy, Debug)]
pub struct Ticked {
    /// The time since the start, without that in which a pause has frozen the picture.
    pub now: Duration,
    /// Whether the digest of a store has changed.
    pub stores: bool,
    /// Whether the expensive checks have run.
    pub checks: bool,
}
