//! The frame of the logs. Its words stay the same while commands come and go.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::cells::area::SizeClass;
use crate::cells::text;
use crate::model::checks::PropertyStatus;
use crate::model::context::Context;
use crate::model::course::animation::Quiz;
use crate::panes::logs::bounds;
use crate::panes::logs::conflicts::MARK;
use crate::widgets::draw::{Hold, framed_view, legend, members, room_for_remark};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use epaxos_analysis::check::Property;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Draws the frame, and explains the letters and the marks of the entries unless the logs are empty.
pub(super) fn render(frame: &mut Frame, place: Placement, is_empty: bool, cx: &DrawContext) {
    let hold = Hold::of_selection(cx);
    let room = room_for_remark(place, cx, TITLE, hold);
    let problem = problem(cx, room).map(|problem| text::cut(&problem, room));
    let mut letters = legend::phases(cx.theme());
    let marks = format!("{MARK} conflicting");
    // In the small overview, the lower edge belongs to the panes below.
    let shares_edge =
        place.size == SizeClass::Compact && place.elsewhere.dependencies && !place.elsewhere.answer;
    if shares_edge && problem.is_none() && !is_empty {
        // Beside the words of a held view, only the marks fit, and they concern the user's selection.
        if hold != Hold::Follows {
            framed_view(frame, place, cx, [TITLE, &marks], hold);
            return;
        }
        framed_view(frame, place, cx, [TITLE, ""], hold);
        let marks = Span::styled(format!(" {marks} "), cx.theme().dim());
        if letters.width() + marks.width() <= room + 2 {
            letters.push_span(marks);
        }
        return legend::render_on_edge(frame, Rect { height: 1, ..place.area }, letters);
    }
    let order = format!("conflicting commands ({MARK}) execute in one order everywhere");
    let usual = if may_claim_order(cx) { order } else { marks };
    let remark = problem.or((!is_empty).then_some(usual)).unwrap_or_default();
    framed_view(frame, place, cx, [TITLE, &remark], hold);
    if !is_empty {
        legend::render_for_entries(frame, place.area, cx.theme());
    }
}

/// Whether the logs can promise one order. That needs the whole protocol, and would answer a lesson's question.
fn may_claim_order(cx: &Context) -> bool {
    cx.checks().status(Property::Order) != PropertyStatus::Broken
        && RemovedRule::of(cx.view().config.options.rules).is_none()
        && cx.showing().quiz() == Quiz::Over
}

/// Returns the first problem that explains why a log is behind, or what else is unusual about the logs.
fn problem(cx: &Context, columns: usize) -> Option<String> {
    let view = cx.view();
    let replicas = || view.ids().zip(&view.replicas).filter(|(_, replica)| !replica.is_removed());
    let unreachable = replicas().find_map(|(id, replica)| {
        Some(format!("{id} is unreachable: {}", replica.unreachable.as_ref()?))
    });
    let silent = replicas().find_map(|(id, replica)| {
        let silent = replica.unanswering().iter();
        let up: ReplicaSet = silent.filter(|peer| members::should_answer(cx, *peer)).collect();
        (!up.is_empty()).then(|| format!("{id} has no answer from {}", text::listed(up)))
    });
    // The start of an epoch matters to its first instances, whose dependencies name it.
    let is_near = view.next_epoch().is_some()
        || view.replica(view.furthest()).executed.len() < EPOCH_START_NEAR;
    let epoch = bounds::remark(view, columns).filter(|_| is_near);
    let inferred = view.config.external.then(|| INFERRED.to_owned());
    unreachable.or(silent).or(epoch).or(inferred)
}

const TITLE: &str = "Logs";

const INFERRED: &str = "inferred from the messages; executions are unknown";

/// The number of executed instances from which the start of the epoch no longer matters.
const EPOCH_START_NEAR: usize = 4;
