//! The handshake of the proxies. Each proxy introduces itself as the replica that it stands for,
//! with the incarnation and the features of that replica, and
//! the endpoints in the configuration of the other
//! replica. A replica without an incarnation need not support handshakes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;
use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::{Code, Status};

use epaxos_files::config::Endpoint;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::peers::handshake::{
    Admitted, AnswerError, Handshake, Hello, LogIncarnation, REJECTION, SUPPORTS, is_absent,
};

/// The identities that the replicas have reported.
#[derive(Debug)]
pub(super) struct Introductions {
    /// The endpoints in the configuration of each replica.
    configurations: Vec<Arc<[String]>>,
    known: watch::Sender<Identities>,
}

#[derive(Clone, Debug)]
struct Identities {
    incarnations: Vec<Option<LogIncarnation>>,
    /// Whether a replica connected without an incarnation.
    some_anonymous: bool,
    /// The features that each replica has named.
    features: Vec<Option<AsciiMetadataValue>>,
    /// The rejections of connections, by sender and receiver.
    rejections: BTreeMap<(ReplicaId, ReplicaId), Status>,
}

impl Introductions {
    /// Starts without any identity, for proxies between replicas with these configurations.
    pub(crate) fn new(configurations: &[Vec<Endpoint>]) -> Self {
        let names = |endpoints: &Vec<Endpoint>| endpoints.iter().map(Endpoint::to_string).collect();
        let (known, _) = watch::channel(Identities {
            incarnations: vec![None; configurations.len()],
            some_anonymous: false,
            features: vec![None; configurations.len()],
            rejections: BTreeMap::new(),
        });
        Self { configurations: configurations.iter().map(names).collect(), known }
    }

    /// Forgets the identity of a replica, and all rejections from it or of it.
    pub(crate) fn forget(&self, replica: ReplicaId) {
        self.known.send_modify(|known| {
            known.incarnations[replica.index()] = None;
            known.rejections.retain(|(from, to), _| *from != replica && *to != replica);
        });
    }

    /// Returns the incarnation of a replica. Waits up to [`INCARNATION_TIMEOUT`] for it, or until a
    /// condition holds.
    async fn incarnation(
        &self,
        replica: ReplicaId,
        until: impl Fn(&Identities) -> bool,
    ) -> Option<LogIncarnation> {
        let mut known = self.known.subscribe();
        let is_known =
            |known: &Identities| known.incarnations[replica.index()].is_some() || until(known);
        timeout(INCARNATION_TIMEOUT, known.wait_for(is_known)).await.ok();
        self.known.borrow().incarnations[replica.index()]
    }
}

/// The handshakes of one proxy.
#[derive(Clone, Debug)]
pub(super) struct ProxyHandshake {
    me: ReplicaId,
    introductions: Arc<Introductions>,
}

impl ProxyHandshake {
    /// Returns the handshakes of the proxy for `me`.
    pub(crate) fn new(me: ReplicaId, introductions: Arc<Introductions>) -> Self {
        Self { me, introductions }
    }

    /// Returns the introduction of the replica to `other`.
    fn hello(&self, other: ReplicaId, incarnation: LogIncarnation) -> Hello {
        let endpoints = self.introductions.configurations[other.index()].clone();
        Hello { replica: self.me, endpoints, incarnation }
    }

    /// Writes an introduction, with the features of the replica in place of those of this program.
    fn write(&self, hello: &Hello, metadata: &mut MetadataMap) {
        hello.write(metadata);
        metadata.remove(SUPPORTS);
        if let Some(features) = &self.introductions.known.borrow().features[self.me.index()] {
            metadata.insert(SUPPORTS, features.clone());
        }
    }

    fn admitted(
        &self,
        from: Option<ReplicaId>,
        hello: Option<&Hello>,
        mut known: watch::Receiver<Identities>,
    ) -> Admitted {
        let mut answer = MetadataMap::new();
        if let Some(hello) = hello {
            self.write(hello, &mut answer);
        }
        let me = self.me;
        let ends = async move {
            let Some(from) = from else { return std::future::pending().await };
            let refused = known.wait_for(|known| known.rejections.contains_key(&(from, me))).await;
            refused.map_or(Ok(()), |known| Err(known.rejections[&(from, me)].clone()))
        };
        Admitted { from, answer, ends: Box::pin(ends), open: Box::new(()) }
    }
}

#[tonic::async_trait]
impl Handshake for ProxyHandshake {
    async fn admit(&self, metadata: &MetadataMap) -> Result<Admitted, Status> {
        let Introductions { configurations, known } = &*self.introductions;
        if is_absent(metadata) {
            known.send_if_modified(|known| !std::mem::replace(&mut known.some_anonymous, true));
            return Ok(self.admitted(None, None, known.subscribe()));
        }
        let them = Hello::parse(metadata);
        let them = them.map_err(|error| Status::invalid_argument(error.to_string()))?;
        let from = them.replica;
        if from.index() >= configurations.len() {
            return Err(Status::failed_precondition(format!("the cluster has no replica {from}")));
        }
        let checked = self.hello(from, NO_INCARNATION).check(&them, None);
        checked.map_err(|rejection| Status::failed_precondition(rejection.to_string()))?;
        known.send_if_modified(|known| {
            known.features[from.index()] = metadata.get(SUPPORTS).cloned();
            let incarnation = &mut known.incarnations[from.index()];
            incarnation.replace(them.incarnation) != Some(them.incarnation)
        });
        if let Some(refused) = known.borrow().rejections.get(&(from, self.me)) {
            return Err(refused.clone());
        }
        let known = known.subscribe();
        let incarnation = self.introductions.incarnation(self.me, |_| false).await;
        let some_anonymous = known.borrow().some_anonymous;
        let Some(incarnation) = incarnation.or(some_anonymous.then_some(NO_INCARNATION)) else {
            return Err(Status::unavailable(format!("{} has not started", self.me)));
        };
        Ok(self.admitted(Some(from), Some(&self.hello(from, incarnation)), known))
    }

    async fn introduce(&self, to: ReplicaId) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        let known = self.introductions.incarnation(self.me, |known| known.some_anonymous).await;
        if let Some(incarnation) = known {
            self.write(&self.hello(to, incarnation), &mut metadata);
        }
        metadata
    }

    /// A replica without support for handshakes may send no response headers before its first
    /// message.
    fn waits_for_answer(&self) -> bool {
        false
    }

    fn check_answer(&self, to: ReplicaId, _answer: &MetadataMap) -> Result<(), AnswerError> {
        let known = &self.introductions.known;
        known.send_if_modified(|known| known.rejections.remove(&(self.me, to)).is_some());
        Ok(())
    }

    fn ended(&self, to: ReplicaId, status: &Status) {
        if status.code() == Code::FailedPrecondition && status.metadata().contains_key(REJECTION) {
            let known = &self.introductions.known;
            known.send_modify(|known| drop(known.rejections.insert((self.me, to), status.clone())));
        }
    }

    fn rejection(&self) -> Option<Arc<str>> {
        None
    }
}

/// The incarnation of a replica that reports none.
const NO_INCARNATION: LogIncarnation = LogIncarnation(0);

/// The time limit for a replica to report its incarnation.
const INCARNATION_TIMEOUT: Duration = Duration::from_secs(3);
