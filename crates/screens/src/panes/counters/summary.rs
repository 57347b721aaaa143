//! The counters of messages in few rows. The rows always add up to all messages.

use crate::widgets::draw::counts;
use crate::widgets::draw::effects::reply_to;
use epaxos_observe::metrics::series::Series;
use epaxos_observe::view::View;
use epaxos_protocol::terms::message::MessageKind;

/// One kind, a request with its reply, or all kinds without a row of their own.
pub(super) struct SummaryRow {
    /// The first of its kinds.
    pub kind: MessageKind,
    pub name: String,
    pub count: String,
}

/// How much room the parts of a row take.
#[derive(Clone, Copy)]
pub(super) struct RowForm {
    /// The most characters of a count.
    pub digits: usize,
    /// What follows the name of a request whose reply shares its row.
    pub reply: &'static str,
}

/// A kind, and its reply if that shares its row.
type Pair = (MessageKind, Option<MessageKind>);

/// Returns at most `height` rows for these kinds. If the rows are too few, replies join their requests, and
/// then the kinds that were not just sent share the last row.
pub(super) fn rows(
    view: &View,
    kinds: &[MessageKind],
    height: usize,
    form: RowForm,
) -> Vec<SummaryRow> {
    let is_folded = kinds.len() > height;
    let reply = |kind| reply_to(kind).filter(|reply| is_folded && kinds.contains(reply));
    let is_reply = |kind: MessageKind| kinds.iter().any(|request| reply(*request) == Some(kind));
    let own = kinds.iter().filter(|kind| !is_reply(**kind));
    let mut pairs: Vec<Pair> = own.map(|kind| (*kind, reply(*kind))).collect();
    let mut others = Vec::new();
    if pairs.len() > height {
        let last = view.series.last_second();
        let mut seconds = (last.saturating_sub(Series::SECONDS_KEPT)..=last).rev();
        let latest = seconds.find(|second| view.series.tally(*second).is_some()).unwrap_or(0);
        // The second of the latest step may have only begun.
        let recent = [latest, latest.saturating_sub(1)].map(|second| view.series.tally(second));
        let is_sent = |kind| recent.iter().flatten().any(|tally| tally.sent(kind) > 0);
        let is_recent = |pair: &Pair| members(*pair).any(is_sent);
        pairs.sort_by_key(|pair| !is_recent(pair));
        others = pairs.split_off(height.saturating_sub(1));
        pairs.sort_by_key(|(kind, _)| kind.index());
    }
    let sent = |kinds: &[MessageKind]| counts::sent(view, kinds)[0];
    let count = |kind| counts::text(sent(&[kind]), form.digits + 1);
    let row = |(kind, reply): Pair| match reply {
        Some(reply) => SummaryRow {
            kind,
            name: format!("{kind}{}", form.reply),
            count: format!("{}+{}", count(kind), count(reply)),
        },
        None => SummaryRow { kind, name: kind.to_string(), count: count(kind) },
    };
    let rest = others.first().map(|(kind, _)| {
        let all: Vec<_> = others.iter().copied().flat_map(members).collect();
        let name = format!("{kind} +{} more", others.len() - 1);
        SummaryRow { kind: *kind, name, count: counts::text(sent(&all), form.digits + 1) }
    });
    pairs.into_iter().map(row).chain(rest).collect()
}

fn members((kind, reply): Pair) -> impl Iterator<Item = MessageKind> {
    [kind].into_iter().chain(reply)
}
