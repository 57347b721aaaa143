//! The row of the player. Each control keeps its cells in every state, and is dim while it cannot act.

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::app::App;
use crate::cells::area::split;
use crate::cells::glyphs;
use crate::cells::text;
use crate::chrome::timeline;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::ids::Screen;
use crate::command::offer::{Offer, OfferAction};
use crate::model::context::Context;
use crate::widgets::frame::Frame;

/// A control, from left to right.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Control {
    Back,
    Play,
    Step,
    Slower,
    Faster,
    Now,
}

impl Control {
    pub(crate) const ALL: [Self; 6] =
        [Self::Back, Self::Play, Self::Step, Self::Slower, Self::Faster, Self::Now];

    /// On the page of a lesson, a step is one of the lesson.
    pub(crate) fn command(self, app: &App) -> Action {
        let turns_pages =
            app.screens.shown == Screen::Lesson && app.monitor.context.showing().is_lesson();
        match self {
            Self::Back if turns_pages => Action::Course(CourseAction::Previous),
            Self::Step if turns_pages => Action::Course(CourseAction::Next),
            Self::Back => Action::Past(PastAction::StepBack),
            Self::Step => Action::Player(PlayerAction::Step),
            Self::Play => Action::Player(PlayerAction::PauseOrRun),
            Self::Slower => Action::Player(PlayerAction::Slower),
            Self::Faster => Action::Player(PlayerAction::Faster),
            Self::Now => Action::NOW,
        }
    }

    /// Returns the offer, with the first key that works now and fits its cells.
    pub(crate) fn offer(self, app: &App) -> Offer {
        let cx = &app.draw_context();
        let command = self.command(app);
        let label = match self {
            Self::Back => "back",
            Self::Play if cx.player().is_playing() => "pause",
            Self::Play => "play",
            Self::Step => "step",
            Self::Slower => "slower",
            Self::Faster => "faster",
            Self::Now => "now",
        };
        let mut keys = cx.surface.key_route.all_keys_for(&command, &cx.settings).into_iter();
        let key = keys.find(|key| text::width(&key.to_string()) <= self.key_columns());
        Offer::new(label, Vec::from_iter(key), OfferAction::Execute(command))
    }

    fn key_columns(self) -> usize {
        if self == Self::Play { "Space".len() } else { 1 }
    }

    fn area(self, row: Rect) -> Rect {
        let (start, width) = match self {
            Self::Back => (1, 8),
            Self::Play => (11, 13),
            Self::Step => (26, 8),
            Self::Slower => (SPEED - 3, 3),
            Self::Faster => (SPEED + speed_columns(row), 3),
            Self::Now => (row.width.saturating_sub(8), 7),
        };
        split(split(row, start).1, width).0
    }

    /// Returns the key, or a symbol while no key works, and the label after it.
    fn face(self, offer: &Offer, cx: &Context) -> [String; 2] {
        let symbol = match self {
            Self::Back => glyphs::BACK,
            Self::Play if cx.player().is_playing() => glyphs::PAUSED,
            Self::Play => glyphs::RUNNING,
            Self::Step => "►",
            Self::Now => "►|",
            Self::Slower => "< ",
            Self::Faster => "> ",
        };
        let key = offer.keys.first().map_or_else(|| symbol.to_owned(), |key| format!("[{key}]"));
        let label = match self {
            Self::Slower | Self::Faster => String::new(),
            _ => format!(" {}", offer.label),
        };
        [text::right(&key, self.key_columns() + "[]".len()), label]
    }
}

/// Draws the controls, and the speed between them.
pub(super) fn render_controls(frame: &mut Frame, row: Rect, app: &App) {
    let cx = &app.monitor.context;
    let theme = cx.theme();
    for control in Control::ALL {
        let offer = control.offer(app);
        let is_ready = app.allows(&control.command(app));
        let styles = if is_ready { [theme.accent(), theme.strong()] } else { [theme.dim(); 2] };
        let parts = control.face(&offer, cx).into_iter().zip(styles);
        let line: Line = parts.map(|(part, style)| Span::styled(part, style)).collect();
        frame.render_widget(line, control.area(row));
        if is_ready {
            frame.add_offer(offer, control.area(row));
        }
    }
    let area = split(split(row, SPEED).1, speed_columns(row)).0;
    frame.render_widget(Line::raw(speed(cx, area.width.into())).centered(), area);
}

/// Draws the timeline between the controls.
pub(super) fn render_track(frame: &mut Frame, row: Rect, cx: &Context) {
    timeline::render(frame, track(row, cx), cx);
}

/// Returns the cells of the timeline. A web page has the controls as buttons.
pub(crate) fn track(row: Rect, cx: &Context) -> Rect {
    if cx.front_end().is_in_browser() {
        return row;
    }
    let x = Control::Faster.area(row).right() + 1;
    Rect { x, width: Control::Now.area(row).x.saturating_sub(x + 1), ..row }
}

/// Returns the command of the control at a position, even if it is dim.
pub(crate) fn command_at(at: Position, app: &App) -> Option<Action> {
    let row = app.screens.layout(&app.monitor.context).timeline;
    let control = Control::ALL.into_iter().find(|control| control.area(row).contains(at))?;
    (!app.monitor.context.front_end().is_in_browser()).then(|| control.command(app))
}

fn speed(cx: &Context, columns: usize) -> String {
    let slow = cx.view().conditions.slow;
    let [long, short] = if !cx.player().is_speed_of_cluster() {
        cx.playback.rate_names(cx.showing())
    } else if slow.is_off() {
        ["full speed", "full"].map(str::to_owned)
    } else {
        [format!("slow {slow}"), slow.to_string()]
    };
    if long.len() <= columns { long } else { text::cut(&short, columns) }
}

fn speed_columns(row: Rect) -> u16 {
    if row.width >= 100 { 12 } else { 6 }
}

/// The column at which the speed begins.
const SPEED: u16 = 38;
