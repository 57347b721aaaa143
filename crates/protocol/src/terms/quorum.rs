//! Quorum sizes, and the count of the replies to a PreAccept. Independent of replicas and logs.

use std::fmt;
use std::num::NonZeroU16;
use std::ops::{BitAnd, BitOr};

use serde::{Deserialize, Serialize};

use crate::terms::attributes::Attributes;
use crate::terms::id::ReplicaId;

/// The supported cluster sizes. All are odd: one replica more would not tolerate more failures.
pub const CLUSTER_SIZES: [usize; 4] = [3, 5, 7, 9];

/// The quorum sizes of a cluster, as defined by EPaxos* (Ryabinin, Gotsman, Sutra, 2025).
///
/// A cluster tolerates `f = ⌊N/2⌋` failures. After up to `e = ⌈(f+1)/2⌉` failures, fast commits are
/// still possible:
///
/// | N | slow = recovery (N−f) | fast (N−e) |
/// |---|---|---|
/// | 3 | 2 | 2 |
/// | 5 | 3 | 3 |
/// | 7 | 4 | 5 |
/// | 9 | 5 | 6 |
///
/// All sizes include the command leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "usize", into = "usize")]
pub struct Quorums {
    replicas: usize,
}

impl TryFrom<usize> for Quorums {
    type Error = String;

    fn try_from(replicas: usize) -> Result<Self, String> {
        let quorums = CLUSTER_SIZES.contains(&replicas).then_some(Self { replicas });
        quorums.ok_or_else(|| format!("a cluster has 3, 5, 7 or 9 replicas, not {replicas}"))
    }
}

impl From<Quorums> for usize {
    fn from(quorums: Quorums) -> Self {
        quorums.replicas
    }
}

impl Quorums {
    /// Returns the quorum sizes for `replicas`, which must be one of [`CLUSTER_SIZES`].
    pub fn new(replicas: usize) -> Self {
        Self::try_from(replicas).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Returns N, the number of replicas.
    pub fn replicas(self) -> usize {
        self.replicas
    }

    /// Returns f, the number of crashed replicas with which commands still commit.
    pub fn failures(self) -> usize {
        self.replicas / 2
    }

    /// Returns e, the number of crashed replicas with which commands still commit fast.
    pub fn fast_failures(self) -> usize {
        (self.failures() + 1).div_ceil(2)
    }

    /// Returns N−f, the number of replicas that must vote on the slow path, or reply to a recovery.
    pub fn slow(self) -> usize {
        self.replicas - self.failures()
    }

    /// Returns N−e, the number of replicas that must have the leader's proposal for a fast commit.
    pub fn fast(self) -> usize {
        self.replicas - self.fast_failures()
    }
}

/// A set of replicas, stored as one bit each.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct ReplicaSet(u16);

impl ReplicaSet {
    /// The empty set.
    pub const NONE: Self = Self(0);

    /// Returns all replicas of a cluster of `count`.
    pub fn all(count: usize) -> Self {
        ReplicaId::all(count).collect()
    }

    /// Adds a replica. Returns whether it was new.
    pub fn insert(&mut self, replica: ReplicaId) -> bool {
        let new = !self.contains(replica);
        self.0 |= 1 << replica.0;
        new
    }

    /// Removes a replica. Returns whether the set contained it.
    pub fn remove(&mut self, replica: ReplicaId) -> bool {
        let removed = self.contains(replica);
        self.0 &= !(1 << replica.0);
        removed
    }

    /// Returns whether the set contains the replica.
    pub fn contains(self, replica: ReplicaId) -> bool {
        self.0 & (1 << replica.0) != 0
    }

    /// Returns the number of replicas in the set.
    pub fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Returns whether the set is empty.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the replicas of this set that are not in `other`.
    #[must_use]
    pub fn without(self, other: ReplicaSet) -> Self {
        Self(self.0 & !other.0)
    }

    /// Returns the replicas in the set, in order.
    pub fn iter(self) -> impl Iterator<Item = ReplicaId> {
        let mut rest = self.0;
        std::iter::from_fn(move || {
            let first = NonZeroU16::new(rest)?.trailing_zeros();
            rest &= rest - 1;
            Some(ReplicaId::from_index(first as usize))
        })
    }
}

impl From<ReplicaId> for ReplicaSet {
    fn from(id: ReplicaId) -> Self {
        Self::from_iter([id])
    }
}

impl BitOr for ReplicaSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitAnd for ReplicaSet {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}

impl FromIterator<ReplicaId> for ReplicaSet {
    fn from_iter<I: IntoIterator<Item = ReplicaId>>(replicas: I) -> Self {
        let mut set = Self::default();
        replicas.into_iter().for_each(|replica| {
            set.insert(replica);
        });
        set
    }
}

impl fmt::Display for ReplicaSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (index, replica) in self.iter().enumerate() {
            if index > 0 {
                f.write_str(" ")?;
            }
            replica.fmt(f)?;
        }
        f.write_str("}")
    }
}

/// The state of the count of PreAccept replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// A fast quorum holds exactly the leader's proposal: commit.
    Fast {
        /// The replicas that hold it, including the leader.
        holders: ReplicaSet,
        /// The attributes to commit.
        attributes: Attributes,
    },
    /// A slow quorum has replied, and a fast quorum is no longer expected: start the Accept phase.
    Slow,
    /// A slow quorum has replied, and a fast quorum is still possible: wait for a limited time.
    FastPossible,
    /// Too few replicas have replied: wait.
    Waiting,
}

/// The command leader's count of the replies to its PreAccept.
///
/// Only a reply that equals the *proposal* counts for the fast path. A recovery looks only for
/// the proposal, so it would miss a commit of replies that merely equal each other.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PreAcceptTally {
    asked: ReplicaSet,
    voters: ReplicaSet,
    equal: ReplicaSet,
    /// All votes in order of arrival, the leader's own first. Observers see them, too.
    votes: Vec<(ReplicaId, Attributes)>,
}

impl PreAcceptTally {
    /// Starts a count with the leader's own vote.
    pub(crate) fn new(leader: ReplicaId, proposal: Attributes) -> Self {
        let own = ReplicaSet::from_iter([leader]);
        // Room for the fast quorum of five replicas.
        let mut votes = Vec::with_capacity(3);
        votes.push((leader, proposal));
        Self { asked: own, voters: own, equal: own, votes }
    }

    /// Returns the leader's own vote.
    fn proposal(&self) -> &Attributes {
        &self.votes[0].1
    }

    /// Records that the leader has sent the PreAccept to `replica`, possibly again.
    pub(crate) fn ask(&mut self, replica: ReplicaId) {
        self.asked.insert(replica);
    }

    /// Returns the replicas that were asked, and the leader.
    pub(crate) fn asked(&self) -> ReplicaSet {
        self.asked
    }

    /// Counts a reply. Returns `false` if the replica has replied before; its first reply counts.
    pub(crate) fn record(&mut self, replica: ReplicaId, attributes: Attributes) -> bool {
        if !self.voters.insert(replica) {
            return false;
        }
        if attributes == *self.proposal() {
            self.equal.insert(replica);
        }
        self.votes.push((replica, attributes));
        true
    }

    /// Returns the replicas that have voted.
    pub(crate) fn voters(&self) -> ReplicaSet {
        self.voters
    }

    /// Returns the replicas that were asked and have not voted.
    pub(crate) fn outstanding(&self) -> ReplicaSet {
        self.asked.without(self.voters())
    }

    /// Returns the replicas that have voted for exactly the leader's proposal.
    pub fn equal(&self) -> ReplicaSet {
        self.equal
    }

    /// Returns all votes in order of arrival, the leader's own first.
    pub fn votes(&self) -> &[(ReplicaId, Attributes)] {
        &self.votes
    }

    /// Returns the state of the count. The votes of `silent` replicas count, but the leader does
    /// not wait for them.
    pub(crate) fn verdict(&self, quorums: Quorums, silent: ReplicaSet) -> Verdict {
        let voters = self.voters();
        let outstanding = self.outstanding().without(silent).len();
        if self.equal.len() >= quorums.fast() {
            Verdict::Fast { holders: self.equal, attributes: *self.proposal() }
        } else if voters.len() < quorums.slow() {
            Verdict::Waiting
        } else if self.equal.len() + outstanding < quorums.fast() {
            Verdict::Slow
        } else {
            Verdict::FastPossible
        }
    }

    /// Returns whether the leader has asked exactly one acceptor, and has its vote. A restarted
    /// leader does not know whom it has asked before, and asks all.
    pub(crate) fn has_single_acceptor(&self) -> bool {
        self.asked.len() == 2 && self.voters() == self.asked
    }

    /// Returns the attributes for the slow path: the union of all votes.
    pub(crate) fn union(&self) -> Attributes {
        let mut union = *self.proposal();
        self.votes.iter().for_each(|(_, attributes)| union.merge(attributes));
        union
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn quorum_sizes_match_the_table() {
        let sizes = CLUSTER_SIZES.map(|n| (Quorums::new(n).slow(), Quorums::new(n).fast()));
        assert_eq!(sizes, [(2, 2), (3, 3), (4, 5), (5, 6)]);
    }

    /// Recovery relies on these intersections. For every pair of subsets: a slow quorum shares a
    /// replica with every slow quorum and with every fast quorum.
    #[test]
    fn quorums_intersect() {
        for replicas in CLUSTER_SIZES {
            let quorums = Quorums::new(replicas);
            let subsets =
                |size| (0..1u16 << replicas).map(ReplicaSet).filter(move |set| set.len() == size);
            for slow in subsets(quorums.slow()) {
                let meets = |other: ReplicaSet| slow.without(other).len() < slow.len();
                assert!(subsets(quorums.slow()).all(meets));
                // A recovery quorum contains at least `#Q − e` replicas of any fast quorum.
                let shared = |fast: ReplicaSet| slow.len() - slow.without(fast).len();
                let least = subsets(quorums.fast()).map(shared).min().unwrap();
                assert_eq!(least, quorums.slow() - quorums.fast_failures());
                assert!(least >= 1);
            }
        }
    }

    /// Determines the verdict by another method: lists every way in which the replicas that the
    /// leader waits for can still vote.
    fn verdict_by_counting(
        quorums: Quorums,
        proposal: Attributes,
        awaited: &[ReplicaId],
        votes: &[(ReplicaId, Attributes)],
    ) -> Verdict {
        let holders = votes.iter().filter(|(_, vote)| *vote == proposal);
        let holders: ReplicaSet = holders.map(|(replica, _)| *replica).collect();
        let equal = holders.len();
        let has_voted = |id: &ReplicaId| votes.iter().any(|(voter, _)| voter == id);
        let missing = awaited.iter().filter(|id| !has_voted(id)).count();
        let reachable =
            (0..1u32 << missing).map(|future| equal + future.count_ones() as usize).max();
        match () {
            () if equal >= quorums.fast() => Verdict::Fast { holders, attributes: proposal },
            () if votes.len() < quorums.slow() => Verdict::Waiting,
            () if reachable.unwrap() < quorums.fast() => Verdict::Slow,
            () => Verdict::FastPossible,
        }
    }

    proptest! {
        #[test]
        fn the_tally_agrees_with_counting(
            size in 0usize..4,
            leader in 0u8..9,
            asked in proptest::collection::vec(0u8..9, 0..12),
            silent in proptest::collection::vec(0u8..9, 0..4),
            replies in proptest::collection::vec((0u8..9, 1u64..3), 0..16),
        ) {
            let quorums = Quorums::new(CLUSTER_SIZES[size]);
            let wrap = |id: u8| ReplicaId(id % u8::try_from(quorums.replicas()).unwrap());
            let attributes = |seq| Attributes { seq, ..Attributes::FIRST };
            let leader = wrap(leader);
            let mut tally = PreAcceptTally::new(leader, attributes(1));
            let mut asked: Vec<_> = asked.into_iter().map(wrap).chain([leader]).collect();
            asked.sort();
            asked.dedup();
            for id in &asked {
                tally.ask(*id);
            }
            let silent: ReplicaSet = silent.into_iter().map(wrap).collect();
            asked.retain(|id| !silent.contains(*id));

            let mut votes = vec![(leader, attributes(1))];
            for (replica, seq) in replies {
                let replica = wrap(replica);
                let first = votes.iter().all(|(voter, _)| *voter != replica);
                prop_assert_eq!(tally.record(replica, attributes(seq)), first);
                if first {
                    votes.push((replica, attributes(seq)));
                }
                let expected = verdict_by_counting(quorums, attributes(1), &asked, &votes);
                prop_assert_eq!(tally.verdict(quorums, silent), expected);
                let largest = votes.iter().map(|(_, vote)| vote.seq).max();
                prop_assert_eq!(Some(tally.union().seq), largest);
            }
        }
    }
}
