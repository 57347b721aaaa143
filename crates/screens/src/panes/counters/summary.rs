//! The counters of messages in few rows. The rows always add up to all messages.

use std::time::Duration;

use crate::text::brief;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_core::observe::view::View;
use epaxos_protocol::message::MessageKind;

/// One kind, a request with its reply, or all kinds without a row of their own.
pub(super) struct SummaryRow {
    /// The first of its kinds.
    pub kind: MessageKind,
    pub name: String,
    pub count: String,
}

/// A kind, and its reply if that shares its row.
type Pair = (MessageKind, Option<MessageKind>);

/// Returns at most `height` rows for these kinds. `sent` has the number of messages of each kind. If the
/// rows are too few, replies join their requests, and then the kinds that were not just sent share the last row.
pub(super) fn rows(
    view: &View,
    kinds: &[MessageKind],
    sent: &[u64],
    height: usize,
) -> Vec<SummaryRow> {
    let is_folded = kinds.len() > height;
    let reply = |kind| reply_to(kind).filter(|reply| is_folded && kinds.contains(reply));
    let is_reply = |kind: MessageKind| kinds.iter().any(|request| reply(*request) == Some(kind));
    let own = kinds.iter().filter(|kind| !is_reply(**kind));
    let mut pairs: Vec<Pair> = own.map(|kind| (*kind, reply(*kind))).collect();
    let mut others = Vec::new();
    if pairs.len() > height {
        let recent = recent_kinds(view);
        let is_recent = |pair: &Pair| members(*pair).any(|kind| recent[kind.index()]);
        pairs.sort_by_key(|pair| !is_recent(pair));
        others = pairs.split_off(height.saturating_sub(1));
        pairs.sort_by_key(|(kind, _)| kind.index());
    }
    let count = |kind: MessageKind| brief(sent[kind.index()], if is_folded { 4 } else { 6 });
    let row = |(kind, reply): Pair| match reply {
        Some(reply) => SummaryRow {
            kind,
            name: format!("{kind}/Reply"),
            count: format!("{}/{}", count(kind), count(reply)),
        },
        None => SummaryRow { kind, name: kind.to_string(), count: count(kind) },
    };
    let rest = others.first().map(|(kind, _)| {
        let all = others.iter().copied().flat_map(members).map(|kind| sent[kind.index()]);
        let name = format!("{kind} +{} more", others.len() - 1);
        SummaryRow { kind: *kind, name, count: brief(all.sum(), 4) }
    });
    pairs.into_iter().map(row).chain(rest).collect()
}

fn members((kind, reply): Pair) -> impl Iterator<Item = MessageKind> {
    [kind].into_iter().chain(reply)
}

/// Returns for each kind whether it was sent in the last second of the run.
fn recent_kinds(view: &View) -> [bool; MessageKind::ALL.len()] {
    let mut recent = [false; MessageKind::ALL.len()];
    let steps = view.log.iter().rev().map(|entry| &entry.step).take(STEPS_MAX);
    let mut end = None;
    for step in steps.take_while(|step| end.get_or_insert(step.now).since(step.now) <= RECENT) {
        for effect in &step.effects {
            if let Effect::Send(envelope) = effect {
                recent[envelope.message.kind().index()] = true;
            }
        }
    }
    recent
}

pub(in crate::panes) fn reply_to(request: MessageKind) -> Option<MessageKind> {
    match request {
        MessageKind::PreAccept => Some(MessageKind::PreAcceptReply),
        MessageKind::Accept => Some(MessageKind::AcceptReply),
        MessageKind::Recover => Some(MessageKind::RecoverReply),
        MessageKind::Validate => Some(MessageKind::ValidateReply),
        MessageKind::Seal => Some(MessageKind::SealReply),
        MessageKind::Close => Some(MessageKind::CloseReply),
        _ => None,
    }
}

const RECENT: Duration = Duration::from_secs(1);

/// The most steps that are examined. It bounds the cost of a frame.
const STEPS_MAX: usize = 500;
