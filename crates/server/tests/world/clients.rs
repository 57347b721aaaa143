//! The clients of a run, and the history of their calls.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_analysis::check::client_history::{ClientCall, ClientHistory};
use epaxos_analysis::check::linearization::{Call, OrderVerdict};
use epaxos_protocol::node::WatchUpdate;
use epaxos_protocol::terms::command::{
    Command, Key, Listing, Operation, Outcome, Page, RequestId, Transaction, Value,
};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::list_all::list_all;
use epaxos_server::net::client::{CallError, Connection, WatchConnection};
use epaxos_server::net::formats::limits::{BATCH_BYTES_MAX, BATCH_MAX};
use epaxos_server::net::service::diagnostics::diagnose;
use epaxos_server::net::service::health::Health;
use epaxos_server::{ClientError, ClusterClient};
use fastrand::Rng;
use futures::StreamExt;
use tokio::time::{sleep, timeout};

use crate::log::tell;
use crate::network::{Host, address};

/// The keys of the history, with their values.
pub type Contents = BTreeMap<Key, Value>;

/// The first letter of these keys.
pub const PREFIX: &str = "k";

/// A watch must show a write within so many seconds of its answer, or end.
const STALE_SECONDS: usize = 15;

/// The calls of all clients. Clones share them.
#[derive(Clone, Default)]
pub struct History(Arc<Mutex<(u64, ClientHistory)>>);

impl History {
    /// Records a request. Returns its command, and its place in the history.
    fn ask(&self, client: &str, operation: impl FnOnce(&str) -> Operation) -> (Command, usize) {
        let (clock, ClientHistory { calls, .. }) = &mut *self.0.lock().unwrap();
        *clock += 1;
        let (request, operation) =
            (RequestId::named(client, *clock), operation(&format!("{clock:06}")));
        let call =
            Call { operation: operation.clone(), asked: *clock, answer: None, hint: usize::MAX };
        calls.push(ClientCall {
            request: request.clone(),
            replica: ReplicaId(0),
            call,
            condition: None,
        });
        (Command { request, operation }, calls.len() - 1)
    }

    fn answer(&self, place: usize, outcome: &Outcome) {
        let (clock, ClientHistory { calls, .. }) = &mut *self.0.lock().unwrap();
        *clock += 1;
        if *outcome != Outcome::Unknown {
            calls[place].call.answer = Some((*clock, outcome.clone()));
        }
    }

    /// Repeats one request at a host until the replica answers it. `None` if its store is full.
    pub async fn call(
        self,
        host: Host,
        operation: impl FnOnce(&str) -> Operation,
    ) -> Option<Outcome> {
        let name = format!("probe-{}", self.0.lock().unwrap().0);
        let ((command, place), connection) = (self.ask(&name, operation), connect(host));
        loop {
            match connection.propose(&command).await {
                Ok(outcome) => {
                    self.answer(place, &outcome);
                    return Some(outcome);
                }
                Err(CallError::Rejected(why)) if why.contains("no room") => return None,
                Err(_) => sleep(Duration::from_millis(200)).await,
            }
        }
    }

    /// Returns the keys of the history, as a replica lists them.
    pub async fn list(self, host: Host) -> Contents {
        match self.call(host, |_| Listing::of(PREFIX).into()).await {
            Some(Outcome::Listed(page)) => page.entries.iter().cloned().collect(),
            other => panic!("a list has the answer {other:?}"),
        }
    }

    pub fn answers(&self) -> usize {
        self.0.lock().unwrap().1.calls.iter().filter(|it| it.call.answer.is_some()).count()
    }

    /// Returns a key whose value in `contents` had been overwritten at this time of the history.
    fn overwritten(&self, contents: &Contents, time: u64) -> Option<Key> {
        let history = &self.0.lock().unwrap().1;
        let calls = || history.calls.iter().map(|entry| &entry.call);
        let end = |call: &Call| call.answer.as_ref().map_or(u64::MAX, |(time, _)| *time);
        let last_puts: BTreeMap<_, _> = calls()
            .filter(|call| end(call) <= time && matches!(call.operation, Operation::Put(..)))
            .map(|call| (call.operation.key(), call.asked))
            .filter(|(key, _)| key.starts_with(PREFIX))
            .collect();
        let is_explained = |key: &Key, since: u64| {
            let leaves_value =
                |operation: &Operation| operation.change() == Some((key, contents.get(key)));
            calls().filter(|call| end(call) > since).any(|call| match &call.operation {
                Operation::Transaction(swap) => swap.operations().any(leaves_value),
                operation => leaves_value(operation),
            })
        };
        last_puts
            .into_iter()
            .find(|(key, since)| !is_explained(key, *since))
            .map(|(key, _)| key.clone())
    }

    /// Returns whether the checker has found an order of all calls, or else the answer that none explains.
    /// The ranks of the requests only speed the search up.
    pub fn check(&self, ranks: &BTreeMap<RequestId, usize>) -> Result<bool, String> {
        let history = &mut self.0.lock().unwrap().1;
        for ClientCall { request, call, .. } in &mut history.calls {
            call.hint = ranks.get(request).copied().unwrap_or(usize::MAX);
        }
        let verdicts = history.verdicts();
        match verdicts.iter().find(|it| it.verdict == OrderVerdict::Violated) {
            Some(violated) => Err(history.describe(violated).join("\n")),
            None => Ok(verdicts.iter().all(|it| it.verdict == OrderVerdict::Holds)),
        }
    }
}

pub fn connect(host: Host) -> Connection {
    Connection::new(&address(host), None).unwrap()
}

pub fn key(number: usize) -> String {
    format!("{PREFIX}{number}")
}

/// A client of the whole cluster that makes one call after another, and repeats each until it is answered.
#[derive(Clone)]
pub struct Worker {
    pub name: String,
    /// The only replica that it calls, if any.
    pub at: Option<ReplicaId>,
    pub keys: usize,
    /// The longest pause between two calls, in milliseconds.
    pub pause: u64,
    /// Whether it also swaps and lists.
    pub ties_keys: bool,
    /// The configuration that the operator has last written.
    pub config: Arc<Mutex<Vec<String>>>,
    pub history: History,
}

impl Worker {
    pub async fn run(self, mut rng: Rng) {
        let connect = || {
            ClusterClient::connect(&self.config.lock().unwrap(), None, Duration::from_secs(5))
                .unwrap()
        };
        let (mut client, mut seen) = (connect(), None);
        loop {
            let (command, place) =
                self.history.ask(&self.name, |value| self.choose(value, seen.clone(), &mut rng));
            let mut paged = None;
            if matches!(command.operation, Operation::List(_)) && place.is_multiple_of(2) {
                let endpoints = client.endpoints();
                let list = list_in_pages(&endpoints[place % endpoints.len()]);
                paged = timeout(Duration::from_secs(1), list).await.ok().flatten();
            }
            let outcome = loop {
                if let Some(outcome) = paged {
                    break outcome;
                }
                match client.propose(self.at, &command).await {
                    Ok((_, outcome)) => break outcome,
                    Err(ClientError::NoReplica(_) | ClientError::NoMember(_)) => client = connect(),
                    Err(_) => {}
                }
                sleep(Duration::from_millis(300)).await;
            };
            self.history.answer(place, &outcome);
            seen = outcome.value().cloned().or(seen);
            sleep(Duration::from_millis(rng.u64(..=self.pause))).await;
        }
    }

    fn choose(&self, value: &str, seen: Option<Value>, rng: &mut Rng) -> Operation {
        let key = key(rng.usize(..self.keys));
        match rng.u8(..if self.ties_keys { 12 } else { 9 }) {
            0..5 => Operation::put(&key, value),
            5..8 => Operation::get(&key),
            8 => Operation::delete(&key),
            9 | 10 => {
                Transaction::swap(key.as_str().into(), seen, Some(value.as_bytes().into())).into()
            }
            _ => Listing::of(PREFIX).into(),
        }
    }
}

/// Lists the keys of the history with one on each page. Together, the pages must look like a single list.
async fn list_in_pages(endpoint: &str) -> Option<Outcome> {
    let mut pages =
        list_all(endpoint, &Listing { limit: 1, ..Listing::of(PREFIX) }, None).await.ok()?;
    let mut whole = Page::default();
    loop {
        let page = pages.next().await?.ok()?;
        whole.entries.extend(page.entries);
        if !page.has_more {
            return Some(Outcome::Listed(whole.into()));
        }
    }
}

/// Returns a batch of puts whose keys and values have `bytes` together. They are no part of the history.
pub fn large_batch(count: usize, bytes: usize) -> Vec<Command> {
    let value = Value::from(vec![b'v'; bytes / count - "big0000".len()]);
    let put = |number| Operation::Put(format!("big{number:04}").into(), value.clone());
    (0..count).map(put).map(anonymous).collect()
}

pub fn anonymous(operation: Operation) -> Command {
    Command { request: RequestId::anonymous(ReplicaId(0), 0), operation }
}

/// Sends puts at once on one connection. Returns how many succeed.
pub async fn flood(host: Host, count: usize, bytes: usize) -> usize {
    let (connection, put) = (connect(host), anonymous(Operation::put("flood", &"v".repeat(bytes))));
    let answers = futures::future::join_all((0..count).map(|_| connection.propose(&put))).await;
    answers.iter().flatten().count()
}

/// Sends a batch at or near the limits.
pub async fn be_greedy(host: Host, mut rng: Rng) {
    let count = [8, 64, BATCH_MAX][rng.usize(..3)];
    let bytes = BATCH_BYTES_MAX >> [0, 0, 4][rng.usize(..3)];
    connect(host).propose_batch(&large_batch(count, bytes)).await.ok();
}

/// Asks for many answers and for a watch, and reads neither.
pub async fn stall(host: Host) {
    let watching = WatchConnection::new(&address(host), None).unwrap();
    let gets = futures::stream::iter(0..50).map(|number| (number, Operation::get("big0000")));
    let connection = connect(host);
    let _unread = (connection.propose_stream(gets).await, watching.watch("").await);
    std::future::pending::<()>().await;
}

/// The copy of the keys that a watch keeps, or `None` unless it is current. Clones share it.
#[derive(Clone, Default)]
pub struct WatchedCopy(Arc<Mutex<Option<Contents>>>);

impl WatchedCopy {
    pub fn get(&self) -> Option<Contents> {
        self.0.lock().unwrap().clone()
    }

    /// Follows one watch. Returns why it has ended.
    pub async fn follow(&self, host: Host) -> CallError {
        let connection = WatchConnection::new(&address(host), None).unwrap();
        let following = async {
            let (mut updates, mut contents, mut is_current) =
                (connection.watch(PREFIX).await?, Contents::new(), false);
            while let Some(update) = updates.next().await {
                match update? {
                    WatchUpdate::Reset(_) => (contents, is_current) = (Contents::new(), false),
                    WatchUpdate::State(entries) => contents.extend(entries),
                    WatchUpdate::Current => is_current = true,
                    WatchUpdate::Changes(changes) => {
                        for change in changes {
                            contents.remove(&change.key);
                            contents.extend(change.value.map(|value| (change.key, value)));
                        }
                    }
                }
                *self.0.lock().unwrap() = is_current.then(|| contents.clone());
            }
            Ok(())
        };
        let error = following.await.expect_err("only an error ends a watch");
        *self.0.lock().unwrap() = None;
        error
    }

    /// Completes when the copy counts as current, but lacks a write that was answered long ago.
    pub async fn until_stale(self, host: Host, history: History) -> String {
        let mut times = VecDeque::from([0; STALE_SECONDS]);
        loop {
            sleep(Duration::from_secs(1)).await;
            times.push_back(history.0.lock().unwrap().0);
            let then = times.pop_front().unwrap();
            if let Some(key) = self.get().and_then(|contents| history.overwritten(&contents, then))
            {
                let why =
                    format!("the watch of h{host} lacks a write of {key} after {STALE_SECONDS} s");
                tell(&why);
                return why;
            }
        }
    }

    /// Follows one watch after another.
    pub async fn keep(self, host: Host) {
        loop {
            self.follow(host).await;
            sleep(Duration::from_secs(1)).await;
        }
    }
}

/// Returns why the replica on a host is not ready.
pub async fn trouble(host: Host, id: ReplicaId) -> Option<String> {
    match timeout(Duration::from_secs(5), diagnose(&address(host), id, None)).await {
        Ok(Ok(diagnosis)) => match diagnosis.health {
            Health::Ready => None,
            Health::Unready(why) | Health::Failed(why) => Some(why.to_string()),
        },
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some("it does not answer".to_owned()),
    }
}
