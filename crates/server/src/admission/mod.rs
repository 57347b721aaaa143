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
//! The same holds for a replica with an old copy of its data ([`history`](crate::net::handshake::history)). But the word of
//! a peer counts only if this replica accepts the peer. A stranger rejects every replica of the cluster, and
//! must not stop them. Its rejection is like one of the configuration: the majority decides.
//!
//! A rejected replica keeps dialling, and a peer that accepts the replica withdraws the rejection.
//! A cluster whose replicas all restart therefore recovers, even if an old process is still up for
//! a moment. If a majority of the replicas keeps rejecting one replica, the cluster continues
//! without it. The replica is then [excluded](MembershipStatus::Excluded), and its process should
//! end.
//!
//! `Peers` makes all these decisions, and has no I/O: see `verdicts`, `checks` and `changes`. This file only
//! shares it between tasks, and carries out its effects. `metadata` converts what it reads and says.

mod changes;
mod checks;
mod features;
mod metadata;
mod peers;
mod verdicts;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::metadata::MetadataMap;
use tracing::warn;

use crate::admission::peers::{Effect, NoTransactions, Peers};
use crate::net::handshake::history::{Footprint, KnownFeatures, Roster, Starts};
use crate::net::handshake::{Admitted, AnswerError, Handshake, Hello, LogIncarnation};
use crate::net::trouble::TroubleKind;
use epaxos_protocol::epoch::{self, Membership};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::quorum::ReplicaSet;
use epaxos_protocol::time::Time;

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

impl fmt::Debug for RejectionReporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RejectionReporter")
    }
}

/// A callback that receives the known incarnations of all peers whenever one is added. A replica
/// whose state survives its process must remember them as well.
pub struct PeerRecorder(Box<dyn Fn(KnownIncarnations) + Send + Sync>);

/// The known incarnations of peers.
pub type KnownIncarnations = Vec<(ReplicaId, LogIncarnation)>;

impl PeerRecorder {
    /// Returns a recorder that calls `record`.
    pub fn new(record: impl Fn(KnownIncarnations) + Send + Sync + 'static) -> Self {
        Self(Box::new(record))
    }
}

impl Default for PeerRecorder {
    fn default() -> Self {
        Self::new(|_| {})
    }
}

impl fmt::Debug for PeerRecorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PeerRecorder")
    }
}

/// A callback that stores the known features of all peers.
struct FeatureRecorder(Box<dyn Fn(KnownFeatures) + Send + Sync>);

impl fmt::Debug for FeatureRecorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FeatureRecorder")
    }
}

/// What the handshakes need from a replica with a data folder.
pub struct StoredPast {
    /// The footprints of all replicas in the stored state, at the start.
    pub at_start: Vec<Footprint>,
    /// Returns the present footprints. `None` if the replica has stopped.
    pub footprints: Box<dyn Fn() -> BoxFuture<'static, Option<Vec<Footprint>>> + Send + Sync>,
    /// Stores the known starts.
    pub record: Box<dyn Fn(Starts) + Send + Sync>,
}

impl fmt::Debug for StoredPast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoredPast").field("at_start", &self.at_start).finish_non_exhaustive()
    }
}

/// The handshakes of one replica. Cheap to clone; clones share their state.
#[derive(Clone, Debug)]
pub struct PeerAdmission(Arc<AdmissionState>);

#[derive(Debug)]
struct AdmissionState {
    identity: Hello,
    start: Instant,
    report: RejectionReporter,
    record: PeerRecorder,
    peers: Mutex<Peers>,
    /// What ends each open stream, by its number.
    ends: Mutex<BTreeMap<u64, CancellationToken>>,
    /// `None` without a data folder.
    stored: OnceLock<StoredPast>,
    record_features: OnceLock<FeatureRecorder>,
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
    pub fn new(identity: Hello, report: RejectionReporter) -> Self {
        Self::with_known_peers(identity, report, &[], PeerRecorder::default())
    }

    /// Like [`PeerAdmission::new`], for a replica that knows the incarnations of these peers, and
    /// records those that it learns.
    pub fn with_known_peers(
        identity: Hello,
        report: RejectionReporter,
        known: &[(ReplicaId, LogIncarnation)],
        record: PeerRecorder,
    ) -> Self {
        Self(Arc::new(AdmissionState {
            peers: Peers::new(identity.clone(), known).into(),
            identity,
            start: Instant::now(),
            report,
            record,
            ends: Mutex::default(),
            stored: OnceLock::new(),
            record_features: OnceLock::new(),
            status: watch::Sender::new(MembershipStatus::Member),
            waiting: watch::Sender::default(),
        }))
    }

    /// Lets the handshakes recognize old copies of data folders. `starts` are on the disk, and end with the
    /// present one. Call this once, before the first handshake.
    pub fn compare_past(&self, starts: Starts, past: StoredPast) {
        let mut peers = self.peers();
        (peers.transacting, peers.origin) = (starts.transacting, starts.origin);
        peers.starts = Some(starts);
        peers.at_start = past.at_start.get(self.identity().replica.index()).copied();
        self.0.stored.set(past).expect("a replica has one data folder");
    }

    /// Continues with the stored features of the peers, and records their changes. Call this once, before the first
    /// handshake.
    pub(crate) fn recall_features(
        &self,
        stored: KnownFeatures,
        record: impl Fn(KnownFeatures) + Send + Sync + 'static,
    ) {
        self.peers().features = stored;
        let recorder = FeatureRecorder(Box::new(record));
        self.0.record_features.set(recorder).expect("a replica has one data folder");
    }

    /// Takes over and stores the origin of a cluster. Call this only for a replica that executes nothing
    /// before it has installed a snapshot of that cluster.
    pub fn adopt_origin(&self, origin: Option<u64>) {
        self.decide(|peers| peers.set_origin(origin));
    }

    /// Returns the features of a peer. `None` before its first handshake.
    pub fn features_of(&self, peer: ReplicaId) -> Option<Vec<String>> {
        self.peers().features_of(peer).map(|names| names.iter().cloned().collect())
    }

    /// Returns whether each of these peers has named a feature.
    pub(crate) fn all_support(
        &self,
        mut peers: impl Iterator<Item = ReplicaId>,
        feature: &str,
    ) -> bool {
        peers.all(|peer| self.peers().supports(self.now(), peer, feature))
    }

    /// Excludes this replica from its cluster, for a reason of its own.
    pub fn exclude(&self, reason: Arc<str>) {
        self.0.status.send_replace(MembershipStatus::Excluded(reason));
    }

    /// Returns the data with which the replica identifies itself.
    pub fn identity(&self) -> &Hello {
        &self.0.identity
    }

    /// Returns the membership status and all its changes.
    pub fn membership(&self) -> watch::Receiver<MembershipStatus> {
        self.0.status.subscribe()
    }

    /// Returns the present footprints of all replicas. Empty without a data folder.
    async fn footprints(&self) -> Vec<Footprint> {
        let Some(stored) = self.0.stored.get() else { return Vec::new() };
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
                Effect::Warn(sentence) => warn!("{sentence}"),
                Effect::StorePeers(known) => (self.0.record.0)(known),
                Effect::StoreStarts(starts) => {
                    self.0.stored.get().inspect(|stored| (stored.record)(starts));
                }
                Effect::StoreFeatures(features) => {
                    self.0.record_features.get().inspect(|record| (record.0)(features));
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
    /// Records that all peers run in this process, and so have the features of this program.
    pub(crate) fn set_embedded(&self) {
        self.peers().is_embedded = true;
    }

    pub(crate) fn is_embedded(&self) -> bool {
        self.peers().is_embedded
    }

    pub(crate) fn follow(&self, own: Arc<Membership>, endpoints: &[String]) -> ReplicaSet {
        self.decide(|peers| peers.follow(own, endpoints))
    }

    pub(crate) fn enroll(&self, by: ReplicaId) -> Option<ReplicaSet> {
        self.decide(|peers| peers.enroll(by))
    }

    pub(crate) fn forget(&self, id: ReplicaId) {
        self.decide(|peers| peers.forget(id));
    }

    pub(crate) fn trouble_kind(&self, reason: &str) -> TroubleKind {
        self.peers().trouble_kind(reason)
    }

    pub(crate) fn expire(&self) {
        self.decide(|peers| peers.expire(self.now()));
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

    /// Whether the replica has left epoch 0. It then accepts only peers with all present features.
    pub(crate) fn has_changed(&self) -> bool {
        self.peers().place().epoch > 0
    }

    pub(crate) fn earlier_release(&self, kept: ReplicaSet) -> Option<ReplicaId> {
        self.peers().earlier_release(kept)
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
                from: Some(id),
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
        Ok(self.decide(|peers| peers.on_answer(to, them))?)
    }

    fn ended(&self, to: ReplicaId, status: &Status) {
        if let Some(objection) = metadata::objection(status, self.identity().replica) {
            self.decide(|peers| peers.on_objection(self.now(), to, objection));
        }
    }

    fn check_transactions(&self) -> Result<(), Status> {
        self.peers().check_transactions().map_err(|refusal| match refusal {
            NoTransactions::Earlier(why) => Status::unimplemented(why),
            NoTransactions::Unknown(why) => Status::unavailable(why),
        })
    }

    fn rejection(&self) -> Option<Arc<str>> {
        match &*self.0.status.borrow() {
            MembershipStatus::Member => None,
            MembershipStatus::Rejected(reason) | MembershipStatus::Excluded(reason) => {
                Some(reason.clone())
            }
        }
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
