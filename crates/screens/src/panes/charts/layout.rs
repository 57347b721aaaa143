//! The parts of the dashboard. A low pane leaves out the table of the replicas first, and then the tail.

use ratatui::layout::{Margin, Rect};

use crate::cells::area::{take_bottom, take_top};
use crate::model::context::Context;

/// The parts from the upper edge to the lower one, without the sides of the frame. One that has no room is empty.
pub(super) struct Areas {
    pub figures: Rect,
    pub commands: Rect,
    pub latency_heading: Rect,
    pub latency: Rect,
    pub axis: Rect,
    pub tail_heading: Rect,
    pub tail: Rect,
    pub work_heading: Rect,
    pub work: Rect,
    pub bottom: Rect,
}

impl Areas {
    pub(super) fn of(pane: Rect, figure_lines: usize, cx: &Context) -> Self {
        let table = u16::try_from(cx.view().replicas.len()).unwrap_or(u16::MAX).saturating_add(1);
        let has_table = pane.height > ROWS_WITHOUT_TABLE.saturating_add(table);
        let tail_rows = match pane.height {
            0..ROWS_FOR_TAIL => 0,
            ROWS_FOR_TAIL..ROWS_FOR_TALL_TAIL => 5,
            _ => 7,
        };
        let mut rest = pane.inner(Margin::new(1, 0));
        let bottom = take_bottom(&mut rest, 1);
        let work = take_bottom(&mut rest, if has_table { table } else { 0 });
        let work_heading = take_bottom(&mut rest, u16::from(has_table));
        let tail = take_bottom(&mut rest, tail_rows);
        let tail_heading = take_bottom(&mut rest, u16::from(tail_rows > 0));
        // With room, the marks have a row of their own.
        let axis_rows = 1 + u16::from(rest.height >= ROWS_FOR_MARKS);
        let axis = take_bottom(&mut rest, axis_rows);
        // The latency gives up the row for a second line of figures, so that a stall moves nothing else.
        let commands_rows = (rest.height.saturating_sub(2) * 2 / 5).max(1);
        let figures = take_top(&mut rest, 1 + u16::from(figure_lines > 1));
        let commands = take_top(&mut rest, commands_rows);
        let latency_heading = take_top(&mut rest, 1);
        Self {
            figures,
            commands,
            latency_heading,
            latency: rest,
            axis,
            tail_heading,
            tail,
            work_heading,
            work,
            bottom,
        }
    }
}

/// The heights of the pane from which it has the tail, and more of its bars.
const ROWS_FOR_TAIL: u16 = 16;
const ROWS_FOR_TALL_TAIL: u16 = 40;

/// The rows that the other parts keep beside the table.
const ROWS_WITHOUT_TABLE: u16 = 22;

const ROWS_FOR_MARKS: u16 = 14;
