//! What the row of the prompt offers beside its keys: the actions of the selection, and the next steps.

use crate::app::{App, Mode};
use crate::command::offer::Offer;
use crate::widgets::draw::selection_offers;

/// Returns what the empty prompt suggests to try next.
pub(super) fn next_steps(app: &App) -> Vec<Offer> {
    if app.is_at_empty_prompt() && of_selection(app).is_none() {
        selection_offers::next_steps(&app.draw_context())
    } else {
        Vec::new()
    }
}

/// Returns the name of what the focused pane has selected, and its offers.
pub(crate) fn of_selection(app: &App) -> Option<(String, Vec<Offer>)> {
    let cx = &app.draw_context();
    let is_shown = app.mode == Mode::Normal || app.pointer.has_pointed && app.is_at_empty_prompt();
    if !is_shown || app.overlay.is_some() || cx.is_read_only() {
        return None;
    }
    let part = app.screens.panes.get(app.screens.focused(cx)).selected_part(cx)?;
    let (name, mut offers) = selection_offers::offers(part, cx);
    // At the prompt, the way to a key of the panes is longer than a click.
    offers.iter_mut().filter(|offer| offer.keys.len() > 1).for_each(|offer| offer.keys.clear());
    Some((name, offers))
}
