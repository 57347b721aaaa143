//! The positions of the lanes.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::panes::space_time::rows::SpaceTime;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

/// The columns of the lanes, for one size of the pane.
#[derive(Clone, Debug)]
pub(crate) struct Lanes {
    /// The area inside the frame of the pane.
    pub area: Rect,
    /// The column of the clients' lane.
    pub client: u16,
    /// The visible lanes with their columns.
    pub seen: Vec<(ReplicaId, u16)>,
    /// The lanes beyond the left edge.
    pub left: Vec<ReplicaId>,
    /// The lanes beyond the right edge.
    pub right: Vec<ReplicaId>,
}

/// The position of an end of an arrow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// In a column.
    At(u16),
    /// Beyond the left edge.
    Left,
    /// Beyond the right edge.
    Right,
    /// In a hidden lane.
    Hidden,
}

impl Lanes {
    /// Places the lanes in an area. The lane of the selected item is visible, or else the selected lane.
    pub(crate) fn of(rows: &SpaceTime, view: &View, area: Rect) -> Self {
        let lanes = rows.lanes(view.replicas.len());
        let client = area.x + gutter(view) + 1;
        let room = area.right().saturating_sub(client + MARGIN);
        let count = u16::try_from(lanes.len()).unwrap_or(u16::MAX).max(1);
        let fitting = (room / SPACING_LEAST).clamp(1, count);
        let spacing = (room / fitting).clamp(1, SPACING_MOST);
        let receiver = rows.receiver(view).and_then(|id| lanes.iter().position(|it| *it == id));
        let pointed = receiver.unwrap_or(rows.lane.index.min(lanes.len().saturating_sub(1)));
        let first = (pointed + 1).saturating_sub(usize::from(fitting));
        let seen = lanes.iter().skip(first).take(usize::from(fitting));
        let seen: Vec<_> =
            (1..).zip(seen).map(|(place, id)| (*id, client + place * spacing)).collect();
        let right = lanes.iter().skip(first + seen.len()).copied().collect();
        Self { area, client, left: lanes[..first].to_vec(), seen, right }
    }

    /// Returns the position of a replica's lane.
    pub(crate) fn end(&self, replica: ReplicaId) -> End {
        match self.seen.iter().find(|(id, _)| *id == replica) {
            Some((_, column)) => End::At(*column),
            None if self.left.contains(&replica) => End::Left,
            None if self.right.contains(&replica) => End::Right,
            None => End::Hidden,
        }
    }

    /// Whether a cell lies in the pane and in the buffer.
    pub(crate) fn contains(&self, buffer: &Buffer, x: u16, y: u16) -> bool {
        self.area.contains((x, y).into()) && buffer.area.contains((x, y).into())
    }
}

/// Returns the width of the column with the step numbers and the mark of the selected event.
pub(crate) fn gutter(view: &View) -> u16 {
    let digits = view.log.len().max(100).ilog10() + 1;
    u16::try_from(digits).unwrap_or(u16::MAX).saturating_add(3)
}

/// The minimum distance between lanes. A short label fits in between.
pub(crate) const SPACING_LEAST: u16 = 10;

/// The maximum distance between lanes. Longer arrows are hard to follow.
const SPACING_MOST: u16 = 24;

/// The free columns at the right edge.
const MARGIN: u16 = 4;
