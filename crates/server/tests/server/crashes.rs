//! Replicas of a live cluster crash repeatedly under load. No acknowledged write is lost.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use epaxos_protocol::terms::command::{Operation, Outcome};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::client::NamedClient;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::replica::driver::UserOperation;
use tokio::task::JoinSet;

use epaxos_testkit::live::start_embedded;

const REPLICAS: usize = 5;
const WRITERS: u64 = 6;
const ROUNDS: u64 = 20;

/// Writes a key of its own and a shared key until `end` is true, each time at another replica.
/// Returns the last acknowledged value of its own key and the later values without an answer.
async fn write(
    cluster: Arc<EmbeddedCluster>,
    writer: u64,
    mut end: tokio::sync::watch::Receiver<bool>,
) -> WriterOutcome {
    let mut outcome = WriterOutcome::default();
    let mut clients = Vec::new();
    for replica in ReplicaId::all(REPLICAS) {
        // Each client has its own name. This test does not repeat requests without an answer.
        let name = format!("writer-{writer}-{replica}");
        let client =
            NamedClient::connect(cluster.endpoint(replica), &name, None).expect("an address");
        clients.push(client.with_timeout(Duration::from_secs(2)));
    }
    for value in 1u64.. {
        if *end.borrow_and_update() {
            break;
        }
        let client = &clients[usize::try_from(writer + value).expect("small") % REPLICAS];
        let own = Operation::put(&format!("own-{writer}"), &value.to_string());
        if let Ok(Outcome::Written) = client.propose(own).await {
            outcome = WriterOutcome { acknowledged: value, unknown: Vec::new() };
        } else {
            outcome.unknown.push(value);
        }
        let shared = Operation::put("shared", &format!("{writer}-{value}"));
        client.propose(shared).await.ok();
    }
    outcome
}

/// The values of a writer's own key.
#[derive(Debug, Default)]
struct WriterOutcome {
    acknowledged: u64,
    unknown: Vec<u64>,
}

/// Reads a key at every replica until all return the same value. A write without an answer may
/// still be decided in the meantime.
async fn read_until_equal(cluster: &EmbeddedCluster, key: &str) -> Outcome {
    let mut values = Vec::new();
    for attempt in 0..60 {
        values.clear();
        for replica in ReplicaId::all(REPLICAS) {
            let name = format!("reader-{replica}-{key}-{attempt}");
            let client =
                NamedClient::connect(cluster.endpoint(replica), &name, None).expect("an address");
            values.push(client.propose(Operation::get(key)).await);
        }
        if let [Ok(first), rest @ ..] = &values[..]
            && rest.iter().all(|value| value.as_ref() == Ok(first))
        {
            return first.clone();
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    panic!("the replicas do not agree on {key}: {values:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_acknowledged_writes_survive_crashes() {
    let options = ClusterOptions {
        recover_after: Some(Duration::from_millis(150)),
        ..ClusterOptions::embedded(REPLICAS)
    };
    let cluster = Arc::new(start_embedded(&options, None).expect("free ports"));
    let (end, ended) = tokio::sync::watch::channel(false);
    let mut writers = JoinSet::new();
    for writer in 0..WRITERS {
        let writing = write(cluster.clone(), writer, ended.clone());
        writers.spawn(async move { (writer, writing.await) });
    }

    // At most two of five replicas are down at any time. The replicas and the times differ in each
    // round.
    for round in 0..ROUNDS {
        let replica =
            ReplicaId(u8::try_from((round * 7 + round / 5) % 5).expect("it is below five"));
        let other = ReplicaId((replica.0 + 1 + u8::try_from(round % 3).expect("small")) % 5);
        tokio::time::sleep(Duration::from_millis(20 + round * 13 % 60)).await;
        cluster.control(replica, UserOperation::Crash).await.expect("it is up");
        tokio::time::sleep(Duration::from_millis(round * 29 % 90)).await;
        if round % 2 == 0 {
            cluster.control(other, UserOperation::Crash).await.expect("it is up");
            tokio::time::sleep(Duration::from_millis(round * 17 % 150)).await;
            cluster.control(other, UserOperation::Restart).await.expect("it is down");
        }
        tokio::time::sleep(Duration::from_millis(round * 31 % 200)).await;
        cluster.control(replica, UserOperation::Restart).await.expect("it is down");
    }
    end.send(true).expect("the writers still run");

    let mut outcomes = BTreeMap::new();
    while let Some(ended) = writers.join_next().await {
        let (writer, outcome) = ended.expect("no writer panics");
        outcomes.insert(writer, outcome);
    }
    for (writer, outcome) in outcomes {
        assert!(outcome.acknowledged > 0, "writer {writer} received no answer");
        let value = read_until_equal(&cluster, &format!("own-{writer}")).await;
        let possible = std::iter::once(outcome.acknowledged).chain(outcome.unknown.iter().copied());
        let possible: Vec<_> =
            possible.map(|value| Outcome::Found(value.to_string().as_bytes().into())).collect();
        assert!(possible.contains(&value), "writer {writer} has {outcome:?} but reads {value:?}");
    }
    read_until_equal(&cluster, "shared").await;
    cluster.shutdown().await;
}
