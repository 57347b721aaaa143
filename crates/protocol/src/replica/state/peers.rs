//! What a replica has learned about the health and the distance of the others. It determines whom the
//! replica asks, and how long it waits. No rule of safety depends on it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use smallvec::SmallVec;

use crate::image::PeerImage;
use crate::replica::{Options, Timeouts};
use crate::round_trips::{QuorumOrder, RoundTrips};
use crate::terms::id::{REPLICAS_MAX, ReplicaId};
use crate::terms::message::MessageKind;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

/// The other replicas, as this one sees them. A crash loses this.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Peers {
    /// The replicas that did not reply in time; see `replica/silent_peers.rs`.
    silent: BTreeMap<ReplicaId, Silence>,
    /// Those among them that the host cannot reach; see `replica/unreachable_peers.rs`.
    unreachable: ReplicaSet,
    /// The replicas that work, but whose large messages are still in transit; see `replica/postponed_timers.rs`.
    pub congested: ReplicaSet,
    /// For each replica, when its last message arrived while this replica was loaded; see
    /// `replica/postponed_timers.rs`. Empty until it first is.
    last_received: Vec<Time>,
    /// Empty without [`Options::measures_round_trips`].
    round_trips: RoundTrips,
}

/// The state of a silent replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Silence {
    /// When this replica last sent it a new request, or marked it silent.
    asked: Time,
    /// A reply before this time ends the silence.
    deadline: Time,
}

impl Peers {
    /// Returns the replicas to ask first, so that `quorum` replicas take part, including this one.
    /// A replica that is not thrifty asks all others.
    ///
    /// The order of preference is: responsive replicas in [`QuorumOrder`], silent replicas that are
    /// due for a retry, `lagging` replicas, whose replies this replica ignores. Replicas in `answered`
    /// have replied to an earlier request about the instance and count as responsive, unless they are
    /// unreachable.
    pub(crate) fn choose(
        &mut self,
        now: Time,
        quorum: usize,
        answered: ReplicaSet,
        lagging: ReplicaSet,
        options: &Options,
    ) -> ReplicaSet {
        let silent = self.silent().without(lagging).without(answered.without(self.unreachable));
        let is_responsive = |peer: &ReplicaId| !lagging.contains(*peer) && !silent.contains(*peer);
        let mut responsive: SmallVec<[_; REPLICAS_MAX]> =
            options.others().filter(is_responsive).collect();
        if options.quorum_order == QuorumOrder::Nearest {
            responsive.sort_by_key(|peer| self.round_trips.rank(now, *peer));
        }
        let needed = if options.thrifty { quorum } else { options.quorums.replicas() } - 1;
        let retried = self.retry(now, silent, responsive.len() < needed, options);
        let lacking = needed.saturating_sub(responsive.len() + retried.len());
        let last = options.others().filter(|peer| lagging.contains(*peer)).take(lacking);
        responsive.into_iter().take(needed).chain(retried.iter()).chain(last).collect()
    }

    /// Returns the receivers of the first PreAccept of a slot: the `chosen` ones, and those whose
    /// distance is due for a probe. Times the requests.
    pub(crate) fn pre_accept(
        &mut self,
        now: Time,
        slot: u64,
        mut chosen: ReplicaSet,
        options: &Options,
    ) -> ReplicaSet {
        if options.measures_round_trips() {
            let probes = options.quorum_order == QuorumOrder::Nearest;
            let slots = options.thresholds[Threshold::ProbeSlots];
            for peer in options.others() {
                if chosen.contains(peer)
                    || probes && self.round_trips.needs_probe(now, peer, slot, slots)
                {
                    chosen.insert(peer);
                    self.round_trips.record_request(now, peer, slot);
                }
            }
        }
        chosen
    }

    /// Records a reply to the PreAccept of a slot.
    pub(crate) fn record_pre_accept_reply(&mut self, now: Time, from: ReplicaId, slot: u64) {
        self.round_trips.record_reply(now, from, slot);
    }

    /// Returns the timeouts at the present distances.
    pub(crate) fn timeouts(&self, options: &Options) -> Timeouts {
        if options.measures_round_trips() {
            options.timeouts.for_round_trip(self.round_trips.longest())
        } else {
            options.timeouts
        }
    }

    /// Returns the replicas that did not reply in time.
    pub(crate) fn silent(&self) -> ReplicaSet {
        self.silent.keys().copied().collect()
    }

    /// Marks a replica silent. Returns `false` if it already is.
    pub(crate) fn mark_silent(&mut self, now: Time, peer: ReplicaId) -> bool {
        let Entry::Vacant(entry) = self.silent.entry(peer) else { return false };
        entry.insert(Silence { asked: now, deadline: now });
        true
    }

    /// Ends the silence of a replica, unless it is unreachable.
    pub(crate) fn mark_responsive(&mut self, peer: ReplicaId) {
        if !self.unreachable.contains(peer) {
            self.silent.remove(&peer);
        }
    }

    pub(crate) fn unreachable(&self) -> ReplicaSet {
        self.unreachable
    }

    /// Replaces the unreachable replicas, and returns the earlier ones. These stay silent until they reply.
    pub(crate) fn set_unreachable(&mut self, now: Time, peers: ReplicaSet) -> ReplicaSet {
        peers.iter().for_each(|peer| _ = self.mark_silent(now, peer));
        std::mem::replace(&mut self.unreachable, peers)
    }

    /// Allows silent replicas a short time to reply to a repeated request. A later reply may be a
    /// late one to the first request.
    pub(crate) fn extend_deadlines(&mut self, now: Time, options: &Options) {
        let soon = now + self.timeouts(options).fast_path;
        for silence in self.silent.values_mut() {
            silence.deadline = silence.deadline.max(soon);
        }
    }

    /// Ends the silence of a replica if its message is a reply in time, and returns whether it did. A
    /// Commit does not count, although it may be a reply: replicas also send Commits without a request.
    pub(crate) fn end_silence(&mut self, now: Time, from: ReplicaId, kind: MessageKind) -> bool {
        let is_reply = matches!(
            kind,
            MessageKind::PreAcceptReply
                | MessageKind::AcceptReply
                | MessageKind::RecoverReply
                | MessageKind::ValidateReply
                | MessageKind::Nack
        );
        let is_in_time = self.silent.get(&from).is_some_and(|silence| now < silence.deadline);
        is_reply
            && is_in_time
            && !self.unreachable.contains(from)
            && self.silent.remove(&from).is_some()
    }

    /// Records that a message from a replica has arrived.
    pub(crate) fn record_received(&mut self, now: Time, from: ReplicaId, options: &Options) {
        self.last_received.resize(options.quorums.replicas(), Time::default());
        self.last_received[from.index()] = now;
    }

    /// Whether a [recorded](Self::record_received) message shows that a replica is up.
    pub(crate) fn is_up(&self, now: Time, peer: ReplicaId, options: &Options) -> bool {
        let received = self.last_received(peer);
        received != Time::default()
            && now.since(received) <= options.timeouts.resend_max
            && !self.unreachable.contains(peer)
    }

    /// Returns what outlasts the installation of a snapshot: the silent replicas.
    pub(crate) fn after_snapshot(&self) -> Self {
        Self { silent: self.silent.clone(), unreachable: self.unreachable, ..Self::default() }
    }

    /// Returns the image of a peer, without its truncated prefixes.
    pub(crate) fn image(&self, peer: ReplicaId) -> PeerImage {
        PeerImage {
            last_received: self.last_received(peer),
            silent: self.silent.get(&peer).map(|silence| (silence.asked, silence.deadline)),
            is_unreachable: self.unreachable.contains(peer),
            distance: self.round_trips.image(peer),
            ..PeerImage::default()
        }
    }

    pub(crate) fn from_images(images: &[PeerImage]) -> Self {
        let silence = |(asked, deadline)| Silence { asked, deadline };
        let peers = ReplicaId::all(images.len()).zip(images);
        Self {
            unreachable: peers.clone().filter(|(_, it)| it.is_unreachable).map(|it| it.0).collect(),
            silent: peers.filter_map(|(id, it)| Some((id, silence(it.silent?)))).collect(),
            congested: ReplicaSet::NONE,
            last_received: images.iter().map(|peer| peer.last_received).collect(),
            round_trips: RoundTrips::from_images(images.iter().map(|peer| peer.distance)),
        }
    }

    fn last_received(&self, peer: ReplicaId) -> Time {
        self.last_received.get(peer.index()).copied().unwrap_or_default()
    }

    /// Returns the silent replicas that receive a new request: all of them if the quorum needs
    /// them, since any of them may reply; otherwise those that have had no new request for a while.
    fn retry(
        &mut self,
        now: Time,
        silent: ReplicaSet,
        is_needed: bool,
        options: &Options,
    ) -> ReplicaSet {
        let timeouts = self.timeouts(options);
        let mut retried = ReplicaSet::default();
        for (peer, silence) in self.silent.iter_mut().filter(|(peer, _)| silent.contains(**peer)) {
            if is_needed || now.since(silence.asked) >= timeouts.resend_max {
                retried.insert(*peer);
                silence.asked = now;
                // If each request extended the deadline, any late reply would count.
                if silence.deadline <= now {
                    silence.deadline = now + timeouts.resend;
                }
            }
        }
        retried
    }
}
