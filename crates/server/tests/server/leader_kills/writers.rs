//! Clients of a cluster in which leaders are killed. Each request has one answer, or an error after
//! which the client repeats it under the same name at another replica.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::live::embedded::EmbeddedCluster;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Code, Status};

use super::{REPLICAS, TIMEOUT};

use epaxos_testkit::wire::propose_response::Outcome;
use epaxos_testkit::wire::replica_client::ReplicaClient;
use epaxos_testkit::wire::{Get, Operation, ProposeRequest, Put, operation};

/// A named write request.
#[derive(Clone, Debug)]
pub struct WriteRequest {
    pub request: RequestId,
    wire: ProposeRequest,
    key: String,
    value: String,
}

impl WriteRequest {
    pub fn put(name: &str, number: u64, key: &str, value: &str) -> Self {
        let put = Put { key: key.to_owned(), value: value.into() };
        let operation = Some(Operation { kind: Some(operation::Kind::Put(put)) });
        Self {
            request: RequestId::named(name, number),
            wire: ProposeRequest { identity: name.to_owned(), number: Some(number), operation },
            key: key.to_owned(),
            value: value.to_owned(),
        }
    }
}

/// The results of all clients.
#[derive(Debug, Default)]
pub struct ClientResults {
    pub acknowledged: BTreeSet<RequestId>,
    /// The last acknowledged value of each key. No two clients write the same key at the same time.
    pub values: BTreeMap<String, String>,
    pub errors: u64,
}

impl ClientResults {
    pub fn acknowledge(&mut self, write: &WriteRequest) {
        self.acknowledged.insert(write.request.clone());
        self.values.insert(write.key.clone(), write.value.clone());
    }

    pub fn count(&mut self, answer: &Result<(), Status>) {
        self.errors += u64::from(answer.is_err());
    }

    pub fn merge(&mut self, other: ClientResults) {
        self.acknowledged.extend(other.acknowledged);
        self.values.extend(other.values);
        self.errors += other.errors;
    }
}

async fn client(endpoint: &str) -> ReplicaClient<Channel> {
    let endpoint = format!("http://{endpoint}");
    ReplicaClient::connect(endpoint).await.expect("the process listens even if its replica is down")
}

/// Checks that an error names the reason and allows a repetition.
pub fn check_down(status: &Status) {
    assert_eq!(status.code(), Code::Unavailable, "{status:?}");
    assert!(status.message().ends_with(" is down"), "{status:?}");
}

/// Proposes the write once.
pub async fn propose(endpoint: &str, write: &WriteRequest) -> Result<(), Status> {
    let mut client = client(endpoint).await;
    let call = timeout(TIMEOUT, client.propose(write.wire.clone())).await;
    let answer = call.expect("every call ends")?.into_inner();
    assert!(matches!(answer.outcome, Some(Outcome::Written(_))), "{answer:?}");
    Ok(())
}

/// Proposes the write at one replica after the other until it is acknowledged.
pub async fn repeat_until_written(
    cluster: &EmbeddedCluster,
    first: ReplicaId,
    write: &WriteRequest,
    results: &mut ClientResults,
) {
    for replica in std::iter::once(first).chain(first.successors(REPLICAS)).cycle() {
        let answer = propose(cluster.endpoint(replica), write).await;
        results.count(&answer);
        match answer {
            Ok(()) => return results.acknowledge(write),
            Err(status) => check_down(&status),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// A client that reads keys at one replica with named requests.
pub struct Reader {
    pub replica: ReplicaId,
    client: ReplicaClient<Channel>,
    name: String,
    /// The number of requests so far.
    reads: u64,
}

impl Reader {
    pub async fn connect(cluster: &EmbeddedCluster, replica: ReplicaId) -> Self {
        let client = client(cluster.endpoint(replica)).await;
        Self { replica, client, name: format!("reader-{replica}"), reads: 0 }
    }

    pub async fn read(&mut self, key: &str) -> Option<String> {
        let get = operation::Kind::Get(Get { key: key.to_owned() });
        let operation = Some(Operation { kind: Some(get) });
        let (identity, number) = (self.name.clone(), Some(self.reads));
        self.reads += 1;
        let call = self.client.propose(ProposeRequest { identity, number, operation });
        let answer = timeout(TIMEOUT, call).await.expect("every call ends");
        match answer.expect("all replicas are up").into_inner().outcome {
            Some(Outcome::Found(value)) => {
                Some(String::from_utf8(value).expect("the value is text"))
            }
            _ => None,
        }
    }

    /// Returns the name of the last request.
    pub fn last(&self) -> RequestId {
        RequestId::named(&self.name, self.reads - 1)
    }
}

/// Writes a key of its own, one call after the other, until `end` is true. Returns the results.
pub async fn run_caller(
    cluster: Arc<EmbeddedCluster>,
    writer: u64,
    end: watch::Receiver<bool>,
) -> ClientResults {
    let mut results = ClientResults::default();
    let name = format!("caller-{writer}");
    for number in 0.. {
        if *end.borrow() {
            break;
        }
        let write = WriteRequest::put(&name, number, &format!("own-{writer}"), &number.to_string());
        let replica = usize::try_from((writer + number) % 5).expect("the number is below five");
        repeat_until_written(&cluster, ReplicaId::from_index(replica), &write, &mut results).await;
        tokio::time::sleep(PAUSE).await;
    }
    results
}

/// Writes several keys at a time on a stream, until `end` is true. When a stream ends, the client
/// continues on a stream to the next replica.
pub async fn run_streamer(
    cluster: Arc<EmbeddedCluster>,
    end: watch::Receiver<bool>,
) -> ClientResults {
    let mut results = ClientResults::default();
    let mut open: BTreeMap<u64, WriteRequest> = BTreeMap::new();
    let mut next = 0;
    'streams: for replica in ReplicaId::all(REPLICAS).cycle() {
        let mut client = client(cluster.endpoint(replica)).await;
        let (sender, mut requests) = mpsc::channel(CONCURRENT_REQUESTS);
        let requests = futures::stream::poll_fn(move |context| requests.poll_recv(context));
        let answers = client.propose_stream(requests).await;
        let mut answers = answers.expect("a stream can be opened").into_inner();
        loop {
            if open.is_empty() {
                if *end.borrow() {
                    return results;
                }
                tokio::time::sleep(PAUSE).await;
                for number in next..next + CONCURRENT_REQUESTS as u64 {
                    let key = format!("streamed-{}", number % CONCURRENT_REQUESTS as u64);
                    open.insert(
                        number,
                        WriteRequest::put("streamer", number, &key, &number.to_string()),
                    );
                }
                next += CONCURRENT_REQUESTS as u64;
            }
            for write in open.values() {
                // If the stream has ended, the loop below receives the error.
                sender.send(write.wire.clone()).await.ok();
            }
            while !open.is_empty() {
                let answer = timeout(TIMEOUT, answers.message()).await;
                match answer.expect("every request on a stream ends") {
                    Ok(Some(answer)) => {
                        let number = answer.number.expect("each answer has a number");
                        let write = open.remove(&number).expect("each request has one answer");
                        results.acknowledge(&write);
                    }
                    Ok(None) => panic!("{replica} ended a stream without an answer to {open:?}"),
                    Err(status) => {
                        check_down(&status);
                        results.errors += 1;
                        tokio::time::sleep(PAUSE).await;
                        continue 'streams;
                    }
                }
            }
        }
    }
    results
}

/// The number of concurrent requests on a stream.
const CONCURRENT_REQUESTS: usize = 4;

/// The pause of a client between its requests.
const PAUSE: Duration = Duration::from_millis(25);
