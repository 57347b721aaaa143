//! Mutations of a change of the members.

use std::sync::Arc;

use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::membership::MembershipRules;
use epaxos_protocol::rules::node::NodeRules;
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::epoch::{Epoch, Membership};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Message, MessageKind, SnapshotContent};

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

/// All of them. `docs/internals/membership.md` has the rules that they break.
pub const OF_CHANGES: &[Rules] = &[
    // S2 ignores earlier votes.
    mutation!("seal-ignores-votes", proposes: |_, new| new),
    // S2 keeps the members of a vote, with a new cut.
    mutation!("vote-with-new-cut", proposes: with_new_cut),
    // S3 ignores the promise.
    mutation!("close-below-promise", permits_ballot: |kind, ballot, promised| {
        kind == MessageKind::Close || ballot >= promised
    }),
    // A crash loses the vote for the next epoch.
    Rules {
        name: "forget-epoch-vote",
        survives: |_, durable| {
            changed(durable, |own| own.seal.iter_mut().for_each(|it| it.vote = None))
        },
        ..STANDARD
    },
    // The limit applies only to PreAccept.
    mutation!("limit-only-pre-accepts", is_limited: |kind| kind == MessageKind::PreAccept),
    // The limit does not apply to PreAccept.
    mutation!("unlimited-pre-accepts", is_limited: |kind| {
        kind != MessageKind::PreAccept && (STANDARD.membership.is_limited)(kind)
    }),
    // The limit covers only committed slots.
    mutation!("limit-of-commits", limit: |own, durable| limit(own, durable, Phase::is_committed)),
    // Of the undecided slots, the limit covers only pre-accepted ones.
    mutation!("limit-without-accepts", limit: |own, durable| {
        limit(own, durable, |phase| phase == Phase::PreAccepted || phase.is_committed())
    }),
    // The limit omits the truncated prefix.
    mutation!("limit-without-truncated", limit: |own, durable| {
        let truncated = durable.membership().base();
        (STANDARD.membership.limit)(own, &Durable { truncated, ..durable.clone() })
    }),
    // A crash loses the limit.
    Rules {
        name: "forget-seal",
        survives: |_, durable| {
            changed(durable, |own| drop(own.seal.take_if(|it| it.vote.is_none())))
        },
        ..STANDARD
    },
    // The decision removes the limit.
    mutation!("decision-unseals", final_limit: |_, _| Dependencies::from_prefixes(|_| 1000, 9)),
    // A sealed replica leads.
    mutation!("sealed-leader", stops_leading: |seal| seal.decision.is_some()),
    // The cut is the limit of one replica.
    mutation!("cut-of-one", extends_cut: |_, _| {}),
    // A Commit of another epoch counts.
    mutation!("commit-of-any-epoch", epoch_of: |kind, sent_in, own| {
        if kind == MessageKind::Commit { own } else { sent_in }
    }),
    // D5 checks only the own row.
    mutation!("drain-own-row", is_complete: |own, executed, cut| {
        executed.prefix(own) >= cut.prefix(own)
    }),
    // D6 does not exempt the leader.
    mutation!("leader-withholds", may_withhold: |_, _, replicas| replicas > 3),
    // D6 does not exempt three members.
    mutation!("one-of-three-withholds", may_withhold: |own, id, _| id.replica != own),
    // D6 exempts every replica.
    mutation!("nobody-withholds", may_withhold: |_, _, _| false),
    // D7 is missing.
    mutation!("rejection-of-all-senders", rejects_by_sender: || false),
    // E1 drops the deduplication records.
    mutation!("start-without-requests", keeps_records: || false),
    // A restart rebuilds the store from the new log alone.
    Rules {
        name: "restart-without-base",
        keeps_store: |durable| durable.keeps_store() && durable.membership().epoch.is_none(),
        ..STANDARD
    },
    // A draft does not keep what a write changes.
    mutation!("snapshot-with-later-writes", preserves_snapshot: Command::is_sweep),
    // A draft is not completed before a sweep.
    mutation!("snapshot-with-later-sweep", preserves_snapshot: |command| !command.is_sweep()),
    // E6 proposes the open commands again.
    mutation!("propose-after-snapshot", proposes_open: |_| true),
    // A new member starts with an empty store.
    Rules {
        name: "join-without-store",
        takes_over: |content| SnapshotContent { values: Vec::new(), ..content },
        ..STANDARD
    },
    // A second snapshot resets the votes of its epoch.
    mutation!("start-again", is_new: |epoch, own, has_started| epoch >= own && !has_started),
    // An early proposal leaves before the start is stored.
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
    // An empty disk starts an epoch that names its predecessor.
    mutation!("any-incarnation", is_named: |epoch, id, _| id.index() < epoch.members.len()),
    // A removed replica stops after its drain.
    mutation!("stop-on-completion", stops: |_, _| true),
    // A removed replica stops at the first Started.
    mutation!("stop-at-first-start", stops: |_, started| !started.is_empty()),
    // S5 is missing.
    mutation!("no-takeover", retries: || false),
    // D2 is missing.
    mutation!("no-noops-beyond-cut", is_void: |_, _| false),
    // A3 is missing.
    mutation!("no-continuing-majority", continuing: |_| 0),
    // D1 does not raise the limit.
    mutation!("limit-never-rises", final_limit: |limit, cut| limit.intersection(&cut)),
    // E3 forgets the commands of no-ops.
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
