//! Lets the links and the handshakes follow the members.

use std::sync::Arc;

use tokio::time::Instant;

use crate::net::client::members::MemberState;
use crate::net::peers::handshake::Rejection;
use crate::net::peers::link::PeerLink;
use crate::net::peers::liveness::Distance;
use crate::net::peers::reachability::Contact;
use crate::net::service::not_ready::Trouble;
use crate::replica::driver::Driver;
use crate::replica::links::{Linker, needed};
use crate::replica::status::Vitals;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, Membership, Standing, member_list};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// The state that the links have last followed.
#[derive(Debug, Default)]
pub(super) struct Followed {
    own: Option<Arc<Membership>>,
    latest: Option<Arc<Epoch>>,
}

/// The peers that have opened a stream.
#[derive(Debug, Default)]
pub(super) struct Callers {
    known: ReplicaSet,
    /// Those whose first stream the replica has yet to learn of, because it is paused.
    deferred: ReplicaSet,
}

impl Driver {
    /// Opens the links to the members, and lets them follow each change. With an incarnation, the replica
    /// discards its state, and waits to join.
    pub(in crate::replica) fn connect(
        &mut self,
        linker: Linker,
        vitals: Vitals,
        joins_as: Option<Incarnation>,
    ) {
        if linker.distance == Distance::Network {
            self.rounds.due = Some(Instant::now());
        }
        self.rounds.vitals = vitals;
        self.linker = Some(linker);
        if let Some(incarnation) = joins_as {
            self.node.wipe(self.clock.now(), incarnation);
        }
        self.follow_members();
        needed(self.node.host()).iter().for_each(|id| self.relink(id));
    }

    /// Follows a change in the last step. Call this before its messages leave.
    #[inline]
    pub(super) fn follow_members(&mut self) {
        let (host, Followed { own, latest }) = (self.node.host(), &self.followed);
        if !is_same(host.durable().membership.as_ref(), own.as_ref())
            || !is_same(host.latest_epoch(), latest.as_ref())
        {
            self.follow_change();
        }
    }

    #[cold]
    fn follow_change(&mut self) {
        let host = self.node.host();
        let (own, latest) = (host.durable().membership.clone(), host.latest_epoch().cloned());
        let before = std::mem::replace(&mut self.followed, Followed { own, latest });
        let Some(linker) = &self.linker else { return };
        let (id, own) = (self.id(), host.membership());
        if let Some(sentence) = describe(id, own).filter(|_| linker.distance == Distance::Network)
            && before.own.and_then(|own| describe(id, &own)).as_ref() != Some(&sentence)
        {
            linker.admission.announce(&sentence);
        }
        let needed = needed(host);
        linker.admission.follow(Arc::new(own.clone()), &linker.claimed_endpoints(host));
        for peer in needed.iter() {
            self.relink(peer);
            // A peer that has rejected this replica may accept it now.
            self.contact(peer).into_iter().for_each(Contact::record_connection);
        }
        self.second_links.retain(|id, _| needed.contains(*id));
        self.close_unneeded();
    }

    /// Lets the links of an ID lead to its member, and to the one that this replaces.
    fn relink(&mut self, to: ReplicaId) {
        let Some(linker) = self.linker.as_mut().filter(|_| to != self.node.id()) else { return };
        linker.renew(self.node.host(), to, &mut self.links[to.index()]);
        let former = linker.predecessor(self.node.host(), to);
        if self.second_links.get(&to).map(|(_, it)| &it.address)
            != former.as_ref().map(|it| &it.endpoint)
        {
            self.second_links.remove(&to);
            self.second_links.extend(former.and_then(|it| Some((to, linker.open_second(to, it)?))));
        }
    }

    /// Follows the members that have answered at another address, and looks for those that no link reaches.
    pub(super) fn locate_unreachable(&mut self) {
        let reached = self.linked();
        for id in needed(self.node.host()).without(self.id().into()).iter() {
            let Some(linker) = &mut self.linker else { return };
            if let Some(address) = linker.locator.poll(id).cloned() {
                linker.admission.announce(&format!("{} finds {id} at {address}", self.node.id()));
                self.relink(id);
            } else if !reached.contains(id) {
                linker.search(self.node.host(), id);
            }
        }
    }

    fn close(&mut self, to: ReplicaId) {
        if let Some(linker) = &mut self.linker {
            linker.close(to);
            self.links[to.index()] = None;
        }
    }

    /// Ends all links. Returns whether each reachable peer has read the last message.
    pub(super) fn finish_links(&mut self) -> bool {
        self.links.iter_mut().flatten().for_each(PeerLink::finish);
        let mut links = ReplicaId::all(REPLICAS_MAX).zip(&self.links);
        links.all(|(id, link)| {
            self.unreachable.contains(id) || !link.as_ref().is_some_and(PeerLink::is_open)
        })
    }

    /// Repeats the handshakes of these links.
    fn reopen(&mut self, peers: ReplicaSet) {
        for peer in peers.iter() {
            self.close(peer);
            self.relink(peer);
        }
    }

    /// Stops dialling the IDs that are no members. A removed replica calls if it runs again.
    pub(super) fn close_unneeded(&mut self) {
        let Some(linker) = &self.linker else { return };
        let unreachable = *linker.unreachable.borrow();
        unreachable.without(needed(self.node.host())).iter().for_each(|id| self.close(id));
    }

    /// Handles a new stream from a peer. One that waits to join thus has its link before the change.
    pub(super) fn on_connected(&mut self, now: Time, peer: ReplicaId) {
        self.relink(peer);
        // The first stream may have brought the roster, without which no link could open.
        let reachable = if self.callers.known.is_empty() { self.peers() } else { ReplicaSet::NONE };
        let contacts = (reachable | peer.into()).iter().filter_map(|id| self.contact(id));
        contacts.for_each(Contact::record_connection);
        if self.callers.known.insert(peer) && self.followed.own.is_some() {
            // Within one process, no message is lost before the first stream.
            if self.linker.iter().any(|linker| linker.distance == Distance::Network) {
                self.callers.deferred.insert(peer);
                self.greet_deferred();
            }
        } else if self.peers().contains(peer) || self.followed.own.is_some() {
            self.node.connected(now, peer);
        }
    }

    /// Tells the replica of the first streams from its peers, unless it is paused.
    pub(super) fn greet_deferred(&mut self) {
        if !self.node.gate().conditions().paused {
            for peer in std::mem::take(&mut self.callers.deferred).iter() {
                self.node.connected(self.clock.now(), peer);
            }
        }
    }

    /// Checks that a monitor in another process may discard the state of the replica.
    pub(super) fn check_wipe(&self, incarnation: Incarnation) -> Result<(), String> {
        let (id, host) = (self.id(), self.node.host());
        if self.linker.as_ref().is_none_or(|linker| linker.admission.is_embedded()) {
            return Err("this cluster runs in one process; change its members in its own monitor"
                .to_owned());
        }
        if self.storage.is_some() {
            return Err(format!(
                "{id} has a data directory, which no monitor erases; stop its process, start it with --join and \
                 an empty directory, and admit it with 'replace {id}' or 'resize'"
            ));
        }
        let is_named = host.latest_epoch().is_some_and(|epoch| epoch.names(id, incarnation));
        if is_named || [Incarnation::FOUNDER, host.membership().incarnation].contains(&incarnation)
        {
            return Err(format!("{id} has had the incarnation {incarnation} before"));
        }
        Ok(())
    }

    /// Shows the handshakes what a message of a change says about this replica, before the node acts on it.
    #[cold]
    pub(super) fn inspect_change(&mut self, envelope: &Envelope) {
        let (Some(linker), sender) = (&self.linker, envelope.id.sender) else { return };
        if self.node.is_admitted_by(envelope) {
            // A joining replica must know its cluster before it stores anything of it. If the stream does not show
            // the cluster, the replica asks again when the next one begins.
            let foreign = linker.admission.enroll(sender);
            self.node.permit_entry(foreign.is_some());
            self.reopen(foreign.unwrap_or_default());
        } else if let Some(instance) = self.node.forgotten_by(envelope)
            && linker.distance == Distance::Network
            && self.storage.is_some()
        {
            let evidence = format!("{sender} knows its instance {instance}, and the copy does not");
            linker.admission.note_outdated(sender, evidence);
            self.follow_rejection();
        }
    }

    /// Passes a message to its link.
    #[inline]
    pub(super) fn send(&mut self, envelope: Envelope) {
        self.stats.record_sent(&envelope);
        if self.links[envelope.to.index()].is_none() {
            self.relink(envelope.to);
        }
        if let Some((second, _)) = self.second_links.get_mut(&envelope.to) {
            second.send(envelope.clone());
        }
        match &mut self.links[envelope.to.index()] {
            Some(link) => link.buffer(envelope),
            None => self.lose(&envelope),
        }
    }

    /// Reports a message as lost.
    pub(super) fn lose(&self, envelope: &Envelope) {
        match &self.links[envelope.to.index()] {
            Some(link) => link.lose(envelope),
            None => self.linker.iter().for_each(|linker| linker.losses.report(envelope.id)),
        }
    }

    /// Returns the other members of the present epoch.
    pub(super) fn peers(&self) -> ReplicaSet {
        ReplicaSet::all(self.node.host().options().quorums.replicas()).without(self.id().into())
    }

    /// Returns what the replica says in the Members service. `None` if its links are fixed.
    pub(super) fn member_state(&self) -> Option<MemberState> {
        let (host, linker) = (self.node.host(), self.linker.as_ref()?);
        let down = host.check_up().err().map(|error| error.to_string());
        let failure = self.node.exclusion().map(ToString::to_string).or(down);
        let failure = failure.or_else(|| self.founding_obstacle());
        let progress = host.lagging().and_then(Replica::snapshot_progress);
        Some(MemberState {
            replica: self.id(),
            membership: Arc::new(host.membership().clone()),
            latest: host.latest_epoch().cloned(),
            endpoints: linker.endpoints(host),
            start: linker.admission.start(),
            founders: linker.admission.roster(),
            is_lagging: host.lagging().is_some(),
            withholds: host.report().is_some_and(|it| it.withholds),
            snapshot: progress.map(|(_, received, parts)| (received, parts)),
            trouble: self.rejection.clone().or(failure.map(Trouble::other)),
        })
    }
}

/// A shared value changes only in a copy, so its address tells enough.
#[inline]
fn is_same<T>(one: Option<&Arc<T>>, other: Option<&Arc<T>>) -> bool {
    one.map(Arc::as_ptr) == other.map(Arc::as_ptr)
}

/// Returns one entry for each possible ID.
pub(super) fn for_all_ids(mut links: Vec<Option<PeerLink>>) -> Vec<Option<PeerLink>> {
    links.resize_with(REPLICAS_MAX, || None);
    links
}

/// Says where a replica stands, unless it is a member of epoch 0.
fn describe(id: ReplicaId, own: &Membership) -> Option<String> {
    Some(match &own.standing {
        Standing::Joining => format!(
            "{id} waits to join; admit it with 'epaxos-tui members replace {id}', or with 'members apply'"
        ),
        Standing::Removed(by) => Rejection::Removed(id, by.number).to_string(),
        Standing::Member => {
            let epoch = own.epoch.as_ref()?;
            format!(
                "{id} is in epoch {}, with the members {}",
                epoch.number,
                member_list(&epoch.members)
            )
        }
    })
}
