//! Epochs: the periods in which a cluster has fixed members, and what a replica stores about them.
//! [`membership`](crate::membership) leads from one epoch to the next.

use std::fmt;
use std::num::ParseIntError;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::attributes::Dependencies;
use crate::terms::id::{Ballot, REPLICAS_MAX, ReplicaId};
use crate::terms::quorum::{Quorums, ReplicaSet};

/// The name of one disk's contents. A replica that has lost its disk returns with another incarnation.
/// Written in hexadecimal.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(into = "String", try_from = "String")]
pub struct Incarnation(pub u128);

impl Incarnation {
    /// Stands for the incarnation that has had an ID since epoch 0. No list names the members of that
    /// epoch, so their hosts must recognize each other.
    pub const FOUNDER: Self = Self(0);
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

impl From<Incarnation> for String {
    fn from(incarnation: Incarnation) -> Self {
        incarnation.to_string()
    }
}

impl TryFrom<String> for Incarnation {
    type Error = ParseIntError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        u128::from_str_radix(&text, 16).map(Self)
    }
}

/// The holder of one ID in an epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Member {
    /// Its address, for the hosts. If this is empty, their configuration has it.
    pub endpoint: String,
    /// The only incarnation that may vote.
    pub incarnation: Incarnation,
}

/// An epoch after the first one. It is the value on which the members of the previous epoch agree.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Epoch {
    /// Its number, from 1.
    pub number: u64,
    /// Its members, R0 first.
    pub members: Vec<Member>,
    /// The number of members of the previous epoch.
    pub previous_size: usize,
    /// The slots of earlier epochs, also in the rows of removed replicas. Each change takes the slot after
    /// the cut in every row. Rows thus continue, and no two committed commands ever share a name.
    pub earlier: Dependencies,
}

impl Epoch {
    /// Returns the slots that the previous epoch decides. Its later ones are no-ops.
    pub fn cut(&self) -> Dependencies {
        self.rows(self.previous_size).without_last(1)
    }

    /// Returns the slots that count as executed and truncated when this epoch begins.
    pub fn base(&self) -> Dependencies {
        self.rows(self.members.len())
    }

    /// Returns the sizes of its quorums.
    pub fn quorums(&self) -> Quorums {
        Quorums::new(self.members.len())
    }

    /// Whether this incarnation holds the ID.
    pub fn names(&self, id: ReplicaId, incarnation: Incarnation) -> bool {
        self.members.get(id.index()).is_some_and(|member| member.incarnation == incarnation)
    }

    /// Whether the epoch is established once these members have started it.
    pub fn is_established(&self, started: ReplicaSet) -> bool {
        started.len() >= self.quorums().slow()
    }

    fn rows(&self, count: usize) -> Dependencies {
        Dependencies::from_prefixes(|row| self.earlier.prefix(row), count)
    }
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "members={} cut={}", member_list(&self.members), self.cut())
    }
}

/// Writes members as `{R0 R1 R2~7f3a}`. Each one that has joined has the first digits of its incarnation.
pub fn member_list(members: &[Member]) -> String {
    let names =
        ReplicaId::all(REPLICAS_MAX).zip(members).map(|(id, it)| member_name(id, it.incarnation));
    format!("{{{}}}", names.collect::<Vec<_>>().join(" "))
}

/// Writes one member as in [`member_list`].
pub fn member_name(id: ReplicaId, incarnation: Incarnation) -> String {
    match incarnation {
        Incarnation::FOUNDER => id.to_string(),
        joined => format!("{id}~{:.4}", joined.to_string()),
    }
}

/// What a replica stores about the members of its cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Membership {
    /// The incarnation of this replica.
    pub incarnation: Incarnation,
    /// Whether it takes part.
    pub standing: Standing,
    /// The last epoch that it has started. `None` is epoch 0.
    pub epoch: Option<Arc<Epoch>>,
    /// The members that are known to have started this epoch.
    pub started: ReplicaSet,
    /// Its part in the change that ends this epoch.
    pub seal: Option<Box<Seal>>,
}

/// Whether a replica takes part in its cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Standing {
    /// It votes in its epoch.
    Member,
    /// It has never been in an epoch, and waits for one that names it.
    Joining,
    /// This epoch is established without it.
    Removed(Arc<Epoch>),
}

/// The promises of a replica in the change that ends its epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Seal {
    /// The slots in which it still votes.
    pub limit: Dependencies,
    /// The highest ballot of the change that it has joined.
    pub promised: Ballot,
    /// The members that this ballot has asked for.
    pub wanted: Vec<Member>,
    /// Its last vote.
    pub vote: Option<(Ballot, Arc<Epoch>)>,
    /// The next epoch, once that is decided.
    pub decision: Option<Arc<Epoch>>,
}

impl Membership {
    /// The state of a replica whose cluster has never changed its members.
    pub const FOUNDER: Self = Self {
        incarnation: Incarnation::FOUNDER,
        standing: Standing::Member,
        epoch: None,
        started: ReplicaSet::NONE,
        seal: None,
    };

    /// Returns the state of a replica with an empty disk.
    pub fn joining(incarnation: Incarnation) -> Self {
        Self { incarnation, standing: Standing::Joining, ..Self::FOUNDER }
    }

    /// Returns the state of the replica `id` when it starts an epoch.
    #[must_use]
    pub fn starting(&self, id: ReplicaId, epoch: Arc<Epoch>) -> Self {
        let started = ReplicaSet::from_iter([id]);
        Self { incarnation: self.incarnation, epoch: Some(epoch), started, ..Self::FOUNDER }
    }

    /// Returns the number of the epoch.
    pub fn number(&self) -> u64 {
        self.epoch.as_ref().map_or(0, |epoch| epoch.number)
    }

    /// Returns the members of the epoch. Epoch 0 has this many `founders`.
    pub fn members(&self, founders: usize) -> Vec<Member> {
        self.epoch
            .as_ref()
            .map_or_else(|| vec![Member::default(); founders], |it| it.members.clone())
    }

    /// Returns the [base](Epoch::base) of the epoch.
    pub fn base(&self) -> Dependencies {
        self.epoch.as_ref().map_or(Dependencies::NONE, |epoch| epoch.base())
    }

    /// Returns the next epoch, if the replica knows that it is decided.
    pub fn decision(&self) -> Option<&Arc<Epoch>> {
        self.seal.as_ref()?.decision.as_ref()
    }

    /// Whether the replica votes in its epoch.
    pub fn is_member(&self) -> bool {
        matches!(self.standing, Standing::Member)
    }

    /// Whether a majority is known to have started the epoch.
    pub fn is_established(&self) -> bool {
        self.epoch.as_ref().is_none_or(|epoch| epoch.is_established(self.started))
    }

    /// Returns the epoch that follows this one, which has `size` members, after a cut.
    pub fn successor(&self, size: usize, members: Vec<Member>, cut: &Dependencies) -> Epoch {
        let mut earlier = self.epoch.as_ref().map_or(Dependencies::NONE, |epoch| epoch.earlier);
        earlier.merge(&Dependencies::from_prefixes(|row| cut.prefix(row) + 1, size));
        Epoch { number: self.number() + 1, members, previous_size: size, earlier }
    }
}

/// The request of an operator to change the members.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ChangeRequest {
    /// The epoch to end. A repeated request thus changes nothing.
    pub epoch: u64,
    /// The members of the next one.
    pub members: Vec<Member>,
}
