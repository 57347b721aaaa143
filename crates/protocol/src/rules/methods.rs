//! Each rule as a method, so that a handler reads `rules.counts_vote(voters, from)`. The fields of
//! [`Rules`] say what the rules mean.

use std::collections::BTreeMap;

use crate::event::Reason;
use crate::rules::membership::MembershipRules;
use crate::rules::node::NodeRules;
use crate::rules::recovery::{RecoveredValue, Recovery, Validation, WaitingRecoveries};
use crate::rules::{KnownInstances, Rules};
use crate::state::durable::Durable;
use crate::state::journal::EarlyProposals;
use crate::store::keys::KeyAccess;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Command, Outcome, Payload, TransactionResult};
use crate::terms::epoch::{Epoch, Incarnation, Seal};
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::{Instance, Proposal};
use crate::terms::message::{
    Commit, Conflict, Message, MessageKind, RecoverReply, SnapshotContent,
};
use crate::terms::quorum::{PreAcceptTally, Quorums, ReplicaSet, Verdict};

/// Defines methods that call the fields of the same names.
macro_rules! methods {
    ($table:ident:
     $($name:ident $(<$life:lifetime>)? ($($argument:ident: $kind:ty),*) $(-> $result:ty)?;)*) => {
        impl $table {
            $(pub(crate) fn $name $(<$life>)? (&self, $($argument: $kind),*) $(-> $result)? {
                (self.$name)($($argument),*)
            })*
        }
    };
}

methods! {
    Rules:
    attributes(known: &KnownInstances, accesses: &[KeyAccess], leader: ReplicaId) -> Attributes;
    fence<'a>(durable: &'a Durable) -> &'a Dependencies;
    covers_fences<'a>(durable: &'a Durable) -> &'a Dependencies;

    fast_path(votes: &PreAcceptTally, quorums: Quorums, silent: ReplicaSet) -> Verdict;
    slow_path(votes: &PreAcceptTally) -> Attributes;
    has_single_acceptor(votes: &PreAcceptTally) -> bool;
    proposes_again(decided: &Payload) -> bool;
    proposes_held(is_open: bool) -> bool;
    proposes_after_backoff() -> bool;

    owns_ballot(sender: ReplicaId, ballot: Ballot) -> bool;
    next_ballot(own: ReplicaId, joined: Ballot) -> Ballot;
    refuses(request: MessageKind, ballot: Ballot, known: &Instance) -> Option<Reason>;
    counts_reply(reply: Ballot, attempt: Ballot) -> bool;
    counts_vote(voters: &mut ReplicaSet, voter: ReplicaId) -> bool;

    records_pre_accept(instance: &mut Instance, proposal: Proposal, attributes: Attributes);
    records_vote(instance: &mut Instance, ballot: Ballot, payload: Payload, attributes: Attributes);
    records_promise(instance: &mut Instance, ballot: Ballot);
    records_proposal(instance: &mut Instance, proposal: Proposal);

    recovers(leader: ReplicaId, replies: &BTreeMap<ReplicaId, RecoverReply>, quorums: Quorums)
        -> Recovery;
    recovers_single_acceptor(replies: &BTreeMap<ReplicaId, RecoverReply>) -> Option<RecoveredValue>;
    adds_late_conflict(conflict: &Conflict) -> bool;
    validates(validation: &Validation, quorums: Quorums) -> Option<RecoveredValue>;
    ends_wait(validation: &Validation, others: &WaitingRecoveries, quorums: Quorums)
        -> Option<RecoveredValue>;

    execution_order(own: ReplicaId, durable: &Durable, id: InstanceId) -> Attributes;
    settles_request(first: &Outcome) -> bool;
    remembers_result(result: &TransactionResult) -> bool;
    orders_scans(deps: &mut Dependencies, found: &Dependencies);
    keeps_swept_numbers() -> bool;
    keeps_forced_numbers() -> bool;
    visits_ahead() -> bool;
    heeds_ceilings() -> bool;

    decision(id: InstanceId, known: &Instance) -> Option<Commit>;
    recovers_after_asking() -> bool;
    truncates(one: &Dependencies, other: &Dependencies) -> Dependencies;
    forgets_keys(one: &Dependencies, other: &Dependencies) -> Dependencies;
    extends_fence(fence: &mut Dependencies, forgotten: &Dependencies);
    ends_fence(is_truncated_by_all: bool) -> bool;
    takes_over(content: SnapshotContent) -> SnapshotContent;
    may_hide_conflict(installed: &Dependencies, known: &Instance) -> bool;

    survives(own: ReplicaId, durable: Durable) -> Durable;
    keeps_store(durable: &Durable) -> bool;
    keeps_outcomes(durable: &Durable) -> bool;
}

methods! {
    NodeRules:
    leaves_early(stored: &EarlyProposals, message: &Message, durable: &Durable) -> bool;
    is_stored(entry: u64, stored: u64) -> bool;
    permits_early(entry: u64, stored: u64) -> bool;
}

methods! { MembershipRules:
    continuing(next: Quorums) -> usize;
    permits_ballot(request: MessageKind, ballot: Ballot, promised: Ballot) -> bool;
    limit(own: ReplicaId, durable: &Durable) -> Dependencies;
    is_limited(kind: MessageKind) -> bool;
    stops_leading(seal: &Seal) -> bool;
    defers(instead_of: Option<InstanceId>) -> bool;
    extends_cut(cut: &mut Dependencies, limit: &Dependencies);
    proposes(voted: Option<&Epoch>, new: Epoch) -> Epoch;
    retries() -> bool;
    final_limit(limit: Dependencies, cut: Dependencies) -> Dependencies;
    is_void(id: InstanceId, cut: &Dependencies) -> bool;
    is_complete(own: ReplicaId, executed: &Dependencies, cut: &Dependencies) -> bool;
    may_withhold(own: ReplicaId, id: InstanceId, replicas: usize) -> bool;
    rejects_by_sender() -> bool;
    keeps_records() -> bool;
    epoch_of(kind: MessageKind, sent_in: u64, own: u64) -> u64;
    is_new(epoch: u64, own: u64, has_started: bool) -> bool;
    is_named(epoch: &Epoch, id: ReplicaId, incarnation: Incarnation) -> bool;
    preserves_snapshot(command: &Command) -> bool;
    stops(epoch: &Epoch, started: ReplicaSet) -> bool;
}
