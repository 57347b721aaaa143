//! Enlarges a pane.

use ratatui::layout::{Position, Rect};
use ratatui::widgets::Clear;

use crate::cells::area::{split, take_bottom};
use crate::command::action::ScreenAction;
use crate::command::ids::{PaneId, Screen};
use crate::model::context::Context;
use crate::screens::Screens;
use crate::widgets::draw::offers;
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;

impl Screens {
    /// Enlarges a pane: on the displayed screen if that has it, or else on the first one that does. If none has it
    /// now, it covers the displayed one.
    pub(crate) fn enlarge(&mut self, pane: PaneId, cx: &Context) {
        let here = self.shown;
        self.alone = None;
        let has_place = [here].into_iter().chain(Screen::TABS).any(|screen| {
            self.shown = screen;
            self.layout(cx).order.contains(&pane)
        });
        if !has_place {
            self.shown = here;
            self.alone = Some(pane);
        }
        self.focus_on(pane);
        self.zoomed = true;
    }

    /// Enlarges the pane whose title is at a position, or shows all panes again. Returns whether a title is there.
    pub(crate) fn click_title(&mut self, at: Position, cx: &Context) -> bool {
        let layout = self.layout(cx);
        let Some(pane) = layout.pane_at(at) else { return false };
        let area = layout.place(pane, pane).area;
        let title = self.panes.get(pane).titles().first().map_or(0, |title| offers::columns(title));
        // The corner and a blank precede the title.
        let is_on_title = at.y == area.y && at.x - area.x <= title + 2;
        if !is_on_title || layout.order.len() < 2 && !self.zoomed {
            return false;
        }
        if self.zoomed {
            self.show_all_panes();
        } else {
            self.focus_on(pane);
            self.zoomed = true;
        }
        true
    }

    /// Draws the way back from an enlarged pane, on the first free cells of its lower edge.
    pub(super) fn render_way_back(&self, frame: &mut Frame, mut area: Rect, cx: &DrawContext) {
        let offer = match self.shown {
            // The number of this screen would list the lessons.
            Screen::Lesson => cx.offer(ScreenAction::Zoom, "all panes"),
            // That of the overview would leave the stage.
            Screen::Overview if cx.settings.presenting => cx.offer(ScreenAction::Zoom, "all panes"),
            screen => {
                let label = format!("back to {}", screen.name().to_lowercase());
                cx.offer(ScreenAction::Show(screen), label)
            }
        };
        let (_, edge) = split(take_bottom(&mut area, 1), 1);
        let words = format!(" {} ", offer.text());
        let width = offers::columns(&words);
        let buffer = &*frame.buffer_mut();
        let is_free = |cells: &Rect| cells.positions().all(|at| buffer[at].symbol() == "─");
        let starts = 0..edge.width.saturating_sub(width);
        let mut places = starts.map(|start| split(split(edge, start).1, width).0);
        // It matters more than a legend.
        let cells = places.find(is_free).unwrap_or(split(edge, width).0);
        frame.render_widget(Clear, cells);
        frame.render_widget(words, cells);
        offers::mark(frame, cells, [offer], cx);
    }
}
