//! Keeps the handshakes of a replica in step with its members.

use std::sync::Arc;

use tokio::sync::watch;

use crate::admission::PeerAdmission;
use crate::admission::peers::{Peer, Peers, Stream};
use crate::net::handshake::history::{MEMBERS, Roster};
use epaxos_protocol::epoch::Membership;
use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::quorum::ReplicaSet;

impl PeerAdmission {
    /// Records the state of a replica that a change has reached, and the latest endpoints that it knows.
    /// Returns the peers with an earlier release. Their links must close before the next message.
    pub(crate) fn follow(&self, own: Arc<Membership>, endpoints: &[String]) -> ReplicaSet {
        let (me, mut peers) = (self.identity(), self.peers());
        if peers.membership().incarnation != own.incarnation {
            // These were about the data that the replica has discarded.
            peers.all.iter_mut().for_each(|peer| (peer.rejection, peer.knows_more) = (None, None));
        }
        if me.replica.index() < endpoints.len() {
            peers.endpoints = Some(endpoints.into());
        }
        let before = ReplicaId::all(REPLICAS_MAX).map(|id| peers.holder(id)).collect::<Vec<_>>();
        peers.own = Some(own);
        let mut earlier = ReplicaSet::NONE;
        for id in ReplicaId::all(REPLICAS_MAX) {
            let Some(them) = peers.all[id.index()].answered.clone() else { continue };
            if peers.holder(id) != before[id.index()] {
                // A monitor may have wiped the peer since its answer, so any successor ends the wait.
                if before[id.index()].is_some()
                    || peers.holder(id) == Some(them.place().incarnation)
                {
                    self.set_waiting(id, false);
                }
                self.learn_start(&mut peers, &them);
            }
            if !them.follows_changes() {
                earlier.insert(id);
            }
        }
        peers.end_former_streams();
        self.update_status(&peers);
        earlier
    }

    /// Lets a joining replica take over the identity of the cluster of `by`, which has named it in an epoch.
    /// Returns the peers that turn out not to belong to it. Their links must close.
    ///
    /// `None` if no stream shows that identity, as when `by` has called before its own enrollment. The
    /// streams of `by` then end, so that it introduces itself again.
    pub(crate) fn enroll(&self, by: ReplicaId) -> Option<ReplicaSet> {
        let (me, mut peers) = (self.identity(), self.peers());
        if !peers.roster(me).is_empty() {
            return Some(ReplicaSet::NONE);
        }
        let is_sender = |it: &&Stream| it.caller.hello.replica == by;
        // One process contains no strangers.
        let mut trusted = peers.streams.iter().filter(|it| peers.is_embedded || is_sender(it));
        let member = trusted.rfind(|it| !it.caller.history.roster.is_empty());
        let Some(member) = member.map(|it| it.caller.clone()) else {
            peers.streams.iter().filter(is_sender).for_each(|it| it.end.cancel());
            return None;
        };
        self.set_origin(&mut peers, member.history.origin);
        self.learn_roster(&mut peers, &member);
        for stream in peers.streams.clone() {
            match peers.check(me, &stream.caller) {
                Ok(()) => self.learn(&mut peers, &stream.caller),
                Err(_) => stream.end.cancel(),
            }
        }
        let is_foreign = |id: &ReplicaId| {
            peers.all[id.index()].answered.iter().any(|them| peers.check(me, them).is_err())
        };
        Some(ReplicaId::all(REPLICAS_MAX).filter(is_foreign).collect())
    }

    /// Forgets what the process at the end of a closed link has said.
    pub(crate) fn forget(&self, id: ReplicaId) {
        let mut peers = self.peers();
        let peer = &mut peers.all[id.index()];
        (peer.answered, peer.accepted) = (None, false);
        peer.rejection.take_if(|it| !it.incarnation);
        peers.end_former_streams();
        self.update_status(&peers);
    }

    /// Returns the endpoint that the last caller with this ID has named as its own.
    pub(crate) fn claimed_endpoint(&self, id: ReplicaId) -> Option<String> {
        self.peers().callers(id).last().map(|it| it.hello.endpoints[id.index()].clone())
    }

    /// Returns the endpoint of a caller with this ID that has started an epoch after this one.
    pub(crate) fn later_endpoint(&self, id: ReplicaId, epoch: u64) -> Option<String> {
        let peers = self.peers();
        let latest = peers.callers(id).max_by_key(|it| it.place().epoch)?;
        (latest.place().epoch > epoch).then(|| latest.hello.endpoints[id.index()].clone())
    }

    /// Returns the IDs whose links lead to a replica that waits to join. It answers probes, but never votes.
    pub(crate) fn waiting(&self) -> watch::Receiver<ReplicaSet> {
        self.0.waiting.subscribe()
    }

    pub(super) fn set_waiting(&self, id: ReplicaId, waits: bool) {
        self.0.waiting.send_if_modified(|all| if waits { all.insert(id) } else { all.remove(id) });
    }

    /// Returns the identity of the cluster. It is empty until a joining replica is enrolled.
    pub(crate) fn roster(&self) -> Roster {
        self.peers().roster(self.identity())
    }

    /// Returns the number of this start, or 0 without a data folder.
    pub(crate) fn start(&self) -> u64 {
        self.peers().starts.as_ref().and_then(|starts| starts.own.last().copied()).unwrap_or(0)
    }

    /// Whether the replica has left epoch 0. It then accepts only peers with all present features.
    pub(crate) fn has_changed(&self) -> bool {
        self.peers().place().epoch > 0
    }

    /// Returns a peer that cannot take part in a change. One that is down counts only if it is `kept`.
    pub(crate) fn earlier_release(&self, kept: ReplicaSet) -> Option<ReplicaId> {
        let peers = self.peers();
        let lacks =
            |peer: &Peer| peer.supports.iter().any(|all| !all.iter().any(|it| it == MEMBERS));
        ReplicaId::all(REPLICAS_MAX).find(|id| {
            peers.callers(*id).any(|it| !it.follows_changes())
                || peers.own.is_none() && kept.contains(*id) && lacks(&peers.all[id.index()])
        })
    }

    /// Tells the user about a change of the members.
    pub(crate) fn announce(&self, sentence: &str) {
        (self.0.report.0)(sentence);
    }
}

impl Peers {
    /// Ends the streams of earlier releases, and of former members that no link reaches. They dial again,
    /// and the rejection tells them why.
    pub fn end_former_streams(&self) {
        for stream in self.streams.iter().filter(|_| self.own.is_some() && !self.is_embedded) {
            let them = &stream.caller;
            let answered = &self.all[them.hello.replica.index()].answered;
            let hears = answered.iter().any(|it| it.hello.incarnation == them.hello.incarnation);
            if !them.follows_changes() || !hears && self.established_without(them).is_some() {
                stream.end.cancel();
            }
        }
    }
}
