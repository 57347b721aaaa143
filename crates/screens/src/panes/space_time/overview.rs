//! The diagram with hundreds of events at once: a sloping line for each message.

use ratatui::layout::Rect;
use ratatui::style::Color;
use ratatui::symbols::Marker;
use ratatui::widgets::canvas::{Canvas, Line};

use crate::panes::space_time::diagram::Diagram;
use crate::panes::space_time::lanes::End;
use crate::panes::space_time::rows::OVERVIEW_EVENTS;
use crate::widgets::frame::Frame;
use epaxos_observe::causality::CausalOrder;
use epaxos_observe::events::cluster_event::StepInput;

/// Draws the messages of as many rows as fit, from the first visible one. Time runs down. A line
/// leads from the row in which a message was sent to the row in which it arrived.
pub(crate) fn render(frame: &mut Frame, area: Rect, diagram: &Diagram) {
    let Diagram { rows: list, cx, lanes, .. } = diagram;
    let theme = cx.theme();
    let first = list.place().offset;
    let rows = list.rows();
    // A few events spread over the whole height.
    let most = usize::from(area.height) * OVERVIEW_EVENTS;
    let left = rows.len().saturating_sub(first);
    let count = left.clamp(usize::from(area.height).min(most), most.max(1));
    let selected = list.entry(cx.view());
    let mut messages = Vec::new();
    for (index, row) in rows.iter().enumerate().skip(first).take(count) {
        let Some(entry) = cx.view().log.get(row.entry).filter(|_| row.reply.is_none()) else {
            continue;
        };
        let Some(message) = entry.step.input.message() else { continue };
        let (End::At(from), End::At(to)) = (lanes.end(message.id.sender), lanes.end(message.to))
        else {
            continue;
        };
        let sent = entry.cause.map(|cause| rows.partition_point(|row| row.entry < cause));
        let start = sent.unwrap_or(index).max(first) - first;
        let colour = match &entry.step.input {
            StepInput::Drop(_) | StepInput::Lose(_) => theme.bad().fg,
            _ => match selected.map(|selected| entry.moment.order(&selected.moment)) {
                Some(CausalOrder::Same) => theme.notable().fg,
                Some(CausalOrder::Concurrent) if list.cone => continue,
                _ => theme.accent().fg,
            },
        };
        messages.push((from, start, to, index - first, colour.unwrap_or(Color::Reset)));
    }
    let height = f64::from(u32::try_from(count).unwrap_or(u32::MAX).max(1));
    let canvas = Canvas::default()
        .marker(if cx.settings.ascii { Marker::Dot } else { Marker::Braille })
        .x_bounds([0.0, f64::from(area.width.max(1))])
        .y_bounds([0.0, height])
        .paint(|context| {
            for (_, column) in &lanes.seen {
                let x = f64::from(column.saturating_sub(area.x)) + 0.5;
                let (top, bottom) = (height, 0.0);
                context.draw(&Line { x1: x, y1: top, x2: x, y2: bottom, color: Color::DarkGray });
            }
            context.layer();
            for (from, start, to, end, color) in &messages {
                let place =
                    |row: &usize| height - f64::from(u32::try_from(*row).unwrap_or(u32::MAX));
                context.draw(&Line {
                    x1: f64::from(from.saturating_sub(area.x)) + 0.5,
                    y1: place(start),
                    x2: f64::from(to.saturating_sub(area.x)) + 0.5,
                    y2: place(end),
                    color: *color,
                });
            }
        });
    frame.render_widget(canvas, area);
}
