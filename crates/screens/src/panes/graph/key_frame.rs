//! The lanes of the keys in their frame: the names of its two sides, and what the picture leaves out.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::graph::key_lanes::KeyLanes;
use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::framed;
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use epaxos_observe::text::count::counted;

pub(super) fn render(
    frame: &mut Frame,
    place: Placement,
    title: &str,
    lanes: &KeyLanes,
    cx: &Context,
) {
    let area = framed(frame, place, cx.theme(), title, "");
    lanes.paint(frame.buffer_mut(), area, cx.theme(), cx.selection.instance);
    if area.is_empty() {
        return;
    }
    let divider = usize::try_from(lanes.divider).unwrap_or(0);
    // A narrow frame names only the right side.
    let left = [" executed ", ""]
        .into_iter()
        .find(|words| text::width(title) + 2 + words.len() <= divider);
    if let Some(left) = left {
        let sides = Line::styled(format!("{left}┊ waiting "), cx.theme().dim());
        put(frame, Rect { y: place.area.y, ..area }, divider - left.len(), &sides);
    }
    // An enlarged pane has the way back in the same row.
    let spare = if area.height > frame.area().height / 2 { WAY_BACK } else { 0 };
    render_footer(frame, Rect { y: area.bottom(), ..area }, spare, lanes, cx);
}

/// Counts what the picture leaves out. The room that is left explains a queue, or else the signs, if
/// `spare` columns stay free.
fn render_footer(frame: &mut Frame, row: Rect, spare: usize, lanes: &KeyLanes, cx: &Context) {
    let theme = cx.theme();
    let columns = usize::from(row.width);
    let part =
        |is_due: bool, words: String| if is_due { format!(" {words} ") } else { String::new() };
    let form = |[earlier, undrawn, waiting]: [&str; 3]| {
        let edges = counted(lanes.undrawn, "edge");
        let left = part(lanes.earlier > 0, format!("{} {}{earlier}", glyphs::BACK, lanes.earlier));
        let right = part(lanes.undrawn > 0, format!("{edges} {undrawn}"))
            + &part(lanes.waiting > 0, format!("{}{waiting} {}", lanes.waiting, glyphs::SELECTED));
        [left, right].map(|words| Line::styled(words, theme.dim()))
    };
    let forms = [[" earlier", "not drawn", " more waiting"], [" earlier", "hidden", " more"]];
    let fits = |[left, right]: &[Line; 2]| left.width() + right.width() <= columns;
    let [left, right] =
        forms.map(form).into_iter().find(fits).unwrap_or_else(|| form(["", "hidden", ""]));
    let room = columns.saturating_sub(left.width() + right.width());
    let legends = LEGENDS.map(|legend| Span::styled(legend, theme.dim()));
    let legends = legends.into_iter().filter(|legend| legend.width() + spare <= room);
    let middle = blocker(lanes, cx).into_iter().chain(legends).find(|words| words.width() <= room);
    put(frame, row, 0, &left);
    put(frame, row, left.width(), &middle.map(Line::from).unwrap_or_default());
    put(frame, row, columns.saturating_sub(right.width()), &right);
}

/// Says what the head of a long queue waits for.
fn blocker(lanes: &KeyLanes, cx: &Context) -> Option<Span<'static>> {
    let head = lanes.queue_head?;
    let executor = cx.view().replica(cx.selection.order_observer());
    let is_committed = executor.instance(head).is_some_and(|known| known.phase.is_committed());
    let awaited = if is_committed { executor.waits_for(head)? } else { head };
    Some(Span::styled(format!(" waiting for {awaited} to commit "), cx.theme().notable()))
}

fn put(frame: &mut Frame, row: Rect, column: usize, line: &Line) {
    let column = u16::try_from(column).unwrap_or(row.width).min(row.width);
    frame.buffer_mut().set_line(row.x + column, row.y, line, row.width - column);
}

/// The width of ` [1] back to overview `.
const WAY_BACK: usize = 23;

const LEGENDS: [&str; 4] = [
    " A◄─B: B depends on A  [cycle]  {no edge between}  implied edges omitted ",
    " A◄─B: B depends on A  [cycle] ",
    " ◄─ depends on  [cycle] ",
    " [cycle] ",
];
