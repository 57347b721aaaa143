//! `status` on clusters in good and in bad health.

use assert_cmd::assert::Assert;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::client::objects;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, config};
use epaxos_testkit::waiting::wait_for;
use rustix::process::Signal;

/// Repeats `status --json` until it has this exit status and its objects meet a condition.
fn wait(
    cluster: &ProcessCluster,
    options: &str,
    code: i32,
    holds: impl Fn(&[Value]) -> bool,
) -> Vec<Value> {
    wait_for("the status", || {
        let assert = cluster.command(format!("status --json {options}").trim_end()).assert();
        let has_code = assert.get_output().status.code() == Some(code);
        Some(objects(&assert)).filter(|rows| has_code && holds(rows))
    })
}

fn lines(assert: &Assert) -> Vec<String> {
    let text = str::from_utf8(&assert.get_output().stdout).unwrap();
    text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
}

#[test]
#[ignore = "long"]
fn long_each_replica_has_a_line_with_its_health() {
    let mut cluster = ProcessCluster::start(3);
    let (addresses, version) = (cluster.ports.endpoints(), env!("PROGRAM_VERSION"));
    cluster.answer(0, &["put", "x", "1"]);
    let rows =
        wait(&cluster, "", 0, |rows| rows.iter().all(|it| it["keys"] == 1 && it["lag"] == 0));
    let bytes = rows[1]["bytes"].as_u64().filter(|bytes| *bytes >= 2).unwrap();
    let expected = json!({
        "replica": "R1", "address": addresses[1], "health": "ready", "reason": null,
        "version": version, "lag": 0, "keys": 1, "bytes": bytes, "storage": "disk",
    });
    assert_eq!(rows[1], expected);

    cluster.kill(0);
    let table = cluster.command("status").assert().code(3).stderr(contains("2 of 3 replicas"));
    let table = lines(&table);
    assert_eq!(table[0], "replica address health version lag keys size storage reason");
    let dead = format!("R0 {} unreachable - - - - - Connection refused", addresses[0]);
    assert!(table[1].starts_with(&dead), "{table:?}");
    assert_eq!(table[2], format!("R1 {} ready {version} 0 1 {bytes} B disk", addresses[1]));

    cluster.signal(1, Signal::STOP);
    let rows = wait(&cluster, "--timeout 1s", 1, |rows| rows[2]["health"] == "unready");
    assert_eq!(rows[1]["reason"], "no answer within 1s");
    assert_eq!(rows[2]["reason"], "R2 reaches 0 other replicas, and needs 1 for a majority");
}

#[test]
fn a_replica_at_the_address_of_another_one_is_reported() {
    let cluster = ProcessCluster::start(3);
    let mut addresses = cluster.ports.endpoints();
    addresses.swap(0, 1);
    config(cluster.folder.path(), "swapped.json", &addresses);
    let status = cluster.command("status --config swapped.json").assert();
    status.code(1).stdout(contains("R1 answers at this address"));
}

#[test]
fn every_identity_may_ask() {
    let cluster = ProcessCluster::stopped(3);
    cluster.command("certs certs --config config.json").assert().success();
    let start = |id: usize| {
        let file = |name: String| cluster.folder.path().join("certs").join(name).into_os_string();
        let files = ["ca.pem".to_owned(), format!("replica-{id}.pem"), format!("replica-{id}.key")];
        let [ca, cert, key] = files.map(file);
        let options =
            ["--tls-ca".as_ref(), &*ca, "--tls-cert".as_ref(), &cert, "--tls-key".as_ref(), &key];
        Process::start_with(&[], id, &cluster.config, &options)
    };
    let _replicas = [0, 1, 2].map(start);
    for name in ["client", "operator", "replica-1"] {
        let own = format!("--tls-cert certs/{name}.pem --tls-key certs/{name}.key");
        let options = format!("--tls-ca certs/ca.pem {own}");
        assert_eq!(wait(&cluster, &options, 0, |_| true)[2]["keys"], 0, "{name}");
        if name == "client" {
            cluster.command(&format!("propose del x {options}")).assert().success();
        }
    }
    cluster.command("status").assert().code(1).stdout(contains("R0 accepts only TLS connections"));
}
