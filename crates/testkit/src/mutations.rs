//! Mutations: rule sets with one deliberate bug each, which the tests must detect.
//!
//! `tests/library/mutations.rs` says how each one is detected.

mod commands;
mod forgetting;
pub mod members;
mod node;

use std::collections::BTreeSet;

use epaxos_protocol::event::{Reason, Rule};
use epaxos_protocol::rules::recovery::{RecoveredValue, Recovery};
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::rules::{KnownInstances, Rules};
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Instance, Path, Phase};
use epaxos_protocol::terms::message::{Commit, MessageKind};
use epaxos_protocol::terms::quorum::{PreAcceptTally, Quorums, ReplicaSet, Verdict};

pub use self::commands::*;
pub use self::forgetting::*;
pub use self::node::*;

const STANDARD: Rules = Rules::STANDARD;

/// Returns the mutation with this name.
pub fn named(name: &str) -> &'static Rules {
    ALL.iter().find(|mutation| mutation.name == name).expect("a mutation")
}

/// All mutations, except those of [membership changes](members).
pub const ALL: &[Rules] = &[
    SINGLE_BALLOT,
    SKIP_VALIDATE,
    HOLDERS_THRESHOLD,
    EQUAL_TO_EACH_OTHER,
    SEQ_NOT_COMPARED,
    SMALL_FAST_QUORUM,
    VALIDATE_AFTER_VOTE,
    PRE_ACCEPT_AFTER_JOIN,
    VOTE_BELOW_PROMISE,
    VOTE_AFTER_COMMIT,
    NO_PROMISE,
    SHARED_BALLOTS,
    ANY_BALLOT,
    COUNT_TWICE,
    OLDEST_VOTE,
    DROP_Q3,
    COUNT_CHANGED,
    DROP_V3,
    DO_NOT_WAIT,
    W3_AT_BOUND,
    FIRST_KEY_ONLY,
    FREE_READS,
    SKIP_OWN_ROW,
    NOOPS_DO_NOT_INTERFERE,
    NO_UNION,
    RECOMPUTE_REPLY,
    UNRECORDED_PROPOSAL,
    LATEST_ONLY,
    OWN_FIRST,
    BY_ARRIVAL,
    ABANDON_NOOPS,
    ABANDON_HELD,
    ENDLESS_BACKOFF,
    EXECUTE_REPEATED,
    FORGET_PROMISES,
    FORGET_PRE_ACCEPTS,
    FORGET_REPLACED_PROPOSALS,
    FORGET_NEXT_SLOT,
    REUSE_RESERVED,
    OMIT_RESERVED,
    FORGET_REQUESTS,
    FORGET_STORE,
    FETCH_UNDECIDED,
    ASK_ONLY,
    TRUNCATE_EARLY,
    FORGET_KEYS_EARLY,
    NO_FENCE,
    SHORT_FENCE,
    SNAPSHOT_WITHOUT_REQUESTS,
    SNAPSHOT_WITHOUT_LOG,
    HIDE_CONFLICT,
    D6_AMONG_FIVE,
    UNFENCED_KEYS,
    FENCE_ENDS,
    BARE_PROPOSALS,
    NO_LATE_CONFLICTS,
    // The last four together, as with `--unsafe-forgetting`.
    Rules::UNSAFE_FORGETTING,
    RELEASE_DURING_WRITE,
    ANSWER_EARLY,
    ALL_PROPOSALS_EARLY,
    RESERVE_BEFORE_WRITE,
    SPLIT_BATCHES,
    SPLIT_REORDERS,
    SAME_NAME,
    RESTLESS_RECOVERY,
    UNORDERED_SWEEPS,
    SWEEP_FORGETS,
    FORCED_SWEEP_FORGETS,
    FORGET_FAILED_SWAP,
    OMIT_OTHER_BRANCH,
    LIST_MISSES_NEW_KEY,
];

/// A replica has one ballot variable for promise and vote.
pub const SINGLE_BALLOT: Rules =
    Rules { name: "single-ballot", ..*RemovedRule::SingleBallot.rules() };

/// The proposal found by rule Q4 is not validated before the vote.
pub const SKIP_VALIDATE: Rules = Rules {
    name: "skip-validate",
    recovers: |leader, replies, quorums| match (STANDARD.recovers)(leader, replies, quorums) {
        Recovery::Validate { proposal, .. } => {
            Recovery::Propose(RecoveredValue::proposal(Rule::V1, proposal))
        }
        value @ Recovery::Propose(_) => value,
    },
    ..STANDARD
};

/// Rule Q4 requires f holders.
pub const HOLDERS_THRESHOLD: Rules = Rules {
    name: "holders-threshold",
    recovers: |leader, replies, quorums| match (STANDARD.recovers)(leader, replies, quorums) {
        Recovery::Validate { holders, .. } if holders < quorums.failures() => {
            Recovery::Propose(RecoveredValue::noop(Rule::Q5))
        }
        other => other,
    },
    ..STANDARD
};

/// Replies that equal each other, but not the proposal, make a fast quorum.
/// The 2013 paper allows this for a leader that asks exactly one fast quorum (section 4.4). It does not
/// fit our leaders, which may ask more, or our recovery, which looks only for the proposal.
pub const EQUAL_TO_EACH_OTHER: Rules = Rules {
    name: "equal-to-each-other",
    fast_path: |tally, quorums, silent| {
        let replies = &tally.votes()[1..];
        let fast = replies.iter().find_map(|(_, one)| agree(tally, quorums, |it| it == one));
        fast.unwrap_or_else(|| (STANDARD.fast_path)(tally, quorums, silent))
    },
    ..STANDARD
};

/// The fast path does not compare `seq`.
pub const SEQ_NOT_COMPARED: Rules = Rules {
    name: "seq-not-compared",
    fast_path: |tally, quorums, silent| {
        let (_, proposal) = tally.votes()[0];
        let fast = agree(tally, quorums, |it| it.deps == proposal.deps);
        fast.unwrap_or_else(|| (STANDARD.fast_path)(tally, quorums, silent))
    },
    ..STANDARD
};

/// Returns a fast commit if enough replies, together with the leader, count as equal.
fn agree(
    tally: &PreAcceptTally,
    quorums: Quorums,
    is_equal: impl Fn(&Attributes) -> bool,
) -> Option<Verdict> {
    let equal = tally.votes()[1..].iter().filter(|(_, reply)| is_equal(reply));
    let seq = equal.clone().map(|(_, reply)| reply.seq).max()?;
    let (_, attributes) = equal.clone().next()?;
    let holders: ReplicaSet = equal.map(|(replica, _)| *replica).collect();
    let attributes = Attributes { seq, ..*attributes };
    (holders.len() + 1 >= quorums.fast()).then_some(Verdict::Fast { holders, attributes })
}

/// A majority is a fast quorum.
/// The size in the code of the 2013 paper, which is right for up to five replicas.
pub const SMALL_FAST_QUORUM: Rules = Rules {
    name: "small-fast-quorum",
    fast_path: |tally, quorums, silent| {
        if tally.equal().len() >= quorums.slow() {
            return Verdict::Fast { holders: tally.equal(), attributes: tally.votes()[0].1 };
        }
        (STANDARD.fast_path)(tally, quorums, silent)
    },
    ..STANDARD
};

/// A replica records a late Validate after a vote.
pub const VALIDATE_AFTER_VOTE: Rules = Rules {
    name: "validate-after-vote",
    refuses: |kind, ballot, known| {
        let reason = (STANDARD.refuses)(kind, ballot, known);
        reason.filter(|it| (kind, *it) != (MessageKind::Validate, Reason::AlreadyAccepted))
    },
    records_proposal: |known, proposal| {
        known.set_payload(proposal.payload.clone());
        known.initial = Some(proposal);
    },
    ..STANDARD
};

/// A replica records a PreAccept after it has joined a recovery.
pub const PRE_ACCEPT_AFTER_JOIN: Rules = Rules {
    name: "pre-accept-after-join",
    refuses: |kind, ballot, known| {
        let late = kind == MessageKind::PreAccept && known.phase == Phase::Initial;
        if late { None } else { (STANDARD.refuses)(kind, ballot, known) }
    },
    records_pre_accept: |known, proposal, attributes| {
        known.set_payload(proposal.payload.clone());
        (known.initial, known.attributes) = (Some(proposal), attributes);
        known.phase = Phase::PreAccepted;
    },
    ..STANDARD
};

/// A replica votes in a lower ballot than it has joined.
pub const VOTE_BELOW_PROMISE: Rules = Rules {
    name: "vote-below-promise",
    refuses: |kind, ballot, known| {
        let reason = (STANDARD.refuses)(kind, ballot, known);
        reason.filter(|it| (kind, *it) != (MessageKind::Accept, Reason::StaleBallot))
    },
    records_vote: |known, ballot, payload, attributes| {
        known.set_payload(payload);
        (known.accepted_ballot, known.attributes) = (ballot, attributes);
        (known.ballot, known.phase) = (known.ballot.max(ballot), Phase::Accepted);
    },
    ..STANDARD
};

/// A vote replaces a decision.
pub const VOTE_AFTER_COMMIT: Rules = Rules {
    name: "vote-after-commit",
    refuses: |kind, ballot, known| {
        let reason = (STANDARD.refuses)(kind, ballot, known);
        reason.filter(|it| (kind, *it) != (MessageKind::Accept, Reason::AlreadyCommitted))
    },
    records_vote: VOTE_BELOW_PROMISE.records_vote,
    ..STANDARD
};

/// A replica answers Recover without a promise.
pub const NO_PROMISE: Rules = Rules { name: "no-promise", records_promise: |_, _| {}, ..STANDARD };

/// A recovering replica uses the ballot of another one.
pub const SHARED_BALLOTS: Rules = Rules {
    name: "shared-ballots",
    next_ballot: |_, joined| Ballot { round: joined.round + 1, ..joined },
    owns_ballot: |_, _| true,
    ..STANDARD
};

/// A reply counts in every ballot.
pub const ANY_BALLOT: Rules = Rules { name: "any-ballot", counts_reply: |_, _| true, ..STANDARD };

/// The second vote of a replica counts as that of another one.
pub const COUNT_TWICE: Rules = Rules {
    name: "count-twice",
    counts_vote: |voters, replica| {
        let mut absent = ReplicaId::all(9).filter(|other| !voters.contains(*other));
        let counted = if voters.contains(replica) { absent.next() } else { Some(replica) };
        counted.is_some_and(|counted| voters.insert(counted))
    },
    ..STANDARD
};

/// Rule Q2 proposes the vote in the lowest ballot.
pub const OLDEST_VOTE: Rules = Rules {
    name: "oldest-vote",
    recovers: |leader, replies, quorums| {
        let votes = replies.values().filter(|reply| reply.phase == Phase::Accepted);
        let Some(vote) = votes.min_by_key(|vote| vote.accepted_ballot) else {
            return (STANDARD.recovers)(leader, replies, quorums);
        };
        let payload = vote.payload.clone().expect("a vote has a payload");
        Recovery::Propose(RecoveredValue { rule: Rule::Q2, payload, attributes: vote.attributes })
    },
    ..STANDARD
};

/// Rule Q3 is missing.
pub const DROP_Q3: Rules = Rules {
    name: "drop-q3",
    recovers: |_, replies, quorums| {
        let absent = ReplicaId::all(quorums.replicas()).find(|it| !replies.contains_key(it));
        (STANDARD.recovers)(absent.expect("a quorum lacks a replica"), replies, quorums)
    },
    ..STANDARD
};

/// Rule Q4 also counts replicas that have changed the proposal.
pub const COUNT_CHANGED: Rules = Rules {
    name: "count-changed",
    recovers: |leader, replies, quorums| {
        let mut replies = replies.clone();
        for reply in replies.values_mut().filter(|reply| reply.phase == Phase::PreAccepted) {
            reply.attributes = reply.initial.as_ref().expect("it is recorded").attributes;
        }
        (STANDARD.recovers)(leader, &replies, quorums)
    },
    ..STANDARD
};

/// Rule V3 is missing.
pub const DROP_V3: Rules = Rules {
    name: "drop-v3",
    validates: |validation, quorums| {
        (STANDARD.validates)(validation, quorums).filter(|value| value.rule != Rule::V3)
    },
    ..STANDARD
};

/// A recovery does not wait for undecided conflicts (rule V4).
pub const DO_NOT_WAIT: Rules = Rules {
    name: "do-not-wait",
    validates: |validation, quorums| {
        let value = (STANDARD.validates)(validation, quorums);
        value.or_else(|| Some(RecoveredValue::proposal(Rule::V1, validation.proposal.clone())))
    },
    ..STANDARD
};

/// Rule W3 requires one holder fewer.
pub const W3_AT_BOUND: Rules = Rules {
    name: "w3-at-bound",
    ends_wait: |validation, others, quorums| {
        let bound = quorums.slow() - quorums.fast_failures();
        let value = (STANDARD.ends_wait)(validation, others, quorums);
        let is_decided = value.as_ref().is_some_and(|it| matches!(it.rule, Rule::W1 | Rule::W2));
        let mut holders = validation.conflicts.keys().filter_map(|it| others.holders.get(it));
        if !is_decided && holders.any(|holders| *holders >= bound) {
            return Some(RecoveredValue::noop(Rule::W3));
        }
        value
    },
    ..STANDARD
};

/// The dependencies of a batch come from one of its keys.
/// Resembles a bug in the code of the 2013 paper, which stops at the first key that raises a row's dependency.
pub const FIRST_KEY_ONLY: Rules = Rules {
    name: "first-key-only",
    attributes: |known, accesses, leader| {
        (STANDARD.attributes)(known, &accesses[..accesses.len().min(1)], leader)
    },
    ..STANDARD
};

/// A read depends on nothing.
pub const FREE_READS: Rules = Rules { name: "free-reads", ..*RemovedRule::FreeReads.rules() };

/// A command does not depend on earlier ones of its leader.
pub const SKIP_OWN_ROW: Rules = Rules {
    name: "skip-own-row",
    attributes: |known, accesses, leader| {
        // Every replica leaves out the row of the leader, the leader too.
        let acceptor = ReplicaId(u8::from(leader == ReplicaId(0)));
        (STANDARD.attributes)(&KnownInstances { replica: acceptor, ..*known }, accesses, leader)
    },
    ..STANDARD
};

/// Undecided no-ops interfere with nothing.
pub const NOOPS_DO_NOT_INTERFERE: Rules = Rules {
    name: "noops-do-not-interfere",
    attributes: |known, accesses, leader| {
        let none = BTreeSet::new();
        (STANDARD.attributes)(
            &KnownInstances { undecided_noops: &none, ..*known },
            accesses,
            leader,
        )
    },
    ..STANDARD
};

/// The slow path proposes the attributes of the leader instead of the union.
pub const NO_UNION: Rules = Rules { name: "no-union", ..*RemovedRule::NoUnion.rules() };

/// An acceptor answers a repeated PreAccept with new attributes.
pub const RECOMPUTE_REPLY: Rules = Rules {
    name: "recompute-reply",
    refuses: |kind, ballot, known| {
        let reason = (STANDARD.refuses)(kind, ballot, known);
        reason.filter(|it| (kind, *it) != (MessageKind::PreAccept, Reason::Repeated))
    },
    records_pre_accept: PRE_ACCEPT_AFTER_JOIN.records_pre_accept,
    ..STANDARD
};

/// An acceptor answers a PreAccept without recording it.
pub const UNRECORDED_PROPOSAL: Rules = Rules {
    name: "unrecorded-proposal",
    records_pre_accept: |known, proposal, attributes| {
        known.set_payload(proposal.payload);
        known.attributes = attributes;
    },
    ..STANDARD
};

/// A dependency stands for the named instance alone: the replica does not wait for those before it.
pub const LATEST_ONLY: Rules = Rules {
    name: "latest-only",
    execution_order: |own, durable, id| {
        let mut order = (STANDARD.execution_order)(own, durable, id);
        let is_decided = |it: InstanceId| {
            let known = durable.instances.get(it);
            durable.truncated.contains(it) || known.is_some_and(|known| known.phase.is_committed())
        };
        let end = |row: ReplicaId| {
            let end = order.deps.prefix(row);
            let mut before = (0..end).map(|slot| InstanceId::new(row, slot));
            let named = end.checked_sub(1).map(|last| InstanceId::new(row, last));
            let gap = before.find(|it| !is_decided(*it)).map_or(end, |gap| gap.slot);
            if named.is_some_and(is_decided) { gap } else { end }
        };
        order.deps = Dependencies::from_prefixes(end, durable.executed_by.len());
        order
    },
    ..STANDARD
};

/// A replica executes its own instances first within a component.
pub const OWN_FIRST: Rules = Rules {
    name: "own-first",
    execution_order: |own, durable, id| {
        let order = (STANDARD.execution_order)(own, durable, id);
        Attributes { seq: if id.replica == own { 0 } else { order.seq }, ..order }
    },
    ..STANDARD
};

/// A replica executes a component in the order in which the decisions arrived.
pub const BY_ARRIVAL: Rules = Rules {
    name: "by-arrival",
    execution_order: |own, durable, id| {
        let order = (STANDARD.execution_order)(own, durable, id);
        let decided = durable.instances.iter().filter(|(_, known)| known.phase.is_committed());
        let truncated = durable.truncated.slots_beyond(&Dependencies::NONE);
        Attributes { seq: truncated + decided.count() as u64, ..order }
    },
    ..STANDARD
};

/// A leader does not propose the commands of a no-op again.
pub const ABANDON_NOOPS: Rules =
    Rules { name: "abandon-noops", proposes_again: |_| false, ..STANDARD };

/// A leader does not propose the commands that it has held back.
pub const ABANDON_HELD: Rules =
    Rules { name: "abandon-held", proposes_held: |_| false, ..STANDARD };

/// A leader that backs off after a no-op never proposes the commands.
pub const ENDLESS_BACKOFF: Rules =
    Rules { name: "endless-backoff", proposes_after_backoff: || false, ..STANDARD };

/// A repeated request takes effect again.
pub const EXECUTE_REPEATED: Rules =
    Rules { name: "execute-repeated", settles_request: |_| false, ..STANDARD };

/// A crash deletes promises.
pub const FORGET_PROMISES: Rules = Rules {
    name: "forget-promises",
    survives: |_, mut durable| {
        for known in durable.instances.values_mut().filter(|known| !known.phase.is_committed()) {
            known.ballot = known.accepted_ballot;
        }
        durable
    },
    ..STANDARD
};

/// A crash deletes pre-accepted instances.
pub const FORGET_PRE_ACCEPTS: Rules = Rules {
    name: "forget-pre-accepts",
    survives: |own, mut durable| {
        let ids: Vec<_> = durable.instances.iter().map(|(id, _)| id).collect();
        for id in ids.into_iter().filter(|id| id.replica != own) {
            let known = durable.instances.get_mut(id).expect("it is in the log");
            if known.phase == Phase::PreAccepted {
                let ballot = known.ballot;
                *known = Instance::new(id);
                known.ballot = ballot;
            }
        }
        durable
    },
    ..STANDARD
};

/// A crash deletes the proposals of instances that are decided as no-ops.
pub const FORGET_REPLACED_PROPOSALS: Rules = Rules {
    name: "forget-replaced-proposals",
    survives: |_, mut durable| {
        let ids: Vec<_> = durable.instances.iter().map(|(id, _)| id).collect();
        for id in ids {
            let known = durable.instances.get_mut(id).expect("it is in the log");
            if known.phase.is_committed() && known.payload == Some(Payload::Noop) {
                known.initial = None;
            }
        }
        durable
    },
    ..STANDARD
};

/// A crash deletes the number of the next slot.
pub const FORGET_NEXT_SLOT: Rules = Rules {
    name: "forget-next-slot",
    survives: |_, durable| Durable { next_slot: 0, ..durable },
    ..STANDARD
};

/// After a crash, a replica uses the slots again whose proposals it may have forgotten.
pub const REUSE_RESERVED: Rules = Rules {
    name: "reuse-reserved",
    survives: |own, durable| {
        let last = durable.instances.row(own).next_back();
        let next_slot = last.map_or(durable.truncated.prefix(own), |(slot, _)| slot + 1);
        Durable { next_slot, fence: durable.truncated, ..durable }
    },
    ..STANDARD
};

/// After a crash, a replica's commands do not depend on its reserved slots.
pub const OMIT_RESERVED: Rules = Rules {
    name: "omit-reserved",
    survives: |_, durable| Durable { fence: durable.truncated, ..durable },
    ..STANDARD
};

/// A crash deletes the results of named requests.
pub const FORGET_REQUESTS: Rules =
    Rules { name: "forget-requests", keeps_outcomes: |_| false, ..STANDARD };

/// A crash deletes a store that the log can no longer restore.
pub const FORGET_STORE: Rules = Rules {
    name: "forget-store",
    keeps_store: |durable| durable.truncated != Dependencies::NONE,
    ..STANDARD
};

/// A replica that has asked for a decision relies on the answer, and does not recover the instance.
pub const ASK_ONLY: Rules = Rules { name: "ask-only", recovers_after_asking: || false, ..STANDARD };

/// A replica answers a fetch with undecided instances.
pub const FETCH_UNDECIDED: Rules = Rules {
    name: "fetch-undecided",
    decision: |id, known| {
        let payload = known.payload.clone()?;
        let path = known.path.unwrap_or(Path::Slow);
        Some(Commit { instance: id, payload, attributes: known.attributes, path })
    },
    ..STANDARD
};
