//! Clients of the examples compete for their lock, while the first replica that they ask is down.

use std::process::{Command, Stdio};

use futures::future::try_join_all;
use tokio::runtime::Runtime;

use crate::support::process_cluster::ProcessCluster;
use crate::support::waiting::TIMEOUT;

#[path = "../../examples/lock.rs"]
#[allow(dead_code, reason = "the test takes the place of `main`")]
mod lock;

/// Checks the fencing numbers that `compete` returns for four clients.
fn check(compete: impl FnOnce(&ProcessCluster) -> Vec<u64>) {
    let mut cluster = ProcessCluster::stopped(3);
    (1..3).for_each(|id| cluster.start_replica(id));
    let mut fences = compete(&cluster);
    fences.sort_unstable();
    assert_eq!(fences, [1, 2, 3, 4]);
    assert!(cluster.answer(1, &["get", "report"]).contains("written under 4"));
}

#[test]
fn the_lock_in_rust_gives_each_holder_a_higher_number() {
    check(|cluster| {
        let addresses = cluster.ports.endpoints();
        let clients = try_join_all((0..4).map(|_| lock::work(&addresses)));
        let limited = async { tokio::time::timeout(TIMEOUT, clients).await };
        Runtime::new().unwrap().block_on(limited).unwrap().unwrap()
    });
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn the_lock_in_python_gives_each_holder_a_higher_number() {
    check(|cluster| {
        let python = || {
            let mut command = Command::new("python3");
            command
                .current_dir(env!("CARGO_MANIFEST_DIR"))
                .env("PYTHONPATH", cluster.folder.path());
            command
        };
        let generated = python()
            .args([
                "-m",
                "grpc_tools.protoc",
                "-Iproto",
                "epaxos/v1/kv.proto",
                "epaxos/v1/command.proto",
            ])
            .args(
                ["python", "grpc_python"]
                    .map(|it| format!("--{it}_out={}", cluster.folder.path().display())),
            )
            .status();
        assert!(generated.unwrap().success());
        let clients = [(); 4].map(|()| {
            let mut client = python();
            client.arg("examples/lock.py").args(cluster.ports.endpoints());
            client.stdout(Stdio::piped()).spawn().unwrap()
        });
        let outputs = clients.map(|client| client.wait_with_output().unwrap().stdout);
        outputs.map(|output| String::from_utf8(output).unwrap().trim().parse().unwrap()).into()
    });
}
