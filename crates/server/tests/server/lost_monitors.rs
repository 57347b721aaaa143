//! What a monitor has set ends when it leaves or vanishes.

use std::time::Duration;

use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::network::query::Query;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::live::remote::{AttachOptions, RemoteCluster};
use epaxos_server::net::client::Connection;
use epaxos_server::net::service::health::Health;
use epaxos_server::replica::driver::{ControlOperation, MonitorAction, UserOperation};
use epaxos_server::replica::status::ReplicaStatus;
use tokio::sync::mpsc;

use epaxos_testkit::live::start_embedded;

const R0: ReplicaId = ReplicaId(0);

fn start(paused: bool) -> EmbeddedCluster {
    let options =
        ClusterOptions { paused, monitor_timeout: Duration::ZERO, ..ClusterOptions::embedded(3) };
    let (reports, mut received) = mpsc::unbounded_channel();
    // Replicas test breakpoints only while they have a subscriber.
    tokio::spawn(async move { while received.recv().await.is_some() {} });
    start_embedded(&options, Some(reports.into())).unwrap()
}

async fn attach(cluster: &EmbeddedCluster, name: &str) -> RemoteCluster {
    let (endpoints, name) = (cluster.config().endpoints.clone(), name.to_owned());
    let options = AttachOptions { endpoints, credentials: None, read_only: false, name };
    RemoteCluster::attach(&options, mpsc::unbounded_channel().0.into()).await.unwrap()
}

async fn read<T>(
    cluster: &EmbeddedCluster,
    request: fn(mpsc::UnboundedSender<T>) -> ControlOperation,
) -> T {
    let (sender, mut received) = mpsc::unbounded_channel();
    cluster.control(R0, request(sender)).await.unwrap();
    received.recv().await.unwrap()
}

async fn wait_for(cluster: &EmbeddedCluster, is_met: impl Fn(ReplicaStatus) -> bool) {
    let met = async {
        while !is_met(read(cluster, ControlOperation::Status).await) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), met).await.expect("R0 reaches the state");
}

async fn act(cluster: &EmbeddedCluster, name: &str, actions: Vec<MonitorAction>) {
    for action in actions {
        cluster.control(R0, ControlOperation::Monitor(name.into(), action)).await.unwrap();
    }
}

/// Returns conditions with cut links from R0 to these replicas.
fn conditions(paused: bool, cuts: &[u8]) -> NetworkConditions {
    let cuts = cuts.iter().map(|to| LinkId { from: R0, to: ReplicaId(*to) }).collect();
    NetworkConditions { paused, cuts, ..NetworkConditions::default() }
}

fn set(conditions: NetworkConditions) -> MonitorAction {
    MonitorAction::Execute(UserOperation::SetConditions(conditions.into()))
}

#[tokio::test(flavor = "multi_thread")]
async fn conditions_end_with_the_last_session_of_their_monitor() {
    use MonitorAction::{Attach, Forget};
    let cluster = start(true);
    for (name, actions, paused_by, cuts) in [
        ("ann", vec![Attach, set(conditions(true, &[1])), Forget], Some("--paused"), &[][..]),
        // The pause of the start does not return.
        ("ann", vec![Attach, set(conditions(false, &[1])), Forget], None, &[]),
        // The monitor returns in time.
        (
            "ann",
            vec![Attach, set(conditions(true, &[1])), Attach, Forget],
            Some("monitor ann"),
            &[1],
        ),
        ("bob", vec![Attach, Forget], Some("monitor ann"), &[1]),
        // Another monitor takes the conditions over.
        ("bob", vec![Attach, set(conditions(true, &[2]))], Some("monitor ann"), &[2]),
        ("ann", vec![Forget], Some("monitor ann"), &[2]),
        ("bob", vec![Forget], None, &[]),
    ] {
        let case = format!("{name}: {actions:?}");
        act(&cluster, name, actions).await;
        let status = read(&cluster, ControlOperation::Status).await;
        assert_eq!(status.paused_by.as_deref(), paused_by, "{case}");
        let found = read(&cluster, ControlOperation::Conditions).await;
        assert_eq!(found, conditions(paused_by.is_some(), cuts), "{case}");
    }
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_and_a_crash_end_with_their_monitor() {
    let cluster = start(false);
    let disturb = async |name: &str| {
        let monitor = attach(&cluster, name).await;
        let pause = UserOperation::SetConditions(conditions(true, &[]).into());
        monitor.control(R0, pause).await.unwrap();
        monitor.control(R0, UserOperation::Crash).await.unwrap();
        monitor
    };
    disturb("ann").await.vanish().await;
    wait_for(&cluster, |status| status.health == Health::Ready).await;

    disturb("bob").await.leave().await;
    let status = read(&cluster, ControlOperation::Status).await;
    assert!(!matches!(status.health, Health::Failed(_)), "{:?}", status.health);
    assert_eq!(status.paused_by, None, "the pause has ended before the monitor");
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_names_the_breakpoint_that_has_paused_it() {
    let cluster = start(false);
    let breakpoints = vec![Query::parse("key=x")];
    let breaks = set(NetworkConditions { breakpoints, ..NetworkConditions::default() });
    act(&cluster, "ann", vec![MonitorAction::Attach, breaks]).await;
    let client = Connection::new(cluster.endpoint(R0), None).unwrap();
    let put = Command { request: RequestId::named("bob", 1), operation: Operation::put("x", "1") };
    let call = tokio::spawn(async move { client.propose(&put).await });
    let paused = Health::Unready("R0 is paused by a breakpoint of monitor ann".into());
    wait_for(&cluster, |status| status.health == paused).await;
    act(&cluster, "ann", vec![MonitorAction::Forget]).await;
    call.await.unwrap().expect("the request has waited");
    cluster.shutdown().await;
}

/// Otherwise the next monitor could meet them, or lose its own.
#[tokio::test(flavor = "multi_thread")]
async fn the_breakpoints_of_a_monitor_are_gone_when_it_has_left() {
    let cluster = start(false);
    let breakpoints = vec![Query::parse("key=x")];
    let breaks = NetworkConditions { breakpoints, ..NetworkConditions::default() };
    for round in 0..20 {
        let monitor = attach(&cluster, "ann").await;
        monitor.control(R0, UserOperation::SetConditions(breaks.clone().into())).await.unwrap();
        monitor.leave().await;
        let left = read(&cluster, ControlOperation::Conditions).await;
        assert_eq!(left, NetworkConditions::default(), "round {round}");
    }
    cluster.shutdown().await;
}

/// No other process would resume it.
#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_has_stopped_by_itself_continues_when_the_monitor_leaves() {
    let cluster = start(false);
    let breakpoints = vec![Query::parse("key=x")];
    let breaks = NetworkConditions { breakpoints, ..NetworkConditions::default() };
    let monitor = attach(&cluster, "ann").await;
    monitor.control(R0, UserOperation::SetConditions(breaks.into())).await.unwrap();
    let client = Connection::new(cluster.endpoint(R0), None).unwrap();
    let put = Command { request: RequestId::named("bob", 1), operation: Operation::put("x", "1") };
    let call = tokio::spawn(async move { client.propose(&put).await });
    wait_for(&cluster, |status| status.paused_by.is_some()).await;
    monitor.leave().await;
    assert_eq!(read(&cluster, ControlOperation::Status).await.paused_by, None);
    call.await.unwrap().expect("the request has waited");
    cluster.shutdown().await;
}
