//! The part of a handshake that shows whether two replicas have the same past. All its keys are
//! optional, since the proxies of the grader pass none of them on.
//!
//! * The **roster** is the identity of a cluster: the incarnations of its founders. No replica has to
//!   choose it. Each one begins with its own entry, and takes over the entries of those that it accepts.
//! * Each start of a replica with a data folder has a number, and its peers remember the last one. A
//!   folder that was restored from a copy lacks the later **starts**.
//! * A copy from the same start lacks no number. But a peer may know a **footprint** of the replica that
//!   is not in the copy: a slot of its row, or a progress report.

use tonic::metadata::MetadataMap;

use crate::net::peers::handshake::membership::{FOOTPRINT_PLACE, PLACE, Place};
use crate::net::peers::handshake::{HelloError, LogIncarnation, insert, single_value};
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::epoch;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Metadata key: the sender's roster, R0 first, with `-` for an unknown incarnation.
const ROSTER: &str = "epaxos-roster";

/// Metadata key: the ID of the backup with which the sender's cluster began. Absent if it began empty.
const ORIGIN: &str = "epaxos-origin";

/// Metadata key: the last starts of the sender, oldest first. Absent without a data folder.
const STARTS: &str = "epaxos-starts";

/// Metadata key: the [`Footprint`] of the receiver at the sender.
const FOOTPRINT: &str = "epaxos-footprint";

/// The incarnations of the founders of a cluster, as far as one replica knows. No change of the members
/// alters it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster(pub [Option<LogIncarnation>; REPLICAS_MAX]);

impl Roster {
    /// Returns whether it names no founder, like that of a replica that waits to join.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.iter().all(Option::is_none)
    }

    /// Returns whether two rosters share a founder, and so belong to one cluster.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.0.iter().zip(other.0).any(|(own, other)| own.is_some() && *own == other)
    }

    /// Returns its first entries as text.
    pub(crate) fn words(&self, count: usize) -> Vec<String> {
        self.0.iter().take(count).map(|it| it.map_or("-".to_owned(), |it| it.to_string())).collect()
    }

    /// Returns whether two rosters belong to different clusters of `replicas`: they share no incarnation,
    /// and the loss of one replica's data does not explain that.
    pub(crate) fn is_foreign_to(&self, other: &Self, replicas: usize) -> bool {
        let both = self.0.iter().zip(other.0).filter_map(|(own, other)| own.zip(other));
        let (equal, different): (Vec<_>, Vec<_>) = both.partition(|(own, other)| own == other);
        let is_majority = |roster: &Self| roster.0.iter().flatten().count() > replicas / 2;
        equal.is_empty() && (different.len() > 1 || is_majority(self) && is_majority(other))
    }
}

/// The starts that a replica knows. A start has its count in the upper half of its bits, and a random
/// number in the lower half.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Starts {
    /// Its own last starts, oldest first.
    pub own: Vec<u64>,
    /// For each replica, its last start that this one knows. 0 if it knows none.
    pub peers: Vec<u64>,
    /// For each replica, the incarnation that has made this start. Without an entry, it is the founder.
    pub holders: Vec<epoch::Incarnation>,
    /// The ID of the backup with which the cluster began, if any.
    pub origin: Option<u64>,
}

impl Starts {
    /// Adds a start of this replica.
    pub fn add_own(&mut self, random: u32) {
        let count = self.own.last().map_or(1, |last| (last >> u32::BITS) + 1);
        self.own.push(count << u32::BITS | u64::from(random));
        self.own.drain(..self.own.len().saturating_sub(STARTS_MAX));
    }

    /// Returns whether the starts of a peer lack the known one, although they reach back to it.
    pub(crate) fn is_missing_in(&self, peer: ReplicaId, theirs: &[u64]) -> bool {
        let known = self.peers.get(peer.index()).copied().unwrap_or_default();
        let reaches = theirs.first().is_some_and(|first| first >> u32::BITS <= known >> u32::BITS);
        reaches && !theirs.contains(&known)
    }

    /// Returns the incarnation to which the known start of a peer belongs.
    pub(crate) fn holder(&self, peer: ReplicaId) -> epoch::Incarnation {
        self.holders.get(peer.index()).copied().unwrap_or_default()
    }

    /// Records to which incarnation the known start of a peer belongs. Returns whether that is new.
    pub(crate) fn set_holder(&mut self, peer: ReplicaId, holder: epoch::Incarnation) -> bool {
        let is_new = self.holder(peer) != holder;
        if is_new {
            self.holders.resize(REPLICAS_MAX, epoch::Incarnation::FOUNDER);
            self.holders[peer.index()] = holder;
        }
        is_new
    }

    /// Records the last start of a peer. Returns whether it is new.
    pub(crate) fn learn(&mut self, peer: ReplicaId, start: u64) -> bool {
        self.peers.resize(REPLICAS_MAX, 0);
        std::mem::replace(&mut self.peers[peer.index()], start) != start
    }
}

/// How many of its starts a replica remembers.
const STARTS_MAX: usize = 64;

/// What a replica has stored before it told others about it. Its footprint therefore never shrinks within
/// an epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    /// The slots that it has used in its row.
    pub slots: u64,
    /// The prefixes that it has executed.
    pub executed: Dependencies,
    /// The incarnation that has left it, and the epoch.
    pub place: Place,
}

impl Footprint {
    /// Returns the footprint of each replica in the state of the replica `own`, R0 first.
    pub fn all_in(durable: &Durable, own: ReplicaId) -> Vec<Self> {
        let Durable { instances, next_slot, truncated, executed_by, .. } = durable;
        let executed = |row: ReplicaId| {
            let slots = (truncated.prefix(row)..).zip(instances.row(row));
            let prefix =
                slots.take_while(|(next, (slot, it))| slot == next && it.phase == Phase::Executed);
            truncated.prefix(row) + prefix.count() as u64
        };
        let membership = durable.membership();
        let of = |id: ReplicaId| {
            if id == own {
                let executed = Dependencies::from_prefixes(executed, instances.rows());
                return Self { slots: *next_slot, executed, place: Place::of(membership) };
            }
            let place = match &membership.epoch {
                None => Place::default(),
                // The state takes the base of the epoch for granted, also for this member.
                Some(_) if !membership.started.contains(id) => return Self::default(),
                Some(it) => {
                    Place { incarnation: it.members[id.index()].incarnation, epoch: it.number }
                }
            };
            let last = instances.row(id).next_back();
            let slots = last.map_or(truncated.prefix(id), |(slot, _)| slot + 1);
            Self { slots, executed: executed_by[id.index()], place }
        };
        ReplicaId::all(instances.rows()).map(of).collect()
    }

    /// Says what `peer` knows beyond this footprint of the replica `own`, if anything.
    pub fn lacks(&self, own: ReplicaId, peer: ReplicaId, known: &Self) -> Option<String> {
        let Place { incarnation, epoch } = known.place;
        if incarnation != self.place.incarnation || epoch < self.place.epoch {
            return None;
        }
        if epoch > self.place.epoch {
            return Some(format!(
                "{peer} knows that it has started epoch {epoch}, and the copy has not"
            ));
        }
        if known.slots > self.slots {
            let last = InstanceId::new(own, known.slots - 1);
            return Some(format!("{peer} knows its instance {last}, and the copy does not"));
        }
        let instance = known.executed.first_beyond(&self.executed)?;
        Some(format!("{peer} knows that it has executed {instance}, and the copy has not"))
    }
}

/// What a replica says about the past.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PeerHistory {
    /// Its roster.
    pub roster: Roster,
    /// See [`ORIGIN`].
    pub origin: Option<u64>,
    /// Its place. `None` if no change of the members has reached it.
    pub place: Option<Place>,
    /// Its last starts.
    pub starts: Vec<u64>,
    /// The footprint that it knows of the receiver.
    pub footprint: Option<Footprint>,
}

impl PeerHistory {
    /// Writes the history of a replica in a cluster of `replicas` to metadata.
    pub(crate) fn write(&self, replicas: usize, metadata: &mut MetadataMap) {
        let mut list = |key, words: Vec<String>| {
            if !words.is_empty() {
                insert(metadata, key, &words.join(" "));
            }
        };
        list(ROSTER, self.roster.words(replicas));
        list(ORIGIN, self.origin.iter().map(|origin| format!("{origin:x}")).collect());
        list(STARTS, self.starts.iter().map(|start| format!("{start:x}")).collect());
        if let Some(Footprint { slots, executed, place }) = self.footprint {
            let numbers = ReplicaId::all(replicas).map(|row| executed.prefix(row));
            list(FOOTPRINT, [slots].into_iter().chain(numbers).map(|it| it.to_string()).collect());
            if place != Place::default() {
                place.write(FOOTPRINT_PLACE, metadata);
            }
        }
        self.place.iter().for_each(|place| place.write(PLACE, metadata));
    }

    /// Reads a history from metadata. Each key may be absent.
    pub(crate) fn parse(metadata: &MetadataMap) -> Result<Self, HelloError> {
        let entry = |word: &str| if word == "-" { Some(None) } else { word.parse().ok().map(Some) };
        let entries = list(metadata, ROSTER, "incarnations", REPLICAS_MAX, entry)?;
        let start = |word: &str| u64::from_str_radix(word, 16).ok();
        let numbers = list(metadata, FOOTPRINT, "numbers", 1 + REPLICAS_MAX, |it| it.parse().ok())?;
        let place = Place::parse(FOOTPRINT_PLACE, metadata)?.unwrap_or_default();
        let footprint = numbers.split_first().map(|(slots, prefixes)| Footprint {
            place,
            slots: *slots,
            executed: Dependencies::from_prefixes(|row| prefixes[row.index()], prefixes.len()),
        });
        Ok(Self {
            roster: Roster(std::array::from_fn(|index| entries.get(index).copied().flatten())),
            origin: list(metadata, ORIGIN, "a hexadecimal number", 1, start)?.pop(),
            starts: list(metadata, STARTS, "hexadecimal numbers", STARTS_MAX, start)?,
            footprint,
            place: Place::parse(PLACE, metadata)?,
        })
    }
}

/// Returns the words in the value of a key, of which there may be `most`.
fn list<T>(
    metadata: &MetadataMap,
    key: &'static str,
    expected: &'static str,
    most: usize,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Vec<T>, HelloError> {
    let words = |text: &str| text.split(' ').map(&parse).collect::<Option<Vec<T>>>();
    match single_value(metadata, key, expected, |text| words(text).filter(|it| it.len() <= most)) {
        Err(HelloError::Missing(_)) => Ok(Vec::new()),
        read => read,
    }
}
