//! The requests of the clients: how long each has waited, and for what.

pub(crate) mod list;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::{take_bottom, take_top};
use crate::cells::glyphs;
use crate::cells::text::{self, cell, number, whole};
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Ticked};
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::model::timeline::clocks::Moment;
use crate::panes::clients::list::{Causes, Order, TITLES};
use crate::widgets::draw::{Hold, draw_lines, framed_view, offers, row_of};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_observe::metrics::series::{Request, RequestKey};

const CONTEXT: KeyContext = KeyContext::Pane("clients");

const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "open",
        "Ask why the request took its time",
    ),
    bind(
        CONTEXT,
        &[char('S')],
        Action::Pane(PaneKey::Sort),
        "sort",
        "List the slowest or the newest requests first",
    ),
];

/// The list of requests.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientsPane {
    place: ListState,
    filter: ListFilter,
    order: Order,
    rows: Vec<Request>,
    /// Whether the rows keep their order, because the user chooses among them.
    pub(crate) is_held: bool,
    /// The main causes that the list has needed. Each takes a search.
    causes: BTreeMap<RequestKey, KnownCause>,
    /// The number of switches between clusters. Another one has other requests.
    switches: u64,
}

#[derive(Clone, Debug)]
struct KnownCause {
    causes: Causes,
    /// The [moment](Context::moment_of_waits) for which it holds. `None` if the request has ended.
    at: Option<Moment>,
}

impl Following for ClientsPane {
    fn set_following(&mut self, follow: bool) {
        self.is_held = !follow;
        if follow {
            self.place = ListState::default();
        }
    }
}

impl ClientsPane {
    fn update_rows(&mut self, cx: &Context, height: usize) {
        let view = cx.view();
        let causes = RefCell::new(std::mem::take(&mut self.causes));
        let cause = |request: &Request| {
            let at = request.end.is_none().then(|| cx.moment_of_waits());
            let mut causes = causes.borrow_mut();
            let key = request.key();
            if causes.get(&key).is_none_or(|known| known.at != at) {
                causes.insert(key.clone(), KnownCause { causes: Causes::of(view, request), at });
            }
            causes[&key].causes.clone()
        };
        if self.is_held {
            for row in self.rows.iter_mut().filter(|row| row.end.is_none()) {
                let open = view.series.open_request(row.at, &row.command.request);
                let now = open.or_else(|| {
                    view.series.ended_requests().find(|ended| ended.key() == row.key())
                });
                now.inspect(|now| row.clone_from(now));
            }
            // The monitor has missed or forgotten the end of the others.
            let is_open =
                |row: &Request| view.series.open_request(row.at, &row.command.request).is_some();
            self.rows.retain(|row| row.end.is_some() || is_open(row));
        } else {
            let listed = list::listed(view, self.order, self.filter.query(), cause);
            self.rows = listed.into_iter().cloned().collect();
        }
        self.place.keep_in_view(self.rows.len(), height);
        self.rows.iter().skip(self.place.offset).take(height).for_each(|row| drop(cause(row)));
        self.causes = causes.into_inner();
        if !self.is_held && self.causes.len() > CAUSES_MAX {
            let kept: BTreeSet<_> = list::kept(view).map(Request::key).collect();
            self.causes.retain(|key, _| kept.contains(key));
        }
    }

    fn selected(&self) -> Option<&Request> {
        self.rows.get(self.place.selected)
    }

    /// Gives long commands the room that the causes in sight leave.
    fn widths(&self, cx: &Context, all: usize, height: usize) -> Widths {
        let usual = Widths::of(all);
        let seen = || self.rows.iter().skip(self.place.offset).take(height);
        let commands = seen().map(|request| text::width(&list::cells(cx.view(), request)[0]) + 1);
        let causes = seen().filter_map(|request| self.causes.get(&request.key()));
        let cause = causes.map(|known| text::width(&known.causes.main) + 1).max().unwrap_or(0);
        let most = usual.command + usual.rest().saturating_sub(cause.max(CAUSE_MIN));
        Widths { command: commands.max().unwrap_or(0).clamp(usual.command, most), ..usual }
    }

    fn row(&self, cx: &Context, index: usize, widths: Widths) -> Line<'static> {
        let theme = cx.theme();
        let request = &self.rows[index];
        let is_selected = index == self.place.selected;
        let answer = match request.end {
            None => theme.notable(),
            Some(end) if end.is_answered => theme.strong(),
            Some(_) => theme.bad(),
        };
        let cells = list::cells(cx.view(), request);
        let cause = self.causes.get(&request.key()).map_or("", |known| &known.causes.main);
        let mut spans = widths.spans(cells.each_ref().map(String::as_str), cause, theme.text());
        spans[0] = whole(if is_selected { glyphs::SELECTED } else { " " }, 1, theme.accent());
        spans[ANSWER_SPAN].style = answer;
        row_of(theme, spans, is_selected)
    }

    fn render_offers(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let offer = |key: PaneKey, label| cx.offer_in_pane(place.focused, key, label);
        let own = [offer(PaneKey::Open, "why"), offer(PaneKey::Sort, self.order.other().name())];
        let words = format!(" {} ", offers::joined(&own));
        let Some(edge) = place.area.rows().next_back() else { return };
        let width = offers::columns(&words);
        if width + 2 <= edge.width {
            let cells = Rect { x: edge.right() - width - 1, width, ..edge };
            frame.render_widget(Span::styled(words, cx.theme().dim()), cells);
            offers::mark(frame, cells, own, cx);
        }
    }
}

/// Returns the rows for requests. The last row may say which of them the monitor has kept.
fn list_height(place: Placement, cx: &Context) -> usize {
    place.height(HEADINGS + u16::from(list::what_is_kept(cx.view()).is_some()))
}

impl Pane for ClientsPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Clients"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        if self.switches != cx.timeline.switches() {
            self.switches = cx.timeline.switches();
            self.causes.clear();
            self.release();
        }
        let height = list_height(place, cx);
        if height > 0 {
            self.update_rows(cx, height);
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => {
                let by = to.by(list_height(place, cx));
                self.place.go(by, self.rows.len());
                // New requests come in at the top.
                self.after_move(by.saturating_neg(), self.place.selected == 0);
            }
            PaneKey::Sort => {
                self.order = self.order.other();
                self.release();
            }
            PaneKey::Open => {
                let Some(request) = self.selected() else { return Handled::Ignored };
                // Without an instance, the replica holds the command back.
                let instance = request.instance.map(|(id, _)| About::Instance(id));
                return Handled::action(Question::new(
                    instance.unwrap_or(About::Replica(request.at)),
                ));
            }
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) | PaneKey::Sort => Some(true),
            PaneKey::Open => Some(self.selected().is_some()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, _cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.place.offset + place.row_at(at, HEADINGS)?;
        (index < self.rows.len()).then(|| self.place.selected = index)?;
        self.hold();
        Some(Clicked::Item(index))
    }

    fn navigate(&mut self, to: &Navigation, _cx: &mut PaneContext) {
        if *to == Navigation::Continue {
            self.release();
        }
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.release();
    }

    fn focused_item(&self, _cx: &Context) -> FocusedItem {
        FocusedItem { replica: self.selected().map(|request| request.at), ..FocusedItem::default() }
    }

    /// The waits of open requests follow the clock.
    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        cx.derived.charts.has_moved && cx.view().series.open_requests().next().is_some()
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        self.selected().map(|request| list::sentence(cx.view(), request))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        // Beside a filter, the count matters more than the usual order.
        let title = if self.filter.is_active() && self.order == Order::Slowest {
            self.filter.title("Clients")
        } else {
            self.filter.title(&format!("Clients, {}", self.order.name()))
        };
        let remark = list::summary(cx.view(), self.rows.len());
        let mut rows = framed_view(frame, place, cx, [&title, &remark], Hold::when(self.is_held));
        if let Some(kept) = list::what_is_kept(cx.view()) {
            let footer =
                Line::styled(text::cut(&format!(" {kept}"), rows.width.into()), theme.dim());
            draw_lines(frame, take_bottom(&mut rows, 1), vec![footer]);
        }
        let height = list_height(place, cx);
        let widths = self.widths(cx, usize::from(rows.width), height);
        let [cells @ .., cause] = TITLES;
        let heading = Line::from(widths.spans(cells, cause, theme.heading()));
        draw_lines(frame, take_top(&mut rows, HEADINGS), vec![heading]);
        if self.rows.is_empty() {
            let is_first = cx.view().series.request_count() == 0;
            let hint = if is_first {
                " No client has sent a request yet."
            } else {
                " No request matches."
            };
            return draw_lines(frame, rows, vec![Line::styled(hint, theme.dim())]);
        }
        let seen = (self.place.offset..self.rows.len()).take(usize::from(rows.height));
        draw_lines(frame, rows, seen.map(|index| self.row(cx, index, widths)).collect());
        self.render_offers(frame, place, cx);
    }
}

/// The columns of the cells that depend on the room. A narrow list omits the client.
#[derive(Clone, Copy)]
struct Widths {
    all: usize,
    command: usize,
    client: usize,
    path: usize,
}

impl Widths {
    fn of(all: usize) -> Self {
        match all {
            110.. => Self { all, command: 24, client: 14, path: 9 },
            _ => Self { all, command: 14, client: 0, path: 5 },
        }
    }

    /// Returns the width of the last column.
    fn rest(self) -> usize {
        self.all.saturating_sub(1 + self.command + self.client + INSTANCE + self.path + 2 * TIME)
    }

    /// Returns a row, which begins with the place for the mark of the selection.
    fn spans(self, cells: [&str; 6], cause: &str, style: Style) -> Vec<Span<'static>> {
        let [command, client, instance, path, commit, answer] = cells;
        vec![
            whole(" ", 1, style),
            cell(command, self.command, style),
            if self.client == 0 { Span::raw("") } else { cell(client, self.client, style) },
            cell(instance, INSTANCE, style),
            cell(path, self.path, style),
            number(commit, TIME, style),
            number(answer, TIME, style),
            Span::styled(text::left(&format!(" {cause}"), self.rest()), style),
        ]
    }
}

/// The place of the answer among the spans of a row.
const ANSWER_SPAN: usize = 6;

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;

/// The widths of the columns that never change.
const INSTANCE: usize = 9;
const TIME: usize = 7;

/// The room for the heading of the causes.
const CAUSE_MIN: usize = 6;

/// With this many causes, most belong to requests that the monitor has forgotten.
const CAUSES_MAX: usize = 5_000;
