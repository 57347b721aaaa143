//! The command `load` on a live cluster in real time, and the instances of typed commands.

use std::thread::sleep;
use std::time::Duration;

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::service::Order;
use epaxos_core::script::service::ScriptRequest;
use epaxos_core::script::service::Service;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::{Report, Request};
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::{ClusterHandle, spawn};
use epaxos_server::net::client::Connection;
use epaxos_testkit::live::{attach, perform, start_live, try_perform, without_recovery};
use futures::StreamExt;

/// The side of a monitor.
struct Monitor {
    cluster: ClusterHandle<ScriptRequest>,
    view: View,
    answers: usize,
}

impl Monitor {
    /// Processes a report. Returns the output of a command, if the report has it.
    fn receive(&mut self) -> Option<Vec<String>> {
        match self.cluster.reports.blocking_recv().expect("the cluster serves") {
            Report::Event(event) => drop(self.view.apply(event)),
            Report::Submitted { .. } | Report::Refused(_) | Report::Progress { .. } => {}
            Report::Answer(_) => self.answers += 1,
            Report::CommandOutput { result, .. } => return Some(result.expect("it succeeds")),
        }
        None
    }

    fn command(&mut self, line: &str) -> Vec<String> {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        let request =
            Request { id: 0, default_replica: ReplicaId(0), order: Order::Command(command) };
        self.cluster.requests.send(request).expect("the cluster serves");
        loop {
            if let Some(output) = self.receive() {
                return output;
            }
        }
    }

    fn wait_for_proposals(&mut self, count: u64) {
        while self.view.total().proposals < count {
            self.receive();
        }
    }
}

#[test]
fn a_load_runs_between_the_commands_of_a_monitor_and_keeps_its_answers() {
    let cluster = start_live(&ClusterOptions::embedded(3), false).expect("free ports");
    let view = View::new(cluster.view().config.clone());
    let mut monitor = Monitor {
        cluster: spawn(cluster, Service::default()).expect("a thread"),
        view,
        answers: 0,
    };
    monitor.command("load 100/s conflict=20");
    assert_eq!(monitor.view.load.map(|it| it.to_string()).as_deref(), Some("100/s conflict=20"));
    monitor.wait_for_proposals(10);
    monitor.command("put y 1");
    assert_eq!(monitor.command("settle"), [""; 0], "no proposal is open");

    for (stop, start) in [("pause", "run"), ("load off", "load 100/s")] {
        monitor.command(stop);
        monitor.command("settle");
        let before = monitor.view.total().proposals;
        sleep(Duration::from_millis(150));
        monitor.command("sleep 50ms");
        assert_eq!(monitor.view.total().proposals, before, "after {stop}");
        monitor.command(start);
        monitor.wait_for_proposals(before + 10);
    }
    assert_eq!(monitor.answers, 1);
    drop(monitor.cluster.requests);
    monitor.cluster.thread.join().expect("the cluster ends");
}

#[test]
fn an_attached_script_proposes_a_load_unless_it_is_read_only() {
    let owner = start_live(&ClusterOptions::embedded(3), false).expect("free ports");
    let refused =
        try_perform(&mut attach(&owner.view().config.endpoints, "guest", true), "load 5/s");
    assert_eq!(refused, Err("this monitor is attached with --read-only".to_owned()));
    // The second load has the same commands, which must not count as repetitions.
    for _ in 0..2 {
        let mut guest = attach(&owner.view().config.endpoints, "guest", false);
        perform(&mut guest, "load 200/s");
        while guest.view().total().proposals < 10 {
            assert_eq!(perform(&mut guest, "sleep 50ms\nsettle\nanswered"), [""; 0]);
        }
        assert_eq!(guest.shutdown().total().repeated, 0);
    }
}

/// The replicas form batches, as they do by default in their own processes.
#[test]
fn only_the_commands_of_monitors_get_an_instance_each() {
    let options = ClusterOptions { batch: true, separate_commands: true, ..without_recovery(3) };
    let mut owner = start_live(&options, false).expect("free ports");
    let mut guest = attach(&owner.view().config.endpoints, "guest", false);
    perform(&mut guest, "burst 100\nsettle");
    perform(&mut owner, "burst 100\nsettle");
    let total = owner.view().total();
    assert_eq!((total.proposals, total.aggregated), (200, 0));

    let endpoint = owner.view().config.endpoints[0].clone();
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let connection = Connection::new(&endpoint, None).expect("an address");
        let reads = futures::stream::iter((0..100).map(|number| (number, Operation::get("x"))));
        let answers = connection.propose_stream(reads).await.expect("a stream");
        assert_eq!(answers.count().await, 100);
    });
    perform(&mut owner, "settle");
    assert!(owner.view().total().aggregated > 0);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "compares the replicas' clocks with the real one")]
#[ignore = "long"]
fn long_slow_motion_repeats_no_request_and_slows_a_replica_that_joins() {
    let mut cluster = start_live(&ClusterOptions::embedded(3), false).expect("a cluster");
    let start = std::time::Instant::now();
    let answers = perform(&mut cluster, "slow 1s\nput x 1\nsettle");
    assert_eq!(answers, ["put x 1 = ok"]);
    // A PreAccept, its reply and a Commit.
    assert!(start.elapsed() >= Duration::from_secs(3));
    let sent: Vec<_> = cluster
        .view()
        .trace
        .iter()
        .map(ToString::to_string)
        .filter(|it| it.contains('→'))
        .collect();
    assert_eq!(sent.len(), 4, "{sent:#?}");
    assert!(cluster.view().replicas.iter().all(|it| it.silent.is_empty()));

    perform(&mut cluster, "wipe R3");
    let (before, start) = (cluster.view().replicas[3].now, std::time::Instant::now());
    perform(&mut cluster, "sleep 1s\ncrash R3");
    assert!(2 * cluster.view().replicas[3].now.since(before) < start.elapsed());
}
