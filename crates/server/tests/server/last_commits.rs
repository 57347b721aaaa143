//! The Commits of a busy leader reach a replica that receives nothing else.

use std::time::Duration;

use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::net::client::Connection;
use epaxos_server::replica::driver::ControlOperation;
use futures::{StreamExt, stream};
use tokio::sync::mpsc;

use epaxos_testkit::live::start_embedded;

/// R0 asks only R1 for votes. R2 therefore receives nothing but Commits, and could not recover them.
/// One thread lets the requests arrive together.
#[tokio::test]
async fn the_last_commits_leave_without_a_further_message() {
    let options = ClusterOptions { batch: false, ..ClusterOptions::embedded(3) };
    let cluster = start_embedded(&options, None).unwrap();
    let client = Connection::new(cluster.endpoint(ReplicaId(0)), None).unwrap();
    let (sender, mut status) = mpsc::unbounded_channel();
    for total in [10, 20, 30] {
        let puts = stream::iter(0..10).map(|number| (number, Operation::put("x", "1")));
        assert_eq!(
            client.propose_stream(puts).await.unwrap().map(Result::unwrap).count().await,
            10
        );
        let executed = async {
            loop {
                cluster
                    .control(ReplicaId(2), ControlOperation::Status(sender.clone()))
                    .await
                    .unwrap();
                if status.recv().await.unwrap().executed == total {
                    break;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), executed).await.expect("R2 executes all");
    }
    cluster.shutdown().await;
}
