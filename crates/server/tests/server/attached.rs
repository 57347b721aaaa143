//! Monitors that attach to a running cluster.

use std::sync::{Arc, Mutex};

use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::events::encoding::encode;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_testkit::live::{attach, check_replay, perform, record, start_live, without_recovery};
use epaxos_testkit::size::capped;

/// The run of an attached monitor begins with the state of the replicas, and with messages that it
/// has not seen being sent. It is still reproducible, also from a recording.
#[test]
fn an_attached_run_is_reproducible_from_its_first_snapshot() {
    // Leaders ask all replicas, because one of them will be down.
    let options = ClusterOptions { thrifty: false, ..ClusterOptions::embedded(3) };
    let mut owner = start_live(&options, false).expect("free ports");
    perform(&mut owner, "put x 1\nput y 1 @R1\nsettle\nhold kind=Commit\nput x 2\nsettle");

    let mut guest = attach(&owner.view().config.endpoints, "guest", false);
    let run_tree = record(&mut guest);
    let output = perform(&mut guest, "settle\nrelease\nsettle\nget x @R2\nsettle\nput x 3\nsettle");
    assert!(output.iter().any(|line| line == "get x = 2"), "{output:?}");
    perform(&mut guest, "crash R1\nput y 4\nsettle\nrestart R1\nsettle");

    check_replay(guest, &run_tree);

    // The cluster continues without the guest, and its owner has seen everything.
    let output = perform(&mut owner, "settle\nget y @R1\nsettle");
    assert!(output.iter().any(|line| line == "get y = 4"), "{output:?}");
    owner.shutdown();
}

/// Each monitor follows the network conditions that another one sets, and knows who did.
#[test]
fn monitors_see_who_changes_the_network_conditions() {
    let mut owner = start_live(&ClusterOptions::embedded(3), false).expect("free ports");
    let mut guests = ["ann", "bob"].map(|name| attach(&owner.view().config.endpoints, name, false));
    perform(&mut guests[0], "pause");
    perform(&mut guests[0], "cut R0 R1");
    let by = |cluster: &LiveCluster| cluster.view().conditions_by.as_deref().map(str::to_owned);
    for cluster in [&mut owner, &mut guests[1]] {
        perform(cluster, "sleep 200ms");
        assert_eq!(by(cluster).as_deref(), Some("ann"));
        let conditions = &cluster.view().conditions;
        assert_eq!((conditions.paused, conditions.cuts.len()), (true, 1));
    }
    assert_eq!(by(&guests[0]), None);
    perform(&mut owner, "run");
    perform(&mut guests[0], "sleep 200ms");
    assert!(by(&guests[0]).is_some_and(|by| by != "ann"));
    assert!(!guests[0].view().conditions.paused);
    for guest in guests {
        guest.shutdown();
    }
    owner.shutdown();
}

/// A monitor without a screen may watch a busy cluster for long. Its events never precede their
/// causes.
#[test]
fn scaled_an_attached_monitor_sees_causes_before_their_effects() {
    let mut owner = start_live(&without_recovery(5), false).expect("free ports");
    let mut guest = attach(&owner.view().config.endpoints, "guest", false);
    let unseen = Arc::new(Mutex::new(0));
    let counted = unseen.clone();
    guest.on_events(move |event, view| {
        if let ClusterEvent::Step(step) = event
            && step.input.message().is_some()
            && view.log.iter().last().is_some_and(|entry| entry.cause.is_none())
        {
            *counted.lock().unwrap() += 1;
        }
    });
    // Even the sample needs several reports of each session.
    let commands = capped(500).max(100);
    perform(&mut owner, &format!("burst {commands} conflict=30\nsettle"));
    perform(&mut guest, "settle");
    assert_eq!(*unseen.lock().unwrap(), 0, "deliveries before their sending");
    for id in ReplicaId::all(5) {
        assert_eq!(guest.view().replica(id).executed_total(), commands, "{id}");
    }
    guest.shutdown();
    owner.shutdown();
}

#[test]
fn a_monitor_receives_a_bounded_part_of_a_large_store() {
    let mut owner = start_live(&ClusterOptions::embedded(3), false).expect("free ports");
    for key in 0..100 {
        let put = Operation::put(&format!("k{key:02}"), &"v".repeat(100_000));
        owner.propose(ReplicaId(0), vec![put]).expect("R0 is up");
    }
    perform(&mut owner, "settle");
    let mut guest = attach(&owner.view().config.endpoints, "guest", false);
    guest.on_events(|event, _| assert!(encode(event).len() < 3 << 20, "of 10 MB"));
    let output = perform(&mut guest, "settle\nput z 1\nsettle\nstatus");
    assert!(output.iter().any(|line| line.ends_with(" z=1} keys-not-shown=90")));
    perform(&mut guest, "pause\nput z 2");
    let refusal = guest.preview(PendingInput::Wake(ReplicaId(0))).expect_err("R0 is large");
    assert_eq!(refusal.to_string(), "R0 is too large for a preview, which copies its state");
    guest.shutdown();
    owner.shutdown();
}

/// The sessions begin one after the other. A message may be sent after the first has begun, and arrive before
/// the last does.
#[test]
#[ignore = "long"]
fn long_a_monitor_that_attaches_to_a_busy_cluster_keeps_no_message_in_flight() {
    let mut owner = start_live(&ClusterOptions::embedded(5), false).expect("free ports");
    let endpoints = owner.view().config.endpoints.clone();
    let guests = std::thread::scope(|scope| {
        let attaching = scope.spawn(|| ["guest"; 8].map(|it| attach(&endpoints, it, false)));
        while !attaching.is_finished() {
            perform(&mut owner, "burst 20\nsettle");
        }
        attaching.join().expect("they attach")
    });
    for mut guest in guests {
        assert_eq!(perform(&mut guest, "settle"), [""; 0]);
        guest.shutdown();
    }
    owner.shutdown();
}
