//! What the tools of a deployment observe: addresses, health checks and metrics of replica processes.
//! The files in `assets/deploy` must agree with them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;

use epaxos_protocol::terms::command::Operation;
use epaxos_server::client::NamedClient;
use tempfile::TempDir;
use tonic::transport::Endpoint;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::support::documents;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::RUNTIME;
use crate::support::processes::{Process, config};
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::wait_for;
use rustix::process::Signal;

impl ProcessCluster {
    /// Starts a replica that serves metrics. Returns the address of its pages too.
    fn observed(&self, id: usize, arguments: &[&str]) -> (Process, String) {
        let arguments = [&["--metrics-listen", "127.0.0.1:0"], arguments].concat();
        let arguments: Vec<_> = arguments.iter().map(AsRef::as_ref).collect();
        let process = Process::start_with(&[], id, &self.config, &arguments);
        let address = metrics_address(&process);
        (process, address)
    }

    /// Returns the status of a service in the gRPC health service of a replica.
    fn grpc_health(&self, id: usize, service: &str) -> String {
        let endpoint = format!("http://{}", self.ports.endpoints()[id]);
        let request = HealthCheckRequest { service: service.to_owned() };
        let answer = RUNTIME.block_on(async {
            let endpoint = Endpoint::new(endpoint).expect("an address");
            let mut health = HealthClient::new(endpoint.connect_lazy());
            health.check(request).await.expect("the service is known").into_inner()
        });
        answer.status().as_str_name().to_owned()
    }
}

/// Waits until a replica serves its pages, and returns their address.
pub fn metrics_address(process: &Process) -> String {
    process.wait_for_line("/metrics\n");
    let stderr = process.stderr();
    let (_, address) = stderr.split_once("serves metrics at http://").expect("the address");
    address.split('/').next().expect("a part").to_owned()
}

/// Returns the status and the text of an HTTP page.
pub fn get(address: &str, path: &str) -> (u16, String) {
    request(address, "GET", path)
}

fn request(address: &str, method: &str, path: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).expect("the server listens");
    write!(stream, "{method} {path} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("a request");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    let (head, text) = answer.split_once("\r\n\r\n").expect("a head");
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok());
    (status.unwrap_or_else(|| panic!("no status in {head}")), text.to_owned())
}

#[test]
fn a_replica_is_ready_while_it_reaches_a_majority() {
    let cluster = ProcessCluster::stopped(3);
    let (_first, address) = cluster.observed(0, &[]);
    let wait_for_status = |status: u16, text: &str| {
        wait_for(&format!("{status} {text}"), || {
            (get(&address, "/readyz") == (status, text.to_owned())).then_some(())
        });
    };
    wait_for_status(503, "R0 reaches 0 other replicas, and needs 1 for a majority\n");
    assert_eq!(get(&address, "/livez"), (200, "ok\n".to_owned()));
    assert_eq!(get(&address, "/other").0, 404);
    assert_eq!(request(&address, "HEAD", "/readyz"), (503, String::new()));
    assert_eq!(request(&address, "HEAD", "/livez"), (200, String::new()));
    assert_eq!(request(&address, "POST", "/livez").0, 405);
    for (service, status) in
        [("epaxos.v1.Kv", "NOT_SERVING"), ("epaxos.v1.Replica", "SERVING"), ("", "SERVING")]
    {
        assert_eq!(cluster.grpc_health(0, service), status, "{service}");
    }
    let second = Process::listening(1, &cluster.config);
    wait_for_status(200, "ok\n");
    wait_for("the gRPC service reports it too", || {
        (cluster.grpc_health(0, "epaxos.v1.Kv") == "SERVING").then_some(())
    });
    drop(second);
    wait_for_status(503, "R0 reaches 0 other replicas, and needs 1 for a majority\n");
}

#[test]
#[ignore = "long"]
fn long_a_paused_replica_says_who_has_paused_it() {
    let cluster = ProcessCluster::stopped(3);
    let (first, address) = cluster.observed(0, &["--paused"]);
    let _others = [1, 2].map(|id| Process::listening(id, &cluster.config));
    let _runtime = RUNTIME.enter();
    let client =
        NamedClient::connect(&cluster.ports.endpoints()[0], "ann", None).expect("an address");
    let client = client.with_timeout(std::time::Duration::from_secs(1)).telling_deadline();
    let check = |by: &str| {
        let reason = format!("R0 is paused by {by}");
        first.wait_for_line(&reason);
        wait_for(&reason, || {
            let (status, text) = get(&address, "/readyz");
            (status == 503 && text.starts_with(&reason)).then_some(())
        });
        assert_eq!(get(&address, "/livez").0, 200);
        assert!(get(&address, "/metrics").1.contains(&format!("epaxos_paused{{by=\"{by}")));
        // On a busy machine, the client may give up first.
        wait_for("the client learns the reason", || {
            let failed = RUNTIME.block_on(client.propose(Operation::put("x", "1")));
            failed.expect_err("R0 is paused").to_string().contains(&reason).then_some(())
        });
    };
    let run = |script: &str| {
        let file = cluster.folder.path().join("test.script");
        fs::write(&file, script).expect("a file");
        let mut run = std::process::Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
        Process::spawn(
            run.env("USER", "bob").arg("run").arg(file).arg("--attach").arg(&cluster.config),
        )
    };
    check("--paused");
    assert!(run("run").wait_for_end().success());
    first.wait_for_line("R0 is resumed by monitor bob (process ");
    wait_for("R0 is ready", || (get(&address, "/readyz").0 == 200).then_some(()));
    assert!(get(&address, "/metrics").1.contains("\nepaxos_paused 0\n"));
    let _script = run("settle\npause\nsleep 10m");
    check("monitor bob (process ");
}

#[test]
fn a_failed_replica_is_not_alive() {
    let cluster = ProcessCluster::stopped(3);
    let (_first, address) = cluster.observed(0, &["--panic-at", "R0=boom"]);
    let _runtime = RUNTIME.enter();
    let client =
        NamedClient::connect(&cluster.ports.endpoints()[0], "ann", None).expect("an address");
    let client = client.with_timeout(std::time::Duration::from_millis(500));
    let down = (503, "R0 is down\n".to_owned());
    for page in ["/livez", "/readyz"] {
        wait_for("the page reports the failure", || {
            let failed = RUNTIME.block_on(client.propose(Operation::put("boom", "1")));
            assert!(failed.is_err(), "{failed:?}");
            (get(&address, page) == down).then_some(())
        });
    }
}

#[test]
fn a_replica_can_listen_at_another_address_than_its_endpoint() {
    let cluster = ProcessCluster::stopped(3);
    let port = Ports::reserve(1);
    let elsewhere = port.endpoints().remove(0);
    let arguments = ["--listen".as_ref(), elsewhere.as_ref()];
    let replica = Process::start_with(&[], 0, &cluster.config, &arguments);
    replica.wait_for_line(&format!("R0 listens at {elsewhere}\n"));
    TcpStream::connect(&elsewhere).expect("the replica listens");
    TcpStream::connect(&cluster.ports.endpoints()[0]).expect_err("no process listens there");
}

#[test]
fn a_replica_does_not_take_the_address_of_another_host() {
    let folder = TempDir::new().expect("a folder");
    // This address is reserved for documentation, so no host has it.
    let endpoints = ["192.0.2.1:9000", "localhost:1", "localhost:2"].map(str::to_owned);
    let config = config(folder.path(), "config.json", &endpoints);
    let mut replica = Process::start(&[], 0, &config);
    assert_eq!(replica.wait_for_end().code(), Some(1));
    let reason = "R0 cannot listen at 192.0.2.1:9000: this host does not have the address; ";
    assert!(replica.stderr().contains(reason), "{}", replica.stderr());
}

#[test]
fn a_replica_waits_for_its_name() {
    let folder = TempDir::new().expect("a folder");
    let endpoints = ["no-such-host.invalid:9000", "localhost:1", "localhost:2"].map(str::to_owned);
    let config = config(folder.path(), "config.json", &endpoints);
    let mut replica = Process::start(&[], 0, &config);
    replica.wait_for_line("R0 cannot listen at no-such-host.invalid:9000 yet: ");
    assert!(replica.is_running());
    replica.signal(Signal::TERM);
    assert_eq!(replica.wait_for_end().code(), Some(0));
    assert_eq!(replica.stderr().lines().count(), 1, "{}", replica.stderr());
}

/// Returns the words of a text that name a metric.
fn named_metrics(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.filter(|word| word.starts_with("epaxos_"))
}

#[test]
fn documents_and_dashboards_name_the_metrics_of_a_replica() {
    let cluster = ProcessCluster::stopped(3);
    let data = cluster.folder.path().join("data");
    let (_replica, address) = cluster.observed(0, &["--data", data.to_str().expect("a path")]);
    let (status, text) = get(&address, "/metrics");
    assert_eq!(status, 200, "{text}");
    let metrics: BTreeMap<&str, &str> = {
        let lines = text.lines().filter_map(|line| line.strip_prefix("# HELP "));
        lines.map(|line| line.split_once(' ').expect("a name and a help text")).collect()
    };

    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |path: &str| fs::read_to_string(root.join(path)).expect("a text");
    let page = documents::read("reference/metrics.md");
    let heading = "| Metric | Meaning |\n|---|---|\n";
    let (before, table) = page.split_once(heading).expect("the table");
    let (_, after) = table.split_once("\n\n").expect("its end");
    let rows: Vec<_> =
        metrics.iter().map(|(name, help)| format!("| `{name}` | {help} |")).collect();
    let page = format!("{before}{heading}{}\n\n{after}", rows.join("\n"));
    documents::assert_generated("reference/metrics.md", &page);

    for path in ["assets/deploy/dashboard.json", "assets/deploy/alerts.yaml"] {
        let text = read(path);
        assert!(named_metrics(&text).count() > 0, "{path} names no metric");
        for name in named_metrics(&text) {
            let known = metrics.contains_key(name.trim_end_matches("_bucket"));
            assert!(known, "{path} names {name}, which no replica has");
        }
    }
}
