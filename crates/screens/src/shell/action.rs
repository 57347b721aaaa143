//! What a line asks for.

use crate::command::UiCommand;
use crate::ids::PaneId;
use crate::shell::exporting::Export;
use crate::shell::rates::RateChange;
use crate::shell::saving::Save;
use crate::shell::timeline_command::TimelineCommand;
use crate::theme::Theme;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::goal::Goal;
use epaxos_protocol::id::ReplicaId;

/// A command with its arguments. This enum is not exported, so it can grow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Execute a command on the displayed cluster.
    Script(ScriptCommand),
    /// Do what a key does.
    Key(UiCommand),
    /// Go to another step, or work with branches.
    Time(TimelineCommand),
    /// Send later proposals to this replica.
    Target(ReplicaId),
    /// Pause what is playing.
    Stop,
    Speed(RateChange),
    Until(Goal),
    /// Go this many steps back in the lesson, or else in the run.
    Back(u32),
    /// Show the instances as this replica sees them, or as all do.
    Observe(Option<ReplicaId>),
    Enlarge(PaneId),
    Filter(String),
    Theme(Theme),
    /// Explain a command, a topic or a term. Without a name, show the overview.
    Help(String),
    Glossary(String),
    /// Take the lesson or the challenge with this name. Without a name, list them.
    Learn(String),
    /// Go on in the lesson or after the challenge. Elsewhere, execute this command.
    NextOr(ScriptCommand),
    /// Start the lesson or the challenge again.
    Again,
    /// Take this way on, if the challenge offers it.
    Onward(Onward),
    /// Copy all wins as one text.
    HandIn,
    Save(Save),
    Export(Export),
    Demo,
    Reset,
}

/// A way on in a challenge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Onward {
    Hint,
    Solution,
    RealRule,
    NextChallenge,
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
