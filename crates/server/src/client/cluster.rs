//! A client of a whole cluster, which follows its members.

use std::pin::pin;
use std::time::Duration;

use futures::FutureExt;
use futures::future::RemoteHandle;
use tokio::time::{Instant, sleep};

use crate::client::discovery::{LOOKUP_TIMEOUT, Survey};
use crate::client::failover::{PATIENCE, is_complete, propose_at_any};
use crate::client::{ClientError, NamedClient};
use crate::net::client::Answered;
use crate::security::credentials::Credentials;
use crate::world;
use epaxos_protocol::terms::command::{Command, Outcome};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// A client of all members. It asks for them when a request is slow, and now and then while it is in use.
#[derive(Debug)]
pub struct ClusterClient {
    configured: Vec<String>,
    credentials: Option<Credentials>,
    timeout: Duration,
    clients: Vec<NamedClient>,
    /// The IDs at whose addresses a replica of another cluster runs.
    strangers: ReplicaSet,
    /// The replica that has answered last.
    last: usize,
    next_number: Option<u64>,
    /// When the last lookup in the background began, and its task.
    lookup: (Instant, Option<RemoteHandle<Option<Directory>>>),
}

/// The addresses of the members, and the IDs whose address is foreign.
type Directory = (Vec<String>, ReplicaSet);

type Answer = Result<(usize, Answered), ClientError>;

impl ClusterClient {
    /// Creates a client that begins with these endpoints, R0 first, and waits `timeout` for each answer. It
    /// connects on first use. Call this on a runtime.
    pub fn connect(
        endpoints: &[String],
        credentials: Option<&Credentials>,
        timeout: Duration,
    ) -> Result<Self, ClientError> {
        let (configured, credentials) = (endpoints.to_vec(), credentials.cloned());
        let lookup = (Instant::now(), None);
        let mut client = Self {
            configured,
            credentials,
            timeout,
            clients: Vec::new(),
            strangers: ReplicaSet::NONE,
            last: 0,
            next_number: None,
            lookup,
        };
        client.follow(&(endpoints.to_vec(), ReplicaSet::NONE))?;
        Ok(client)
    }

    /// Returns the addresses of the members that it knows.
    pub fn endpoints(&self) -> Vec<String> {
        self.clients.iter().map(|client| client.endpoint.to_string()).collect()
    }

    /// Proposes the command of a named client at one replica, or else [at any](super::propose_at_any). Returns the
    /// replica that has answered, and the outcome.
    pub async fn propose(
        &mut self,
        at: Option<ReplicaId>,
        command: &Command,
    ) -> Result<(ReplicaId, Outcome), ClientError> {
        let (index, answer) = self.call(at, command).await?;
        Ok((ReplicaId::from_index(index), answer.outcome))
    }

    /// Like [`propose`](Self::propose), for a command that nobody has sent before. If its number is too low for
    /// its key, and it certainly had no effect, raises that number and sends it again.
    pub async fn propose_new(
        &mut self,
        at: Option<ReplicaId>,
        command: &mut Command,
    ) -> Result<(ReplicaId, Outcome), ClientError> {
        loop {
            let (index, Answered { outcome, next_number }) = self.call(at, command).await?;
            match next_number.filter(|next| *next > command.request.number) {
                Some(next) => command.request.number = next,
                None => return Ok((ReplicaId::from_index(index), outcome)),
            }
        }
    }

    /// Returns a number that would do for a new request, if the last answer was unknown and has named one.
    pub fn next_number(&self) -> Option<u64> {
        self.next_number
    }

    async fn call(&mut self, at: Option<ReplicaId>, command: &Command) -> Answer {
        self.follow_in_background()?;
        let (known, last) = (self.clients.clone(), self.last);
        let mut first = pin!(attempt(&known, self.strangers, at, last, command));
        let (index, answer) = tokio::select! {
            biased;
            answer = &mut first => answer?,
            endpoints = self.other_members(at) => {
                self.follow(&endpoints)?;
                let second = pin!(attempt(&self.clients, self.strangers, at, last, command));
                let (answer, other) = futures::future::select(first, second).await.factor_first();
                let (index, answer) = better(answer, other, command).await?;
                (index, answer.repeated_if(true))
            }
        };
        (self.last, self.next_number) = (index, answer.next_number);
        Ok((index, answer))
    }

    /// Completes when the members have another address for a request.
    async fn other_members(&self, at: Option<ReplicaId>) -> Directory {
        let known = self.endpoints();
        let is_new = |(found, _): &Directory| match at {
            Some(id) => found.get(id.index()).is_some_and(|it| Some(it) != known.get(id.index())),
            None => found.iter().any(|it| !known.contains(it)),
        };
        loop {
            sleep(PATIENCE.min(self.timeout / 4)).await;
            if let Some(found) = self.look_up().await.filter(is_new) {
                return found;
            }
        }
    }

    fn look_up(&self) -> impl Future<Output = Option<Directory>> + use<> {
        let (configured, known) = (self.configured.clone(), self.endpoints());
        let credentials = self.credentials.clone();
        async move {
            let survey =
                Survey::take(&[&configured, &known], credentials.as_ref(), LOOKUP_TIMEOUT).await;
            survey.latest().map(|_| survey.directory(&known))
        }
    }

    /// Without this, all known replicas could leave one by one, and no request would ever be slow before that.
    fn follow_in_background(&mut self) -> Result<(), ClientError> {
        if let Some(found) = self.lookup.1.as_mut().and_then(FutureExt::now_or_never) {
            self.lookup.1 = None;
            found.iter().try_for_each(|endpoints| self.follow(endpoints))?;
        }
        if self.lookup.1.is_none() && self.lookup.0.elapsed() >= LOOKUP_INTERVAL {
            let (task, found) = self.look_up().remote_handle();
            world::spawn(task);
            self.lookup = (Instant::now(), Some(found));
        }
        Ok(())
    }

    fn follow(&mut self, (endpoints, strangers): &Directory) -> Result<(), ClientError> {
        let connect = |endpoint: &String| {
            if let Some(known) = self.clients.iter().find(|it| *it.endpoint == **endpoint) {
                return Ok(known.clone());
            }
            // Each command brings its own name.
            let client = NamedClient::connect(endpoint, "", self.credentials.as_ref())?;
            Ok(client.with_timeout(self.timeout).telling_deadline())
        };
        self.clients = endpoints.iter().map(connect).collect::<Result<_, ClientError>>()?;
        self.strangers = *strangers;
        Ok(())
    }
}

async fn attempt(
    clients: &[NamedClient],
    strangers: ReplicaSet,
    at: Option<ReplicaId>,
    last: usize,
    command: &Command,
) -> Answer {
    let Some(id) = at else {
        let ids: Vec<_> = ReplicaSet::all(clients.len())
            .without(strangers)
            .iter()
            .map(ReplicaId::index)
            .collect();
        let usable: Vec<_> = ids.iter().map(|id| clients[*id].clone()).collect();
        let first = ids.partition_point(|id| *id < last).checked_rem(ids.len());
        let first = first.ok_or(ClientError::NoReplica(Vec::new()))?;
        let (index, answer) = propose_at_any(&usable, first, command).await?;
        return Ok((ids[index], answer));
    };
    let client = clients
        .get(id.index())
        .filter(|_| !strangers.contains(id))
        .ok_or(ClientError::NoMember(id))?;
    Ok((id.index(), client.call(command).await?))
}

/// Returns the result of two attempts, of which one has ended.
async fn better(answer: Answer, other: impl Future<Output = Answer>, command: &Command) -> Answer {
    match answer {
        Ok((_, ref first)) if is_complete(&first.outcome) => answer,
        Ok(_) => match other.await {
            Ok(other) if is_complete(&other.1.outcome) => Ok(other),
            _ => answer,
        },
        Err(ClientError::Unsure(_)) => answer,
        Err(error) if command.operation.is_write() => Err(ClientError::Unsure(Box::new(error))),
        Err(_) => answer,
    }
}

/// The time between two lookups of a client whose requests succeed.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(5);
