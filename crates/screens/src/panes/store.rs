//! The stores of the replicas, side by side.

use ratatui::layout::Position;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::take_top;
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Ticked};
use crate::widgets::draw::{draw_lines, framed};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::ReplicaView;
use epaxos_protocol::terms::command;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_protocol::terms::id::ReplicaId;

/// The table of keys, with a column for each replica.
#[derive(Clone, Debug, Default)]
pub(crate) struct StorePane {
    list: ListState,
    filter: ListFilter,
    /// The keys that match the filter. Empty without a filter.
    matches: Vec<Key>,
    /// The cluster and the time from which the matches are: the number of switches between
    /// clusters, and how many instances had been executed.
    matched_at: Option<(u64, u64)>,
}

impl StorePane {
    /// Returns the displayed keys.
    fn keys<'a>(&'a self, cx: &'a Context) -> &'a [Key] {
        if self.filter.is_active() { &self.matches } else { cx.derived.digests.keys() }
    }

    /// Filters the keys again if they have changed.
    fn find_matches(&mut self, cx: &Context) {
        let now = Some((cx.timeline.switches(), cx.derived.digests.keys_at()));
        if self.matched_at == now {
            return;
        }
        self.matched_at = now;
        self.matches.clear();
        if self.filter.is_active() {
            let query = self.filter.query();
            let keys = cx.derived.digests.keys().iter();
            let matches =
                keys.filter(|key| query.matches(&EventFields::of_key(key), || key.to_string()));
            self.matches.extend(matches.cloned());
        }
    }
}

impl Pane for StorePane {
    fn titles(&self) -> &'static [&'static str] {
        &["Stores"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        if !place.area.is_empty() {
            cx.update_digests();
        }
        self.find_matches(cx);
        let rows = place.height(HEADINGS);
        if rows > 0 {
            self.list.keep_in_view(self.keys(cx).len(), rows);
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        let PaneKey::Go(to) = command else { return Handled::Ignored };
        self.list.go(to.by(place.height(HEADINGS)), self.keys(cx).len());
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_)).then_some(true)
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.list.offset + place.row_at(at, HEADINGS)?;
        (index < self.keys(cx).len()).then(|| self.list.selected = index)?;
        Some(Clicked::Item(index))
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    fn filter_changed(&mut self, cx: &mut PaneContext) {
        self.matched_at = None;
        self.find_matches(cx);
    }

    /// Large stores are read at a tick, without another change.
    fn changes_with(&mut self, ticked: Ticked, cx: &Context) -> bool {
        self.find_matches(cx);
        ticked.stores
    }

    /// Returns the value of the selected key at each replica.
    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        let key = self.keys(cx).get(self.list.selected)?;
        let values =
            ReplicaId::all(cx.replicas()).map(|id| match cx.view().replica(id).store.get(key) {
                Some(value) => format!("  {id} {}", command::text(value)),
                None => format!("  {id} {}", absent(cx.view().replica(id), key)),
            });
        let values = values.collect::<Vec<_>>().join("\n");
        Some(format!("{}\n{values}", command::text(key.as_bytes())))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        if cx.view().config.external {
            let rows = framed(frame, place, theme, "Stores", "unknown");
            let lines = text::wrap(UNKNOWN, usize::from(rows.width).saturating_sub(2)).into_iter();
            let lines = lines.map(|line| Line::styled(format!(" {line}"), theme.dim()));
            return draw_lines(frame, rows, lines.collect());
        }
        let keys = self.keys(cx);
        let stores =
            if cx.derived.digests.all_equal() { "all stores equal" } else { "stores differ" };
        let remark = match cx.derived.digests.omitted() {
            0 => format!("{}, {stores}", counted(keys.len(), "key")),
            omitted => format!("a part: {}, {omitted} left out", counted(keys.len(), "key")),
        };
        let mut rows = framed(frame, place, theme, &self.filter.title("Stores"), &remark);
        let seen = keys.get(self.list.offset..).unwrap_or_default();
        let columns = StoreColumns::of(cx, usize::from(rows.width), seen);
        let heading = take_top(&mut rows, HEADINGS);
        let mut titles = vec![cell("   key", columns.key + 3, theme.heading())];
        for id in ReplicaId::all(cx.replicas()) {
            let outside = cx
                .view()
                .member_state(id)
                .filter(|_| !cx.view().replica(id).membership.is_member());
            let digest =
                outside.map(|it| it.to_string()).or(cx.derived.digests.of(id)).unwrap_or_default();
            titles.push(cell(&format!("{id} {digest}"), columns.value, theme.heading()));
        }
        draw_lines(frame, heading, vec![Line::from(titles)]);
        if keys.is_empty() {
            let hint = match cx.derived.digests.omitted() {
                0 => "   Nothing has been written yet.",
                _ => "   The stores are large. A key appears here when it is written.",
            };
            return draw_lines(frame, rows, vec![Line::styled(hint, theme.dim())]);
        }
        let seen = (self.list.offset..).zip(seen).take(usize::from(rows.height));
        let lines = seen.map(|(index, key)| row(cx, key, index == self.list.selected, &columns));
        draw_lines(frame, rows, lines.collect());
    }
}

/// The widths of the columns.
struct StoreColumns {
    key: usize,
    value: usize,
}

impl StoreColumns {
    /// Returns the widths for the first of these keys.
    fn of(cx: &Context, width: usize, keys: &[Key]) -> Self {
        let seen = keys.iter().take(200);
        let longest = seen.map(|key| text::width(&command::text(key.as_bytes()))).max();
        let key = longest.unwrap_or(0).clamp(8, (width / 4).max(8)) + 1;
        let value = width.saturating_sub(key + 3) / cx.replicas().max(1);
        Self { key, value: value.max(3) }
    }
}

/// Returns more of a value than so many columns hold, but not megabytes. It ends with a whole character.
fn start_of(value: &[u8], columns: usize) -> &[u8] {
    let continues = |byte: &&u8| **byte & 0xc0 == 0x80;
    let end = value.len().min(32 * columns);
    &value[..end + value[end..].iter().take(3).take_while(continues).count()]
}

fn row(cx: &Context, key: &Key, selected: bool, columns: &StoreColumns) -> Line<'static> {
    let theme = cx.theme();
    let known =
        cx.view().replicas.iter().filter(|it| it.knows_key(key) && it.membership.is_member());
    let values: Vec<Option<&Value>> = known.map(|replica| replica.store.get(key)).collect();
    let differs = values.windows(2).any(|pair| pair[0] != pair[1]);
    let mark = if selected { glyphs::SELECTED } else { " " };
    let differing = if differs { "≠ " } else { "  " };
    let mut spans = vec![
        whole(mark, 1, theme.accent()),
        whole(differing, 2, theme.notable()),
        cell(&command::text(key.as_bytes()), columns.key, theme.strong()),
    ];
    // Highlight the values that differ from the most common one.
    let count = |value: Option<&Value>| values.iter().filter(|other| **other == value).count();
    let usual = values.iter().max_by_key(|value| count(**value)).copied().flatten();
    for replica in &cx.view().replicas {
        let value = replica.store.get(key);
        let start = |it: &Value| command::text(start_of(it, columns.value));
        let shown = value.map_or_else(|| absent(replica, key).to_owned(), start);
        let style = match (value == usual || !replica.knows_key(key), value) {
            _ if !replica.membership.is_member() => theme.dim(),
            (false, _) => theme.notable().patch(theme.selection()),
            (true, None) => theme.dim(),
            (true, Some(_)) => theme.text(),
        };
        let shown = text::cut(&shown, columns.value.saturating_sub(1));
        let space = columns.value.saturating_sub(text::width(&shown));
        spans.push(Span::styled(shown, style));
        spans.push(Span::raw(" ".repeat(space)));
    }
    Line::from(spans).style(if selected { theme.strong() } else { Style::new() })
}

/// Returns the text for a key that the displayed store lacks.
fn absent(replica: &ReplicaView, key: &str) -> &'static str {
    if replica.knows_key(key) { "-" } else { "?" }
}

/// The text in place of the stores of another implementation.
const UNKNOWN: &str = "The monitor sees only the messages of these replicas, not their stores. To \
                       read a key at a replica, type a command such as get x @R1.";

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;
