//! The log of the program itself. The front end collects and draws it.

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::cells::area::take_bottom;
use crate::cells::theme::Theme;
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{DOWN, ESC, LEFT, PAGE_DOWN, PAGE_UP, RIGHT, TableRow, UP, bind};
use crate::command::offer::Offer;
use crate::command::pane_key::LogKey;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Ticked};
use crate::model::following::Following;
use crate::widgets::draw::{Hold, framed, framed_view, offers};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;

const CONTEXT: KeyContext = KeyContext::Pane("log");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[UP],
        Action::Pane(PaneKey::LogWidget(LogKey::Up)),
        "",
        "Select the previous target",
    ),
    bind(
        CONTEXT,
        &[DOWN],
        Action::Pane(PaneKey::LogWidget(LogKey::Down)),
        "target",
        "Select the next target",
    ),
    bind(
        CONTEXT,
        &[LEFT],
        Action::Pane(PaneKey::LogWidget(LogKey::Left)),
        "",
        "Show fewer levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[RIGHT],
        Action::Pane(PaneKey::LogWidget(LogKey::Right)),
        "level",
        "Show more levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[char('-')],
        Action::Pane(PaneKey::LogWidget(LogKey::Minus)),
        "",
        "Record fewer levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[char('+')],
        Action::Pane(PaneKey::LogWidget(LogKey::Plus)),
        "record",
        "Record more levels of the selected target",
    ),
    bind(
        CONTEXT,
        &[char('h')],
        Action::Pane(PaneKey::LogWidget(LogKey::Hide)),
        "hide targets",
        "Hide the list of targets, or show it",
    ),
    bind(
        CONTEXT,
        &[char('f')],
        Action::Pane(PaneKey::LogWidget(LogKey::Focus)),
        "only this",
        "Show only the selected target, or all",
    ),
    bind(
        CONTEXT,
        &[char('t')],
        Action::Pane(PaneKey::LogWidget(LogKey::Off)),
        "",
        "Hide the targets that are off, or show them",
    ),
    bind(
        CONTEXT,
        &[PAGE_UP],
        Action::Pane(PaneKey::LogWidget(LogKey::PageUp)),
        "page",
        "Scroll back in the log",
    ),
    bind(
        CONTEXT,
        &[PAGE_DOWN],
        Action::Pane(PaneKey::LogWidget(LogKey::PageDown)),
        "",
        "Scroll forward in the log",
    ),
    bind(
        CONTEXT,
        &[ESC],
        Action::Pane(PaneKey::LogWidget(LogKey::Escape)),
        "",
        "Follow new entries of the log again",
    ),
];

/// The log of a front end.
pub trait ProgramLog: Send + Sync {
    /// Executes a key of the pane.
    fn press(&self, key: LogKey);

    /// Draws the log with its frame.
    fn render(&self, buffer: &mut Buffer, area: Rect, theme: Theme);
}

/// The pane. By default, it has no log.
#[derive(Clone)]
pub struct LogPane {
    /// Copies of the pane share the log, because it belongs to the program and not to the displayed
    /// cluster.
    log: Option<Arc<dyn ProgramLog>>,
    follow: bool,
}

impl Default for LogPane {
    fn default() -> Self {
        Self { log: None, follow: true }
    }
}

impl Following for LogPane {
    fn set_following(&mut self, follow: bool) {
        self.follow = follow;
    }
}

impl LogPane {
    /// Creates a pane that shows this log.
    pub fn new(log: Arc<dyn ProgramLog>) -> Self {
        Self { log: Some(log), follow: true }
    }

    pub(crate) fn is_held(&self) -> bool {
        !self.follow
    }

    fn press(&mut self, key: LogKey) {
        let Some(log) = &self.log else { return };
        log.press(key);
        match key {
            LogKey::PageUp => self.hold(),
            LogKey::Escape => self.release(),
            _ => {}
        }
    }
}

impl Pane for LogPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Debug log"]
    }

    fn handle(&mut self, command: PaneKey, _place: Placement, _cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::LogWidget(key) => self.press(key),
            PaneKey::Go(Movement::Bottom) => self.press(LogKey::Escape),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn navigate(&mut self, to: &Navigation, _cx: &mut PaneContext) {
        if *to == Navigation::Continue {
            self.press(LogKey::Escape);
        }
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::LogWidget(_) | PaneKey::Go(Movement::Bottom)).then_some(true)
    }

    /// The log does not report new lines.
    fn changes_with(&mut self, _ticked: Ticked, _cx: &Context) -> bool {
        true
    }

    fn render(&self, frame: &mut Frame, mut place: Placement, cx: &DrawContext) {
        let row = take_bottom(&mut place.area, 1);
        frame.render_widget(Line::styled(OTHER_VIEWS, cx.theme().dim()), row);
        let views = ["logs", "trace"];
        let views = views.map(|name| Offer::typed(format!("Type {name}"), [name.to_owned()]));
        offers::mark(frame, row, views, cx);
        let Some(log) = &self.log else {
            let rows = framed(frame, place, cx.theme(), "Debug log", "");
            let notice = Line::styled("This program keeps no log.", cx.theme().dim());
            return frame.render_widget(notice, rows);
        };
        log.render(frame.buffer_mut(), place.area, cx.theme());
        if self.is_held() {
            // The front end draws the frames, so only their upper edge is replaced.
            let edge = Rect { height: place.area.height.min(1), ..place.area };
            framed_view(
                frame,
                Placement { area: edge, ..place },
                cx,
                ["Debug log", ""],
                Hold::Held,
            );
        }
    }
}

/// Many users come here in search of these two views.
const OTHER_VIEWS: &str = " Type logs for replica logs. Type trace for each message.";
