//! The logs of all replicas, side by side. They show that replicas know different things, and still
//! execute conflicting commands in one order.

mod bounds;
pub(crate) mod column;
mod conflicts;
mod entry;
mod title;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::cells::area::{SizeClass, take_top};
use crate::cells::text;
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, RIGHT, TableRow, bind};
use crate::command::offer::ClusterPart;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::failed_test::shows_only_messages;
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::panes::logs::column::{Column, tops};
use crate::panes::logs::entry::Form;
use crate::widgets::draw::members;
use crate::widgets::draw::{draw_lines, instance, welcome};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::view::{InstanceView, ReplicaView};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

const CONTEXT: KeyContext = KeyContext::Pane("logs");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "open",
        "Show the details of the selected instance",
    ),
    bind(
        CONTEXT,
        &[RIGHT],
        Action::Pane(PaneKey::Go(Movement::Right)),
        "",
        "Go to the next replica",
    ),
];

/// The pane with a column for each replica.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogsPane {
    /// The column in which the selection moves, after the user has chosen one.
    chosen: Option<ReplicaId>,
}

impl Pane for LogsPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Logs"]
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to @ (Movement::Left | Movement::Right)) => {
                let next = self.replica(cx).index().saturating_add_signed(to.by(1));
                self.chosen = Some(ReplicaId::from_index(next.min(cx.replicas() - 1)));
            }
            PaneKey::Go(to) => self.go(to, place, cx),
            PaneKey::Open => cx.navigate(Navigation::InstanceDetails),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            PaneKey::Open => Some(cx.selection.instance.is_some()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let above = bounds::rows_above(cx.view(), place.rows(HEADINGS).height);
        let index = (0..cx.replicas()).find(|it| share(place.rows(0), *it, cx).contains(at))?;
        self.chosen = Some(ReplicaId::from_index(index));
        let ended = bounds::ended(cx, &cx.view().replicas[index], above.saturating_sub(1));
        let id = if let Some(entries) = ended {
            entries.get(place.row_at(at, HEADINGS)?)?.0
        } else {
            let (row, rows) = (place.row_at(at, HEADINGS + above)?, place.rows(HEADINGS + above));
            *visible(cx, place, rows.height)[index].instances.get(row)?
        };
        cx.selection_mut().select(id);
        Some(Clicked::Item(
            usize::try_from(id.slot).ok()?.wrapping_mul(cx.replicas()) + id.replica.index(),
        ))
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        FocusedItem { replica: Some(self.replica(cx)), ..FocusedItem::default() }
    }

    fn selected_part(&self, cx: &Context) -> Option<ClusterPart> {
        Some(ClusterPart::Replica(self.replica(cx)))
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        instance::as_text(cx.view(), cx.selection.instance?)
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let is_empty = welcome::is_unused(cx.view());
        title::render(frame, place, is_empty, cx);
        let mut rows = place.rows(0);
        // The graph has the invitation if it is visible. Below headings, it would look like entries.
        if welcome::is_due(cx) && cx.view().log.is_empty() && !place.elsewhere.dependencies {
            return welcome::render(frame, rows, cx);
        }
        let headings = take_top(&mut rows, HEADINGS);
        let above = bounds::rows_above(cx.view(), rows.height);
        let earlier = take_top(&mut rows, above.saturating_sub(1));
        let starts = take_top(&mut rows, above.min(1));
        let columns = visible(cx, place, rows.height);
        for (id, column) in cx.view().ids().zip(&columns) {
            let area = share(headings, id.index(), cx);
            let is_current = place.framed && id == self.replica(cx);
            let marks = column.marks();
            let mut line =
                heading(cx, id, is_current, usize::from(area.width), text::width(&marks));
            line.push_span(Span::styled(marks, cx.theme().dim()));
            frame.render_widget(line, area);
        }
        if is_empty {
            return render_empty(frame, rows, cx);
        }
        let ended: Vec<_> =
            cx.view().replicas.iter().map(|it| bounds::ended(cx, it, earlier.height)).collect();
        let mut known = Vec::new();
        for (column, ended) in columns.iter().zip(&ended) {
            match ended {
                Some(entries) => known.extend(entries),
                None => known.extend(
                    bounds::previous(column.replica, earlier.height).chain(column.entries()),
                ),
            }
        }
        let form = Form::of(&known, usize::from(rows.width) / cx.replicas(), cx);
        for (index, (column, ended)) in columns.iter().zip(ended).enumerate() {
            let epoch = column.replica.membership.number();
            let [earlier, start, area] = [earlier, starts, rows].map(|it| share(it, index, cx));
            let end = bounds::end(cx, column.replica, area.width);
            if let Some(entries) = ended {
                let lines = entries.into_iter().map(|(id, it)| form.line(cx, epoch, id, it));
                draw_lines(frame, earlier, lines.collect());
                draw_lines(frame, start, end.into_iter().collect());
                continue;
            }
            let previous = bounds::previous(column.replica, earlier.height);
            let previous = previous.map(|(id, it)| form.line(cx, epoch - 1, id, it));
            draw_lines(frame, earlier, previous.collect());
            frame.render_widget(bounds::start(cx, column.replica, area.width), start);
            let lines = column.entries().map(|(id, it)| form.line(cx, epoch, id, it));
            let note = column.note(area.width).map(|it| Line::styled(it, cx.theme().dim()));
            draw_lines(frame, area, lines.chain(note).chain(end).collect());
        }
    }
}

impl LogsPane {
    fn replica(&self, cx: &Context) -> ReplicaId {
        self.chosen.unwrap_or(cx.selection.target).min(cx.last_replica())
    }

    /// Moves the selection through the current column. At its end, the selection follows again.
    fn go(&self, to: Movement, place: Placement, cx: &mut PaneContext) {
        let column = Column::of(cx.view().replica(self.replica(cx)));
        let positions = column.positions();
        let Some(last) = positions.clone().next_back() else { return };
        let here = cx.selection.instance.and_then(|id| column.position(id));
        let by = to.by(place.height(HEADINGS)) as i64;
        let there = here.unwrap_or(positions.end).saturating_add_signed(by);
        if let Some(id) = column.get(there.clamp(positions.start, last)) {
            cx.selection_mut().select(id);
            cx.selection_mut().after_move(to.by(1), to == Movement::Bottom);
        }
    }
}

/// The visible part of one log.
struct Visible<'a> {
    replica: &'a ReplicaView,
    instances: Vec<InstanceId>,
    /// The number of instances below the visible ones.
    below: u64,
    /// Whether it has scrolled past a position that another column shows.
    is_shifted: bool,
    /// Whether the heading has the number of those below, because the rows are too few to spare one.
    counts_in_heading: bool,
}

impl Visible<'_> {
    fn entries(&self) -> impl Iterator<Item = (InstanceId, &InstanceView)> {
        self.instances.iter().filter_map(|id| Some((*id, self.replica.instance(*id)?)))
    }

    /// Returns the end of the heading, which points to the instances out of sight.
    fn marks(&self) -> String {
        let above = if self.is_shifted { " ↑" } else { "" };
        match self.below {
            below @ 1.. if self.counts_in_heading => format!("{above} ↓{}", text::brief(below, 3)),
            _ => above.to_owned(),
        }
    }

    /// Counts the instances that the column does not show.
    fn note(&self, width: u16) -> Option<String> {
        let earlier = self.replica.membership.base().slots_beyond(&Dependencies::NONE);
        let (count, what) =
            match (self.below, self.replica.executed_total().saturating_sub(earlier)) {
                (0, executed @ 1..) if self.instances.is_empty() => (executed, "executed"),
                (0, _) => return None,
                _ if self.counts_in_heading => return None,
                (below, _) => (below, "more"),
            };
        let note = format!(" +{count} {what}");
        let fits = text::width(&note) <= usize::from(width);
        Some(if fits { note } else { format!(" +{}", text::brief(count, 5)) })
    }
}

fn visible(cx: &Context, place: Placement, rows: u16) -> Vec<Visible<'_>> {
    let counts_in_heading = place.size == SizeClass::Compact
        && !cx.settings.presenting
        && share(place.rows(0), 0, cx).width >= HEADING_WITH_COUNT;
    let has_ends = cx.view().replicas.iter().any(|it| it.limit().is_some());
    let rows = u64::from(rows.saturating_sub(has_ends.into()));
    let columns: Vec<_> = cx.view().replicas.iter().map(Column::of).collect();
    let kept = |column: &Column| {
        let id = cx.selection.instance?;
        // The story may dwell on a command for seconds, but a log only until it has executed it.
        let is_waiting = column.replica.open.contains(&id) && !cx.view().config.external;
        (!cx.selection.follow || is_waiting).then_some(id)
    };
    let tops = tops(&columns, rows, kept, !cx.view().config.external);
    let earliest = tops.iter().copied().min().unwrap_or_default();
    let parts = columns.iter().zip(tops).map(|(column, top)| {
        let count = column.count_from(top);
        let shown =
            if count > rows { rows.saturating_sub((!counts_in_heading).into()) } else { count };
        let instances: Vec<_> = (top..top + shown).filter_map(|at| column.get(at)).collect();
        let is_shifted = top > earliest.max(column.positions().start);
        Visible {
            replica: column.replica,
            below: count - instances.len() as u64,
            instances,
            is_shifted,
            counts_in_heading,
        }
    });
    parts.collect()
}

/// Returns the part of an area that belongs to the column with this index.
fn share(area: Rect, index: usize, cx: &Context) -> Rect {
    let edge = |index: usize| {
        u16::try_from(usize::from(area.width) * index / cx.replicas()).unwrap_or(area.width)
    };
    Rect { x: area.x + edge(index), width: edge(index + 1) - edge(index), ..area }
}

/// Says why the logs have no entries.
fn render_empty(frame: &mut Frame, rows: Rect, cx: &Context) {
    let lines: &[&str] = if shows_only_messages(cx.view()) {
        &[" These messages lack the fields that fill a log.", " Trace and Space-time show them."]
    } else {
        &[" The logs are empty. Each replica has a column."]
    };
    let lines = lines.iter().map(|line| Line::styled(*line, cx.theme().dim()));
    draw_lines(frame, rows, lines.collect());
}

fn heading(
    cx: &Context,
    id: ReplicaId,
    is_current: bool,
    columns: usize,
    marks: usize,
) -> Line<'static> {
    let (theme, replica) = (cx.theme(), cx.view().replica(id));
    let fault = match (&replica.unreachable, replica.up, replica.lagging) {
        (Some(_), ..) => Some("UNREACHABLE"),
        (None, false, _) => Some("DOWN"),
        (None, true, lagging) => lagging.map(|_| "LAGGING"),
    };
    let fault = fault.filter(|_| !replica.is_removed()).map(|it| (it.to_owned(), theme.bad()));
    let timer = cx.waits().countdown(id).map(|(_, left)| {
        let left = text::seconds_left(left);
        let long = format!("timeout {left}");
        let fits = " R0 ".len() + long.len() + marks <= columns;
        (if fits { long } else { left }, theme.notable())
    });
    let (words, style) = match fault.or_else(|| members::state(cx, id)).or(timer) {
        Some((_, style)) if !replica.up && columns < " R0 DOWN".len() => (format!("✗{id}"), style),
        Some((state, style)) => (format!("{id} {state}"), style),
        None if columns <= "at R0".len() => (id.to_string(), theme.title(is_current)),
        None => (format!("at {id}"), theme.title(is_current)),
    };
    let style = if is_current { theme.changed(style) } else { style };
    Line::from(vec![
        Span::raw(" "),
        Span::styled(text::cut(&words, columns.saturating_sub(1)), style),
    ])
}

/// The width of a heading such as ` R0 DOWN ↑ ↓123`.
const HEADING_WITH_COUNT: u16 = 15;

/// The number of rows with the names of the replicas.
const HEADINGS: u16 = 1;
