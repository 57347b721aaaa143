//! The built-in suites pass our replicas, and find the mutations of the normal path. `.ci/variants.py`
//! does the same for a replica that shares no code with ours.

use std::fs;
use std::process::{Command, Output};

use epaxos_protocol::rules::Rules;
use serde_json::Value;
use tempfile::TempDir;

use crate::broken;
use crate::support::processes::program_path;
use crate::{NO_SANDBOX_OUTSIDE_LINUX, alone};
use epaxos_testkit::mutations;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

fn ours() -> String {
    format!("exec '{PROGRAM}' replica --id {{id}} --config {{config}}")
}

fn run(folder: &TempDir, words: &[&str]) -> Output {
    let mut command = Command::new(program_path());
    command.current_dir(folder.path()).env("TMPDIR", folder.path()).args(words).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Returns the report on each scenario.
fn grade(folder: &TempDir, scenarios: &[&str], start: &str) -> Vec<Value> {
    let output = run(folder, &[&["grade", "--json", "--start", start], scenarios].concat());
    let lines = text(&output.stdout);
    let reports: Vec<Value> =
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(reports.len(), scenarios.len(), "{}", text(&output.stderr));
    reports
}

/// Returns the report on a lesson with one step.
fn grade_step(folder: &TempDir, replicas: usize, step: &str, start: &str) -> Value {
    let lesson = format!("# A test\n\nreplicas: {replicas}\n\n## A step\n\nIts text.\n\n{step}\n");
    fs::write(folder.path().join("own.lesson"), lesson).unwrap();
    grade(folder, &["own.lesson"], start).remove(0)
}

fn passes(scenarios: &[&str], start: &str) {
    for report in grade(&TempDir::new().unwrap(), scenarios, start) {
        assert_eq!(report["passed"], true, "{report:#}");
    }
}

#[test]
#[ignore = "long"]
fn long_our_replicas_pass_part_a_although_they_start_one_by_one() {
    let _alone = alone();
    passes(&["part-a"], &format!("sleep 0.$((2 * {{id}} % 10)); {}", ours()));
}

#[test]
#[ignore = "long"]
fn long_our_replicas_pass_the_other_suites() {
    let _alone = alone();
    passes(&["part-b", "part-c", "efficiency", "faults"], &ours());
}

#[test]
#[ignore = "long"]
fn long_a_slow_start_is_no_mistake() {
    let _alone = alone();
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/assets/grading/1-fast-path.lesson");
    // The last replica comes later than a proxy waits for its introduction.
    passes(&[scenario], &format!("sleep $((1 + {{id}})); {} --recover-after 1m", ours()));
}

#[test]
#[ignore = "long"]
fn long_the_mutations_of_the_normal_path_fail_their_suite() {
    let _alone = alone();
    let cases: [(&Rules, &str, &str); 4] = [
        (&mutations::NO_UNION, "part-b", "it needs the highest seq and all deps of a majority"),
        (&mutations::FREE_READS, "part-b", "which interferes with it"),
        (&mutations::FIRST_KEY_ONLY, "part-c", "both access"),
        (&mutations::BY_ARRIVAL, "part-c", "linearizability"),
    ];
    for (mutation, suite, reason) in cases {
        let start = broken::replica(mutation);
        let folder = TempDir::new().unwrap();
        // Without a screen, --watch only ends the suite at its first failure.
        let output = run(&folder, &["grade", suite, "--watch", "--plain", "--start", &start]);
        let out = text(&output.stdout);
        assert_eq!(output.status.code(), Some(1), "{}: {out}", mutation.name);
        assert!(out.contains(reason), "{}: {out}", mutation.name);
    }
}

#[test]
#[ignore = "long"]
fn long_a_commit_without_its_quorum_fails_any_lesson_and_opens_in_the_monitor() {
    let _alone = alone();
    let folder = TempDir::new().unwrap();
    let start =
        format!("echo R{{id}} has started >&2; {}", broken::replica(&mutations::SMALL_FAST_QUORUM));
    let step = "> hold to=R4\n> put x 1";
    let report = grade_step(&folder, 7, step, &start);
    let violation = "quorum: R0 committed R0.0 with seq=1 deps={} when no Accept had these attributes, \
                     and only {R0 R1 R2 R3} had them; a fast quorum of 7 is 5";
    assert_eq!(report["violations"], serde_json::json!([violation]), "{report:#}");
    let evidence = &report["evidence"][0];
    let messages = [
        "client → R0  put x 1",
        "R0 → R4  PreAccept R0.0 seq=1 deps={} put x 1  (not delivered yet)",
        "R1 → R0  PreAcceptReply R0.0 seq=1 deps={}",
    ];
    for message in messages {
        assert!(evidence["messages"].as_array().unwrap().contains(&message.into()), "{evidence:#}");
    }
    assert_eq!(evidence["error_output"]["lines"][0], "R0 has started", "{evidence:#}");

    let file = evidence["file"].as_str().unwrap();
    let mut monitor = assert_cmd::Command::new(program_path());
    monitor.env("XDG_STATE_HOME", folder.path());
    monitor.args(["replay", "--plain", file]).write_stdin("status R0.0\nput x 2\n");
    let output = monitor.output().unwrap();
    let shown = text(&[output.stdout, output.stderr].concat());
    assert!(shown.contains("R0 R0.0 committed"), "{shown}");
    assert!(shown.contains("the replicas of this run have ended"), "{shown}");

    let mut bytes = fs::read(file).unwrap();
    bytes.truncate(bytes.len() - 9);
    fs::write(file, bytes).unwrap();
    let error = text(&run(&folder, &["replay", "--plain", file]).stderr);
    assert!(error.ends_with("failure.run: the saved run is damaged\n"), "{error}");
}

#[test]
fn a_failed_expectation_shows_what_happened_instead() {
    let _alone = alone();
    let step = "> pause\n> put x 1\nexpect trace: R0 → R2 PreAccept R0.0";
    let report = grade_step(&TempDir::new().unwrap(), 3, step, &ours());
    let instead = report["evidence"][0]["instead"].as_array().unwrap();
    let is_sent = |line: &Value| line.as_str().unwrap().contains("R0 → R1 PreAccept R0.0");
    assert!(instead.iter().any(is_sent), "{report:#}");
}

#[test]
#[ignore = "long"]
fn long_a_load_without_answers_fails() {
    let _alone = alone();
    let stops = format!("({}) & sleep 3; kill -STOP $!; wait", ours());
    let step = "> sleep 4s\n> load 20\n> sleep 1s\n> load off";
    let report = grade_step(&TempDir::new().unwrap(), 3, step, &stops);
    let violation = report["violations"][0].as_str().unwrap_or_default();
    assert!(
        violation.contains("did not answer") && violation.contains("no PreAccept"),
        "{report:#}"
    );
    assert_eq!(grade_step(&TempDir::new().unwrap(), 3, step, &ours())["passed"], true);
}

#[test]
#[ignore = "long"]
fn long_our_replicas_pass_each_lesson_that_can_be_graded() {
    let _alone = alone();
    let folder = TempDir::new().unwrap();
    let submission = format!("ours={}", ours());
    let lessons = ["1", "2", "3", "4", "9", "11", "12", "13"];
    let options = ["grade", "--jobs", "3", "--idle-timeout", "400ms", "--submission", &submission];
    let output = run(&folder, &[&options[..], NO_SANDBOX_OUTSIDE_LINUX, &lessons].concat());
    assert!(output.status.success(), "{}", text(&output.stdout));
}

#[test]
fn what_cannot_be_graded_is_refused_before_the_start() {
    let _alone = alone();
    let folder = TempDir::new().unwrap();
    let refused = |words: &[&str], reason: &str| {
        let output = run(&folder, &[&["grade"], words].concat());
        let error = text(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{words:?}: {error}");
        assert!(error.contains(reason), "{words:?}: {error}");
    };
    for lesson in ["5", "6", "7", "8", "10"] {
        refused(&["1", lesson, "--start", "touch started"], "the clock of another program");
    }
    refused(
        &["14", "--submission", "ann=touch started"],
        "14: line 33: \"wipe R2\" cannot be graded",
    );
    assert!(!folder.path().join("started").exists());
    let config = concat!(env!("CARGO_MANIFEST_DIR"), "/config.json");
    refused(&["part-a", "--config", config], "start them with --start");
    refused(&["--starter", "rust", "lab"], "choose go or python");
}

#[test]
fn a_scenario_that_checks_nothing_gets_a_warning() {
    let _alone = alone();
    let folder = TempDir::new().unwrap();
    for (expectation, warns) in [
        ("expect status: executed=1", true),
        ("> why R0.0\nexpect said: fast path", true),
        ("expect said: put x 1 = ok", false),
    ] {
        let lesson =
            format!("# A test\n\n## A step\n\nIts text.\n\n> put x 1\n> settle\n{expectation}\n");
        fs::write(folder.path().join("own.lesson"), lesson).unwrap();
        let error = text(&run(&folder, &["grade", "own.lesson", "--start", "false"]).stderr);
        assert_eq!(
            error.contains("it checks only the invariants"),
            warns,
            "{expectation}: {error}"
        );
    }
}

#[test]
fn a_starter_is_complete_and_replaces_nothing() {
    let _alone = alone();
    for (language, replica) in [("go", "replica/replica.go"), ("Python", "replica/replica.py")] {
        let folder = TempDir::new().unwrap();
        let output = run(&folder, &["grade", "--starter", language, "my lab"]);
        assert!(text(&output.stdout).contains("cd 'my lab'"), "{}", text(&output.stderr));
        let lab = folder.path().join("my lab");
        for file in ["ASSIGNMENT.md", "config.json", ".gitignore", "pb/epaxos/v1/replica.proto"] {
            assert!(lab.join(file).is_file(), "{file}");
        }
        fs::write(lab.join(replica), "my solution").unwrap();
        fs::remove_file(lab.join("ASSIGNMENT.md")).unwrap();
        let again = run(&folder, &["grade", "--starter", language, "my lab"]);
        assert_eq!(again.status.code(), Some(2));
        assert_eq!(fs::read_to_string(lab.join(replica)).unwrap(), "my solution");
        assert!(!lab.join("ASSIGNMENT.md").exists());
    }
}
