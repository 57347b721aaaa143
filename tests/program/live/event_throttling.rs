//! Event throttling: a cluster that produces more events than its subscriber can process.

use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;

use epaxos_analysis::check::Checker;
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, StepInput};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::replica::driver::UserOperation;
use epaxos_server::replica::event_throttle::Subscriber;
use epaxos_tui::bench::load::{CallMode, Limit, Load, Progress};
use epaxos_tui::bench::pacing::Pace;
use epaxos_tui::bench::workload::Workload;
use epaxos_tui::tools::check::check;
use tokio::sync::mpsc;

use epaxos_testkit::live::start_embedded;

/// A subscriber that processes reports only on request.
struct TestMonitor {
    view: View,
    checker: Checker,
    reports: mpsc::UnboundedReceiver<Report>,
    backlog: Arc<Backlog>,
    snapshots: u64,
    throttled: u64,
    /// The output of `--trace`.
    trace: String,
}

impl TestMonitor {
    fn process_reports(&mut self) {
        while let Ok(report) = self.reports.try_recv() {
            let Report::Event(event) = report else { continue };
            self.backlog.acknowledge(event.weight());
            self.throttled += u64::from(matches!(event, ClusterEvent::Throttled { .. }));
            if let ClusterEvent::Step(step) = &event {
                self.snapshots += u64::from(matches!(step.input, StepInput::Show(_)));
                self.checker.step(step);
            }
            for line in self.view.apply(event) {
                writeln!(self.trace, "{}", line.to_json(3)).expect("writing to a string succeeds");
            }
        }
    }

    fn is_throttled(&self) -> bool {
        self.view.replicas.iter().any(|replica| replica.throttled.is_some())
    }

    /// Processes reports until no replica is throttled.
    async fn catch_up(&mut self) {
        self.wait_until(|monitor| !monitor.is_throttled()).await;
    }

    /// Processes reports until a condition holds.
    async fn wait_until(&mut self, is_met: impl Fn(&Self) -> bool) {
        let processing = async {
            while {
                tokio::time::sleep(Duration::from_millis(20)).await;
                self.process_reports();
                !is_met(self)
            } {}
        };
        tokio::time::timeout(Duration::from_secs(30), processing)
            .await
            .expect("the condition holds in time");
    }
}

fn load(count: u64) -> Load {
    Load {
        clients: 3,
        call: CallMode::Stream,
        pace: Pace::InFlight { max: 30, think: Duration::ZERO },
        bare: false,
        credentials: None,
        workload: Workload { keys: 50, conflict: 10.0, ..Workload::default() },
        warm_up: Duration::ZERO,
        limit: Limit::Count(count),
    }
}

async fn run_load(cluster: &EmbeddedCluster, count: u64) {
    let progress = Arc::new(Progress::default());
    let result = load(count).run(&cluster.config().endpoints, &progress, async {}).await;
    result.expect("the load succeeds");
}

fn start_monitored(limit: u64) -> (EmbeddedCluster, TestMonitor) {
    let (reports, received_reports) = mpsc::unbounded_channel();
    let subscriber = Subscriber::from(reports);
    let backlog = subscriber.backlog.clone();
    backlog.set_limit(limit);
    let retention = Retention { gossip_every: 500, retain: 100, ..Retention::default() };
    let options = ClusterOptions { retention, ..ClusterOptions::embedded(3) };
    let cluster = start_embedded(&options, Some(subscriber)).expect("free ports");
    let config = cluster.config().clone();
    let checker = Checker::new(config.options.quorums, config.reply_on());
    let view = View::new(config);
    (
        cluster,
        TestMonitor {
            view,
            checker,
            reports: received_reports,
            backlog,
            snapshots: 0,
            throttled: 0,
            trace: String::new(),
        },
    )
}

/// The monitor processes no reports during the load. The replicas stop sending events. When the
/// monitor catches up, its view matches the replicas.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_unprocessed_events_are_skipped_and_replaced_by_snapshots() {
    let (cluster, mut monitor) = start_monitored(2_000);
    run_load(&cluster, 3_000).await;
    assert!(monitor.backlog.len() < 4_000, "the backlog has {} events", monitor.backlog.len());
    monitor.catch_up().await;
    assert!((1..=3).contains(&monitor.snapshots), "{}", monitor.snapshots);
    assert!(monitor.throttled >= monitor.snapshots);
    let skipped_from = monitor.checker.skipped_from().expect("the monitor has skipped events");
    assert!(skipped_from < monitor.view.log.len());
    assert_eq!(monitor.checker.violations(), []);
    // The trace contains no event without its cause; otherwise a message would arrive that no line
    // sends.
    let report = check(monitor.trace.as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(report.violations, []);
    assert!(report.skipped_from.is_some_and(|event| event > 0));

    // After some time, the replicas send all new events again, based on their current state.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    run_load(&cluster, 20).await;
    monitor
        .wait_until(|monitor| {
            let mut replicas = monitor.view.replicas.iter();
            monitor.view.in_flight.is_empty()
                && replicas.all(|it| it.open.is_empty() && it.executed_total() >= 3_020)
        })
        .await;
    assert!(!monitor.is_throttled());
    let view = &monitor.view;
    let store = &view.replicas[0].store;
    assert!(store.len() > 50);
    for replica in &view.replicas {
        assert_eq!(&replica.store, store, "all stores are equal");
        assert!(replica.counters.skipped > 1_000, "{}", replica.counters.skipped);
        assert!(replica.open.is_empty());
        assert_eq!(
            replica.executed_total(),
            replica.in_phase(Phase::Executed) + replica.instances_truncated()
        );
        assert!(replica.executed_total() >= 3_020);
    }
    assert_eq!(view.in_flight.len(), 0);
    cluster.shutdown().await;
}

/// If the cluster is paused while the monitor is behind, the snapshots contain all held messages.
#[tokio::test(flavor = "multi_thread")]
async fn held_messages_in_snapshots_can_be_delivered() {
    let (cluster, mut monitor) = start_monitored(500);
    run_load(&cluster, 500).await;
    for replica in ReplicaId::all(3) {
        let conditions = NetworkConditions { paused: true, ..NetworkConditions::default() };
        cluster
            .control(replica, UserOperation::SetConditions(conditions.into()))
            .await
            .expect("the replica is up");
    }
    let endpoints = cluster.config().endpoints.clone();
    let load_task = tokio::spawn(async move {
        load(3).run(&endpoints, &Arc::new(Progress::default()), async {}).await
    });
    tokio::time::sleep(Duration::from_millis(300)).await;
    // The replicas send their snapshots one after the other.
    monitor
        .wait_until(|monitor| monitor.view.in_flight.held().count() >= 3 && !monitor.is_throttled())
        .await;
    assert!(monitor.snapshots > 0);
    let held: Vec<_> = monitor.view.in_flight.held().map(|it| it.envelope.clone()).collect();
    for envelope in held {
        cluster
            .control(envelope.to, UserOperation::Deliver(envelope.id))
            .await
            .expect("the message is held");
    }
    for replica in ReplicaId::all(3) {
        cluster
            .control(replica, UserOperation::SetConditions(Box::default()))
            .await
            .expect("the replica is up");
    }
    load_task.await.expect("the load ends").expect("every command has an answer");
    cluster.shutdown().await;
}

/// A subscriber that does not acknowledge events receives all of them.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_a_subscriber_without_a_backlog_receives_every_event() {
    let (cluster, mut monitor) = start_monitored(500);
    cluster.shutdown().await;
    let (reports, received_reports) = mpsc::unbounded_channel();
    let options = ClusterOptions::embedded(3);
    let cluster = start_embedded(&options, Some(reports.into())).expect("ports");
    monitor.reports = received_reports;
    monitor.view = View::new(cluster.config().clone());
    run_load(&cluster, 1_000).await;
    monitor.wait_until(|monitor| monitor.view.in_flight.is_empty()).await;
    assert_eq!((monitor.throttled, monitor.snapshots), (0, 0));
    let proposals: u64 = monitor.view.replicas.iter().map(|it| it.counters.proposals).sum();
    assert!((1_000..1_030).contains(&proposals), "{proposals}");
    cluster.shutdown().await;
}
