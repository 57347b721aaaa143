//! Limits on the memory and time that one client can use. A client that reaches a limit is counted,
//! and other clients are still served.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use epaxos_server::net::peers::handshake::Hello;
use epaxos_server::net::service::bounds::Limits;
use futures::{FutureExt, StreamExt, stream};
use http_body::{Body, Frame};
use prost::Message as _;
use prost::bytes::Bytes;
use tokio::task::JoinSet;
use tonic::codegen::http;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status, Streaming};
use tower::ServiceExt as _;

#[cfg(target_os = "linux")]
use super::test_cluster::call;
use super::test_cluster::{Raw, TIMEOUT, TestCluster, peak, resident};
use super::{DISPATCH, METHODS};

use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::{GetRequest, ProposeRequest, PutRequest};

const PUT: &str = METHODS[0];
const GET: &str = METHODS[1];
#[cfg(target_os = "linux")]
const BATCH: &str = METHODS[4];
const STREAM: &str = METHODS[5];
const WATCH: &str = "/grpc.health.v1.Health/Watch";

/// Opens a call as the replica that `hello` names, sends the messages `first`, and keeps the call
/// open. Returns the stream of replies.
async fn open(
    channel: &Channel,
    hello: &Hello,
    method: &'static str,
    first: Vec<Vec<u8>>,
) -> Result<Streaming<Vec<u8>>, Status> {
    let mut client = tonic::client::Grpc::new(channel.clone());
    client.ready().await.expect("the connection is ready");
    let path = PathAndQuery::from_static(method);
    // The server answers Watch only after the end of its single request.
    let rest = if method == WATCH { stream::empty().boxed() } else { stream::pending().boxed() };
    let requests = stream::iter(first).chain(rest);
    let mut request = Request::new(requests);
    hello.write(request.metadata_mut());
    client.streaming(request, path, Raw).await.map(Response::into_inner)
}

async fn put(cluster: &TestCluster, key: &str, value: Vec<u8>) {
    let request = PutRequest { key: key.into(), value, ..PutRequest::default() };
    KvClient::new(cluster.channel(0).await).put(request).await.expect("the write succeeds");
}

fn get(key: &str) -> GetRequest {
    GetRequest { key: key.into(), ..GetRequest::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn excess_calls_of_one_connection_wait_and_succeed() {
    let limits = Limits { calls_per_connection: 16, ..Limits::default() };
    let mut cluster = TestCluster::with_limits(limits).await;
    put(&cluster, "k", b"v".to_vec()).await;
    let channel = cluster.channel(0).await;
    // The client learns the limit with its first answer. Before that, the server refuses excess calls.
    KvClient::new(channel.clone()).get(get("k")).await.expect("the call succeeds");
    let mut calls = JoinSet::new();
    for _ in 0..500 {
        let mut client = KvClient::new(channel.clone());
        calls.spawn(async move { client.get(get("k")).await });
    }
    while let Some(answer) = calls.join_next().await {
        assert_eq!(
            answer.unwrap().expect("the call succeeds after a wait").into_inner().value,
            b"v"
        );
    }
    let usage = cluster.usage();
    // The count also includes two calls of other replicas and calls that have just ended.
    assert!(usage.calls_most <= 2 * 16 + 4, "{usage:?}");
    assert_eq!(usage.calls_rejected, 0);
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_five_thousand_concurrent_calls_reach_no_limit() {
    let mut cluster = TestCluster::start(None).await;
    put(&cluster, "k", b"v".to_vec()).await;
    let channel = cluster.channel(0).await;
    let mut calls = JoinSet::new();
    for _ in 0..5000 {
        let mut client = KvClient::new(channel.clone());
        calls.spawn(async move { client.get(get("k")).await });
    }
    while let Some(answer) = calls.join_next().await {
        answer.unwrap().expect("the call succeeds");
    }
    let usage = cluster.usage();
    assert_eq!((usage.waits, usage.calls_rejected, usage.connections_rejected), (0, 0, 0));
    cluster.check().await;
}

/// The server finds the messages of all calls in its socket at once.
#[tokio::test]
#[ignore = "long"]
async fn long_many_small_frames_in_a_row_do_not_close_a_connection() {
    const CALLS: u32 = 8000;
    // The types of frames and their flags (RFC 9113, section 6).
    let (data, headers, settings, go_away, end_stream, end_headers) = (0, 1, 4, 7, 1, 4);
    let frame = |kind: u8, flags: u8, stream: u32, payload: &[u8]| {
        let head = [0, 0, payload.len().try_into().unwrap(), kind, flags];
        [&head[..], &stream.to_be_bytes(), payload].concat()
    };
    // POST, http, and the path (RFC 7541, appendix A).
    let fields = [&[0x83, 0x86, 0x04, GET.len().try_into().unwrap()], GET.as_bytes()].concat();
    let fields = [&fields[..], b"\x0f\x10\x10application/grpc"].concat();
    let message = [vec![0, 0, 0, 0, 3], get("k").encode_to_vec()].concat();
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    bytes.extend(frame(settings, 0, 0, &[]));
    for (kind, flags, payload) in
        [(headers, end_headers, fields), (data, 0, message), (data, end_stream, vec![])]
    {
        bytes.extend((0..CALLS).flat_map(|call| frame(kind, flags, 2 * call + 1, &payload)));
    }
    let mut cluster = TestCluster::start(None).await;
    let mut socket = TcpStream::connect(cluster.address(0)).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    let client = tokio::task::spawn_blocking(move || {
        socket.write_all(&bytes).unwrap();
        let (mut answered, mut head) = (0, [0; 9]);
        while answered < CALLS {
            socket.read_exact(&mut head).unwrap();
            let mut payload = vec![0; u16::from_be_bytes([head[1], head[2]]).into()];
            socket.read_exact(&mut payload).unwrap();
            assert_ne!(head[3], go_away, "{}", payload.escape_ascii());
            answered += u32::from(head[3] == headers);
        }
    });
    client.await.unwrap();
    assert_eq!(cluster.rejected(), 0);
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn unread_answers_use_little_memory() {
    const CALLS: u64 = 400;
    let mut cluster = TestCluster::start(None).await;
    put(&cluster, "large", vec![7; 1 << 20]).await;
    let channel = cluster.channel(0).await;
    let before = resident();
    let mut calls = JoinSet::new();
    for _ in 0..CALLS {
        let channel = channel.clone();
        calls.spawn(async move {
            let mut client = tonic::client::Grpc::new(channel);
            client.ready().await.unwrap();
            let request = Request::new(futures::stream::iter([get("large").encode_to_vec()]));
            let unread = client.streaming(request, PathAndQuery::from_static(GET), Raw).await;
            std::future::pending::<()>().await;
            drop(unread);
        });
    }
    let usage = cluster.wait_for("answers wait for memory", |usage| usage.waits >= CALLS / 2).await;
    println!("{usage:?}, {} MiB more", resident() - before);
    assert!(resident() - before < 200, "{} MiB more", resident() - before);
    // A client on another connection receives the same answer at once.
    let mut client = KvClient::new(cluster.channel(0).await);
    assert_eq!(client.get(get("large")).await.unwrap().into_inner().value.len(), 1 << 20);
    drop(calls);
    cluster.check().await;
    assert_eq!(cluster.usage().connections_stalled, 0, "other connections do not stall");
}

/// The body of a call that sends these bytes, and stays open.
pub struct OpenBody(pub Option<Bytes>);

impl Body for OpenBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.0.take().map_or(Poll::Pending, |bytes| Poll::Ready(Some(Ok(Frame::data(bytes)))))
    }
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn an_open_stream_keeps_no_memory_for_a_past_message() {
    let mut cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    let request = ProposeRequest { operation: super::put("k", 1), ..ProposeRequest::default() };
    // An unknown field of 8 MiB follows the request.
    let padding = [vec![15 << 3 | 2, 0x80, 0x80, 0x80, 4], vec![7; 8 << 20]].concat();
    let message = [request.encode_to_vec(), padding].concat();
    // All calls share these bytes. A generated client would keep a copy for each.
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    let framed = Bytes::from([&[0], &length[..], &message].concat());
    let before = resident();
    let mut streams = Vec::new();
    for _ in 0..50 {
        let request = http::Request::post(STREAM).header("content-type", "application/grpc");
        let request = request.body(tonic::body::Body::new(OpenBody(Some(framed.clone())))).unwrap();
        let mut answers = channel.clone().oneshot(request).await.unwrap().into_body();
        let first = std::future::poll_fn(|cx| Pin::new(&mut answers).poll_frame(cx)).await;
        assert!(first.expect("a frame").unwrap().is_data(), "the request has an answer");
        streams.push(answers);
    }
    let growth = resident() - before;
    assert!(growth < 200, "{growth} MiB more after 400 MiB of answered requests");
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn incomplete_messages_wait_for_memory() {
    let limits = Limits {
        bytes_per_connection: 8 << 20,
        arriving_bytes: 8 << 20,
        stall: Duration::from_millis(300),
        ..Limits::default()
    };
    let mut cluster = TestCluster::with_limits(limits).await;
    // The limit allows two messages at a time. Each client announces 4 MiB and sends only a part.
    let mut streams: Vec<_> = (0..20).map(|_| partial(&cluster.address(0))).collect();
    let usage = cluster.wait_for("a message waits", |usage| usage.waits > 0).await;
    assert!(usage.bytes_most < 10 << 20, "{usage:?}");
    // The replica closes stalled connections until enough memory is free.
    cluster
        .wait_for("stalled connections are closed", |usage| usage.connections_stalled >= 2)
        .await;
    for stream in &mut streams {
        stream.shutdown(std::net::Shutdown::Write).ok();
    }
    drop(streams);
    put(&cluster, "k", vec![7; 1 << 20]).await;
    cluster.check().await;
}

/// Opens a connection with a call whose only message is never completed.
fn partial(address: &str) -> TcpStream {
    let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec();
    // The headers use the static table of HPACK. The path is a literal.
    let mut headers = vec![0x83, 0x86, 0x04, u8::try_from(PUT.len()).unwrap()];
    headers.extend_from_slice(PUT.as_bytes());
    headers.extend_from_slice(&[0x01, 9]);
    headers.extend_from_slice(b"localhost");
    headers.extend_from_slice(&[0x0f, 0x10, 16]);
    headers.extend_from_slice(b"application/grpc");
    frame(&mut bytes, 1, 4, &headers);
    let mut data = vec![0];
    data.extend_from_slice(&(4_u32 << 20).to_be_bytes());
    data.resize(2000, 7);
    frame(&mut bytes, 0, 0, &data);
    let mut stream = TcpStream::connect(address).expect("the replica listens");
    stream.write_all(&bytes).expect("the connection is open");
    stream
}

fn frame(bytes: &mut Vec<u8>, kind: u8, flags: u8, payload: &[u8]) {
    bytes.extend_from_slice(&u32::try_from(payload.len()).unwrap().to_be_bytes()[1..]);
    bytes.extend_from_slice(&[kind, flags, 0, 0, 0, 1]);
    bytes.extend_from_slice(payload);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_of_stream_has_its_own_limit() {
    let limits = Limits {
        calls: 60,
        streams_per_connection: 10,
        dispatches_per_connection: 3,
        auxiliary_calls: 5,
        ..Limits::default()
    };
    let mut cluster = TestCluster::with_limits(limits).await;
    cluster.check().await;
    let (channel, hello) = (cluster.channel(0).await, cluster.hello(1));
    let mut rejected = 0;
    for (method, first, limit) in
        [(STREAM, vec![], 10), (DISPATCH, vec![], 3), (WATCH, vec![Vec::new()], 5)]
    {
        let mut kept = Vec::new();
        let status = loop {
            // A rejected stream ends with the reason.
            let mut stream = match open(&channel, &hello, method, first.clone()).await {
                Ok(stream) => stream,
                Err(status) => break status,
            };
            if method != WATCH
                && let Some(Err(status)) = stream.message().now_or_never()
            {
                break status;
            }
            kept.push(stream);
            assert!(kept.len() <= limit, "{method} has no limit");
        };
        assert_eq!(status.code(), Code::ResourceExhausted, "{status:?}");
        assert!(status.message().starts_with("R0 accepts no more calls: "), "{status:?}");
        assert_eq!(kept.len(), limit, "{method}");
        rejected += 1;
        assert_eq!(cluster.usage().calls_rejected, rejected);
    }
    cluster.check().await;
}

/// Returns everything that the server sends until it closes the connection.
fn read_to_end(mut stream: TcpStream) -> Vec<u8> {
    stream.set_read_timeout(Some(TIMEOUT)).expect("the socket accepts a timeout");
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).expect("the server closes the connection properly");
    bytes
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_beyond_the_limit_are_closed_with_a_reason() {
    const LIMIT: usize = 12;
    let mut cluster =
        TestCluster::with_limits(Limits { connections: LIMIT, ..Limits::default() }).await;
    cluster.check().await;
    let address = cluster.address(0);
    let opened = tokio::task::spawn_blocking(move || {
        (0..3 * LIMIT).map(|_| TcpStream::connect(&address).unwrap()).collect::<Vec<_>>()
    });
    let mut opened = opened.await.unwrap();
    let total = (3 * LIMIT) as u64;
    let usage = cluster
        .wait_for("each connection is accepted or rejected", |usage| {
            usage.connections_rejected >= total - LIMIT as u64
        })
        .await;
    assert_eq!(usage.connections_most, LIMIT as u64);
    let bytes = tokio::task::spawn_blocking(move || {
        let last = opened.split_off(3 * LIMIT - 1).remove(0);
        (read_to_end(last), opened)
    });
    let (bytes, opened) = bytes.await.unwrap();
    // If many connections arrive at the same time, the server closes some without a reason.
    if !bytes.is_empty() {
        let (settings, goaway) = bytes.split_at(9);
        assert_eq!((settings[3], goaway[3]), (4, 7), "SETTINGS and GOAWAY");
        assert_eq!(goaway[13..17], [0, 0, 0, 0xb], "ENHANCE_YOUR_CALM");
        let reason = String::from_utf8_lossy(&goaway[17..]);
        assert_eq!(reason, "R0 has 12 connections open; try again later");
    }
    drop(opened);
    cluster.wait_for("the connections are closed", |usage| usage.connections_open <= 4).await;
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_rejected_connection_receives_a_reason() {
    let cluster = TestCluster::with_limits(Limits { connections: 1, ..Limits::default() }).await;
    // The first connection takes the only place: this one or that of another replica.
    let address = cluster.address(0);
    let bytes = tokio::task::spawn_blocking(move || {
        let _first = TcpStream::connect(&address).unwrap();
        loop {
            let bytes = read_to_end(TcpStream::connect(&address).unwrap());
            if !bytes.is_empty() {
                return bytes;
            }
        }
    });
    let bytes = bytes.await.unwrap();
    let reason = String::from_utf8_lossy(&bytes[9 + 17..]).into_owned();
    assert_eq!(reason, "R0 has 1 connections open; try again later");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_keeps_its_connection_after_it_cancels_many_calls() {
    let mut cluster = TestCluster::start(None).await;
    put(&cluster, "k", b"v".to_vec()).await;
    let channel = cluster.channel(0).await;
    KvClient::new(channel.clone()).get(get("k")).await.unwrap();
    let before = cluster.usage().connections;
    for _ in 0..5 {
        let mut calls = JoinSet::new();
        for _ in 0..1000 {
            let mut client = KvClient::new(channel.clone());
            calls.spawn(async move { client.get(get("k")).await });
        }
        tokio::task::yield_now().await;
        calls.shutdown().await;
        KvClient::new(channel.clone()).get(get("k")).await.expect("the connection still works");
    }
    assert_eq!(cluster.usage().connections, before, "the client did not reconnect");
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn too_large_metadata_fails_and_keeps_the_connection() {
    let mut cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    put(&cluster, "k", b"v".to_vec()).await;
    let mut client = KvClient::new(channel);
    client.get(get("k")).await.unwrap();
    let before = cluster.usage().connections;
    let mut request = Request::new(get("k"));
    let large = "x".repeat(12 << 10).parse().unwrap();
    request.metadata_mut().insert("large", large);
    client.get(request).await.expect_err("the metadata is too large");
    client.get(get("k")).await.expect("the connection still works");
    assert_eq!(cluster.usage().connections, before);
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[cfg(target_os = "linux")]
#[ignore = "long"]
async fn long_millions_of_empty_commands_use_little_memory() {
    let mut cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    // Each command has two bytes: a field and the length 0.
    let proposals = [1 << 3 | 2, 0].repeat(8 << 20);
    let batch = |commands: Vec<u8>| {
        // The test writes the bytes directly, since message objects would use too much memory here.
        let field = |number: u8, bytes: Vec<u8>| {
            let mut field = vec![number << 3 | 2];
            prost::encoding::encode_varint(bytes.len() as u64, &mut field);
            [field, bytes].concat()
        };
        let payload = field(2, commands);
        let pre_accept = field(3, payload);
        let id = field(1, vec![1 << 3, 1]);
        [id, field(3, pre_accept)].concat()
    };
    let commands = [1 << 3 | 2, 0].repeat((8 << 20) - 100);
    peak();
    let before = resident();
    for (method, bytes) in [
        (BATCH, proposals.clone()),
        (STREAM, proposals),
        (DISPATCH, batch(commands)),
        (STREAM, vec![0; 16 << 20]),
    ] {
        let end = call(&channel, &cluster.hello(1), method, bytes).await.unwrap_err();
        assert_eq!(end.code(), Code::InvalidArgument, "{method}: {end:?}");
        let growth = peak() - before;
        println!("{method}: peak memory usage grows by {growth} MiB; {}", end.message());
        assert!(growth < 300, "{method}: {growth} MiB for a request of 16 MiB");
    }
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn a_stream_of_empty_proposals_uses_little_memory() {
    let mut cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    peak();
    let before = resident();
    let mut client = tonic::client::Grpc::new(channel);
    client.ready().await.unwrap();
    // Each message takes five bytes, 16 MiB in total.
    let requests =
        futures::StreamExt::map(futures::stream::iter(0..(16 << 20) / 5), |_| Vec::new());
    let path = PathAndQuery::from_static(STREAM);
    let rejected = cluster.rejected();
    let answers = client.streaming(Request::new(requests), path, Raw).await;
    match answers {
        Ok(answers) => drop(answers.into_inner().message().await.unwrap_err()),
        Err(status) => println!("{status:?}"),
    }
    assert_eq!(cluster.rejected(), rejected + 1);
    let growth = peak() - before;
    println!("peak memory usage grows by {growth} MiB");
    assert!(growth < 200, "growth of {growth} MiB");
    cluster.check().await;
}
