//! Actions that the screen requests from its environment.

use crate::command::exporting::ExportedFile;
use crate::command::saving::Save;
use crate::model::wins::Wins;
use epaxos_core::script::service::ScriptRequest;

/// An action outside the screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UiEffect {
    /// Send a request to the cluster.
    Request(ScriptRequest),
    /// Turn the terminal's mouse events on or off.
    CaptureMouse(bool),
    /// Copy this text to the clipboard.
    Copy(String),
    /// Save a picture of the screen.
    Save(Save),
    /// Write an export or a saved run.
    Write(ExportedFile),
    /// Copy the address of the web page, followed by this text. Only a monitor in a browser requests it.
    CopyLink(String),
    /// End the live cluster, if there is one, start an empty one with the same options, and pass it to
    /// [`App::open_cluster`](crate::app::App::open_cluster).
    Reset,
    /// Start a further cluster, and pass it to [`Monitor::open_demo`](crate::model::monitor::Monitor::open_demo).
    Demo,
    /// Send a request to that cluster.
    DemoRequest(ScriptRequest),
    /// End that cluster.
    EndDemo,
    /// Store these new wins at once.
    StoreWins(Wins),
    /// Pass the stored wins and a way to write a file to
    /// [`Monitor::hand_in`](crate::model::monitor::Monitor::hand_in).
    HandIn,
    /// Redraw the whole screen.
    Redraw,
    /// Suspend the program and return to the shell.
    Suspend,
    /// Quit the program.
    Quit,
}
