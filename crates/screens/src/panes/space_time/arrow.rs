//! Arrows between lanes.

use ratatui::buffer::Buffer;
use ratatui::style::Style;

use crate::cells::text;
use crate::panes::space_time::labels::fitting;
use crate::panes::space_time::lanes::{End, Lanes};

/// The fate of the message that an arrow shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// The receiver processed it.
    Arrived,
    /// It was dropped at the receiver.
    Dropped,
    /// It never arrived: the sender gave up.
    Lost,
    /// It was duplicated at the receiver.
    Duplicated,
    /// It is in flight.
    InFlight,
    /// Its information arrived through a hidden lane.
    Through,
}

/// The appearance of an arrow.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Look {
    /// The fate of the message.
    pub fate: Fate,
    /// The style of the line.
    pub line: Style,
    /// The style of the label.
    pub label: Style,
}

impl Fate {
    fn is_dotted(self) -> bool {
        matches!(self, Self::InFlight | Self::Through | Self::Duplicated)
    }

    fn head(self, rightwards: bool) -> &'static str {
        match (self, rightwards) {
            (Self::Dropped | Self::Lost, _) => "x",
            (Self::Duplicated, _) => "2",
            (Self::InFlight, true) => "▷",
            (Self::InFlight, false) => "◁",
            (_, true) => "►",
            (_, false) => "◄",
        }
    }
}

/// Draws an arrow in a line of the screen, with the first of `labels` that fits. The caller draws
/// the mark at its end.
pub(crate) fn draw(
    buffer: &mut Buffer,
    lanes: &Lanes,
    y: u16,
    ends: (End, End),
    labels: &[String],
    look: Look,
) {
    let (Some(from), Some(to)) = (column(lanes, ends.0), column(lanes, ends.1)) else { return };
    if from == to {
        return;
    }
    let rightwards = from < to;
    let (low, high) = (from.min(to), from.max(to));
    // A lost message ends half-way.
    let (low, high) = match (look.fate, rightwards) {
        (Fate::Lost, true) => (low, low + (high - low).div_ceil(2)),
        (Fate::Lost, false) => (high - (high - low).div_ceil(2), high),
        _ => (low, high),
    };
    let dash = if look.fate.is_dotted() { "┄" } else { "─" };
    for x in low + 1..high {
        let crossing = lanes.seen.iter().any(|(_, lane)| *lane == x) && !look.fate.is_dotted();
        put(buffer, lanes, x, y, if crossing { "┼" } else { dash }, look.line);
    }
    let room = usize::from(high - low).saturating_sub(4);
    let label = fitting(labels, room);
    let start = if rightwards { low + 2 } else { low + 3 };
    write(buffer, lanes, start, y, &label, look.label);
    let (tail, tail_at) = if rightwards { ("├", from) } else { ("┤", from) };
    // A message in flight does not mark the lane of its sender.
    if look.fate != Fate::InFlight && matches!(ends.0, End::At(_)) {
        put(buffer, lanes, tail_at, y, tail, look.line);
    }
    let head_at = match (look.fate, rightwards) {
        (Fate::Lost, true) => high,
        (Fate::Lost, false) => low,
        (_, true) => high.saturating_sub(1),
        (_, false) => low + 1,
    };
    put(buffer, lanes, head_at, y, look.fate.head(rightwards), look.label);
}

/// Whether both ends lie beyond the same edge of the screen, so that no arrow is visible.
pub(crate) fn is_off(ends: (End, End)) -> bool {
    matches!(ends, (End::Left, End::Left) | (End::Right, End::Right))
}

/// Writes a note about an event beyond the edge of the screen, at that edge.
pub(crate) fn at_edge(
    buffer: &mut Buffer,
    lanes: &Lanes,
    y: u16,
    end: End,
    note: &str,
    style: Style,
) {
    let start = lanes.client + 2;
    let room = usize::from(lanes.area.right().saturating_sub(start));
    match end {
        End::Right => {
            let note = text::cut(&format!("{note} ►"), room);
            let width = u16::try_from(text::width(&note)).unwrap_or(0);
            write(buffer, lanes, lanes.area.right().saturating_sub(width), y, &note, style);
        }
        _ => write(buffer, lanes, start, y, &format!("◄ {note}"), style),
    }
}

/// Returns the column of an end, or that of the edge if the end lies beyond it.
fn column(lanes: &Lanes, end: End) -> Option<u16> {
    match end {
        End::At(column) => Some(column),
        End::Left => Some(lanes.client + 2),
        End::Right => Some(lanes.area.right().saturating_sub(1)),
        End::Hidden => None,
    }
}

/// Draws one cell.
pub(crate) fn put(buffer: &mut Buffer, lanes: &Lanes, x: u16, y: u16, symbol: &str, style: Style) {
    if lanes.contains(buffer, x, y) {
        // The style of the previous content must not remain.
        buffer[(x, y)].set_style(Style::reset()).set_symbol(symbol).set_style(style);
    }
}

/// Writes a text, cut to the available room.
pub(crate) fn write(buffer: &mut Buffer, lanes: &Lanes, x: u16, y: u16, text: &str, style: Style) {
    if !lanes.contains(buffer, x, y) {
        return;
    }
    let room = usize::from(lanes.area.right().saturating_sub(x));
    buffer.set_stringn(x, y, text::cut(text, room), room, Style::reset().patch(style));
}
