//! `wipe`, `replace` and `resize` on a cluster in one process.

use std::net::{TcpListener, TcpStream};

use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::storage::replica_storage::replica_folder;
use tempfile::TempDir;

use epaxos_testkit::live::{
    attach, check_replay, converge, perform, reach, record, refused, run_until, start_live,
};
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::wait_for;

#[test]
#[ignore = "long"]
fn long_changes_under_load_replay_and_rerun() {
    let mut cluster = start_live(&ClusterOptions::embedded(3), false).unwrap();
    let run_tree = record(&mut cluster);
    perform(&mut cluster, "put x 1\nsettle\nload 50/s\nwipe R2");
    refused(&mut cluster, "get x @R2", "waits to become a member");
    let changes = [
        ("replace R2", 3),
        ("resize 5", 5),
        ("replace R0 R1", 5),
        ("resize 3", 3),
        ("resize 5", 5),
    ];
    for (epoch, (change, size)) in (1..).zip(changes) {
        perform(&mut cluster, change);
        reach(&mut cluster, epoch, size);
    }
    let led = |view: &View| view.replica(ReplicaId(4)).instances.row(ReplicaId(4)).count();
    run_until(&mut cluster, "load at the new member", |view| led(view) > 0);
    perform(&mut cluster, "load off\nsettle");
    converge(&mut cluster, "y", 4);
    assert!(cluster.view().replica(ReplicaId(4)).store.get("x").is_some());
    let run_tree = check_replay(cluster, &run_tree);
    let expected = run_tree.expected(BranchId::MAIN).unwrap();
    assert_eq!(LiveCluster::rerun(run_tree.config(), &expected, |_| ()).unwrap().error, None);
}

#[test]
#[ignore = "long"]
fn long_a_cluster_starts_again_with_its_stored_members() {
    let folder = TempDir::new().unwrap();
    let start = |replicas| {
        let data = Some(folder.path().to_owned());
        start_live(&ClusterOptions { data, ..ClusterOptions::embedded(replicas) }, false)
    };
    let lose = |id| std::fs::remove_dir_all(replica_folder(folder.path(), ReplicaId(id))).unwrap();
    let mut before = (0, 3);
    let sessions = [
        (3, "wipe R0", (0, 2)),
        (3, "replace R0", (1, 3)),
        (5, "pause\nresize 5\nstep 2", (2, 5)),
        (3, "replace R4", (3, 5)),
        (5, "resize 3", (4, 3)),
        (7, "resize 5", (5, 5)),
    ];
    for (round, (configured, script, (epoch, size))) in sessions.into_iter().enumerate() {
        let mut cluster = start(configured).unwrap();
        let run_tree = record(&mut cluster);
        reach(&mut cluster, before.0, before.1);
        converge(&mut cluster, &format!("k{round}"), 1);
        assert_eq!(cluster.view().replica(ReplicaId(2)).store.len(), round + 1);
        perform(&mut cluster, "settle");
        perform(&mut cluster, script);
        // The next process ends a paused change.
        if !cluster.view().conditions.paused {
            reach(&mut cluster, epoch, size);
        }
        check_replay(cluster, &run_tree);
        before = (epoch, size);
        if script == "resize 3" {
            lose(3);
        }
    }
    lose(4);
    let error = start(3).unwrap_err().to_string();
    assert!(error.contains("does not contain the state of R4"), "{error}");
}

#[test]
fn new_replicas_take_the_spare_ports_and_a_guest_follows_them() {
    let ports = Ports::reserve(4);
    let all = ports.endpoints();
    let (endpoints, spare_endpoints) = (Some(all[..3].to_vec()), all[3..].to_vec());
    let options = ClusterOptions { endpoints, spare_endpoints, ..ClusterOptions::embedded(3) };
    let mut owner = start_live(&options, false).unwrap();
    let mut guest = attach(&all[..3], "guest", false);
    refused(&mut guest, "replace R2", "runs in one process");

    let taken = TcpListener::bind(&all[3]).unwrap();
    refused(&mut owner, "resize 5", &format!("R3 cannot listen at {}", all[3]));
    drop(taken);
    // A process that another test is starting may still have a copy of the listener.
    wait_for("the port to be free", || TcpStream::connect(&all[3]).err());
    perform(&mut owner, "wipe R3\npause\nrun");
    refused(&mut owner, "get x @R4", "R4 is down");
    perform(&mut owner, "resize 5");
    reach(&mut guest, 1, 5);
    converge(&mut guest, "x", 4);
    refused(&mut guest, "resize 3", "runs in one process");
    guest.shutdown();
    owner.shutdown();
}

#[test]
fn a_monitor_that_misses_steps_still_changes_the_members() {
    let mut cluster = start_live(&ClusterOptions::embedded(3), false).unwrap();
    let backlog = cluster.backlog();
    backlog.set_limit(10);
    perform(&mut cluster, "burst 30");
    run_until(&mut cluster, "throttling", |view| {
        view.replicas.iter().all(|it| it.throttled.is_some())
    });
    for (epoch, (change, size)) in
        (1..).zip([("replace R2", 3), ("replace R2", 3), ("resize 5", 5)])
    {
        perform(&mut cluster, change);
        let has_started =
            |id| cluster.member_report(id).is_some_and(|it| it.membership.number() == epoch);
        wait_for(change, || ReplicaId::all(size).all(has_started).then_some(()));
    }
    assert_eq!(cluster.view().replica(ReplicaId(0)).membership.number(), 0);
    backlog.set_limit(1 << 40);
    reach(&mut cluster, 3, 5);
    converge(&mut cluster, "x", 4);
    perform(&mut cluster, "settle");
    cluster.shutdown();
}
