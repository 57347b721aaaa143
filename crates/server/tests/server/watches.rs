//! Watches over gRPC.

use std::collections::BTreeMap;
use std::time::Duration;

use epaxos_protocol::node::WATCHES_MAX;
use epaxos_protocol::terms::command::{Command, Operation, RequestId, Transaction};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::net::client::Connection;
use epaxos_server::replica::driver::UserOperation;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Code, Status, Streaming};

use epaxos_testkit::live::start;
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::watch_response::{Entry, Kind, Reason};
use epaxos_testkit::wire::{WatchRequest, WatchResponse};

/// The maximum time to wait for an expected event.
const TIMEOUT: Duration = Duration::from_mins(1);

const WATCHED: ReplicaId = ReplicaId(2);

async fn execute(cluster: &EmbeddedCluster, operations: impl IntoIterator<Item = Operation>) {
    let at = ReplicaId(0);
    let command = |operation| Command { request: RequestId::anonymous(at, 0), operation };
    let commands: Vec<_> = operations.into_iter().map(command).collect();
    let connection = Connection::new(cluster.endpoint(at), None).expect("an address");
    connection.propose_batch(&commands).await.expect("the replica answers");
}

async fn connect(cluster: &EmbeddedCluster) -> KvClient<Channel> {
    KvClient::connect(format!("http://{}", cluster.endpoint(WATCHED))).await.expect("it listens")
}

/// A client with its copy of the keys.
struct Watcher {
    stream: Streaming<WatchResponse>,
    copy: BTreeMap<String, Vec<u8>>,
    resets: Vec<Reason>,
    is_current: bool,
}

impl Watcher {
    async fn open(client: &KvClient<Channel>, prefix: &str) -> Result<Self, Status> {
        let stream = client.clone().watch(WatchRequest { prefix: prefix.to_owned() }).await?;
        let (copy, resets) = Default::default();
        Ok(Self { stream: stream.into_inner(), copy, resets, is_current: false })
    }

    async fn read(&mut self) -> Result<(), Status> {
        let response =
            timeout(TIMEOUT, self.stream.message()).await.expect("a response arrives")?;
        match response.and_then(|it| it.kind).expect("a watch ends only with an error") {
            Kind::Reset(reset) => {
                self.resets.push(reset.reason());
                (self.copy, self.is_current) = (BTreeMap::new(), false);
            }
            Kind::Current(_) => self.is_current = true,
            Kind::State(entries) | Kind::Changes(entries) => {
                for Entry { key, value } in entries.entries {
                    match value {
                        Some(value) => self.copy.insert(key, value),
                        None => self.copy.remove(&key),
                    };
                }
            }
        }
        Ok(())
    }

    async fn read_state(&mut self) {
        while !self.is_current {
            self.read().await.expect("the watch continues");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watcher_gets_all_completed_writes_and_then_whole_transactions() {
    let folder = tempfile::tempdir().unwrap();
    let data = Some(folder.path().to_owned());
    let cluster = start(&ClusterOptions { data, ..ClusterOptions::embedded(3) });
    for page in 0..3 {
        execute(&cluster, (0..900).map(|it| Operation::put(&format!("a/{page}/{it}"), ""))).await;
    }
    execute(&cluster, [Operation::put("b", "1")]).await;
    let mut watcher = Watcher::open(&connect(&cluster).await, "a/").await.unwrap();
    watcher.read_state().await;
    assert_eq!(watcher.copy.len(), 2700);
    for number in 0..20 {
        let (old, new) = (format!("a/0/{number}"), format!("a/moved/{number}"));
        let writes = vec![Operation::delete(&old), Operation::put(&new, "")];
        execute(&cluster, [Transaction::new(Vec::new(), writes, Vec::new()).unwrap().into()]).await;
    }
    while !watcher.copy.contains_key("a/moved/19") {
        watcher.read().await.unwrap();
        assert_eq!(watcher.copy.len(), 2700);
    }
    assert_eq!(watcher.resets, [Reason::Start]);
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watcher_that_does_not_read_delays_no_put_and_gets_the_state_again() {
    let cluster = start(&ClusterOptions::embedded(3));
    let mut watcher = Watcher::open(&connect(&cluster).await, "").await.unwrap();
    watcher.read_state().await;
    for _ in 0..40 {
        execute(&cluster, [Operation::put("x", &"v".repeat(1 << 20))]).await;
    }
    execute(&cluster, [Operation::put("x", "last")]).await;
    while watcher.copy.get("x").is_none_or(|value| value != b"last") {
        watcher.read().await.unwrap();
    }
    assert_eq!(watcher.resets, [Reason::Start, Reason::SlowClient]);
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_and_a_shutdown_end_a_watch_as_unavailable() {
    let cluster = start(&ClusterOptions::embedded(3));
    let client = connect(&cluster).await;
    let mut watcher = Watcher::open(&client, "").await.unwrap();
    watcher.read_state().await;
    cluster.control(WATCHED, UserOperation::Crash).await.unwrap();
    let status = watcher.read().await.unwrap_err();
    assert_eq!((status.code(), status.message()), (Code::Unavailable, "R2 is down"));

    execute(&cluster, [Operation::put("missed", "1")]).await;
    cluster.control(WATCHED, UserOperation::Restart).await.unwrap();
    let mut watcher = Watcher::open(&client, "").await.unwrap();
    watcher.read_state().await;
    assert!(watcher.copy.contains_key("missed"));
    timeout(TIMEOUT, cluster.shutdown()).await.unwrap();
    assert_eq!(watcher.read().await.unwrap_err().code(), Code::Unavailable);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_refuses_a_long_prefix_and_too_many_watches() {
    let cluster = start(&ClusterOptions::embedded(3));
    let client = connect(&cluster).await;
    let refusal =
        async |prefix: &str| Watcher::open(&client, prefix).await.err().map(|it| it.code());
    assert_eq!(refusal(&"k".repeat(5000)).await, Some(Code::InvalidArgument));
    let opening = (0..WATCHES_MAX).map(|_| Watcher::open(&client, ""));
    let mut watchers = futures::future::try_join_all(opening).await.unwrap();
    assert_eq!(refusal("").await, Some(Code::ResourceExhausted));
    watchers.pop();
    timeout(TIMEOUT, async { while refusal("").await.is_some() {} }).await.unwrap();
    cluster.shutdown().await;
}
