//! The state that all panes share: the displayed cluster, the selection and the settings. Panes read
//! it to draw themselves, and act through it: on the cluster, on the displayed time, and on the
//! screen.
//!
//! This module knows no pane, no key and no terminal. It returns all actions outside the screen as
//! [`UiEffect`]s, and requests to the screen as [`Navigation`].

pub mod checks;
pub mod comparing;
pub(crate) mod demo;
pub mod digests;
pub mod faults;
pub mod held;
pub mod jobs;
mod leaving;
pub mod neighbourhood;
mod outage;
pub mod playback;
pub mod preview;
pub mod questions;
pub mod requests;
pub mod run_until;
pub mod schedule_search;
pub mod selection;
pub mod timeline;
pub(crate) mod viewpoint;

mod branch_execution;
mod commands;
mod typed;

use std::collections::BTreeMap;
use std::time::Duration;

use ratatui::layout::Rect;
use serde::{Deserialize, Serialize};

use crate::command::UiCommand;
use crate::context::checks::Checks;
use crate::context::demo::Demo;
use crate::context::digests::StoreDigests;
use crate::context::held::HeldMessages;
use crate::context::jobs::Jobs;
use crate::context::neighbourhood::Neighbourhood;
use crate::context::playback::Playback;
use crate::context::questions::QuestionSelection;
use crate::context::requests::PendingCommands;
use crate::context::selection::Selection;
use crate::context::timeline::Timeline;
use crate::draw::text;
use crate::effect::UiEffect;
use crate::keys::{KeyBindings, KeyContext, KeyPress, Keyboard};
use crate::theme::Theme;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::explain::answer::ClauseLink;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::log::EntryId;
use epaxos_core::observe::view::View;
use epaxos_core::timeline::tree::RunTree;
use epaxos_protocol::id::ReplicaId;

/// The shared state.
pub struct Context {
    /// The displayed cluster: the live one, or a replay.
    pub view: View,
    /// The checks of the displayed run.
    pub checks: Checks,
    /// The run, its branches, and the displayed position.
    pub timeline: Timeline,
    /// The selection that several panes show.
    pub selection: Selection,
    /// The selected question about the selection.
    pub questions: QuestionSelection,
    /// The user's settings.
    pub settings: MonitorSettings,
    /// Messages to the user, and actions outside the panes.
    pub feedback: Feedback,
    /// The commands on their way to the live cluster.
    pub requests: PendingCommands,
    /// Background work on the run.
    pub jobs: Jobs,
    /// The automatic playback.
    pub playback: Playback,
    /// The digests of the stores.
    pub digests: StoreDigests,
    /// The number of held messages for each replica and link.
    pub held: HeldMessages,
    /// The instances around the selected one.
    pub neighbourhood: Neighbourhood,
    /// The area of the terminal.
    pub area: Rect,
    /// The time since the start, as of the present event. Without it, nothing moves.
    pub clock: Option<Duration>,
    /// The demo, while it runs.
    pub(crate) demo: Option<Demo>,
}

/// The settings of the monitor. They survive everything that the user does with the cluster.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub struct MonitorSettings {
    /// The colour theme.
    pub theme: Theme,
    /// The key bindings.
    pub keys: KeyBindings,
    /// The layout of the user's keyboard.
    pub keyboard: Keyboard,
    /// Whether to draw with ASCII characters only.
    pub ascii: bool,
    /// Whether the monitor receives mouse events.
    pub mouse: bool,
    /// Whether processes on other hosts may connect to the replicas without a certificate.
    pub insecure: bool,
    /// Whether the replicas of this process store their state in a data folder.
    pub has_data: bool,
    /// The cluster on the screen.
    pub cluster: ShownCluster,
    /// Whether the monitor is in presentation mode.
    pub presenting: bool,
    /// Whether the monitor teaches lessons.
    pub has_lessons: bool,
    /// The progress in each lesson, by its title.
    pub lessons: BTreeMap<String, LessonProgress>,
    /// Whether the monitor saves its run when it ends.
    pub saves_runs: bool,
    /// Whether a person types, so that the monitor must tell keys from text that was meant for the
    /// prompt. This needs the [`Context::clock`].
    pub guards_keys: bool,
}

/// How far the user has come in a lesson.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LessonProgress {
    /// The current step, from 0.
    pub page: usize,
    /// The chosen answer for each step with an answered question.
    pub answers: BTreeMap<usize, usize>,
    /// The texts of these answers, which identify them if the order of the choices changes.
    #[serde(default)]
    pub answer_texts: BTreeMap<usize, String>,
    /// The score when the user last completed the lesson.
    pub score: Option<usize>,
}

/// Where the replicas on the screen run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ShownCluster {
    /// In this process. They end with the monitor.
    #[default]
    Own,
    /// In other processes. They continue without the monitor.
    Attached,
    /// In other processes, and this monitor cannot change anything.
    ReadOnly,
}

impl MonitorSettings {
    /// Creates the settings with a theme and key bindings.
    pub fn new(theme: Theme, keys: KeyBindings) -> Self {
        Self {
            theme,
            keys,
            keyboard: Keyboard::default(),
            ascii: false,
            mouse: true,
            insecure: false,
            has_data: false,
            cluster: ShownCluster::default(),
            presenting: false,
            has_lessons: false,
            lessons: BTreeMap::new(),
            saves_runs: false,
            guards_keys: false,
        }
    }

    /// Returns the command of a key in the first of `contexts` that binds it. On a keyboard with
    /// another script, the position of the key counts, not the character.
    pub fn command(&self, key: KeyPress, contexts: &[KeyContext]) -> Option<UiCommand> {
        let english = || key.in_english(&self.keyboard);
        let bound = self.keys.command(key, contexts);
        bound.or_else(|| self.keys.command(english()?, contexts))
    }
}

/// The severity of a message, which determines its colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Information.
    Plain,
    /// A success.
    Good,
    /// An error.
    Bad,
}

/// What the shared state reports to the user and to the rest of the monitor.
#[derive(Debug, Default)]
pub struct Feedback {
    /// The message above the prompt.
    pub message: Option<(String, Severity)>,
    /// A message to show after all other messages of the same batch of reports.
    pub last: Option<String>,
    /// The title and the lines of a window to open.
    pub output: Option<(String, Vec<String>)>,
    /// The actions to perform outside the screen.
    pub effects: Vec<UiEffect>,
    /// The requests to the screen, in order.
    pub navigation: Vec<Navigation>,
    /// Whether the last command was to quit, and the monitor has asked whether to leave the cluster
    /// as it is.
    pub asked_to_leave: bool,
    /// A number that grows with every visible change, except changes of the view, which has its own
    /// version.
    pub revision: u64,
}

/// A request to the screen. The screen knows which pane shows what.
#[derive(Clone, Debug, PartialEq)]
pub enum Navigation {
    /// Show the details of the selected instance.
    InstanceDetails,
    /// Describe the selected event.
    EventDetails,
    /// Open the prompt with the start of a command. Without text, the prompt keeps its line.
    Prompt(Option<String>),
    /// Open a window with the answer to the selected question.
    Answer,
    /// Go to the evidence of an answer.
    Link(ClauseLink),
    /// Show the details of the selected instance on the main screen.
    Violation,
    /// Show the checks, with this number in the list of properties.
    Checks(epaxos_core::check::Property),
    /// Select an event in every list of events, until the cluster continues.
    Event(EntryId),
    /// Go to the end of every list of events: the last step is there.
    LastStep,
    /// The cluster continues, so lists follow again if only the program stopped them.
    Continue,
    /// Show the lesson.
    Lesson,
    /// Forget everything about the previous cluster, and show the lesson.
    NewCluster,
}

impl Context {
    /// Creates the state for a cluster without events.
    pub fn new(config: ClusterConfig, settings: MonitorSettings) -> Self {
        Self {
            checks: Checks::new(&config),
            timeline: Timeline::new(config.clone()),
            view: View::new(config),
            selection: Selection::default(),
            questions: QuestionSelection::default(),
            settings,
            feedback: Feedback::default(),
            requests: PendingCommands::default(),
            jobs: Jobs::default(),
            playback: Playback::default(),
            digests: StoreDigests::default(),
            held: HeldMessages::default(),
            neighbourhood: Neighbourhood::default(),
            area: Rect::ZERO,
            clock: None,
            demo: None,
        }
    }

    /// Replaces the displayed cluster by one without events and without a live run. Keeps the settings.
    pub fn open_cluster(&mut self, config: ClusterConfig) {
        // Without a running search, there is nothing to cancel.
        self.cancel().ok();
        let config = ClusterConfig { endpoints: Vec::new(), ..config };
        let mut fresh = Self::new(config.clone(), self.settings.clone());
        fresh.area = self.area;
        fresh.timeline.switches = self.timeline.switches + 1;
        fresh.feedback.effects = std::mem::take(&mut self.feedback.effects);
        fresh.feedback.revision = self.feedback.revision + 1;
        fresh.open_recording(RunTree::new(config));
        *self = fresh;
        self.navigate(Navigation::NewCluster);
    }

    /// Returns a number that changes with everything visible.
    pub fn version(&self) -> (u64, u64) {
        (self.feedback.revision, self.view.version)
    }

    /// Returns the colour theme.
    pub fn theme(&self) -> Theme {
        self.settings.theme
    }

    /// Returns the first key of a command in a context as text, or an empty string.
    pub fn key(&self, context: KeyContext, command: UiCommand) -> String {
        self.settings.keys.key(context, command)
    }

    /// Returns the number of replicas.
    pub fn replicas(&self) -> usize {
        self.view.config.replicas()
    }

    /// Whether the demo runs.
    pub fn is_in_demo(&self) -> bool {
        self.demo.is_some()
    }

    /// Whether the displayed cluster refuses all changes.
    pub(crate) fn is_read_only(&self) -> bool {
        self.settings.cluster == ShownCluster::ReadOnly && self.timeline.replay.is_none()
    }

    /// Whether the live cluster runs in other processes.
    pub(crate) fn is_elsewhere(&self) -> bool {
        self.settings.cluster != ShownCluster::Own || self.view.config.external
    }

    /// Whether messages wait for the user.
    pub(crate) fn is_holding(&self) -> bool {
        let flights = &self.view.in_flight;
        self.view.conditions.paused || flights.len() > flights.in_transit() + flights.delayed()
    }

    /// Returns the error for a replica that the cluster does not have.
    pub fn unknown_replica(&self, id: ReplicaId) -> String {
        let last = self.replicas().saturating_sub(1);
        format!("unknown replica {id}; the cluster has R0 to R{last}")
    }

    /// Shows a message above the prompt. It replaces the previous one.
    pub fn notify(&mut self, text: impl Into<String>, severity: Severity) {
        self.feedback.message = Some((text.into(), severity));
        self.feedback.revision += 1;
    }

    /// Explains once why a key has no effect, if the keyboard has letters of another script and its
    /// layout is unknown.
    pub fn explain_keyboard(&mut self, typed: char) {
        if typed <= LATIN_LAST || self.settings.keyboard.explained {
            return;
        }
        self.settings.keyboard.explained = true;
        let advice = "switch the keyboard to Latin letters to use the keys";
        self.notify(format!("'{typed}' is not a key of the monitor; {advice}"), Severity::Bad);
    }

    /// Shows an error, if there is one.
    pub fn notify_error(&mut self, result: Result<(), String>) {
        if let Err(sentence) = result {
            self.notify(sentence, Severity::Bad);
        }
    }

    /// Asks the screen to show something else.
    pub fn navigate(&mut self, to: Navigation) {
        self.feedback.navigation.push(to);
    }

    /// Shows the result of a command: one line above the prompt, several lines in a window.
    pub fn show_result(&mut self, title: String, output: ScriptResult) {
        match output {
            Err(sentence) => self.notify(sentence, Severity::Bad),
            Ok(lines) => match lines.as_slice() {
                [] => {}
                [line] if text::width(line) < ONE_LINE => {
                    self.notify(line.clone(), Severity::Plain);
                }
                _ => self.feedback.output = Some((title, lines)),
            },
        }
    }

    /// Updates what several panes derive from the view.
    pub fn sync(&mut self) {
        self.held.sync(&self.view);
        self.selection.sync(&self.view);
        self.neighbourhood.follow(&self.view, self.selection.instance, self.selection.observer);
    }

    /// Updates the digests of the stores. This takes as long as a frame, so only a visible pane asks for it.
    pub(crate) fn sync_digests(&mut self) {
        self.digests.sync(&self.view, self.timeline.switches);
    }

    /// Processes the time since the start. Returns what has changed.
    pub fn tick(&mut self, now: Duration) -> Ticked {
        let stores = self.digests.tick(&self.view, now);
        let checks = self.checks.tick(now);
        self.report_violation();
        self.playback.tick();
        if !self.view.conditions.paused {
            self.requests.preview.forget();
        }
        let busy = self.requests.tick();
        self.feedback.revision += u64::from(busy);
        self.check_until_idle();
        self.play_next_step(now);
        self.advance_demo(now);
        Ticked { now, stores, checks }
    }
}

/// What a tick has changed.
#[derive(Clone, Copy, Debug)]
pub struct Ticked {
    /// The time since the start.
    pub now: Duration,
    /// Whether the digest of a store has changed.
    pub stores: bool,
    /// Whether the expensive checks have run.
    pub checks: bool,
}

/// The last letter of the Latin scripts. Keyboards that type these also type the English letters.
const LATIN_LAST: char = '\u{24F}';

/// The longest line, in columns, to show above the prompt. Longer ones open in a window, because a
/// message covers what is there.
const ONE_LINE: usize = 200;
