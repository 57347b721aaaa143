//! What the monitor tells the user. A screen shows a notice, and a front end without one prints it.

use epaxos_protocol::terms::command::Outcome;

/// Something to tell.
#[derive(Debug)]
pub(crate) enum Notice {
    /// A sentence that the next one may replace.
    Message(String, Severity),
    /// The last step before a position that the user has gone to.
    Position(String),
    /// The cluster has stopped as the user has asked. It stands out, but is no error.
    Breakpoint(String),
    /// A command has failed. On a screen, the error stays beside the other results of the same input.
    Failure(String),
    /// The result of a command.
    Output {
        title: String,
        lines: Vec<String>,
    },
    /// A text that needs a window, however short it is.
    Window {
        title: String,
        lines: Vec<String>,
    },
    Answer(AnswerNotice),
}

/// The answer to a proposal.
#[derive(Debug)]
pub(crate) struct AnswerNotice {
    /// The operation.
    pub name: String,
    /// The outcome, or a whole sentence about the failure.
    pub result: Result<Outcome, String>,
    /// Whether the simulator has answered, in the past or in a branch.
    pub is_simulated: bool,
    /// The words that mark an answer of the simulator, if the user could take it for another one.
    pub remark: &'static str,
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

impl Notice {
    /// Whether it loses its use with the next notice.
    pub(crate) fn is_remark(&self) -> bool {
        matches!(self, Self::Message(_, Severity::Plain | Severity::Good) | Self::Position(_))
    }
}

impl AnswerNotice {
    pub(crate) fn is_live(&self) -> bool {
        !self.is_simulated
    }
}
