//! The views as text: the logs, the dependency graph, the trace, the metrics and the clients.

use crate::cells::graph::order::InstanceOrder;
use crate::cells::graph::relation::named;
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::ids::{PaneId, Screen};
use crate::model::context::Context;
use crate::panes::logs::column::Column;
use crate::panes::{clients, metrics};
use epaxos_analysis::export::trace;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::{ReplicaView, View};
use epaxos_protocol::terms::instance::Phase;

/// Returns the screen or the pane that an action shows, if it has a form without pictures.
pub(super) fn as_text(action: &Action, cx: &Context) -> Option<Vec<String>> {
    let Action::Screen(action) = action else { return None };
    Some(match action {
        ScreenAction::Show(Screen::Overview) => {
            [logs(cx.view()), graph(cx), trace(cx), metrics::as_text(cx)].join(&String::new())
        }
        ScreenAction::Enlarge(PaneId::Logs) => logs(cx.view()),
        ScreenAction::Show(Screen::Graph) | ScreenAction::Enlarge(PaneId::Graph) => graph(cx),
        ScreenAction::Enlarge(PaneId::Trace) => trace(cx),
        ScreenAction::Enlarge(PaneId::Clients) => {
            clients::list::as_text(cx.view(), &cx.trace_filter)
        }
        ScreenAction::Show(Screen::Metrics) | ScreenAction::Enlarge(PaneId::Counters) => {
            metrics::as_text(cx)
        }
        _ => return None,
    })
}

fn logs(view: &View) -> Vec<String> {
    let mut lines = Vec::new();
    for id in view.ids() {
        let replica = view.replica(id);
        let column = Column::of(replica);
        let positions = column.positions();
        let state = match () {
            () if replica.is_removed() => " (removed)",
            () if replica.unreachable.is_some() => " (unreachable)",
            () if !replica.up => " (down)",
            () => "",
        };
        lines.push(format!("Log of {id}{state}: {}", counted(column.count_from(0), "instance")));
        lines.extend(earlier(replica, positions.start));
        lines.extend(positions.clone().filter_map(|position| {
            let instance = column.get(position)?;
            let known = replica.instance(instance)?;
            let blocker = replica.waits_for(instance).map(|on| format!(", waits for {on}"));
            let blocker = blocker.unwrap_or_default();
            Some(format!("  {instance} {}: {}{blocker}", known.payload, known.phase))
        }));
        lines.extend(left_out(column.count_from(positions.end), "waiting instance"));
    }
    lines
}

fn graph(cx: &Context) -> Vec<String> {
    let executor = cx.selection.order_observer();
    let order = InstanceOrder::new(cx.view(), cx.selection.observer, executor, None);
    let mut lines = vec![match order.count() {
        0 if order.truncated() == 0 => "Dependency graph: no instances".to_owned(),
        _ if cx.view().config.external => "Dependency graph:".to_owned(),
        _ => format!("Dependency graph, in the execution order of {executor}:"),
    }];
    lines.extend(earlier(cx.view().replica(executor), order.truncated()));
    lines.extend((order.executed().start..order.count()).map(|position| node(&order, position)));
    let listed = (order.count() - order.executed().end) as u64;
    lines.extend(left_out(order.waiting_total.saturating_sub(listed), "waiting instance"));
    lines
}

/// Describes the `count` instances that a replica has executed before those whose order the monitor has seen.
fn earlier(replica: &ReplicaView, count: u64) -> Vec<String> {
    let unordered = replica
        .instances
        .iter()
        .filter(|(_, known)| known.phase == Phase::Executed && known.order.is_none());
    let listed: Vec<_> = unordered
        .map(|(id, known)| {
            format!("  {id} {}: executed, {}, order not seen", known.payload, known.attributes)
        })
        .collect();
    left_out(count.saturating_sub(listed.len() as u64), "earlier instance")
        .into_iter()
        .chain(listed)
        .collect()
}

fn node(order: &InstanceOrder, position: usize) -> String {
    let id = order.id(position);
    let Some((at, known)) = order.instance(position).known else {
        let is_executed = order.executed().contains(&position);
        return format!("  {id}: {}", if is_executed { "truncated" } else { "unknown" });
    };
    let mut attributes = known.attributes;
    attributes.deps = named(order.view, at, &attributes.deps);
    let cycle = order.component(position).map(|first| {
        format!(", in the cycle of {} that begins with {first}", order.members(position).text())
    });
    format!("  {id} {}: {}, {attributes}{}", known.payload, known.phase, cycle.unwrap_or_default())
}

fn trace(cx: &Context) -> Vec<String> {
    let view = cx.view();
    let matching = trace::lines(view, &cx.trace_filter);
    let mut lines =
        vec![format!("Trace: {}", trace::heading(view, &cx.trace_filter, matching.len()))];
    lines.extend(left_out(view.trace_truncated(), "earlier line"));
    lines.extend(matching);
    lines
}

pub(super) fn left_out(count: u64, noun: &str) -> Option<String> {
    (count > 0).then(|| format!("  ({} not shown)", counted(count, noun)))
}
