//! The panes of the screen Metrics. The dashboard comes first, and the others appear with the focus.

use ratatui::layout::Rect;

use crate::cells::area::{SizeClass, split, take_bottom, take_top};
use crate::command::ids::PaneId;
use crate::screens::layout::request::{LayoutRequest, Panes};

pub(super) fn panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    let order: &[PaneId] = if request.has_sites {
        &[PaneId::Charts, PaneId::Metrics, PaneId::Sites, PaneId::Clients]
    } else {
        &[PaneId::Charts, PaneId::Metrics, PaneId::Clients]
    };
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::Charts };
    let sites = if request.has_sites { request.replicas.saturating_add(3) } else { 0 };
    let is_low = size == SizeClass::Compact && area.height < sites + CHARTS_ROWS;
    if request.zoomed
        || matches!(size, SizeClass::Small | SizeClass::None)
        || is_low && matches!(focus, PaneId::Charts | PaneId::Clients)
    {
        return (order, vec![(focus, area)]);
    }
    let mut rest = area;
    let mut panes = Vec::new();
    if request.has_sites {
        panes.push((PaneId::Sites, take_top(&mut rest, sites)));
    }
    let second = match focus {
        PaneId::Clients => Some(PaneId::Clients),
        _ => (focus == PaneId::Metrics || is_low).then_some(PaneId::Metrics),
    };
    let beside = (30 + 7 * request.replicas).max(88);
    if area.width >= beside + CHARTS_COLUMNS {
        let (charts, other) = split(rest, area.width - beside);
        panes.extend([(PaneId::Charts, charts), (second.unwrap_or(PaneId::Clients), other)]);
    } else if second == Some(PaneId::Clients) && rest.height >= CHARTS_ROWS + CLIENTS_ROWS {
        let rows = (rest.height - CHARTS_ROWS).min(rest.height / 2);
        let clients = take_bottom(&mut rest, rows);
        panes.extend([(PaneId::Charts, rest), (PaneId::Clients, clients)]);
    } else {
        panes.push((second.unwrap_or(PaneId::Charts), rest));
    }
    (order, panes)
}

/// The least room that the dashboard needs beside another pane.
const CHARTS_ROWS: u16 = 18;
const CHARTS_COLUMNS: u16 = 80;

const CLIENTS_ROWS: u16 = 10;
