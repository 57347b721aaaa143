//! Scripts on replicas that run in other processes.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use assert_cmd::Command;
use serde_json::Value;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, program_path};
use epaxos_testkit::waiting::wait_for;

impl ProcessCluster {
    /// Runs a script on the replicas. Returns whether it succeeds, and what it prints.
    fn run_attached(&self, script: &str, config: &Path, options: &[&str]) -> (bool, String) {
        let file = self.folder.path().join("test.script");
        fs::write(&file, script).expect("a file");
        let mut command = Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
        let command = command.arg("run").arg(&file).arg("--attach").arg(config).args(options);
        let output = command.output().expect("the program runs");
        let text =
            String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        (output.status.success(), text.into_owned())
    }
}

#[test]
fn a_script_sees_the_state_that_others_have_left() {
    let cluster = ProcessCluster::start(3);
    for round in 0..5_u32 {
        let script = format!("get x @R1\nsettle\nput x {round}\nsettle\nput y {round} @R2\nsettle");
        let (success, text) = cluster.run_attached(&script, &cluster.config, &[]);
        assert!(success, "{text}");
        if let Some(last) = round.checked_sub(1) {
            assert!(text.contains(&format!("get x = {last}")), "{text}");
        }
        assert!(text.contains(&format!("put y {round} = ok")), "{text}");
    }
}

/// So does the pause at a breakpoint that the script has reported.
#[test]
fn breakpoints_end_with_their_monitor() {
    let cluster = ProcessCluster::start(3);
    for (script, expected) in [
        ("break kind=Commit", ""),
        ("put x 1\nput x 2 @R1\nsettle", "put x 2 = ok"),
        ("break kind=Commit\nput x 3\nsettle", "break kind=commit at #"),
        ("put x 4\nsettle", "put x 4 = ok"),
    ] {
        let (success, text) = cluster.run_attached(script, &cluster.config, &[]);
        assert!(success && text.contains(expected), "{script}:\n{text}");
    }
}

/// A new process of a replica begins with another clock, and reports the state that it has loaded.
#[test]
#[ignore = "long"]
fn long_the_recording_of_an_attached_run_contains_the_restart_of_a_replica() {
    let mut cluster = ProcessCluster::start(3);
    let mut command = std::process::Command::new(program_path());
    command.current_dir(cluster.folder.path()).env("XDG_STATE_HOME", cluster.folder.path());
    command.args(["attach", "--config", "config.json", "--record", "run.jsonl"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut monitor = Process::with_streams(&mut command);
    let mut input = monitor.child.stdin.take().expect("a pipe");
    let wait = |text: &str| wait_for(text, || monitor.stdout().contains(text).then_some(()));

    writeln!(input, "put x 1 @R1").unwrap();
    wait("put x 1 = ok");
    cluster.kill(1);
    wait("R1 is unreachable");
    cluster.start_replica(1);
    wait_for("the report of the new process", || {
        monitor.stdout().split_once("R1 is unreachable")?.1.find("R1 reports its state")
    });
    writeln!(input, "put x 2 @R1").unwrap();
    wait("put x 2 = ok");
    drop(input);
    let (status, _, errors) = monitor.end();
    assert!(status.success(), "{errors}");

    cluster.command("replay run.jsonl --check").assert().success();
    let recording = fs::read_to_string(cluster.folder.path().join("run.jsonl")).expect("a file");
    let steps = recording.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let of_r1 = steps.filter(|step| step["replica"] == "R1").map(|step| step["event"].clone());
    let mut story: Vec<_> = of_r1
        .skip_while(|event| event != "propose")
        .filter(|event| event == "propose" || event == "show")
        .collect();
    // A monitor that falls behind gets a further report.
    story.dedup();
    assert_eq!(story[..3], ["propose", "show", "propose"]);
}

/// A command for R0 must not reach R1.
#[test]
fn each_replica_must_answer_at_its_own_address() {
    let cluster = ProcessCluster::start(3);
    let text = fs::read_to_string(&cluster.config).expect("a file");
    let file: Value = serde_json::from_str(&text).expect("a configuration");
    let mut swapped = file["Replicas"].as_array().expect("a list").clone();
    swapped.rotate_left(1);
    let other = cluster.folder.path().join("other.json");
    fs::write(&other, serde_json::json!({ "Replicas": swapped }).to_string()).expect("a file");
    let (success, text) = cluster.run_attached("crash R0", &other, &[]);
    assert!(
        !success && text.contains("no replica answers: R0: R1 answers at 127.0.0.1:"),
        "{text}"
    );
}

#[test]
fn an_attached_run_has_a_trace_and_exports() {
    let cluster = ProcessCluster::start(3);
    let [trace, diagram] = ["trace.jsonl", "run.mmd"].map(|name| cluster.folder.path().join(name));
    let export = format!("mermaid={}", diagram.display());
    let options = ["--trace", trace.to_str().expect("text"), "--export", &export];
    let (success, text) = cluster.run_attached("put x 1\nsettle", &cluster.config, &options);
    assert!(success, "{text}");
    for file in [trace, diagram] {
        assert!(fs::read_to_string(file).expect("a file").contains("PreAcceptReply"));
    }
}

#[test]
#[ignore = "long"]
fn long_a_benchmark_measures_the_cost_of_an_attached_monitor() {
    let cluster = ProcessCluster::start(3);
    let mut bench = Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
    bench.arg("bench").arg("--config").arg(&cluster.config);
    bench.args(["--watch", "--rounds=2", "--rate=100", "--count=50", "--warm-up=0s"]);
    let text = String::from_utf8(bench.assert().success().get_output().stdout.clone()).unwrap();
    assert!(text.contains("steps and skipped 0;") && !text.contains("received 0 "), "{text}");
}
