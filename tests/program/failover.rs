//! A replica process leaves its cluster after SIGTERM.

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use epaxos_testkit::waiting::wait_for;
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
