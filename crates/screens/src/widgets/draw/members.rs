//! How several panes show a change of the members.

use ratatui::style::Style;

use crate::model::context::Context;
use epaxos_observe::view::epochs::MemberState;
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the part of a replica in a change as a word, with its style. `None` if it has no part.
pub(crate) fn state(cx: &Context, id: ReplicaId) -> Option<(String, Style)> {
    let state = cx.view().member_state(id)?;
    Some((state.to_string().to_uppercase(), style(cx, state)))
}

/// Whether the silence of a replica is news: it is available, and in the latest epoch.
pub(crate) fn should_answer(cx: &Context, id: ReplicaId) -> bool {
    let replica = cx.view().replica(id);
    replica.is_available() && replica.is_in(cx.view().epoch_number())
}

/// Returns the style of a state.
pub(crate) fn style(cx: &Context, state: MemberState) -> Style {
    match state {
        MemberState::Removed => cx.theme().dim(),
        MemberState::Sealed | MemberState::Draining => cx.theme().membership(),
        MemberState::Joining | MemberState::Fetching | MemberState::Outdated => {
            cx.theme().notable()
        }
    }
}

/// Returns a short note for an event.
pub(crate) fn note(event: &ChangeEvent) -> String {
    match event {
        ChangeEvent::Sealed(limit) => format!("sealed {limit}"),
        ChangeEvent::Voted(ballot, _) => format!("votes in {ballot}"),
        ChangeEvent::Closed(next) => format!("cut {}", next.cut()),
        ChangeEvent::Fetching(..) => "fetches a snapshot".to_owned(),
        ChangeEvent::Started(it) | ChangeEvent::Entered(it) => format!("epoch {}", it.number),
        ChangeEvent::Established(_) => "established".to_owned(),
        ChangeEvent::Removed(_) => "removed".to_owned(),
    }
}
