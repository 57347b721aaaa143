//! The dependencies of an instance as text.

use ratatui::text::Line;

use crate::context::Context;
use crate::context::neighbourhood::observer;
use crate::graph::paint::as_text;
use crate::graph::picture::SIZE_MAX;
use crate::graph::relation::named;
use crate::text;
use epaxos_core::explain::proposal;
use epaxos_core::observe::view::View;
use epaxos_protocol::attributes::Dependencies;
use epaxos_protocol::id::{InstanceId, ReplicaId};
use epaxos_protocol::message::{Message, MessageKind};

/// Formats the dependencies that the replica `at` has, for a table. A word replaces the rows that end
/// with a truncated instance, or with the start of the epoch.
pub(crate) fn listed(view: &View, at: ReplicaId, deps: &Dependencies) -> String {
    let (named, membership) = (named(view, at, deps), &view.replica(at).membership);
    let mut others = deps.iter().filter(|last| named.last(last.replica).is_none());
    if named == *deps {
        deps.to_string()
    } else if others.all(|last| membership.base().contains(last)) {
        format!("{named} +epoch {}", membership.number().saturating_sub(1))
    } else {
        format!("{named} +truncated")
    }
}

/// Names the dependencies of an instance that its leader has not proposed, such as `+R2.0`. This is what
/// matters about them in a cell that is too narrow for all.
pub(crate) fn added(view: &View, id: InstanceId, deps: &Dependencies) -> Option<String> {
    let proposed = proposal(view, id)?.deps;
    let added: Vec<_> = deps.iter().filter(|last| !proposed.contains(*last)).collect();
    match added[..] {
        [] => None,
        [one] => Some(format!("+{one}")),
        _ => Some(format!("+{} new", added.len())),
    }
}

/// Whether a message is a reply that has the dependencies of the proposal.
pub(crate) fn is_same_reply(view: &View, message: &Message) -> bool {
    let both = message.attributes().zip(proposal(view, message.instance()));
    message.kind() == MessageKind::PreAcceptReply
        && both.is_some_and(|(reply, proposal)| reply.deps == proposal.deps)
}

/// Returns the picture of the dependency graph around an instance, as text below a heading. Empty if the
/// instance has no edge.
#[deprecated(note = "the pane `GraphPane` draws the graph")]
pub fn picture(cx: &Context, id: InstanceId, columns: usize, rows: usize) -> Vec<Line<'static>> {
    let Some(observer) = observer(&cx.view, id, cx.selection.observer) else { return Vec::new() };
    let narrow = |cells: usize| u16::try_from(cells).unwrap_or(u16::MAX);
    let size = (narrow(columns).min(SIZE_MAX.0), narrow(rows).min(SIZE_MAX.1));
    let Some(picture) = cx.neighbourhood.picture(&cx.view, id, observer, size) else {
        return Vec::new();
    };
    let title = format!("Dependencies at {observer} (a → b: a depends on b)");
    let title = Line::styled(text::cut(&title, columns), cx.theme().heading());
    let lines = as_text(&picture, size, cx.settings.ascii).into_iter().map(Line::raw);
    std::iter::once(title).chain(lines).collect()
}
