//! Actions that the screen requests from its environment.
//!
//! A branch is a run that the user started from an earlier point of the original run, in a simulator.

use crate::shell::exporting::Export;
use crate::shell::saving::Save;
use crate::wins::Wins;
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
    /// Export the run or a branch to a file.
    Export(Export),
    /// Repeat the displayed branch on a new cluster with gRPC.
    RunLive,
    /// Copy the displayed branch as one line of text, from which another monitor can open it.
    CopyToken,
    /// Copy the address of the web page, followed by this text. Only a monitor in a browser requests it.
    CopyLink(String),
    /// Search for a schedule of messages that reaches a condition, with the search of
    /// [`Context::prepare_search`](crate::context::Context::prepare_search).
    Find,
    /// End the live cluster, if there is one, start an empty one with the same options, and pass it to
    /// [`App::open_cluster`](crate::app::App::open_cluster).
    Reset,
    /// Start a further cluster, and show [`App::demo_beside`](crate::app::App::demo_beside) on it until
    /// the next input.
    Demo,
    /// Store these new wins at once.
    StoreWins(Wins),
    /// Pass the stored wins and a way to write a file to [`App::hand_in`](crate::app::App::hand_in).
    HandIn,
    /// Redraw the whole screen.
    Redraw,
    /// Suspend the program and return to the shell.
    Suspend,
    /// Quit the program.
    Quit,
}
