//! The program agrees with name services, file systems, containers and full replicas.

use std::time::Duration;

use assert_cmd::Command;
use epaxos_protocol::terms::command;
use epaxos_protocol::terms::command::{Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::{ClusterClient, ClusterOptions, Limits};
use predicates::str::contains;
use tokio::net::TcpStream;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{config, program_path};
use crate::violations::SEED;
use epaxos_testkit::live::start;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the address 127.0.1.1")]
fn a_replica_says_if_its_name_leads_to_the_loopback_interface() {
    let cluster = ProcessCluster::stopped(3);
    let endpoint = cluster.endpoint(0);
    let (_, port) = endpoint.rsplit_once(':').unwrap();
    // The resolver takes this for 127.0.1.1, as it does with the name of a Debian host.
    let own = format!("127.0.257:{port}");
    config(
        cluster.folder.path(),
        "names.json",
        &[own.clone(), "a.invalid:1".into(), "b.invalid:1".into()],
    );
    let replica = cluster.spawn("replica --id 0 --config names.json --insecure");
    replica
        .wait_for_line(&format!("R0 listens at {own}, which is 127.0.1.1:{port} on this host\n"));
    replica.wait_for_line(
        "a.invalid:1 cannot reach R0: this host resolves the name of R0 to its loopback",
    );
    replica.wait_for_line(&format!("or add --listen {port}\n"));
}

/// Returns the replica that answers a client which asks R0 first.
async fn answering(endpoints: &[String]) -> ReplicaId {
    let mut client = ClusterClient::connect(endpoints, None, Duration::from_mins(1)).unwrap();
    let put = command::Command {
        request: RequestId::named("ann", 1),
        operation: Operation::put("x", "1"),
    };
    client.propose(None, &put).await.unwrap().0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_moves_on_from_a_replica_at_its_connection_limit() {
    let limits = Limits { connections: 6, ..Limits::default() };
    let cluster = start(&ClusterOptions { limits, ..ClusterOptions::embedded(3) });
    let endpoints = &cluster.config().endpoints;
    // The links to R0 are open after this.
    assert_eq!(answering(endpoints).await, ReplicaId(0));
    let mut idle = Vec::new();
    while cluster.usage(ReplicaId(0)).connections_rejected == 0 {
        idle.push(TcpStream::connect(&endpoints[0]).await.unwrap());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_ne!(answering(endpoints).await, ReplicaId(0));
    cluster.shutdown().await;
}

#[test]
fn a_host_that_no_certificate_can_name_is_refused_before_any_file() {
    let cluster = ProcessCluster::stopped(3);
    config(cluster.folder.path(), "bad.json", &["a:1", "b:1", "a..b:1"].map(String::from));
    let refused = cluster.command("certs certs --config bad.json").assert().failure();
    refused.stderr(contains("\"a..b\" is neither a host name nor an IP address"));
    assert!(!cluster.folder.path().join("certs").exists());
}

#[test]
#[ignore = "needs strace"]
fn a_backup_needs_no_hard_links() {
    let cluster = ProcessCluster::start(3);
    cluster.answer(0, &["put", "x", "1"]);
    let mut strace = Command::new("strace");
    let errors = ["-e", "inject=renameat2:error=EINVAL", "-e", "inject=?link,linkat:error=EPERM"];
    strace.current_dir(cluster.folder.path()).arg("-f").args(errors);
    strace
        .args([program_path(), "backup", "copy"])
        .assert()
        .success()
        .stderr(contains("(INJECTED)"));
    cluster
        .command("restore copy --config config.json --id 0 --data new")
        .assert()
        .stdout(contains("1 key"));
}

#[test]
#[ignore = "long"]
fn long_a_merge_reads_the_log_of_a_container_with_a_violation() {
    let cluster = ProcessCluster::stopped(3);
    let search =
        format!("sim --replicas 5 --unsafe-forgetting --json --seeds {SEED}..{}", SEED + 1);
    let part = cluster.command(&search).assert().code(1);
    let log = [&part.get_output().stdout[..], &part.get_output().stderr].concat();
    let merged = cluster.command("sim --merge -").write_stdin(log).assert();
    merged
        .code(1)
        .stdout(contains("\"verdict\":\"violation\""))
        .stderr(contains("has found a violation"));
}
