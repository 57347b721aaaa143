//! The layout of the lesson screen: the text, and the panes that its step names.

use std::sync::LazyLock;

use ratatui::layout::Rect;

use crate::cells::area::{SizeClass, split, take_bottom, take_top};
use crate::command::ids::PaneId;
use crate::screens::layout::overview::HELD;
use crate::screens::layout::request::{LayoutRequest, LessonNeeds, Panes, TALL};
use epaxos_core::lesson::side_pane::SidePane;

/// The panes beside a lesson, in the order of the focus and from top to bottom.
const SIDE: [PaneId; 11] = [
    PaneId::Cluster,
    PaneId::TimeScale,
    PaneId::SpaceTime,
    PaneId::Graph,
    PaneId::Counters,
    PaneId::Detail,
    PaneId::Instances,
    PaneId::Messages,
    PaneId::Trace,
    PaneId::Sites,
    PaneId::Logs,
];

/// The panes of a lesson that names none.
pub(super) const DEFAULT: &[PaneId] = &[PaneId::Cluster, PaneId::Trace];

/// The panes that the focus reaches in every lesson.
const USUAL: &[PaneId] = &[PaneId::Trace, PaneId::Instances, PaneId::Messages];

/// The least width of the text beside another pane.
const TEXT_WIDTH_MIN: u16 = 36;

/// The least width of the cluster or the graph beside the text.
const RING_WIDTH_MIN: u16 = 24;

/// The width of the ballots or the times beside the text.
const TABLE_WIDTH: u16 = 38;

/// The least height at which a pane shows anything useful.
const PANE_HEIGHT_MIN: u16 = 4;

/// The width at which the held messages beside the stage show their dependencies.
const HELD_WIDTH: u16 = 46;

/// The least height of the panes below the stage of a challenge.
const STRIP_MIN: u16 = 8;

pub(super) fn lesson_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    let lesson = request.lesson;
    if lesson.is_challenge {
        return challenge_panes(area, size, request);
    }
    let named = panes_of(lesson.panes, request);
    let named = if named.is_empty() { DEFAULT } else { &named };
    let order = focus_order(named);
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::Lesson };
    if request.zoomed || size == SizeClass::None || size == SizeClass::Small && area.height < TALL {
        return (order, vec![(focus, area)]);
    }
    let count = match size {
        SizeClass::Large => 3,
        SizeClass::Small => 2,
        _ => 1,
    };
    let mut shown: Vec<PaneId> = named.iter().copied().take(count).collect();
    if count == 1 && lesson.is_moving && named.contains(&PaneId::Cluster) {
        shown = vec![PaneId::Cluster];
    }
    // A focused pane without a place takes that of the least important one.
    if focus != PaneId::Lesson && !shown.contains(&focus) {
        shown.pop();
        shown.push(focus);
    }
    shown.sort_by_key(|pane| order.iter().position(|other| other == pane));
    let panes = match shown[..] {
        _ if size == SizeClass::Small => tall(area, &shown, lesson),
        [other] if size == SizeClass::Compact => compact(area, other, request),
        _ => large(area, shown, request.replicas),
    };
    (order, panes)
}

/// Returns the panes for names, in their order. With distant sites or a recovery, a name also stands for
/// the pane that shows the times or the ballots. Beside the cluster, a name stands for one pane.
pub(super) fn panes_of(named: &[SidePane], request: LayoutRequest) -> Vec<PaneId> {
    let lesson = request.lesson;
    let shares_room = named.len() > 1 && named.contains(&SidePane::Cluster);
    let panes = named.iter().map(|side| -> &[PaneId] {
        match side {
            SidePane::Cluster if request.has_sites && !shares_room => {
                &[PaneId::Sites, PaneId::Cluster]
            }
            SidePane::Cluster => &[PaneId::Cluster],
            SidePane::SpaceTime if request.has_sites => &[PaneId::TimeScale, PaneId::SpaceTime],
            SidePane::SpaceTime => &[PaneId::SpaceTime],
            SidePane::Instances if lesson.has_recovery => &[PaneId::Detail, PaneId::Instances],
            SidePane::Instances => &[PaneId::Instances],
            SidePane::Dependencies => &[PaneId::Graph],
            SidePane::Messages => &[PaneId::Counters],
            SidePane::Deliverable => &[PaneId::Messages],
            SidePane::Trace => &[PaneId::Trace],
            SidePane::Logs => &[PaneId::Logs],
        }
    });
    panes.flat_map(|own| if shares_room { &own[..1] } else { own }).copied().collect()
}

/// Puts a challenge above the cluster, the pane that it names, and the messages that the user moves. Where
/// only two of these fit, the cluster appears with the focus.
fn challenge_panes(mut area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    let challenge = request.lesson;
    let named = panes_of(challenge.panes, request);
    let order = focus_order(&[&named[..], &[PaneId::Cluster, PaneId::Logs]].concat());
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::Lesson };
    if request.zoomed || size == SizeClass::None {
        return (order, vec![(focus, area)]);
    }
    let height = (challenge.height)(area.width).min(area.height * 3 / 5);
    let mut panes = vec![(PaneId::Lesson, take_top(&mut area, height))];
    let has_stage = size == SizeClass::Large;
    let has_place = |pane| {
        matches!(pane, PaneId::Lesson | PaneId::Messages) || has_stage && pane == PaneId::Cluster
    };
    let shown = [focus].into_iter().chain(named).find(|pane| !has_place(*pane));
    let shown = shown.unwrap_or(PaneId::Logs);
    match size {
        SizeClass::Large => {
            let (mut stage, held) = split(area, area.width - HELD_WIDTH);
            let below = take_bottom(&mut stage, (area.height * 2 / 5).max(STRIP_MIN));
            panes.extend([(PaneId::Cluster, stage), (shown, below), (PaneId::Messages, held)]);
        }
        SizeClass::Compact => {
            let (beside, held) = split(area, area.width - HELD);
            panes.extend([(shown, beside), (PaneId::Messages, held)]);
        }
        _ if area.height >= 3 * PANE_HEIGHT_MIN => {
            let height = area.height / 2;
            panes.extend([(shown, take_top(&mut area, height)), (PaneId::Messages, area)]);
        }
        _ => panes.push((if shown == focus { shown } else { PaneId::Messages }, area)),
    }
    (order, panes)
}

/// Returns the lesson, the named panes and the usual ones. A [`Layout`](super::Layout) needs a list
/// that lives forever, so there is one for each set of panes.
pub(super) fn focus_order(named: &[PaneId]) -> &'static [PaneId] {
    static ORDERS: LazyLock<Vec<Vec<PaneId>>> = LazyLock::new(|| {
        let order = |set: usize| {
            let members = (0..SIDE.len()).filter(|bit| set >> bit & 1 == 1).map(|bit| SIDE[bit]);
            [PaneId::Lesson].into_iter().chain(members).collect()
        };
        (0..1 << SIDE.len()).map(order).collect()
    });
    let is_member = |bit: &usize| named.iter().chain(USUAL).any(|side| *side == SIDE[*bit]);
    &ORDERS[(0..SIDE.len()).filter(is_member).map(|bit| 1 << bit).sum::<usize>()]
}

/// Returns the width at which the space-time diagram shows all lanes.
pub(super) fn diagram_width(replicas: u16) -> u16 {
    replicas.saturating_mul(10).saturating_add(13)
}

/// Puts the logs and the sites across the bottom, and the other panes to the right of the text.
fn large(mut area: Rect, mut side: Vec<PaneId>, replicas: u16) -> Vec<(PaneId, Rect)> {
    let logs = side.pop_if(|pane| *pane == PaneId::Logs).map(|logs| {
        let height = area.height / if side.is_empty() { 2 } else { 4 };
        (logs, take_bottom(&mut area, height))
    });
    let list = replicas.saturating_add(3);
    let sites = side.pop_if(|pane| *pane == PaneId::Sites);
    let sites = sites.map(|sites| (sites, take_bottom(&mut area, list)));
    let diagram = if side.contains(&PaneId::SpaceTime) { diagram_width(replicas) } else { 0 };
    let has_stage = side.contains(&PaneId::Cluster) && side.len() <= 2;
    let text = if has_stage { area.width * 11 / 25 } else { area.width / 2 + 4 };
    let text = text.min(area.width.saturating_sub(diagram)).max(TEXT_WIDTH_MIN);
    let (mut text, mut right) = split(area, if side.is_empty() { area.width } else { text });
    // The diagram needs the whole height, so the cluster goes below the text.
    let stage = (has_stage && diagram > 0)
        .then(|| (side.remove(0), take_bottom(&mut text, area.height * 9 / 20)));
    let fixed = |pane: PaneId| match pane {
        PaneId::Instances => Some(list.min(area.height * 2 / 5)),
        PaneId::TimeScale => Some(list),
        PaneId::Messages | PaneId::Counters => Some(area.height * 3 / 10),
        PaneId::Graph | PaneId::Trace | PaneId::Detail if has_stage => Some(area.height / 3),
        PaneId::Cluster if has_stage => None,
        PaneId::Cluster => Some(11.min(area.height / 2)),
        _ => None,
    };
    // The panes without a fixed height share the rest. If there are none, the last pane gets it.
    let flexible = side.iter().filter(|pane| fixed(**pane).is_none()).map(|_| 1).sum::<u16>();
    let rest = area.height.saturating_sub(side.iter().filter_map(|pane| fixed(*pane)).sum());
    let mut panes = vec![(PaneId::Lesson, text)];
    for pane in &side {
        let height = fixed(*pane).unwrap_or_else(|| rest.div_ceil(flexible));
        let height = if side.last() == Some(pane) { area.height } else { height };
        panes.push((*pane, take_top(&mut right, height)));
    }
    panes.extend([stage, sites, logs].into_iter().flatten());
    panes
}

/// Puts the panes below the text, with equal heights. The question may take half of the rows.
fn tall(mut area: Rect, below: &[PaneId], lesson: LessonNeeds) -> Vec<(PaneId, Rect)> {
    let height = (lesson.height)(area.width).clamp(area.height * 2 / 5, area.height / 2);
    let mut panes = vec![(PaneId::Lesson, take_top(&mut area, height))];
    let height = area.height.div_ceil(if below.len() > 1 { 2 } else { 1 });
    panes.extend(below.iter().map(|pane| (*pane, take_top(&mut area, height))));
    panes
}

/// Puts one pane below the text, in the rows that the question leaves. A drawing needs
/// height, so it stands beside the text if both fit. So does a table that would leave the text too few rows.
fn compact(mut area: Rect, other: PaneId, request: LayoutRequest) -> Vec<(PaneId, Rect)> {
    let lesson = request.lesson;
    let narrowest = |rows| {
        let mut widths = (area.width / 2..=area.width - RING_WIDTH_MIN).step_by(2);
        widths.find(|own| (lesson.height)(*own) <= rows)
    };
    let list = request.replicas.saturating_add(3);
    let table_width = match other {
        PaneId::Detail | PaneId::TimeScale => Some(TABLE_WIDTH),
        PaneId::Sites => lesson.distances_width,
        _ => None,
    };
    if let Some(width) = table_width.map(|table| area.width.saturating_sub(table))
        && width >= TEXT_WIDTH_MIN
        && (lesson.height)(area.width).saturating_add(list) > area.height
        && (lesson.height)(width) <= area.height + lesson.spare_rows
    {
        let (text, table) = split(area, width);
        return vec![(PaneId::Lesson, text), (other, table)];
    }
    if matches!(other, PaneId::Cluster | PaneId::Graph)
        && let Some(width) =
            narrowest(area.height).or_else(|| narrowest(area.height + lesson.spare_rows))
    {
        let (text, drawing) = split(area, width);
        return vec![(PaneId::Lesson, text), (other, drawing)];
    }
    let beside = area.width.saturating_sub(diagram_width(request.replicas)).min(area.width / 2);
    if other == PaneId::SpaceTime
        && beside >= TEXT_WIDTH_MIN
        && (lesson.height)(beside) <= area.height
    {
        let (text, diagram) = split(area, beside);
        return vec![(PaneId::Lesson, text), (other, diagram)];
    }
    // These are of no use without their last row, so the text gives way.
    let is_table = matches!(other, PaneId::Detail | PaneId::Sites | PaneId::TimeScale);
    let wanted = match other {
        PaneId::Trace => 5,
        PaneId::Logs | PaneId::Counters => 7,
        PaneId::Instances | PaneId::Messages => list,
        _ if is_table => list,
        _ => area.height,
    };
    let room = if request.focus == other {
        area.height
    } else {
        area.height.saturating_sub((lesson.height)(area.width))
            + if is_table { lesson.spare_rows } else { 0 }
    };
    let height = wanted.min(area.height / 2).min(room);
    if height < PANE_HEIGHT_MIN {
        return vec![(PaneId::Lesson, area)];
    }
    let below = take_bottom(&mut area, height);
    vec![(PaneId::Lesson, area), (other, below)]
}
