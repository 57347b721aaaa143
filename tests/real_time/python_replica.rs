//! The replica in `assets/grading/python` passes the scenarios of `assets/grading`, and they detect
//! each of its flawed variants.

use std::path::Path;
use std::process::Command;

use crate::support::processes::program_path;
use crate::{NO_SANDBOX_OUTSIDE_LINUX, alone};
use epaxos_server::net::reserved_port::ReservedPort;
use serde_json::Value;

/// Runs these programs through the scenarios in parallel. Returns a report for each pair.
fn grade(programs: &[&str], scenarios: &[&str]) -> Vec<Value> {
    grade_with(NO_SANDBOX_OUTSIDE_LINUX, programs, scenarios)
}

fn grade_with(options: &[&str], programs: &[&str], scenarios: &[&str]) -> Vec<Value> {
    let temporary = tempfile::tempdir().unwrap();
    let mut command = Command::new(program_path());
    command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("assets/grading"));
    command.arg("grade").args(scenarios).args(["--json", "--idle-timeout", "500ms"]);
    for program in programs {
        let start = format!("{program}=exec python3 python/{program} {{id}} {{config}}");
        command.args(["--submission", &start]);
    }
    // Nothing listens there. Python's gRPC would use the proxy even for local replicas.
    let proxy = ReservedPort::new().unwrap();
    command.env("https_proxy", format!("http://{}", proxy.address())).env_remove("no_proxy");
    command.env_remove("NO_PROXY").env("TMPDIR", temporary.path());
    command.env("EPAXOS_PROTO", Path::new(env!("CARGO_MANIFEST_DIR")).join("proto"));
    let output = command.args(["--jobs", "4"]).args(options).output().unwrap();
    let lines = String::from_utf8(output.stdout).unwrap();
    let reports: Vec<_> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(reports.len(), programs.len() * scenarios.len(), "{errors}");
    reports
}

const FAST_PATH: &str = "1-fast-path.lesson";
const CONFLICT: &str = "2-conflict.lesson";
const LOSSES: &str = "3-losses.lesson";
const CRASH: &str = "4-crash.lesson";

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn the_python_replica_passes_all_scenarios() {
    let _alone = alone();
    for report in grade(&["replica.py"], &[FAST_PATH, CONFLICT, LOSSES, CRASH]) {
        assert_eq!(report["passed"], true, "{report:#}");
    }
}

/// Checks that each flaw fails a scenario because of an expectation or an invariant.
fn detects(scenario: &str, flaws: &[&str]) {
    let programs: Vec<_> = flaws.iter().map(|flaw| format!("flawed.py {flaw}")).collect();
    let programs: Vec<_> = programs.iter().map(String::as_str).collect();
    for report in grade(&programs, &[scenario]) {
        assert_eq!(report["passed"], false, "{report:#}");
        // The replicas have started and survived.
        assert!(report["error"].is_null(), "{report:#}");
        assert!(!report.to_string().contains("exited unexpectedly"), "{report:#}");
    }
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn flaws_of_the_fast_path_are_detected() {
    let _alone = alone();
    detects(FAST_PATH, &["CommitsTooEarly", "ReadsLocally"]);
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn flaws_in_a_conflict_are_detected() {
    let _alone = alone();
    detects(CONFLICT, &["HidesConflicts", "SkipsTheSlowPath", "ExecutesOnArrival"]);
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn a_missing_repetition_is_detected() {
    let _alone = alone();
    detects(LOSSES, &["NeverRepeats"]);
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn a_missing_recovery_is_detected() {
    let _alone = alone();
    detects(CRASH, &["NeverRecovers"]);
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn the_suite_for_faults_wants_a_recovery_that_keeps_answered_writes() {
    let _alone = alone();
    // The second program imports the first, which the sandbox would hide from it.
    let programs = ["replica.py", "flawed.py RecoversNothing"];
    let reports = grade_with(&["--no-sandbox"], &programs, &["faults"]);
    assert_eq!(reports[0]["passed"], true, "{:#}", reports[0]);
    let last_test = &reports[1]["expectations"][4];
    let reason = last_test["reason"].as_str().unwrap_or_default();
    assert!(
        reason.starts_with("choice: ") || reason.starts_with("agreement: "),
        "{:#}",
        reports[1]
    );
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn a_proposal_stays_a_conflict_after_its_no_op() {
    let _alone = alone();
    let script = r#"
import messages as wire
from protocol import Replica

def ignore(*arguments):
    pass

put = wire.Command(operation=wire.Operation(put=wire.Put(key="x")))
payload = wire.Payload(batch=wire.Batch(commands=[put]))
replica = Replica(2, 5, ignore, ignore, ignore)
instance = wire.instance((0, 0))
attributes = wire.attributes((1, replica.nothing[1]))
ballot = wire.ballot((0, 0))
replica.receive(0, wire.PreAccept(instance=instance, ballot=ballot, payload=payload, attributes=attributes))
noop = wire.Payload(noop=wire.Noop())
replica.receive(1, wire.Commit(instance=instance, payload=noop, attributes=wire.attributes(replica.nothing)))
print(replica.extend(replica.nothing, payload, leader=3)[1])
"#;
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("assets/grading/python");
    let mut python = assert_cmd::Command::new("python3");
    python.current_dir(folder).args(["-B", "-c", script]).assert().stdout("(0, -1, -1, -1, -1)\n");
}
