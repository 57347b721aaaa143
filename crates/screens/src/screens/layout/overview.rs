//! The panes of the first screen. Logs, dependencies, messages and the trace are visible in every
//! terminal from 80x24 on.

use ratatui::layout::Rect;

use crate::cells::area::{SizeClass, split, take_bottom, take_top};
use crate::command::ids::PaneId;
use crate::screens::layout::request::{LayoutRequest, Panes, TALL, WIDE};

/// The panes in the order of the focus. The last two are tables, which appear only with the focus.
pub(super) const ORDER: &[PaneId] = &[
    PaneId::Cluster,
    PaneId::Logs,
    PaneId::Graph,
    PaneId::Messages,
    PaneId::Trace,
    PaneId::Detail,
    PaneId::Counters,
    PaneId::Replicas,
    PaneId::Instances,
];

pub(super) fn panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    let is_tall = size == SizeClass::Small && area.height >= TALL;
    let order = if size == SizeClass::Large || is_tall { ORDER } else { &ORDER[1..] };
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::Logs };
    let request = LayoutRequest { focus, ..request };
    let panes = match size {
        _ if request.zoomed => vec![(focus, area)],
        SizeClass::Large => large(area, request),
        SizeClass::Compact => compact(area, request),
        _ if is_tall => tall(area, request),
        _ => vec![(focus, area)],
    };
    (order, panes)
}

/// Whether the list of held messages is visible.
fn shows_held(request: LayoutRequest) -> bool {
    request.focus == PaneId::Messages || request.is_holding && request.focus != PaneId::Detail
}

fn large(area: Rect, request: LayoutRequest) -> Vec<(PaneId, Rect)> {
    let (mut middle, mut panes) = (area, Vec::new());
    let has_tables = matches!(request.focus, PaneId::Replicas | PaneId::Instances);
    let least = if has_tables { request.replicas.saturating_add(3) } else { 0 };
    let top = take_top(&mut middle, (area.height / 3).max(least));
    let mut bottom = take_bottom(&mut middle, area.height.saturating_sub(6) * 3 / 10);
    // The commands in the logs matter more than the place of the picture.
    let ring = (top.height * 3).min(area.width * 7 / 30);
    let is_crowded = area.width - ring < request.replicas.saturating_mul(LOG) + 2;
    if has_tables {
        let (replicas, instances) = split(top, REPLICAS);
        panes.extend([(PaneId::Replicas, replicas), (PaneId::Instances, instances)]);
    } else if is_crowded {
        let cluster;
        (cluster, bottom) = split(bottom, ring);
        panes.extend([(PaneId::Cluster, cluster), (PaneId::Logs, top)]);
    } else {
        let (cluster, logs) = split(top, ring);
        panes.extend([(PaneId::Cluster, cluster), (PaneId::Logs, logs)]);
    }
    let (graph, mut side) = split(middle, area.width - SIDE.max(area.width * 3 / 8));
    panes.push((PaneId::Graph, graph));
    // The whole description of an instance also needs the room of the counters.
    if request.focus == PaneId::Detail && side.height < BOTH {
        let (trace, below) = split(bottom, bottom.width - side.width);
        panes.extend([(PaneId::Trace, trace), (PaneId::Detail, side.union(below))]);
        return panes;
    }
    if side.height >= BOTH && (request.is_holding || request.focus == PaneId::Messages) {
        panes.push((PaneId::Messages, take_top(&mut side, middle.height * 2 / 5)));
        panes.push((PaneId::Detail, side));
    } else {
        panes.push((if shows_held(request) { PaneId::Messages } else { PaneId::Detail }, side));
    }
    let counters = match area.width {
        WIDE.. => side.width,
        _ if bottom.width < area.width => COUNTERS,
        width => width / 3,
    };
    let (trace, counters) = split(bottom, bottom.width - counters);
    panes.extend([(PaneId::Trace, trace), (PaneId::Counters, counters)]);
    panes
}

fn compact(area: Rect, request: LayoutRequest) -> Vec<(PaneId, Rect)> {
    let mut rest = area;
    let band = area.height.saturating_sub(3) / 3;
    if matches!(request.focus, PaneId::Replicas | PaneId::Instances | PaneId::Detail) {
        let (trace, counters) = split(take_bottom(&mut rest, band), area.width - COUNTERS);
        return vec![(PaneId::Trace, trace), (PaneId::Counters, counters), (request.focus, rest)];
    }
    // Each row of panes ends on the upper edge of the next one. The graph has words on its lower edge, so it
    // comes last.
    let mut take_row = |height| Rect { height: height + 1, ..take_top(&mut rest, height) };
    let logs = take_row(area.height.saturating_add(1) / 3);
    let (trace, counters) = split(take_row(band), area.width - COUNTERS);
    let mut panes =
        vec![(PaneId::Logs, logs), (PaneId::Trace, trace), (PaneId::Counters, counters)];
    if shows_held(request) {
        let (graph, held) = split(rest, area.width - HELD);
        panes.extend([(PaneId::Graph, graph), (PaneId::Messages, held)]);
    } else {
        panes.push((PaneId::Graph, rest));
    }
    panes
}

/// Puts the cluster, the logs and one more pane above each other.
fn tall(area: Rect, request: LayoutRequest) -> Vec<(PaneId, Rect)> {
    let third = match request.focus {
        PaneId::Cluster | PaneId::Logs if request.is_holding => PaneId::Messages,
        PaneId::Cluster | PaneId::Logs => PaneId::Graph,
        other => other,
    };
    let mut rest = area;
    let (cluster, logs) =
        (take_top(&mut rest, area.height / 3), take_top(&mut rest, area.height / 4));
    vec![(PaneId::Cluster, cluster), (PaneId::Logs, logs), (third, rest)]
}

/// The width in which the log of one replica shows whole commands.
const LOG: u16 = 15;

/// The least widths of panes.
const REPLICAS: u16 = 64;
const SIDE: u16 = 54;
pub(super) const HELD: u16 = 43;
const COUNTERS: u16 = 26;

/// The height from which the held messages and the selected instance are both visible.
const BOTH: u16 = 20;
