//! `backup` and `restore` with replica processes.

mod contents;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use assert_cmd::assert::Assert;
use assert_cmd::cargo::cargo_bin;
use predicates::str::contains;

use crate::recipes::{procedure, run_documented};
use crate::released::released;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use epaxos_testkit::waiting::wait_for;
use rustix::process::Signal;

impl ProcessCluster {
    fn asserted(&self, line: &str) -> Assert {
        self.command(line).assert()
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn restore_from(&self, file: &Path, id: usize) -> Assert {
        let line = format!("restore --config config.json --id {id} --data data");
        self.command(&line).arg(file).assert()
    }

    /// Returns a stopped cluster whose replicas all have this backup.
    pub fn restored(file: &Path, replicas: usize) -> Self {
        let cluster = Self::stopped(replicas);
        (0..replicas).for_each(|id| drop(cluster.restore_from(file, id).success()));
        cluster
    }

    fn answer_line(&self, id: usize, line: &str) -> String {
        self.answer(id, &line.split(' ').collect::<Vec<_>>())
    }
}

fn sample() -> PathBuf {
    released().join("next/store.backup")
}

/// Returns the checksums of all files below a folder.
fn files(folder: &Path) -> BTreeMap<PathBuf, u32> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let below = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => [(path, crc32fast::hash(&bytes))].into(),
        Err(_) => files(&path),
    };
    paths.flat_map(below).collect()
}

/// The writes in a released backup.
const WRITES: [&str; 6] = [
    "put x old --as ann#1",
    "cas x old new --as ann#2",
    "put gone 1 --as ann#3",
    "del gone",
    "put x last",
    "put ключ värde",
];

/// A new cluster has the values of [`WRITES`], and recognizes their repetitions, also after a crash.
pub fn check_backup(file: &Path, replicas: usize) {
    let mut cluster = ProcessCluster::restored(file, replicas);
    for _ in 0..2 {
        (0..replicas).for_each(|id| cluster.start_replica(id));
        for (id, write) in WRITES[..3].iter().enumerate() {
            cluster.answer_line(id, write);
        }
        for id in 0..replicas {
            assert_eq!(cluster.answer_line(id, "list"), "x\tlast\nключ\tvärde\n");
        }
        cluster.kill_all();
    }
}

/// A backup of R0 changes none of its files, and restores the same store.
pub fn check_backup_of_folder(old: &ProcessCluster) {
    let before = files(&old.file("data/replica-0"));
    old.asserted("backup copy --data data/replica-0").success();
    assert_eq!(files(&old.file("data/replica-0")), before);
    let new = ProcessCluster::stopped(3);
    new.restore_from(&old.file("copy"), 0).success();
    let digest = |cluster: &ProcessCluster| {
        let summary = cluster.asserted("data data/replica-0 --json").success();
        crate::client::objects(&summary)[0]["digest"].as_str().unwrap().to_owned()
    };
    assert_eq!(digest(&new), digest(old));
}

#[test]
#[ignore = "long"]
fn long_a_larger_cluster_continues_from_a_backup_that_skips_a_frozen_replica() {
    let old = ProcessCluster::start(3);
    for write in WRITES {
        old.answer_line(2, write);
    }
    old.signal(0, Signal::STOP);
    let output = wait_for("a backup", || old.command("backup copy --timeout 2s").ok().ok());
    Assert::new(output).stdout(contains(", 2 keys")).stderr(contains("skipped R0"));
    check_backup(&old.file("copy"), 5);
}

#[test]
#[ignore = "long"]
fn long_a_backup_may_exceed_a_message() {
    let (old, value) = (ProcessCluster::start(3), vec![0xFF; 1 << 20]);
    for key in 0..5 {
        let line = format!("propose --timeout 100s put {key}");
        old.command(&line).write_stdin(value.clone()).assert().success();
    }
    old.asserted("backup copy --timeout 100s").success().stdout(contains(", 5 keys"));
    let mut new = ProcessCluster::restored(&old.file("copy"), 3);
    (0..3).for_each(|id| new.start_replica(id));
    new.asserted("propose --timeout 100s get 4 --raw").success().stdout(value);
}

#[test]
fn a_restored_store_survives_a_crash_within_its_process() {
    let cluster = ProcessCluster::restored(&sample(), 3);
    fs::write(cluster.file("script"), "crash R0\nrestart R0\nget x @R0\nsettle\n").unwrap();
    for _ in 0..2 {
        let run = cluster.asserted("run script --replicas 3 --data data --check");
        run.code(3).stdout(contains("get x = last")).stderr(contains("no violation was found"));
    }
}

#[test]
#[ignore = "long"]
fn long_replicas_with_another_beginning_are_rejected() {
    let mut cluster = ProcessCluster::start(3);
    cluster.answer_line(2, "put x other");
    cluster.asserted("backup other --timeout 100s").success();
    cluster.kill_all();
    fs::rename(cluster.data(), cluster.file("old")).unwrap();
    cluster.asserted("restore other --config config.json --id 2 --data different").success();
    (0..2).for_each(|id| drop(cluster.restore_from(&sample(), id).success()));
    let embedded = cluster.command("run - --replicas 3 --data data").write_stdin("").assert();
    embedded.failure().stderr(contains("does not contain the state of R2"));
    (0..2).for_each(|id| cluster.start_replica(id));
    let strangers = [("old", "without a"), ("empty", "without a"), ("different", "with")];
    for (data, how) in strangers {
        let stranger = Process::durable(2, &cluster.config, &cluster.file(data));
        stranger.wait_for_line(&format!("R2 began {how} backup"));
        cluster.asserted("status").code(1).stdout(contains("R0 waits for R2: "));
    }
    cluster.restore_from(&sample(), 2).success();
    cluster.start_replica(2);
    assert_eq!(cluster.answer_line(2, "get x --raw"), "last");
    cluster.answer_line(1, "get x");

    // Only a cluster that has served expels them.
    cluster.stop(2);
    for (data, how) in strangers {
        let mut stranger = Process::durable(2, &cluster.config, &cluster.file(data));
        assert_eq!(stranger.wait_for_end().code(), Some(1));
        stranger.wait_for_line(&format!("R2 began {how} backup"));
        assert_eq!(cluster.answer_line(0, "get x --raw"), "last");
    }

    // A backup has no votes, so it does not bring back a replica that has taken part.
    cluster.kill(2);
    fs::remove_dir_all(cluster.file("data/replica-2")).unwrap();
    cluster.restore_from(&sample(), 2).success();
    Process::durable(2, &cluster.config, &cluster.data()).wait_for_line("without its data");
}

#[test]
fn a_refused_command_changes_nothing() {
    let mut cluster = ProcessCluster::restored(&sample(), 3);
    fs::write(cluster.file("short"), &fs::read(sample()).unwrap()[..100]).unwrap();
    fs::copy(sample(), cluster.file("good")).unwrap();
    let before = files(cluster.folder.path());
    for (line, code, message) in [
        ("backup good --data data/replica-0", 2, "already exists"),
        ("backup new --data absent", 1, "no data of a replica"),
        ("backup absent/new --data data/replica-0", 1, "cannot write absent/new"),
        ("backup new --timeout 100ms", 1, "no replica has sent a backup"),
        ("restore good --id 0 --data data", 1, "overwrites nothing"),
        ("restore good --id 0 --data data/replica-1", 1, "the directory of one replica"),
        ("restore good --id 3 --data new", 2, "unknown replica 3"),
        ("restore short --id 0 --data new", 1, "cut short after 100 bytes"),
        ("restore config.json --id 0 --data new", 1, "this is not a backup"),
    ] {
        let line = line.replace("restore", "restore --config config.json");
        cluster.asserted(&line).code(code).stderr(contains(message));
        assert_eq!(files(cluster.folder.path()), before, "{line}");
    }
    cluster.start_replica(0);
    cluster
        .asserted("backup new --data data/replica-0")
        .code(1)
        .stderr(contains("stop the replica"));
}

#[test]
fn an_interrupted_backup_leaves_no_file() {
    let cluster = ProcessCluster::stopped(3);
    let count = || fs::read_dir(cluster.folder.path()).unwrap().count();
    let mut command = Command::new(cargo_bin("epaxos-tui"));
    command.current_dir(cluster.folder.path()).args(["backup", "copy", "--timeout", "100s"]);
    let mut child = command.spawn().unwrap();
    wait_for("a temporary file", || (count() == 2).then_some(()));
    assert!(!cluster.file("copy").exists());
    Command::new("kill").arg(child.id().to_string()).status().unwrap();
    assert_eq!(
        (crate::support::processes::in_shell(child.wait().unwrap()), count()),
        (Some(143), 1)
    );
}

#[test]
fn no_replica_starts_from_a_killed_restore() {
    let cluster = ProcessCluster::stopped(3);
    let inner = cluster.file("data/replica-0/.epaxos-restoring/replica-0");
    fs::create_dir_all(&inner).unwrap();
    fs::write(inner.join("journal-0"), "half").unwrap();
    let replica = cluster.asserted("replica --id 0 --config config.json --data data");
    replica.code(1).stderr(contains("a restore into this directory has not finished"));
    cluster.restore_from(&sample(), 0).success();
    assert_eq!(files(&cluster.data()).len(), 4);
}

#[test]
fn with_tls_only_an_operator_gets_a_backup() {
    let cluster = ProcessCluster::stopped(3);
    cluster.asserted("certs certs --config config.json").success();
    let tls = |name: &str| {
        let path = |file: &str| cluster.file("certs").join(file).display().to_string();
        let (ca, own) = (path("ca.pem"), path(name));
        [format!("--tls-ca={ca}"), format!("--tls-cert={own}.pem"), format!("--tls-key={own}.key")]
    };
    let _replicas = [0, 1, 2].map(|id| {
        let options = tls(&format!("replica-{id}"));
        let options = options.each_ref().map(String::as_str);
        Process::durable_with(id, &cluster.config, &cluster.data(), &options)
    });
    let backup = |name| cluster.command("backup copy --timeout 100s").args(tls(name)).assert();
    for name in ["client", "replica-1"] {
        backup(name).code(1).stderr(contains("may not call /epaxos.v1.Backup/Take"));
    }
    backup("operator").success().stdout(contains(", 0 keys"));
    cluster.restore_from(&cluster.file("copy"), 0).stderr(contains("overwrites nothing"));
}

#[test]
fn the_documented_procedures_work() {
    let cluster = ProcessCluster::stopped(3);
    let start = "for id in 0 1 2; do epaxos-tui replica --id $id --config config.json --data data & done\n\
                 until epaxos-tui propose --at R0 put x kept; do sleep 0.1; done";
    let block = format!("{start}\n{}", procedure("operate/backup.md", "## Backup and restore"));
    Assert::new(run_documented(&block, cluster.folder.path())).success().stdout(contains("1 keys"));

    for lost in ["data/replica-1", "data/replica-2"] {
        fs::remove_dir_all(cluster.file(lost)).unwrap();
    }
    let block = procedure("operate/backup.md", "## Recover from a lost majority");
    let recovered = Assert::new(run_documented(&block, cluster.folder.path()));
    recovered.success().stdout(contains("x\tkept"));
}

#[test]
fn a_backup_passes_through_pipes() {
    let mut cluster = ProcessCluster::start(3);
    cluster.answer_line(0, "put x 1");
    let shell = |cluster: &ProcessCluster, script: &str| {
        let restore = "restore() { \"$0\" restore - --config config.json --id 0 --data \"$(mktemp -d ./XXXXXX)\"; }";
        let mut shell = assert_cmd::Command::new("bash");
        shell.current_dir(cluster.folder.path()).arg("-c");
        shell
            .arg(format!("set -eo pipefail; {restore}; {script}"))
            .arg(cargo_bin("epaxos-tui"))
            .assert()
    };
    for script in [
        "\"$0\" backup - | restore",
        "\"$0\" backup /dev/stdout > copy; restore < copy",
        "\"$0\" backup >(gzip) | gunzip | restore",
        "mkfifo fifo; restore < fifo & \"$0\" backup fifo; wait $!",
    ] {
        shell(&cluster, script).success().stdout(contains(", 1 key\n")).stderr(contains("wrote "));
    }
    shell(&cluster, "head -c 70 copy | restore").code(1).stderr(contains("cut short"));
    let closed = "mkfifo closed; exec 3<> closed 4> closed 3<&-; \"$0\" backup - >&4";
    shell(&cluster, closed).code(1).stderr(contains("no whole backup written to standard output"));
    (0..3).for_each(|id| cluster.stop(id));
    shell(&cluster, "\"$0\" backup - --data data | restore").success();
}
