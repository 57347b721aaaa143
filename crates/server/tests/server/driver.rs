//! What the event loop adds to its node: batches of calls, statistics and breakpoints.

use std::time::Duration;

use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::query::Query;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::net::client::Connection;
use epaxos_server::replica::driver::{ControlOperation, UserOperation};
use epaxos_server::replica::event_throttle::Subscriber;
use futures::future::try_join_all;
use tokio::sync::mpsc;

use epaxos_testkit::live::start_embedded;

async fn is_paused(cluster: &EmbeddedCluster, replica: ReplicaId) -> bool {
    let (sender, mut received) = mpsc::unbounded_channel();
    cluster.control(replica, ControlOperation::Conditions(sender)).await.unwrap();
    received.recv().await.unwrap().paused
}

fn put(number: u64) -> Command {
    Command {
        request: RequestId::named("alice", number),
        operation: Operation::put(&format!("k{number}"), "1"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_with_two_waiting_clients_counts_once() {
    let cluster = start_embedded(&ClusterOptions::embedded(3), None).unwrap();
    let client = Connection::new(cluster.endpoint(ReplicaId(0)), None).unwrap();
    let outcomes = client.propose_batch(&[put(1), put(2), put(1)]).await.unwrap();
    assert_eq!(outcomes, [Outcome::Written, Outcome::Written, Outcome::Written]);
    assert_eq!(cluster.stats().await[0].commands(), 2);
    // Two operations under one number are two commands.
    let other = Command { operation: Operation::get("y"), ..put(3) };
    client.propose_batch(&[put(3), other]).await.unwrap();
    assert_eq!(cluster.stats().await[0].commands(), 4);
    cluster.shutdown().await;
}

/// Each call wakes the event loop. With one worker, Tokio runs the loop before the next call.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn concurrent_calls_share_instances() {
    let options = ClusterOptions { batch: true, ..ClusterOptions::embedded(3) };
    let cluster = start_embedded(&options, None).unwrap();
    let client = Connection::new(cluster.endpoint(ReplicaId(0)), None).unwrap();
    let calls = (0..400).map(|number| {
        let client = client.clone();
        tokio::spawn(async move { client.propose(&put(number)).await.unwrap() })
    });
    let calls = tokio::spawn(try_join_all(calls));
    assert_eq!(calls.await.unwrap().unwrap().len(), 400);
    let instances = cluster.stats().await[0].led;
    assert!(instances < 200, "{instances} instances");
    cluster.shutdown().await;
}

/// A command of an attached monitor can arrive after a breakpoint, and before the monitor knows of it.
#[tokio::test(flavor = "multi_thread")]
async fn only_a_monitor_that_has_paused_a_replica_resets_its_breakpoint() {
    let (reports, _received) = mpsc::unbounded_channel();
    let subscriber = Some(Subscriber::from(reports));
    let cluster = start_embedded(&ClusterOptions::embedded(3), subscriber).unwrap();
    let set = async |replica, paused| {
        let breakpoints = vec![Query::parse("key=k1")];
        let conditions = NetworkConditions { paused, breakpoints, ..NetworkConditions::default() };
        cluster.control(replica, UserOperation::SetConditions(conditions.into())).await.unwrap();
    };
    let (leader, other) = (ReplicaId(0), ReplicaId(2));
    set(leader, false).await;
    let client = Connection::new(cluster.endpoint(leader), None).unwrap();
    let call = tokio::spawn(async move { client.propose(&put(1)).await });
    let stopped = async {
        while !is_paused(&cluster, leader).await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), stopped).await.expect("the proposal stops R0");

    for is_known in [false, true] {
        if is_known {
            set(leader, true).await;
        }
        cluster.control(leader, UserOperation::ArmBreakpoints).await.unwrap();
        set(other, false).await;
        assert_eq!(is_paused(&cluster, other).await, !is_known);
    }
    call.abort();
    cluster.shutdown().await;
}
