//! The log of the program itself. The front end collects and draws it.

use std::sync::Arc;

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::command::{LogKey, UiCommand};
use crate::context::{Context, Ticked};
use crate::draw::framed;
use crate::keys::KeyContext;
use crate::keys::table::{DOWN, ESC, LEFT, PAGE_DOWN, PAGE_UP, RIGHT, TableRow, UP, bind, char};
use crate::pane::{Handled, Pane, Placement};
use crate::theme::Theme;

const CONTEXT: KeyContext = KeyContext::Pane("log");

/// The keys of the pane.
pub const KEYS: &[TableRow] = &[
    bind(CONTEXT, &[UP], UiCommand::LogWidget(LogKey::Up), "", "Select the previous target"),
    bind(CONTEXT, &[DOWN], UiCommand::LogWidget(LogKey::Down), "target", "Select the next target"),
    bind(
        CONTEXT,
        &[LEFT],
        UiCommand::LogWidget(LogKey::Left),
        "",
        "Show fewer levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[RIGHT],
        UiCommand::LogWidget(LogKey::Right),
        "level",
        "Show more levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[char('-')],
        UiCommand::LogWidget(LogKey::Minus),
        "",
        "Record fewer levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[char('+')],
        UiCommand::LogWidget(LogKey::Plus),
        "record",
        "Record more levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[char('h')],
        UiCommand::LogWidget(LogKey::Hide),
        "hide targets",
        "Hide the list of targets, or show it",
    ),
    bind(
        CONTEXT,
        &[char('f')],
        UiCommand::LogWidget(LogKey::Focus),
        "only this",
        "Show only the selected target, or all",
    ),
    bind(
        CONTEXT,
        &[char('t')],
        UiCommand::LogWidget(LogKey::Off),
        "",
        "Hide the targets that are off, or show them",
    ),
    bind(
        CONTEXT,
        &[PAGE_UP],
        UiCommand::LogWidget(LogKey::PageUp),
        "page",
        "Scroll back in the log",
    ),
    bind(
        CONTEXT,
        &[PAGE_DOWN],
        UiCommand::LogWidget(LogKey::PageDown),
        "",
        "Scroll forward in the log",
    ),
    bind(
        CONTEXT,
        &[ESC],
        UiCommand::LogWidget(LogKey::Escape),
        "",
        "Follow new entries of the log again",
    ),
];

/// The log of a front end.
pub trait ProgramLog: Send + Sync {
    /// Executes a key of the pane.
    fn press(&self, key: LogKey);

    /// Draws the log with its frame.
    fn render(&self, frame: &mut Frame, area: Rect, theme: Theme);
}

/// The pane. By default, it has no log.
#[derive(Clone, Default)]
pub struct LogPane {
    /// Copies of the pane share the log, because it belongs to the program and not to the displayed
    /// cluster.
    log: Option<Arc<dyn ProgramLog>>,
}

impl LogPane {
    /// Creates a pane that shows this log.
    pub fn new(log: Arc<dyn ProgramLog>) -> Self {
        Self { log: Some(log) }
    }
}

impl Pane for LogPane {
    fn key_context(&self) -> Option<KeyContext> {
        Some(CONTEXT)
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Debug log"]
    }

    fn handle(&mut self, command: UiCommand, _place: Placement, _cx: &mut Context) -> Handled {
        let UiCommand::LogWidget(key) = command else { return Handled::Ignored };
        if let Some(log) = &self.log {
            log.press(key);
        }
        Handled::Done
    }

    fn can_handle(&self, command: UiCommand, _cx: &Context) -> Option<bool> {
        matches!(command, UiCommand::LogWidget(_)).then_some(true)
    }

    /// The log does not report new lines.
    fn changes_with(&mut self, _ticked: Ticked, _cx: &Context) -> bool {
        true
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        if let Some(log) = &self.log {
            log.render(frame, place.area, cx.theme());
        } else {
            let rows = framed(frame, place, cx.theme(), "Debug log", "");
            frame.render_widget(Line::styled("This program keeps no log.", cx.theme().dim()), rows);
        }
    }
}
