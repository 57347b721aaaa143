//! The program opens every file in `tests/released`, where each release has a folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use epaxos_observe::text::former_names::Named;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::replica::standalone::stored_members;
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;
use serde_json::Value;
use tempfile::TempDir;

use crate::backup::{check_backup, check_backup_of_folder};
use crate::interface::json_paths;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{config, program_path};

/// Runs the program in a folder. Returns its output, which must be a success.
pub fn output(folder: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new(program_path());
    command.current_dir(folder).args(arguments);
    command.env("XDG_CONFIG_HOME", folder).env("XDG_STATE_HOME", folder);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

pub fn released() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

#[test]
#[ignore = "long"]
fn long_every_released_file_opens_whole() {
    let scratch = TempDir::new().unwrap();
    let run = |arguments: &[&str]| output(scratch.path(), arguments);
    for file in entries(&released()).filter(|path| path.is_dir()).flat_map(|it| entries(&it)) {
        let (path, name) = (file.to_str().unwrap(), file.file_name().unwrap().to_str().unwrap());
        let text = || fs::read_to_string(&file).unwrap();
        match (name, name.rsplit('.').next().unwrap()) {
            (_, "rec") => {
                let verdict = if path.contains("a9f99f9") {
                    "replayed; the digests of release a9f99f9 cannot be compared"
                } else {
                    "match the recording"
                };
                let steps = fs::read_to_string(file.with_file_name("steps.txt")).unwrap();
                let steps = steps.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim();
                assert_eq!(run(&["replay", path, "--check"]), format!("{steps} steps {verdict}\n"));
            }
            (_, "trace") => {
                let report: Value = serde_json::from_str(&run(&["check", path, "--json"])).unwrap();
                assert_eq!(report["events"], text().matches("{\"n\":").count(), "{path}");
            }
            ("conflict.script", _) => check_metrics(&file, scratch.path()),
            (_, "script") => {
                let (cluster, retain) = (["--replicas", "5"], ["--retain", "2", "--max-lag", "99"]);
                run(&[&["run", path, "--gossip-every", "4"], &cluster[..], &retain].concat());
            }
            (_, "lesson") => {
                assert!(run(&["learn", "--check", path]).contains("all expectations are met"));
            }
            ("keys.txt", _) => {
                // An earlier file names the keys of `step-back`, so it does not gain the later one.
                let step_back =
                    if text().contains(" p,Comma ") { " p,Comma " } else { " p       " };
                let defaults = run(&["--print-keys"]).replace(" p,Comma ", step_back);
                assert_eq!(run(&["--keys", path, "--print-keys"]), defaults);
            }
            ("config.toml", _) => drop(run(&["--config-file", path, "--print-keys"])),
            (_, "backup") if file.ends_with("next/store.backup") => check_backup(&file, 3),
            (_, "backup") => check_keys_of_backup(&file, 35),
            ("link.txt", _) => {
                let verdict = run(&["replay", text().trim(), "--check"]);
                assert_eq!(verdict, "23 steps match the recording\n");
            }
            ("stale-read.token" | "stale-read.link", _) => {
                assert!(
                    run(&["learn", "--check", path]).ends_with("solves stale-read in 5 moves\n")
                );
            }
            ("challenge-link.txt", _) => {
                let verdict = run(&["learn", "--check", path]);
                assert!(verdict.ends_with("solves four-deliveries in 4 moves\n"), "{verdict}");
            }
            ("failure.run" | "cause.run" | "part-a.run", _) => check_failure(&file),
            ("homework", _) => check_homework(&file),
            ("epaxos-wins-1.txt", _) => check_hand_in(&run(&["learn", "--check", path])),
            ("wins.json", _) => check_wins(&file),
            ("talk.json", _) => check_talk(scratch.path(), path),
            ("named-state", _) => check_named_run(&file),
            (_, "gz" | "xz") => check_data(&file),
            // The cases above, `tests/library/released.rs` and `.ci/starters` read these.
            (
                "state" | "saved-runs" | "state.json" | "local-storage.json" | "lab-go.tgz"
                | "lab-python.tgz",
                _,
            )
            | (_, "metrics" | "csv" | "txt" | "lines" | "rs" | "msgpack") => {}
            _ => panic!("no test opens {path}"),
        }
    }
}

/// The script still answers, and its metrics have every field that they had, under its present name.
fn check_metrics(script: &Path, scratch: &Path) {
    let path = script.to_str().unwrap();
    let answers = output(scratch, &["run", path, "--replicas", "5", "--metrics", "now.metrics"]);
    assert!(answers.contains("get x = "), "{answers}");
    let files = [script.with_extension("metrics"), scratch.join("now.metrics")];
    let [then, now] = files.map(|file| json_paths(&fs::read_to_string(file).unwrap()));
    let kinds = [Named::Field, Named::Message, Named::Reason, Named::Rule];
    let former: Vec<_> = kinds.into_iter().flat_map(Named::renamed).map(|(name, _)| name).collect();
    let is_former = |field: &&String| field.split('.').any(|part| former.contains(&part));
    assert_eq!(then.difference(&now).find(|field| !is_former(field)), None, "{path}");
    fs::remove_file(scratch.join("now.metrics")).unwrap();
}

fn check_hand_in(verdict: &str) {
    for win in ["solves both-fast in 13 moves", "solves decide-twice in 4 moves"] {
        assert!(verdict.contains(win), "{verdict}");
    }
}

fn check_homework(folder: &Path) {
    let scratch = TempDir::new().unwrap();
    let mut check = assert_cmd::Command::new(program_path());
    check.current_dir(scratch.path()).args(["learn", "--csv", "marks.csv", "--check"]).arg(folder);
    // No student has solved every challenge.
    check.assert().code(1);
    let marks = fs::read_to_string(folder.with_file_name("marks.csv")).unwrap();
    assert_eq!(fs::read_to_string(scratch.path().join("marks.csv")).unwrap(), marks);
}

/// The stored wins give the text that the release has handed in.
fn check_wins(file: &Path) {
    let home = TempDir::new().unwrap();
    fs::create_dir(home.path().join("epaxos-tui")).unwrap();
    fs::copy(file, home.path().join("epaxos-tui/wins.json")).unwrap();
    let mut monitor = assert_cmd::Command::new(program_path());
    monitor.current_dir(home.path());
    monitor.env("XDG_STATE_HOME", home.path()).arg("--plain").write_stdin("hand in\n");
    let handed_in = fs::read_to_string(file.with_file_name("homework/terminal.txt")).unwrap();
    monitor.assert().success().stdout(handed_in);
}

/// The program lists the run `talk` of a state folder, and opens it by its name.
fn check_named_run(state: &Path) {
    let home = TempDir::new().unwrap();
    let copy = home.path().join("epaxos-tui");
    assert!(Command::new("cp").arg("-R").arg(state).arg(copy).status().unwrap().success());
    let listed = output(home.path(), &["resume", "--list"]);
    let row = listed.lines().find(|row| row.starts_with("talk "));
    assert!(row.is_some_and(|row| row.ends_with("31 steps, 2 bookmarks")), "{listed}");
    check_talk(home.path(), "talk");
}

/// The run opens at its first chapter, and its second one follows the first write.
fn check_talk(home: &Path, name: &str) {
    let mut monitor = assert_cmd::Command::new(program_path());
    monitor.env("XDG_STATE_HOME", home).args(["resume", name]);
    let shown = monitor.write_stdin("next-bookmark\nstatus R0.0\n").assert().success();
    shown.stdout(
        contains("2 of 2: two").and(contains("R4 R0.0 executed seq=1 deps={} fast put x 31")),
    );
}

fn check_failure(file: &Path) {
    let expected = if file.ends_with("next/failure.run") {
        ["R4 sent the Accept of R4.0", "R4 R4.0 accepted seq=2 deps={}"]
    } else if file.ends_with("next/cause.run") {
        ["R5 reads k1 = 3, but R4 reads k1 = 2", "R2.0  put k1 3  committed with seq=2"]
    } else if file.ends_with("150a180c/failure.run") {
        ["R4 reads k1 = 2, but R1 reads k1 = 3", "Step 292: R0 sends Commit to R5."]
    } else if file.ends_with("next/part-a.run") {
        ["R3 sent a Commit with only the votes of {R2 R3}", "R3 sends Commit to R0."]
    } else {
        ["R3 sent a Commit with only the votes of {R3 R4}", "Step 5: R3 sends Commit to R4."]
    };
    let mut monitor = assert_cmd::Command::new(program_path());
    let home = TempDir::new().unwrap();
    monitor.env("XDG_STATE_HOME", home.path());
    let output =
        monitor.args(["replay", "--plain"]).arg(file).write_stdin("status R4.0\n").output();
    let shown = String::from_utf8(output.unwrap().stdout).unwrap();
    assert!(expected.iter().all(|line| shown.contains(line)), "{shown}");
}

fn check_keys_of_backup(file: &Path, keys: usize) {
    let mut cluster = ProcessCluster::restored(file, 3);
    (0..3).for_each(|id| cluster.start_replica(id));
    assert_eq!(cluster.answer(1, &["list"]).lines().count(), keys);
}

/// `data` prints what the release has printed. Replicas then migrate the folders, and continue.
fn check_data(archive: &Path) {
    let mut cluster = ProcessCluster::stopped(3);
    let folder = cluster.folder.path().to_owned();
    assert!(
        Command::new("tar")
            .arg("-xf")
            .arg(archive)
            .current_dir(&folder)
            .status()
            .unwrap()
            .success()
    );
    let expected = fs::read_to_string(archive.with_extension("").with_extension("txt")).unwrap();
    assert_eq!(output(&folder, &["data", "data"]), expected);
    check_backup_of_folder(&cluster);
    // After a change, the folders name the addresses of the members.
    if let Some(endpoints) = stored_members(&cluster.data(), ReplicaId(0)) {
        config(&folder, "config.json", &endpoints);
    }

    // Alone, a replica can execute nothing more.
    for id in 0..3 {
        cluster.start_replica(id);
        cluster.kill(id);
    }
    let stores = |text: &str| text.lines().filter(|it| it.contains("digest")).collect::<String>();
    assert_eq!(stores(&output(&folder, &["data", "data"])), stores(&expected));
    let migrated = output(&folder, &["data", "data", "--json"]).matches("\"version\":3").count();
    assert_eq!(migrated, expected.matches(" valid, ").count());
    // Only a new cluster waits for all its members.
    (0..2).for_each(|id| cluster.start_replica(id));
    cluster.answer(0, &["put", "after", "migration"]);
    cluster.start_replica(2);
    assert!(cluster.answer(2, &["get", "after"]).contains("migration"));
}

#[test]
fn a_key_file_may_use_the_key_of_a_later_command() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("keys"), "normal K previous-decision\nnormal H next-fork\n")
        .unwrap();
    let keys = output(folder.path(), &["--keys", "keys", "--print-keys"]);
    let words = |command: &str| {
        let line = keys.lines().find(|line| line.contains(command)).unwrap();
        line.split_whitespace().take(3).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(words(" previous-action "), "normal K previous-action");
    assert!(!words(" explain-pane ").contains('K'));
    assert_eq!(words(" next-fork "), "normal H next-fork");
}
