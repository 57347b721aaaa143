//! Finds a pane by its title.

use crate::context::Context;
use crate::pane::Pane;
use crate::screens::Screens;
use crate::screens::added::{ADDED, AddedPane, BoxedPane};
use crate::screens::layout::{PaneId, Screen};

impl Screens {
    pub(crate) fn has_pane(&self, title: &str) -> bool {
        self.find_pane(title, ADDED).is_some()
    }

    /// Returns the place of the pane with this title, and the pane if it is an added one.
    fn find_pane(&self, title: &str, added: &[AddedPane]) -> Option<(PaneId, Option<BoxedPane>)> {
        let has_title =
            |pane: &dyn Pane| pane.titles().iter().any(|own| own.eq_ignore_ascii_case(title));
        if let Some(id) = PaneId::ALL.into_iter().find(|id| has_title(self.panes.get(*id))) {
            return Some((id, None));
        }
        let mut panes = added.iter().map(|added| (added.place, (added.new)()));
        panes.find(|(_, pane)| has_title(pane.as_ref())).map(|(place, pane)| (place, Some(pane)))
    }

    /// Shows and focuses the pane with this title: on the displayed screen if that has it, or else on the
    /// first one that does. Returns false if there is none.
    pub(crate) fn show_pane(&mut self, title: &str, cx: &Context) -> bool {
        self.show_among(title, ADDED, cx)
    }

    fn show_among(&mut self, title: &str, added: &[AddedPane], cx: &Context) -> bool {
        let Some((pane, added)) = self.find_pane(title, added) else { return false };
        let here = self.shown;
        for screen in [here].into_iter().chain(Screen::ALL) {
            self.shown = screen;
            let is_offered = screen != Screen::Log || !cx.front_end().is_in_browser();
            if is_offered && self.layout(cx).order.contains(&pane) {
                self.focus_on(pane);
                self.added = added.map(|added| (pane, added));
                return true;
            }
        }
        self.shown = here;
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::UiCommand;
    use crate::pane::Placement;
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
        let added = [AddedPane { place: PaneId::Clients, new: || Box::new(Size) }];
        assert!(app.screens.show_among("size", &added, &app.context));
        assert_eq!(shown(&app), [true, false]);
        app.update(ScreenEvent::Execute(UiCommand::Back));
        assert_eq!(shown(&app), [false, true]);
    }
}
