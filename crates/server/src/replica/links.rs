//! Opens the links of a replica, and knows where they must lead. A link belongs to an ID: it leads to the
//! endpoint of that ID in the latest epoch.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

use crate::admission::PeerAdmission;
use crate::net::convert::MessageCodec;
use crate::net::link::{LossReporter, PeerLink};
use crate::net::liveness::Distance;
use crate::net::reachability::Contact;
use crate::security::credentials::Credentials;
use crate::world;
use epaxos_protocol::epoch::Epoch;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::kv::Store;
use epaxos_protocol::quorum::ReplicaSet;

/// The endpoints in the configuration of a process. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Configured(Arc<Mutex<[Option<String>; REPLICAS_MAX]>>);

impl Configured {
    pub fn new(endpoints: &[String]) -> Self {
        Self(Arc::new(Mutex::new(std::array::from_fn(|index| endpoints.get(index).cloned()))))
    }

    pub fn get(&self, id: ReplicaId) -> Option<String> {
        self.lock()[id.index()].clone()
    }

    pub fn set(&self, id: ReplicaId, endpoint: String) {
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
    /// The endpoint of each link, and the guard that ends its task.
    pub open: [Option<(String, DropGuard)>; REPLICAS_MAX],
}

impl Linker {
    /// Returns the endpoint of an ID, if the replica knows one.
    pub fn endpoint(&self, host: &Restartable<Store>, id: ReplicaId) -> Option<String> {
        // A folder may have run in other processes before, with other ports.
        if self.distance == Distance::SameProcess {
            return self.configured.get(id);
        }
        let listed = |epoch: Option<&Arc<Epoch>>| {
            Some(epoch?.members.get(id.index())?.endpoint.clone()).filter(|it| !it.is_empty())
        };
        let claimed = self.admission.claimed_endpoint(id);
        // A replica that has slept may know no present endpoint at which to ask for the epoch.
        let later =
            self.admission.later_endpoint(id, host.latest_epoch().map_or(0, |it| it.number));
        later
            .or_else(|| listed(host.latest_epoch()))
            .or_else(|| listed(host.membership().epoch.as_ref()))
            .or_else(|| claimed.clone().filter(|_| !needed(host).contains(id)))
            .or_else(|| self.target(id).cloned())
            .or_else(|| self.configured.get(id))
            .or(claimed)
    }

    /// Returns the endpoints of the latest members that the replica knows.
    pub fn endpoints(&self, host: &Restartable<Store>) -> Vec<String> {
        let size = host.latest_epoch().map_or(host.options().quorums, |epoch| epoch.quorums());
        let endpoint = |id| self.endpoint(host, id).unwrap_or_else(|| UNKNOWN.to_owned());
        ReplicaId::all(size.replicas()).map(endpoint).collect()
    }

    /// Returns where the link of an ID leads.
    pub fn target(&self, id: ReplicaId) -> Option<&String> {
        self.open[id.index()].as_ref().map(|(endpoint, _)| endpoint)
    }

    /// Starts a link in the place of the present one. `None` if the endpoint is invalid.
    pub fn open(&mut self, to: ReplicaId, endpoint: String) -> Option<PeerLink> {
        self.close(to);
        let (at, handshake) = ((&*endpoint, self.distance), Arc::new(self.admission.clone()));
        let (mut link, mut writer) =
            PeerLink::new(self.codec, to, at, handshake, self.losses.clone())?;
        if self.distance == Distance::Network {
            link.probe(&mut writer, Contact::new(to, self.unreachable.clone()));
        }
        let cancel = self.cancel.child_token();
        let writing = writer.with_tls(self.credentials.as_ref()).run(cancel.clone());
        world::spawn(self.tracker.track_future(writing));
        self.open[to.index()] = Some((endpoint, cancel.drop_guard()));
        Some(link)
    }

    /// Ends the task of a link, if there is one.
    pub fn close(&mut self, to: ReplicaId) {
        if self.open[to.index()].take().is_some() {
            self.admission.forget(to);
            self.unreachable.send_if_modified(|all| all.remove(to));
        }
    }
}

/// Returns the IDs that a replica keeps dialling. A link to another ID lasts while its process answers.
pub(super) fn needed(host: &Restartable<Store>) -> ReplicaSet {
    let latest = host.latest_epoch().map_or(0, |epoch| epoch.members.len());
    ReplicaSet::all(host.options().quorums.replicas().max(latest))
}

/// Stands for an endpoint that neither an epoch nor the configuration has.
pub(super) const UNKNOWN: &str = "-";
