//! The panes of a lesson in a web page, which shows the text beside them.

use ratatui::layout::Rect;

use crate::area::{split, take_top};
use crate::ids::PaneId;
use crate::screens::layout::lesson::{LessonNeeds, USUAL, focus_order, panes_of};
use crate::screens::layout::overview::HELD;
use crate::screens::layout::request::{LayoutRequest, Panes};

/// The lesson is among the visible panes, but has no cells.
pub(super) fn lesson_panes(area: Rect, request: LayoutRequest, lesson: LessonNeeds) -> Panes {
    let mut named = panes_of(lesson.panes, request, lesson);
    if lesson.is_challenge {
        named.retain(|pane| !OF_CHALLENGES.contains(pane));
        named = [&OF_CHALLENGES, &named[..], &[PaneId::Logs]].concat();
    } else if named.is_empty() {
        named = USUAL.to_vec();
    }
    let order = focus_order(&named);
    let has_strip = lesson.is_challenge && area.width >= HELD + BESIDE_HELD;
    let count = match () {
        () if request.zoomed => 1,
        () if has_strip => 3,
        () => (area.height / PANE_HEIGHT).clamp(1, 3),
    };
    named.truncate(count.into());
    // A focused pane without a place takes that of the least important one.
    if order[1..].contains(&request.focus) && !named.contains(&request.focus) {
        named.pop();
        named.push(request.focus);
    }
    let mut panes = match named[..] {
        [stage, held, other] if has_strip => {
            let mut strip = area;
            let top = take_top(&mut strip, area.height * 3 / 5);
            let (left, right) = split(strip, area.width - HELD);
            vec![(stage, top), (other, left), (held, right)]
        }
        _ => stacked(area, &named, request.replicas),
    };
    panes.push((PaneId::Lesson, Rect::ZERO));
    (order, panes)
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

/// The panes in which the user sees and makes the moves.
const OF_CHALLENGES: [PaneId; 2] = [PaneId::Cluster, PaneId::Messages];

/// The rows that each further pane needs.
const PANE_HEIGHT: u16 = 8;

/// The least width of a pane beside the held messages.
const BESIDE_HELD: u16 = 35;
