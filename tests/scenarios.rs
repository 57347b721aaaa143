//! The main suite: golden transcripts of the script language, one claim per file.
//!
//! Each file is played three times: in the simulator, on real replicas in this process, and on
//! replicas in other processes to which the test attaches. Do not write
//! expected output by hand: run the test with `UPDATE_GOLDENFILES=1`, read the difference, and keep
//! it only if you can explain it.

use std::ffi::OsStr;
use std::path::Path;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::replica::ReplyOn;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::live::remote::AttachOptions;
use epaxos_server::net::client::members::{ANSWER_TIMEOUT, describe};

use crate::support::processes::{self, Process, RUNTIME};
use epaxos_testkit::live::start_live;
use epaxos_testkit::ports::Ports;
use epaxos_testkit::scenario;
use epaxos_testkit::scenario::Scenario;
use epaxos_testkit::waiting::wait_for;

mod support;

test_each_file::test_each_path! { in "./tests/scenarios" as simulated => simulated }
test_each_file::test_each_path! { in "./tests/scenarios" as live => live }

// These runs start about a thousand processes.
test_each_file::test_each_path! { #[ignore = "long"] in "./tests/scenarios" as long_attached => attached }

fn simulated(path: &Path) {
    let mut scenario =
        Scenario::new(|config: ClusterConfig| Ok(SimulatedCluster::new(config)), scenario::check);
    goldenscript::run(&mut scenario, path).expect("the scenario runs");
}

/// The gates of the live cluster hold all messages, and the test delivers one at a time in the order
/// in which they were sent. So the output must match that of the simulator, event by event.
fn live(path: &Path) {
    let make = |config: ClusterConfig| {
        let options = ClusterOptions {
            thrifty: config.options.thrifty,
            quorum_order: config.options.quorum_order,
            hold_after: config.options.hold_after,
            resumes_snapshots: config.options.resumes_snapshots,
            reply_on: config.reply_on(),
            retention: config.options.retention,
            ..ClusterOptions::embedded(config.replicas())
        };
        start_live(&options, true).map_err(|error| error.to_string())
    };
    let mut scenario = Scenario::new(make, |_| {});
    let script = std::fs::read_to_string(path).expect("a scenario");
    let output = goldenscript::generate(&mut scenario, &script).expect("the scenario runs");
    assert_eq!(output, script, "the live cluster and the simulator differ");
}

/// The replicas run in separate processes, and start paused. The output must still match that of the
/// simulator, event by event.
fn attached(path: &Path) {
    let folder = tempfile::tempdir().expect("a folder");
    let (mut processes, mut reserved) = (Vec::new(), Vec::new());
    let script = std::fs::read_to_string(path).expect("a scenario");
    let make = |config: ClusterConfig| {
        let size = config.replicas().max(largest_size(&script));
        let ports = Ports::reserve(size);
        let mut endpoints = ports.endpoints();
        reserved.push(ports);
        let file = processes::config(folder.path(), "config.json", &endpoints);
        let spare = endpoints.split_off(config.replicas());
        // The replicas of an earlier cluster end here.
        processes.clear();
        for id in 0..size {
            if id == config.replicas() {
                wait_until_founders_have_met(&endpoints);
            }
            let mut arguments = replica_arguments(&config);
            arguments.push(format!("--replicas={}", config.replicas().max((id + 1) | 1)));
            arguments.extend((id >= config.replicas()).then(|| "--join".to_owned()));
            let arguments: Vec<&OsStr> = arguments.iter().map(OsStr::new).collect();
            processes.push(Process::start_with(&[], id, &file, &arguments));
        }
        for process in &processes {
            process.wait_for_line(" listens at ");
        }
        let options =
            AttachOptions { endpoints, credentials: None, read_only: false, name: "test".into() };
        let cluster = LiveCluster::attach(&options, true).map_err(|error| error.to_string())?;
        Ok(cluster.with_spare_endpoints(&spare))
    };
    let mut scenario = Scenario::new(make, |_| {});
    let output = goldenscript::generate(&mut scenario, &script).expect("the scenario runs");
    assert_eq!(output, script, "the attached cluster and the simulator differ");
}

/// A joining replica repeats the handshakes in which a founder had yet to meet the others. That step has no
/// counterpart in the simulator.
fn wait_until_founders_have_met(endpoints: &[String]) {
    for (id, endpoint) in ReplicaId::all(endpoints.len()).zip(endpoints) {
        wait_for("a complete roster", || {
            let state = RUNTIME.block_on(describe(endpoint, id, None, ANSWER_TIMEOUT)).ok()?;
            (state.founders.0.iter().flatten().count() == endpoints.len()).then_some(())
        });
    }
}

/// Returns the size of a cluster with all replicas that a script adds. They wait to join from the start.
fn largest_size(script: &str) -> usize {
    let size = |line: &str| {
        let line = line.trim_start_matches('(');
        let number = line.strip_prefix("resize ").or(line.strip_prefix("wipe R"))?;
        Some((number.get(..1)?.parse::<usize>().ok()? + usize::from(line.starts_with("wipe"))) | 1)
    };
    script.lines().filter_map(size).max().unwrap_or(0)
}

/// Returns the arguments of replicas with this configuration.
fn replica_arguments(config: &ClusterConfig) -> Vec<String> {
    let options = &config.options;
    let retention = &options.retention;
    let mut arguments = vec!["--paused".to_owned(), format!("--quorum={}", options.quorum_order)];
    arguments.extend(options.hold_after.map(|limit| format!("--hold-after={limit}")));
    if !options.thrifty {
        arguments.push("--no-thrifty".to_owned());
    }
    if config.reply_on() == ReplyOn::Commit {
        arguments.push("--reply-on=commit".to_owned());
    }
    for (name, value) in [
        ("gossip-every", retention.gossip_every),
        ("gossip-bytes", retention.gossip_bytes),
        ("retain", retention.retain),
        ("retain-bytes", retention.retain_bytes),
        ("max-lag", retention.max_lag),
        ("max-lag-bytes", retention.max_lag_bytes),
        ("fetch-after", retention.fetch_after),
    ] {
        arguments.push(format!("--{name}={value}"));
    }
    arguments
}
