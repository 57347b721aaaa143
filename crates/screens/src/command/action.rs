//! What the user asks for, with a line, a key or a click.

#![expect(missing_docs, reason = "the tables of commands and keys describe each action")]

use crate::cells::theme::Theme;
use crate::command::exporting::Export;
use crate::command::ids::PaneId;
use crate::command::ids::Screen;
use crate::command::pane_key::{EditKey, Movement, PaneKey};
use crate::command::rates::RateChange;
use crate::command::saving::Save;
use epaxos_analysis::explain::question::Question;
use epaxos_core::script::command::Inspection;
use epaxos_core::script::command::MessageSelector;
use epaxos_core::script::command::NetworkChange;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::command::StepCount;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::run_change::RunChange;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// A command with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Execute a script command on the displayed cluster.
    Cluster(ScriptCommand),
    Player(PlayerAction),
    Past(PastAction),
    Course(CourseAction),
    Screen(ScreenAction),
    Pane(PaneKey),
    Edit(EditKey),
    /// Send later proposals to this replica.
    Target(ReplicaId),
    Until(Goal),
    Find(Goal),
    Cancel,
    /// Explain a command, a topic or a term. Without a name, show the overview.
    Help(String),
    Glossary(String),
    Export(Export, Option<ExportedSteps>),
    Token,
    Share,
    RunLive,
    Demo,
    Reset,
    Quit,
}

/// A control of the player. None of them starts a branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlayerAction {
    PauseOrRun,
    /// Show the next step. Unlike the script command, it never leaves the recorded steps or a lesson.
    Step,
    PlayOrStop,
    Play,
    Stop,
    Faster,
    Slower,
    /// Set the rate of recorded steps.
    Speed(RateChange),
}

/// A way to another step, or work with branches. A missing name means the present branch, or a default name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PastAction {
    /// Go back by one step, or by one move of a challenge.
    StepBack,
    /// The same several times. In a lesson, go back by pages.
    Back(u32),
    GoTo(Destination),
    /// Go to the start of the run. In a challenge, take back all moves.
    Start,
    PreviousAction,
    NextAction,
    PreviousFork,
    NextFork,
    Bookmark(Option<String>),
    Bookmarks,
    DeleteBookmark(String),
    PreviousBookmark,
    NextBookmark,
    Branch(Option<String>),
    Branches,
    Switch(String),
    Delete(String),
    Rename(Option<String>, String),
    /// Change a step in a new branch with a name. Without a number, this is the selected step.
    WhatIf(Option<u64>, StepChange, Option<String>),
    /// Repeat the run in a new branch with a name, and change a condition from this step on.
    Experiment(u64, RunChange, Option<String>),
    /// The default of the first is the parent of the present branch.
    Compare(Option<String>, Option<String>),
}

/// A destination of `goto` in the present branch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Destination {
    /// Before the first step.
    Start,
    /// After the last step.
    End,
    /// The present state of the live cluster.
    Now,
    /// After the step with this number.
    Step(u64),
    Bookmark(String),
}

/// The part of a run that an export is asked to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExportedSteps {
    Range(StepRange),
    /// The chapter that begins at the bookmark with this name.
    Chapter(String),
}

/// The steps between two positions. A step that is an end belongs to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepRange {
    pub from: Destination,
    pub to: Destination,
}

/// A step through the lessons and the challenges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CourseAction {
    /// Take the lesson or the challenge with this name. Without a name, list them.
    Learn(String),
    /// Return to the lesson as the user has left it.
    Return,
    List,
    /// Turn the page, open the selected lesson, or take the way on that the challenge offers.
    Next,
    Previous,
    /// The same as `Next`. Outside of the course, and before the end of a challenge, execute this command.
    NextOr(ScriptCommand),
    Answer(u8),
    Again,
    Undo,
    /// Take this way on, if the challenge offers it.
    Onward(Onward),
    HandIn,
}

/// A way on in a challenge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Onward {
    Hint,
    Solution,
    RealRule,
    NextChallenge,
}

/// A change of what the screen shows, or a command about its selection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScreenAction {
    Show(Screen),
    Enlarge(PaneId),
    Stage,
    ToggleStage,
    FocusNext,
    FocusBack,
    Zoom,
    Filter(String),
    OpenFilter,
    OpenPrompt,
    /// Open the prompt for commands to this replica.
    OpenPromptAt(ReplicaId),
    OpenPalette,
    /// Begin the line `export` at the prompt.
    DraftExport,
    /// Begin the line `what-if` for the selected step.
    DraftWhatIf,
    /// Show the instances as this replica sees them, or as all do.
    Observe(Option<ReplicaId>),
    NextObserver,
    Theme(Theme),
    NextTheme,
    /// Select a message in the list of held ones. Pause the cluster if the message would move on.
    PickMessage(MessageId),
    Why,
    /// Go to another clause of the answer, or to another question.
    MoveInAnswer(Movement),
    FollowLink,
    Legend,
    Wake,
    CrashOrRestart,
    Copy,
    Save(Save),
    Mouse,
    Redraw,
    Suspend,
}

/// What an action needs from the front end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    Nothing,
    /// A terminal or a web page.
    Screen,
    /// A terminal or the plain monitor.
    Process,
    Terminal,
    Page,
}

impl Action {
    pub const NOW: Self = Self::Past(PastAction::GoTo(Destination::Now));
    pub const STEP_ALL: Self = Self::Cluster(ScriptCommand::Step(StepCount::All));
    pub const HEAL_ALL: Self = Self::Cluster(ScriptCommand::Network(NetworkChange::Heal(None)));

    pub(crate) fn needs(&self) -> Needs {
        use ScreenAction::{Enlarge, Redraw, Show, Suspend};
        match self {
            // These views have a form without pictures.
            Self::Screen(
                Show(Screen::Overview | Screen::Graph | Screen::Metrics)
                | Enlarge(
                    PaneId::Logs
                    | PaneId::Graph
                    | PaneId::Trace
                    | PaneId::Counters
                    | PaneId::Clients,
                )
                | ScreenAction::Filter(_)
                | ScreenAction::OpenFilter,
            )
            | Self::Player(PlayerAction::PauseOrRun | PlayerAction::Play | PlayerAction::Step) => {
                Needs::Nothing
            }
            Self::Screen(
                Show(Screen::Debug)
                | Enlarge(PaneId::Debug)
                | Redraw
                | Suspend
                | ScreenAction::Save(Save { replace: true, .. }),
            )
            | Self::Pane(PaneKey::LogWidget(_)) => Needs::Terminal,
            Self::Screen(_)
            | Self::Pane(_)
            | Self::Edit(_)
            | Self::Player(_)
            | Self::Demo
            | Self::Reset => Needs::Screen,
            Self::Export(Export { replace: true, .. }, _) | Self::RunLive | Self::Quit => {
                Needs::Process
            }
            Self::Share => Needs::Page,
            _ => Needs::Nothing,
        }
    }

    /// Returns the script command, if it is one.
    pub(crate) fn script(&self) -> Option<&ScriptCommand> {
        if let Self::Cluster(command) = self { Some(command) } else { None }
    }

    /// Whether it shows a screen or a pane.
    pub(crate) fn is_view(&self) -> bool {
        matches!(self, Self::Screen(ScreenAction::Show(_) | ScreenAction::Enlarge(_)))
    }

    /// Whether the user may press its key on the way to a command at the prompt or in the palette.
    pub(crate) fn leads_to_a_line(&self) -> bool {
        matches!(
            self,
            Self::Screen(ScreenAction::OpenPrompt | ScreenAction::OpenPalette)
                | Self::Pane(PaneKey::Go(_))
                | Self::Edit(_)
        )
    }

    /// Whether it acts on the open window. Any other action closes that.
    pub(crate) fn acts_on_window(&self) -> bool {
        use ScreenAction::{Copy, FollowLink, Mouse};
        matches!(
            self,
            Self::Pane(PaneKey::Go(_))
                | Self::Edit(EditKey::Back)
                | Self::Screen(Copy | FollowLink | Mouse | ScreenAction::Save(_))
        )
    }

    /// Whether it is a control of the player.
    pub(crate) fn is_of_player(&self) -> bool {
        matches!(self, Self::Player(_) | Self::Past(PastAction::StepBack) | &Self::NOW)
    }

    /// Whether it acts on the displayed cluster.
    pub(crate) fn changes_cluster(&self) -> bool {
        match self {
            Self::Cluster(command) => !command.is_read_only(),
            Self::Player(control) => !matches!(
                control,
                PlayerAction::Faster | PlayerAction::Slower | PlayerAction::Speed(_)
            ),
            Self::Pane(key) => key.changes_cluster(),
            Self::Screen(ScreenAction::Wake | ScreenAction::CrashOrRestart) | Self::Until(_) => {
                true
            }
            _ => false,
        }
    }
}

impl Onward {
    /// Returns the name of its command.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Self::Hint => "hint",
            Self::Solution => "solution",
            Self::RealRule => "real rule",
            Self::NextChallenge => "next challenge",
        }
    }
}

impl From<ScriptCommand> for Action {
    fn from(command: ScriptCommand) -> Self {
        Self::Cluster(command)
    }
}

/// Delivers the message, or fires the timer.
impl From<PendingInput> for Action {
    fn from(input: PendingInput) -> Self {
        Self::Cluster(match input {
            PendingInput::Deliver(id) => ScriptCommand::Deliver(MessageSelector::Id(id)),
            PendingInput::Wake(replica) => ScriptCommand::Wake { replica },
        })
    }
}

impl From<Question> for Action {
    fn from(question: Question) -> Self {
        Self::Cluster(ScriptCommand::Inspect(Inspection::Why(question)))
    }
}

impl From<PlayerAction> for Action {
    fn from(action: PlayerAction) -> Self {
        Self::Player(action)
    }
}

impl From<PastAction> for Action {
    fn from(action: PastAction) -> Self {
        Self::Past(action)
    }
}

impl From<CourseAction> for Action {
    fn from(action: CourseAction) -> Self {
        Self::Course(action)
    }
}

impl From<ScreenAction> for Action {
    fn from(action: ScreenAction) -> Self {
        Self::Screen(action)
    }
}

impl From<PaneKey> for Action {
    fn from(action: PaneKey) -> Self {
        Self::Pane(action)
    }
}

impl From<EditKey> for Action {
    fn from(action: EditKey) -> Self {
        Self::Edit(action)
    }
}
