//! `propose watch`.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};

use assert_cmd::cargo::cargo_bin;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::durability::DurableCluster;
use crate::support::processes::{TIMEOUT, wait_for};

/// A running `propose watch`.
struct Watcher {
    child: Child,
    lines: Receiver<String>,
}

impl Watcher {
    fn start(cluster: &DurableCluster, arguments: &[&str]) -> Self {
        let mut command = Command::new(cargo_bin("epaxos-tui"));
        command.current_dir(cluster.folder.path()).args(["propose", "watch", "--timeout", "1m"]);
        let mut child = command.args(arguments).stdout(Stdio::piped()).spawn().unwrap();
        let (output, (sender, lines)) = (BufReader::new(child.stdout.take().unwrap()), channel());
        std::thread::spawn(move || {
            output.lines().try_for_each(|line| sender.send(line.ok()?).ok())
        });
        Self { child, lines }
    }

    fn next<const N: usize>(&self) -> [String; N] {
        std::array::from_fn(|_| self.lines.recv_timeout(TIMEOUT).expect("it prints a line"))
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

#[test]
fn a_watch_prints_changes_and_moves_to_another_replica() {
    let cluster = DurableCluster::start(3);
    (0..3).for_each(|id| drop(cluster.answer(id, &["list"])));
    cluster.answer(1, &["put", "jobs/1", "new"]);
    let moving = Watcher::start(&cluster, &["jobs/"]);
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

    cluster.signal(0, "TERM");
    assert_eq!(
        wait_for("the end of the watch", || fixed.child.try_wait().unwrap()).code(),
        Some(1)
    );
    assert_eq!(moving.next(), ["reset\tR1\tstart", "state\tjobs/2\tnew", "current"]);
    cluster.answer(2, &["put", "jobs/2", "done"]);
    assert_eq!(moving.next(), ["put\tjobs/2\tdone"]);
}

#[test]
fn a_watch_says_why_it_cannot_begin() {
    let cluster = DurableCluster::stopped(3);
    let watch = |options: &str| cluster.command(&format!("propose watch {options}")).assert();
    watch("--timeout 300ms").code(1).stdout("").stderr(contains("no replica has answered"));
    for options in ["--round-robin", "--count 2", "--as ann#1"] {
        watch(options).code(2).stderr(contains("watch cannot be used with --"));
    }
}
