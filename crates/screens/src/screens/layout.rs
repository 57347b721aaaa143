//! The positions of all parts of the screen. Drawing, paging and the mouse use the same layout,
//! which depends only on the size and on the visible panes.

mod lesson;
mod metrics;
mod overview;
mod page;
mod request;
mod stage;

use ratatui::layout::{Position, Rect};

use crate::cells::area::{SizeClass, split, take_bottom, take_top};
use crate::screens::layout::lesson::lesson_panes;
use crate::screens::layout::request::Panes;
use crate::widgets::pane::{Placement, ShownElsewhere};

use crate::command::ids::{PaneId, Screen};
pub(super) use crate::screens::layout::overview::has_room_for_cluster;
pub(super) use crate::screens::layout::request::{LayoutRequest, LessonNeeds, RunContent};

/// The areas of the screen. A part that is not visible has an empty area.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The size of the terminal.
    pub size: SizeClass,
    /// The line with the state of the cluster.
    pub header: Rect,
    /// The line with the names of the screens.
    pub tabs: Rect,
    /// The visible panes.
    pub panes: Vec<(PaneId, Rect)>,
    /// All panes of the screen, in the order of the focus.
    pub order: &'static [PaneId],
    /// The player with its timeline.
    pub timeline: Rect,
    /// The last message to the user, and the narration above it.
    pub message: Rect,
    /// The prompt.
    pub prompt: Rect,
    /// The key bar. Empty if the row of the prompt has its keys.
    pub hints: Rect,
}

impl Layout {
    /// Computes the layout of `area`.
    pub(super) fn of(area: Rect, request: LayoutRequest) -> Self {
        let lesson = request.lesson;
        let size = size_class(area.width, area.height);
        let mut rest = area;
        let header = take_top(&mut rest, 1);
        let is_overview = request.screen == Screen::Overview;
        let is_stage = is_overview && request.presenting;
        let tabs = take_top(&mut rest, u16::from(!is_stage));
        let hints = take_bottom(&mut rest, u16::from(has_key_bar(area)));
        // Below the prompt, neither a long message nor a window can move or cover the player.
        let timeline = take_bottom(&mut rest, 1);
        let prompt = take_bottom(&mut rest, 1);
        let LayoutRequest { narration_rows: narration, message_rows: message, .. } = request;
        // The usual sentences have their rows even while there are none, so that the panes keep their size.
        let reserved = if is_overview && !is_stage && size == SizeClass::Compact {
            2
        } else {
            narration + 1 + u16::from(hints.is_empty())
        };
        // In a challenge, a long preview takes rows from the narration.
        let needed = if lesson.is_challenge { message } else { narration + message };
        let mut usual = rest;
        take_bottom(&mut usual, reserved);
        let (order, mut panes) = panes_of(usual, size, request);
        // A longer sentence shortens only the lowest panes, so that the others do not move.
        let message = take_bottom(&mut rest, reserved.max(needed));
        for (_, pane) in &mut panes {
            pane.height = pane.height.min(message.y.saturating_sub(pane.y));
        }
        Self { size, header, tabs, panes, order, timeline, message, prompt, hints }
    }

    /// Computes the layout for a web page, which shows the words and offers outside of `area`. A phone may
    /// be narrower than any terminal.
    pub(super) fn of_panes(area: Rect, request: LayoutRequest) -> Self {
        let height = area.height.saturating_add(ROWS_OF_WORDS);
        let size = size_class(area.width.max(MIN_WIDTH), height.max(MIN_HEIGHT));
        let mut rest = area;
        let header = take_top(&mut rest, 1);
        let has_timeline = request.screen == Screen::Overview
            && (request.is_replay || size == SizeClass::Large && !request.presenting);
        let timeline = if has_timeline { take_bottom(&mut rest, 1) } else { Rect::ZERO };
        let (order, panes) = match request.screen {
            Screen::Lesson if request.alone.is_none() => page::lesson_panes(rest, request),
            _ => panes_of(rest, size, request),
        };
        let [tabs, message, prompt, hints] = [Rect::ZERO; 4];
        Self { size, header, tabs, panes, order, timeline, message, prompt, hints }
    }

    /// Returns the area of a pane, if the pane is visible.
    pub fn pane(&self, pane: PaneId) -> Option<Rect> {
        self.panes.iter().find(|(other, _)| *other == pane).map(|(_, area)| *area)
    }

    /// Returns the place of a pane, whether it is visible or not.
    pub(crate) fn place(&self, pane: PaneId, focus: PaneId) -> Placement {
        let is_graph = self.order.contains(&PaneId::Execution);
        // A lesson gives the reasons itself, and may just be asking for one.
        let answer =
            is_graph && self.pane(PaneId::Why).is_some() || self.pane(PaneId::Lesson).is_some();
        Placement {
            area: self.pane(pane).unwrap_or_default(),
            size: self.size,
            focused: pane == focus,
            framed: pane == focus,
            elsewhere: ShownElsewhere {
                answer,
                dependencies: self.pane(PaneId::Graph).is_some() || is_graph,
                attributes: self.pane(PaneId::Logs).is_some(),
                step: self.pane(PaneId::Event).is_some(),
                welcome: self.pane(PaneId::Detail).is_some(),
            },
        }
    }

    /// Returns the pane at a position.
    pub(crate) fn pane_at(&self, place: Position) -> Option<PaneId> {
        self.panes.iter().rfind(|(_, area)| area.contains(place)).map(|(pane, _)| *pane)
    }
}

/// Returns the rows of the narration in presentation mode.
pub(super) fn narration_rows(area: Rect, screen: Screen) -> u16 {
    match (screen, size_class(area.width, area.height)) {
        (Screen::Overview, _) => stage::narration_rows(area.height),
        (_, SizeClass::Large) => 5,
        _ => 4,
    }
}

/// Whether the keys have a row of their own. At 80x24, the sentences need it, and the keys stand beside the prompt.
pub(crate) fn has_key_bar(screen: Rect) -> bool {
    size_class(screen.width, screen.height) != SizeClass::Compact || screen.height > 24
}

pub(super) fn size_class(width: u16, height: u16) -> SizeClass {
    match (width, height) {
        (110.., 34..) => SizeClass::Large,
        (78.., 22..) => SizeClass::Compact,
        (MIN_WIDTH.., MIN_HEIGHT..) => SizeClass::Small,
        _ => SizeClass::None,
    }
}

fn panes_of(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    if let Some(pane) = request.alone {
        return (std::slice::from_ref(&PaneId::ALL[pane as usize]), vec![(pane, area)]);
    }
    match request.screen {
        Screen::Overview if request.presenting => stage::panes(area, size, request),
        Screen::Overview => overview::panes(area, size, request),
        Screen::SpaceTime => space_time_panes(area, size, request),
        Screen::Graph => graph_panes(area, size, request),
        Screen::Metrics => metrics::panes(area, size, request),
        Screen::Store => (&[PaneId::Store][..], vec![(PaneId::Store, area)]),
        Screen::Debug => (&[PaneId::Debug][..], vec![(PaneId::Debug, area)]),
        Screen::Faults => (&[PaneId::Faults][..], vec![(PaneId::Faults, area)]),
        Screen::Checks => (&[PaneId::Checks][..], vec![(PaneId::Checks, area)]),
        Screen::Lesson => lesson_panes(area, size, request),
    }
}

fn space_time_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    const ALL: &[PaneId] = &[PaneId::SpaceTime, PaneId::Event, PaneId::Why, PaneId::TimeScale];
    let order = if request.has_sites { ALL } else { &ALL[..3] };
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::SpaceTime };
    if request.zoomed || matches!(size, SizeClass::Small | SizeClass::None) {
        return (order, vec![(focus, area)]);
    }
    let mut diagram = area;
    let list = request.replicas.saturating_add(3);
    let mut panes = Vec::new();
    if size == SizeClass::Large {
        let (event, why) = split(take_bottom(&mut diagram, area.height / 4), area.width / 2);
        panes.extend([(PaneId::Event, event), (PaneId::Why, why)]);
        if request.has_sites {
            panes.push((PaneId::TimeScale, take_bottom(&mut diagram, list)));
        }
    } else if focus != PaneId::SpaceTime {
        // The diagram needs all rows. Another pane appears only with the focus.
        let height = if focus == PaneId::TimeScale { list } else { 7 };
        panes.push((focus, take_bottom(&mut diagram, height)));
    }
    panes.insert(0, (PaneId::SpaceTime, diagram));
    (order, panes)
}

fn graph_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    const ORDER: &[PaneId] = &[PaneId::Execution, PaneId::Graph, PaneId::Detail, PaneId::Why];
    /// If only one pane fits, the screen opens with the graph.
    const ALONE: &[PaneId] = &[PaneId::Graph, PaneId::Execution, PaneId::Detail, PaneId::Why];
    let is_small = matches!(size, SizeClass::Small | SizeClass::None);
    let order = if is_small { ALONE } else { ORDER };
    let focus = if order.contains(&request.focus) { request.focus } else { order[0] };
    if request.zoomed || is_small {
        return (order, vec![(focus, area)]);
    }
    let mut rest = area;
    if size == SizeClass::Large {
        let (mut left, mut right) = split(rest, area.width.saturating_sub(46));
        let graph = take_top(&mut left, (area.height * 3).div_ceil(5));
        let detail = take_top(&mut right, area.height / 2);
        return (ORDER, ORDER.iter().copied().zip([left, graph, detail, right]).collect());
    }
    // The graph is always visible. The other three panes share one area, for the one with the focus.
    let above = if focus == PaneId::Graph { PaneId::Execution } else { focus };
    let top = take_top(&mut rest, area.height / 2);
    (ORDER, vec![(above, top), (PaneId::Graph, rest)])
}

/// The minimum size of the terminal, in columns and rows.
pub(crate) const MIN_SIZE: (u16, u16) = (MIN_WIDTH, MIN_HEIGHT);

const MIN_WIDTH: u16 = 60;

const MIN_HEIGHT: u16 = 16;

/// The rows of a terminal for the tabs, the message, the prompt and the key bar.
const ROWS_OF_WORDS: u16 = 4;
