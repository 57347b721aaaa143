//! The cells of a diagram: a row for each lane, and for each column the room that its labels need.

use std::collections::BTreeSet;

use ratatui::layout::{Position, Rect};

use crate::cells::text;
use crate::panes::space_time::labels;
use epaxos_analysis::diagram::{Colours, Diagram, Fate, Item, Mark};
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};

/// A diagram in an area. If it is too wide, its end is visible.
pub(super) struct Geometry {
    pub diagram: Diagram,
    pub colours: Colours,
    /// The cells to the right of the names of the lanes.
    pub area: Rect,
    /// The place of each column, from the left edge of the area. It is negative beyond that edge.
    columns: Vec<i32>,
}

impl Geometry {
    /// Places a diagram with at most `pitch` cells from one column to the next. They move closer if `whole` and the
    /// commands at the same time then fit.
    pub(super) fn new(
        diagram: Diagram,
        colours: Colours,
        area: Rect,
        pitch: u16,
        whole: Option<InstanceId>,
    ) -> Self {
        let room = i32::from(area.width);
        let first = whole.and_then(|id| first_column(&diagram, id));
        let mut placed = place(&diagram, pitch);
        if let Some(first) = first {
            let fits = |(columns, end): &(Vec<i32>, i32)| end - columns[first] < room;
            let mut closer = (PITCH_MIN..pitch).rev().map(|pitch| place(&diagram, pitch));
            if !fits(&placed) {
                placed = closer.find(fits).unwrap_or(placed);
            }
        }
        let (mut columns, end) = placed;
        let shift = (end - room).max(0);
        for x in &mut columns {
            *x -= shift;
        }
        Self { diagram, colours, area, columns }
    }

    /// Returns the column of the screen for a column of the diagram. It may lie outside the area.
    pub(super) fn x(&self, column: usize) -> i32 {
        i32::from(self.area.x) + self.columns[column]
    }

    /// Returns the row of a replica's line, unless it is hidden.
    pub(super) fn y(&self, replica: ReplicaId) -> Option<u16> {
        let lanes = &self.diagram.lanes;
        let index = u16::try_from(lanes.iter().position(|lane| lane.replica == replica)?).ok()?;
        let gaps = u16::try_from(lanes.len() - 1).ok()?.max(1);
        // The clients of the outer lanes stand outside, unless the lanes would then touch.
        let margin = u16::from(self.area.height >= gaps * 3 / 2 + 3);
        let span = self.area.height.saturating_sub(1 + 2 * margin);
        // Equal distances keep the arrows straight to the eye. Only a low area needs every row.
        let span = if span >= 2 * gaps { (span / gaps).min(GAP_MAX) * gaps } else { span };
        let top = self.area.y + (self.area.height - span).saturating_sub(1) / 2;
        Some(top + (index * span + gaps / 2) / gaps)
    }

    /// Returns the cell of a mark, if it is visible. A lost message ends before the line of its receiver.
    pub(super) fn cell(&self, mark: &Mark) -> Option<Position> {
        let mut y = self.y(mark.lane)?;
        if let Some(sender) = mark.arrow.and_then(|arrow| self.y(arrow.from))
            && mark.has_fate(Fate::Lost)
            && sender.abs_diff(y) > 1
        {
            y = if sender < y { y - 1 } else { y + 1 };
        }
        let cell = Position::new(u16::try_from(self.x(mark.column)).ok()?, y);
        self.area.contains(cell).then_some(cell)
    }

    pub(super) fn shows(&self, item: Item) -> bool {
        self.diagram.marks.iter().any(|mark| mark.item == item && self.cell(mark).is_some())
    }

    /// Returns the mark that is nearest to a cell, if one is near.
    pub(super) fn mark_at(&self, at: Position) -> Option<&Mark> {
        let distance = |mark: &Mark| {
            let cell = self.cell(mark)?;
            // A row is about as high as two columns are wide.
            Some(cell.x.abs_diff(at.x) + 2 * cell.y.abs_diff(at.y)).filter(|cells| *cells <= REACH)
        };
        let near = self.diagram.marks.iter().filter_map(|mark| Some((distance(mark)?, mark)));
        near.min_by_key(|(distance, _)| *distance).map(|(_, mark)| mark)
    }
}

/// Returns the first column of an instance, and of those that it overlaps.
fn first_column(diagram: &Diagram, id: InstanceId) -> Option<usize> {
    let own = diagram.marks.iter().find(|mark| mark.instance == Some(id))?.column;
    let later = diagram.marks.iter().filter(|mark| mark.column > own);
    let overlapping: BTreeSet<_> = later.filter_map(|mark| mark.instance).chain([id]).collect();
    let overlaps = |mark: &&Mark| mark.instance.is_some_and(|id| overlapping.contains(&id));
    diagram.marks.iter().find(overlaps).map(|mark| mark.column)
}

/// Returns the place of each column, and the end of the last label. No two labels on a line touch. Each gets its
/// room also while it is dim, so that the picture stays when the selection changes.
fn place(diagram: &Diagram, pitch: u16) -> (Vec<i32>, i32) {
    let width = |words: &str| i32::try_from(text::width(words)).unwrap_or(0);
    let mut columns = vec![0];
    let mut lane_ends = [0; REPLICAS_MAX];
    let mut end = 0;
    let mut rest = &diagram.marks[..];
    for column in 1..diagram.columns {
        let own;
        (own, rest) = rest.split_at(rest.partition_point(|mark| mark.column <= column));
        let distance = if column == 1 { 1 } else { i32::from(pitch) };
        let after_labels = own.iter().map(|mark| lane_ends[mark.lane.index()] + 1);
        let x = after_labels.fold(columns[column - 1] + distance, i32::max);
        for mark in own {
            lane_ends[mark.lane.index()] = x + width(&labels::on_line(mark, true));
            let request = mark.request.as_deref();
            let answer = mark.answer.as_ref().map(|(words, _)| words.as_str());
            let client = request.or(answer).map_or(0, |words| labels::CLIENT_ARROW + width(words));
            end = end.max(lane_ends[mark.lane.index()]).max(x + client);
        }
        columns.push(x);
    }
    (columns, end)
}

/// The least number of cells from one column to the next.
pub(super) const PITCH_MIN: u16 = 3;

/// The most rows from one line to the next.
const GAP_MAX: u16 = 7;

/// How many cells from a mark a click still selects it.
const REACH: u16 = 8;
