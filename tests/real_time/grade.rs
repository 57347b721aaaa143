//! `grade` runs scenarios on replicas in separate processes. Our replicas pass the built-in
//! scenarios, and `grade` detects a faulty replica. It knows the replicas only from their messages
//! over gRPC. It treats half a second of silence as the end of a reply, so a verdict can be wrong
//! if the host stalls for that long.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use epaxos_core::lesson::Lesson;
use serde_json::Value;
use tempfile::TempDir;

use crate::alone;
use crate::broken;
use crate::support::processes;
use crate::support::processes::program_path;
use epaxos_testkit::mutations;
use epaxos_testkit::ports::Ports;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// Writes a configuration of this many replicas. The caller must keep the reserved ports until the
/// replicas have stopped.
fn config(folder: &TempDir, replicas: usize) -> (Ports, PathBuf) {
    let ports = Ports::reserve(replicas);
    let file = processes::config(folder.path(), "config.json", &ports.endpoints());
    (ports, file)
}

/// Returns the command that starts one of our replicas.
fn start(flags: &str) -> String {
    format!("'{PROGRAM}' replica --id {{id}} --config {{config}} {flags}")
}

fn grade(scenarios: &[&Path], config: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(program_path());
    command.current_dir(env!("CARGO_MANIFEST_DIR")).arg("grade").args(scenarios);
    // A longer timeout than the default, for busy machines.
    command.arg("--config").arg(config).args(["--idle-timeout", "500ms"]).args(more);
    // A failed run is saved there.
    command.env("TMPDIR", config.parent().unwrap()).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

/// Runs a scenario on replicas that this command starts. Returns the report.
fn report_of(scenario: &str, replicas: usize, start: &str) -> Value {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("own.lesson");
    fs::write(&file, scenario).unwrap();
    let (_ports, config) = config(&folder, replicas);
    let output = grade(&[&file], &config, &["--json", "--start", start]);
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output.stderr)))
}

/// No recovery may begin during a pause, and some scenarios pause for longer than the default of 3 s.
const PATIENT: &str = "--recover-after 1m";

fn passes(scenario: &str, flags: &str) {
    let folder = TempDir::new().unwrap();
    let logs = folder.path().join("logs");
    let more = ["--logs", logs.to_str().unwrap(), "--start", &start(&format!("-d 1 {flags}"))];
    let file = Path::new("assets/grading").join(scenario);
    let (_ports, config) = config(&folder, 5);
    let output = grade(&[&file], &config, &more);
    let (out, errors) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{out}{errors}");
    assert!(out.contains(" passed, 0 failed: passed\n"), "{out}");
    assert!(!out.contains("inconclusive"), "{out}");
    // The output of the replicas is saved.
    let log = logs.join(file.file_stem().unwrap()).join("replica-0.log");
    assert!(!fs::read_to_string(log).unwrap().is_empty());
}

#[test]
fn the_simulator_meets_the_expectations_of_all_scenarios() {
    let _alone = alone();
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("assets/grading")).unwrap()
    {
        let file = file.unwrap().path();
        // The replica in Python has its own folder.
        if file.is_dir() {
            continue;
        }
        let scenario = Lesson::parse(&fs::read_to_string(&file).unwrap()).unwrap();
        scenario.check().unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    }
}

#[test]
#[ignore = "long"]
fn long_our_replicas_take_the_fast_path() {
    let _alone = alone();
    passes("1-fast-path.lesson", PATIENT);
}

#[test]
#[ignore = "long"]
fn long_our_replicas_take_the_slow_path_after_a_conflict() {
    let _alone = alone();
    passes("2-conflict.lesson", PATIENT);
}

#[test]
#[ignore = "long"]
fn long_our_replicas_tolerate_loss_and_duplicates() {
    let _alone = alone();
    passes("3-losses.lesson", "");
}

#[test]
#[ignore = "long"]
fn long_our_replicas_complete_the_instance_of_a_crashed_leader() {
    let _alone = alone();
    passes("4-crash.lesson", "");
}

#[test]
#[ignore = "long"]
fn long_paths_may_have_spaces_and_quotes() {
    let _alone = alone();
    // The placeholder works with and without quotes.
    for placeholder in ["{config}", "\"{config}\"", "'{config}'"] {
        let folder = TempDir::new().unwrap();
        let own = folder.path().join("it's a \"folder\" of  Zoë");
        let temporary = own.join("tmp");
        fs::create_dir_all(&temporary).unwrap();
        let (scenario, moved) = (own.join("1 fast path.lesson"), own.join("config.json"));
        fs::copy("assets/grading/1-fast-path.lesson", &scenario).unwrap();
        let (_ports, config) = config(&folder, 5);
        fs::rename(config, &moved).unwrap();
        let mut command = Command::new(program_path());
        command.env("TMPDIR", &temporary).arg("grade").arg(&scenario);
        command.arg("--config").arg(&moved).args(["--idle-timeout", "500ms", "--start"]);
        command.arg(start(PATIENT).replace("{config}", placeholder));
        let output = command.output().unwrap();
        let (out, errors) = (text(&output.stdout), text(&output.stderr));
        assert!(output.status.success(), "{placeholder}: {out}{errors}");
        let left = fs::read_dir(temporary).unwrap().count();
        assert_eq!(left, 0, "grade deletes its temporary files");
    }
}

/// Returns the verdict on the expectation in this line.
fn verdict(report: &Value, line: u64) -> &str {
    let expectations = report["expectations"].as_array().unwrap();
    let found = expectations.iter().find(|it| it["line"] == line);
    found.unwrap_or_else(|| panic!("{report:#}"))["verdict"].as_str().unwrap()
}

#[test]
fn verdicts_distinguish_held_not_held_and_not_seen() {
    let _alone = alone();
    let scenario = "\
# The replicas that a leader asks

replicas: 3

Only the PreAccepts.

## PreAccepts

A thrifty leader asks half of the other replicas.

> pause
> put x 1 @R0
expect 1 trace: PreAccept R0.0
expect trace: R0 → R1 PreAccept R0.0
expect 1 status R0.0: pre-accepted
expect no trace: R0 executed
";
    let report = report_of(scenario, 3, &start("--no-thrifty"));
    assert_eq!(report["passed"], false);
    let verdicts = [13, 14, 15, 16].map(|line| verdict(&report, line));
    assert_eq!(verdicts, ["not held", "held", "not seen", "not seen"]);
    let reason = report["expectations"][0]["reason"].as_str().unwrap();
    assert_eq!(reason, "2 lines of the trace of this step contain \"PreAccept R0.0\", not 1");
    assert_eq!(report["violations"], Value::Array(vec![]));
}

#[test]
fn a_replica_may_reply_to_both_copies_of_a_message() {
    let _alone = alone();
    let scenario = "\
# A duplicated message

replicas: 3

The replica replies to both copies.

## Two copies

R1 receives the same PreAccept twice.

> pause
> put x 1 @R0
> dup kind=PreAccept to=R1
> deliver kind=PreAccept to=R1
expect 2 trace: R1 → R0 PreAcceptReply R0.0 seq=1 deps={}
";
    let report = report_of(scenario, 3, &start(""));
    assert_eq!(verdict(&report, 15), "held", "{report:#}");
    assert_eq!(report["passed"], true, "{report:#}");
}

#[test]
#[ignore = "long"]
fn long_different_decisions_are_detected_from_the_messages() {
    let _alone = alone();
    let scenario = "\
# A leader that compares replies only with each other

replicas: 3

R0 reports its decision only to its client and crashes. The other replicas must decide the same.

## An incorrect fast commit

R1 knows its own write.

> pause
> put x 1 @R0
> put x 2 @R1
> deliver kind=PreAccept to=R1
> deliver kind=PreAcceptReply to=R0
expect trace: R0 → R1 Commit R0.0

## Recovery

The other replicas do not know the decision.

> crash R0
> drop from=R0
> run
> get x @R2
> sleep 8s
> settle
";
    let report = report_of(scenario, 3, &broken::replica(&mutations::EQUAL_TO_EACH_OTHER));
    let violations = report["violations"].as_array().unwrap();
    let mut violations = violations.iter().filter_map(Value::as_str);
    assert!(violations.any(|violation| violation.contains("agreement")), "{report:#}");
    assert_eq!(report["passed"], false);
}

#[test]
#[ignore = "long"]
fn long_replicas_that_already_run_are_checked_as_a_client_sees_them() {
    let _alone = alone();
    let folder = TempDir::new().unwrap();
    let (_ports, config) = config(&folder, 3);
    let scenario = "\
# A client's view

replicas: 3

A read returns the last write.

## Write and read

At different replicas.

> put x 1 @R0
> get x @R2
> settle
expect said: get x = 1

## Held messages

The replicas exchange messages directly.

> pause
";
    let file = folder.path().join("own.lesson");
    fs::write(&file, scenario).unwrap();
    let replica = |id: usize| {
        let mut command = Command::new(program_path());
        command.args(["replica", "--id", &id.to_string(), "--config"]).arg(&config);
        command.arg("--in-memory").spawn().unwrap()
    };
    let mut replicas: Vec<_> = (0..3).map(replica).collect();
    // The replicas may still be starting. The second run also checks that two runs do not influence
    // each other.
    let mut outputs = Vec::new();
    for _ in 0..40 {
        outputs.push(text(&grade(&[&file], &config, &[]).stdout));
        if outputs.iter().filter(|out| out.contains("passed    line 14")).count() == 2 {
            break;
        }
    }
    for replica in &mut replicas {
        replica.kill().unwrap();
        replica.wait().unwrap();
    }
    let last = outputs.last().unwrap();
    assert!(last.contains("passed    line 14: expect said: get x = 1"), "{last}");
    assert!(
        last.contains(
            "STOPPED   line 20: these replicas exchange messages directly, so grade cannot control them; start them with --start"
        ),
        "{last}"
    );
}

#[test]
fn a_replica_that_cannot_start_causes_an_error() {
    let _alone = alone();
    let folder = TempDir::new().unwrap();
    let (_ports, config) = config(&folder, 5);
    let scenario = Path::new("assets/grading/1-fast-path.lesson");
    let failed = |more: &[&str]| {
        let output = grade(&[scenario], &config, more);
        (output.status.code().unwrap(), text(&output.stderr))
    };
    let (status, error) = failed(&["--start", "exit 3"]);
    assert_eq!(status, 1);
    assert!(error.contains("R0, started as \"exit 3\", has ended: exit status: 3"), "{error}");
    let three = fs::read_to_string(&config).unwrap();
    let three: Value = serde_json::from_str(&three).unwrap();
    let listed = three["Replicas"].as_array().unwrap()[..3].to_vec();
    fs::write(&config, serde_json::json!({"Replicas": listed}).to_string()).unwrap();
    let (status, error) = failed(&["--start", "true"]);
    assert_eq!(status, 2);
    assert!(error.contains("needs 5 replicas, but the configuration lists 3"), "{error}");
    fs::write(&config, "{}").unwrap();
    assert_eq!(failed(&["--start", "true"]).0, 2);
}
