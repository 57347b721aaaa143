//! Clients of the examples compete for their lock, while the first replica that they ask is down. Other
//! clients have written the lock under numbers that are far above the clock.

use std::process::{Command, Stdio};

use epaxos_protocol::terms::command;
use epaxos_protocol::terms::command::{Operation, RequestId};
use epaxos_server::net::client::Connection;
use futures::future::try_join_all;
use predicates::str::contains;
use tokio::runtime::Runtime;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::RUNTIME;
use epaxos_testkit::waiting::{TIMEOUT, wait_for};

#[path = "../../examples/lock.rs"]
#[allow(dead_code, reason = "the test takes the place of `main`")]
mod lock;

/// Lets more clients write the first key of the lock than its record holds.
fn raise_floor(cluster: &ProcessCluster) {
    let _runtime = RUNTIME.enter();
    let connection = Connection::new(&cluster.endpoint(1), None).unwrap();
    for batch in 0..2 {
        let delete = |client| command::Command {
            request: RequestId::named(&format!("{batch}-{client}"), (1 << 62) + batch),
            operation: Operation::delete("lock/fence"),
        };
        let commands: Vec<_> = (0..600).map(delete).collect();
        wait_for("an answer", || RUNTIME.block_on(connection.propose_batch(&commands)).ok());
    }
    let named = cluster.command("propose --at 1 --as ann#1 del lock/fence").assert();
    named.code(1).stderr(contains(format!("under the number {}", (1_u64 << 62) + 2)));
    cluster.answer(1, &["del", "lock/fence"]);
}

/// Checks the fencing numbers that `compete` returns for four clients.
fn check(compete: impl FnOnce(&ProcessCluster) -> Vec<u64>) {
    let mut cluster = ProcessCluster::start(3);
    cluster.stop(0);
    raise_floor(&cluster);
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
