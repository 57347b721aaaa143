//! Draws offers, and registers them for clicks. The accent colour marks the key, or else the label.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::cells::area::split;
use crate::cells::text;
use crate::command::offer::Offer;
use crate::model::context::Context;
use crate::widgets::frame::Frame;

/// Returns the columns that an offer takes in a row, with the gap after it.
pub(crate) fn width(offer: &Offer) -> usize {
    text::width(&offer.text()) + GAP.len()
}

/// Returns offers as one text.
pub(crate) fn joined(offers: &[Offer]) -> String {
    offers.iter().map(Offer::text).collect::<Vec<_>>().join(GAP)
}

/// Draws offers from the left end of a row.
pub(crate) fn render_row(frame: &mut Frame, mut row: Rect, offers: Vec<Offer>, cx: &Context) {
    for offer in offers {
        let (own, rest) = split(row, columns(&offer.text()));
        frame.render_widget(Line::from(Span::styled(offer.text(), cx.theme().dim())), own);
        register(frame, own, offer, cx);
        row = split(rest, columns(GAP)).1;
    }
}

/// Registers offers whose text is already drawn in an area, such as a sentence or a frame. Ignores those
/// that were cut or omitted.
pub(crate) fn mark(
    frame: &mut Frame,
    area: Rect,
    offers: impl IntoIterator<Item = Offer>,
    cx: &Context,
) {
    let area = area.intersection(frame.area());
    for offer in offers {
        let wanted = offer.text();
        let buffer = &*frame.buffer_mut();
        let width = columns(&wanted);
        let mut places = area.positions().map(|at| Rect::new(at.x, at.y, width, 1));
        let shows_it = |place: &Rect| {
            let shown = place.positions().flat_map(|at| buffer[at].symbol().chars());
            place.right() <= area.right() && shown.eq(wanted.chars())
        };
        if let Some(place) = places.find(shows_it) {
            register(frame, place, offer, cx);
        }
    }
}

/// Like [`mark`], on the upper edge of a frame.
pub(crate) fn mark_in_title(
    frame: &mut Frame,
    area: Rect,
    offers: impl IntoIterator<Item = Offer>,
    cx: &Context,
) {
    mark(frame, Rect { height: area.height.min(1), ..area }, offers, cx);
}

fn register(frame: &mut Frame, area: Rect, offer: Offer, cx: &Context) {
    let keys = columns(&offer.shown_keys());
    let marked = if keys == 0 { area } else { split(area, keys).0 };
    frame.buffer_mut().set_style(marked, cx.theme().accent());
    frame.add_offer(offer, area);
}

/// Returns the width of a text.
pub(crate) fn columns(text: &str) -> u16 {
    u16::try_from(text::width(text)).unwrap_or(u16::MAX)
}

/// What separates two offers.
const GAP: &str = "  ";
