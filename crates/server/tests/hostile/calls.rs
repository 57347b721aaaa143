//! Calls that break the rules of gRPC, quote long texts, or begin and never end.

use std::pin::Pin;
use std::task::{Context, Poll};

use epaxos_server::net::service::bounds::Limits;
use futures::StreamExt;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use http_body::Frame;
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

use epaxos_testkit::live::set_paused;
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::{GetRequest, PutRequest};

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
async fn calls_without_room_hold_a_limited_number_of_frames() {
    let limits = Limits { bytes_per_connection: 1 << 20, ..Limits::default() };
    let mut cluster = TestCluster::with_limits(limits).await;
    let channel = cluster.channel(0).await;
    // Each call announces 1 MiB and sends a frame of 16 KiB, 16 MiB in all.
    let frame = [&[0, 0, 16, 0, 0][..], &vec![7; (16 << 10) - 5]].concat();
    let mut calls: FuturesUnordered<_> =
        (0..1000).map(|_| channel.clone().oneshot(begun(&frame))).collect();
    // One has room, one waits, and 63 frames fit into the spare bytes.
    for _ in 0..930 {
        let answer = timeout(TIMEOUT, calls.next()).await.expect("a rejection").unwrap().unwrap();
        let end = Status::from_header_map(answer.headers()).expect("a status");
        assert_eq!(end.code(), Code::ResourceExhausted, "{end:?}");
    }
    cluster.check().await;
    // The calls weigh at most 8 MiB, the first message 1 MiB, and the frames 1 MiB.
    let usage = cluster.usage();
    assert!((2 << 20..11 << 20).contains(&usage.bytes_most), "{usage:?}");
}

/// A body that sends a small frame in each turn, so that the calls of a connection take turns as in gRPC for Go.
struct Interleaved(Bytes, bool);

impl http_body::Body for Interleaved {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.1 = !self.1;
        if self.1 {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        let len = self.0.len().min(4 << 10);
        Poll::Ready((len > 0).then(|| Ok(Frame::data(self.0.split_to(len)))))
    }
}

#[tokio::test]
#[ignore = "long"]
async fn long_interleaved_puts_succeed_or_are_refused() {
    // A sixteenth of the defaults.
    let limits = Limits {
        bytes_per_connection: 2 << 20,
        arriving_bytes: 4 << 20,
        window_bytes: 128 << 10,
        ..Limits::default()
    };
    let mut cluster = TestCluster::with_limits(limits).await;
    let message = put("k", 62_500).encode_to_vec();
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    let framed = Bytes::from([&[0], &length[..], &message].concat());
    for (connections, calls, least) in [(1, 40, 40), (16, 30, 120)] {
        let mut puts = Vec::new();
        for _ in 0..connections {
            let channel = cluster.channel(0).await;
            let request = || begun(&[]).map(|_| Body::new(Interleaved(framed.clone(), false)));
            puts.extend((0..calls).map(|_| channel.clone().oneshot(request())));
        }
        let (answers, ()) = tokio::join!(timeout(TIMEOUT, try_join_all(puts)), cluster.check());
        let answers = answers.expect("all calls end").unwrap();
        let ends = answers.iter().filter_map(|it| Status::from_header_map(it.headers()));
        let refused: Vec<_> = ends.map(|it| it.code()).collect();
        assert!(refused.iter().all(|it| *it == Code::ResourceExhausted), "{refused:?}");
        assert!(answers.len() - refused.len() >= least, "{} are refused", refused.len());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_large_concurrent_calls_wait_and_succeed() {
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
