//! The panes of the first screen. Logs, dependencies, messages and the trace are visible in every
//! terminal from 80x24 on.
//!
//! The logs and the graph take the rows that the run needs, and the trace gets the rest. That need grows only with a
//! proposal, so no pane moves while messages are delivered.

use ratatui::layout::{Rect, Size};

use crate::cells::area::{SizeClass, split, take_bottom, take_top};
use crate::command::ids::PaneId;
use crate::screens::layout::request::{LayoutRequest, Panes, TALL};

/// The panes in the order of the focus. Those without a place of their own appear only with the focus.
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
    let has_cluster = is_tall || size == SizeClass::Large && has_room_for_cluster(area);
    let order = if has_cluster { ORDER } else { &ORDER[1..] };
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

/// Whether the four views leave room for the picture of the cluster.
pub(crate) fn has_room_for_cluster(area: Rect) -> bool {
    area.width >= CLUSTER_FROM && area.height >= ROOMY
}

/// Whether the list of held messages is visible.
fn shows_held(request: LayoutRequest) -> bool {
    request.focus == PaneId::Messages || request.is_holding && request.focus != PaneId::Detail
}

/// Puts the logs across the top, the graph and the trace to the left, and the explanation to the right.
fn large(mut area: Rect, request: LayoutRequest) -> Vec<(PaneId, Rect)> {
    let has_cluster = has_room_for_cluster(area);
    let height = area.height;
    let entries = request.content.instances.saturating_mul(2).clamp(4, (height / 4).max(4));
    let top = match request.focus {
        PaneId::Replicas => request.replicas,
        PaneId::Instances => request.replicas.max(height / 3),
        _ => entries,
    };
    let top = take_top(&mut area, top.saturating_add(FRAME + 1));
    let is_table = matches!(request.focus, PaneId::Replicas | PaneId::Instances);
    let mut panes = vec![(if is_table { request.focus } else { PaneId::Logs }, top)];

    let side_width = (area.width * 3 / 8).clamp(SIDE_MIN, SIDE_MAX);
    let (mut left, mut side) = split(area, area.width - side_width);
    // A selected instance has a dependency in each row of the log, and each needs a row.
    let most = (height * 3 / 11).max(request.replicas + 2).max(GRAPH_ROWS_MIN);
    let lanes = (2 * request.content.leaders + 1).clamp(GRAPH_ROWS_MIN, most);
    if has_cluster {
        let row = take_top(&mut left, lanes.max(RING.height) + FRAME);
        let (graph, cluster) = split(row, row.width - RING.width - FRAME);
        panes.extend([(PaneId::Graph, graph), (PaneId::Cluster, cluster)]);
    } else {
        panes.push((PaneId::Graph, take_top(&mut left, lanes + FRAME)));
    }
    panes.push((PaneId::Trace, left));

    let has_replicas = side_width == SIDE_MAX && height >= ROOMY;
    let counters = if has_replicas { COUNTER_ROWS_BY_REPLICA } else { COUNTER_ROWS };
    let counters = take_bottom(&mut side, counters + FRAME);
    if side.height >= BOTH && (request.is_holding || request.focus == PaneId::Messages) {
        let height = side.height / 2;
        panes.extend([(PaneId::Messages, take_top(&mut side, height)), (PaneId::Detail, side)]);
    } else {
        panes.push((if shows_held(request) { PaneId::Messages } else { PaneId::Detail }, side));
    }
    panes.push((PaneId::Counters, counters));
    panes
}

fn compact(area: Rect, request: LayoutRequest) -> Vec<(PaneId, Rect)> {
    let mut rest = area;
    let third = area.height.saturating_add(1) / 3;
    if matches!(request.focus, PaneId::Replicas | PaneId::Instances | PaneId::Detail) {
        let band = area.height.saturating_sub(3) / 3;
        let (trace, counters) = split(take_bottom(&mut rest, band), area.width - COUNTERS);
        return vec![(PaneId::Trace, trace), (PaneId::Counters, counters), (request.focus, rest)];
    }
    let is_welcome = request.content.is_welcome_due && !shows_held(request);
    let needs_rows = request.content.leaders > 2 || request.is_paused || shows_held(request);
    let lowest = if needs_rows { third + 1 } else { third - 1 };
    let [logs, graph, welcome] = if is_welcome { [3, 3, WELCOME] } else { [third, lowest, 0] };
    let band = area.height.saturating_sub(logs + graph + welcome);
    // Each row of panes ends on the upper edge of the next one. The graph has words on its lower edge, so it
    // comes last.
    let mut take_row = |height| Rect { height: height + 1, ..take_top(&mut rest, height) };
    let logs = take_row(logs);
    let (trace, counters) = split(take_row(band), area.width - COUNTERS);
    let mut panes =
        vec![(PaneId::Logs, logs), (PaneId::Trace, trace), (PaneId::Counters, counters)];
    if is_welcome {
        panes.extend([(PaneId::Graph, take_row(graph)), (PaneId::Detail, rest)]);
    } else if shows_held(request) {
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
        PaneId::Cluster | PaneId::Logs if request.content.is_welcome_due => PaneId::Detail,
        PaneId::Cluster | PaneId::Logs => PaneId::Graph,
        other => other,
    };
    let mut rest = area;
    let (cluster, logs) =
        (take_top(&mut rest, area.height / 3), take_top(&mut rest, area.height / 4));
    vec![(PaneId::Cluster, cluster), (PaneId::Logs, logs), (third, rest)]
}

/// The widths of panes.
const SIDE_MIN: u16 = 46;
const SIDE_MAX: u16 = 64;
pub(super) const HELD: u16 = 43;
const COUNTERS: u16 = 26;

/// The rows of a frame.
const FRAME: u16 = 2;

const GRAPH_ROWS_MIN: u16 = 5;

/// One row for each kind of message on the slow path, or a heading and two rows for each.
const COUNTER_ROWS: u16 = 5;
const COUNTER_ROWS_BY_REPLICA: u16 = 11;

/// The height of the welcome, in two columns.
const WELCOME: u16 = 7;

/// The height from which the held messages and the selected instance are both visible.
const BOTH: u16 = 24;

/// The height of all panes from which there is room to spare, and the width from which the cluster gets some of it.
const ROOMY: u16 = 42;
const CLUSTER_FROM: u16 = 180;

/// The picture of the cluster, without its frame.
const RING: Size = Size::new(30, 9);
