//! `propose watch`.

use std::process::Command;

use assert_cmd::cargo::cargo_bin;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use epaxos_testkit::waiting::{TIMEOUT, wait_for};
use rustix::process::Signal;

/// A running `propose watch`, and the number of its lines that the test has read.
struct Watcher(Process, usize);

impl Watcher {
    fn start(cluster: &ProcessCluster, arguments: &[&str]) -> Self {
        let mut command = Command::new(cargo_bin("epaxos-tui"));
        command.current_dir(cluster.folder.path()).args(["propose", "watch", "--timeout", "1m"]);
        Self(Process::spawn(command.args(arguments)), 0)
    }

    fn next<const N: usize>(&mut self) -> [String; N] {
        std::array::from_fn(|_| {
            self.1 += 1;
            wait_for("a line", || self.0.stdout().lines().nth(self.1 - 1).map(str::to_owned))
        })
    }
}

#[test]
fn a_watch_prints_changes_and_moves_to_another_replica() {
    let cluster = ProcessCluster::start(3);
    (0..3).for_each(|id| drop(cluster.answer(id, &["list"])));
    cluster.answer(1, &["put", "jobs/1", "new"]);
    let mut moving = Watcher::start(&cluster, &["jobs/"]);
    let mut fixed = Watcher::start(&cluster, &["jobs/", "--at", "R0", "--json"]);
    assert_eq!(moving.next(), ["reset\tR0\tstart", "state\tjobs/1\tnew", "current"]);
    let start = fixed.next::<3>();
    for operation in [&["put", "other", "1"][..], &["del", "jobs/1"], &["put", "jobs/2", "new"]] {
        cluster.answer(0, operation);
    }
    assert_eq!(moving.next(), ["del\tjobs/1", "put\tjobs/2\tnew"]);
    let lines = start.into_iter().chain(fixed.next::<2>());
    assert_eq!(
        lines.map(|line| serde_json::from_str(&line).unwrap()).collect::<Vec<Value>>(),
        [
            json!({"event": "reset", "replica": "R0", "reason": "start"}),
            json!({"event": "state", "key": "jobs/1", "value": "new"}),
            json!({"event": "current"}),
            json!({"event": "del", "key": "jobs/1", "value": null}),
            json!({"event": "put", "key": "jobs/2", "value": "new"}),
        ]
    );

    cluster.signal(0, Signal::TERM);
    assert_eq!(fixed.0.wait_for_end().code(), Some(1));
    assert_eq!(moving.next(), ["reset\tR1\tstart", "state\tjobs/2\tnew", "current"]);
    cluster.answer(2, &["put", "jobs/2", "done"]);
    assert_eq!(moving.next(), ["put\tjobs/2\tdone"]);
}

#[test]
fn a_watch_says_why_it_cannot_begin() {
    let cluster = ProcessCluster::stopped(3);
    let watch = |options: &str| cluster.command(&format!("propose watch {options}")).assert();
    watch("--timeout 300ms").code(1).stdout("").stderr(contains("no replica has answered"));
    for options in ["--round-robin", "--count 2", "--as ann#1"] {
        watch(options).code(2).stderr(contains("watch cannot be used with --"));
    }
}

#[test]
#[ignore = "long"]
fn long_a_watch_leaves_a_frozen_replica() {
    let cluster = ProcessCluster::start(3);
    (0..3).for_each(|id| drop(cluster.answer(id, &["list"])));
    let mut watcher = Watcher::start(&cluster, &[]);
    assert_eq!(watcher.next(), ["reset\tR0\tstart", "current"]);
    cluster.signal(0, Signal::STOP);
    cluster.answer(1, &["put", "x", "1"]);
    assert_eq!(watcher.next(), ["reset\tR1\tstart", "state\tx\t1", "current"]);
}

#[test]
fn a_watch_ends_when_its_reader_has_left() {
    let cluster = ProcessCluster::start(3);
    let mut shell = assert_cmd::Command::new("bash");
    let script = "set -o pipefail; \"$0\" propose watch --timeout 1m | grep -m1 current";
    shell.current_dir(cluster.folder.path()).args(["-c", script]).arg(cargo_bin("epaxos-tui"));
    shell.timeout(TIMEOUT).assert().success().stdout("current\n");
}
