//! Monitors of replica processes whose members change.

use std::path::PathBuf;

use assert_cmd::Command;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation, Member};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;
use epaxos_server::storage::replica_storage::replica_folder;
use predicates::str::contains;
use tempfile::TempDir;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, config};
use epaxos_testkit::live::{
    attach, check_replay, converge, perform, reach, record, refused, run_until,
};
use epaxos_testkit::ports::Ports;
use rustix::process::Signal;

impl ProcessCluster {
    /// Starts three durable replicas, and has addresses for three more.
    fn with_spares() -> Self {
        let mut all = Self::stopped(6);
        (0..3).for_each(|id| all.start_among(id, 3, &[]));
        all
    }

    /// Lets the configuration list the first `size` addresses.
    fn configure(&self, size: usize) -> PathBuf {
        config(self.folder.path(), "config.json", &self.ports.endpoints()[..size])
    }

    fn start_among(&mut self, id: usize, size: usize, options: &[&str]) {
        let process = Process::durable_with(id, &self.configure(size), &self.data(), options);
        self.processes[id] = Some(process);
    }

    fn lose(&mut self, id: u8) {
        self.kill(id.into());
        std::fs::remove_dir_all(replica_folder(&self.data(), ReplicaId(id))).unwrap();
    }
}

#[test]
#[ignore = "long"]
fn long_a_monitor_admits_joined_processes_and_erases_no_folder() {
    let mut all = ProcessCluster::with_spares();
    let mut monitor = attach(&all.ports.endpoints()[..3], "guest", false);
    let run_tree = record(&mut monitor);
    converge(&mut monitor, "x", 2);
    refused(&mut monitor, "wipe R2", "no monitor erases; stop its process, start it with --join");
    refused(&mut monitor, "replace R2", "no monitor erases");
    refused(&mut monitor, "resize 5", "the configuration has no address for R3");
    let mut monitor = monitor.with_spare_endpoints(&all.ports.endpoints()[3..]);
    refused(&mut monitor, "resize 5", "--replicas 5 --id 3 --join");
    // The replica does not rely on the checks of the monitor.
    let mut members = vec![Member::default(); 3];
    members[2].incarnation = Incarnation(7);
    let error =
        monitor.change_members(ReplicaId(0), ChangeRequest { epoch: 0, members }).unwrap_err();
    assert!(error.to_string().contains("R2 is not an empty replica"), "{error}");

    all.lose(2);
    refused(&mut monitor, "replace R2", "R2 does not answer at");
    all.start_among(2, 3, &["--join"]);
    let mut reader = attach(&all.ports.endpoints()[..3], "reader", true);
    refused(&mut reader, "replace R2", "--read-only");
    refused(&mut reader, "wipe R2", "--read-only");
    perform(&mut monitor, "replace R2");
    reach(&mut monitor, 1, 3);

    (3..5).for_each(|id| all.start_among(id, 5, &["--join"]));
    perform(&mut monitor, "sleep 200ms\nsettle\nresize 5");
    reach(&mut monitor, 2, 5);
    reach(&mut reader, 2, 5);
    converge(&mut monitor, "y", 4);
    perform(&mut monitor, "resize 3");
    reach(&mut monitor, 3, 3);
    converge(&mut monitor, "z", 2);
    perform(&mut monitor, "settle");
    assert_eq!(monitor.view().replica(ReplicaId(2)).store.len(), 3);
    reader.shutdown();
    check_replay(monitor, &run_tree);
}

#[test]
#[ignore = "long"]
fn long_monitors_follow_an_operator_also_with_an_outdated_configuration() {
    let mut all = ProcessCluster::with_spares();
    let first = all.ports.endpoints()[..3].to_vec();
    config(all.folder.path(), "first.json", &first);
    let mut monitor = attach(&first, "guest", false);
    let run_tree = record(&mut monitor);
    converge(&mut monitor, "x", 0);
    let apply = "members apply config.json --config first.json";
    (3..5).for_each(|id| all.start_among(id, 5, &["--join"]));
    assert_eq!(attach(&all.ports.endpoints()[..5], "reader", true).shutdown().config.replicas(), 3);
    all.command(apply).assert().success();
    reach(&mut monitor, 1, 5);

    // R1 moves, and its former process still runs.
    all.ports.swap(1, 5);
    let _moved =
        Process::durable_with(1, &all.configure(5), &all.folder.path().join("new"), &["--join"]);
    all.command(apply).assert().success();
    reach(&mut monitor, 2, 5);
    converge(&mut monitor, "y", 1);
    perform(&mut monitor, "settle");
    check_replay(monitor, &run_tree);

    let mut late = attach(&first, "guest", false);
    let run_tree = record(&mut late);
    assert_eq!(late.view().config.endpoints, all.ports.endpoints()[..5]);
    converge(&mut late, "z", 4);
    perform(&mut late, "resize 3");
    reach(&mut late, 3, 3);
    check_replay(late, &run_tree);
    assert_eq!(attach(&all.ports.endpoints()[..5], "reader", true).shutdown().config.replicas(), 3);
}

#[test]
#[ignore = "long"]
fn long_a_script_finds_new_replicas_at_the_spare_addresses() {
    let mut all = ProcessCluster::with_spares();
    let mut monitor = attach(&all.ports.endpoints()[..3], "guest", false);
    converge(&mut monitor, "x", 0);
    (3..5).for_each(|id| all.start_among(id, 5, &["--join"]));
    std::fs::write(all.folder.path().join("grow"), "resize 5\nsettle").unwrap();
    let run =
        "run grow --attach config.json --replicas 3 --check --record run.rec --trace run.trace";
    all.command(run).assert().code(3);
    all.command("replay run.rec --check").assert().success();
    all.command("check run.trace").assert().code(3);
    reach(&mut monitor, 1, 5);

    perform(&mut monitor, "resize 3");
    // The process of a removed replica may end before the monitor hears of its last step.
    all.process(4).wait_for_line("removed");
    all.process(4).signal(Signal::INT);
    all.process(4).wait_for_end();
    run_until(&mut monitor, "the end of R4", |view| {
        view.replica(ReplicaId(4)).unreachable.is_some()
    });
    perform(&mut monitor, "pause\nrun\nsettle");
    monitor.shutdown();
}

#[test]
fn a_backup_names_the_folder_of_a_replica_that_is_no_member() {
    let folder = TempDir::new().unwrap();
    let program = |line: &str| {
        Command::new(env!("CARGO_BIN_EXE_epaxos-tui"))
            .current_dir(&folder)
            .args(line.split(' '))
            .assert()
    };
    std::fs::write(folder.path().join("shrink"), "put x 1\nsettle\nresize 3\nsettle\nwipe R3")
        .unwrap();
    program("run shrink --replicas 5 --data data").success();
    let of = |id| replica_folder("data".as_ref(), ReplicaId(id)).display().to_string();
    // The members beside a removed replica are ahead of it.
    program(&format!("backup copy --data {}", of(4)))
        .success()
        .stdout(contains("from R0"))
        .stderr("");
    for (id, status, message) in [(3, 1, "R3 waits to join"), (4, 0, "epoch 1 has removed R4")] {
        let (beside, alone) =
            (folder.path().join(of(id)), folder.path().join(format!("alone-{id}")));
        std::fs::rename(&beside, &alone).unwrap();
        program(&format!("backup copy-{id} --data alone-{id} --accept-loss"))
            .code(status)
            .stderr(contains(message));
        std::fs::rename(alone, beside).unwrap();
    }
    program("data data")
        .success()
        .stdout(contains("R0 of 3 replicas"))
        .stdout(contains("R4: removed"));
}

#[test]
fn a_wiped_process_never_gets_an_incarnation_that_has_voted() {
    let (folder, ports) = (TempDir::new().unwrap(), Ports::reserve(3));
    let file = config(folder.path(), "config.json", &ports.endpoints());
    let _running = [0, 1, 2].map(|id| Process::listening(id, &file));
    let (mut monitor, id) = (attach(&ports.endpoints(), "guest", false), ReplicaId(2));
    converge(&mut monitor, "x", 0);
    perform(&mut monitor, "replace R2");
    reach(&mut monitor, 1, 3);
    for used in [Incarnation::FOUNDER, monitor.view().replica(id).membership.incarnation] {
        let error = monitor.wipe(id, used).unwrap_err().to_string();
        assert!(error.contains("has had the incarnation"), "{error}");
    }
    converge(&mut monitor, "y", 2);
    monitor.shutdown();
}

/// Both processes of a replica that moves count their messages from 0.
#[test]
fn a_replay_tells_messages_of_the_same_name_apart() {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    cluster.propose(ReplicaId(0), vec![Operation::put("x", "1")]).unwrap();
    let sent = cluster.in_flight().iter().next().unwrap().envelope.clone();
    for envelope in [Envelope { to: ReplicaId(2), ..sent.clone() }, sent] {
        let (replica, input) = (envelope.to, ReplayInput::Deliver(envelope.id));
        let step = ReplayStep { replica, now: Time(0), input, unseen: Some(envelope.into()) };
        cluster.replay(&step).unwrap();
        assert_eq!(ReplayStep::of_entry(cluster.view().log.iter().next_back().unwrap()), step);
    }
    assert!(cluster.in_flight().iter().all(|it| it.envelope.to == ReplicaId(0)), "only replies");
}
