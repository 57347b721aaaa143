//! Live clusters over gRPC on the loopback interface, as clients and scripts see them.

use std::time::Duration;

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::service::Order;
use epaxos_core::script::service::Service;
use epaxos_core::script::session::Session;
use epaxos_core::sim;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::{Report, Request};
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, Step, StepInput};
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::{Command as ClientCommand, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_server::client::NamedClient;
use epaxos_server::live::cluster::{ClusterHandle, LiveCluster, spawn};
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::replica::driver::UserOperation;
use epaxos_server::replica::standalone::Standalone;
use epaxos_server::{ClusterOptions, StartError};
use proptest::prelude::*;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tonic::Code;
use tonic::transport::Channel;

use epaxos_testkit::live::{start, start_embedded, start_live, without_recovery};
use epaxos_testkit::ports::Ports;
use epaxos_testkit::size::cases;
use epaxos_testkit::wire;
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::replica_client::ReplicaClient;

async fn kv(cluster: &EmbeddedCluster, replica: u8) -> KvClient<Channel> {
    let endpoint = format!("http://{}", cluster.endpoint(ReplicaId(replica)));
    KvClient::connect(endpoint).await.expect("the replica listens")
}

fn put(key: &str, value: &str) -> wire::PutRequest {
    wire::PutRequest { key: key.into(), value: value.into(), ..Default::default() }
}

fn get(key: &str) -> wire::GetRequest {
    wire::GetRequest { key: key.into(), ..Default::default() }
}

/// A script that runs on a cluster, and its output.
struct Script<C> {
    cluster: C,
    session: Session,
    output: Vec<String>,
}

impl<C: Cluster> Script<C> {
    fn new(cluster: C) -> Self {
        Self { cluster, session: Session::default(), output: Vec::new() }
    }

    /// Runs one command per line. Errors are part of the output.
    fn run(&mut self, script: &str) -> &mut Self {
        for line in script.lines() {
            let Some(command) = ScriptCommand::parse(line).expect("the line is a command") else {
                continue;
            };
            match self.session.perform(&mut self.cluster, &command) {
                Ok(lines) => self.output.extend(lines),
                Err(error) => self.output.push(format!("Error: {error}")),
            }
        }
        self
    }

    fn take_output(&mut self) -> Vec<String> {
        std::mem::take(&mut self.output)
    }

    fn trace(&self) -> Vec<String> {
        self.cluster.view().trace.iter().map(ToString::to_string).collect()
    }
}

fn live(replicas: usize) -> Script<LiveCluster> {
    Script::new(start_live(&ClusterOptions::embedded(replicas), false).expect("free ports"))
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_can_read_and_write_at_any_replica() {
    let cluster = start(&ClusterOptions::embedded(5));
    for writer in 0..5 {
        let key = format!("k{writer}");
        kv(&cluster, writer).await.put(put(&key, "v")).await.unwrap();
        for reader in 0..5 {
            let read = kv(&cluster, reader).await.get(get(&key)).await.unwrap();
            assert_eq!(read.into_inner().value, b"v");
        }
    }
    let delete = wire::DeleteRequest { key: "k0".into(), ..Default::default() };
    kv(&cluster, 1).await.delete(delete).await.unwrap();
    let missing = kv(&cluster, 2).await.get(get("k0")).await.unwrap_err();
    assert_eq!(missing.code(), Code::NotFound);
    assert_eq!(missing.message(), "the key \"k0\" has no value");
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_request_is_rejected_with_a_reason_and_counted() {
    let cluster = start(&ClusterOptions::embedded(3));
    let mut client = kv(&cluster, 0).await;
    let error = client.put(put("", "v")).await.unwrap_err();
    assert_eq!(error.code(), Code::InvalidArgument);
    assert_eq!(error.message(), "the key is empty");
    let error = client.get(get(&"k".repeat(5000))).await.unwrap_err();
    assert_eq!(error.message(), "the key has 5000 bytes, more than 4096");
    assert_eq!(cluster.rejected(ReplicaId(0)), 2);
    client.put(put("x", &"v".repeat(1 << 20))).await.unwrap();
    assert_eq!(
        kv(&cluster, 2).await.get(get("x")).await.unwrap().into_inner().value.len(),
        1 << 20
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_request_takes_effect_once_at_any_replica() {
    let cluster = start(&ClusterOptions::embedded(3));
    let named = |key: &str, value: &str, number| wire::PutRequest {
        identity: "ann".into(),
        number: Some(number),
        ..put(key, value)
    };
    kv(&cluster, 0).await.put(named("x", "first", 0)).await.unwrap();
    kv(&cluster, 0).await.put(put("x", "second")).await.unwrap();
    for replica in 0..3 {
        kv(&cluster, replica).await.put(named("x", "first", 0)).await.unwrap();
        let read = kv(&cluster, replica).await.get(get("x")).await.unwrap();
        assert_eq!(read.into_inner().value, b"second", "repeated at R{replica}");
    }
    // A repeated read returns its first result, even after the value has changed.
    let read_request =
        |number| wire::GetRequest { identity: "ann".into(), number: Some(number), ..get("x") };
    let first = kv(&cluster, 1).await.get(read_request(1)).await.unwrap().into_inner().value;
    kv(&cluster, 0).await.put(put("x", "third")).await.unwrap();
    let again = kv(&cluster, 2).await.get(read_request(1)).await.unwrap().into_inner().value;
    assert_eq!((first.as_slice(), again.as_slice()), (&b"second"[..], &b"second"[..]));
}

#[test]
#[ignore = "long"]
fn long_concurrent_clients_get_their_own_answers_and_all_stores_are_equal() {
    let mut script = Script::new(start_live(&without_recovery(5), false).expect("free ports"));
    let endpoints = script.cluster.view().config.endpoints.clone();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let client = |index: usize| {
            let endpoint = endpoints[index % endpoints.len()].clone();
            async move {
                let client = NamedClient::connect(&endpoint, &format!("c{index}"), None).unwrap();
                let mine = format!("mine{index}");
                for round in 0..8 {
                    let value = format!("{index}.{round}");
                    client.propose(Operation::put("hot", &value)).await.unwrap();
                    client.propose(Operation::put(&mine, &value)).await.unwrap();
                    let read = client.propose(Operation::get(&mine)).await.unwrap();
                    assert_eq!(read, Outcome::Found(value.as_bytes().into()));
                }
            }
        };
        futures::future::join_all((0..64).map(client)).await;
    });
    script.run("settle");
    assert_eq!(script.take_output(), [""; 0]);
    let view = script.cluster.view();
    for replica in &view.replicas {
        assert_eq!(replica.store, view.replicas[0].store);
        assert_eq!(replica.store.len(), 65);
    }
    assert!(view.in_flight.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_proposal_of_a_stream_has_one_answer() {
    let cluster = start(&ClusterOptions { batch: true, ..ClusterOptions::embedded(3) });
    let endpoint = format!("http://{}", cluster.endpoint(ReplicaId(0)));
    let mut client = ReplicaClient::connect(endpoint).await.unwrap();
    let request = |number: u64| wire::ProposeRequest {
        identity: "stream".into(),
        number: Some(number),
        operation: Some(wire::Operation {
            kind: Some(match number % 2 {
                0 => wire::operation::Kind::Put(wire::Put {
                    key: format!("k{}", number / 2),
                    value: number.to_le_bytes().to_vec(),
                }),
                _ => wire::operation::Kind::Get(wire::Get { key: format!("k{}", number / 2) }),
            }),
        }),
    };
    let requests = futures::stream::iter((0..2000).map(request));
    let mut answers = client.propose_stream(requests).await.unwrap().into_inner();
    let mut answered = std::collections::BTreeSet::new();
    while let Some(answer) = answers.message().await.unwrap() {
        let number = answer.number.unwrap();
        assert!(answered.insert(number), "{number} is answered once");
        if number % 2 == 1 {
            use wire::propose_response::Outcome;
            // The stream sent the put before this get.
            assert_eq!(answer.outcome, Some(Outcome::Found((number - 1).to_le_bytes().to_vec())));
        }
    }
    assert_eq!(answered.len(), 2000);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_call_fails_when_its_replica_crashes() {
    let cluster = start(&ClusterOptions { paused: true, ..ClusterOptions::embedded(3) });
    let endpoint = format!("http://{}", cluster.endpoint(ReplicaId(1)));
    let mut client = ReplicaClient::connect(endpoint).await.unwrap();
    let put = || wire::operation::Kind::Put(wire::Put { key: "x".into(), value: b"1".to_vec() });
    let request = |number| wire::ProposeRequest {
        identity: "ann".into(),
        number: Some(number),
        operation: Some(wire::Operation { kind: Some(put()) }),
    };
    // The client keeps the stream open.
    let (sender, mut requests) = mpsc::channel(4);
    let requests = futures::stream::poll_fn(move |context| requests.poll_recv(context));
    let mut answers = client.propose_stream(requests).await.unwrap().into_inner();
    sender.send(request(0)).await.unwrap();
    let batch = wire::ProposeBatchRequest { proposals: vec![request(1), request(2)] };
    let mut other = client.clone();
    let batch = tokio::spawn(async move { other.propose_batch(batch).await });
    let mut other = client.clone();
    let third = request(3);
    let call = tokio::spawn(async move { other.propose(third).await });
    // The cluster is paused, so no call has an answer. All calls must have arrived before the
    // crash.
    tokio::time::sleep(Duration::from_millis(200)).await;
    cluster.control(ReplicaId(1), UserOperation::Crash).await.unwrap();
    let ends = [
        answers.message().await.unwrap_err(),
        batch.await.unwrap().unwrap_err(),
        call.await.unwrap().unwrap_err(),
    ];
    for end in ends {
        assert_eq!((end.code(), end.message()), (Code::Unavailable, "R1 is down"));
    }
    // A call to a replica that is already down fails too.
    let mut answers =
        client.propose_stream(futures::stream::iter([request(4)])).await.unwrap().into_inner();
    let end = answers.message().await.unwrap_err();
    assert_eq!((end.code(), end.message()), (Code::Unavailable, "R1 is down"));
}

#[test]
fn a_batch_is_one_instance() {
    let mut script = live(3);
    script.run("batch 'put x 1' 'put y 2' 'get x'\nsettle");
    assert_eq!(script.take_output(), ["put x 1 = ok", "put y 2 = ok", "get x = 1"]);
    assert_eq!(script.cluster.view().replicas[0].instances.len(), 1);
}

#[test]
fn held_messages_can_be_delivered_dropped_and_duplicated() {
    // Without recovery, no replica replaces the held messages.
    let options = ClusterOptions { recover_after: None, ..ClusterOptions::embedded(3) };
    let mut script = Script::new(start_live(&options, false).expect("free ports"));
    script.run("hold kind=Commit\nput x 1 @R0\nsettle");
    assert_eq!(script.take_output(), ["put x 1 = ok"], "the leader needs no Commit");
    let held = |script: &Script<LiveCluster>| {
        let held = script.cluster.in_flight().held();
        held.map(|flight| flight.envelope.to_string()).collect::<Vec<_>>()
    };
    let commits = held(&script);
    assert_eq!(commits.len(), 2, "{commits:?}");
    let store = |script: &Script<LiveCluster>, replica: usize| {
        script.cluster.view().replicas[replica].store.len()
    };
    assert_eq!([store(&script, 0), store(&script, 1), store(&script, 2)], [1, 0, 0]);
    script.run("dup kind=Commit to=R1\ndeliver kind=Commit to=R1\ndrop kind=Commit to=R2\nsettle");
    assert_eq!(script.take_output(), [""; 0]);
    assert_eq!([store(&script, 0), store(&script, 1), store(&script, 2)], [1, 1, 0]);
    assert!(script.cluster.in_flight().is_empty());
    let trace = script.trace();
    let ignored = trace.iter().filter(|line| line.contains("ignored Commit")).count();
    assert_eq!(ignored, 1, "the duplicate is ignored: {trace:#?}");
    // R2 has missed the first write. It learns of it only when a later command depends on it. After
    // `release`, later Commits reach R2.
    script.run("release\nput y 1 @R2\nsettle");
    assert_eq!(script.take_output(), ["put y 1 = ok"]);
    script.run("deliver R0-0");
    assert_eq!(script.take_output(), ["Error: no message R0-0 is on its way"]);
}

#[test]
fn a_pause_holds_all_messages_and_stops_the_clocks() {
    let mut script = live(3);
    script.run("pause\nput x 1 @R1");
    let view = script.cluster.view();
    let held: Vec<_> = view.in_flight.held().map(|flight| flight.envelope.to_string()).collect();
    assert_eq!(held, ["R1-0 R1→R2 PreAccept R1.0 seq=1 deps={}"]);
    // This is longer than the delay after which R1 would repeat its request.
    script.run("sleep 500ms\nsettle");
    assert_eq!(
        script.take_output(),
        ["put x 1 is open: R1.0 is pre-accepted, and the cluster is paused"]
    );
    assert_eq!(script.cluster.in_flight().len(), 1);
    script.run("wake R1");
    let view = script.cluster.view();
    assert_eq!(view.replicas[1].now.0, 300_000 + view.log.get(0).unwrap().step.now.0);
    assert_eq!(view.in_flight.len(), 3, "R1 repeats the request to both replicas");
    script.run("step all\nsettle");
    assert_eq!(script.take_output(), ["put x 1 = ok"]);
    script.run("put x 2 @R0\nrun\nsettle");
    assert_eq!(script.take_output(), ["put x 2 = ok"]);
    assert!(script.cluster.in_flight().is_empty());
}

#[test]
fn a_delayed_commit_arrives_later() {
    let commit_delay = Some(Duration::from_millis(50));
    let options = ClusterOptions { commit_delay, ..ClusterOptions::embedded(3) };
    let mut script = Script::new(start_live(&options, false).unwrap());
    script.run("put x 1 @R0\nsettle");
    assert_eq!(script.take_output(), ["put x 1 = ok"]);
    let view = script.cluster.view();
    let is_commit = |it: &Envelope| it.message.kind() == MessageKind::Commit;
    let mut steps = view.log.iter().map(|entry| &entry.step);
    let mut time_of =
        |is: &dyn Fn(&Step) -> bool| steps.find(|step| is(step)).expect("the step exists").now;
    let sent = time_of(&|step| {
        let sends = |effect: &Effect| matches!(effect, Effect::Send(it) if is_commit(it));
        step.effects.iter().any(sends)
    });
    let received = time_of(&|step| {
        step.replica == ReplicaId(1)
            && matches!(&step.input, StepInput::Deliver(it) if is_commit(it))
    });
    assert!(received.since(sent) >= Duration::from_millis(49), "{sent} {received}");
    assert_eq!(view.replicas[1].store.len(), 1);
}

#[test]
fn a_live_cluster_in_lockstep_matches_the_simulator() {
    let scripts = [
        "put x 1 @R0\nput x 2 @R4\nput y 3 @R2\nsettle\nget x @R1\nsettle\nstatus\norder",
        "burst 40 keys=3 conflict=50\nsettle\nstatus\norder",
        "delay 30ms\nload 40/s conflict=50\nsleep 300ms\ncrash R1\ncrash R2\nsleep 1s\nsettle\nload",
        "hold kind=Commit to=R2\nput x 1\nput x 2 @R2\nsettle\nsleep 1s\nrelease\nsettle\norder",
        "pause\nput x 1\nput x 2 @R3\nstep 3\ndup kind=PreAccept\ndrop kind=PreAcceptReply to=R0\n\
         wake R0\nstep all\nrun\nsleep 6s\nsettle\nstatus\norder",
        "hold from=R1\nbatch 'put x 1' 'get x' @R0\nput x 5 @R1\nsettle\nsleep 400ms\nsettle\n\
         release from=R1\nsleep 6s\nsettle\nstatus\norder",
    ];
    for script in scripts {
        check_lockstep(5, script);
    }
}

fn check_lockstep(replicas: usize, script: &str) {
    let mut simulated =
        Script::new(sim::cluster::SimulatedCluster::new(ClusterConfig::new(replicas)));
    let live = start_live(&ClusterOptions::embedded(replicas), true).unwrap();
    let mut lockstep = Script::new(live);
    simulated.run(script);
    lockstep.run(script);
    assert_eq!(lockstep.take_output(), simulated.take_output(), "{script}");
    let times = |view: &View| -> Vec<_> { view.log.iter().map(|entry| entry.step.now).collect() };
    assert_eq!(lockstep.trace(), simulated.trace(), "{script}");
    assert_eq!(times(lockstep.cluster.view()), times(simulated.cluster.view()), "{script}");
}

/// Random script commands, including invalid ones.
fn line() -> impl Strategy<Value = String> {
    let replica = || (0..4_u8).prop_map(|id| format!("R{id}"));
    let kind = || prop::sample::select(MessageKind::ALL.to_vec());
    prop_oneof![
        6 => (0..3_u8, 0..9_u8, 0..3_u8).prop_map(|(key, value, at)| format!("put k{key} {value} @R{at}")),
        2 => (0..3_u8, 0..3_u8).prop_map(|(key, at)| format!("get k{key} @R{at}")),
        1 => (0..3_u8, 0..3_u8).prop_map(|(key, at)| format!("del k{key} @R{at}")),
        1 => (0..3_u8).prop_map(|at| format!("batch 'put k0 7' 'get k1' @R{at}")),
        2 => Just("pause".to_owned()),
        3 => Just("run".to_owned()),
        4 => (1..6_u8).prop_map(|count| format!("step {count}")),
        2 => (kind(), replica()).prop_map(|(kind, to)| format!("hold kind={kind} to={to}")),
        1 => replica().prop_map(|from| format!("hold from={from}")),
        2 => Just("release".to_owned()),
        2 => (kind(), replica()).prop_map(|(kind, to)| format!("drop kind={kind} to={to}")),
        1 => (kind(), replica()).prop_map(|(kind, to)| format!("deliver kind={kind} to={to}")),
        1 => kind().prop_map(|kind| format!("dup kind={kind}")),
        2 => replica().prop_map(|replica| format!("wake {replica}")),
        3 => Just("settle".to_owned()),
        2 => (0..900_u32).prop_map(|millis| format!("sleep {millis}ms")),
    ]
}

proptest! {
    #![proptest_config(cases(24))]

    #[test]
    fn scaled_random_scripts_in_lockstep_match_the_simulator(
        lines in prop::collection::vec(line(), 1..30),
    ) {
        let script = lines.join("\n") + "\nrelease\nrun\nsleep 20s\nsettle\nstatus\norder";
        check_lockstep(3, &script);
    }
}

#[test]
fn serve_reports_events_answers_and_the_end_of_each_command() {
    let cluster = start_live(&ClusterOptions::embedded(3), false).unwrap();
    let ClusterHandle { requests: sender, reports: mut received_reports, thread } =
        spawn(cluster, Service::default()).unwrap();
    for (id, line) in ["put x 1", "nonsense @R7", "settle"].into_iter().enumerate() {
        let invalid = ScriptCommand::Wake { replica: ReplicaId(7) };
        let command = ScriptCommand::parse(line).ok().flatten().unwrap_or(invalid);
        sender
            .send(Request {
                id: id as u64,
                default_replica: ReplicaId(1),
                order: Order::Command(command),
            })
            .unwrap();
    }
    let (mut steps, mut answers) = (0, 0);
    loop {
        match received_reports.blocking_recv().expect("the cluster serves") {
            Report::Event(_) => steps += 1,
            Report::Submitted { at, .. } => assert_eq!((at, steps), (ReplicaId(1), 0)),
            Report::Refused(request) => panic!("{request} is refused"),
            Report::Progress { .. } => {}
            Report::Answer(answer) => {
                assert_eq!(answer.result, Ok(Outcome::Written));
                answers += 1;
            }
            Report::CommandOutput { request: 0, result } => assert_eq!(result, Ok(vec![])),
            Report::CommandOutput { request: 1, result } => {
                let error = "unknown replica R7; the cluster has R0 to R2".to_owned();
                assert_eq!(result, Err(error));
            }
            Report::CommandOutput { request, result } => {
                assert_eq!((request, result), (2, Ok(vec![])));
                break;
            }
        }
    }
    assert!(steps >= 5 && answers == 1, "{steps} steps, {answers} answers");
    drop(sender);
    thread.join().unwrap();
}

#[test]
fn serve_ends_with_its_monitor_even_during_a_command() {
    let cluster = start_live(&ClusterOptions::embedded(3), false).unwrap();
    let ClusterHandle { requests: sender, reports: received_reports, thread } =
        spawn(cluster, Service::default()).unwrap();
    let command = ScriptCommand::Sleep(Duration::from_hours(1));
    sender
        .send(Request { id: 0, default_replica: ReplicaId(0), order: Order::Command(command) })
        .unwrap();
    drop((sender, received_reports));
    thread.join().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_in_use_causes_an_error() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoint = taken.local_addr().unwrap().to_string();
    let mut endpoints = vec!["127.0.0.1:0".to_owned(); 3];
    endpoints[1] = endpoint.clone();
    let options = ClusterOptions { endpoints: Some(endpoints), ..ClusterOptions::embedded(3) };
    let error = start_embedded(&options, None).unwrap_err();
    assert!(matches!(error, StartError::PortInUse { .. }));
    let reason = "the port is in use, perhaps by another cluster";
    assert_eq!(error.to_string(), format!("R1 cannot listen at {endpoint}: {reason}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_options_are_rejected() {
    let error = |options: ClusterOptions| start_embedded(&options, None).unwrap_err().to_string();
    assert_eq!(error(ClusterOptions::embedded(4)), "a cluster has 3, 5, 7 or 9 replicas, not 4");
    let endpoints = |endpoints: &[&str]| ClusterOptions {
        endpoints: Some(endpoints.iter().map(ToString::to_string).collect()),
        ..ClusterOptions::embedded(3)
    };
    let message = error(endpoints(&["nowhere"]));
    assert_eq!(message, "\"nowhere\" is not an address such as localhost:7000");
    let message = error(endpoints(&["127.0.0.1:0"]));
    assert_eq!(message, "3 replicas need 3 endpoints, not 1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_malformed_message_ends_only_its_stream() {
    let cluster = start(&ClusterOptions::embedded(3));
    let endpoint = format!("http://{}", cluster.endpoint(ReplicaId(0)));
    let mut peer = ReplicaClient::connect(endpoint).await.unwrap();
    let id = |sender| Some(wire::MessageId { sender, number: 0, copy: 0 });
    let malformed = [
        (wire::Envelope::default(), "the message id is missing"),
        (
            wire::Envelope { id: id(7), ..Default::default() },
            "the sender is replica 7, but the last replica is R2",
        ),
        (
            wire::Envelope { id: id(1), to: 2, message: None, epoch: 0 },
            "the message is addressed to replica 2, but this is R0",
        ),
        (wire::Envelope { id: id(1), to: 0, message: None, epoch: 0 }, "the message is missing"),
    ];
    for (count, (envelope, reason)) in (1..).zip(malformed) {
        let mut request = tonic::Request::new(futures::stream::iter([envelope]));
        cluster.hello(ReplicaId(1)).write(request.metadata_mut());
        let mut replies = peer.dispatch(request).await.unwrap().into_inner();
        let end = replies.message().await.unwrap_err();
        assert_eq!((end.code(), end.message()), (Code::InvalidArgument, reason));
        assert_eq!(cluster.rejected(ReplicaId(0)), count);
    }
    kv(&cluster, 0).await.put(put("x", "1")).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_server_supports_reflection_and_health_checks() {
    use tonic_health::pb::HealthCheckRequest;
    use tonic_health::pb::health_client::HealthClient;
    use tonic_reflection::pb::v1::ServerReflectionRequest;
    use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
    use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
    use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

    let cluster = start(&ClusterOptions::embedded(3));
    let endpoint = format!("http://{}", cluster.endpoint(ReplicaId(2)));
    let channel = Channel::from_shared(endpoint).unwrap().connect().await.unwrap();
    let mut health = HealthClient::new(channel.clone());
    for service in ["", "epaxos.v1.Kv", "epaxos.v1.Replica"] {
        let request = HealthCheckRequest { service: service.into() };
        let status = health.check(request).await.unwrap().into_inner().status();
        assert_eq!(status.as_str_name(), "SERVING", "{service}");
    }
    let mut reflection = ServerReflectionClient::new(channel);
    let list = ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let answers = reflection.server_reflection_info(futures::stream::iter([list])).await;
    let answer = answers.unwrap().into_inner().message().await.unwrap().unwrap();
    let Some(MessageResponse::ListServicesResponse(list)) = answer.message_response else {
        panic!("expected a list of services: {answer:?}");
    };
    let names: Vec<_> = list.service.into_iter().map(|service| service.name).collect();
    for service in ["epaxos.v1.Kv", "epaxos.v1.Replica", "grpc.health.v1.Health"] {
        assert!(names.iter().any(|name| name == service), "{service} is missing in {names:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn standalone_replicas_connect_to_peers_that_start_late() {
    let ports = Ports::reserve(3);
    let options =
        ClusterOptions { endpoints: Some(ports.endpoints()), ..ClusterOptions::embedded(3) };
    let start = |id| Standalone::start(&options, ReplicaId(id), None, &Handle::current()).unwrap();
    // R2 asks R0 first, which has not started yet.
    let (r1, r2) = (start(1), start(2));
    let at = |replica: usize| options.endpoints.as_ref().unwrap()[replica].clone();
    let client = NamedClient::connect(&at(2), "ann", None).unwrap();
    assert_eq!(client.propose(Operation::put("x", "1")).await, Ok(Outcome::Written));
    // When another attempt to connect to R0 fails, R2 drops the messages for R0.
    let lost = async {
        while r2.lost() == 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), lost).await.expect("R2 retries");
    let r0 = start(0);
    // R0 proposes a command that depends on a decision that it missed. For this, the other replicas
    // must be connected to it.
    let client = NamedClient::connect(&at(0), "bob", None).unwrap();
    assert_eq!(client.propose(Operation::put("y", "2")).await, Ok(Outcome::Written));
    // The cluster continues after R1 has stopped.
    r1.shutdown().await;
    assert_eq!(client.propose(Operation::put("y", "3")).await, Ok(Outcome::Written));
    let (request, operation) = (RequestId::named("bob", 2), Operation::put("y", "3"));
    let repeated = ClientCommand { request, operation };
    assert_eq!(client.propose_as(&repeated).await, Ok(Outcome::Written));
    drop((r0, r2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_with_waiting_clients_stops_within_seconds() {
    let options = ClusterOptions { paused: true, ..ClusterOptions::embedded(3) };
    let cluster = start(&options);
    let mut client = kv(&cluster, 0).await;
    let waiting = tokio::spawn(async move { client.put(put("x", "1")).await });
    let mut other = kv(&cluster, 1).await;
    let open = tokio::spawn(async move { other.get(get("x")).await });
    tokio::time::timeout(Duration::from_secs(5), cluster.shutdown()).await.expect("it stops");
    assert!(waiting.await.unwrap().is_err() && open.await.unwrap().is_err());
}
