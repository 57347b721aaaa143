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

mod changes;
mod checks;
mod peers;

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use tracing::warn;

use crate::admission::peers::{Introduction, Peer, PeerRejection, Peers, Stream};
use crate::net::handshake::history::{FEATURES, Footprint, Starts};
use crate::net::handshake::{
    Admitted, AnswerError, COPY, Handshake, Hello, HelloError, KNOWN_AS, LogIncarnation, MOVED,
    OUTDATED, REJECTION, REMOVED, REPLICAS, RESTARTED, Rejection, SECOND, insert,
};
use epaxos_protocol::epoch::Standing;
use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::quorum::ReplicaSet;

pub use self::peers::MembershipStatus;

const LOG_TARGET: &str = "epaxos_tui::net::handshake::admission";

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
        Self::new(|message| warn!(target: LOG_TARGET, "{message}"))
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
    report: RejectionReporter,
    record: PeerRecorder,
    peers: Mutex<Peers>,
    /// `None` without a data folder.
    stored: OnceLock<StoredPast>,
    status: watch::Sender<MembershipStatus>,
    /// See [`PeerAdmission::waiting`].
    waiting: watch::Sender<ReplicaSet>,
}

/// An open stream from a peer. Dropping it records the end of the stream.
struct OpenStream(PeerAdmission, Arc<Introduction>);

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.0.peers().streams.retain(|stream| !Arc::ptr_eq(&stream.caller, &self.1));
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
        // A peer with another configuration may have an id that this cluster does not have, such as
        // R8.
        let mut peers = vec![Peer::default(); REPLICAS_MAX];
        for (id, incarnation) in known {
            peers[id.index()].incarnation = Some(*incarnation);
        }
        let (status, _) = watch::channel(MembershipStatus::Member);
        let peers = Mutex::new(Peers { all: peers, ..Peers::default() });
        let (stored, waiting) = Default::default();
        Self(Arc::new(AdmissionState { identity, report, record, peers, stored, status, waiting }))
    }

    /// Lets the handshakes recognize old copies of data folders. `starts` are on the disk, and end with the
    /// present one. Call this once, before the first handshake.
    pub fn compare_past(&self, starts: Starts, past: StoredPast) {
        self.peers().transacting = starts.transacting;
        self.peers().origin = starts.origin;
        self.peers().starts = Some(starts);
        self.0.stored.set(past).expect("a replica has one data folder");
    }

    /// Takes over and stores the origin of a cluster. Call this only for a replica that executes nothing
    /// before it has installed a snapshot of that cluster.
    pub fn adopt_origin(&self, origin: Option<u64>) {
        self.set_origin(&mut self.peers(), origin);
    }

    fn set_origin(&self, peers: &mut Peers, origin: Option<u64>) {
        peers.origin = origin;
        if let (Some(starts), Some(stored)) = (&mut peers.starts, self.0.stored.get()) {
            starts.origin = origin;
            (stored.record)(starts.clone());
        }
    }

    /// Records that all peers run in this process, and so have the features of this program.
    pub(crate) fn set_embedded(&self) {
        self.peers().is_embedded = true;
    }

    /// Returns whether all peers run in this process.
    pub(crate) fn is_embedded(&self) -> bool {
        self.peers().is_embedded
    }

    /// Returns the features of a peer. `None` before its first handshake.
    pub fn features_of(&self, peer: ReplicaId) -> Option<Vec<String>> {
        self.peers().all[peer.index()].supports.clone()
    }

    /// Excludes this replica from its cluster, for a reason of its own.
    pub fn exclude(&self, reason: Arc<str>) {
        self.0.status.send_replace(MembershipStatus::Excluded(reason));
    }

    /// Records what an accepted peer has said.
    fn learn(&self, peers: &mut Peers, them: &Introduction) {
        let (id, history) = (them.hello.replica, &them.history);
        peers.has_spoken = true;
        // Until an epoch names a joining replica, it has nothing in common with the cluster.
        if them.place().is_joining() || peers.roster(self.identity()).is_empty() {
            return;
        }
        let supports: Vec<_> = history.supports.iter().cloned().collect();
        let lacking: Vec<_> =
            FEATURES.into_iter().filter(|it| !history.supports.contains(*it)).collect();
        let before = peers.all[id.index()].supports.replace(supports.clone());
        if before != Some(supports) && !lacking.is_empty() {
            warn!(target: LOG_TARGET, "{id} runs an earlier release, without these features: {}", lacking.join(", "));
        }
        // The features reach the disk first: a stored incarnation without them means an earlier release.
        if peers.learn_transacting(self.identity(), them)
            && let (Some(starts), Some(stored)) = (&mut peers.starts, self.0.stored.get())
        {
            starts.transacting = peers.transacting;
            (stored.record)(starts.clone());
        }
        self.learn_roster(peers, them);
    }

    fn learn_roster(&self, peers: &mut Peers, them: &Introduction) {
        if peers.learn_roster(self.identity(), &them.history.roster) {
            let known = ReplicaId::all(REPLICAS_MAX).zip(&peers.all);
            let known = known.filter_map(|(id, peer)| Some((id, peer.incarnation?)));
            (self.0.record.0)(known.collect());
        }
    }

    /// Records the last start of a peer that has accepted this replica. Before that, the peer may still find
    /// its data outdated. Its true folder would then lack the recorded start.
    fn learn_start(&self, peers: &mut Peers, them: &Introduction) {
        let (id, holder) = (them.hello.replica, them.place().incarnation);
        if peers.holder(id) == Some(holder)
            && let (Some(starts), Some(stored)) = (&mut peers.starts, self.0.stored.get())
            && let Some(last) = them.history.starts.last()
            && starts.set_holder(id, holder) | starts.learn(id, *last)
        {
            (stored.record)(starts.clone());
        }
    }

    /// Checks a peer, and checks this replica against the footprint at the peer. `own` is the present
    /// footprint of this replica, if it was taken after the peer's.
    fn check(
        &self,
        peers: &mut Peers,
        them: &Introduction,
        own: Option<&Footprint>,
    ) -> Result<(), Rejection> {
        let (me, id) = (self.identity(), them.hello.replica);
        peers.all[id.index()].introduced = Some(them.clone());
        peers.note_displacement(me, them)?;
        peers.check(me, them)?;
        // The replica may have used slots again since its start, but no peer knows that yet.
        let at_start = self.0.stored.get().filter(|_| !peers.has_spoken);
        let own = at_start.map(|stored| &stored.at_start[me.replica.index()]).or(own);
        let own = own.filter(|own| own.place.incarnation == peers.place().incarnation);
        let knows_me = !peers.place().is_founder()
            || them.history.roster.0[me.replica.index()] == Some(me.incarnation);
        let footprints = own.zip(them.history.footprint.as_ref()).filter(|_| knows_me);
        let evidence = footprints.and_then(|(own, known)| own.lacks(me.replica, id, known));
        let knows_more = &mut peers.all[id.index()].knows_more;
        *knows_more = knows_more.take().or(evidence.map(|it| Rejection::Outdated(me.replica, it)));
        knows_more.clone().map_or(Ok(()), Err)
    }

    /// Returns the present footprints of all replicas. Empty without a data folder.
    async fn footprints(&self) -> Vec<Footprint> {
        let Some(stored) = self.0.stored.get() else { return Vec::new() };
        (stored.footprints)().await.unwrap_or_default()
    }

    /// Returns the data with which the replica identifies itself.
    pub fn identity(&self) -> &Hello {
        &self.0.identity
    }

    /// Returns the membership status and all its changes.
    pub fn membership(&self) -> watch::Receiver<MembershipStatus> {
        self.0.status.subscribe()
    }

    fn peers(&self) -> MutexGuard<'_, Peers> {
        self.0.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reports that `by` rejects `target`, unless the last report said the same.
    fn report(&self, peer: &mut Peer, by: ReplicaId, target: ReplicaId, why: &dyn fmt::Display) {
        let message = format!("{by} rejects {target}: {why}");
        let reported = &mut peer.reported[usize::from(target == self.identity().replica)];
        if reported.as_ref() != Some(&message) {
            (self.0.report.0)(&message);
            *reported = Some(message);
        }
    }

    /// Rejects the replica `them`. Returns the status for the caller.
    fn reject(&self, peers: &mut Peers, them: ReplicaId, rejection: &Rejection) -> Status {
        let me = self.identity().replica;
        let is_own = matches!(rejection, Rejection::Outdated(id, _) | Rejection::Displaced(id, _) if *id == me);
        let (by, target) = if is_own { (them, me) } else { (me, them) };
        self.report(&mut peers.all[them.index()], by, target, rejection);
        self.update_status(peers);
        let mut status = Status::failed_precondition(rejection.to_string());
        *status.metadata_mut() = peers.metadata(self.identity(), None);
        // The word of a replica that is no member must stop nobody.
        if !is_own && peers.membership().is_member() {
            insert(status.metadata_mut(), REJECTION, rejection.kind());
        }
        status
    }

    /// Updates the membership status.
    fn update_status(&self, peers: &Peers) {
        let status = peers.status(self.identity());
        self.0.status.send_if_modified(|before| {
            let changed = *before != status && !matches!(before, MembershipStatus::Excluded(_));
            if changed {
                *before = status;
            }
            changed
        });
    }
}

#[tonic::async_trait]
impl Handshake for PeerAdmission {
    async fn admit(&self, metadata: &MetadataMap) -> Result<Admitted, Status> {
        let me = self.identity();
        let malformed = |error: HelloError| Status::invalid_argument(error.to_string());
        let them = Introduction::parse(metadata, me.replica).map_err(malformed)?;
        let (id, footprints) = (them.hello.replica, self.footprints().await);
        let mut peers = self.peers();
        // Only a later epoch can have news for a removed replica: it may name it again.
        if let Standing::Removed(by) = &peers.membership().standing
            && !peers.is_embedded
            && them.place().epoch <= by.number
        {
            return Err(Status::failed_precondition(
                Rejection::Removed(me.replica, by.number).to_string(),
            ));
        }
        let checked = peers
            .check_single(&them)
            .and_then(|()| self.check(&mut peers, &them, footprints.get(me.replica.index())));
        if let Err(rejection) = checked {
            return Err(self.reject(&mut peers, id, &rejection));
        }
        if let Some(reason) = peers.outdated(me) {
            return Err(Status::failed_precondition(&*reason));
        }
        if peers.is_denied_by(me, &them) {
            // The caller will reject this replica when it reads the answer. Do not record its
            // incarnation: the caller may be an old process from before a restart of the whole
            // cluster.
            let (answer, ends) = (peers.metadata(me, None), Box::pin(std::future::ready(Ok(()))));
            return Ok(Admitted { from: Some(id), answer, ends, open: Box::new(()) });
        }
        self.learn(&mut peers, &them);
        self.update_status(&peers);
        let (caller, end) = (Arc::new(them), CancellationToken::new());
        peers.streams.push(Stream { caller: caller.clone(), end: end.clone() });
        let answer = peers.metadata(me, footprints.get(id.index()).copied());
        let open = Box::new(OpenStream(self.clone(), caller));
        Ok(Admitted { from: Some(id), answer, ends: end.cancelled_owned().map(Ok).boxed(), open })
    }

    async fn introduce(&self, to: ReplicaId) -> MetadataMap {
        let footprint = self.footprints().await.get(to.index()).copied();
        let mut peers = self.peers();
        peers.all[to.index()].answered = None;
        peers.end_former_streams();
        let mut metadata = peers.metadata(self.identity(), footprint);
        if let Some(incarnation) = peers.known_as(to) {
            insert(&mut metadata, KNOWN_AS, &incarnation.to_string());
        }
        metadata
    }

    fn check_answer(&self, to: ReplicaId, answer: &MetadataMap) -> Result<(), AnswerError> {
        let me = self.identity().replica;
        let them = Introduction::parse(answer, me)?;
        let (found, mut peers) = (them.hello.replica, self.peers());
        let checked = if found == to {
            self.check(&mut peers, &them, None)
        } else {
            let misdirected = Rejection::Misdirected { expected: to, found };
            peers.hello(self.identity()).check(&them.hello, None).and(Err(misdirected))
        };
        if let Err(rejection) = checked {
            self.reject(&mut peers, to, &rejection);
            return Err(rejection.into());
        }
        self.learn(&mut peers, &them);
        self.learn_start(&mut peers, &them);
        // The process at the endpoint of the member is the true one.
        for stream in
            peers.streams.iter().filter(|it| peers.own.is_some() && it.caller.is_twin_of(&them))
        {
            stream.end.cancel();
        }
        let waits = them.place().is_joining() && peers.holder(to) != Some(them.place().incarnation);
        self.set_waiting(to, waits && !peers.is_embedded);
        let peer = &mut peers.all[to.index()];
        (peer.reported, peer.accepted, peer.answered) = ([None, None], true, Some(them));
        // An empty replica cannot refute the evidence of its predecessor.
        if peer.rejection.take_if(|it| !(waits && it.is_outdated)).is_some() {
            (self.0.report.0)(&format!("{to} accepts {me}"));
        }
        self.update_status(&peers);
        Ok(())
    }

    fn ended(&self, to: ReplicaId, status: &Status) {
        let (metadata, me) = (status.metadata(), self.identity().replica);
        let kind = metadata.get(REJECTION).and_then(|kind| kind.to_str().ok());
        let (Code::FailedPrecondition, Some(kind)) = (status.code(), kind) else { return };
        let replicas = metadata.get(REPLICAS).and_then(|it| it.to_str().ok()?.parse().ok());
        let mut peers = self.peers();
        let (has_changed, is_joining) = (peers.own.is_some(), peers.place().is_joining());
        let by = Introduction::parse(metadata, me).ok();
        if let Some(Err(own)) = by.as_ref().map(|by| peers.note_displacement(self.identity(), by)) {
            self.reject(&mut peers, to, &own);
            return;
        }
        let peer = &mut peers.all[to.index()];
        if has_changed && !by.as_ref().is_some_and(Introduction::follows_changes) {
            return self.report(peer, me, to, &Rejection::Earlier(to));
        }
        self.report(peer, to, me, &status.message());
        if is_joining && kind != OUTDATED {
            return;
        }
        // A moved, removed or copied replica waits for its operator. A loop of restarts would not help.
        let before = peer.rejection.as_ref().filter(|_| ![MOVED, REMOVED, COPY].contains(&kind));
        let last = Instant::now();
        peer.rejection = Some(PeerRejection {
            reason: status.message().into(),
            incarnation: [RESTARTED, SECOND, OUTDATED, REMOVED, COPY].contains(&kind),
            is_outdated: kind == OUTDATED,
            by: by.or(peer.introduced.clone()),
            replicas: replicas.unwrap_or(usize::MAX),
            first: before.map_or(last, |rejection| rejection.first),
            last,
        });
        peer.accepted = false;
        self.update_status(&peers);
    }

    fn check_transactions(&self) -> Result<(), Status> {
        self.peers().check_transactions(self.identity())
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

#[cfg(test)]
mod tests;
