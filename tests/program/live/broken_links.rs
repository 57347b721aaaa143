//! What an attached monitor shows when a connection between two replicas breaks.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use epaxos_observe::control::cluster::Cluster;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use epaxos_testkit::live::{attach, check_replay, converge, perform, record};
use epaxos_testkit::ports::Ports;

/// Copies bytes until a read contains `marker` while `is_armed` is set. Then closes both connections instead.
fn copy(mut from: TcpStream, mut to: TcpStream, marker: &[u8], is_armed: &AtomicBool) {
    let mut buffer = vec![0; 1 << 16];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        let has_marker = buffer[..length].windows(marker.len()).any(|it| it == marker);
        if has_marker && is_armed.swap(false, Ordering::Relaxed)
            || to.write_all(&buffer[..length]).is_err()
        {
            break;
        }
    }
    for stream in [from, to] {
        stream.shutdown(Shutdown::Both).ok();
    }
}

/// Forwards connections, and breaks the first one that carries `marker`.
fn forward(at: &str, behind: String, marker: &'static [u8]) {
    let (listener, is_armed) = (TcpListener::bind(at).unwrap(), Arc::new(AtomicBool::new(true)));
    std::thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let Ok(far) = TcpStream::connect(&behind) else { continue };
            for (from, to) in [(near.try_clone().unwrap(), far.try_clone().unwrap()), (far, near)] {
                let is_armed = is_armed.clone();
                std::thread::spawn(move || copy(from, to, marker, &is_armed));
            }
        }
    });
}

#[test]
#[ignore = "long"]
fn long_a_message_that_a_broken_connection_has_swallowed_counts_as_lost() {
    let (mut cluster, hidden) = (ProcessCluster::stopped(3), Ports::reserve(1));
    let direct = hidden.endpoints().remove(0);
    let _behind =
        Process::durable_with(2, &cluster.config, &cluster.data(), &["--listen", &direct]);
    forward(&cluster.endpoint(2), direct.clone(), b"swallowed");
    (0..2).for_each(|id| cluster.start_replica(id));
    let mut monitor = attach(&[cluster.endpoint(0), cluster.endpoint(1), direct], "guest", false);
    let run_tree = record(&mut monitor);
    converge(&mut monitor, "x", 0);
    perform(&mut monitor, "settle");
    let lost = monitor.view().total().lost;
    converge(&mut monitor, "swallowed", 0);
    perform(&mut monitor, "settle");
    assert!(monitor.view().in_flight.is_empty() && monitor.view().total().lost > lost);
    check_replay(monitor, &run_tree);
}
