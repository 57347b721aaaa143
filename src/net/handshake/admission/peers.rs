//! What a replica knows about its peers, and what follows from it: which peers it accepts, and whether it
//! takes part itself.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tonic::Status;
use tonic::metadata::MetadataMap;

use crate::net::handshake::history::{
    FEATURES, Footprint, PeerHistory, Roster, Starts, TRANSACTIONS,
};
use crate::net::handshake::{Hello, HelloError, Incarnation, KnownPeer, Rejection, known_as};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::quorum::ReplicaSet;

/// Whether the other replicas accept this one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipStatus {
    /// The replica takes part in the cluster.
    Member,
    /// The replica does not take part, for this reason. It keeps dialling.
    Rejected(Arc<str>),
    /// The replica cannot take part any more, for this reason: a majority keeps rejecting it, or it
    /// cannot store its state.
    Excluded(Arc<str>),
}

/// All that a peer says in a handshake.
#[derive(Clone, Debug)]
pub(super) struct Introduction {
    pub hello: Hello,
    pub history: PeerHistory,
}

impl Introduction {
    /// Reads the metadata that the replica `to` has received.
    pub fn parse(metadata: &MetadataMap, to: ReplicaId) -> Result<Self, HelloError> {
        let (hello, mut history) = (Hello::parse(metadata)?, PeerHistory::parse(metadata)?);
        // An earlier release names only these two entries of its roster.
        let Roster(roster) = &mut history.roster;
        roster[to.index()] = known_as(metadata)?.or(roster[to.index()]);
        roster[hello.replica.index()] = Some(hello.incarnation);
        Ok(Self { hello, history })
    }
}

/// The state of all peers.
#[derive(Debug, Default)]
pub(super) struct Peers {
    /// Each possible peer, by its number.
    pub all: Vec<Peer>,
    /// The known starts. `None` without a data folder.
    pub starts: Option<Starts>,
    /// The ID of the backup with which the cluster began, if any.
    pub origin: Option<u64>,
    /// Whether a peer was accepted since the start, so that messages may have left.
    pub has_spoken: bool,
    /// The peers that are known to have the feature [`TRANSACTIONS`].
    pub transacting: ReplicaSet,
    /// Whether all peers run in this process.
    pub is_embedded: bool,
}

/// The state of one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Peer {
    /// The first known incarnation.
    pub incarnation: Option<Incarnation>,
    /// Number of open streams from the peer.
    pub open: usize,
    /// The last reported rejections: of the peer by this replica, and of this replica by the peer.
    pub reported: [Option<String>; 2],
    /// Whether the peer has accepted this replica, and has not rejected it since.
    pub accepted: bool,
    /// The peer's rejection of this replica, until the peer accepts it.
    pub rejection: Option<PeerRejection>,
    /// The features of the peer at its last successful handshake.
    pub supports: Option<Vec<String>>,
    /// Its last introduction, also if it was rejected. An earlier release sends none with a rejection.
    pub introduced: Option<Introduction>,
    /// Why this replica is outdated, if the footprint at this peer has shown that.
    pub knows_more: Option<Rejection>,
}

/// The rejection of this replica by a peer.
#[derive(Clone, Debug)]
pub(super) struct PeerRejection {
    pub reason: Arc<str>,
    /// Whether the reason is this replica's data, and not its configuration.
    pub incarnation: bool,
    /// Whether the data is an old copy.
    pub is_outdated: bool,
    /// The process that has rejected this replica. Another one may run as the peer by now.
    pub by: Option<Introduction>,
    /// Number of replicas in the peer's configuration. `usize::MAX` if the peer did not send it.
    pub replicas: usize,
    pub first: Instant,
    pub last: Instant,
}

impl Peers {
    fn roster(&self, me: &Hello) -> Roster {
        let mut roster = std::array::from_fn(|index| self.all[index].incarnation);
        roster[me.replica.index()] = Some(me.incarnation);
        Roster(roster)
    }

    /// Returns what this replica says about itself. `footprint` is that of the receiver.
    pub fn metadata(&self, me: &Hello, footprint: Option<Footprint>) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        me.write(&mut metadata);
        let supports = FEATURES.map(str::to_owned).into();
        let starts = self.starts.as_ref().map(|starts| starts.own.clone()).unwrap_or_default();
        let (roster, origin, transacting) = (self.roster(me), self.origin, self.transacting);
        let history = PeerHistory { supports, roster, origin, starts, footprint, transacting };
        history.write(me.endpoints.len(), &mut metadata);
        metadata
    }

    /// Checks whether a peer belongs to the cluster, with its latest data.
    pub fn check(&self, me: &Hello, them: &Introduction) -> Result<(), Rejection> {
        let (id, peer) = (them.hello.replica, &self.all[them.hello.replica.index()]);
        me.check(&them.hello, None)?;
        if self.origin != them.history.origin {
            let mut both = [(me.replica, self.origin), (id, them.history.origin)];
            both.sort_unstable();
            return Err(Rejection::Origin(both));
        }
        if self.roster(me).is_foreign_to(&them.history.roster, me.endpoints.len()) {
            return Err(Rejection::Stranger(id.min(me.replica), id.max(me.replica)));
        }
        let connected = peer.open > 0;
        me.check(&them.hello, peer.incarnation.map(|it| KnownPeer { incarnation: it, connected }))?;
        if self.starts.as_ref().is_some_and(|own| own.is_missing_in(id, &them.history.starts)) {
            let evidence = format!("{} knows a start of it that the copy does not", me.replica);
            return Err(Rejection::Outdated(id, evidence));
        }
        Ok(())
    }

    /// Takes over the roster of an accepted peer. Returns whether an entry is new.
    pub fn learn_roster(&mut self, me: &Hello, Roster(roster): &Roster) -> bool {
        let mut is_new = false;
        for id in ReplicaId::all(me.endpoints.len()).filter(|id| *id != me.replica) {
            let known = &mut self.all[id.index()].incarnation;
            is_new |= known.is_none() && roster[id.index()].is_some();
            *known = known.or(roster[id.index()]);
        }
        is_new
    }

    /// Updates the peers with transactions. A peer's own handshake counts more than the word of `them`.
    /// Returns whether they have changed.
    pub fn learn_transacting(&mut self, me: &Hello, them: &Introduction) -> bool {
        let transacts = |id: &ReplicaId| match &self.all[id.index()].supports {
            Some(features) => features.iter().any(|it| it == TRANSACTIONS),
            None => self.transacting.contains(*id) || them.history.transacting.contains(*id),
        };
        let transacting = me.replica.successors(me.endpoints.len()).filter(transacts).collect();
        std::mem::replace(&mut self.transacting, transacting) != transacting
    }

    /// Permits transactions if every replica that has ever taken part has them. The rosters of a
    /// majority name all those replicas.
    pub fn check_transactions(&self, me: &Hello) -> Result<(), Status> {
        if self.is_embedded {
            return Ok(());
        }
        let (id, replicas) = (me.replica, me.endpoints.len());
        let lacking = ReplicaId::all(replicas).filter(|peer| {
            self.all[peer.index()].incarnation.is_some() && !self.transacting.contains(*peer)
        });
        let lacking: Vec<_> = lacking.map(|peer| peer.to_string()).collect();
        if !lacking.is_empty() {
            return Err(Status::unimplemented(format!(
                "{id} refuses compare-and-swap, transactions, lists and watches: it last knew {} with an \
                 earlier release; upgrade and start all replicas",
                lacking.join(", ")
            )));
        }
        if self.transacting.len() < replicas / 2 {
            return Err(Status::unavailable(format!(
                "{id} has not met a majority yet, and does not know whether the cluster supports transactions"
            )));
        }
        Ok(())
    }

    /// Returns the rejection of this replica by a peer, if it is about the data and this replica accepts the
    /// peer.
    fn trusted_rejection<'a>(&self, me: &Hello, peer: &'a Peer) -> Option<&'a PeerRejection> {
        peer.rejection.as_ref().filter(|rejection| {
            let by = rejection.by.as_ref().or(peer.introduced.as_ref());
            rejection.incarnation && by.is_none_or(|them| self.check(me, them).is_ok())
        })
    }

    /// Returns the reason if this replica has an old copy of its data.
    pub fn outdated(&self, me: &Hello) -> Option<Arc<str>> {
        self.all.iter().find_map(|peer| {
            let rejection = self.trusted_rejection(me, peer).filter(|it| it.is_outdated);
            let found = peer.knows_more.as_ref().map(|outdated| outdated.to_string().into());
            found.or(rejection.map(|rejection| rejection.reason.clone()))
        })
    }

    /// Returns whether this replica takes part.
    pub fn status(&self, me: &Hello) -> MembershipStatus {
        // It is never excluded: each new process would add a start, until the evidence is too old.
        if let Some(reason) = self.outdated(me) {
            return MembershipStatus::Rejected(reason);
        }
        let mut peers = self.all.clone();
        for peer in &mut peers {
            let incarnation = self.trusted_rejection(me, peer).is_some();
            peer.rejection = peer.rejection.take().map(|it| PeerRejection { incarnation, ..it });
        }
        membership_status(&peers, me.endpoints.len())
    }
}

/// Returns the membership status of a replica in a cluster of `replicas`.
pub(super) fn membership_status(peers: &[Peer], replicas: usize) -> MembershipStatus {
    let rejections: Vec<_> = peers.iter().filter_map(|peer| peer.rejection.as_ref()).collect();
    let Some(first) = rejections.iter().max_by_key(|rejection| rejection.incarnation) else {
        return MembershipStatus::Member;
    };
    let reason = first.reason.clone();
    // If the configurations have different sizes, a majority of the smaller cluster can decide.
    let smallest = rejections.iter().map(|rejection| rejection.replicas).min();
    let majority = smallest.unwrap_or(replicas).min(replicas) / 2 + 1;
    let accepted = peers.iter().filter(|peer| peer.accepted).count();
    let lasting = rejections.iter().filter(|it| it.last - it.first >= LASTING_REJECTION).count();
    if lasting >= majority {
        MembershipStatus::Excluded(reason)
    } else if first.incarnation || accepted + 1 < replicas / 2 + 1 {
        MembershipStatus::Rejected(reason)
    } else {
        MembershipStatus::Member
    }
}

/// How long a peer must keep rejecting this replica before the rejection is final. When a whole
/// cluster restarts, the last of the old processes ends within this time.
const LASTING_REJECTION: Duration = Duration::from_secs(2);
