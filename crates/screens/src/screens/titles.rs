//! Finds a pane by its title.

use crate::context::Context;
use crate::screens::Screens;
use crate::screens::layout::{PaneId, Screen};

impl Screens {
    /// Shows and focuses the pane with this title: on the displayed screen if that has it, or else on the
    /// first one that does. Returns false if there is none.
    pub(crate) fn show_pane(&mut self, title: &str, cx: &Context) -> bool {
        let has_title = |id: &PaneId| {
            self.panes.get(*id).titles().iter().any(|own| own.eq_ignore_ascii_case(title))
        };
        let Some(pane) = PaneId::ALL.into_iter().find(has_title) else { return false };
        let here = self.shown;
        for screen in [here].into_iter().chain(Screen::ALL) {
            self.shown = screen;
            let is_offered = screen != Screen::Log || !cx.settings.is_in_browser;
            if is_offered && self.layout(cx).order.contains(&pane) {
                self.focus_on(pane);
                return true;
            }
        }
        self.shown = here;
        false
    }
}
