//! Mutations of a change of the members.

use std::sync::Arc;

use epaxos_protocol::attributes::Dependencies;
use epaxos_protocol::command::Command;
use epaxos_protocol::durable::Durable;
use epaxos_protocol::epoch::{Epoch, Membership};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::instance::Phase;
use epaxos_protocol::message::{Message, MessageKind, SnapshotContent};
use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::membership::MembershipRules;
use epaxos_protocol::rules::node::NodeRules;

use super::STANDARD;

/// Returns the rules with one wrong rule of a change.
macro_rules! mutation {
    ($name:literal, $rule:ident: $wrong:expr) => {
        Rules {
            name: $name,
            membership: MembershipRules { $rule: $wrong, ..MembershipRules::STANDARD },
            ..STANDARD
        }
    };
}

/// All of them, in the order of `docs/testing.md`.
pub const OF_CHANGES: &[Rules] = &[
    mutation!("seal-ignores-votes", proposes: |_, new| new),
    mutation!("vote-with-new-cut", proposes: with_new_cut),
    mutation!("close-below-promise", permits_ballot: |kind, ballot, promised| {
        kind == MessageKind::Close || ballot >= promised
    }),
    Rules {
        name: "forget-epoch-vote",
        survives: |_, durable| {
            changed(durable, |own| own.seal.iter_mut().for_each(|it| it.vote = None))
        },
        ..STANDARD
    },
    mutation!("limit-only-pre-accepts", is_limited: |kind| kind == MessageKind::PreAccept),
    mutation!("unlimited-pre-accepts", is_limited: |kind| {
        kind != MessageKind::PreAccept && (STANDARD.membership.is_limited)(kind)
    }),
    mutation!("limit-of-commits", limit: |own, durable| limit(own, durable, Phase::is_committed)),
    mutation!("limit-without-accepts", limit: |own, durable| {
        limit(own, durable, |phase| phase == Phase::PreAccepted || phase.is_committed())
    }),
    mutation!("limit-without-truncated", limit: |own, durable| {
        let truncated = durable.membership().base();
        (STANDARD.membership.limit)(own, &Durable { truncated, ..durable.clone() })
    }),
    Rules {
        name: "forget-seal",
        survives: |_, durable| {
            changed(durable, |own| drop(own.seal.take_if(|it| it.vote.is_none())))
        },
        ..STANDARD
    },
    mutation!("decision-unseals", final_limit: |_, _| Dependencies::from_prefixes(|_| 1000, 9)),
    mutation!("sealed-leader", stops_leading: |seal| seal.decision.is_some()),
    mutation!("cut-of-one", extends_cut: |_, _| {}),
    mutation!("commit-of-any-epoch", epoch_of: |kind, sent_in, own| {
        if kind == MessageKind::Commit { own } else { sent_in }
    }),
    mutation!("drain-own-row", is_complete: |own, executed, cut| {
        executed.prefix(own) >= cut.prefix(own)
    }),
    mutation!("leader-withholds", may_withhold: |_, _, replicas| replicas > 3),
    mutation!("one-of-three-withholds", may_withhold: |own, id, _| id.replica != own),
    mutation!("nobody-withholds", may_withhold: |_, _, _| false),
    mutation!("rejection-of-all-senders", rejects_by_sender: || false),
    mutation!("start-without-requests", keeps_records: || false),
    Rules {
        name: "restart-without-base",
        keeps_store: |durable| durable.keeps_store() && durable.membership().epoch.is_none(),
        ..STANDARD
    },
    mutation!("snapshot-with-later-writes", preserves_snapshot: Command::is_sweep),
    mutation!("snapshot-with-later-sweep", preserves_snapshot: |command| !command.is_sweep()),
    mutation!("propose-after-snapshot", proposes_open: |_| true),
    Rules {
        name: "join-without-store",
        takes_over: |content| SnapshotContent { values: Vec::new(), ..content },
        ..STANDARD
    },
    mutation!("start-again", is_new: |epoch, own, has_started| epoch >= own && !has_started),
    Rules {
        name: "propose-before-start",
        node: NodeRules {
            leaves_early: |stored, message, durable| {
                let (id, own) = (message.instance(), durable.membership());
                let is_first = own.epoch.is_some() && id.slot == own.base().prefix(id.replica);
                stored.permit(message, durable)
                    || is_first && matches!(message, Message::PreAccept(_))
            },
            ..NodeRules::STANDARD
        },
        ..STANDARD
    },
    mutation!("any-incarnation", is_named: |epoch, id, _| id.index() < epoch.members.len()),
    mutation!("stop-on-completion", stops: |_, _| true),
    mutation!("stop-at-first-start", stops: |_, started| !started.is_empty()),
    mutation!("no-takeover", retries: || false),
    mutation!("no-noops-beyond-cut", is_void: |_, _| false),
    mutation!("no-continuing-majority", continuing: |_| 0),
    mutation!("limit-never-rises", final_limit: |limit, cut| limit.intersection(&cut)),
    mutation!("abandon-beyond-cut", defers: |instead_of| instead_of.is_none()),
];

fn with_new_cut(voted: Option<&Epoch>, new: Epoch) -> Epoch {
    Epoch { members: voted.map_or(new.members, |it| it.members.clone()), ..new }
}

/// Returns a limit for which only some phases count in the rows of others.
fn limit(own: ReplicaId, durable: &Durable, counts: fn(Phase) -> bool) -> Dependencies {
    let known = durable.instances.iter().filter(|(id, it)| id.replica == own || counts(it.phase));
    known.map(|(id, _)| id).chain(durable.truncated.iter()).collect()
}

fn changed(mut durable: Durable, change: fn(&mut Membership)) -> Durable {
    durable.membership.iter_mut().map(Arc::make_mut).for_each(change);
    durable
}
