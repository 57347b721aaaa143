//! What a replica knows about its peers, and what follows from it: what it tells them, and whether it
//! takes part itself.

use std::sync::Arc;
use std::time::Duration;

use crate::admission::roll_call::RollCall;
use crate::net::peers::handshake::history::{Footprint, PeerHistory, Roster, Starts};
use crate::net::peers::handshake::membership::Place;
use crate::net::peers::handshake::{Hello, LogIncarnation, Rejection};
use crate::net::service::not_ready::{Trouble, TroubleKind};
use epaxos_protocol::terms::epoch;
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// Whether the other replicas accept this one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipStatus {
    /// The replica takes part in the cluster.
    Member,
    /// The replica does not take part, for this reason. It keeps dialling.
    Rejected(Trouble),
    /// The replica cannot take part any more, for this reason: a majority keeps rejecting it, or it
    /// cannot store its state.
    Excluded(Arc<str>),
}

/// All that a peer says in a handshake.
#[derive(Clone, Debug)]
pub(super) struct Introduction {
    pub hello: Hello,
    pub history: PeerHistory,
    /// The features of this program that it lacks.
    pub lacks: Vec<&'static str>,
    /// Whether its epoch has no founder with the ID of the receiver.
    pub expects_no_founder: bool,
    /// Whether it has sent a roster. Every replica does, but a proxy of the grader has none.
    pub has_roster: bool,
}

impl Introduction {
    pub(crate) fn place(&self) -> Place {
        self.history.place.unwrap_or_default()
    }

    /// Whether two processes have started from the same data.
    pub(crate) fn is_twin_of(&self, other: &Self) -> bool {
        (self.hello.replica, self.hello.incarnation)
            == (other.hello.replica, other.hello.incarnation)
            && self.history.starts.last() != other.history.starts.last()
    }
}

/// The [expected founder](Peers::known_as) that matches none. It keeps the called replica from taking over the
/// caller's roster.
pub(super) const NO_FOUNDER: LogIncarnation = LogIncarnation(0);

/// An open stream from a peer.
#[derive(Clone, Debug)]
pub(super) struct Stream {
    pub number: u64,
    /// The epoch of this replica when the stream was opened.
    pub epoch: u64,
    pub caller: Arc<Introduction>,
}

/// What must follow from a verdict, in this order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// Tell the user about a rejection, or about its end.
    Report(String),
    /// Store the roster, without the own entry.
    StorePeers(Vec<(ReplicaId, LogIncarnation)>),
    StoreStarts(Starts),
    /// End the stream with this number.
    EndStream(u64),
}

/// The admission of one replica: introductions and epochs go in, verdicts and [effects](Effect) come out. It has
/// no clock, no lock and no I/O.
#[derive(Clone, Debug)]
pub(super) struct Peers {
    /// This replica, with its configuration.
    pub me: Hello,
    /// Its footprint in the stored state with which it has started.
    pub at_start: Option<Footprint>,
    /// The effects that the caller has not taken yet.
    pub effects: Vec<Effect>,
    /// The IDs whose links lead to a replica that waits to join. It answers probes, but never votes.
    pub waiting: ReplicaSet,
    /// The number of streams so far.
    pub opened: u64,
    /// Each possible peer, by its number.
    pub all: Vec<Peer>,
    /// The known starts. `None` without a data folder.
    pub starts: Option<Starts>,
    /// The ID of the backup with which the cluster began, if any.
    pub origin: Option<u64>,
    /// Whether a peer was accepted since the start, so that messages may have left.
    pub has_spoken: bool,
    /// Whether all peers run in this process.
    pub is_embedded: bool,
    /// The open streams from peers.
    pub streams: Vec<Stream>,
    /// The state of this replica, once a change of the members has reached it.
    pub own: Option<Arc<Membership>>,
    /// The endpoints that replace those of the configuration.
    pub endpoints: Option<Arc<[String]>>,
    pub roll_call: RollCall,
    /// The peers that the log has last named as missing from the roll call.
    pub reported_missing: ReplicaSet,
}

/// The state of one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Peer {
    /// The incarnation of the founder with this ID.
    pub incarnation: Option<LogIncarnation>,
    /// The process that the link to this ID has reached.
    pub answered: Option<Introduction>,
    /// The last reported rejections: of the peer by this replica, and of this replica by the peer.
    pub reported: [Option<String>; 2],
    /// Whether the peer has accepted this replica, and has not rejected it since.
    pub accepted: bool,
    /// The peer's rejection of this replica, until the peer accepts it.
    pub rejection: Option<PeerRejection>,
    /// Why this replica is outdated, or displaced, if this peer has shown that.
    pub knows_more: Option<Rejection>,
}

/// The rejection of this replica by a peer.
#[derive(Clone, Debug)]
pub(super) struct PeerRejection {
    pub reason: Arc<str>,
    /// Whether the reason is this replica's data, and not its configuration.
    pub incarnation: bool,
    pub kind: TroubleKind,
    /// Whether the peer has seen a second process with the same data.
    pub is_copy: bool,
    /// The process that has rejected this replica. Another one may run as the peer by now.
    pub by: Introduction,
    /// Number of replicas in the peer's configuration.
    pub replicas: usize,
    pub first: Time,
    pub last: Time,
}

impl PeerRejection {
    fn trouble(&self) -> Trouble {
        Trouble { kind: self.kind, reason: self.reason.clone() }
    }
}

impl Peers {
    /// Returns the admission of a replica that knows these founders.
    pub(crate) fn new(me: Hello, known: &[(ReplicaId, LogIncarnation)]) -> Self {
        // A peer with another configuration may have an ID that this cluster does not have, such as R8.
        let mut all = vec![Peer::default(); REPLICAS_MAX];
        for (id, incarnation) in known {
            all[id.index()].incarnation = Some(*incarnation);
        }
        Self {
            me,
            at_start: None,
            effects: Vec::new(),
            waiting: ReplicaSet::NONE,
            opened: 0,
            all,
            starts: None,
            origin: None,
            has_spoken: false,
            is_embedded: false,
            streams: Vec::new(),
            own: None,
            endpoints: None,
            roll_call: RollCall::default(),
            reported_missing: ReplicaSet::NONE,
        }
    }

    /// Ends these streams.
    pub(crate) fn end_streams(&mut self, ends: impl Fn(&Self, &Stream) -> bool) {
        let ended = self.streams.iter().filter(|it| ends(self, it));
        let ended: Vec<_> = ended.map(|it| Effect::EndStream(it.number)).collect();
        self.effects.extend(ended);
    }

    pub(crate) fn membership(&self) -> &Membership {
        static FOUNDER: Membership = Membership::FOUNDER;
        self.own.as_deref().unwrap_or(&FOUNDER)
    }

    pub(crate) fn place(&self) -> Place {
        Place::of(self.membership())
    }

    /// Returns the incarnation that has an ID in the epoch of this replica.
    pub(crate) fn holder(&self, id: ReplicaId) -> Option<epoch::Incarnation> {
        match &self.membership().epoch {
            Some(epoch) => epoch.members.get(id.index()).map(|member| member.incarnation),
            None => self.place().is_founder().then_some(epoch::Incarnation::FOUNDER),
        }
    }

    /// Returns the processes with this ID whose streams are open, the oldest first.
    pub(crate) fn callers(&self, id: ReplicaId) -> impl Iterator<Item = &Introduction> {
        self.streams.iter().map(|stream| &*stream.caller).filter(move |it| it.hello.replica == id)
    }

    pub(crate) fn roster(&self) -> Roster {
        let mut roster = std::array::from_fn(|index| self.all[index].incarnation);
        if self.place().is_founder() {
            roster[self.me.replica.index()] = Some(self.me.incarnation);
        }
        Roster(roster)
    }

    /// Returns the founder that this replica expects when it calls an ID.
    pub(crate) fn known_as(&self, id: ReplicaId) -> Option<LogIncarnation> {
        let is_founder = self.holder(id) == Some(epoch::Incarnation::FOUNDER);
        self.all[id.index()].incarnation.or((!is_founder).then_some(NO_FOUNDER))
    }

    /// Returns the identity of this replica, with the latest endpoints.
    pub(crate) fn hello(&self) -> Hello {
        Hello {
            endpoints: self.endpoints.as_ref().unwrap_or(&self.me.endpoints).clone(),
            ..self.me
        }
    }

    /// Returns how many founders the cluster may have had.
    pub(crate) fn founders(&self) -> usize {
        if self.own.is_some() { REPLICAS_MAX } else { self.me.endpoints.len() }
    }

    /// Returns what this replica says about its past. `footprint` is that of the receiver.
    pub(crate) fn history(&self, footprint: Option<Footprint>) -> PeerHistory {
        PeerHistory {
            roster: self.roster(),
            origin: self.origin,
            place: self.own.as_deref().map(Place::of),
            starts: self.starts.as_ref().map(|starts| starts.own.clone()).unwrap_or_default(),
            footprint,
        }
    }

    /// Returns the rejection of this replica by a peer, if it is about the data and this replica accepts the
    /// peer.
    fn trusted_rejection<'a>(&self, peer: &'a Peer) -> Option<&'a PeerRejection> {
        let rejection = peer.rejection.as_ref()?;
        (rejection.incarnation && self.check(&rejection.by).is_ok()).then_some(rejection)
    }

    /// Returns the reason if this replica has a stale copy of its data, or is displaced.
    pub(crate) fn outdated(&self) -> Option<Trouble> {
        self.all.iter().find_map(|peer| {
            let found = peer.knows_more.as_ref().map(|own| Trouble {
                kind: TroubleKind::named(own.kind()),
                reason: own.to_string().into(),
            });
            let received = self.trusted_rejection(peer).map(PeerRejection::trouble);
            found.or(received.filter(|trouble| trouble.kind == TroubleKind::Outdated))
        })
    }

    /// Returns whether this replica takes part.
    pub(crate) fn status(&self) -> MembershipStatus {
        // It is never excluded: each new process would add a start, until the evidence is too old.
        if let Some(trouble) = self.outdated() {
            return MembershipStatus::Rejected(trouble);
        }
        let mut peers = self.all.clone();
        for peer in &mut peers {
            let incarnation = self.trusted_rejection(peer).is_some();
            peer.rejection = peer.rejection.take().map(|it| PeerRejection { incarnation, ..it });
        }
        let replicas = self.hello().endpoints.len();
        for (index, peer) in peers.iter_mut().enumerate() {
            peer.accepted &= index < replicas;
            peer.rejection.take_if(|it| index >= replicas && !it.incarnation);
            // An epoch leaves no doubt about the size.
            if let Some(rejection) = peer.rejection.as_mut().filter(|_| self.own.is_some()) {
                rejection.replicas = replicas;
            }
        }
        let status = membership_status(&peers, replicas, self.may_hear_of_change());
        match (status, self.founding_obstacle()) {
            (MembershipStatus::Rejected(_), Some(why)) => {
                MembershipStatus::Rejected(Trouble::other(why))
            }
            (status, _) => status,
        }
    }

    /// Whether an accepted caller has seen a membership change. This replica may then count its majority among
    /// the wrong members or addresses, and must read that caller's messages to learn the right ones.
    fn may_hear_of_change(&self) -> bool {
        let mut places = self.streams.iter().filter_map(|stream| stream.caller.history.place);
        places.any(|place| !place.is_joining())
    }
}

/// Returns the membership status of a replica in a cluster of `replicas`. One that
/// [may hear of a change](Peers::may_hear_of_change) needs no accepting majority, unless it has moved.
pub(super) fn membership_status(
    peers: &[Peer],
    replicas: usize,
    may_hear_of_change: bool,
) -> MembershipStatus {
    let rejections: Vec<_> = peers.iter().filter_map(|peer| peer.rejection.as_ref()).collect();
    let Some(first) = rejections.iter().max_by_key(|rejection| rejection.incarnation) else {
        return MembershipStatus::Member;
    };
    // If the configurations have different sizes, a majority of the smaller cluster can decide.
    let smallest = rejections.iter().map(|rejection| rejection.replicas).min();
    let majority = smallest.unwrap_or(replicas).min(replicas) / 2 + 1;
    let accepted = peers.iter().filter(|peer| peer.accepted).count();
    let lasting =
        rejections.iter().filter(|it| it.last.since(it.first) >= LASTING_REJECTION).count();
    let has_moved = rejections.iter().any(|rejection| rejection.kind == TroubleKind::Moved);
    let needs_majority = has_moved || !may_hear_of_change;
    if lasting >= majority {
        MembershipStatus::Excluded(first.reason.clone())
    } else if first.incarnation || needs_majority && accepted + 1 < replicas / 2 + 1 {
        MembershipStatus::Rejected(first.trouble())
    } else {
        MembershipStatus::Member
    }
}

/// How long a peer must keep rejecting this replica before the rejection is final. When a whole
/// cluster restarts, the last of the old processes ends within this time.
const LASTING_REJECTION: Duration = Duration::from_secs(2);
