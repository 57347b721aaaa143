//! `sim` finds the violations of `--unsafe-forgetting`, and `run --check` reports them.

use std::fs;

use assert_cmd::Command;
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;
use serde_json::{Value, json};

use crate::support::processes::program_path;

/// The first seed with a violation after rule V2, with five replicas.
pub const SEED: u64 = 4554;

fn program(arguments: &str) -> Command {
    let mut command = Command::new(program_path());
    command.args(arguments.split(' '));
    command
}

#[test]
#[ignore = "long"]
fn long_the_script_of_a_violation_fails_its_check_on_grpc() {
    let found = program(&format!("sim --replicas 5 --unsafe-forgetting --seed {SEED}")).assert();
    let script = String::from_utf8(found.code(1).get_output().stdout.clone()).unwrap();
    let again =
        format!("# Reproduce: epaxos-tui sim --unsafe-forgetting --replicas 5 --seed {SEED}\n");
    assert!(script.contains(&again), "{script}");
    let flags = script
        .lines()
        .find_map(|line| line.strip_prefix("# Run this script: epaxos-tui run FILE "));
    let run = format!("run - {}", flags.expect("the script names its flags"));
    program(&run).write_stdin(&*script).assert().success().stderr("");
    program(&format!("{run} --check"))
        .write_stdin(&*script)
        .assert()
        .code(1)
        .stderr(contains(": agreement: ").and(contains("epaxos-tui: the run has ")));
}

#[test]
fn a_correct_run_passes_its_check_and_is_recorded() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments| {
        program(arguments).current_dir(&folder).write_stdin("put x 1\nsettle\n").assert()
    };
    run("run - --replicas 3 --check --record run.jsonl")
        .success()
        .stderr("5 steps, no violation\n");
    run("replay run.jsonl --check").success();

    // The second run continues from a stored state.
    run("run - --replicas 3 --check --data data").success();
    run("run - --replicas 3 --check --data data").code(3).stderr(
        contains("not checked: executions and answers").and(contains("steps, undecided\n")),
    );
}

#[test]
#[ignore = "long"]
fn long_a_search_that_keeps_going_counts_the_kinds_of_violations() {
    let search = |seeds: std::ops::Range<u64>| {
        program(&format!("sim --replicas 5 --unsafe-forgetting --keep-going --seeds {seeds:?}"))
    };
    let line = format!("violation of agreement after rule V2: 1 run, first with seed {SEED}\n");
    search(SEED..SEED + 5).assert().code(1).stderr(contains(line).and(contains("after V2 ")));

    let folder = tempfile::tempdir().unwrap();
    let results = [SEED..SEED + 5, NEXT_SEED..NEXT_SEED + 1]
        .map(|seeds| search(seeds).arg("--json").assert().code(1).get_output().stdout.clone());
    fs::write(folder.path().join("results"), results.concat()).unwrap();
    let merged = program("sim --merge results").current_dir(&folder).assert().code(1);
    let merged: Value = serde_json::from_slice(&merged.get_output().stdout).unwrap();
    assert_eq!(merged["schedules"], 6);
    let kind = json!({"property": "agreement", "rule": "V2", "runs": 2, "seed": SEED});
    assert_eq!(merged["violations"], json!([kind]));
    assert!(merged["pairs"]["V2"]["truncation"].as_u64() >= Some(2), "{merged}");
}

/// The next such seed.
const NEXT_SEED: u64 = 17_338;

#[test]
fn options_for_experiments_are_refused_where_they_could_lose_data() {
    for (arguments, reason) in [
        ("replica --id 0 --config config.json --unsafe-forgetting", "a cluster in one process"),
        ("replica --id 0 --config config.json --threshold loaded=1", "a cluster in one process"),
        ("run - --data data --unsafe-forgetting", "cannot be used with"),
        ("run - --data data --threshold loaded=1", "cannot be used with"),
        ("run - --threshold loaded", "expected a name and a number"),
        ("run - --threshold load=1", "unknown threshold \"load\"; expected one of key-growth, "),
        ("run - --threshold loaded=0", "loaded must be between 1 and 1024, not 0"),
    ] {
        program(arguments).write_stdin("").assert().code(2).stderr(contains(reason));
    }
}
