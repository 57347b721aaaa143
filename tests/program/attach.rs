//! Scripts on replicas that run in other processes.

use std::fs;
use std::path::Path;

use assert_cmd::Command;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;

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

/// A new process of a replica begins with another clock.
#[test]
#[ignore = "long"]
fn long_the_recording_of_an_attached_run_contains_the_restart_of_a_replica() {
    let mut cluster = ProcessCluster::start(3);
    let recording = cluster.folder.path().join("run.jsonl");
    let (data, config) = (cluster.folder.path().join("data"), cluster.config.clone());
    let mut restarted = None;
    std::thread::scope(|scope| {
        let options = ["--record", recording.to_str().expect("text")];
        let mut replica = cluster.processes[1].take().expect("it runs");
        let cluster = &cluster;
        let script = "put x 1\nsettle\nsleep 4s\nput x 2 @R1\nsettle";
        let run = scope.spawn(move || cluster.run_attached(script, &cluster.config, &options));
        std::thread::sleep(std::time::Duration::from_secs(1));
        replica.kill();
        restarted = Some(Process::durable(1, &config, &data));
        let (success, text) = run.join().expect("the script ends");
        assert!(success && text.contains("put x 2 = ok"), "{text}");
    });
    let mut replay = Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
    replay.arg("replay").arg(&recording).arg("--check").assert().success();
}

/// A command for R0 must not reach R1.
#[test]
fn each_replica_must_answer_at_its_own_address() {
    let cluster = ProcessCluster::start(3);
    let text = fs::read_to_string(&cluster.config).expect("a file");
    let file: serde_json::Value = serde_json::from_str(&text).expect("a configuration");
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
