//! The rules of a [change of the members](crate::membership). `docs/internals/membership.md` has their names.

use crate::state::durable::Durable;
use crate::terms::attributes::Dependencies;
use crate::terms::command::Command;
use crate::terms::epoch::{Epoch, Incarnation, Seal};
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::message::MessageKind;
use crate::terms::quorum::{Quorums, ReplicaSet};

/// The rules of a change. Tests replace single ones, like those of the replica.
#[derive(Clone, Copy, Debug)]
pub struct MembershipRules {
    /// A3: the members that continue are a majority of the next epoch.
    pub continuing: fn(next: Quorums) -> usize,
    /// S1, S3: a replica acts on no request below the ballot that it has joined.
    pub permits_ballot: fn(request: MessageKind, ballot: Ballot, promised: Ballot) -> bool,
    /// S1: the limit covers every slot in which the replica may have voted.
    pub limit: fn(own: ReplicaId, &Durable) -> Dependencies,
    /// The limit applies to every request for a vote or a promise.
    pub is_limited: fn(MessageKind) -> bool,
    /// A sealed replica leads no instance.
    pub stops_leading: fn(&Seal) -> bool,
    /// It keeps the commands for the next epoch, also those of an instance that has become a no-op.
    pub defers: fn(instead_of: Option<InstanceId>) -> bool,
    /// S2: the cut covers the limits of a majority.
    pub extends_cut: fn(cut: &mut Dependencies, limit: &Dependencies),
    /// S2: the vote in the highest ballot takes precedence over a new value.
    pub proposes: fn(voted: Option<&Epoch>, new: Epoch) -> Epoch,
    /// S5: every sealed replica completes the change if nobody else does.
    pub retries: fn() -> bool,
    /// D1: the cut replaces the limit.
    pub final_limit: fn(limit: Dependencies, cut: Dependencies) -> Dependencies,
    /// D2: an instance beyond the cut is a no-op.
    pub is_void: fn(InstanceId, cut: &Dependencies) -> bool,
    /// D5: a replica has completed its epoch when it has executed the cut in every row.
    pub is_complete: fn(own: ReplicaId, executed: &Dependencies, cut: &Dependencies) -> bool,
    /// D6: a replica withholds from a recovery only if it [could hide a conflict](could_hide_conflict).
    pub may_withhold: fn(own: ReplicaId, InstanceId, replicas: usize) -> bool,
    /// D7: only the sender of a rejected snapshot must exceed its number.
    pub rejects_by_sender: fn() -> bool,
    /// E1: the records of named writes stay.
    pub keeps_records: fn() -> bool,
    /// E4: a message counts only in the epoch of its sender.
    pub epoch_of: fn(MessageKind, sent_in: u64, own: u64) -> u64,
    /// E5: a replica starts an epoch once. `has_started` says whether others know that it has.
    pub is_new: fn(epoch: u64, own: u64, has_started: bool) -> bool,
    /// E5: only the incarnation that an epoch names starts it.
    pub is_named: fn(&Epoch, ReplicaId, Incarnation) -> bool,
    /// E5: a snapshot lacks the effects of all commands that its sender executes between its parts.
    pub preserves_snapshot: fn(&Command) -> bool,
    /// E6: after a snapshot, a replica cannot tell which open commands took effect, and proposes none.
    pub proposes_open: fn(&Command) -> bool,
    /// E8: a removed replica stops when a majority has started a later epoch.
    pub stops: fn(&Epoch, started: ReplicaSet) -> bool,
}

impl MembershipRules {
    /// The correct rules.
    pub const STANDARD: Self = Self {
        continuing: Quorums::slow,
        permits_ballot: |_, ballot, promised| ballot >= promised,
        limit,
        is_limited: |kind| {
            use MessageKind::{Accept, PreAccept, Recover, Validate};
            matches!(kind, PreAccept | Accept | Recover | Validate)
        },
        stops_leading: |_| true,
        defers: |_| true,
        extends_cut: Dependencies::merge,
        proposes: |voted, new| voted.cloned().unwrap_or(new),
        retries: || true,
        final_limit: |_, cut| cut,
        is_void: |id, cut| !cut.contains(id),
        is_complete: |_, executed, cut| executed.covers(cut),
        may_withhold: could_hide_conflict,
        rejects_by_sender: || true,
        keeps_records: || true,
        epoch_of: |_, sent_in, _| sent_in,
        is_new: |epoch, own, has_started| epoch > own && !has_started,
        is_named: Epoch::names,
        preserves_snapshot: |_| true,
        proposes_open: |_| false,
        stops: Epoch::is_established,
    };
}

fn limit(own: ReplicaId, durable: &Durable) -> Dependencies {
    let end = |row| match durable.instances.row(row).next_back() {
        _ if row == own => durable.next_slot,
        Some((slot, _)) => slot + 1,
        None => durable.truncated.prefix(row),
    };
    Dependencies::from_prefixes(end, durable.instances.rows())
}

/// Whether a recovery of `id` may depend on the conflicts that `own` reports as a holder. The reply of the leader rules
/// out a validation. Of three replicas, the leader and one holder are a majority, which no conflict can have bypassed.
pub fn could_hide_conflict(own: ReplicaId, id: InstanceId, replicas: usize) -> bool {
    id.replica != own && replicas > 3
}
