//! Which peers a replica accepts. `docs/internals/admission.md` lists the five checks.
//!
//! Both sides send their ID, all endpoints, their incarnation, their history and their features. A peer that lacks a
//! feature is refused: with a peer of the oldest releases, a cluster can decide an instance twice.
//!
//! For example, R0 has the cluster ID (`Roster`) `a b c`, and R2 connects:
//!
//! | cluster ID of R2 | result |
//! |---|---|
//! | `a - c` | R0 accepts R2, which learns `b` |
//! | `- - z` | R2 has lost its data, or its ID is a duplicate if the first incarnation is still connected |
//! | `x y z` | R2 has another cluster's data |
//!
//! Two IDs belong to different clusters if they share no entry, and either differ in two entries or both name a
//! majority. A cluster that has decided anything has such a majority, and two majorities intersect.
//!
//! A replica persists the number of its start before its first handshake. It also persists its slots and its progress
//! reports before it reveals them, and both are monotonic. The footprint thus detects a copy of a running replica. The
//! rejection of a moved replica includes the footprint too, so a stale copy is found before the membership change.
//!
//! # After a membership change
//!
//! A replica that has seen a membership change also sends its epoch. If either side does, the checks differ:
//!
//! 1. **Configuration** applies only if the cluster IDs share no entry, as at an initial member's first start.
//!    Otherwise the IDs identify the members, since one may have missed an address change.
//! 2. **Cluster** is unchanged. If R0 is down while all its peers are replaced, it still recognizes their cluster ID.
//!    It connects to the endpoints that they advertise.
//! 3. **Incarnation** applies only to initial members. If one starts empty and without `--join`, only the cluster ID
//!    disproves its claim.
//! 4. **Starts** are compared within one incarnation. A replacement does not inherit them.
//! 5. **Footprint** is compared within one epoch, and only for a member that is known to have started it. Slots beyond
//!    a cut are reused: a peer may know an old R0.7, although R0 continues with R0.6 after `cut={R0.4}`. A replica is
//!    also stale if its epoch has regressed, or if the cut has a slot in its row that it never used.
//!
//! A clone of a running replica at another address then passes check 1. A peer rejects it while it is connected to a
//! process with the same incarnation and another start. After a quick restart, that connection may belong to the
//! previous process, so this rejection expires unless the peer renews it within 10 s.
//!
//! # Empty initial members of a grown cluster
//!
//! Initial members that have lost their disks may be a majority of their outdated configuration. They form a new
//! cluster ID, and take the true members for strangers. Only in this case does a replica trust a foreign peer. An
//! initial member in epoch 0 that was not restored from a backup stops serving until its next start, if it meets a peer
//! that
//!
//! * is in a later epoch, with more members than this replica's configuration,
//! * lists this replica's address, or most addresses of that configuration, and
//! * has another incarnation for this replica in its cluster ID, or expects no initial member there.

use crate::admission::peers::{Introduction, Peers};
use crate::net::peers::handshake::Rejection;
use crate::net::peers::handshake::membership::resembles;

impl Peers {
    /// Checks whether a peer has all features, and belongs to the cluster, with its latest data.
    pub(crate) fn check(&self, them: &Introduction) -> Result<(), Rejection> {
        let id = them.hello.replica;
        if !them.lacks.is_empty() {
            return Err(Rejection::Earlier(id, them.lacks.clone()));
        }
        if self.own.is_none() && them.history.place.is_none() {
            self.check_configuration(them)?;
            self.check_cluster(them)?;
            return self.check_data(them);
        }
        if id == self.me.replica {
            return Err(Rejection::SameReplica(id));
        }
        let (hello, roster) = (self.hello(), self.roster());
        if roster.is_empty() || them.history.roster.is_empty() {
            let fits = self.is_embedded || resembles(&hello.endpoints, &them.hello.endpoints);
            return if fits { self.check_data(them) } else { hello.check(&them.hello, None) };
        }
        self.check_cluster(them)?;
        self.check_data(them)?;
        if self.is_embedded {
            return Ok(());
        }
        if let Some(epoch) = self.established_without(them) {
            let was_member = !them.place().is_founder() || roster.0[id.index()].is_some();
            return Err(if was_member {
                Rejection::Removed(id, epoch)
            } else {
                Rejection::Restarted(id)
            });
        }
        // Without a common founder, one of the two starts for the first time.
        if roster.overlaps(&them.history.roster) || self.is_denied_by(them) {
            return Ok(());
        }
        hello.check(&them.hello, None)
    }

    fn check_configuration(&self, them: &Introduction) -> Result<(), Rejection> {
        let id = them.hello.replica;
        let is_known = self.all[id.index()].incarnation == Some(them.hello.incarnation);
        let [from, to] = [&self.me, &them.hello].map(|it| it.endpoints.get(id.index()));
        match self.me.check(&them.hello, None) {
            // Others may have moved with it.
            Err(Rejection::Endpoint { .. }) if is_known && from != to => {
                let [from, to] = [from, to].map(|it| it.cloned().unwrap_or_default());
                Err(Rejection::Moved { replica: id, from, to })
            }
            checked => checked,
        }
    }

    fn check_cluster(&self, them: &Introduction) -> Result<(), Rejection> {
        let id = them.hello.replica;
        if self.origin != them.history.origin {
            let mut both = [(self.me.replica, self.origin), (id, them.history.origin)];
            both.sort_unstable();
            return Err(Rejection::Origin(both));
        }
        let founders = match (&self.own, them.history.place) {
            (None, _) => self.me.endpoints.len(),
            (_, None) => them.hello.endpoints.len(),
            // Each of them has the roster of a majority, whatever its size.
            _ => 0,
        };
        if self.roster().is_foreign_to(&them.history.roster, founders) {
            return Err(Rejection::Stranger(id.min(self.me.replica), id.max(self.me.replica)));
        }
        Ok(())
    }

    fn check_data(&self, them: &Introduction) -> Result<(), Rejection> {
        let (id, place) = (them.hello.replica, them.place());
        if let Some(known) = self.all[id.index()].incarnation
            && place.is_founder()
            && known != them.hello.incarnation
        {
            let runs = self.callers(id).any(|it| !it.place().is_joining());
            return Err(if runs { Rejection::Second(id) } else { Rejection::Restarted(id) });
        }
        let starts = self.starts.as_ref().filter(|own| own.holder(id) == place.incarnation);
        if starts.is_some_and(|own| own.is_missing_in(id, &them.history.starts)) {
            let evidence =
                format!("{} knows a start of it that the copy does not", self.me.replica);
            return Err(Rejection::Outdated(id, evidence));
        }
        Ok(())
    }

    /// Checks that a caller is no copy of a running replica. Before a change, its configuration shows that.
    /// A stream alone proves nothing, since it outlasts a host that has lost its power.
    pub(crate) fn check_single(&self, them: &Introduction) -> Result<(), Rejection> {
        let id = them.hello.replica;
        let is_copy = self.own.is_some()
            && self.all[id.index()].answered.iter().any(|it| it.is_twin_of(them))
            && self.callers(id).any(|it| it.is_twin_of(them));
        if is_copy { Err(Rejection::Copy(id)) } else { Ok(()) }
    }

    /// Stops a founder whose cluster has grown without its data. Such founders may be a majority of their
    /// outdated configuration, and would take the true members for strangers.
    pub(crate) fn note_displacement(&mut self, them: &Introduction) -> Result<(), Rejection> {
        let (listed, own) = (&them.hello.endpoints, self.me.replica.index());
        let is_displaced = self.own.is_none()
            && self.origin.is_none()
            && !self.is_embedded
            && them.place().epoch > 0
            && listed.len() > self.me.endpoints.len()
            && (listed[own] == self.me.endpoints[own] || resembles(listed, &self.me.endpoints))
            && self.is_denied_by(them);
        if !is_displaced {
            return Ok(());
        }
        let rejection = Rejection::Displaced(self.me.replica, them.hello.replica);
        self.all[them.hello.replica.index()].knows_more = Some(rejection.clone());
        Err(rejection)
    }

    /// Returns the epoch of this replica, if it is established and has replaced or removed the peer.
    pub(crate) fn established_without(&self, them: &Introduction) -> Option<u64> {
        let (own, place) = (self.membership(), them.place());
        let epoch = own.epoch.as_ref().filter(|_| own.is_established() && !place.is_joining())?;
        let is_left =
            place.epoch <= epoch.number && !epoch.names(them.hello.replica, place.incarnation);
        is_left.then_some(epoch.number)
    }

    /// Whether this replica claims to be a founder, and the peer knows better.
    pub(crate) fn is_denied_by(&self, them: &Introduction) -> bool {
        let known = them.history.roster.0[self.me.replica.index()];
        self.place().is_founder()
            && known.map_or(them.expects_no_founder, |it| it != self.me.incarnation)
    }
}
