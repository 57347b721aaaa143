//! Hostile input for a live cluster: no replica fails, memory usage does not grow, and the sender
//! receives a reason.

#![expect(clippy::unnecessary_wraps, reason = "the functions return the types of message fields")]

mod bounds;
mod calls;
mod connections;
mod test_cluster;

use std::time::Duration;

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::peers::handshake::Hello;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use prost::Message as _;
use test_cluster::{TestCluster, call, resident};
use tokio::runtime::Runtime;
use tonic::metadata::MetadataMap;
use tonic::{Code, Request, Status};

use epaxos_testkit::wire;
use epaxos_testkit::wire::envelope::Message;
use epaxos_testkit::wire::replica_client::ReplicaClient;

const DISPATCH: &str = "/epaxos.v1.Replica/Dispatch";

const METHODS: [&str; 11] = [
    "/epaxos.v1.Kv/Put",
    "/epaxos.v1.Kv/Get",
    "/epaxos.v1.Kv/Delete",
    "/epaxos.v1.Replica/Propose",
    "/epaxos.v1.Replica/ProposeBatch",
    "/epaxos.v1.Replica/ProposeStream",
    DISPATCH,
    "/epaxos.v1.Kv/CompareAndSwap",
    "/epaxos.v1.Kv/Txn",
    "/epaxos.v1.Kv/List",
    "/epaxos.v1.Kv/ListAll",
];

/// A slot that no real instance uses. Changing one of its bytes never results in a small number.
const SLOT: u64 = 0x5a5a_5a5a_5a5a;

fn instance() -> Option<wire::Instance> {
    Some(wire::Instance { replica: 1, slot: SLOT })
}

fn ballot(round: u32) -> Option<wire::Ballot> {
    Some(wire::Ballot { round, replica: 1 })
}

fn attributes() -> Option<wire::Attributes> {
    Some(wire::Attributes { seq: 1, deps: vec![-1; 3] })
}

fn put(key: &str, value: usize) -> Option<wire::Operation> {
    let put = wire::Put { key: key.into(), value: vec![7; value] };
    Some(wire::Operation { kind: Some(wire::operation::Kind::Put(put)) })
}

fn payload() -> Option<wire::Payload> {
    let client = Some(wire::command::Client::Identity("mallory".into()));
    let command = wire::Command { client, number: 1, operation: put("fuzz", 3) };
    let batch = wire::Batch { commands: vec![command] };
    Some(wire::Payload { kind: Some(wire::payload::Kind::Batch(batch)) })
}

fn proposal() -> Option<wire::Proposal> {
    Some(wire::Proposal { payload: payload(), attributes: attributes() })
}

/// Returns a message from R1 to R0.
fn envelope(message: Message) -> wire::Envelope {
    let id = Some(wire::MessageId { sender: 1, number: 0, copy: 0 });
    wire::Envelope { id, to: 0, message: Some(message), epoch: 0 }
}

fn pre_accept() -> wire::PreAccept {
    wire::PreAccept {
        instance: instance(),
        ballot: ballot(0),
        payload: payload(),
        attributes: attributes(),
    }
}

/// Returns one valid message of each kind.
fn messages() -> Vec<Message> {
    let (instance, ballot, attributes) = (instance(), ballot(0), attributes());
    let accept =
        wire::Accept { instance, ballot, payload: payload(), attributes: self::attributes() };
    let commit =
        wire::Commit { instance, payload: payload(), attributes: self::attributes(), path: 1 };
    let reply = wire::RecoverReply {
        instance,
        ballot: self::ballot(1),
        phase: 2,
        accepted_ballot: ballot,
        payload: payload(),
        attributes: self::attributes(),
        initial: proposal(),
    };
    let conflicts = vec![wire::Conflict { instance, committed: true }];
    let joined = self::ballot(3);
    vec![
        Message::PreAccept(pre_accept()),
        Message::PreAcceptReply(wire::PreAcceptReply { instance, ballot, attributes }),
        Message::Accept(accept),
        Message::AcceptReply(wire::AcceptReply { instance, ballot }),
        Message::Commit(commit),
        Message::Recover(wire::Recover { instance, ballot: joined }),
        Message::RecoverReply(reply),
        Message::Validate(wire::Validate { instance, ballot: joined, proposal: proposal() }),
        Message::ValidateReply(wire::ValidateReply { instance, ballot: joined, conflicts }),
        Message::Waiting(wire::Waiting { instance, holders: 2 }),
        Message::Nack(wire::Nack { instance, ballot: joined }),
    ]
}

/// Tests a property with random values in a runtime.
fn run<T: std::fmt::Debug>(
    runtime: &Runtime,
    cases: u32,
    strategy: &impl Strategy<Value = T>,
    property: impl AsyncFn(T) -> Result<(), TestCaseError>,
) {
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let run = TestRunner::new(config)
        .run(strategy, |value| runtime.block_on(async { property(value).await }));
    if let Err(error) = run {
        panic!("{error}");
    }
}

/// Checks that a call either succeeds or ends with a reason, and that the replicas count each
/// rejected message.
fn check_end(
    cluster: &TestCluster,
    before: u64,
    end: &Result<(), Status>,
) -> Result<(), TestCaseError> {
    let rejected = cluster.rejected() - before;
    match end {
        Ok(()) => prop_assert_eq!(rejected, 0),
        Err(status) => match status.code() {
            Code::InvalidArgument => {
                prop_assert!(!status.message().is_empty());
                prop_assert_eq!(rejected, 1, "{:?}", status);
            }
            // Random bytes may be a valid read of a missing key.
            code => prop_assert_eq!(code, Code::NotFound, "{:?}", status),
        },
    }
    Ok(())
}

#[test]
#[ignore = "long"]
fn long_every_method_rejects_random_bytes() {
    let runtime = Runtime::new().unwrap();
    let mut cluster = runtime.block_on(TestCluster::start(None));
    let channel = runtime.block_on(cluster.channel(0));
    let hello = cluster.hello(1);
    for method in METHODS {
        run(&runtime, 150, &vec(any::<u8>(), 0..200), async |bytes| {
            let before = cluster.rejected();
            let end = call(&channel, &hello, method, bytes).await;
            check_end(&cluster, before, &end)
        });
    }
    assert!(cluster.rejected() > 700, "most random bytes are invalid: {}", cluster.rejected());
    runtime.block_on(cluster.check());
}

#[test]
#[ignore = "long"]
fn long_damaged_messages_are_rejected_or_harmless() {
    let runtime = Runtime::new().unwrap();
    let mut cluster = runtime.block_on(TestCluster::start(None));
    let channel = runtime.block_on(cluster.channel(0));
    let hello = cluster.hello(1);
    let damage = vec((any::<prop::sample::Index>(), any::<u8>()), 1..5);
    let cases = (prop::sample::select(messages()), damage, any::<prop::sample::Index>());
    run(&runtime, 1000, &cases, async |(message, damage, end)| {
        let mut bytes = envelope(message).encode_to_vec();
        for (position, byte) in damage {
            let position = position.index(bytes.len());
            bytes[position] = byte;
        }
        // Some messages are also truncated.
        bytes.truncate(bytes.len() / 2 + end.index(bytes.len()));
        let before = cluster.rejected();
        let end = call(&channel, &hello, DISPATCH, bytes).await;
        check_end(&cluster, before, &end)
    });
    assert!(cluster.rejected() > 100, "many damaged messages are invalid: {}", cluster.rejected());
    runtime.block_on(cluster.check());
}

/// Returns invalid messages and the expected error messages.
fn invalid_messages() -> Vec<(wire::Envelope, &'static str)> {
    let changed = |change: fn(&mut wire::PreAccept)| {
        let mut message = pre_accept();
        change(&mut message);
        envelope(Message::PreAccept(message))
    };
    let deps = |deps: Vec<i64>| {
        let mut message = pre_accept();
        message.attributes = Some(wire::Attributes { seq: 1, deps });
        envelope(Message::PreAccept(message))
    };
    let between = |sender, to| {
        let id = Some(wire::MessageId { sender, number: 0, copy: 0 });
        wire::Envelope { id, to, ..envelope(Message::PreAccept(pre_accept())) }
    };
    vec![
        (deps(vec![-1; 2]), "the message has 2 dependencies, but the cluster has 3 replicas"),
        (
            deps(vec![-1; 100_000]),
            "the message has 100000 dependencies, but the cluster has 3 replicas",
        ),
        (deps(vec![-1, -2, -1]), "the dependency -2 is neither a slot nor -1"),
        (deps(vec![1 << 48, -1, -1]), "the dependency 281474976710656 is too large"),
        (deps(vec![-1, 0x5a5a_5a5a_5a5a, -1]), "R1.99344109427290 depends on itself"),
        (between(3, 0), "the sender is replica 3, but the last replica is R2"),
        (between(u32::MAX, 0), "the sender is replica 4294967295, but the last replica is R2"),
        (between(0, 0), "the message claims to come from R0, which is this replica"),
        (between(1, 9), "the message is addressed to replica 9, but this is R0"),
        (between(2, 0), "R2 sent a PreAccept for R1.99344109427290, but is not its command leader"),
        (
            changed(|it| it.instance = Some(wire::Instance { replica: 3, slot: 0 })),
            "the instance names replica 3, but the last replica is R2",
        ),
        (
            changed(|it| it.instance = Some(wire::Instance { replica: 1, slot: u64::MAX })),
            "the slot 18446744073709551615 is too large",
        ),
        (
            changed(|it| {
                it.attributes = Some(wire::Attributes { seq: u64::MAX, deps: vec![-1; 3] });
            }),
            "the seq 18446744073709551615 is too large",
        ),
        (changed(|it| it.ballot = ballot(u32::MAX)), "the round 4294967295 is too large"),
        (
            changed(|it| it.ballot = Some(wire::Ballot { round: 0, replica: 2 })),
            "the initial ballot of R1.99344109427290 names R2, which is not its command leader",
        ),
        (changed(|it| it.payload = None), "the payload is missing"),
        (
            envelope(Message::Commit(wire::Commit {
                instance: instance(),
                payload: payload(),
                attributes: attributes(),
                path: 77,
            })),
            "the path 77 is unknown",
        ),
        (
            envelope(Message::Waiting(wire::Waiting { instance: instance(), holders: 4 })),
            "the message reports 4 holders, more than the cluster has replicas",
        ),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_messages_are_rejected_with_a_reason() {
    let mut cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    for (envelope, reason) in invalid_messages() {
        let before = cluster.rejected();
        // The stream belongs to the sender that the message names, if that is possible.
        let sender = envelope.id.map_or(1, |id| id.sender);
        let hello = cluster.hello(if sender == 2 { 2 } else { 1 });
        let end = call(&channel, &hello, DISPATCH, envelope.encode_to_vec()).await.unwrap_err();
        assert_eq!((end.code(), end.message()), (Code::InvalidArgument, reason));
        assert_eq!(cluster.rejected(), before + 1);
    }
    cluster.check().await;
}

/// Returns invalid client requests and the expected error messages.
fn invalid_requests() -> Vec<(&'static str, Vec<u8>, &'static str)> {
    let propose = |operation| wire::ProposeRequest { operation, ..wire::ProposeRequest::default() };
    let batch = |count, value| wire::ProposeBatchRequest {
        proposals: vec![propose(put("k", value)); count],
    };
    let get = wire::operation::Kind::Get(wire::Get { key: "k".into() });
    let get = propose(Some(wire::Operation { kind: Some(get) }));
    let gets = wire::ProposeBatchRequest { proposals: vec![get; 5] };
    let put_of = |key: usize, value: usize| wire::PutRequest {
        key: "k".repeat(key),
        value: vec![0; value],
        ..wire::PutRequest::default()
    };
    let identity = "n".repeat(257);
    let named = wire::ProposeRequest { identity, ..propose(put("k", 1)) };
    vec![
        (METHODS[0], put_of(0, 1).encode_to_vec(), "the key is empty"),
        (METHODS[0], put_of(4097, 1).encode_to_vec(), "the key has 4097 bytes, more than 4096"),
        (
            METHODS[0],
            put_of(1, (1 << 20) + 1).encode_to_vec(),
            "the value has 1048577 bytes, more than 1048576",
        ),
        (
            METHODS[0],
            put_of(1, 5 << 20).encode_to_vec(),
            "Error, decoded message length too large: found 5242888 bytes, the limit is: 4194304 \
             bytes",
        ),
        (METHODS[3], propose(None).encode_to_vec(), "the operation is missing"),
        (METHODS[3], named.encode_to_vec(), "the client name has 257 bytes, more than 256"),
        (METHODS[4], batch(0, 0).encode_to_vec(), "the batch is empty"),
        (METHODS[4], batch(1025, 1).encode_to_vec(), "the batch has 1025 commands, more than 1024"),
        (
            METHODS[4],
            gets.encode_to_vec(),
            "the answers to a batch with 5 gets may take 5243040 bytes, but the client receives at \
             most 4194304; read fewer keys at once, or raise the limit of the client and send it \
             in the metadata, as epaxos-answer-max",
        ),
        (
            METHODS[4],
            batch(9, 1 << 20).encode_to_vec(),
            "the batch has 9437193 bytes of keys and values, more than 8388608",
        ),
        (METHODS[5], vec![0; (16 << 20) + 1], "the message has 16777217 bytes, more than 16777216"),
        (DISPATCH, vec![0; (16 << 20) + 1], "the message has 16777217 bytes, more than 16777216"),
    ]
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
async fn invalid_requests_are_rejected_and_leave_no_memory_in_use() {
    let mut cluster = TestCluster::start(None).await;
    let channel = cluster.channel(0).await;
    let hello = cluster.hello(1);
    let mut after_first = 0;
    for round in 0..12 {
        for (method, bytes, reason) in invalid_requests() {
            let limit = if method == METHODS[0] { 4 << 20 } else { 16 << 20 };
            let code =
                if bytes.len() > limit { Code::ResourceExhausted } else { Code::InvalidArgument };
            let before = cluster.rejected();
            let end = call(&channel, &hello, method, bytes).await.unwrap_err();
            assert_eq!((end.code(), end.message()), (code, reason));
            assert_eq!(cluster.rejected(), before + 1, "{reason}");
        }
        if round == 0 {
            after_first = resident();
        }
    }
    let grown = resident() - after_first;
    println!("{after_first} MiB after one round, {grown} more after eleven others of 48 MiB each");
    assert!(grown < 150, "{grown} MiB more than after one round");
    cluster.check().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn numbers_at_their_limits_are_processed() {
    let recover_after = Some(Duration::from_millis(600));
    let mut cluster = TestCluster::start(recover_after).await;
    let channel = cluster.channel(0).await;
    let hello = cluster.hello(1);
    // The largest round. No replica can choose a higher one, and no replica may send a message that
    // others would reject.
    for slot in [SLOT, (1 << 48) - 1] {
        let instance = Some(wire::Instance { replica: 1, slot });
        let ballot = ballot((1 << 31) - 1);
        let message = Message::Recover(wire::Recover { instance, ballot });
        call(&channel, &hello, DISPATCH, envelope(message).encode_to_vec()).await.unwrap();
    }
    // A decided command with the largest seq and slot. Its key can have no further commands, but
    // other keys are not affected.
    let mut commit = wire::Commit {
        instance: Some(wire::Instance { replica: 1, slot: (1 << 48) - 2 }),
        payload: payload(),
        attributes: Some(wire::Attributes { seq: (1 << 48) - 1, deps: vec![-1; 3] }),
        path: 2,
    };
    call(&channel, &hello, DISPATCH, envelope(Message::Commit(commit.clone())).encode_to_vec())
        .await
        .unwrap();
    commit.instance = Some(wire::Instance { replica: 2, slot: 1 << 47 });
    call(&channel, &hello, DISPATCH, envelope(Message::Commit(commit)).encode_to_vec())
        .await
        .unwrap();
    cluster.check().await;
    // This is long enough for a recovery to start.
    tokio::time::sleep(Duration::from_millis(1500)).await;
    cluster.check().await;
    for replica in ReplicaId::all(test_cluster::REPLICAS) {
        assert_eq!(
            cluster.inner.rejected(replica),
            0,
            "{replica} received an invalid message from a replica"
        );
    }
}

/// Returns invalid metadata of callers of Dispatch and the expected errors.
fn invalid_metadata(cluster: &TestCluster) -> Vec<(MetadataMap, Code, &'static str)> {
    let metadata_of = |change: fn(&mut Hello)| {
        let mut hello = cluster.hello(1);
        change(&mut hello);
        let mut metadata = MetadataMap::new();
        hello.write(&mut metadata);
        metadata
    };
    let mut malformed = metadata_of(|_| {});
    malformed.insert("epaxos-incarnation", "0123".parse().unwrap());
    vec![
        (
            MetadataMap::new(),
            Code::InvalidArgument,
            "the metadata has no epaxos-replica; a replica must identify itself when it calls \
             Dispatch (see dispatch.proto)",
        ),
        (
            malformed,
            Code::InvalidArgument,
            "epaxos-incarnation is \"0123\", not 32 hexadecimal digits",
        ),
        (
            metadata_of(|hello| hello.incarnation.0 ^= 1),
            Code::FailedPrecondition,
            "another process already runs as R1; stop one, or give it another --id",
        ),
        (
            metadata_of(|hello| hello.replica = ReplicaId(0)),
            Code::FailedPrecondition,
            "two processes run as R0; stop one, or give it another --id",
        ),
        (
            metadata_of(|hello| hello.endpoints = vec!["a:1".to_owned(); 5].into()),
            Code::FailedPrecondition,
            "the configuration of R1 lists 5 replicas, and that of R0 lists 3; start all replicas \
             with the same configuration",
        ),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn callers_that_are_not_peers_are_rejected_with_a_reason() {
    let mut cluster = TestCluster::start(None).await;
    // Waits until the replicas are connected.
    cluster.check().await;
    let mut client = ReplicaClient::new(cluster.channel(0).await);
    for (metadata, code, reason) in invalid_metadata(&cluster) {
        let before = cluster.rejected();
        let message = envelope(Message::PreAccept(pre_accept()));
        let mut request = Request::new(futures::stream::iter([message]));
        *request.metadata_mut() = metadata;
        let end = client.dispatch(request).await.unwrap_err();
        assert_eq!((end.code(), end.message()), (code, reason));
        assert_eq!(cluster.rejected(), before + 1, "{reason}");
    }
    // A stream from R1 must not contain messages from R2.
    let mut request = Request::new(futures::stream::iter([wire::Envelope {
        id: Some(wire::MessageId { sender: 2, number: 0, copy: 0 }),
        ..envelope(Message::Nack(wire::Nack { instance: instance(), ballot: ballot(3) }))
    }]));
    cluster.hello(1).write(request.metadata_mut());
    let mut replies = client.dispatch(request).await.unwrap();
    assert_eq!(
        replies.metadata().get("epaxos-replica").unwrap(),
        "R0",
        "the called replica identifies itself"
    );
    let end = replies.get_mut().message().await.unwrap_err();
    let reason = "the message is from R2, but the stream is from R1";
    assert_eq!((end.code(), end.message()), (Code::InvalidArgument, reason));
    cluster.check().await;
}
