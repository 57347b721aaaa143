//! The timeline of the player: the present chapter, a slider for the whole run, and the number of the last step.

use std::cmp::Ordering;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::cells::area::split;
use crate::cells::glyphs;
use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::offers;
use crate::widgets::frame::Frame;

/// Draws the timeline.
pub(crate) fn render(frame: &mut Frame, area: Rect, cx: &Context) {
    let theme = cx.theme();
    let [chapter, slider, number] = parts(area, cx);
    let (branch, at) = cx.timeline.position();
    let begun = cx.timeline.bookmarks_along(branch).filter(|(start, _)| *start <= at);
    if let Some((_, name)) = begun.max_by_key(|(start, _)| *start) {
        let name = text::right(name, chapter.width.saturating_sub(1).into());
        frame.render_widget(Line::styled(name, theme.strong()), chapter);
    }
    frame.render_widget(knob(cx, slider.width.saturating_sub(1).into()), slider);
    if let Some(last) = cx.view().log.len().checked_sub(1) {
        let words = text::cut(&format!(" #{last}"), number.width.into());
        frame.render_widget(Line::styled(words, theme.dim()), number);
    }
}

/// Returns the number of steps that corresponds to a position on the slider.
pub(crate) fn place_at(cx: &Context, place: Position, area: Rect) -> Option<u64> {
    let [_, slider, _] = parts(area, cx);
    let along = slider.contains(place).then(|| u64::from(place.x - slider.x))?;
    (cx.timeline.branch().len() * along).checked_div((slider.width - 1).into())
}

/// Returns the areas of the chapter, the slider and the number. They do not depend on the position, so the slider
/// stays under the mouse.
fn parts(area: Rect, cx: &Context) -> [Rect; 3] {
    let (branch, _) = cx.timeline.position();
    let names = cx.timeline.bookmarks_along(branch).map(|(_, name)| offers::columns(name) + 1);
    let room = area.width.saturating_sub(SLIDER_MIN).min(NAME_MAX);
    let (chapter, rest) = split(area, names.max().unwrap_or(0).min(room));
    let has_number = rest.width >= 2 * SLIDER_MIN + NUMBER;
    let (slider, number) = split(rest, rest.width - if has_number { NUMBER } else { 0 });
    [chapter, slider, number]
}

/// Returns the slider: the part that has passed, the knob, the rest, and a mark for each bookmark.
fn knob(cx: &Context, width: u64) -> Line<'static> {
    let theme = cx.theme();
    let (branch, at) = cx.timeline.position();
    let column =
        |at: u64| (width * at).checked_div(cx.timeline.branch().len()).unwrap_or(width).min(width);
    let marks: Vec<u64> = cx.timeline.bookmarks_along(branch).map(|(at, _)| column(at)).collect();
    let sign = |here: u64| match here.cmp(&column(at)) {
        Ordering::Equal => Span::styled(glyphs::KNOB, theme.accent()),
        _ if marks.contains(&here) => Span::styled(BOOKMARK, theme.accent()),
        Ordering::Less => Span::styled("━", theme.faint()),
        Ordering::Greater => Span::styled("─", theme.faint()),
    };
    (0..=width).map(sign).collect()
}

const BOOKMARK: &str = "┃";

/// The most columns of the name of a chapter.
const NAME_MAX: u16 = 24;

/// The least columns of the slider beside a name.
const SLIDER_MIN: u16 = 8;

/// The width of a step's number, with the blank before it.
const NUMBER: u16 = 9;
