//! Keeps the handshakes of a replica in step with its members.
//!
//! # A joining replica
//!
//! A joining replica obtains the cluster ID (`Roster`) in three steps:
//!
//! 1. It and a peer accept each other if most of their endpoints agree. Neither persists anything. It counts as
//!    unreachable, and its rejections have no effect.
//! 2. The membership change compares the endpoints too, so a wrong address cannot draw it into another cluster.
//! 3. A peer reports an epoch that names it. The replica persists this peer's cluster ID before any snapshot, and
//!    rechecks all its streams.
//!
//! Step 3 has a race. Suppose that R4 connects to R3 while both are joining, so its handshake has no cluster ID. R4
//! becomes a member first, and reports the epoch on this stream. R3 must not become a member without the ID, so it
//! drops the report and closes the stream. R4 reconnects with the ID, and R3 asks again. An in-process cluster has no
//! foreign peers, so there any peer's ID will do.
//!
//! # A former member
//!
//! Suppose that R2 is replaced on another host while its old process still runs. The drain may need its vote, so its
//! peers accept it until an epoch without it is established. Then they reject it as removed.
//!
//! By then they send only to the new endpoint, so the old process may hear nothing. They therefore close all its
//! streams, and it learns the reason when it reconnects. It does not exit. Nor does a moved initial member, whose
//! configuration differs only until its membership change.

use std::sync::Arc;

use crate::admission::peers::{Peers, Stream};
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

impl Peers {
    /// Records the state of a replica that a change has reached, and the latest endpoints that it knows.
    pub(crate) fn follow(&mut self, own: Arc<Membership>, endpoints: &[String]) {
        if self.membership().incarnation != own.incarnation {
            // These were about the data that the replica has discarded.
            self.all.iter_mut().for_each(|peer| (peer.rejection, peer.knows_more) = (None, None));
        }
        if self.me.replica.index() < endpoints.len() {
            self.endpoints = Some(endpoints.into());
        }
        let before = ReplicaId::all(REPLICAS_MAX).map(|id| self.holder(id)).collect::<Vec<_>>();
        self.own = Some(own);
        for id in ReplicaId::all(REPLICAS_MAX) {
            let Some(them) = self.all[id.index()].answered.clone() else { continue };
            if self.holder(id) != before[id.index()] {
                // A monitor may have wiped the peer since its answer, so any successor ends the wait.
                if before[id.index()].is_some() || self.holder(id) == Some(them.place().incarnation)
                {
                    self.waiting.remove(id);
                }
                self.learn_start(&them);
            }
        }
        self.end_former_streams();
    }

    /// Lets a joining replica take over the identity of the cluster of `by`, which has named it in an epoch.
    /// Returns the peers that turn out not to belong to it. Their links must close.
    ///
    /// `None` if no stream shows that identity, as when `by` has called before its own enrollment. The
    /// streams of `by` then end, so that it introduces itself again.
    pub(crate) fn enroll(&mut self, by: ReplicaId) -> Option<ReplicaSet> {
        if !self.roster().is_empty() {
            return Some(ReplicaSet::NONE);
        }
        let callers: Vec<_> = self.streams.iter().map(|it| it.caller.clone()).collect();
        // One process contains no strangers.
        let mut trusted = callers.iter().filter(|it| self.is_embedded || it.hello.replica == by);
        let Some(member) = trusted.rfind(|it| !it.history.roster.is_empty()) else {
            self.end_streams(|_, it| it.caller.hello.replica == by);
            return None;
        };
        self.set_origin(member.history.origin);
        self.learn_roster(&member.history.roster);
        for caller in &callers {
            if self.check(caller).is_ok() {
                self.learn(caller);
            }
        }
        self.end_streams(|peers, it| peers.check(&it.caller).is_err());
        let is_foreign = |id: &ReplicaId| {
            self.all[id.index()].answered.iter().any(|them| self.check(them).is_err())
        };
        Some(ReplicaId::all(REPLICAS_MAX).filter(is_foreign).collect())
    }

    /// Forgets what the process at the end of a closed link has said.
    pub(crate) fn forget(&mut self, id: ReplicaId) {
        let peer = &mut self.all[id.index()];
        (peer.answered, peer.accepted) = (None, false);
        peer.rejection.take_if(|it| !it.incarnation);
        self.end_former_streams();
    }

    /// Returns the endpoint of a caller with this ID that has started an epoch after this one.
    pub(crate) fn later_endpoint(&self, id: ReplicaId, epoch: u64) -> Option<String> {
        let latest = self.callers(id).max_by_key(|it| it.place().epoch)?;
        (latest.place().epoch > epoch).then(|| latest.hello.endpoints[id.index()].clone())
    }

    /// Ends the streams of former members that no link reaches. They dial again,
    /// and the rejection tells them why.
    pub(crate) fn end_former_streams(&mut self) {
        let is_former = |peers: &Self, stream: &Stream| {
            let them = &stream.caller;
            let answered = &peers.all[them.hello.replica.index()].answered;
            let hears = answered.iter().any(|it| it.hello.incarnation == them.hello.incarnation);
            !hears && peers.may_be_replaced(stream)
        };
        if self.own.is_some() && !self.is_embedded {
            self.end_streams(is_former);
        }
    }

    /// Whether an established epoch lacks the caller. One that has called while it joined may have been a member
    /// since, and only a new call shows that.
    fn may_be_replaced(&self, Stream { epoch, caller, .. }: &Stream) -> bool {
        let (own, place) = (self.membership(), caller.place());
        let later = own.epoch.as_ref().filter(|it| own.is_established() && it.number > *epoch);
        self.established_without(caller).is_some()
            || place.is_joining()
                && later.is_some_and(|it| !it.names(caller.hello.replica, place.incarnation))
    }
}
