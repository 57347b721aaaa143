//! Enlarges a pane.

use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::widgets::Clear;

use crate::area::{split, take_bottom};
use crate::command::UiCommand;
use crate::context::Context;
use crate::draw::offers;
use crate::ids::{PaneId, Screen};
use crate::screens::{BoxedPane, Screens};

impl Screens {
    /// Enlarges a pane: on the displayed screen if that has it, or else on the first one that does. An `added`
    /// pane takes its place. Returns false if no screen has it.
    pub(crate) fn enlarge(&mut self, pane: PaneId, added: Option<BoxedPane>, cx: &Context) -> bool {
        let here = self.shown;
        for screen in [here].into_iter().chain(Screen::ALL) {
            self.shown = screen;
            let is_offered = screen != Screen::Log || !cx.front_end().is_in_browser();
            if is_offered && self.layout(cx).order.contains(&pane) {
                self.focus_on(pane);
                self.zoomed = true;
                self.added = added.map(|added| (pane, added));
                return true;
            }
        }
        self.shown = here;
        false
    }

    /// Enlarges the pane whose title is at a position, or shows all panes again. Returns whether a title is there.
    pub(crate) fn click_title(&mut self, at: Position, cx: &Context) -> bool {
        let layout = self.layout(cx);
        let Some(pane) = layout.pane_at(at) else { return false };
        let area = layout.place(pane, pane).area;
        let title = self.pane(pane).titles().first().map_or(0, |title| offers::columns(title));
        // The corner and a blank precede the title.
        let is_on_title = at.y == area.y && at.x - area.x <= title + 2;
        if !is_on_title || layout.order.len() < 2 {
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
    pub(super) fn render_way_back(&self, frame: &mut Frame, mut area: Rect, cx: &Context) {
        let offer = match self.shown {
            // The number of this screen would list the lessons.
            Screen::Lesson => cx.offer(UiCommand::Zoom, "all panes"),
            screen => {
                let label = format!("back to {}", screen.name().to_lowercase());
                cx.offer(UiCommand::Show(screen), label)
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pane::{Pane, Placement};
    use crate::{App, MonitorSettings, ScreenEvent, Theme, key_bindings, picture};
    use epaxos_core::ClusterConfig;

    struct Size;

    impl Pane for Size {
        fn titles(&self) -> &'static [&'static str] {
            &["Size"]
        }

        fn render(&self, frame: &mut ratatui::Frame, place: Placement, cx: &Context) {
            frame.render_widget(format!("a cluster of {}", cx.replicas()), place.area);
        }
    }

    #[test]
    fn an_added_pane_takes_the_place_of_a_released_one_until_escape() {
        let settings = MonitorSettings::new(Theme::Dark, key_bindings());
        let mut app = App::new(ClusterConfig::new(3), settings);
        app.update(ScreenEvent::Resize(80, 24));
        let shown = |app: &App| {
            let screen = picture::text(&picture::of(app));
            ["a cluster of 3", "┌ Clients"].map(|words| screen.contains(words))
        };
        assert!(app.screens.enlarge(PaneId::Clients, Some(Box::new(Size)), &app.context));
        assert_eq!(shown(&app), [true, false]);
        // The first one ends the enlargement.
        app.update(ScreenEvent::Execute(UiCommand::Back));
        assert_eq!(shown(&app), [true, false]);
        app.update(ScreenEvent::Execute(UiCommand::Back));
        assert_eq!(shown(&app), [false, true]);
    }
}
