//! No accident and no tool of ours loses data.

use std::fs;
use std::time::Duration;

use predicates::prelude::*;
use predicates::str::contains;
use rustix::process::Signal;

use crate::support::process_cluster::ProcessCluster;
use epaxos_testkit::waiting::wait_for;

const WAITS: &str = "a new cluster serves only once all its members have met";

#[test]
fn a_new_cluster_names_the_member_that_it_waits_for() {
    let mut cluster = ProcessCluster::stopped(3);
    (0..2).for_each(|id| cluster.start_replica(id));
    let reason = format!("R0 waits for R2: {WAITS}");
    cluster.process(0).wait_for_line(&reason);
    cluster.command("status").assert().code(1).stdout(contains(&reason));
    wait_for("a client learns the reason", || {
        let error = cluster.propose(0, &["--timeout", "300ms", "get", "x"]).unwrap_err();
        error.contains(&reason).then_some(())
    });
    cluster.start_replica(2);
    cluster.answer(0, &["put", "x", "1"]);
}

#[test]
#[ignore = "long"]
fn long_replicas_without_their_folders_do_not_expel_the_one_with_the_data() {
    for is_restored in [false, true] {
        let mut cluster = ProcessCluster::start(3);
        cluster.answer(2, &["cas", "--absent", "lock", "ann"]);
        cluster.command("backup copy").assert().success();
        (0..2).for_each(|id| cluster.stop(id));
        if is_restored {
            cluster
                .command("restore copy --config config.json --id 0 --data empty")
                .assert()
                .success();
        }
        let start =
            |id| cluster.spawn(&format!("replica --id {id} --config config.json --data empty"));
        let empty = [0, 1].map(start);
        // A rejection is final after two seconds.
        let second = cluster.command("propose --timeout 4s cas --absent lock bob").assert();
        second.failure().stderr(contains("R2: ").and(contains(WAITS)));
        assert!(cluster.process(2).is_running(), "{}", cluster.process(2).stderr());

        drop(empty);
        cluster.start_replica(0);
        assert!(cluster.answer(0, &["get", "lock"]).contains("ann"));
    }
}

#[test]
fn a_replica_stores_its_state_beside_its_configuration() {
    let cluster = ProcessCluster::stopped(3);
    fs::create_dir(cluster.folder.path().join("etc")).unwrap();
    cluster.write_file("etc/config.json", &cluster.read_file("config.json"));
    let start = |id| cluster.spawn(&format!("replica --id {id} --config etc/config.json"));
    let replicas = [0, 1, 2].map(start);
    replicas[1].wait_for_line("R1 stores its state in etc/data/replica-1\n");
    cluster.answer(0, &["put", "x", "kept"]);
    drop(replicas);
    let _replicas = [0, 1, 2].map(start);
    assert!(cluster.answer(1, &["get", "x"]).contains("kept"));
}

#[test]
fn only_an_option_keeps_a_replica_in_memory() {
    let cluster = ProcessCluster::stopped(3);
    let mut piped = cluster.command("replica --id 0 --config /dev/stdin");
    let piped = piped.write_stdin(cluster.read_file("config.json")).assert();
    piped.code(2).stderr(contains("name a directory with --data, or use --in-memory"));

    let replica = cluster.spawn("replica --id 0 --config config.json --in-memory");
    replica.wait_for_line(" listens at ");
    cluster.command("status").assert().stdout(contains(" memory "));
    assert!(!cluster.data().exists());
}

/// The keys that generated load has in a cluster of its own.
const USUAL_KEYS: [&str; 6] = ["a", "hot", "k0", "key-00000001", "key-of-all", "x"];

#[test]
#[ignore = "long"]
fn long_generated_load_leaves_the_keys_of_users_alone() {
    let mut cluster = ProcessCluster::start(5);
    for key in USUAL_KEYS {
        cluster.answer(0, &["put", key, "mine"]);
    }
    let before = cluster.answer(0, &["list"]);
    let bench = "bench --keys 2500 --conflict 10 --count 5000 --warm-up 0s";
    cluster.command(&format!("{bench} --config config.json")).assert().success().stderr("");
    assert_eq!(cluster.answer(0, &["list"]), before);
    cluster
        .command("grade 1 --config config.json")
        .assert()
        .code(2)
        .stderr(contains("could overwrite"));

    cluster.write_file(
        "load",
        "load 200/s conflict=50\nsleep 500ms\nload off\nburst 9 conflict=50\nsettle",
    );
    cluster.command("run load --attach config.json").assert().success();
    (0..5).for_each(|id| cluster.stop(id));
    cluster.command("run load --data data").assert().success();
    cluster.command(&format!("{bench} --replicas 5 --data data")).assert().success().stderr("");
    (0..5).for_each(|id| cluster.start_replica(id));
    let after = cluster.answer(0, &["list"]);
    let (generated, own): (Vec<_>, Vec<_>) =
        after.lines().partition(|line| line.starts_with("load-"));
    assert_eq!(own, before.lines().collect::<Vec<_>>());
    assert!(generated.len() > 4, "{after}");
}

#[test]
#[ignore = "long"]
fn long_grade_writes_to_no_cluster_that_is_late_or_silent() {
    let cluster = ProcessCluster::start(3);
    cluster.answer(0, &["put", "x", "mine"]);
    let signal_all = |signal| (0..3).for_each(|id| cluster.signal(id, signal));
    cluster.write_file("own.lesson", "# Own\n\nreplicas: 3\n\nA test.\n\n## One\n\nA write.\n\n> put x 1\n> settle\nexpect said: put x 1 = ok\n");
    signal_all(Signal::STOP);
    let silent = cluster.command("grade own.lesson --config config.json").assert();
    silent.code(1).stderr(contains("R0 at ").and(contains("has not said whether it stores keys")));

    let late = cluster.spawn("grade own.lesson --config config.json");
    std::thread::sleep(Duration::from_millis(1500));
    signal_all(Signal::CONT);
    let (status, _, said) = late.end();
    assert!(!status.success() && said.contains("could overwrite"), "{said}");
    assert!(cluster.answer(0, &["get", "x"]).contains("mine"));
}

/// Returns the keys in the backup of a stopped cluster's folders, and its warnings.
fn back_up(cluster: &ProcessCluster, data: &str) -> (String, String) {
    let backup = cluster.command(&format!("backup - --data {data}")).assert().success();
    let mut restore = cluster.command("restore - --config config.json --id 0 --data");
    let target = tempfile::tempdir().unwrap();
    let restored =
        restore.arg(target.path()).write_stdin(backup.get_output().stdout.clone()).assert();
    let summary = String::from_utf8_lossy(&restored.success().get_output().stdout).into_owned();
    let warnings = String::from_utf8_lossy(&backup.get_output().stderr).into_owned();
    (summary.trim_end().rsplit(", ").next().unwrap().to_owned(), warnings)
}

#[test]
fn a_cold_backup_has_the_writes_that_a_folder_has_missed() {
    let mut cluster = ProcessCluster::start(3);
    cluster.answer(0, &["put", "early", "1"]);
    cluster.stop(0);
    cluster.answer(1, &["put", "late", "1"]);
    let running = cluster.command("backup copy --data data/replica-0").assert();
    running.code(1).stderr(contains("another process uses data/replica-1"));
    cluster.kill_all();
    for data in ["data", "data/replica-0"] {
        let (keys, warnings) = back_up(&cluster, data);
        assert_eq!(keys, "2 keys", "{data}");
        assert!(!warnings.contains("missing"), "{warnings}");
    }

    // The leader's folder is damaged, and the two others are still a majority.
    fs::write(cluster.data().join("replica-1/journal-0"), "").unwrap();
    let (keys, warnings) = back_up(&cluster, "data");
    assert_eq!(keys, "2 keys");
    assert!(warnings.contains("left out: ") && !warnings.contains("missing if"), "{warnings}");
    fs::remove_dir_all(cluster.data().join("replica-2")).unwrap();
    for target in ["copy", "-"] {
        let refused = cluster.command(&format!("backup {target} --data data")).assert();
        refused
            .code(1)
            .stdout("")
            .stderr(contains("add --accept-loss").and(contains("has not reached R0")));
    }
    assert!(!cluster.folder.path().join("copy").exists());
    let (keys, warnings) = back_up(&cluster, "data --accept-loss");
    assert_eq!(keys, "1 key");
    assert!(warnings.contains("missing if their commit has not reached R0"), "{warnings}");
}

#[test]
fn a_cold_backup_recovers_an_answered_write_whose_commit_no_folder_has() {
    let cluster = ProcessCluster::stopped(3);
    cluster.write_file("script", "hold kind=Commit\nput x 1\nsettle\nanswered");
    cluster.command("run script --replicas 3 --data data").assert().success();
    fs::remove_dir_all(cluster.data().join("replica-0")).unwrap();
    assert_eq!(back_up(&cluster, "data").0, "1 key");
}

#[test]
fn a_wipe_keeps_a_majority_with_the_stored_data() {
    let cluster = ProcessCluster::stopped(3);
    cluster.write_file("wipes", "put x 1\nsettle\ncrash R2\nwipe R0\nwipe R0\nwipe R1\nwipe R2");
    let refused = cluster.command("run wipes --replicas 3 --data data").assert();
    refused
        .code(1)
        .stderr(contains("line 6").and(contains("only 1 of the 3 members would have the data")));
    cluster.write_file("read", "get x @R1\nsettle");
    cluster.command("run read --replicas 3 --data data").assert().stdout(contains("get x = 1"));
    cluster.command("run wipes --replicas 3").assert().success();
}

#[test]
fn a_site_replaces_only_its_own_pages() {
    let cluster = ProcessCluster::stopped(3);
    for _ in 0..2 {
        cluster.command("learn 1 --export html=site").assert().success();
    }
    fs::remove_file(cluster.folder.path().join("site/lesson-1.html")).unwrap();
    cluster.write_file("site/index.html", "<!doctype html>\nmine");
    let refused = cluster.command("learn 1 --export html=site").assert();
    refused.code(2).stderr(contains("site/index.html exists, and is no exported lesson"));
    assert_eq!(cluster.read_file("site/index.html"), "<!doctype html>\nmine");
    assert!(!cluster.folder.path().join("site/lesson-1.html").exists());
}

#[test]
fn a_start_that_fails_changes_no_output_file() {
    let cluster = ProcessCluster::stopped(3);
    let old = "an old trace\n".repeat(10_000);
    cluster.write_file("trace", &old);
    cluster.write_file("script", "status");
    for start in ["run script --attach config.json", "attach", "--data script"] {
        cluster
            .command(&format!("{start} --trace trace --record run"))
            .write_stdin("status\n")
            .assert()
            .code(1);
        assert!(cluster.read_file("trace") == old, "{start}");
        assert!(!cluster.folder.path().join("run").exists(), "{start}");
    }
    cluster.command("run script --trace trace").assert().success();
    assert!(!cluster.read_file("trace").contains("old trace"));
}
