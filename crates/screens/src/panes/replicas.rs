//! The replicas: the phases of their instances, their held messages, timers, clocks and stores.

use ratatui::layout::Position;
use ratatui::text::{Line, Span};

use crate::cells::area::take_top;
use crate::cells::glyphs;
use crate::cells::text::{brief, cell, left, listed, number, whole};
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::ClusterPart;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Ticked};
use crate::model::selection::FocusedItem;
use crate::widgets::draw::members;
use crate::widgets::draw::phases::counts;
use crate::widgets::draw::{draw_lines, framed, row_of};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_observe::view::ReplicaView;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;

const CONTEXT: KeyContext = KeyContext::Pane("replicas");

/// The keys of the pane.
const KEYS: &[TableRow] = &[bind(
    CONTEXT,
    &[ENTER],
    Action::Pane(PaneKey::Open),
    "propose",
    "Send new commands to the selected replica",
)];

/// The list of replicas.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplicasPane {
    list: ListState,
}

impl ReplicasPane {
    fn selected(&self) -> ReplicaId {
        ReplicaId::from_index(self.list.selected)
    }
}

impl Pane for ReplicasPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Replicas", "Replicas and instances"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        if !place.area.is_empty() {
            cx.update_digests();
        }
        self.list.selected = self.list.selected.min(cx.replicas() - 1);
        self.list.keep_in_view(cx.replicas(), place.height(HEADINGS));
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.list.go(to.by(place.height(HEADINGS)), cx.replicas()),
            PaneKey::Open => return Handled::action(ScreenAction::OpenPromptAt(self.selected())),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            PaneKey::Open => Some(!cx.is_read_only()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.list.offset + place.row_at(at, HEADINGS)?;
        (index < cx.replicas()).then(|| self.list.selected = index)?;
        Some(Clicked::Item(index))
    }

    fn navigate(&mut self, to: &Navigation, _cx: &mut PaneContext) {
        if let Navigation::Link(ClauseLink::Replica(replica)) = to {
            self.list.selected = replica.index();
        }
    }

    fn focused_item(&self, _cx: &Context) -> FocusedItem {
        FocusedItem { replica: Some(self.selected()), ..FocusedItem::default() }
    }

    fn selected_part(&self, _cx: &Context) -> Option<ClusterPart> {
        Some(ClusterPart::Replica(self.selected()))
    }

    fn changes_with(&mut self, ticked: Ticked, _cx: &Context) -> bool {
        ticked.stores
    }

    /// Returns the state of the selected replica in one line.
    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        let id = self.selected();
        let replica = cx.view().replica(id);
        let endpoint = endpoint(cx, id).unwrap_or_default();
        let up = match (&replica.unreachable, replica.up) {
            (Some(_), _) => "UNREACHABLE",
            (None, true) => "up",
            (None, false) => "DOWN",
        };
        let phases = Phase::ALL.into_iter().filter(|phase| *phase != Phase::Initial);
        let phases = phases.filter(|phase| *phase != Phase::Executed || !cx.view().config.external);
        let counts = phases.map(|phase| format!("{} {phase}", replica.in_phase(phase)));
        let inbox = cx.derived.held.to(id);
        let timer = replica.timer.map_or_else(String::new, |(_, timer)| format!(", next {timer}"));
        let counts = counts.collect::<Vec<_>>().join(", ");
        Some(format!("{id} {endpoint} {up}: {counts}; {inbox} held for it{timer}"))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let mut rows = framed(frame, place, cx.theme(), "Replicas", &self.remark(cx));
        let heading = take_top(&mut rows, HEADINGS);
        let counts = "  P   A   C    X";
        let place_title = if cx.view().conditions.topology.is_some() { "site" } else { "port" };
        let titles =
            format!("  id  {place_title} {counts} inbox {:<14} {:>7} store", "next timer", "now");
        let titles = left(&titles, usize::from(heading.width));
        draw_lines(frame, heading, vec![Line::styled(titles, cx.theme().heading())]);
        let seen = ReplicaId::all(cx.replicas()).skip(self.list.offset);
        let seen = seen.take(usize::from(rows.height));
        let lines = seen.map(|id| row(cx, id, id == self.selected(), place.focused));
        draw_lines(frame, rows, lines.collect());
    }
}

impl ReplicasPane {
    /// Returns the problems of the selected replica, and the receiver of proposals.
    fn remark(&self, cx: &Context) -> String {
        let selected = self.selected();
        let replica = cx.view().replicas.get(self.list.selected);
        let lagging = replica.and_then(|replica| replica.lagging);
        let silent = replica.map(ReplicaView::unanswering).unwrap_or_default();
        let target = cx.selection.target;
        if let Some(reason) = replica.and_then(|replica| replica.unreachable.as_ref()) {
            return format!("{selected} is unreachable: {reason}");
        }
        match lagging {
            Some(_) => format!("{selected} lags too far, and fetches a snapshot"),
            None if silent.is_empty() && cx.is_read_only() => String::new(),
            None if silent.is_empty() => format!("proposals go to {target}"),
            None => {
                let silent = listed(silent);
                format!("{selected} has no answer from {silent}; proposals go to {target}")
            }
        }
    }
}

fn row(cx: &Context, id: ReplicaId, selected: bool, focused: bool) -> Line<'static> {
    let theme = cx.theme();
    let replica = cx.view().replica(id);
    let mark = if selected { glyphs::SELECTED } else { " " };
    let here = if cx.selection.target == id { theme.strong() } else { theme.text() };
    let changed = cx.is_replica_changed(id);
    let here = if changed { theme.changed(here) } else { here };
    let name = if changed { format!("{id}*") } else { id.to_string() };
    let port = endpoint(cx, id).and_then(|endpoint| endpoint.rsplit(':').next()).unwrap_or("-");
    let site =
        cx.view().conditions.topology.as_ref().map(|it| crate::cells::text::cut(it.site(id), 5));
    let place = site.as_deref().unwrap_or(port);
    let mut spans = vec![
        cell(mark, 2, theme.accent()),
        cell(&name, 4, here),
        if replica.up { whole(place, 5, theme.dim()) } else { whole("DOWN", 5, theme.bad()) },
    ];
    spans.extend(counts(cx, id, [3, 4, 4, 5]));
    let inbox = cx.derived.held.to(id);
    let waiting = if inbox == 0 { theme.dim() } else { theme.notable() };
    spans.push(number(&brief(inbox, 6), 6, waiting));
    let (timer, style) = match (replica.lagging, replica.timer) {
        _ if replica.unreachable.is_some() => ("UNREACHABLE".to_owned(), theme.bad()),
        // The only timer of a lagging replica belongs to its request for a snapshot.
        (Some(_), _) => ("LAGGING".to_owned(), theme.bad()),
        (None, Some((_, timer))) => (timer.to_string(), theme.text()),
        (None, None) if cx.view().config.external => ("?".to_owned(), theme.dim()),
        (None, None) => ("-".to_owned(), theme.dim()),
    };
    let state =
        members::state(cx, id).filter(|_| replica.unreachable.is_none() || replica.is_removed());
    let (timer, style) = state.unwrap_or((timer, style));
    spans.extend([Span::raw(" "), whole(&timer, 14, style)]);
    let now = if cx.view().config.external { "?".to_owned() } else { clock(replica.now.0) };
    spans.push(number(&now, 8, theme.dim()));
    let digest = cx.derived.digests.of(id).unwrap_or_default();
    spans.extend([Span::raw(" "), whole(&digest, 5, theme.dim())]);
    row_of(theme, spans, selected && focused)
}

/// Returns the address of a replica: that of its epoch, or else the configured one.
fn endpoint(cx: &Context, id: ReplicaId) -> Option<&str> {
    let epoch = cx.view().replica(id).membership.epoch.as_ref();
    let own = epoch.and_then(|it| it.members.get(id.index())).map(|it| &it.endpoint);
    own.filter(|it| !it.is_empty())
        .or(cx.view().config.endpoints.get(id.index()))
        .map(String::as_str)
}

/// Formats a replica's clock, to the millisecond if it fits.
fn clock(micros: u64) -> String {
    match micros / 1_000_000 {
        seconds @ 0..100 => format!("{seconds}.{:03}s", micros / 1_000 % 1_000),
        seconds @ 100..1_000 => format!("{seconds}.{:02}s", micros / 10_000 % 100),
        seconds => format!("{seconds}s"),
    }
}

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;
