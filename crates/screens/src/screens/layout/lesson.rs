//! The layout of the lesson screen: the text, and the panes that its step names.

use std::sync::LazyLock;

use ratatui::layout::Rect;

use crate::area::{SizeClass, split, take_bottom, take_top};
use crate::ids::PaneId;
use crate::screens::layout::request::{LayoutRequest, Panes, TALL};
use epaxos_core::lesson::side_pane::SidePane;

/// What the displayed step of a lesson asks of the layout.
#[derive(Clone, Copy)]
pub struct LessonNeeds<'a> {
    /// The panes that it names, the most important first.
    pub panes: &'a [SidePane],
    /// Returns the height that its question needs at a width.
    pub height: &'a dyn Fn(u16) -> u16,
}

impl LessonNeeds<'_> {
    /// The needs if no lesson is displayed.
    pub const NONE: Self = Self { panes: &[], height: &|_| 0 };
}

/// The panes beside a lesson, in the order of the focus and from top to bottom.
const SIDE: [(SidePane, PaneId); 8] = [
    (SidePane::Cluster, PaneId::Cluster),
    (SidePane::SpaceTime, PaneId::SpaceTime),
    (SidePane::Dependencies, PaneId::Graph),
    (SidePane::Messages, PaneId::Counters),
    (SidePane::Instances, PaneId::Instances),
    (SidePane::Deliverable, PaneId::Messages),
    (SidePane::Trace, PaneId::Trace),
    (SidePane::Logs, PaneId::Logs),
];

/// The panes of a lesson that names none. The focus reaches them in every lesson.
const USUAL: &[SidePane] = &[SidePane::Trace, SidePane::Instances, SidePane::Deliverable];

/// The least width of the text beside another pane.
const TEXT_WIDTH_MIN: u16 = 36;

/// The least height at which a pane shows anything useful.
const PANE_HEIGHT_MIN: u16 = 4;

pub(super) fn lesson_panes(
    area: Rect,
    size: SizeClass,
    request: LayoutRequest,
    lesson: LessonNeeds,
) -> Panes {
    let named = if lesson.panes.is_empty() { USUAL } else { lesson.panes };
    let order = focus_order(named);
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::Lesson };
    if request.zoomed || size == SizeClass::None || size == SizeClass::Small && area.height < TALL {
        return (order, vec![(focus, area)]);
    }
    let id = |named: &SidePane| SIDE.iter().find(|(side, _)| side == named).map(|(_, id)| *id);
    let count = match size {
        SizeClass::Large => named.len(),
        SizeClass::Small => 2,
        _ => 1,
    };
    let mut shown: Vec<PaneId> = named.iter().filter_map(id).take(count).collect();
    // A focused pane without a place takes that of the least important one.
    if focus != PaneId::Lesson && !shown.contains(&focus) {
        shown.pop();
        shown.push(focus);
    }
    shown.sort_by_key(|pane| order.iter().position(|other| other == pane));
    let panes = match shown[..] {
        _ if size == SizeClass::Small => tall(area, &shown, lesson),
        [other] if size == SizeClass::Compact => compact(area, other, request, lesson),
        _ => large(area, shown, request.replicas),
    };
    (order, panes)
}

/// Returns the lesson, the named panes and the usual ones. A [`Layout`](super::Layout) needs a list
/// that lives forever, so there is one for each set of panes.
fn focus_order(named: &[SidePane]) -> &'static [PaneId] {
    static ORDERS: LazyLock<Vec<Vec<PaneId>>> = LazyLock::new(|| {
        let order = |set: usize| {
            let members = (0..SIDE.len()).filter(|bit| set >> bit & 1 == 1).map(|bit| SIDE[bit].1);
            [PaneId::Lesson].into_iter().chain(members).collect()
        };
        (0..1 << SIDE.len()).map(order).collect()
    });
    let is_member = |bit: &usize| named.iter().chain(USUAL).any(|side| *side == SIDE[*bit].0);
    &ORDERS[(0..SIDE.len()).filter(is_member).map(|bit| 1 << bit).sum::<usize>()]
}

/// Returns the width at which the space-time diagram shows all lanes.
fn diagram_width(replicas: u16) -> u16 {
    replicas.saturating_mul(10).saturating_add(13)
}

/// Puts the logs across the bottom, and the other panes to the right of the text.
fn large(mut area: Rect, mut side: Vec<PaneId>, replicas: u16) -> Vec<(PaneId, Rect)> {
    let logs = side.pop_if(|pane| *pane == PaneId::Logs).map(|logs| {
        let height = area.height / if side.is_empty() { 2 } else { 4 };
        (logs, take_bottom(&mut area, height))
    });
    let diagram = if side.contains(&PaneId::SpaceTime) { diagram_width(replicas) } else { 0 };
    let text = (area.width / 2 + 4).min(area.width.saturating_sub(diagram)).max(TEXT_WIDTH_MIN);
    let (text, mut right) = split(area, if side.is_empty() { area.width } else { text });
    let fixed = |pane: PaneId| match pane {
        PaneId::Instances => Some(replicas.saturating_add(3).min(area.height * 2 / 5)),
        PaneId::Messages | PaneId::Counters => Some(area.height * 3 / 10),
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
    panes.extend(logs);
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

/// Puts one pane below the text, in the rows that the question leaves. The space-time diagram needs
/// height, so it stands beside the text if both fit.
fn compact(
    mut area: Rect,
    other: PaneId,
    request: LayoutRequest,
    lesson: LessonNeeds,
) -> Vec<(PaneId, Rect)> {
    let beside = area.width.saturating_sub(diagram_width(request.replicas)).min(area.width / 2);
    if other == PaneId::SpaceTime
        && beside >= TEXT_WIDTH_MIN
        && (lesson.height)(beside) <= area.height
    {
        let (text, diagram) = split(area, beside);
        return vec![(PaneId::Lesson, text), (other, diagram)];
    }
    let wanted = match other {
        PaneId::Trace => 5,
        PaneId::Logs | PaneId::Counters => 7,
        PaneId::Instances | PaneId::Messages => request.replicas.saturating_add(3),
        _ => area.height,
    };
    let room = if request.focus == other {
        area.height
    } else {
        area.height.saturating_sub((lesson.height)(area.width))
    };
    let height = wanted.min(area.height / 2).min(room);
    if height < PANE_HEIGHT_MIN {
        return vec![(PaneId::Lesson, area)];
    }
    let below = take_bottom(&mut area, height);
    vec![(PaneId::Lesson, area), (other, below)]
}
