//! The panes of a lesson in a web page, which shows the text beside them.

use ratatui::layout::{Rect, Size};

use crate::cells::area::{split, take_bottom, take_top};
use crate::command::ids::PaneId;
use crate::screens::layout::lesson::{DEFAULT, diagram_width, focus_order, panes_of};
use crate::screens::layout::request::{LayoutRequest, Panes};

/// The lesson is among the visible panes, but has no cells. Neither have the held messages of a challenge,
/// whose moves are buttons.
pub(super) fn lesson_panes(area: Rect, request: LayoutRequest) -> Panes {
    let lesson = request.lesson;
    let is_button = |pane| lesson.is_challenge && pane == PaneId::Messages;
    let mut named = panes_of(lesson.panes, request);
    if lesson.is_challenge {
        let own = named.into_iter().find(|pane| *pane != PaneId::Cluster && !is_button(*pane));
        named = vec![PaneId::Cluster, own.unwrap_or(PaneId::Logs)];
    } else if named.is_empty() {
        named = DEFAULT.to_vec();
    }
    let order = focus_order(&named);
    let has_cluster = named.contains(&PaneId::Cluster);
    let is_focus_shown = order[1..].contains(&request.focus) && !is_button(request.focus);
    let focus = is_focus_shown.then_some(request.focus);
    // A focused pane without a place takes that of the least important one.
    let keep = |named: &mut Vec<PaneId>, count: u16| {
        named.truncate(count.into());
        if let Some(focus) = focus.filter(|focus| !named.contains(focus)) {
            named.pop();
            named.push(focus);
        }
    };
    keep(&mut named, if request.zoomed { 1 } else { (area.height / PANE_HEIGHT).clamp(1, 3) });
    let pair = match named[..] {
        [PaneId::Cluster, other] | [other, PaneId::Cluster] => {
            keep(&mut named, 1);
            with_cluster(area, other, request.replicas)
        }
        _ => None,
    };
    if named.len() == 1 && has_cluster && lesson.is_moving && focus.is_none() {
        named = vec![PaneId::Cluster];
    }
    let mut panes = pair.unwrap_or_else(|| stacked(area, &named, request.replicas));
    panes.push((PaneId::Lesson, Rect::ZERO));
    (order, panes)
}

/// Puts a pane below the cluster, or else beside it. `None` if the cluster would be too small.
fn with_cluster(mut area: Rect, other: PaneId, replicas: u16) -> Option<Vec<(PaneId, Rect)>> {
    let (rows, columns) = match other {
        PaneId::Graph => ((area.height / 3).max(10), Some((area.width * 2 / 5).max(38))),
        PaneId::SpaceTime => ((area.height / 2).max(12), Some(diagram_width(replicas))),
        PaneId::Logs | PaneId::Trace => ((area.height / 4).max(6), None),
        _ => (replicas + 3, None),
    };
    let own = if area.height >= rows + CLUSTER.height {
        take_bottom(&mut area, rows)
    } else {
        let width = area.width.checked_sub(columns?).filter(|width| *width >= CLUSTER.width)?;
        let beside;
        (area, beside) = split(area, width);
        beside
    };
    Some(vec![(PaneId::Cluster, area), (other, own)])
}

/// Puts panes above each other. Tables and short lists get the rows that they need, and drawings the rest.
fn stacked(mut area: Rect, panes: &[PaneId], replicas: u16) -> Vec<(PaneId, Rect)> {
    let count = u16::try_from(panes.len()).unwrap_or(u16::MAX);
    let list = replicas.saturating_add(3).min(area.height / count);
    let is_list = |pane: &PaneId| {
        matches!(
            pane,
            PaneId::Logs | PaneId::Instances | PaneId::Messages | PaneId::Sites | PaneId::TimeScale
        )
    };
    let lists: u16 = panes.iter().map(|pane| u16::from(is_list(pane))).sum();
    let drawing = (area.height - lists * list) / (count - lists).max(1);
    let place = |pane: &PaneId| {
        let height = if is_list(pane) { list } else { drawing };
        (*pane, take_top(&mut area, if panes.last() == Some(pane) { u16::MAX } else { height }))
    };
    panes.iter().map(place).collect()
}

/// The least size of the cluster beside another pane.
const CLUSTER: Size = Size::new(38, 12);

/// The rows that each further pane needs.
const PANE_HEIGHT: u16 = 8;
