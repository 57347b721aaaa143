//! The options with which the command line starts the monitor.

use tokio_util::sync::CancellationToken;

use crate::tui::state_folder::StateFolder;
use epaxos_core::timeline::tree::RunTree;
use epaxos_files::output::OutputStream;
use epaxos_files::write_alarm::Alarm;
use epaxos_screens::FailedTest;
use epaxos_screens::RunKind;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::keys::KeyBindings;
use epaxos_screens::panes::debug_log::LogPane;
use epaxos_screens::screens;

/// The options of the monitor.
pub struct MonitorOptions {
    /// Whether to draw with ASCII only.
    pub ascii: bool,
    /// The colour theme. With `None`, the monitor chooses one for the terminal's background.
    pub theme: Option<Theme>,
    /// Whether the monitor receives mouse events from the start.
    pub mouse: bool,
    /// The test that the cluster has failed, if any.
    pub failed_test: Option<FailedTest>,
    /// What the first run is.
    pub kind: RunKind,
    /// What the monitor does first.
    pub opening: Opening,
    /// The title and the lines of a window that is open at the start.
    pub window: Option<(String, Vec<String>)>,
    /// The folder in which the monitor remembers the user's place, if any.
    pub state: Option<StateFolder>,
    /// The file that receives the screen as an asciicast, if any.
    pub screen_recording: Option<OutputStream>,
    /// The pane with the log of the program, unless it is the usual one.
    pub log: Option<LogPane>,
    /// The key bindings.
    pub keys: KeyBindings,
    /// Repeats a run on a new gRPC cluster.
    pub rerun: Option<RerunFn>,
    /// Cancelled when the process must exit.
    pub ended: CancellationToken,
    /// Tells that a file such as that of `--record` can no longer be written.
    pub alarm: Alarm,
}

/// What the monitor does first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Opening {
    /// The panes have the keys.
    #[default]
    Panes,
    /// The prompt has the keys.
    Prompt,
    /// The demo runs, and the prompt has the keys.
    Demo,
}

/// Repeats a run on a new gRPC cluster, and returns the result as a sentence.
pub(crate) type RerunFn = fn(&RunTree) -> Result<String, String>;

impl Default for MonitorOptions {
    fn default() -> Self {
        let (keys, ended) = (screens::key_bindings(), CancellationToken::new());
        Self {
            ascii: false,
            theme: None,
            mouse: true,
            failed_test: None,
            kind: RunKind::default(),
            opening: Opening::default(),
            window: None,
            state: None,
            screen_recording: None,
            log: None,
            keys,
            rerun: None,
            ended,
            alarm: Alarm::default(),
        }
    }
}
