//! What a replica has learned from its handshakes: the first known incarnation of each peer, and
//! the peers that reject this replica.
//!
//! An [incarnation](LogIncarnation) is the lifetime of a replica's log. A replica that keeps its log
//! in memory has a new incarnation whenever its process starts, and a replica with a data folder
//! keeps its incarnation. A replica that has lost its log may contradict its own earlier votes. A
//! peer that knows another incarnation of the replica therefore rejects the new one. The rejected
//! replica stops voting and serving clients as soon as one peer rejects its incarnation. If peers
//! reject only its configuration, the configuration of the peers may be the wrong one; the replica
//! then continues as long as enough peers accept it.
//!
//! The same holds for a replica with an old copy of its data ([`history`](crate::net::peers::handshake::history)). But
//! the word of a peer counts only if this replica accepts the peer. A stranger rejects every replica of the cluster,
//! and must not stop them. Its rejection is like one of the configuration: the majority decides. This is safe, since no
//! message passes between two clusters, and each needs its own majority. One replica can stop a majority only by
//! proving that each of them is stale. They may then lack acknowledged writes.
//!
//! A replica that has missed a membership change may look for its majority among the wrong members. It therefore also
//! continues while an accepted peer that has seen a change is connected to it, unless it is rejected as moved. It then
//! acts as if the rejecting peer were down, which is safe: they exchange no messages, and quorums stay the same.
//!
//! A rejected replica keeps dialling, and a peer that accepts the replica withdraws the rejection. A cluster whose
//! replicas all restart therefore recovers, even if an old process is still up for a moment. If a majority of the
//! replicas keeps rejecting one replica, the cluster continues without it. The replica is then
//! [excluded](MembershipStatus::Excluded), and its process should end. If the configurations differ in size, the
//! majority of the smaller one counts.
//!
//! `Peers` makes all these decisions, and has no I/O: see `verdicts`, `checks`, `founding` and `changes`. This
//! file only shares it between tasks, and carries out its effects. `metadata` converts what it reads and says.

mod changes; // Keeps the handshakes of a replica in step with its members
mod checks; // Which peers a replica accepts
mod founding; // How replicas with empty data directories found a cluster
mod metadata; // Converts between the metadata of a handshake and what `Peers` reads and says
mod peers; // What a replica knows about its peers, and what follows from it
mod roll_call; // The roll call before a new cluster: every member must answer twice
mod verdicts; // The steps of a handshake: a peer calls, answers, or objects

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::metadata::MetadataMap;
use tracing::warn;

use crate::admission::peers::{Effect, Peers};
use crate::net::peers::handshake::history::{Footprint, Roster, Starts};
use crate::net::peers::handshake::{Admitted, AnswerError, Handshake, Hello, LogIncarnation};
use crate::net::service::not_ready::Trouble;
use epaxos_protocol::terms::epoch;
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

pub use self::peers::MembershipStatus;

/// A callback that receives a message for each rejection, and for the end of a rejection.
#[derive(Clone)]
pub struct RejectionReporter(Arc<dyn Fn(&str) + Send + Sync>);

impl RejectionReporter {
    /// Returns a reporter that calls `report` with each message. It does not repeat a message that
    /// is still true.
    pub fn new(report: impl Fn(&str) + Send + Sync + 'static) -> Self {
        Self(Arc::new(report))
    }
}

impl Default for RejectionReporter {
    fn default() -> Self {
        Self::new(|message| warn!("{message}"))
    }
}

/// A reporter equals only its clones.
impl PartialEq for RejectionReporter {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for RejectionReporter {}

impl fmt::Debug for RejectionReporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RejectionReporter")
    }
}

/// The known incarnations of peers.
pub(crate) type KnownIncarnations = Vec<(ReplicaId, LogIncarnation)>;

/// What the handshakes need from a replica with a data folder, to recognize lost data and old copies.
pub(crate) struct StoredPast {
    /// The stored incarnations of the peers.
    pub peers: KnownIncarnations,
    /// The stored starts, which end with the present one.
    pub starts: Starts,
    /// The footprints of all replicas in the stored state, at the start.
    pub at_start: Vec<Footprint>,
    /// Returns the present footprints. `None` if the replica has stopped.
    pub footprints: Box<dyn Fn() -> BoxFuture<'static, Option<Vec<Footprint>>> + Send + Sync>,
    /// Stores the known incarnations.
    pub record_peers: Box<dyn Fn(KnownIncarnations) + Send + Sync>,
    /// Stores the known starts.
    pub record_starts: Box<dyn Fn(Starts) + Send + Sync>,
}

impl fmt::Debug for StoredPast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoredPast").field("at_start", &self.at_start).finish_non_exhaustive()
    }
}

/// The handshakes of one replica. Cheap to clone; clones share their state.
#[derive(Clone, Debug)]
pub(crate) struct PeerAdmission(Arc<AdmissionState>);

#[derive(Debug)]
struct AdmissionState {
    identity: Hello,
    start: Instant,
    report: RejectionReporter,
    peers: Mutex<Peers>,
    /// What ends each open stream, by its number.
    ends: Mutex<BTreeMap<u64, CancellationToken>>,
    /// `None` without a data folder.
    stored: Option<StoredPast>,
    status: watch::Sender<MembershipStatus>,
    waiting: watch::Sender<ReplicaSet>,
}

/// An open stream from a peer. Dropping it records the end of the stream.
struct OpenStream(PeerAdmission, u64);

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.0.decide(|peers| peers.streams.retain(|stream| stream.number != self.1));
        self.0.ends().remove(&self.1);
    }
}

impl PeerAdmission {
    /// Returns the handshakes of a replica that identifies itself with `identity`.
    pub(crate) fn new(
        identity: Hello,
        report: RejectionReporter,
        stored: Option<StoredPast>,
    ) -> Self {
        let known = stored.as_ref().map_or(&[][..], |stored| &stored.peers);
        let mut peers = Peers::new(identity.clone(), known);
        if let Some(stored) = &stored {
            peers.origin = stored.starts.origin;
            peers.starts = Some(stored.starts.clone());
            peers.at_start = stored.at_start.get(identity.replica.index()).copied();
        }
        Self(Arc::new(AdmissionState {
            peers: peers.into(),
            identity,
            start: Instant::now(),
            report,
            ends: Mutex::default(),
            stored,
            status: watch::Sender::new(MembershipStatus::Member),
            waiting: watch::Sender::default(),
        }))
    }

    /// Returns why the other replicas reject this one. `None` if it takes part in the cluster.
    pub(crate) fn trouble(&self) -> Option<Trouble> {
        match &*self.0.status.borrow() {
            MembershipStatus::Member => None,
            MembershipStatus::Rejected(trouble) => Some(trouble.clone()),
            MembershipStatus::Excluded(reason) => Some(Trouble::other(reason.clone())),
        }
    }

    /// Excludes this replica from its cluster, for a reason of its own.
    pub(crate) fn exclude(&self, reason: Arc<str>) {
        self.0.status.send_replace(MembershipStatus::Excluded(reason));
    }

    /// Whether the replica has a data folder.
    pub(crate) fn has_folder(&self) -> bool {
        self.0.stored.is_some()
    }

    /// Returns the data with which the replica identifies itself.
    pub(crate) fn identity(&self) -> &Hello {
        &self.0.identity
    }

    /// Returns the membership status and all its changes.
    pub(crate) fn membership(&self) -> watch::Receiver<MembershipStatus> {
        self.0.status.subscribe()
    }

    /// Returns the present footprints of all replicas. Empty without a data folder.
    async fn footprints(&self) -> Vec<Footprint> {
        let Some(stored) = &self.0.stored else { return Vec::new() };
        (stored.footprints)().await.unwrap_or_default()
    }

    fn now(&self) -> Time {
        Time::default() + self.0.start.elapsed()
    }

    fn peers(&self) -> MutexGuard<'_, Peers> {
        self.0.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn ends(&self) -> MutexGuard<'_, BTreeMap<u64, CancellationToken>> {
        self.0.ends.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes a decision, and carries out its effects before any other task can make one.
    fn decide<T>(&self, decision: impl FnOnce(&mut Peers) -> T) -> T {
        let mut peers = self.peers();
        let verdict = decision(&mut peers);
        for effect in peers.effects.drain(..) {
            match effect {
                Effect::Report(sentence) => self.announce(&sentence),
                Effect::StorePeers(known) => {
                    self.0.stored.as_ref().inspect(|stored| (stored.record_peers)(known));
                }
                Effect::StoreStarts(starts) => {
                    self.0.stored.as_ref().inspect(|stored| (stored.record_starts)(starts));
                }
                Effect::EndStream(number) => {
                    self.ends().get(&number).inspect(|end| end.cancel());
                }
            }
        }
        self.0
            .waiting
            .send_if_modified(|before| std::mem::replace(before, peers.waiting) != peers.waiting);
        let status = peers.status();
        self.0.status.send_if_modified(|before| {
            let changes = *before != status && !matches!(before, MembershipStatus::Excluded(_));
            if changes {
                *before = status;
            }
            changes
        });
        verdict
    }
}

/// For the event loop. `Peers` says what each method means.
impl PeerAdmission {
    /// Records that all peers run in this process.
    pub(crate) fn set_embedded(&self) {
        self.peers().is_embedded = true;
    }

    pub(crate) fn is_embedded(&self) -> bool {
        self.peers().is_embedded
    }

    pub(crate) fn follow(&self, own: Arc<Membership>, endpoints: &[String]) {
        self.decide(|peers| peers.follow(own, endpoints));
    }

    pub(crate) fn enroll(&self, by: ReplicaId) -> Option<ReplicaSet> {
        self.decide(|peers| peers.enroll(by))
    }

    pub(crate) fn forget(&self, id: ReplicaId) {
        self.decide(|peers| peers.forget(id));
    }

    pub(crate) fn expire(&self) {
        self.decide(|peers| peers.expire(self.now()));
    }

    pub(crate) fn founding_obstacle(&self) -> Option<String> {
        self.peers().founding_obstacle()
    }

    pub(crate) fn report_missing(&self) {
        self.decide(Peers::report_missing);
    }

    pub(crate) fn note_outdated(&self, by: ReplicaId, evidence: String) {
        self.decide(|peers| peers.note_outdated(by, evidence));
    }

    /// Returns the endpoint that the last caller with this ID has named as its own. It must have the
    /// incarnation `of`, if there is one.
    pub(crate) fn claimed_endpoint(
        &self,
        id: ReplicaId,
        of: Option<epoch::Incarnation>,
    ) -> Option<String> {
        let peers = self.peers();
        let callers =
            peers.callers(id).filter(|it| of.is_none_or(|of| it.place().incarnation == of));
        callers.last().map(|it| it.hello.endpoints[id.index()].clone())
    }

    pub(crate) fn later_endpoint(&self, id: ReplicaId, epoch: u64) -> Option<String> {
        self.peers().later_endpoint(id, epoch)
    }

    pub(crate) fn waiting(&self) -> watch::Receiver<ReplicaSet> {
        self.0.waiting.subscribe()
    }

    /// Returns the identity of the cluster. It is empty until a joining replica is enrolled.
    pub(crate) fn roster(&self) -> Roster {
        self.peers().roster()
    }

    /// Returns the number of this start, or 0 without a data folder.
    pub(crate) fn start(&self) -> u64 {
        self.peers().starts.as_ref().and_then(|starts| starts.own.last().copied()).unwrap_or(0)
    }

    /// Tells the user about a rejection, or about a change of the members.
    pub(crate) fn announce(&self, sentence: &str) {
        (self.0.report.0)(sentence);
    }

    /// Returns the handshakes of a link to a member that the present change replaces.
    pub(crate) fn with_predecessor(
        &self,
        incarnation: epoch::Incarnation,
    ) -> impl Handshake + use<> {
        Predecessor(self.clone(), incarnation)
    }
}

#[tonic::async_trait]
impl Handshake for PeerAdmission {
    async fn admit(&self, metadata: &MetadataMap) -> Result<Admitted, Status> {
        let them = metadata::read(metadata, self.identity().replica);
        let them = them.map_err(|error| Status::invalid_argument(error.to_string()))?;
        let (id, footprints) = (them.hello.replica, self.footprints().await);
        let [own, theirs] =
            [self.identity().replica, id].map(|it| footprints.get(it.index()).copied());
        self.decide(|peers| {
            let stream =
                peers.admit(them, own).map_err(|it| metadata::refusal(peers, &it, theirs))?;
            let answer = metadata::write(peers, stream.and(theirs));
            let end = CancellationToken::new();
            let open: Box<dyn std::any::Any + Send> = if let Some(number) = stream {
                self.ends().insert(number, end.clone());
                Box::new(OpenStream(self.clone(), number))
            } else {
                end.cancel();
                Box::new(())
            };
            Ok(Admitted {
                // A mere answer is no connection. It would wake the link to the caller, which would wake ours.
                from: stream.map(|_| id),
                answer,
                ends: end.cancelled_owned().map(Ok).boxed(),
                open,
            })
        })
    }

    async fn introduce(&self, to: ReplicaId) -> MetadataMap {
        let footprint = self.footprints().await.get(to.index()).copied();
        self.decide(|peers| {
            peers.dial(to);
            metadata::call(peers, to, footprint)
        })
    }

    fn check_answer(&self, to: ReplicaId, answer: &MetadataMap) -> Result<(), AnswerError> {
        let them = metadata::read(answer, self.identity().replica)?;
        let has_opened = !them.is_founding();
        self.decide(|peers| {
            peers.on_answer(to, them)?;
            if has_opened && !peers.is_founding() { Ok(()) } else { Err(AnswerError::Founding) }
        })
    }

    fn ended(&self, to: ReplicaId, status: &Status) {
        if let Some(objection) = metadata::objection(status, self.identity().replica) {
            self.decide(|peers| peers.on_objection(self.now(), to, objection));
        }
    }

    fn rejection(&self) -> Option<Arc<str>> {
        self.trouble().map(|trouble| trouble.reason)
    }
}

/// See [`PeerAdmission::with_predecessor`]. What a replica records about an ID belongs to the successor, so these
/// handshakes record nothing.
#[derive(Debug)]
struct Predecessor(PeerAdmission, epoch::Incarnation);

#[tonic::async_trait]
impl Handshake for Predecessor {
    async fn admit(&self, metadata: &MetadataMap) -> Result<Admitted, Status> {
        self.0.admit(metadata).await
    }

    async fn introduce(&self, to: ReplicaId) -> MetadataMap {
        let footprint = self.0.footprints().await.get(to.index()).copied();
        metadata::call(&self.0.peers(), to, footprint)
    }

    fn check_answer(&self, to: ReplicaId, answer: &MetadataMap) -> Result<(), AnswerError> {
        let them = metadata::read(answer, self.0.identity().replica)?;
        Ok(self.0.peers().check_predecessor(to, self.1, &them)?)
    }

    fn ended(&self, _: ReplicaId, _: &Status) {}

    fn rejection(&self) -> Option<Arc<str>> {
        self.0.rejection()
    }
}

#[cfg(test)]
mod tests;
