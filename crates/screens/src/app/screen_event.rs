//! The events that the monitor processes: user input, reports of the cluster, and the time.

use std::time::Duration;

use crate::command::action::Action;
use crate::input::{KeyEvent, KeyEventKind, MouseEvent, MouseEventKind};
use epaxos_observe::control::request::Report;

/// An event for the screen.
#[derive(Clone, Debug)]
pub enum ScreenEvent {
    /// A key press.
    Key(KeyEvent),
    /// A mouse event.
    Mouse(MouseEvent),
    /// Pasted text.
    Paste(String),
    /// The new size of the terminal, in columns and rows.
    Resize(u16, u16),
    /// New reports from the cluster.
    Reports(Vec<Report>),
    /// New reports from the cluster of the demo.
    DemoReports(Vec<Report>),
    /// The time since the start.
    Tick(Duration),
    /// An action, as if its key was pressed.
    Execute(Action),
    /// Time for the next slice of the background job.
    ContinueJob,
    /// Time for the next picture of a movement.
    Frame,
}

impl ScreenEvent {
    /// Whether the user has pressed a key or a button, or has pasted text.
    pub fn is_input(&self) -> bool {
        match self {
            Self::Key(key) => key.kind != KeyEventKind::Release,
            Self::Mouse(mouse) => matches!(mouse.kind, MouseEventKind::Down(_)),
            other => matches!(other, Self::Paste(_)),
        }
    }
}
