//! Connections that are cut, idle, slow, or never read.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use prost::Message as _;
use tokio::sync::mpsc;

use super::test_cluster::{ProxyMode, TIMEOUT, TestCluster, call, connect, proxy, resident};
use super::{DISPATCH, METHODS, envelope, messages, put};

use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::replica_client::ReplicaClient;
use epaxos_testkit::wire::{self, PutRequest};

fn put_request(key: &str, value: Vec<u8>) -> PutRequest {
    PutRequest { key: key.into(), value, ..PutRequest::default() }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_connections_cut_at_any_byte_affect_no_other_client() {
    let mut cluster = TestCluster::start(None).await;
    let request = put_request("cut", vec![7; 100]).encode_to_vec();
    let message = envelope(messages().remove(0)).encode_to_vec();
    let hello = cluster.hello(1);
    let (mut cut_off, mut completed) = (0, 0);
    // The preface of HTTP/2 has 24 bytes, and a call has about 500. So the cuts fall into every
    // frame and between frames.
    for bytes in (1..660).step_by(9) {
        for (method, body) in [(METHODS[0], &request), (METHODS[5], &request), (DISPATCH, &message)]
        {
            let Ok(channel) = connect(&proxy(&cluster.address(0), ProxyMode::Cut(bytes))).await
            else {
                cut_off += 1;
                continue;
            };
            let call = call(&channel, &hello, method, body.clone());
            match tokio::time::timeout(TIMEOUT, call).await.expect("every call ends") {
                Ok(()) => completed += 1,
                Err(_) => cut_off += 1,
            }
        }
    }
    println!("{cut_off} calls cut off, {completed} completed");
    assert!(cut_off > 60 && completed > 5, "{cut_off} calls cut off, {completed} completed");
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn a_client_that_never_reads_its_answers_uses_little_memory() {
    let mut cluster = TestCluster::start(None).await;
    let mut client = ReplicaClient::new(cluster.channel(0).await);
    KvClient::new(cluster.channel(0).await)
        .put(put_request("large", vec![7; 1 << 20]))
        .await
        .unwrap();
    let get = wire::operation::Kind::Get(wire::Get { key: "large".into() });
    let request = wire::ProposeRequest {
        operation: Some(wire::Operation { kind: Some(get) }),
        ..wire::ProposeRequest::default()
    };
    let before = resident();
    let (sender, mut requests) = mpsc::channel(16);
    let requests = futures::stream::poll_fn(move |context| requests.poll_recv(context));
    let answers = client.propose_stream(requests).await.unwrap().into_inner();
    for _ in 0..600 {
        sender.send(request.clone()).await.unwrap();
    }
    // When later clients have their answers, the replica has processed all requests of the stream.
    // The client has read none of the answers.
    cluster.check().await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let growth = resident() - before;
    println!("{before} MiB, and {growth} more with 600 MiB of answers waiting");
    assert!(growth < 150, "{growth} MiB more for 600 MiB of unread answers");
    drop(answers);
    cluster.check().await;
}

/// Opens a connection that sends nothing, or only the start of HTTP/2.
#[cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "its test needs /proc"))]
fn idle(address: &str, silent: bool) -> TcpStream {
    let mut stream = TcpStream::connect(address).expect("the replica listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("the socket accepts a timeout");
    if !silent {
        stream
            .write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0")
            .expect("the connection is open");
        let mut settings = [0; 9];
        stream.read_exact(&mut settings).expect("the replica answers");
        assert_eq!(settings[3], 4, "the replica sends its settings");
    }
    stream
}

#[tokio::test(flavor = "multi_thread")]
#[cfg(target_os = "linux")]
#[ignore = "long"]
async fn long_a_thousand_idle_connections_use_little_memory() {
    const CONNECTIONS: usize = 1000;
    let mut cluster = TestCluster::start(None).await;
    cluster.check().await;
    let before = resident();
    let mut after_first = 0;
    for round in 0..4 {
        let address = cluster.address(0);
        let open = tokio::task::spawn_blocking(move || {
            (0..CONNECTIONS).map(|number| idle(&address, number % 2 == 0)).collect::<Vec<_>>()
        });
        let open = open.await.unwrap();
        assert_eq!(open.len(), CONNECTIONS);
        cluster.check().await;
        if round == 0 {
            after_first = resident();
        }
        drop(open);
    }
    cluster.check().await;
    let after = resident();
    println!("{before} MiB, {after_first} with {CONNECTIONS} connections, {after} after 4000");
    assert!(after_first - before < 200, "{before} MiB, and then {after_first}");
    assert!(after - after_first < 50, "{after_first} MiB, and then {after}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_sends_single_bytes_is_served_and_delays_no_other() {
    let mut cluster = TestCluster::start(None).await;
    let slow: Vec<_> = (0..20)
        .map(|number| {
            let address = proxy(&cluster.address(0), ProxyMode::Drip);
            tokio::spawn(async move {
                let channel = connect(&address).await.expect("a proxy");
                let request = wire::ProposeRequest {
                    operation: put(&format!("slow-{number}"), 200),
                    ..wire::ProposeRequest::default()
                };
                ReplicaClient::new(channel).propose(request).await
            })
        })
        .collect();
    for _ in 0..3 {
        cluster.check().await;
    }
    for slow in slow {
        slow.await.unwrap().expect("the write succeeds eventually");
    }
    cluster.check().await;
}
