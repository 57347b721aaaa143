//! What the shared state reports: messages to the user, and requests to the screen.

use crate::context::answers::Answers;
use crate::context::requests::Consent;
use crate::effect::UiEffect;
use epaxos_core::explain::answer::ClauseLink;
use epaxos_core::observe::log::EntryId;
use epaxos_core::script::command::ScriptCommand;
use epaxos_protocol::id::MessageId;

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
    /// The results of the latest commands.
    pub(crate) answers: Answers,
    /// The script commands that the present event has caused.
    pub(crate) submitted: Vec<ScriptCommand>,
    pub(super) consent: Consent,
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
    /// Select a message in the list of held ones, and focus the list.
    Deliverable(MessageId),
    /// Go to the end of every list of events: the last step is there.
    LastStep,
    /// The user has acted on the cluster, or asked for the present, so all lists follow again.
    Continue,
    /// Show the lesson.
    Lesson,
    /// Forget everything about the previous cluster, and show the lesson.
    NewCluster,
}
