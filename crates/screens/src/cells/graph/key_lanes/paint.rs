//! Paints the lanes of the keys into cells.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::cells::glyphs;
use crate::cells::graph::geometry::point;
use crate::cells::graph::key_lanes::links::Group;
use crate::cells::graph::key_lanes::{KeyLanes, Lane};
use crate::cells::graph::paint::GraphPainter;
use crate::cells::theme::Theme;
use epaxos_protocol::terms::id::InstanceId;

impl KeyLanes {
    /// Paints the picture into an area of its size, and marks an instance if it is in sight.
    pub(crate) fn paint(
        &self,
        buffer: &mut Buffer,
        area: Rect,
        theme: Theme,
        marked: Option<InstanceId>,
    ) {
        let mut painter = GraphPainter { buffer, area, theme, ascii: false };
        for y in 0..area.height {
            painter.text(point(self.divider, y.into()), "┊", theme.dim());
        }
        for lane in &self.lanes {
            painter.text(point(0, lane.rows.y), &lane.name, theme.strong());
            nodes(&mut painter, lane, marked);
            lines(&mut painter, lane);
            arcs(&mut painter, lane);
        }
    }
}

fn nodes(painter: &mut GraphPainter, lane: &Lane, marked: Option<InstanceId>) {
    let theme = painter.theme;
    for node in &lane.nodes {
        let style = node.phase.map_or(theme.dim(), |phase| theme.phase(phase));
        let style = if marked == Some(node.id) { style.patch(theme.selection()) } else { style };
        painter.text(point(node.area.x, node.area.y), &node.label, style);
        if lane.rows.has_commands {
            painter.text(point(node.area.x, node.area.y + 1), &node.command, theme.dim());
        }
    }
}

/// Returns the brackets of a group. Instances without an edge need them only to share an arrow.
fn brackets(lane: &Lane, group: &Group) -> Option<[&'static str; 2]> {
    let has_arrow = |at: usize| lane.links.heads.get(at).is_some_and(|heads| heads.left);
    if group.is_cycle {
        return Some(["[", "]"]);
    }
    let shares_arrow = has_arrow(group.nodes.start) || has_arrow(group.nodes.end);
    (group.nodes.len() > 1 && shares_arrow).then_some(["{", "}"])
}

/// Draws all that stands between the labels of a lane.
fn lines(painter: &mut GraphPainter, lane: &Lane) {
    let theme = painter.theme;
    let y = lane.rows.y;
    // The first and the last column of each node, with its brackets.
    let mut ends: Vec<_> =
        lane.nodes.iter().map(|node| [node.area.x, node.area.end() - 1]).collect();
    for group in &lane.links.groups {
        let Some([open, close]) = brackets(lane, group) else { continue };
        let style = if group.is_cycle { theme.strong() } else { theme.dim() };
        let first = group.nodes.start;
        let last = group.nodes.end - 1;
        ends[first][0] -= 1;
        ends[last][1] += 1;
        painter.text(point(ends[first][0], y), open, style);
        painter.text(point(ends[last][1], y), close, style);
        if !group.is_cycle {
            continue;
        }
        for x in ends[first][0]..=ends[last][1] {
            if let Some(cell) = painter.cell(point(x, y)) {
                cell.set_style(theme.band());
            }
        }
    }
    for (at, (node, heads)) in lane.nodes.iter().zip(&lane.links.heads).enumerate() {
        let end = ends[at][0] - 1;
        let start = at.checked_sub(1).map_or(end, |before| ends[before][1] + 1);
        let gap = node.follows_gap.then_some((start + end + 1) / 2);
        for x in start..=end {
            let sign = match () {
                () if x == start && heads.left => '◄',
                () if x == end && heads.right => '►',
                () if gap == Some(x) => glyphs::CUT,
                () if heads.left || heads.right => '─',
                () => continue,
            };
            if let Some(cell) = painter.cell(point(x, y)) {
                cell.set_char(sign).set_style(theme.dim());
            }
        }
    }
}

fn arcs(painter: &mut GraphPainter, lane: &Lane) {
    let theme = painter.theme;
    for (from, to) in &lane.links.arcs {
        // Two arcs may meet at one label, each above its own half.
        let start = lane.nodes[*from.min(to)].area.x + 2;
        let end = lane.nodes[*from.max(to)].area.x + 1;
        let shaft = "─".repeat(usize::try_from(end - start - 1).unwrap_or(0));
        let (arc, style) = if from < to {
            (format!("╭{shaft}▼"), theme.strong())
        } else {
            (format!("▼{shaft}╮"), theme.dim())
        };
        painter.text(point(start, lane.rows.y - 1), &arc, style);
    }
}
