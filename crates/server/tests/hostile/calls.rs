//! Calls that break the rules of gRPC, quote long texts, or begin and never end.

use epaxos_server::net::bounds::Limits;
use futures::StreamExt;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use prost::Message as _;
use prost::bytes::Bytes;
use tokio::time::timeout;
use tonic::body::Body;
use tonic::codegen::http;
use tonic::{Code, Status};
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tower::ServiceExt as _;

use super::METHODS;
use super::bounds::OpenBody;
use super::test_cluster::{TIMEOUT, TestCluster, call};

use crate::support::live::set_paused;
use crate::support::wire::kv_client::KvClient;
use crate::support::wire::{GetRequest, PutRequest};

fn put(key: &str, value: usize) -> PutRequest {
    PutRequest { key: key.into(), value: vec![7; value], ..PutRequest::default() }
}

/// Returns a call of Put that sends these bytes and stays open.
fn begun(bytes: &[u8]) -> http::Request<Body> {
    let request = http::Request::post(METHODS[0]).header("content-type", "application/grpc");
    request.body(Body::new(OpenBody(Some(Bytes::copy_from_slice(bytes))))).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_post_with_the_content_type_of_grpc_is_executed() {
    let cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    for (key, method, content_type, status) in [
        ("a", "GET", Some("text/plain"), 405),
        ("b", "PUT", Some("application/grpc"), 405),
        ("c", "POST", Some("text/plain"), 415),
        ("d", "POST", Some("application/grpc-web"), 415),
        ("e", "POST", None, 415),
        ("f", "POST", Some("application/grpc+proto"), 200),
    ] {
        let body = format!("\0\0\0\0\x03\x0a\x01{key}");
        let mut request = http::Request::builder().method(method).uri(METHODS[0]);
        if let Some(content_type) = content_type {
            request = request.header("content-type", content_type);
        }
        let answer = channel.clone().oneshot(request.body(Body::new(body)).unwrap()).await;
        assert_eq!(answer.unwrap().status(), status, "{key}");
        let get = GetRequest { key: key.into(), ..GetRequest::default() };
        assert_eq!(KvClient::new(channel.clone()).get(get).await.is_ok(), status == 200, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_status_quotes_a_long_text_whole() {
    let cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    // This status is in the trailers.
    let symbol = MessageRequest::FileContainingSymbol("ä€".repeat(10_000));
    let request = ServerReflectionRequest { host: String::new(), message_request: Some(symbol) };
    let method = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
    let end = call(&channel, &cluster.hello(1), method, request.encode_to_vec()).await.unwrap_err();
    assert_eq!(end.code(), Code::NotFound);
    assert!(end.message().len() < 1024 && end.message().ends_with("€' not found"), "{end:?}");
    // This one is in the headers.
    let mut request = begun(&[]);
    request.headers_mut().insert("grpc-encoding", "x".repeat(6000).parse().unwrap());
    let answer = channel.oneshot(request).await.unwrap();
    let end = Status::from_header_map(answer.headers()).expect("a status");
    assert!(end.code() == Code::Unimplemented && end.message().len() < 1024, "{end:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn begun_calls_have_a_budget_and_leave_room_for_other_clients() {
    let limits = Limits { call_bytes: 1 << 20, ..Limits::default() };
    let mut cluster = TestCluster::with_limits(limits).await;
    let channel = cluster.channel(0).await;
    let mut calls: FuturesUnordered<_> =
        (0..300).map(|_| channel.clone().oneshot(begun(&[0]))).collect();
    for _ in 0..150 {
        let answer = timeout(TIMEOUT, calls.next()).await.expect("a rejection").unwrap().unwrap();
        let end = Status::from_header_map(answer.headers()).expect("a status");
        let why = "R0 accepts no more calls: the open calls occupy 1 MiB; try again later";
        assert_eq!((end.code(), end.message()), (Code::ResourceExhausted, why));
    }
    cluster.check().await;
    // The calls return their weight when they end.
    drop(calls);
    let client = KvClient::new(channel);
    let put_many = async || {
        let calls = (0..100).map(async |_| client.clone().put(put("k", 1)).await);
        futures::future::join_all(calls).await.iter().all(Result::is_ok)
    };
    timeout(TIMEOUT, async { while !put_many().await {} }).await.expect("the budget is free");
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_that_wait_hold_a_limited_number_of_frames() {
    let limits = Limits { bytes_per_connection: 1 << 20, ..Limits::default() };
    let mut cluster = TestCluster::with_limits(limits).await;
    let channel = cluster.channel(0).await;
    // Each call announces 1 MiB and sends a frame of 16 KiB, 16 MiB in all.
    let frame = [&[0, 0, 16, 0, 0][..], &vec![7; (16 << 10) - 5]].concat();
    let calls = (0..1000).map(|_| channel.clone().oneshot(begun(&frame)));
    let calls = tokio::spawn(futures::future::join_all(calls.collect::<Vec<_>>()));
    cluster.wait_for("all calls have begun", |usage| usage.calls_most >= 1000).await;
    cluster.check().await;
    // The calls weigh 8 MiB, the first message 1 MiB, and the frames 1 MiB.
    let usage = cluster.usage();
    assert!((10 << 20..11 << 20).contains(&usage.bytes_most), "{usage:?}");
    calls.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn large_concurrent_calls_wait_and_succeed() {
    let limits = Limits { bytes_per_connection: 2 << 20, ..Limits::default() };
    let cluster = TestCluster::with_limits(limits).await;
    let client = KvClient::new(cluster.channel(0).await);
    // A replica that answers as fast as the client sends would make no call wait.
    set_paused(&cluster.inner, true).await;
    let resume = async {
        cluster.wait_for("a call waits", |usage| usage.waits > 0).await;
        set_paused(&cluster.inner, false).await;
    };
    let calls = (0..1000).map(async |_| client.clone().put(put("k", 20 << 10)).await);
    let (answers, ()) = tokio::join!(timeout(TIMEOUT, try_join_all(calls)), resume);
    answers.expect("all calls end").expect("all calls succeed");
    assert!(cluster.usage().waits > 0);
}
