//! The logs of all replicas, side by side. They show that replicas know different things, and still
//! execute conflicting commands in one order.

mod bounds;
pub(crate) mod column;
mod conflicts;
mod entry;
mod rows;
mod title;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::cells::area::take_top;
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
use crate::panes::logs::column::Column;
use crate::panes::logs::entry::Form;
use crate::panes::logs::rows::visible;
use crate::widgets::draw::members;
use crate::widgets::draw::{draw_lines, instance, welcome};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_protocol::terms::id::ReplicaId;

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
            let (columns, _) = visible(cx, place, rows.height);
            columns[index].rows().nth(row)?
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
        // Another pane has the invitation if it is visible. Below headings, it would look like entries.
        if welcome::is_due(cx) && cx.view().log.is_empty() && !place.elsewhere.welcome {
            return welcome::render(frame, rows, cx);
        }
        let headings = take_top(&mut rows, HEADINGS);
        let above = bounds::rows_above(cx.view(), rows.height);
        let earlier = take_top(&mut rows, above.saturating_sub(1));
        let starts = take_top(&mut rows, above.min(1));
        let (columns, attributes) = visible(cx, place, rows.height);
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
            if let Some(entries) = ended {
                known.extend(entries);
            } else {
                known.extend(bounds::previous(column.replica, earlier.height));
                known.extend(column.entries().map(|(id, entry, _)| (id, entry)));
            }
        }
        let form = Form::of(&known, usize::from(rows.width) / cx.replicas(), attributes, cx);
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
            let lines = column.entries().flat_map(|(id, entry, is_tall)| {
                form.lines(cx, ReplicaId::from_index(index), id, entry, is_tall)
            });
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

/// The number of rows with the names of the replicas.
const HEADINGS: u16 = 1;
