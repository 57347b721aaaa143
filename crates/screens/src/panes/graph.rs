//! The dependency graph in four views: a picture, a matrix, the blocked instances, and the search
//! for components, move by move.

mod border;
mod diagram;
mod key_frame;
mod state;

use ratatui::layout::Position;
use ratatui::text::{Line, Span};

use crate::cells::graph::order::InstanceOrder;
use crate::cells::text;
use crate::cells::text::{cell, number, whole};
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, LEFT, RIGHT, TableRow, bind};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::panes::graph::diagram::GraphDiagram;
use crate::panes::graph::state::{GraphState, GraphView};
use crate::widgets::draw::{
    COPIED_COLUMNS, COPIED_ROWS, Hold, draw_lines, framed_view, offers, plain,
};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::view::View;
use epaxos_observe::view::edges::depends;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::MessageKind;

const CONTEXT: KeyContext = KeyContext::Pane("graph");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        // The frame offers the key. The key bar would offer it in the other panes of the screen too.
        "",
        "Show the selected component as a ring, or the lanes again",
    ),
    bind(
        CONTEXT,
        &[char('m')],
        Action::Pane(PaneKey::Matrix),
        "matrix",
        "Show the component as a matrix, or as a graph again",
    ),
    bind(
        CONTEXT,
        &[char('b')],
        Action::Pane(PaneKey::Waiting),
        "waiting",
        "Show which instances wait for which, on each replica",
    ),
    bind(
        CONTEXT,
        &[char('t')],
        Action::Pane(PaneKey::Walk),
        "Tarjan",
        "Show the search for components step by step (Tarjan)",
    ),
    bind(
        CONTEXT,
        &[char('.'), RIGHT],
        Action::Pane(PaneKey::WalkForward),
        "next",
        "Go to the next instance, or to the next move of the search",
    ),
    bind(
        CONTEXT,
        &[char(','), LEFT],
        Action::Pane(PaneKey::WalkBack),
        "",
        "Go to the previous instance, or to the previous move of the search",
    ),
    bind(
        CONTEXT,
        &[char('+'), char('=')],
        Action::Pane(PaneKey::ZoomIn),
        "expand",
        "Show more instances around the selected one",
    ),
    bind(
        CONTEXT,
        &[char('-')],
        Action::Pane(PaneKey::ZoomOut),
        "",
        "Show fewer instances around the selected one",
    ),
];

/// The pane with the dependency graph.
#[derive(Clone, Debug, Default)]
pub(crate) struct GraphPane {
    state: GraphState,
    diagram: GraphDiagram,
}

impl Pane for GraphPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Dependencies", "Component", "Search for components"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        if !place.area.is_empty() {
            self.state.sync(cx.view(), cx.selection.order_observer(), cx.selection.instance);
        }
        self.diagram.sync(place, cx);
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        let is_picture = self.state.shown == GraphView::Picture;
        match command {
            PaneKey::Go(to) if is_picture => self.diagram.go(to, place, cx),
            PaneKey::Go(to) => self.state.place.scroll(to.by(place.height(0))),
            PaneKey::Open if is_picture => self.diagram.open_or_close_ring(place, cx),
            PaneKey::Matrix => return self.show(GraphView::Matrix),
            PaneKey::Waiting => return self.show(GraphView::Waiting),
            PaneKey::Walk => return self.show(GraphView::Walk),
            PaneKey::WalkForward | PaneKey::WalkBack if self.state.shown == GraphView::Walk => {
                self.state.move_in_walk(command == PaneKey::WalkForward);
            }
            PaneKey::WalkForward => self.diagram.go(Movement::Right, place, cx),
            PaneKey::WalkBack => self.diagram.go(Movement::Left, place, cx),
            PaneKey::ZoomIn | PaneKey::ZoomOut => {
                cx.change_graph_depth(command == PaneKey::ZoomIn);
            }
            _ => return Handled::Ignored,
        }
        // The frame offers this as the way back, also for a ring or a table, whose end is not the present.
        if command == PaneKey::Go(Movement::Bottom) {
            cx.selection_mut().release();
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::WalkForward | PaneKey::WalkBack => Some(cx.selection.instance.is_some()),
            PaneKey::Open => {
                Some(self.state.shown == GraphView::Picture && self.diagram.has_component(cx))
            }
            PaneKey::Go(_)
            | PaneKey::Matrix
            | PaneKey::Waiting
            | PaneKey::Walk
            | PaneKey::ZoomIn
            | PaneKey::ZoomOut => Some(true),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        (self.state.shown == GraphView::Picture)
            .then(|| self.diagram.click(at, place, cx))?
            .map(Clicked::Item)
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        let replica = Some(cx.selection.order_observer());
        FocusedItem { replica, ..FocusedItem::default() }
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        if self.state.shown == GraphView::Picture {
            return Some(self.diagram.as_text(cx));
        }
        Some(plain(&self.lines(cx, COPIED_COLUMNS, COPIED_ROWS)))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let seen = cx.selection.order_observer();
        let moves = [(PaneKey::WalkBack, "back"), (PaneKey::WalkForward, "next")];
        // The keys of the graph work on its whole screen.
        let moves = moves.map(|(command, label)| cx.offer_in_pane(true, command, label));
        let (title, remark) = match self.state.shown {
            GraphView::Picture => return self.diagram.render(frame, place, cx),
            GraphView::Matrix => ("Component", format!("row depends on column, at {seen}")),
            GraphView::Waiting => ("Waiting", "blocked instances".to_owned()),
            GraphView::Walk => {
                ("Search for components", format!("at {seen}  {}", offers::joined(&moves)))
            }
        };
        let rows = framed_view(frame, place, cx, [title, &remark], Hold::of_selection(cx));
        offers::mark_in_title(frame, place.area, moves, cx);
        let height = usize::from(rows.height);
        let lines = self.lines(cx, usize::from(rows.width), height);
        let offset = self.state.place.offset.min(lines.len().saturating_sub(height));
        draw_lines(frame, rows, lines.into_iter().skip(offset).take(height).collect());
    }
}

impl GraphPane {
    fn show(&mut self, view: GraphView) -> Handled {
        self.state.show(view);
        Handled::Shown
    }

    /// Returns the chosen view other than the picture, in lines of at most `columns`.
    fn lines(&self, cx: &Context, columns: usize, rows: usize) -> Vec<Line<'static>> {
        let dim = cx.theme().dim();
        if self.state.shown == GraphView::Waiting {
            return waiting(cx, columns);
        }
        let Some(id) = cx.selection.instance else {
            return vec![Line::styled("Select an instance, or propose a command.", dim)];
        };
        let observer = cx.selection.order_observer();
        let replica = cx.view().replica(observer);
        let is_earlier =
            replica.membership.epoch.as_ref().is_some_and(|it| it.earlier.contains(id));
        if is_earlier || replica.truncated.contains(id) {
            let fate = if is_earlier { "belongs to an earlier epoch" } else { "is truncated" };
            vec![Line::styled(format!("{id} {fate} at {observer}."), dim)]
        } else if self.state.shown == GraphView::Matrix {
            matrix(cx, id, columns)
        } else {
            walk(cx, &self.state, columns, rows)
        }
    }
}

/// Returns the members of an instance's component in the order in which a replica executes them.
fn component(view: &View, observer: ReplicaId, id: InstanceId) -> Vec<InstanceId> {
    let known = view.replica(observer).instances.get(id);
    if let Some(component) = known.and_then(|known| known.component.as_ref()) {
        return component.to_vec();
    }
    // The animated search stops at the first undecided instance, and would miss a cycle that waits.
    let order = InstanceOrder::new(view, Some(observer), observer, Some(id));
    let Some(own) = order.position(id) else { return vec![id] };
    let mut members = order.members_near(own, order.members(own).count);
    members.push(own);
    members.sort_unstable();
    members.into_iter().map(|position| order.id(position)).collect()
}

fn matrix(cx: &Context, id: InstanceId, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let observer = cx.selection.order_observer();
    let members = component(cx.view(), observer, id);
    let wide = members.iter().map(|id| text::width(&id.to_string())).max().unwrap_or(4) + 1;
    let fitting = (columns.saturating_sub(wide + 8) / wide).max(1);
    let around = members.iter().position(|own| *own == id).unwrap_or(0);
    let first = around.saturating_sub(fitting / 2).min(members.len().saturating_sub(fitting));
    let shown = &members[first..(first + fitting).min(members.len())];
    let mut heading = vec![
        whole("", wide - 1, theme.heading()),
        number("seq", SEQ, theme.heading()),
        Span::raw("  "),
    ];
    heading.extend(shown.iter().map(|id| cell(&id.to_string(), wide, theme.heading())));
    let mut lines = vec![Line::from(heading)];
    for member in shown {
        let known = cx.view().known_at(observer, *member);
        let seq = known.map_or(0, |known| known.attributes.seq);
        let name = if *member == id { theme.selection() } else { theme.strong() };
        let mut spans = vec![
            Span::styled(text::left(&member.to_string(), wide - 1), name),
            number(&seq.to_string(), SEQ, theme.dim()),
            Span::raw("  "),
        ];
        spans.extend(shown.iter().map(|other| {
            if other == member {
                return cell("·", wide, theme.dim());
            }
            let depends = depends(cx.view(), observer, *member, *other);
            cell(if depends { "●" } else { "" }, wide, theme.notable())
        }));
        lines.push(Line::from(spans));
    }
    let note = match members.len() {
        1 => format!("{id} is the only member: none of its dependencies depends on it."),
        count if shown.len() < count => {
            format!(
                "{} of {count} members, in execution order: by seq, then replica, then slot",
                shown.len()
            )
        }
        _ => "in execution order, top to bottom: by seq, then replica, then slot".to_owned(),
    };
    lines
        .extend(text::wrap(&note, columns).into_iter().map(|line| Line::styled(line, theme.dim())));
    lines
}

/// Returns, for each replica, the committed instances that it cannot execute yet, and what they
/// wait for.
fn waiting(cx: &Context, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    if cx.view().config.external {
        return vec![Line::styled("Unknown: executions are not visible.", theme.dim())];
    }
    let mut lines = Vec::new();
    for id in cx.view().ids() {
        let replica = cx.view().replica(id);
        if !replica.up {
            lines.push(Line::styled(format!("{id} is down"), theme.bad()));
            continue;
        }
        let committed = replica.in_phase(Phase::Committed);
        if committed == 0 {
            lines.push(Line::styled(format!("{id} waits for nothing"), theme.dim()));
            continue;
        }
        let heading = format!("{id}: {committed} committed, not executed");
        lines.push(Line::styled(heading, theme.strong()));
        let open = replica.open.iter().take(WAITING_LOOKED_AT);
        for (instance, on) in open.filter_map(|own| Some((*own, replica.waits_for(*own)?))).take(6)
        {
            let reason = format!("  {instance} waits for {on}: {}", missing(cx, id, on));
            let reason = text::fold(&reason, columns);
            lines.extend(reason.into_iter().map(|line| Line::styled(line, theme.notable())));
        }
    }
    lines
}

/// Returns the phase of an awaited instance on a replica, and where its Commit is.
fn missing(cx: &Context, replica: ReplicaId, on: InstanceId) -> String {
    let coming = cx.view().in_flight.iter().take(FLIGHTS_LOOKED_AT).find(|flight| {
        let envelope = &flight.envelope;
        envelope.to == replica
            && envelope.message.instance() == on
            && envelope.message.kind() == MessageKind::Commit
    });
    let known = cx.view().replica(replica).instances.get(on);
    let phase = known.map_or("unknown here".to_owned(), |known| format!("{} here", known.phase));
    match coming {
        Some(flight) => {
            let held = match flight.held {
                Some(HeldBy::Pause | HeldBy::Rule) => "held at the gate",
                Some(HeldBy::Delay(_))
                    if !cx.view().conditions.is_only_slowed(&flight.envelope) =>
                {
                    "late"
                }
                Some(HeldBy::Delay(_)) | None => "in flight",
            };
            format!("{phase}; Commit {} is {held}", flight.envelope.id)
        }
        None => phase,
    }
}

/// Returns the current move of the search, the stack and the components found.
fn walk(cx: &Context, state: &GraphState, columns: usize, rows: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let (walk, step) = state.walk();
    let Some(at) = state.at() else {
        return vec![Line::styled("The search has no moves.", theme.dim())];
    };
    let count = walk.moves.len();
    let cut = if walk.is_cut { " and more" } else { "" };
    let current = format!("move {} of {count}{cut}: {}", step + 1, at.kind);
    let current = text::wrap(&current, columns).into_iter();
    let mut lines: Vec<Line> = current.map(|line| Line::styled(line, theme.strong())).collect();
    lines.push(Line::styled("stack, oldest first: instance, index, lowlink", theme.heading()));
    let room = rows.saturating_sub(lines.len() + 4).max(1);
    let hidden = at.stack.len().saturating_sub(room);
    if hidden > 0 {
        lines.push(Line::styled(format!("  {hidden} older"), theme.dim()));
    }
    for open in at.stack.iter().skip(hidden) {
        let reaches = if open.low < open.number { theme.notable() } else { theme.text() };
        lines.push(Line::from(vec![
            cell(&format!("  {}", open.id), 12, theme.strong()),
            cell(&open.number.to_string(), 5, theme.dim()),
            Span::styled(open.low.to_string(), reaches),
        ]));
    }
    let found = at.found.iter().map(|members| {
        let members: Vec<String> = members.iter().map(ToString::to_string).collect();
        if members.len() > 1 { format!("({})", members.join(" ")) } else { members.join("") }
    });
    let found: Vec<String> = found.collect();
    let found = if found.is_empty() { "none yet".to_owned() } else { found.join(" ") };
    let found = text::wrap(&format!("components in execution order: {found}"), columns);
    lines.extend(found.into_iter().map(|line| Line::styled(line, theme.text())));
    lines
}

/// The maximum number of instances of a replica searched for waiting ones.
const WAITING_LOOKED_AT: usize = 500;

/// The maximum number of messages in flight searched for a Commit.
const FLIGHTS_LOOKED_AT: usize = 5_000;

/// The width of the column `seq` in the matrix.
const SEQ: usize = 5;
