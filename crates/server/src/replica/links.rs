//! Opens the links of a replica, and knows where they must lead. A link belongs to an ID: it leads to the
//! member with that ID in the latest epoch. During a drain, a second link leads to the member that it replaces.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

use crate::admission::PeerAdmission;
use crate::net::formats::convert::MessageCodec;
use crate::net::peers::link::{LinkWriter, LossReporter, PeerLink};
use crate::net::peers::liveness::Distance;
use crate::net::peers::reachability::Contact;
use crate::replica::locator::Locator;
use crate::security::credentials::Credentials;
use crate::world;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, Member};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The endpoints in the configuration of a process. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Configured(Arc<Mutex<[Option<String>; REPLICAS_MAX]>>);

impl Configured {
    pub(crate) fn new(endpoints: &[String]) -> Self {
        Self(Arc::new(Mutex::new(std::array::from_fn(|index| endpoints.get(index).cloned()))))
    }

    pub(crate) fn get(&self, id: ReplicaId) -> Option<String> {
        self.lock()[id.index()].clone()
    }

    pub(crate) fn set(&self, id: ReplicaId, endpoint: String) {
        self.lock()[id.index()] = Some(endpoint);
    }

    fn lock(&self) -> MutexGuard<'_, [Option<String>; REPLICAS_MAX]> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the links of one replica share.
#[derive(Debug)]
pub(super) struct Linker {
    pub codec: MessageCodec,
    pub distance: Distance,
    pub credentials: Option<Credentials>,
    pub configured: Configured,
    pub admission: PeerAdmission,
    pub losses: LossReporter,
    pub unreachable: watch::Sender<ReplicaSet>,
    pub tracker: TaskTracker,
    pub cancel: CancellationToken,
    pub open: [Option<OpenLink>; REPLICAS_MAX],
    pub locator: Locator,
    /// The endpoints at which the replica listens. Empty if it listens at another address.
    pub listening: Vec<String>,
}

/// Where a link leads. Dropping this ends its task.
#[derive(Debug)]
pub(super) struct OpenLink {
    /// The endpoint that the replica had for the ID, and the address at which it dials.
    listed: String,
    pub address: String,
    _task: DropGuard,
}

impl Linker {
    /// Returns the endpoint of an ID, if the replica knows one.
    fn endpoint(&self, host: &Restartable<Store>, id: ReplicaId) -> Option<String> {
        // A folder may have run in other processes before, with other ports.
        if self.distance == Distance::SameProcess {
            return self.configured.get(id);
        }
        let claimed = self.admission.claimed_endpoint(id, None);
        // A replica that has slept may know no present endpoint at which to ask for the epoch.
        let later =
            self.admission.later_endpoint(id, host.latest_epoch().map_or(0, |it| it.number));
        later
            .or_else(|| listed(host.latest_epoch(), id))
            .or_else(|| listed(host.membership().epoch.as_ref(), id))
            .or_else(|| claimed.clone().filter(|_| !needed(host).contains(id)))
            .or_else(|| self.open[id.index()].as_ref().map(|it| it.listed.clone()))
            .or_else(|| self.configured.get(id))
            .or(claimed)
    }

    /// Returns the latest holder of an ID.
    fn member(&self, host: &Restartable<Store>, id: ReplicaId) -> Option<Member> {
        let mut epochs = host.latest_epoch().into_iter().chain(&host.membership().epoch);
        let named = epochs.find_map(|it| it.members.get(id.index()));
        let incarnation = named.map_or(Incarnation::FOUNDER, |it| it.incarnation);
        Some(Member { endpoint: self.endpoint(host, id)?, incarnation })
    }

    /// Returns the endpoints of the latest members that the replica knows.
    pub(crate) fn endpoints(&self, host: &Restartable<Store>) -> Vec<String> {
        let size = host.latest_epoch().map_or(host.options().quorums, |epoch| epoch.quorums());
        let endpoint = |id| self.endpoint(host, id).unwrap_or_else(|| UNKNOWN.to_owned());
        ReplicaId::all(size.replicas()).map(endpoint).collect()
    }

    /// Like [`Linker::endpoints`], for a handshake. A replica that has moved, or is being replaced, names its own
    /// endpoint.
    pub(crate) fn claimed_endpoints(&self, host: &Restartable<Store>) -> Vec<String> {
        let (me, own, mut endpoints) = (host.id(), host.membership(), self.endpoints(host));
        if let Some(claimed) =
            endpoints.get_mut(me.index()).filter(|it| !self.listening.contains(it))
        {
            let is_replaced = own.decision().is_some_and(|next| !next.names(me, own.incarnation));
            let present = listed(own.epoch.as_ref(), me).or_else(|| self.configured.get(me));
            let actual = self.listening.last().cloned().or(present.filter(|_| is_replaced));
            *claimed = actual.unwrap_or(claimed.clone());
        }
        endpoints
    }

    /// Returns the address that the link of an ID dials.
    fn target(&self, id: ReplicaId) -> Option<&String> {
        self.open[id.index()].as_ref().map(|it| &it.address)
    }

    /// Lets `link` lead to the present address of an ID. It becomes `None` if the address is invalid.
    pub(crate) fn renew(
        &mut self,
        host: &Restartable<Store>,
        to: ReplicaId,
        link: &mut Option<PeerLink>,
    ) {
        let Some(member) = self.member(host, to) else { return };
        let address = self.locator.address_of(to, &member).unwrap_or(&member.endpoint).clone();
        if self.target(to) == Some(&address) {
            return;
        }
        link.iter_mut().for_each(PeerLink::flush);
        self.close(to);
        let (at, handshake) = ((&*address, self.distance), Arc::new(self.admission.clone()));
        let new = PeerLink::new(self.codec, to, at, handshake, self.losses.clone());
        *link = new.map(|(mut link, mut writer)| {
            if self.distance == Distance::Network {
                link.probe(&mut writer, Contact::new(to, self.unreachable.clone()));
            }
            self.open[to.index()] = Some(self.start(writer, member.endpoint, address));
            link
        });
    }

    fn start(&self, writer: LinkWriter, listed: String, address: String) -> OpenLink {
        let cancel = self.cancel.child_token();
        let writing = writer.with_tls(self.credentials.as_ref()).run(cancel.clone());
        world::spawn(self.tracker.track_future(writing));
        OpenLink { listed, address, _task: cancel.drop_guard() }
    }

    /// Ends the task of a link, if there is one.
    pub(crate) fn close(&mut self, to: ReplicaId) {
        if self.open[to.index()].take().is_some() {
            self.admission.forget(to);
            self.unreachable.send_if_modified(|all| all.remove(to));
        }
    }

    /// Looks for a member at each address that the operator has named for it. A sealed replica serves nobody, so it
    /// also tries the one from which the member calls: two changes may have named different ones.
    pub(crate) fn search(&mut self, host: &Restartable<Store>, id: ReplicaId) {
        let Some(member) = self.member(host, id) else { return };
        let seal = host.membership().seal.as_ref();
        let wanted = seal.and_then(|it| Some(it.wanted.get(id.index())?.endpoint.clone()));
        let claimed =
            seal.and_then(|_| self.admission.claimed_endpoint(id, Some(member.incarnation)));
        // An outdated configuration may lead to the folder that a move has left behind, which would start the epoch
        // a second time. That of a replica which has moved itself is newer than the epoch.
        let epoch = if self.has_moved(host) { 0 } else { host.membership().number() };
        let named = [
            (wanted, 0),
            (Some(member.endpoint.clone()), 0),
            (claimed, epoch),
            (self.configured.get(id), epoch),
        ];
        let named = named.into_iter().filter_map(|(at, epoch)| Some((at?, epoch)));
        let mut others: Vec<_> = named.filter(|(at, _)| Some(at) != self.target(id)).collect();
        others.dedup_by(|next, first| next.0 == first.0);
        self.locator.search(
            (id, member),
            others,
            self.admission.roster(),
            self.credentials.clone(),
        );
    }

    /// Whether the replica has its configured endpoint, and could not take the one in its epoch. Another endpoint in
    /// the configuration proves nothing by itself: it may be an earlier one.
    fn has_moved(&self, host: &Restartable<Store>) -> bool {
        let stored = listed(host.membership().epoch.as_ref(), host.id());
        !self.listening.is_empty() && stored.is_some_and(|it| !self.listening.contains(&it))
    }

    /// Returns the member that the present drain replaces, with its address, unless its successor has taken that
    /// over. The drain may need its vote.
    pub(crate) fn predecessor(&self, host: &Restartable<Store>, id: ReplicaId) -> Option<Member> {
        let own = host.membership();
        let next =
            own.decision().filter(|_| own.is_member() && self.distance == Distance::Network)?;
        let present = own.members(next.previous_size).into_iter().nth(id.index())?;
        let successor =
            next.members.get(id.index()).filter(|it| it.incarnation != present.incarnation)?;
        let listed = listed(own.epoch.as_ref(), id).or_else(|| self.configured.get(id));
        let present = Member { endpoint: listed.unwrap_or_default(), ..present };
        let found = self.locator.address_of(id, &present).cloned();
        let claimed = self.admission.claimed_endpoint(id, Some(present.incarnation));
        let mut known = found.into_iter().chain(claimed).chain([present.endpoint]);
        Some(Member { endpoint: known.find(|it| *it != successor.endpoint)?, ..present })
    }

    /// Starts a link to a [predecessor](Linker::predecessor).
    pub(crate) fn open_second(
        &self,
        to: ReplicaId,
        member: Member,
    ) -> Option<(PeerLink, OpenLink)> {
        let handshake = Arc::new(self.admission.with_predecessor(member.incarnation));
        let (at, ignored) = ((&*member.endpoint, self.distance), LossReporter::new(drop));
        let (link, writer) = PeerLink::new(self.codec, to, at, handshake, ignored)?;
        Some((link, self.start(writer, member.endpoint.clone(), member.endpoint)))
    }
}

fn listed(epoch: Option<&Arc<Epoch>>, id: ReplicaId) -> Option<String> {
    Some(epoch?.members.get(id.index())?.endpoint.clone()).filter(|it| !it.is_empty())
}

/// Returns the IDs that a replica keeps dialling. A link to another ID lasts while its process answers.
pub(super) fn needed(host: &Restartable<Store>) -> ReplicaSet {
    let latest = host.latest_epoch().map_or(0, |epoch| epoch.members.len());
    ReplicaSet::all(host.options().quorums.replicas().max(latest))
}

/// Stands for an endpoint that neither an epoch nor the configuration has.
pub(super) const UNKNOWN: &str = "-";
