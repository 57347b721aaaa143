//! The sites of a topology: their commit latencies beside the closed form, the time to the answer,
//! and their distances.

use std::time::Duration;

use ratatui::text::{Line, Span};

use crate::cells::area::take_bottom;
use crate::cells::text;
use crate::model::context::Context;
use crate::model::course::animation::Quiz;
use crate::model::faults;
use crate::widgets::draw::{draw_lines, framed, plain};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Pane, Placement};
use epaxos_core::script::topology;
use epaxos_observe::network::topology::{ClosedForm, Topology};
use epaxos_observe::view::View;
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Path;

/// The pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct SitesPane;

impl Pane for SitesPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Sites"]
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        let mut lines = lines(cx, usize::MAX);
        lines.extend(reason(cx).map(Line::raw));
        Some(plain(&lines))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let (theme, order) = (cx.theme(), cx.view().config.options.quorum_order);
        let measured = if cx.view().series.was_slowed() {
            " on the replicas' clocks"
        } else {
            ", round trips"
        };
        let remark = match cx.showing().quiz() {
            Quiz::Over => format!("median commit and answer{measured}; {order} quorums"),
            Quiz::Ahead | Quiz::Open => "round trips".to_owned(),
        };
        let rows = framed(frame, place, theme, "Sites", &remark);
        draw_lines(frame, rows, lines(cx, usize::from(rows.width)));
        if let Some(reason) = reason(cx) {
            let mut border = take_bottom(&mut { place.area }, 1);
            (border.x, border.width) = (rows.x, rows.width);
            let reason = text::cut(&format!(" {reason} "), usize::from(rows.width));
            frame.render_widget(Span::styled(reason, theme.notable()), border);
        }
    }
}

/// Returns the table. If a leader has asked far peers and the columns suffice, it says how often.
fn lines(cx: &Context, columns: usize) -> Vec<Line<'static>> {
    let (theme, view) = (cx.theme(), cx.view());
    let styles = std::iter::once(theme.heading()).chain(std::iter::repeat(theme.text()));
    if let Some(topology) = &view.conditions.topology
        && cx.showing().quiz() != Quiz::Over
    {
        let lines = distances(topology, view).into_iter().zip(styles);
        return lines.map(|(line, style)| Line::styled(line, style)).collect();
    }
    let lines = topology::table(view, true)
        .into_iter()
        .zip(styles)
        .map(|(line, style)| Line::styled(line, style));
    let mut lines: Vec<_> = lines.collect();
    let Some(topology) = &view.conditions.topology else { return lines };
    let counts = view.ids().take(view.quorums().replicas()).map(|id| asked_far(view, topology, id));
    let counts: Vec<_> = counts.collect();
    let cells = counts.iter().map(|(far, all)| format!("  {far} of {all}"));
    let cells: Vec<_> = std::iter::once("  asked far".to_owned()).chain(cells).collect();
    let fits = lines[0].width() + text::column(&cells, 0) <= columns;
    if fits && counts.iter().any(|(far, _)| *far > 0) {
        lines.iter_mut().zip(cells).for_each(|(line, cell)| line.push_span(cell));
    }
    lines
}

/// Returns the width of the pane with its frame, while it shows only the round trips.
pub(crate) fn distances_width(cx: &Context) -> Option<u16> {
    let topology = cx.view().conditions.topology.as_ref()?;
    if cx.showing().quiz() == Quiz::Over {
        return None;
    }
    u16::try_from(text::width(distances(topology, cx.view()).first()?) + 2).ok()
}

/// Returns only the round trips, from which a learner can predict the latencies.
fn distances(topology: &Topology, view: &View) -> Vec<String> {
    let ids = || view.ids().take(view.quorums().replicas());
    let width = ids().map(|id| text::width(topology.site(id))).fold(3, usize::max);
    let row = |cells: Vec<String>| cells.iter().map(|cell| text::right(cell, width + 4)).collect();
    let name = |id| format!("{id} {}", topology.site(id));
    let times = ids().map(|from| {
        let times = ids().map(|to| topology.round_trip(from, to).as_millis().to_string());
        row([name(from)].into_iter().chain(times).collect())
    });
    [row(["ms".to_owned()].into_iter().chain(ids().map(name)).collect())]
        .into_iter()
        .chain(times)
        .collect()
}

/// Returns for how many instances a leader did not ask its nearest fast quorum, and how many it has led.
fn asked_far(view: &View, topology: &Topology, leader: ReplicaId) -> (u64, u64) {
    let quorums = view.quorums();
    let best = topology.closed_form(leader, quorums).fast;
    let (mut far, mut all) = (0, 0);
    for (peers, instances) in &view.replica(leader).counters.asked {
        let near = peers.iter().filter(|peer| topology.round_trip(leader, *peer) <= best).count();
        far += if near + 1 < quorums.fast() { *instances } else { 0 };
        all += instances;
    }
    (far, all)
}

/// Returns why medians are clearly above the closed form. `None` if none is.
fn reason(cx: &Context) -> Option<&'static str> {
    let view = cx.view();
    let topology = view.conditions.topology.as_deref()?;
    let is_above = |id: &ReplicaId| {
        let ClosedForm { fast, slow } = topology.closed_form(*id, view.quorums());
        [(Path::Fast, fast), (Path::Slow, slow)].into_iter().any(|(path, best)| {
            let median = view.series.at_site(*id).latency(50, Some(path));
            median.map(Duration::from_micros) > Some(best.mul_f64(TOLERANCE))
        })
    };
    let above: Vec<_> = view.ids().take(view.quorums().replicas()).filter(is_above).collect();
    // A few such instances do not move a median.
    let is_far = above.iter().any(|id| {
        let (far, all) = asked_far(view, topology, *id);
        far > 0 && 3 * far >= all
    });
    let has_faults =
        faults::has_any(&view.conditions) || view.replicas.iter().any(|replica| !replica.up);
    Some(match view.config.options.quorum_order {
        _ if above.is_empty() => return None,
        _ if has_faults => "above best: faults add to the distances",
        QuorumOrder::Ring if is_far && cx.front_end().is_in_browser() => {
            "above best: leaders ask in ring order"
        }
        QuorumOrder::Ring if is_far => {
            "above best: leaders ask in ring order; try --quorum nearest"
        }
        QuorumOrder::Nearest if is_far => {
            "above best: leaders ask in ring order until they have measured their peers"
        }
        _ => "above best: queues, processing, jitter and waits for replies add to it",
    })
}

/// A median up to this multiple of the closed form needs no reason.
const TOLERANCE: f64 = 1.1;
