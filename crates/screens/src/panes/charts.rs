//! The dashboard: what the clients experience now, two charts on one time axis, the tail with its causes, and the work
//! of each replica.

mod axis;
mod caption;
mod commands;
mod distribution;
pub(super) mod figures;
mod latency;
mod layout;
mod marks;
mod paths;
mod plot;
mod scale;
pub(super) mod tail;
mod work;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::Block;

use crate::cells::area::SizeClass;
use crate::command::action::{Action, ScreenAction};
use crate::command::ids::PaneId;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::{Offer, OfferAction};
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Ticked};
use crate::model::timeline::clocks::Moment;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::caption::caption;
use crate::panes::charts::figures::Figures;
use crate::panes::charts::layout::Areas;
use crate::panes::charts::tail::TailBars;
use crate::widgets::draw::{draw_lines, offers};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;

const KEYS: &[TableRow] = &[bind(
    KeyContext::Pane("charts"),
    &[ENTER],
    Action::Pane(PaneKey::Open),
    "requests",
    "List the requests of the selected cause or bar",
)];

/// The pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChartsPane {
    bars: TailBars,
    /// What they hold for: the number of switches between clusters, the moment, and the rows.
    searched: Option<(u64, Moment, u16)>,
    /// The index of the selected bar, once the user has moved to one.
    selected: Option<usize>,
}

impl Pane for ChartsPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Charts"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        if place.area.is_empty() {
            return;
        }
        let rows = Areas::of(place.area, 1, cx).tail.height;
        let now = Some((cx.timeline.switches(), cx.moment_of_waits(), rows));
        if self.searched != now {
            self.searched = now;
            self.bars = TailBars::of(cx.view(), rows.into());
            self.selected = self.selected.min(self.bars.len().checked_sub(1));
        }
    }

    fn handle(&mut self, command: PaneKey, _place: Placement, _cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => {
                let moved = self.selected.map_or(0, |index| index.saturating_add_signed(to.by(1)));
                self.selected = Some(moved).min(self.bars.len().checked_sub(1));
                Handled::Done
            }
            PaneKey::Open => match self.bars.filter(self.selected.unwrap_or(0)) {
                Some(filter) => Handled::Actions(vec![LIST, ScreenAction::Filter(filter).into()]),
                None => Handled::Ignored,
            },
            _ => Handled::Ignored,
        }
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_) | PaneKey::Open).then(|| self.bars.len() > 0)
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        self.selected = Some(self.bars.at(at, Areas::of(place.area, 1, cx).tail)?);
        Some(Clicked::Action(PaneKey::Open.into()))
    }

    /// The time axis and the rate follow the clock.
    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        cx.derived.charts.has_moved
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let figures = Figures::of(cx);
        let lines = figures.lines(place.area.width.saturating_sub(MARGINS));
        let areas = Areas::of(place.area, lines.len(), cx);
        let border = cx.theme().border(place.framed);
        frame.render_widget(Block::bordered().border_style(border), place.area);
        for (row, line) in areas.figures.rows().zip(lines) {
            caption(frame, row, [line]);
        }
        offers::mark(frame, areas.figures, figures.question().as_deref().map(Offer::line), cx);
        if cx.view().series.request_count() > 0 {
            let list = Offer::new("p99", Vec::new(), OfferAction::Execute(LIST));
            offers::mark(frame, areas.figures, [list], cx);
        }

        let axis = TimeAxis::new(areas.commands, cx);
        commands::render(frame, areas.commands, &axis, &figures, cx);
        divide(frame, areas.latency_heading, place, cx);
        let heading = latency::render(frame, areas.latency, &axis, &figures, cx);
        let rest = caption(frame, areas.latency_heading, [heading]);
        caption(frame, rest, figures.medians_caption().map(Line::right_aligned));
        axis.render(frame, areas.axis, cx);

        divide(frame, areas.tail_heading, place, cx);
        self.bars.render(frame, [areas.tail_heading, areas.tail], self.selected, cx);
        render_bottom(frame, &areas, place, cx);
    }
}

/// Draws the work of the replicas, and the lower edge with the ways on.
fn render_bottom(frame: &mut Frame, areas: &Areas, place: Placement, cx: &DrawContext) {
    let theme = cx.theme();
    let mut edge = areas.bottom;
    if areas.work.is_empty() {
        let lacks_sites =
            place.size == SizeClass::Compact && cx.view().conditions.topology.is_some();
        let label = if lacks_sites { "sites, numbers" } else { "numbers" };
        let numbers = cx.offer_in_pane(place.focused, ScreenAction::FocusNext, label);
        edge = caption(frame, edge, [Line::styled(numbers.text(), theme.dim()).right_aligned()]);
        offers::mark(frame, areas.bottom, [numbers], cx);
        caption(frame, edge, work::led_captions(cx));
        return;
    }
    divide(frame, areas.work_heading, place, cx);
    let kinds = work::render(frame, areas.work, cx);
    let rest = caption(frame, areas.work_heading, [kinds.right_aligned()]);
    caption(frame, rest, ["commands led", "led"].map(Line::from));
    let period = Span::styled(format!(", {}", figures::whole_run(cx)), theme.dim());
    let title = |words| Line::from(vec![Span::styled(words, theme.strong()), period.clone()]);
    edge = caption(frame, edge, ["msgs sent/received", "sent/received"].map(title));
    caption(frame, edge, figures::savings(cx).map(Line::right_aligned));
}

/// Returns the number of steps up to the moment at a position in the charts of a pane.
pub(crate) fn position_at(at: Position, pane: Rect, cx: &Context) -> Option<u64> {
    let lines = Figures::of(cx).lines(pane.width.saturating_sub(MARGINS));
    let Areas { commands, latency, axis, .. } = Areas::of(pane, lines.len(), cx);
    if ![commands, latency, axis].iter().any(|area| area.contains(at)) {
        return None;
    }
    TimeAxis::new(commands, cx).steps_at(at.x)
}

/// Draws a line across the pane.
fn divide(frame: &mut Frame, row: Rect, place: Placement, cx: &Context) {
    let line = format!("├{}┤", "─".repeat(usize::from(row.width)));
    let across = Rect { x: place.area.x, width: place.area.width, ..row };
    draw_lines(frame, across, vec![Line::styled(line, cx.theme().border(place.framed))]);
}

const LIST: Action = Action::Screen(ScreenAction::Enlarge(PaneId::Clients));

/// The columns of the frame and the spaces around a caption.
const MARGINS: u16 = 4;
