//! One instance in the array: its phase, its command and its attributes, and the replicas that have other ones.

use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::attributes::Compared;
use crate::widgets::draw::command_name;
use epaxos_analysis::explain::proposal;
use epaxos_observe::view::InstanceView;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Returns at most `rows` lines of at most `columns`, with as much as fits.
pub(super) fn lines(
    cx: &Context,
    id: InstanceId,
    columns: usize,
    rows: usize,
) -> Vec<Line<'static>> {
    let view = cx.view();
    let theme = cx.theme();
    let at = cx.selection.observer.or_else(|| view.best_informed(id));
    let Some((at, known)) = at.and_then(|at| Some((at, view.replica(at).instance(id)?))) else {
        let mut asked = view.ids().filter(|own| cx.selection.observer.is_none_or(|at| at == *own));
        let is_truncated = asked.any(|own| view.replica(own).truncated.contains(id));
        return vec![Line::styled(if is_truncated { TRUNCATED } else { "-" }, theme.dim())];
    };
    let proposed = proposal(view, id);
    let attributes = |at: ReplicaId, known: &InstanceView, columns: usize| {
        let compared = Compared::of_record(view, at, known, proposed);
        compared
            .map_or_else(|| Line::raw(known.payload.to_string()), |own| own.line(theme, columns))
    };
    let mut head = Line::from(phases(cx, id, known));
    let room = columns.saturating_sub(head.width() + 1);
    let reserved = if rows > 1 { 0 } else { ATTRIBUTES_MIN.min(room / 2) };
    let command = text::cut(&command_name::of(id, &known.payload, cx), room - reserved);
    head.push_span(Span::raw(format!(" {command}")));
    let mut lines = Vec::new();
    if known.payload == Payload::Noop {
        lines.push(head);
    } else if rows > 1 {
        let label = if columns >= LABELLED_FROM { "  seq " } else { "  " };
        let own = attributes(at, known, columns.saturating_sub(label.len()));
        lines.extend([head, after(Span::styled(label, theme.dim()), own)]);
    } else {
        head.push_span(" ");
        head.extend(attributes(at, known, columns.saturating_sub(head.width())));
        lines.push(head);
    }
    for (replicas, (other, own)) in dissenters(cx, id, known) {
        let names = format!("  at {replicas}: ");
        let room = columns.saturating_sub(text::width(&names));
        lines.push(after(Span::raw(text::cut(&names, columns)), attributes(other, own, room)));
    }
    lines.truncate(rows);
    lines
}

/// Returns the letter of the phase. While the replicas differ in it, each one has a letter.
fn phases(cx: &Context, id: InstanceId, known: &InstanceView) -> Vec<Span<'static>> {
    let theme = cx.theme();
    let letter = |own: Option<&InstanceView>| {
        let phase = own.map_or(Phase::Initial, |own| own.phase);
        let style = theme.phase(phase);
        let is_changed = own.is_some_and(|own| cx.is_changed(own.since));
        Span::styled(
            phase.letter().to_string(),
            if is_changed { theme.changed(style) } else { style },
        )
    };
    let all = cx.view().instance(id);
    if cx.selection.observer.is_some() {
        return vec![letter(Some(known))];
    }
    if all.iter().all(|own| own.is_some_and(|own| own.phase == known.phase)) {
        return vec![letter(all.into_iter().flatten().max_by_key(|own| own.since))];
    }
    let letters = cx.view().replicas.iter().zip(all).map(|(replica, own)| match own {
        None if replica.truncated.contains(id) => Span::styled(TRUNCATED, theme.dim()),
        own => letter(own),
    });
    letters.collect()
}

/// Returns each other value that replicas have for an instance, with their names and the first of them.
fn dissenters<'a>(
    cx: &'a Context,
    id: InstanceId,
    shown: &InstanceView,
) -> Vec<(String, (ReplicaId, &'a InstanceView))> {
    // An observer knows only its own record.
    if cx.selection.observer.is_some() {
        return Vec::new();
    }
    let mut groups: Vec<(String, (ReplicaId, &InstanceView))> = Vec::new();
    let all = cx.view().ids().zip(cx.view().instance(id));
    let known = all.filter_map(|(at, own)| Some((at, own?)));
    for (at, own) in known {
        match groups.iter_mut().find(|(_, (_, first))| first.attributes == own.attributes) {
            _ if own.attributes == shown.attributes => {}
            Some((names, _)) => *names = format!("{names} {at}"),
            None => groups.push((at.to_string(), (at, own))),
        }
    }
    groups
}

fn after(start: Span<'static>, rest: Line<'static>) -> Line<'static> {
    [start].into_iter().chain(rest).collect()
}

/// The sign of a truncated instance.
const TRUNCATED: &str = "~";

/// The width of a cell from which its attributes say `seq`.
const LABELLED_FROM: usize = 20;

/// The width of ` 2 +R1.0`.
const ATTRIBUTES_MIN: usize = 8;
