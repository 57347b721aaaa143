//! The frame of the diagram: the names of the lanes, their lines, and the messages in flight.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use crate::cells::glyphs;
use crate::cells::text;
use crate::model::context::Context;
use crate::panes::space_time::arrow::{self, Fate, Look};
use crate::panes::space_time::labels;
use crate::panes::space_time::lanes::{End, Lanes, gutter};
use crate::panes::space_time::lifelines::Down;
use crate::panes::space_time::rows::{DiagramItem, SpaceTime};
use crate::widgets::draw::phases::kind_style;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::view::in_flight::Flight;

/// The diagram, with everything that drawing it needs.
pub(crate) struct Diagram<'a> {
    /// The rows, the selection and the zoom.
    pub rows: &'a SpaceTime,
    /// The shared state.
    pub cx: &'a Context,
    /// The positions of the lanes.
    pub lanes: Lanes,
    /// Whether the pane has the focus.
    pub focused: bool,
}

impl Diagram<'_> {
    /// Draws the names of the lanes.
    pub(crate) fn render_heading(&self, buffer: &mut Buffer, area: Rect) {
        let theme = self.cx.theme();
        let lanes = &Lanes { area, ..self.lanes.clone() };
        let client = lanes.client.saturating_sub(1);
        arrow::write(buffer, lanes, client, area.y, "client", theme.heading());
        let pointed = self.rows.lanes(self.cx.replicas());
        let pointed = pointed.get(self.rows.lane.index.min(pointed.len().saturating_sub(1)));
        for (id, column) in &lanes.seen {
            let up = self.cx.view().replica(*id).up;
            let mut name = if up { id.to_string() } else { format!("{id}!") };
            if let Some(topology) = &self.cx.view().conditions.topology {
                let next = lanes.seen.iter().find(|(_, next)| next > column);
                let room = next.map_or(area.right(), |(_, next)| *next).saturating_sub(*column);
                let room = usize::from(room).saturating_sub(name.len() + 2).max(5);
                name = format!("{name} {}", crate::cells::text::cut(topology.site(*id), room));
            }
            let mut style = if up { theme.strong() } else { theme.bad() };
            if pointed == Some(id) && self.focused {
                style = style.add_modifier(Modifier::UNDERLINED);
            }
            arrow::write(buffer, lanes, column.saturating_sub(1), area.y, &name, style);
        }
        // The numbers of lanes beyond the edges of the screen.
        if !lanes.left.is_empty() {
            let count = format!("<{}", lanes.left.len());
            arrow::write(buffer, lanes, lanes.client + 6, area.y, &count, theme.notable());
        }
        if !lanes.right.is_empty() {
            let count = format!("{}>", lanes.right.len());
            let x = area.right().saturating_sub(u16::try_from(count.len()).unwrap_or(0));
            arrow::write(buffer, lanes, x, area.y, &count, theme.notable());
        }
        let above = self.rows.place().offset;
        if above > 0 {
            let count = text::cut(&format!("^{above}"), usize::from(gutter(self.cx.view())));
            arrow::write(buffer, lanes, area.x, area.y, &count, theme.notable());
        }
    }

    /// Draws the lanes. A replica that is down has a gap.
    pub(crate) fn render_lifelines(&self, buffer: &mut Buffer, area: Rect, down: Down) {
        let (lanes, style) = (&self.lanes, self.cx.theme().dim());
        for y in area.top()..area.bottom() {
            arrow::put(buffer, lanes, lanes.client, y, "│", style);
            for (id, column) in &lanes.seen {
                arrow::put(buffer, lanes, *column, y, down.line(*id), style);
            }
        }
    }

    /// Draws the lanes after the last event.
    pub(crate) fn render_lifelines_now(&self, buffer: &mut Buffer, area: Rect) {
        self.render_lifelines(buffer, area, Down::now(self.cx.view()));
    }

    /// Draws the line 'now', and the messages in flight below it.
    pub(crate) fn render_now(&self, buffer: &mut Buffer, area: Rect, flights: usize) {
        if area.is_empty() {
            return;
        }
        let (rows, lanes, theme) = (self.rows, &self.lanes, self.cx.theme());
        let (height, _) = rows.division(usize::from(lanes.area.height));
        let seen = rows.page(height);
        let below = rows.rows().len().saturating_sub(rows.place().offset + seen);
        for x in area.x + gutter(self.cx.view())..area.right() {
            arrow::put(buffer, lanes, x, area.y, "┄", theme.dim());
        }
        for (_, x) in lanes.seen.iter().filter(|(id, _)| !self.cx.view().replica(*id).is_removed())
        {
            arrow::put(buffer, lanes, *x, area.y, "│", theme.dim());
        }
        arrow::put(buffer, lanes, lanes.client, area.y, "│", theme.dim());
        let now = if below > 0 { format!(" v{below} below ") } else { " now ".to_owned() };
        let style = if below > 0 { theme.notable() } else { theme.strong() };
        arrow::write(buffer, lanes, area.x, area.y, &now, style);
        let first = match rows.selected_item() {
            DiagramItem::Flight(id) => {
                let at = rows.flights().iter().position(|own| *own == id).unwrap_or(0);
                (at + 1).saturating_sub(flights)
            }
            DiagramItem::Row(_) => 0,
        };
        let shown = rows.flights().iter().skip(first).take(flights);
        for (y, id) in (area.y + 1..area.bottom()).zip(shown) {
            if let Some(flight) = self.cx.view().in_flight.get(*id) {
                self.render_flight(buffer, Rect { y, height: 1, ..area }, flight);
            }
        }
        let more = rows.flights.total.saturating_sub(flights);
        let last = area.bottom().saturating_sub(1);
        if more > 0 && last > area.y {
            self.render_lifelines_now(buffer, Rect { y: last, height: 1, ..area });
            let note = format!(" +{more} more in flight ");
            arrow::write(buffer, lanes, area.x, last, &note, theme.dim());
        }
    }

    /// Draws a message in flight, in one line.
    fn render_flight(&self, buffer: &mut Buffer, line: Rect, flight: &Flight) {
        let (lanes, theme, y) = (&self.lanes, self.cx.theme(), line.y);
        self.render_lifelines_now(buffer, line);
        let envelope = &flight.envelope;
        let selected = self.rows.selected_item() == DiagramItem::Flight(envelope.id);
        let style = kind_style(theme, envelope.message.kind());
        let style = if selected { style.patch(theme.selection()) } else { style };
        let look = Look { fate: Fate::InFlight, line: theme.dim(), label: style };
        let labels = labels::labels(self.cx.view(), envelope);
        let sender = envelope.id.sender;
        match (lanes.end(sender), lanes.end(envelope.to)) {
            // A message from a hidden lane enters at the edge.
            (End::Hidden, to) => {
                let from =
                    if sender.index() < envelope.to.index() { End::Left } else { End::Right };
                let named: Vec<String> =
                    labels.iter().map(|label| format!("{sender}: {label}")).collect();
                arrow::draw(buffer, lanes, y, (from, to), &named, look);
            }
            (from, to) if arrow::is_off((from, to)) => {
                arrow::at_edge(buffer, lanes, y, from, &envelope.to_string(), style);
            }
            ends => arrow::draw(buffer, lanes, y, ends, &labels, look),
        }
        let by = match flight.held {
            Some(HeldBy::Rule) => "rule",
            Some(HeldBy::Delay(_)) if self.cx.view().conditions.is_only_slowed(envelope) => "slow",
            Some(HeldBy::Delay(_)) => "late",
            Some(HeldBy::Pause) => "held",
            None => "",
        };
        let (mark, by_style) =
            if selected { (glyphs::SELECTED, theme.selection()) } else { (" ", theme.dim()) };
        arrow::put(buffer, lanes, line.x, y, mark, theme.accent());
        let width = usize::from(gutter(self.cx.view())).saturating_sub(2);
        arrow::write(buffer, lanes, line.x + 1, y, &text::left(by, width), by_style);
    }
}
