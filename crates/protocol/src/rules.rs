//! The rules of the protocol, as a table of pure functions.
//!
//! Each rule answers one question, such as "which attributes does a command get?" or "which value
//! may a recovery propose?". The replica does the rest: it keeps the state, sends the messages,
//! sets the timers and reports events.
//!
//! A replica follows [`Rules::STANDARD`] by default. Tests replace single rules through
//! [`Options::rules`](crate::replica::Options), to check that they detect a broken protocol (`docs/internals/testing.md`).
//! A challenge can take one away, in the simulator alone: see [`removed`].
//!
//! Sources: *figure 2* is in "There Is More Consensus in Egalitarian Parliaments" (SOSP 2013), and
//! *figure 5* in "Making Democracy Work: Fixing and Simplifying Egalitarian Paxos" (OPODIS 2025),
//! which defines EPaxos*. `docs/internals/safety.md` gives the reasons for all rules.

pub mod membership;
mod methods;
pub mod node;
pub mod recovery;
pub mod removed;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};

use crate::event::Reason;
use crate::rules::membership::MembershipRules;
use crate::rules::node::NodeRules;
use crate::rules::recovery::{RecoveredValue, Recovery, Validation, WaitingRecoveries};
use crate::state::durable::Durable;
use crate::store::index::ConflictIndex;
use crate::store::keys::KeyAccess;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Outcome, Payload, TransactionResult};
use crate::terms::id::{Ballot, InstanceId, REPLICAS_MAX, ReplicaId};
use crate::terms::instance::{Instance, Phase, Proposal};
use crate::terms::message::{Commit, Conflict, MessageKind, RecoverReply, SnapshotContent};
use crate::terms::quorum::{PreAcceptTally, Quorums, ReplicaSet, Verdict};

/// A set of rules. Comparison, hashing and debug output use only its name.
#[derive(Clone, Copy)]
pub struct Rules {
    /// The name of the set. Different sets have different names.
    pub name: &'static str,
    /// Whether the replica also sends its messages as the first release did; see `Rules::FIRST_RELEASE`.
    pub is_first_release: bool,

    // The attributes of a command.
    /// A command depends on every interfering instance that the replica knows, and its `seq`
    /// exceeds theirs (figure 2).
    pub attributes:
        fn(known: &KnownInstances, accesses: &[KeyAccess], leader: ReplicaId) -> Attributes,
    /// A transaction accesses the keys of both branches, since its order is fixed before it takes one.
    pub declares_branch: fn(succeeded: bool) -> bool,
    /// A command also depends on the fence: all instances that the replica may have forgotten. So the
    /// replica never confirms a proposal that lacks a forgotten conflict.
    pub fence: fn(durable: &Durable) -> &Dependencies,
    /// A proposal also depends on all instances that its leader has truncated. It then covers the
    /// fences of the acceptors, and can take the fast path.
    pub covers_fences: fn(durable: &Durable) -> &Dependencies,

    // The decision of the command leader.
    /// The leader commits its proposal if a fast quorum holds it unchanged (EPaxos*). It does not
    /// wait for silent replicas.
    pub fast_path: fn(votes: &PreAcceptTally, quorums: Quorums, silent: ReplicaSet) -> Verdict,
    /// Otherwise it proposes the union of the attributes in all replies (figure 2).
    pub slow_path: fn(votes: &PreAcceptTally) -> Attributes,
    /// With the option `single_acceptor`, the leader commits a differing reply that completes a
    /// majority, if it has asked no other acceptor.
    pub has_single_acceptor: fn(votes: &PreAcceptTally) -> bool,
    /// If its instance is decided as a no-op, and only then, the leader proposes the commands
    /// again.
    pub proposes_again: fn(decided: &Payload) -> bool,
    /// A leader proposes every command that it has held back, unless it is executed by then.
    pub proposes_held: fn(is_open: bool) -> bool,
    /// A leader that backs off after a no-op proposes the commands in the end.
    pub proposes_after_backoff: fn() -> bool,

    // Ballots and votes.
    /// Only the owner of a ballot sends requests in it.
    pub owns_ballot: fn(sender: ReplicaId, ballot: Ballot) -> bool,
    /// A recovery uses a ballot of its own, above the one that the replica has joined.
    pub next_ballot: fn(own: ReplicaId, joined: Ballot) -> Ballot,
    /// A replica refuses a request below the ballot that it has joined, after a decision, and in a
    /// phase that excludes it. Returns the reason.
    pub refuses: fn(request: MessageKind, ballot: Ballot, known: &Instance) -> Option<Reason>,
    /// A reply counts only for the attempt in its own ballot.
    pub counts_reply: fn(reply: Ballot, attempt: Ballot) -> bool,
    /// Each replica has one vote. Returns whether the vote is new.
    pub counts_vote: fn(voters: &mut ReplicaSet, voter: ReplicaId) -> bool,

    // What a replica records before it replies.
    /// An acceptor records the leader's proposal, and the attributes with which it replies.
    pub records_pre_accept: fn(&mut Instance, proposal: Proposal, attributes: Attributes),
    /// A vote replaces the recorded value, and is also a promise.
    pub records_vote: fn(&mut Instance, ballot: Ballot, payload: Payload, attributes: Attributes),
    /// A promise excludes lower ballots. It is no vote: the ballot of the last vote stays.
    pub records_promise: fn(&mut Instance, ballot: Ballot),
    /// A validation records the leader's proposal, so that other recoveries find it as a conflict.
    pub records_proposal: fn(&mut Instance, proposal: Proposal),

    // Recovery (figure 5).
    /// Rules Q2 to Q5: what the replies of a recovery quorum say about earlier decisions.
    pub recovers: fn(
        leader: ReplicaId,
        replies: &BTreeMap<ReplicaId, RecoverReply>,
        quorums: Quorums,
    ) -> Recovery,
    /// Rule Q6, with the option `single_acceptor`: the value that replaces the no-op of rule Q5.
    pub recovers_single_acceptor:
        fn(replies: &BTreeMap<ReplicaId, RecoverReply>) -> Option<RecoveredValue>,
    /// The recovering replica looks for conflicts again when all members of Q have replied, and adds the
    /// committed ones. A member may have truncated a conflict since the recovering replica executed it.
    pub adds_late_conflict: fn(conflict: &Conflict) -> bool,
    /// Rules V1 to V4: what the conflicts of the leader's proposal say. `None` means that the
    /// recovery waits for their decisions (V4).
    pub validates: fn(&Validation, quorums: Quorums) -> Option<RecoveredValue>,
    /// Rules W1 to W4: how the wait ends. `None` means that it continues.
    pub ends_wait:
        fn(&Validation, others: &WaitingRecoveries, quorums: Quorums) -> Option<RecoveredValue>,

    // Execution.
    /// The order of execution follows from the agreed attributes alone, so it is the same at every
    /// replica (SOSP 2013, section 4.3.2).
    pub execution_order: fn(own: ReplicaId, durable: &Durable, id: InstanceId) -> Attributes,
    /// A repeated request does not take effect again. It has the outcome of the first one.
    pub settles_request: fn(first: &Outcome) -> bool,
    /// The record of a named transaction has its result, also if it has failed and written nothing.
    pub remembers_result: fn(result: &TransactionResult) -> bool,
    /// A scan depends on every known write, and a write on every known scan. Adds these dependencies.
    /// They do not raise `seq`, or all writes would take the slow path while only some replicas have
    /// forgotten a scan.
    pub orders_scans: fn(deps: &mut Dependencies, found: &Dependencies),
    /// A scan finds its writes in the log, so it also depends on those of keys that have no value yet.
    /// Returns whether a known payload counts.
    pub precedes_scan: fn(known: &Payload) -> bool,
    /// A sweep keeps the request numbers of the records that it drops.
    pub keeps_swept_numbers: fn() -> bool,
    /// So does a forced one.
    pub keeps_forced_numbers: fn() -> bool,
    /// A sweep in slices looks as if it had happened at once: before a write, it visits the records of its keys.
    pub visits_ahead: fn() -> bool,
    /// Meanwhile, a number up to the ceiling of its client may be one that the sweep drops.
    pub heeds_ceilings: fn() -> bool,

    // Missed decisions and truncation.
    /// A replica that asks for missed decisions receives nothing else.
    pub decision: fn(id: InstanceId, known: &Instance) -> Option<Commit>,
    /// A replica that asks for a decision still recovers the instance in time, since nobody may have decided it.
    pub recovers_after_asking: fn() -> bool,
    /// A replica truncates what all replicas have executed. Combines the executed prefixes of two.
    pub truncates: fn(&Dependencies, &Dependencies) -> Dependencies,
    /// A replica forgets a key after all replicas have truncated the instances that access it.
    /// Combines the truncated prefixes of two.
    pub forgets_keys: fn(&Dependencies, &Dependencies) -> Dependencies,
    /// A replica that forgets the keys of instances extends its fence over these instances.
    pub extends_fence: fn(fence: &mut Dependencies, forgotten: &Dependencies),
    /// The fence never ends, not even when all replicas have truncated its instances: a PreAccept from
    /// before may still be on its way.
    pub ends_fence: fn(is_truncated_by_all: bool) -> bool,

    /// A lagging replica takes over everything that a snapshot contains.
    pub takes_over: fn(SnapshotContent) -> SnapshotContent,
    /// A replica that has installed a snapshot may no longer know a conflict with a proposal that it
    /// has held since before. It then takes no part in the recovery. Returns whether this is so.
    /// `installed` are the instances that another replica may not have executed.
    pub may_hide_conflict: fn(installed: &Dependencies, known: &Instance) -> bool,

    /// The rules of the node around the replica.
    pub node: NodeRules,
    /// The rules of a change of the members.
    pub membership: MembershipRules,

    // Crashes.
    /// The durable state survives a crash unchanged.
    pub survives: fn(own: ReplicaId, durable: Durable) -> Durable,
    /// The store survives a crash if the log cannot rebuild it.
    pub keeps_store: fn(durable: &Durable) -> bool,
    /// The outcomes of requests survive together with the store, which contains their effects.
    pub keeps_outcomes: fn(durable: &Durable) -> bool,
}

impl Rules {
    /// The rules of EPaxos*, and of the extensions that `docs/internals/protocol.md` describes.
    pub const STANDARD: Rules = Rules {
        name: "standard",
        is_first_release: false,
        attributes,
        declares_branch: |_| true,
        fence: |durable| &durable.fence,
        covers_fences: |durable| &durable.truncated,
        fast_path: PreAcceptTally::verdict,
        slow_path: PreAcceptTally::union,
        has_single_acceptor: PreAcceptTally::has_single_acceptor,
        proposes_again: |decided| *decided == Payload::Noop,
        proposes_held: |is_open| is_open,
        proposes_after_backoff: || true,
        owns_ballot: |replica, ballot| ballot.replica == replica,
        next_ballot: |replica, joined| Ballot { round: joined.round + 1, replica },
        refuses,
        counts_reply: |reply, attempt| reply == attempt,
        counts_vote: ReplicaSet::insert,
        records_pre_accept: Instance::pre_accept,
        records_vote: Instance::accept,
        records_promise: Instance::join,
        records_proposal: Instance::validate,
        recovers: recovery::recovers,
        recovers_single_acceptor: recovery::recovers_single_acceptor,
        adds_late_conflict: |conflict| conflict.committed,
        validates: recovery::validates,
        ends_wait: recovery::ends_wait,
        execution_order,
        settles_request: |_| true,
        remembers_result: |_| true,
        orders_scans: Dependencies::merge,
        precedes_scan: Payload::affects_scans,
        keeps_swept_numbers: || true,
        keeps_forced_numbers: || true,
        visits_ahead: || true,
        heeds_ceilings: || true,
        decision,
        recovers_after_asking: || true,
        truncates: Dependencies::intersection,
        forgets_keys: Dependencies::intersection,
        extends_fence: Dependencies::merge,
        ends_fence: |_| false,
        takes_over: |content| content,
        may_hide_conflict,
        node: NodeRules::STANDARD,
        membership: MembershipRules::STANDARD,
        survives: |_, durable| durable,
        keeps_store: Durable::keeps_store,
        keeps_outcomes: Durable::keeps_store,
    };

    /// Rules with which a forgotten conflict can be missed, by an acceptor or by a recovery.
    /// **They can decide an instance twice.** A recording without the field `safe_forgetting` follows
    /// them, and the option `--unsafe-forgetting` selects them.
    pub const UNSAFE_FORGETTING: Rules = Rules {
        name: "unsafe-forgetting",
        covers_fences: |_| &Dependencies::NONE,
        extends_fence: |_, _| {},
        ends_fence: |is_truncated_by_all| is_truncated_by_all,
        adds_late_conflict: |_| false,
        ..Self::STANDARD
    };

    /// The rules of the first release, for its recordings. **They are not safe.** A replica knows no
    /// silent peers and no limits of load or memory, and does not catch up after a restart.
    pub(crate) const FIRST_RELEASE: Rules = Rules {
        name: "first-release",
        is_first_release: true,
        forgets_keys: |own, _| *own,
        keeps_store: |durable| durable.truncated != Dependencies::NONE,
        keeps_outcomes: |durable| durable.truncated != Dependencies::NONE,
        ..Self::UNSAFE_FORGETTING
    };

    /// Returns [`Rules::UNSAFE_FORGETTING`] or [`Rules::STANDARD`].
    pub fn with_unsafe_forgetting(is_unsafe: bool) -> &'static Self {
        if is_unsafe { &Self::UNSAFE_FORGETTING } else { &Self::STANDARD }
    }

    /// Returns [`Rules::STANDARD`], which every deserialized replica follows.
    pub(crate) fn standard() -> &'static Self {
        &Self::STANDARD
    }
}

impl fmt::Debug for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Rules {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Rules {}

impl Hash for Rules {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

/// The instances that a replica knows, as it looks them up for a new command.
#[derive(Clone, Copy, Debug)]
pub struct KnownInstances<'a> {
    /// The replica.
    pub replica: ReplicaId,
    /// The last instance of each row that accesses a key.
    pub index: &'a ConflictIndex,
    /// The undecided instances in which the replica has voted for a no-op. Each one interferes with
    /// every command, since the cluster may still decide its commands.
    pub undecided_noops: &'a BTreeSet<InstanceId>,
}

fn attributes(known: &KnownInstances, accesses: &[KeyAccess], leader: ReplicaId) -> Attributes {
    // The leader knows its own row best, and its later instances already depend on this one.
    let skip = (known.replica != leader).then_some(leader);
    let found = known.index.interfering(accesses, skip);
    let mut deps = found.deps;
    if !known.undecided_noops.is_empty() {
        // The last no-op of a row is enough: a dependency covers all instances before it.
        for row in ReplicaId::all(REPLICAS_MAX).filter(|row| Some(*row) != skip) {
            let (first, last) = (InstanceId::new(row, 0), InstanceId::new(row, u64::MAX));
            if let Some(noop) = known.undecided_noops.range(first..=last).next_back() {
                deps.add(*noop);
            }
        }
    }
    // At the limit `seq` stops growing. Replica and slot then determine the order.
    Attributes { seq: (found.seq + 1).min(Attributes::SEQ_MAX), deps }
}

fn refuses(request: MessageKind, ballot: Ballot, known: &Instance) -> Option<Reason> {
    match (request, known.phase) {
        (_, Phase::Committed | Phase::Executed) => Some(Reason::AlreadyCommitted),
        // After joining a recovery, a reply could complete a quorum that the recovery has ruled
        // out.
        _ if ballot < known.ballot => Some(Reason::StaleBallot),
        (MessageKind::Validate, _) if ballot > known.ballot => Some(Reason::NotJoined),
        (MessageKind::PreAccept, Phase::PreAccepted) => Some(Reason::Repeated),
        (MessageKind::Accept, Phase::Accepted) if ballot == known.accepted_ballot => {
            Some(Reason::Repeated)
        }
        // The proposal must not replace the value for which the replica has voted.
        (MessageKind::PreAccept | MessageKind::Validate, Phase::Accepted) => {
            Some(Reason::AlreadyAccepted)
        }
        _ => None,
    }
}

fn decision(id: InstanceId, known: &Instance) -> Option<Commit> {
    known.phase.is_committed().then(|| Commit {
        instance: id,
        payload: known.payload.clone().expect("a committed instance has a payload"),
        attributes: known.attributes,
        path: known.path.expect("a committed instance has a path"),
    })
}

fn may_hide_conflict(installed: &Dependencies, known: &Instance) -> bool {
    // Only a replica that has the proposal unchanged can make a recovery propose it.
    let initial = known.initial.as_ref().map(|initial| initial.attributes);
    known.phase == Phase::PreAccepted
        && initial == Some(known.attributes)
        && !known.attributes.deps.covers(installed)
}

fn execution_order(_: ReplicaId, durable: &Durable, id: InstanceId) -> Attributes {
    durable.instances.get(id).expect("a committed instance is recorded").attributes
}
