//! How several panes show phases: the number of instances in each, and the colour of a message that
//! leads to one.

use ratatui::style::Style;
use ratatui::text::Span;

use crate::cells::text::{brief, number};
use crate::cells::theme::Theme;
use crate::model::context::Context;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::MessageKind;

/// The phases with a column each.
pub(crate) const COUNTED: [Phase; 4] =
    [Phase::PreAccepted, Phase::Accepted, Phase::Committed, Phase::Executed];

/// Returns the number of a replica's instances in each phase, in columns of these widths.
pub(crate) fn counts(
    cx: &Context,
    id: ReplicaId,
    columns: [usize; COUNTED.len()],
) -> Vec<Span<'static>> {
    let theme = cx.theme();
    let replica = cx.view().replica(id);
    let count = |(phase, columns): (Phase, usize)| {
        if phase == Phase::Executed && cx.view().config.external {
            return number("?", columns, theme.dim());
        }
        let count = replica.in_phase(phase);
        let style = if count == 0 { theme.dim() } else { theme.phase(phase) };
        number(&brief(count, columns), columns, style)
    };
    COUNTED.into_iter().zip(columns).map(count).collect()
}

/// Returns the colour of a message kind: the colour of the phase that an instance reaches with this
/// message. Messages of a recovery and of catching up lead to no particular phase, and have the
/// style for unusual events. Those of a change of the members have their own.
pub(crate) fn kind_style(theme: Theme, kind: MessageKind) -> Style {
    let phase = match kind {
        MessageKind::Recover
        | MessageKind::RecoverReply
        | MessageKind::Validate
        | MessageKind::ValidateReply
        | MessageKind::Waiting
        | MessageKind::Nack
        | MessageKind::Fetch
        | MessageKind::Truncated
        | MessageKind::FetchSnapshot
        | MessageKind::SnapshotPart => return theme.notable(),
        MessageKind::Seal
        | MessageKind::SealReply
        | MessageKind::Close
        | MessageKind::CloseReply
        | MessageKind::Closed
        | MessageKind::Started
        | MessageKind::FetchEpoch => return theme.membership(),
        MessageKind::PreAccept | MessageKind::PreAcceptReply => Phase::PreAccepted,
        MessageKind::Accept | MessageKind::AcceptReply => Phase::Accepted,
        MessageKind::Commit => Phase::Committed,
        MessageKind::Executed => Phase::Executed,
    };
    theme.phase(phase)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_takes_the_longest_form_that_fits() {
        let brief = |columns: usize| {
            [0, 9, 10, 999, 1_000, 99_999, 3_200_000].map(|count| brief(count, columns))
        };
        assert_eq!(brief(2), ["0", "9", "+", "+", "+", "+", "+"]);
        assert_eq!(brief(4), ["0", "9", "10", "999", "1k", "99k", "3M"]);
        assert_eq!(brief(9), ["0", "9", "10", "999", "1000", "99999", "3200000"]);
    }
}
