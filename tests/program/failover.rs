//! Replica processes that die, freeze, leave or come late. The timers are so long here that only the
//! detection of the failure can help.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use crate::support::waiting::wait_for;
use rustix::process::Signal;

/// Starts a replica that serves its HTTP pages.
fn start(cluster: &mut ProcessCluster, id: usize, options: &[&str]) {
    let options = [options, &["--metrics-listen", "127.0.0.1:0"]].concat();
    let process = Process::durable_with(id, &cluster.config, &cluster.data(), &options);
    process.wait_for_line("/metrics");
    cluster.processes[id] = Some(process);
}

fn process(cluster: &ProcessCluster, id: usize) -> &Process {
    cluster.processes[id].as_ref().unwrap()
}

/// Waits until a page of a replica contains a text.
fn wait_for_page(cluster: &ProcessCluster, id: usize, path: &str, text: &str) {
    let log = process(cluster, id).stderr();
    let address = log.split_once("http://").unwrap().1.split_once('/').unwrap().0;
    wait_for(text, || {
        let (mut stream, mut page) = (TcpStream::connect(address).unwrap(), String::new());
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).unwrap();
        stream.read_to_string(&mut page).unwrap();
        page.contains(text).then_some(())
    });
}

fn connected(options: &[&str]) -> ProcessCluster {
    let mut cluster = ProcessCluster::stopped(3);
    (0..3).for_each(|id| start(&mut cluster, id, options));
    (0..3).for_each(|id| wait_for_page(&cluster, id, "/metrics", "\nepaxos_connected_peers 2\n"));
    cluster
}

#[test]
fn the_others_take_over_from_a_dead_or_frozen_leader() {
    for signal in [Signal::KILL, Signal::STOP] {
        // The Commit of R0 never arrives, and the timer for a recovery takes twice as long.
        let cluster = connected(&["--commit-delay", "1h"]);
        cluster.propose(0, &["put", "x", "1"]).unwrap();
        process(&cluster, 0).signal(signal);
        assert_eq!(cluster.propose(1, &["get", "x"]).unwrap(), "read \"x\": \"1\" from R1\n");
    }
}

#[test]
fn a_replica_is_not_ready_while_a_majority_is_frozen() {
    let cluster = connected(&[]);
    (1..3).for_each(|id| process(&cluster, id).signal(Signal::STOP));
    wait_for_page(&cluster, 0, "/readyz", "R0 reaches 0 other replicas, and needs 1");
    process(&cluster, 2).signal(Signal::CONT);
    wait_for_page(&cluster, 0, "/readyz", "200 OK");
}

#[test]
fn a_replica_finishes_its_instances_after_sigterm() {
    let folder = tempfile::tempdir().unwrap();
    let sites = folder.path().join("far.topology");
    std::fs::write(&sites, "A-B=800ms A-C=800ms B-C=800ms").unwrap();
    let cluster = connected(&["--topology", sites.to_str().unwrap(), "--recover-after", "never"]);
    std::thread::scope(|scope| {
        let put = scope.spawn(|| cluster.propose(0, &["put", "x", "1"]));
        wait_for_page(&cluster, 0, "/metrics", "\nepaxos_led_instances_total 1\n");
        process(&cluster, 0).signal(Signal::TERM);
        put.join().unwrap().unwrap();
    });
    assert_eq!(cluster.propose(1, &["get", "x"]).unwrap(), "read \"x\": \"1\" from R1\n");
}

#[test]
fn a_replica_that_starts_late_catches_up_without_a_client() {
    let truncating = ["--gossip-every", "1", "--retain", "0", "--max-lag", "2"];
    for options in [&[][..], &truncating] {
        let mut cluster = ProcessCluster::stopped(3);
        (0..2).for_each(|id| start(&mut cluster, id, options));
        for key in ["a", "b", "c", "d", "e", "f"] {
            cluster.answer(0, &["put", key, "1"]);
        }
        // A link gives up its waiting messages with each failed dial, at least once a second.
        std::thread::sleep(std::time::Duration::from_millis(1500));
        start(&mut cluster, 2, options);
        wait_for_page(&cluster, 2, "/metrics", "\nepaxos_store_keys 6\n");
        if !options.is_empty() {
            process(&cluster, 2).wait_for_line("R2 has installed a snapshot with 6 keys");
        }
    }
}
