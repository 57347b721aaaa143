//! The space-time diagram of the selected instance, to the scale of time.
//!
//! ```text
//! R0 VA P───────────────────X            a letter for each new phase
//! R1 CA ┄┄┄┄┄┄┄┄┄►P───────────────────X  ┄► the first message is on its way
//! ms    0        30       60       90
//! ```

use std::time::Duration;

use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::{COPIED_COLUMNS, draw_lines, framed, plain};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Pane, Placement};
use epaxos_observe::events::log::Entry;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::time::Time;

/// The pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimeScalePane;

impl Pane for TimeScalePane {
    fn titles(&self) -> &'static [&'static str] {
        &["To scale"]
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        Some(plain(&lines(cx, COPIED_COLUMNS)?))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let remark = cx.selection.instance.map(|id| id.to_string()).unwrap_or_default();
        let rows = framed(frame, place, cx.theme(), "To scale", &remark);
        let none = || vec![Line::styled("The next proposal appears here.", cx.theme().dim())];
        draw_lines(frame, rows, lines(cx, usize::from(rows.width)).unwrap_or_else(none));
    }
}

/// The changes of an instance at one replica, in times since its proposal.
#[derive(Default)]
struct TimedLane {
    /// When the message left from which the replica learned of the instance.
    sent: Duration,
    phases: Vec<(Duration, Phase)>,
}

fn entries(cx: &Context, at: ReplicaId, id: InstanceId) -> impl Iterator<Item = &Entry> {
    let history = cx.view().replica(at).history.get(id).into_iter().flatten();
    history.filter_map(|entry| cx.view().log.get(*entry).map(|entry| &**entry))
}

fn lane(cx: &Context, at: ReplicaId, id: InstanceId, proposed: Time) -> Option<TimedLane> {
    let first = entries(cx, at, id).next()?;
    let cause = first.cause.and_then(|cause| cx.view().log.get(cause));
    let cause = cause.filter(|cause| cause.step.replica == id.replica);
    let sent = cause.map_or(Duration::ZERO, |cause| cause.step.now.since(proposed));
    let arrived = if cx.kind.is_attached() {
        // The clocks of separate processes start at different times.
        sent + cx
            .view()
            .conditions
            .topology
            .as_ref()?
            .delay(LinkId { from: id.replica, to: at })
            .min
    } else {
        first.step.now.since(proposed)
    };
    let phases = entries(cx, at, id).filter_map(|entry| {
        let phases = entry.events().filter_map(|event| match event {
            Event::Status(change) if change.instance == id => Some(change.to),
            Event::Executed { instance, .. } if *instance == id => Some(Phase::Executed),
            _ => None,
        });
        Some((arrived + entry.step.now.since(first.step.now), phases.last()?))
    });
    Some(TimedLane { sent, phases: phases.collect() })
}

fn lines(cx: &Context, columns: usize) -> Option<Vec<Line<'static>>> {
    let (theme, id) = (cx.theme(), cx.selection.instance?);
    let topology = cx.view().conditions.topology.as_ref()?;
    let proposed = entries(cx, id.replica, id).next()?.step.now;
    let replicas = || ReplicaId::all(cx.replicas());
    let lanes: Vec<_> =
        replicas().map(|at| lane(cx, at, id, proposed).unwrap_or_default()).collect();
    let end = lanes.iter().filter_map(|lane| lane.phases.last()).map(|(time, _)| *time).max()?;
    let labels = u32::try_from(columns.saturating_sub(NAME) / LABEL).ok().filter(|it| *it > 1)?;
    let mut steps = (0..9).flat_map(|power| [1, 2, 3, 5].map(|it| it * 10_u64.pow(power)));
    let step = steps.find(|step| Duration::from_millis(*step) * labels > end)?;
    let column = |time: Duration| {
        usize::try_from(time.as_micros() * LABEL as u128 / u128::from(1000 * step)).unwrap_or(0)
    };
    let draw = |(at, lane): (ReplicaId, &TimedLane)| {
        let mut cells = vec![Span::raw(" "); column(lane.sent)];
        let mut line = Span::styled("┄", theme.dim());
        for (index, (time, phase)) in lane.phases.iter().enumerate() {
            cells.resize(column(*time), line);
            if let Some(tip) = cells.last_mut().filter(|_| index == 0) {
                *tip = Span::styled("►", theme.dim());
            }
            cells.push(Span::styled(phase.letter().to_string(), theme.phase(*phase)));
            line = Span::styled("─", theme.phase(*phase));
        }
        cells.insert(0, text::cell(&format!("{at} {}", topology.site(at)), NAME, theme.strong()));
        Line::from(cells)
    };
    let axis = (0..labels).map(|index| text::left(&(u64::from(index) * step).to_string(), LABEL));
    let axis = Line::styled(text::left("ms", NAME) + &axis.collect::<String>(), theme.dim());
    Some(replicas().zip(&lanes).map(draw).chain([axis]).collect())
}

/// The columns for a replica and its site.
const NAME: usize = 9;

/// The columns between two labels of the axis.
const LABEL: usize = 8;
