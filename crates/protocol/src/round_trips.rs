//! The round-trip times from one replica to its peers.
//!
//! A leader measures the time from a PreAccept to its reply, for one request per peer at a time.
//! The times decide which peers it asks and how long it waits. No rule of safety depends on them.
//! They follow from the times of the steps, so a replay measures the same.
//!
//! The first `PreAccept` goes to all peers. Afterwards, a peer outside the quorum receives one after a minute, or after
//! 256 instances and a second.
//!
//! Let T be the longest round trip to a responsive peer: at most 2 s, and 500 ms before its first reply. With nearest
//! quorums or a topology, the delays of `fast-path`, `resend` and `recover` rise to at least T, 2T and 4T.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString};

use crate::image::DistanceImage;
use crate::terms::id::ReplicaId;
use crate::terms::time::Time;

/// The order in which a thrifty leader chooses the members of a quorum.
#[derive(Display, EnumString)]
#[strum(serialize_all = "lowercase")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum QuorumOrder {
    /// The next replicas by number.
    #[default]
    Ring,
    /// The replicas with the shortest round-trip times, in whole milliseconds. Ring order breaks
    /// ties, and applies until the times are known.
    Nearest,
}

/// The measurements of a replica, by peer. Empty until the first request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct RoundTrips(Vec<PeerDistance>);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct PeerDistance {
    /// The smoothed round-trip time, and when it was last measured.
    estimate: Option<(Duration, Time)>,
    /// The last timed request: its slot in the own row, and when it left.
    request: Option<(u64, Time)>,
    /// Whether that request has no reply yet.
    is_open: bool,
    /// Whether a request had no reply within [`ROUND_TRIP_MAX`], and none since.
    is_unresponsive: bool,
}

impl PeerDistance {
    /// Returns how long the timed request has waited for its reply.
    fn waited(&self, now: Time) -> Option<Duration> {
        self.request.filter(|_| self.is_open).map(|(_, sent)| now.since(sent))
    }
}

impl RoundTrips {
    pub(crate) fn image(&self, peer: ReplicaId) -> DistanceImage {
        let PeerDistance { estimate, request, is_open, is_unresponsive } = self.peer(peer);
        DistanceImage { estimate, request, is_open, is_unresponsive }
    }

    pub(crate) fn from_images(images: impl Iterator<Item = DistanceImage>) -> Self {
        let peers = images.map(|DistanceImage { estimate, request, is_open, is_unresponsive }| {
            PeerDistance { estimate, request, is_open, is_unresponsive }
        });
        Self(peers.collect())
    }

    fn peer(&self, peer: ReplicaId) -> PeerDistance {
        self.0.get(peer.index()).copied().unwrap_or_default()
    }

    /// Records the first PreAccept of a slot to a peer. Times it, unless an earlier one is open.
    pub(crate) fn record_request(&mut self, now: Time, to: ReplicaId, slot: u64) {
        self.0.resize(self.0.len().max(to.index() + 1), PeerDistance::default());
        let peer = &mut self.0[to.index()];
        if peer.waited(now).is_none_or(|waited| waited > ROUND_TRIP_MAX) {
            peer.is_unresponsive |= peer.is_open;
            (peer.request, peer.is_open) = (Some((slot, now)), true);
        }
    }

    /// Records a reply to the PreAccept of a slot, also if the instance is decided by now.
    pub(crate) fn record_reply(&mut self, now: Time, from: ReplicaId, slot: u64) {
        let Some(peer) = self.0.get_mut(from.index()).filter(|peer| peer.is_open) else { return };
        let Some((timed, sent)) = peer.request.filter(|(timed, _)| *timed <= slot) else { return };
        (peer.is_open, peer.is_unresponsive) = (false, false);
        // A reply to a later request shows that the timed one was lost or overtaken.
        if timed == slot {
            let sample = now.since(sent).min(ROUND_TRIP_MAX);
            let smoothed = match peer.estimate {
                // The weight of TCP (RFC 6298, section 2.3).
                Some((before, at)) if sent.since(at) < FRESH => (7 * before + sample) / 8,
                _ => sample,
            };
            peer.estimate = Some((smoothed, now));
        }
    }

    /// Returns a number that is lower for nearer peers. A peer that stops replying moves away with
    /// every millisecond, so the leader soon asks another one.
    pub(crate) fn rank(&self, now: Time, peer: ReplicaId) -> u128 {
        let peer = self.peer(peer);
        let estimate = peer.estimate.filter(|_| !peer.is_unresponsive);
        estimate
            .map_or(u128::MAX, |(time, _)| time.max(peer.waited(now).unwrap_or(time)).as_millis())
    }

    /// Returns whether the leader must ask a peer about this slot to learn its distance, even if no
    /// quorum needs it.
    /// A busy leader probes once in `slots` instances.
    pub(crate) fn needs_probe(&self, now: Time, peer: ReplicaId, slot: u64, slots: u64) -> bool {
        let peer = self.peer(peer);
        let is_due = peer.request.is_none_or(|(last, sent)| {
            now.since(sent) >= if slot >= last + slots { FRESH } else { PROBE_INTERVAL }
        });
        is_due && peer.waited(now).is_none_or(|waited| waited > ROUND_TRIP_MAX)
    }

    /// Returns the longest round-trip time to the responsive peers that this replica has asked.
    pub(crate) fn longest(&self) -> Duration {
        let asked = self.0.iter().filter(|peer| peer.request.is_some() && !peer.is_unresponsive);
        let times = asked.map(|peer| peer.estimate.map_or(UNMEASURED, |(time, _)| time));
        times.max().unwrap_or_default()
    }
}

/// The assumed time before the first reply. A request is then repeated after one second, as in TCP.
const UNMEASURED: Duration = Duration::from_millis(500);

/// The longest round trip that a replica adapts to.
pub const ROUND_TRIP_MAX: Duration = Duration::from_secs(2);

/// A new measurement replaces an estimate of this age instead of adjusting it.
const FRESH: Duration = Duration::from_secs(1);

/// Every leader probes a distant peer with its first instance after this time.
const PROBE_INTERVAL: Duration = Duration::from_mins(1);

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: ReplicaId = ReplicaId(2);

    fn at(millis: u64) -> Time {
        Time(millis * 1000)
    }

    #[test]
    fn a_fresh_estimate_is_smoothed_and_an_old_one_replaced() {
        let mut times = RoundTrips::default();
        for (slot, sent, took, expected) in [(0, 0, 80, 80), (1, 100, 160, 90), (2, 5000, 10, 10)] {
            times.record_request(at(sent), PEER, slot);
            times.record_reply(at(sent + took), PEER, slot);
            assert_eq!(times.longest(), Duration::from_millis(expected));
        }
    }

    #[test]
    fn a_peer_without_replies_moves_away_and_stops_counting_for_timers() {
        let mut times = RoundTrips::default();
        times.record_request(at(0), PEER, 0);
        assert_eq!(times.longest(), UNMEASURED);
        times.record_reply(at(20), PEER, 0);
        times.record_request(at(100), PEER, 1);
        assert_eq!([110, 250].map(|now| times.rank(at(now), PEER)), [20, 150]);
        times.record_request(at(3000), PEER, 2);
        assert_eq!((times.rank(at(3000), PEER), times.longest()), (u128::MAX, Duration::ZERO));
        times.record_reply(at(3030), PEER, 2);
        assert_eq!(times.rank(at(3030), PEER), 30);
    }
}
