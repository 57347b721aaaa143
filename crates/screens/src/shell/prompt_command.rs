//! The released form of a parsed line. The monitor reads lines with the table in `shell`.

use crate::command::UiCommand;
use crate::shell::exporting::Export;
use crate::shell::saving::Save;
use crate::shell::timeline_command::TimelineCommand;
use crate::theme::Theme;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_protocol::id::ReplicaId;

pub use crate::retired::parsers::{explain, help, names, parse, usages};
pub use crate::shell::usage::CommandUsage;

/// A parsed line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PromptLine {
    /// A command for the cluster.
    Cluster(ScriptCommand),
    /// A command for the screen.
    Screen(ScreenCommand),
}

/// A command for the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScreenCommand {
    /// A command that a key can execute too.
    Ui(UiCommand),
    /// Show the instances as this replica sees them, or as all replicas together do.
    Observe(Option<ReplicaId>),
    /// Use this colour theme.
    Theme(Theme),
    /// Filter the list that has the focus.
    Filter(String),
    /// Play this number of steps per second, or `faster` or `slower` than so far.
    Speed(String),
    /// Save a picture of the screen.
    Save(Save),
    /// Go to another step, or work with branches.
    Time(TimelineCommand),
    /// Export the run.
    Export(Export),
    /// Explain this word.
    Glossary(String),
    /// Play the demo.
    Demo,
    /// Take the built-in lesson with this index, or list the lessons.
    Learn(Option<usize>),
    /// Replace the live cluster by an empty one.
    Reset,
}
