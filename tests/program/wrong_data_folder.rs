//! Accidents of operators: a replica starts with the wrong data folder, an old copy, or a part of it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use assert_cmd::cargo::cargo_bin;
use tokio::runtime::Runtime;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use epaxos_testkit::waiting::wait_for;
use epaxos_testkit::wire::GetRequest;
use epaxos_testkit::wire::kv_client::KvClient;
use rustix::process::Signal;

impl ProcessCluster {
    fn folder_of(&self, id: usize) -> PathBuf {
        self.data().join(format!("replica-{id}"))
    }

    /// Runs `propose` at a replica. Returns its output, or its error.
    pub fn propose(&self, id: usize, words: &[&str]) -> Result<String, String> {
        let mut command = Command::new(cargo_bin("epaxos-tui"));
        command.args(["propose", "--at", &id.to_string(), "--config"]).arg(&self.config);
        let output = command.args(words).output().unwrap();
        let [out, error] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
        if output.status.success() { Ok(out) } else { Err(error) }
    }

    /// Reads a key at a replica, in one attempt. Returns the answer, or the error.
    fn read(&self, id: usize, key: &str) -> Result<String, String> {
        let address = format!("http://{}", self.ports.endpoints()[id]);
        let get = GetRequest { key: key.to_owned(), ..GetRequest::default() };
        Runtime::new().unwrap().block_on(async {
            let answer = KvClient::connect(address).await.unwrap().get(get).await;
            answer.map(|it| format!("{it:?}")).map_err(|status| status.message().to_owned())
        })
    }

    /// Repeats `propose` until it succeeds.
    pub fn answer(&self, id: usize, words: &[&str]) -> String {
        wait_for("an answer", || self.propose(id, words).ok())
    }

    /// Replaces the folder of a stopped replica by a copy of another folder.
    fn restore(&self, id: usize, from: &Path) {
        fs::remove_dir_all(self.folder_of(id)).ok();
        copy(from, &self.folder_of(id));
    }

    fn back_up(&self, id: usize, name: &str) -> PathBuf {
        let backup = self.folder.path().join(name);
        copy(&self.folder_of(id), &backup);
        backup
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

#[test]
#[ignore = "long"]
fn long_only_the_replica_with_the_folder_of_another_cluster_is_refused() {
    let mut earlier = ProcessCluster::start(5);
    (0..5).for_each(|id| drop(earlier.answer(id, &["put", "x", "earlier"])));
    earlier.kill_all();

    // The stranger is there first, and the others have never met the true R4.
    let mut cluster = ProcessCluster::stopped(5);
    cluster.restore(4, &earlier.folder_of(4));
    cluster.start_replica(4);
    cluster.start_replica(0);
    cluster.process(0).wait_for_line("R4 rejects R0");
    (1..4).for_each(|id| cluster.start_replica(id));
    cluster.process(0).wait_for_line("R0 waits for R4: ");
    cluster.stop(4);

    fs::remove_dir_all(cluster.folder_of(4)).unwrap();
    cluster.start_replica(4);
    (0..4).for_each(|id| drop(cluster.answer(id, &["put", "x", "later"])));
    assert!(cluster.answer(4, &["get", "x"]).contains("later"));
    cluster.stop(4);
    let own = cluster.back_up(4, "own");
    cluster.restore(4, &earlier.folder_of(4));
    cluster.start_replica(4);
    wait_for("R4 exits", || {
        (0..4).for_each(|id| drop(cluster.propose(id, &["put", "y", "1"]).unwrap()));
        (!cluster.process(4).is_running()).then_some(())
    });
    assert_eq!(cluster.process(4).wait_for_end().code(), Some(1));
    let log = cluster.process(4).stderr();
    assert!(
        log.contains("R4 have the data of different clusters; check the data directory"),
        "{log}"
    );
    assert!(!log.contains("without data"), "{log}");
    (0..4).for_each(|id| drop(cluster.propose(id, &["get", "x"]).unwrap()));

    cluster.restore(4, &own);
    cluster.start_replica(4);
    assert!(cluster.answer(4, &["get", "x"]).contains("later"));
}

#[test]
fn a_journal_that_was_cut_after_a_clean_stop_is_refused() {
    let mut cluster = ProcessCluster::start(3);
    cluster.kill(2);
    cluster.answer(0, &["--count", "40", "put", "x", "1"]);
    (0..2).for_each(|id| cluster.stop(id));
    let journal = cluster.folder_of(1).join("journal-0");
    let whole = fs::read(&journal).unwrap();
    let used = whole.iter().rposition(|byte| *byte != 0).unwrap();
    let mut without_last = whole.clone();
    without_last[used / 4096 * 4096..].fill(0);
    for damaged in [&whole[..used / 2], &without_last] {
        fs::write(&journal, damaged).unwrap();
        let (summary, is_valid) = cluster.verify();
        assert!(
            !is_valid && summary.contains("confirmed records; the data is corrupt"),
            "{summary}"
        );
        let data = cluster.data();
        let arguments = ["--data".as_ref(), data.as_os_str()];
        let mut replica = Process::start_with(&[], 1, &cluster.config, &arguments);
        assert_eq!(replica.wait_for_end().code(), Some(1));
        assert!(replica.stderr().contains("the journal ends after"), "{}", replica.stderr());
        assert!(fs::read(&journal).unwrap() == damaged, "the refused file has changed");
    }
}

/// Starts R1 from a copy, twice. It must refuse clients with this evidence, while the others continue.
/// Afterwards it returns with its true folder.
fn check_old_copy(cluster: &mut ProcessCluster, copy: &Path, evidence: &str) {
    cluster.stop(1);
    let latest = cluster.back_up(1, "latest");
    cluster.restore(1, copy);
    for is_first in [true, false] {
        cluster.start_replica(1);
        cluster.process(1).wait_for_line(evidence);
        let is_refusal = |error: &String| error.contains("R1 has a stale copy of its data");
        // The program repeats its request for ten seconds.
        let read =
            || if is_first { cluster.propose(1, &["get", "x"]) } else { cluster.read(1, "x") };
        let refusal = wait_for("a refusal", || read().err().filter(is_refusal));
        assert!(refusal.contains("Start it with its latest data directory"), "{refusal}");
        cluster.answer(0, &["put", "y", "1"]);
        cluster.stop(1);
    }
    cluster.restore(1, &latest);
    cluster.start_replica(1);
    assert!(cluster.answer(1, &["get", "x"]).contains("new"));
}

#[test]
#[ignore = "long"]
fn long_a_copy_from_before_the_last_start_takes_no_part() {
    let mut cluster = ProcessCluster::start(3);
    cluster.answer(0, &["put", "x", "old"]);
    cluster.stop(1);
    let copy = cluster.back_up(1, "copy");
    cluster.start_replica(1);
    // R1 votes for each of the others, and leads nothing.
    for (leader, down) in [(0, 2), (2, 0)] {
        cluster.stop(down);
        cluster.answer(leader, &["put", "x", "new"]);
        cluster.start_replica(down);
    }
    check_old_copy(&mut cluster, &copy, "knows a start of it that the copy does not");
}

#[test]
#[ignore = "long"]
fn long_a_copy_of_a_running_replica_takes_no_part() {
    let mut cluster = ProcessCluster::start(3);
    cluster.answer(1, &["put", "x", "old"]);
    cluster.process(1).signal(Signal::STOP);
    let copy = cluster.back_up(1, "copy");
    cluster.process(1).signal(Signal::CONT);
    cluster.answer(1, &["--count", "60", "put", "x", "new"]);
    for id in [0, 2] {
        cluster.answer(id, &["get", "x"]);
    }
    check_old_copy(&mut cluster, &copy, "knows its instance R1.");
}

#[test]
#[ignore = "long"]
fn long_a_cluster_continues_from_the_copies_of_all_its_replicas() {
    let mut cluster = ProcessCluster::start(3);
    (0..3).for_each(|id| drop(cluster.answer(id, &["put", "x", "old"])));
    (0..3).for_each(|id| cluster.stop(id));
    let copies = [0, 1, 2].map(|id| cluster.back_up(id, &format!("copy-{id}")));
    let mut abandoned = Vec::new();
    for value in ["abandoned", "new"] {
        for (id, copy) in copies.iter().enumerate() {
            cluster.restore(id, copy);
            cluster.start_replica(id);
        }
        assert!(cluster.answer(0, &["get", "x"]).contains("old"));
        // Each pair of replicas has met after this.
        for id in 0..3 {
            cluster.stop(id);
            cluster.answer((id + 1) % 3, &["put", "x", value]);
            cluster.start_replica(id);
        }
        (0..3).for_each(|id| cluster.stop(id));
        abandoned.push(cluster.back_up(2, value));
    }
    // R2 and the others now take each other for old copies, and the majority decides.
    cluster.restore(2, &abandoned[0]);
    (0..3).for_each(|id| cluster.start_replica(id));
    cluster.process(0).wait_for_line("R2 rejects R0");
    assert!(cluster.answer(0, &["get", "x"]).contains("new"));
}

#[test]
fn an_empty_folder_is_used_and_a_replica_folder_is_no_data_folder() {
    let mut cluster = ProcessCluster::stopped(3);
    (0..3).for_each(|id| fs::create_dir_all(cluster.folder_of(id)).unwrap());
    cluster.found();
    cluster.answer(0, &["put", "x", "1"]);
    cluster.kill_all();
    let (summary, is_valid) = cluster.verify();
    assert!(is_valid && summary.matches(", valid, ").count() == 3, "{summary}");

    let own = cluster.folder_of(0);
    let mut nested =
        Process::start_with(&[], 0, &cluster.config, &["--data".as_ref(), own.as_ref()]);
    assert_eq!(nested.wait_for_end().code(), Some(1));
    assert!(
        nested.stderr().contains("needs the directory that contains it"),
        "{}",
        nested.stderr()
    );
    let inspected = Command::new(cargo_bin("epaxos-tui")).arg("data").arg(&own).output().unwrap();
    assert!(String::from_utf8(inspected.stdout).unwrap().contains("R0 of 3 replicas, valid"));
}
