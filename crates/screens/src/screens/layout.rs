//! The positions of all parts of the screen. Drawing, paging and the mouse use the same layout,
//! which depends only on the size and on the visible panes.

pub(super) mod lesson;
mod overview;

use ratatui::layout::{Position, Rect};

use crate::area::{SizeClass, split, take_bottom, take_top};
use crate::pane::{Placement, ShownElsewhere};
use crate::screens::layout::lesson::{LessonNeeds, lesson_panes};
use epaxos_core::observe::former_names::Named;

/// The screens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Screen {
    /// The cluster, its logs, the dependencies, the messages and the trace.
    #[default]
    Overview,
    /// The space-time diagram: all events, and the messages between the replicas.
    SpaceTime,
    /// The dependency graph and the execution order.
    Graph,
    /// Counters and charts.
    Metrics,
    /// The stores of the replicas, side by side.
    Store,
    /// The log of this program.
    Log,
    /// The links and the replicas, with commands to cause and remove faults.
    Faults,
    /// The safety properties, and whether the run violates them.
    Checks,
    /// A lesson, or the list of lessons. Only `epaxos-tui learn` has this screen.
    Lesson,
}

impl Screen {
    /// All screens except [`Screen::Lesson`], in the order of their tabs.
    pub const ALL: [Screen; 8] = [
        Self::Overview,
        Self::SpaceTime,
        Self::Graph,
        Self::Metrics,
        Self::Store,
        Self::Log,
        Self::Faults,
        Self::Checks,
    ];

    /// The screen's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Overview => "Overview",
            Self::SpaceTime => "Space-time",
            Self::Graph => "Graph",
            Self::Metrics => "Metrics",
            Self::Store => "Store",
            Self::Log => "Log",
            Self::Faults => "Faults",
            Self::Checks => "Checks",
            Self::Lesson => "Lesson",
        }
    }

    /// Returns the screen with this name. Ignores case.
    pub fn parse(name: &str) -> Option<Self> {
        let name = Named::Screen.present(name);
        Self::ALL.into_iter().find(|screen| screen.name().eq_ignore_ascii_case(name))
    }
}

/// A part of the screen that can have the focus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PaneId {
    /// The replicas.
    Replicas,
    /// The grid of instances.
    Instances,
    /// The held messages and the timers.
    #[default]
    Messages,
    /// The trace.
    Trace,
    /// The selected instance.
    Detail,
    /// The space-time diagram, with a row for each event and a lane for each replica.
    SpaceTime,
    /// The selected event.
    Event,
    /// The dependencies between the instances around the selected one.
    Graph,
    /// The executed instances in execution order, and the waiting ones.
    Execution,
    /// The answer to a question.
    Why,
    /// The metrics as charts.
    Charts,
    /// The metrics as numbers.
    Metrics,
    /// The sites of a topology, with their latencies and distances.
    Sites,
    /// The selected instance at all sites, to the scale of time.
    TimeScale,
    /// The stores of the replicas.
    Store,
    /// The clients with their requests.
    Clients,
    /// The log.
    Log,
    /// The links and the replicas with their faults.
    Faults,
    /// The safety properties and their results.
    Checks,
    /// A lesson, or the list of lessons.
    Lesson,
    /// The picture of the replicas and their links.
    Cluster,
    /// The logs of the replicas, side by side.
    Logs,
    /// The counters of messages.
    Counters,
}

impl PaneId {
    /// All panes.
    pub const ALL: [PaneId; 23] = [
        Self::Replicas,
        Self::Instances,
        Self::Messages,
        Self::Trace,
        Self::Detail,
        Self::SpaceTime,
        Self::Event,
        Self::Graph,
        Self::Execution,
        Self::Why,
        Self::Metrics,
        Self::Charts,
        Self::Sites,
        Self::TimeScale,
        Self::Store,
        Self::Clients,
        Self::Log,
        Self::Faults,
        Self::Checks,
        Self::Lesson,
        Self::Cluster,
        Self::Logs,
        Self::Counters,
    ];
}

/// The input of a layout.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct LayoutRequest {
    /// The screen.
    pub screen: Screen,
    /// The pane of the screen that has the focus.
    pub focus: PaneId,
    /// Whether this pane fills the screen.
    pub zoomed: bool,
    /// The number of replicas.
    pub replicas: u16,
    /// Whether presentation mode is on, which needs more lines for messages.
    pub presenting: bool,
    /// Whether the cluster has a topology.
    pub has_sites: bool,
    /// Whether messages wait for the user.
    pub is_holding: bool,
    /// Whether the screen shows the past or a branch.
    pub is_replay: bool,
}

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
    /// The timeline.
    pub timeline: Rect,
    /// The last message to the user.
    pub message: Rect,
    /// The prompt.
    pub prompt: Rect,
    /// The key bar.
    pub hints: Rect,
}

impl Layout {
    /// Computes the layout of `area`.
    pub fn of(area: Rect, request: LayoutRequest) -> Self {
        Self::with_lesson(area, request, LessonNeeds::NONE)
    }

    /// Computes the layout of `area`, for the displayed step of a lesson.
    pub(super) fn with_lesson(area: Rect, request: LayoutRequest, lesson: LessonNeeds) -> Self {
        let size = match (area.width, area.height) {
            (110.., 34..) => SizeClass::Large,
            (78.., 22..) => SizeClass::Compact,
            (MIN_WIDTH.., MIN_HEIGHT..) => SizeClass::Small,
            _ => SizeClass::None,
        };
        let mut rest = area;
        let header = take_top(&mut rest, 1);
        let tabs = take_top(&mut rest, 1);
        let hints = take_bottom(&mut rest, 1);
        let prompt = take_bottom(&mut rest, 1);
        let message = match (request.presenting, size) {
            (true, SizeClass::Large) => take_bottom(&mut rest, 5),
            (true, _) => take_bottom(&mut rest, 4),
            (false, _) => take_bottom(&mut rest, 1),
        };
        let is_overview = request.screen == Screen::Overview;
        let timeline = match size {
            SizeClass::Large if is_overview => take_bottom(&mut rest, 1),
            SizeClass::Compact if is_overview && request.is_replay => take_bottom(&mut rest, 1),
            _ => Rect::ZERO,
        };
        let (order, panes) = match request.screen {
            Screen::Overview => overview::panes(rest, size, request),
            Screen::SpaceTime => space_time_panes(rest, size, request),
            Screen::Graph => graph_panes(rest, size, request),
            Screen::Metrics => metrics_panes(rest, size, request),
            Screen::Store => store_panes(rest, size, request),
            Screen::Log => (&[PaneId::Log][..], vec![(PaneId::Log, rest)]),
            Screen::Faults => (&[PaneId::Faults][..], vec![(PaneId::Faults, rest)]),
            Screen::Checks => (&[PaneId::Checks][..], vec![(PaneId::Checks, rest)]),
            Screen::Lesson => lesson_panes(rest, size, request, lesson),
        };
        Self { size, header, tabs, panes, order, timeline, message, prompt, hints }
    }

    /// Returns the area of a pane, if the pane is visible.
    pub fn pane(&self, pane: PaneId) -> Option<Rect> {
        self.panes.iter().find(|(other, _)| *other == pane).map(|(_, area)| *area)
    }

    /// Returns the place of a pane, whether it is visible or not.
    pub fn place(&self, pane: PaneId, focus: PaneId) -> Placement {
        let is_graph = self.order.contains(&PaneId::Execution);
        let answer = is_graph && self.pane(PaneId::Why).is_some();
        Placement {
            area: self.pane(pane).unwrap_or_default(),
            size: self.size,
            focused: pane == focus,
            framed: pane == focus,
            elsewhere: ShownElsewhere {
                answer,
                dependencies: self.pane(PaneId::Graph).is_some() || is_graph,
            },
        }
    }

    /// Returns the pane at a position.
    pub fn pane_at(&self, place: Position) -> Option<PaneId> {
        self.panes.iter().find(|(_, area)| area.contains(place)).map(|(pane, _)| *pane)
    }
}

/// All panes of a screen in the order of the focus, and the visible ones with their areas.
type Panes = (&'static [PaneId], Vec<(PaneId, Rect)>);

fn space_time_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    const ALL: &[PaneId] = &[PaneId::SpaceTime, PaneId::Event, PaneId::Why, PaneId::TimeScale];
    let order = if request.has_sites { ALL } else { &ALL[..3] };
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::SpaceTime };
    if request.zoomed || matches!(size, SizeClass::Small | SizeClass::None) {
        return (order, vec![(focus, area)]);
    }
    let (mut rest, list) = (area, request.replicas.saturating_add(3));
    if size == SizeClass::Large {
        let (mut left, mut right) = split(rest, area.width.saturating_sub(42));
        let event = take_top(&mut right, area.height * 11 / 20);
        let scale = take_bottom(&mut left, if request.has_sites { list } else { 0 });
        return (order, order.iter().copied().zip([left, event, right, scale]).collect());
    }
    // The other panes share one area. The pane with the focus is visible.
    let below = if focus == PaneId::SpaceTime { PaneId::Event } else { focus };
    let bottom = take_bottom(&mut rest, if below == PaneId::TimeScale { list } else { 6 });
    (order, vec![(PaneId::SpaceTime, rest), (below, bottom)])
}

fn metrics_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    const ALL: &[PaneId] = &[PaneId::Charts, PaneId::Metrics, PaneId::Sites];
    let order = if request.has_sites { ALL } else { &ALL[..2] };
    let focus = if order.contains(&request.focus) { request.focus } else { PaneId::Charts };
    if request.zoomed || matches!(size, SizeClass::Small | SizeClass::None) {
        return (order, vec![(focus, area)]);
    }
    let (mut rest, mut panes) = (area, Vec::new());
    if request.has_sites {
        panes.push((PaneId::Sites, take_top(&mut rest, request.replicas.saturating_add(3))));
    }
    // The numbers appear with the focus, beside the charts if both fit.
    let has_numbers = focus == PaneId::Metrics || area.width >= WIDE;
    let numbers = (30 + 7 * request.replicas).max(88);
    if has_numbers && area.width >= numbers + 30 {
        let (charts, numbers) = split(rest, area.width - numbers);
        panes.extend([(PaneId::Charts, charts), (PaneId::Metrics, numbers)]);
    } else {
        panes.push((if has_numbers { PaneId::Metrics } else { PaneId::Charts }, rest));
    }
    (order, panes)
}

fn graph_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    const ORDER: &[PaneId] = &[PaneId::Execution, PaneId::Graph, PaneId::Detail, PaneId::Why];
    let focus = if ORDER.contains(&request.focus) { request.focus } else { PaneId::Execution };
    if request.zoomed || matches!(size, SizeClass::Small | SizeClass::None) {
        return (ORDER, vec![(focus, area)]);
    }
    let mut rest = area;
    if size == SizeClass::Large {
        let (mut left, mut right) = split(rest, area.width.saturating_sub(46));
        let graph = take_top(&mut left, area.height * 3 / 5);
        let detail = take_top(&mut right, area.height / 2);
        return (ORDER, ORDER.iter().copied().zip([left, graph, detail, right]).collect());
    }
    // The other three panes share one area. The pane with the focus is visible.
    let below = if focus == PaneId::Execution { PaneId::Graph } else { focus };
    let list = take_top(&mut rest, area.height / 2);
    (ORDER, vec![(PaneId::Execution, list), (below, rest)])
}

fn store_panes(area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    const ORDER: &[PaneId] = &[PaneId::Store, PaneId::Clients];
    let focus = if request.focus == PaneId::Clients { PaneId::Clients } else { PaneId::Store };
    if request.zoomed || matches!(size, SizeClass::Small | SizeClass::None) {
        return (ORDER, vec![(focus, area)]);
    }
    let mut store = area;
    let clients = take_bottom(&mut store, area.height * 3 / 10);
    (ORDER, vec![(PaneId::Store, store), (PaneId::Clients, clients)])
}

/// The minimum size of the terminal, in columns and rows.
pub const MIN_SIZE: (u16, u16) = (MIN_WIDTH, MIN_HEIGHT);

/// The number of columns from which screens have further panes at their side.
const WIDE: u16 = 160;

const MIN_WIDTH: u16 = 60;

const MIN_HEIGHT: u16 = 16;
