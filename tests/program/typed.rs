//! Typed commands: their instances, and a load in each kind of front end.

use std::fs;

use assert_cmd::Command;
use predicates::str::contains;
use serde_json::Value;

use crate::support::processes::program_path;
use crate::wide_area::run;

/// Types lines into a plain monitor. Returns its output and the totals of its counters.
fn typed(options: &[&str], lines: &str) -> (String, Value) {
    let folder = tempfile::tempdir().unwrap();
    let mut program = Command::new(program_path());
    program.current_dir(folder.path()).env("XDG_CONFIG_HOME", folder.path());
    program.env("XDG_STATE_HOME", folder.path());
    program.args(["--plain", "--metrics", "m.json"]).args(options).write_stdin(lines);
    let text = String::from_utf8(program.unwrap().stdout).unwrap();
    let metrics: Value =
        serde_json::from_slice(&fs::read(folder.path().join("m.json")).unwrap()).unwrap();
    (text, metrics["total"].clone())
}

#[test]
fn each_typed_command_has_its_own_instance() {
    let (_, total) = typed(&[], "burst 20 conflict=30\nsettle\n");
    assert!(total["proposals"] == 20 && total["aggregated"] == 0, "{total}");
    // Only the six writes of the shared key can conflict.
    assert!(total["fasts"].as_u64() >= Some(14), "{total}");
}

#[test]
#[ignore = "long"]
fn long_the_option_and_a_long_burst_form_batches() {
    for (options, burst) in [("--batch", 1000), ("--replicas=3", 1001)] {
        let (_, total) =
            typed(&[options, "--recover-after=never"], &format!("burst {burst}\nsettle\n"));
        assert!(total["aggregated"].as_u64() > Some(0), "{options}: {total}");
    }
    let (_, total) =
        typed(&["--replicas=3", "--no-batch", "--recover-after=never"], "burst 1001\nsettle\n");
    assert_eq!(total["aggregated"], 0);
}

#[test]
#[ignore = "long"]
fn long_a_load_runs_in_plain_mode_in_a_script_and_in_a_film() {
    // A load leaves out late commands, so a machine that stalls can cost it a whole sleep.
    let script = &format!("load 50/s conflict=20\n{}settle\nload\n", "sleep 300ms\n".repeat(5));
    let (text, total) = typed(&[], script);
    assert!(text.contains("load 50/s conflict=20: ") && total["proposals"] != 0, "{text}");

    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s"), script).unwrap();
    run(folder.path(), "run s --check").success().stdout(contains("reply load#1: "));
    // A certain command may pass between two frames. Once the graph overflows, it keeps counting earlier ones.
    fs::write(folder.path().join("f"), "type load 50/s\nwait earlier\nshow 1").unwrap();
    run(folder.path(), "film f --output f.svg").success();
}

#[test]
fn a_doubtful_line_is_refused_in_each_front_end() {
    let lines = "SET x “a b”\nsettle;\nget x;\nsettle\n";
    let warning = "the semicolon is part of the text x;";
    let (text, total) = typed(&[], &format!("{lines}QUIT\nput y 1\nsettle\n"));
    assert!(text.contains(&format!("Error: {warning}")) && total["proposals"] == 1, "{text}");

    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("s"), lines).unwrap();
    run(folder.path(), "run s").failure().stdout("").stderr(contains(format!("line 3: {warning}")));

    fs::write(folder.path().join("a.lesson"), "# A\n## B\nText.\n> get x;\n").unwrap();
    run(folder.path(), "learn --check a.lesson")
        .code(1)
        .stderr(contains(format!("a.lesson: line 4: {warning}")));
}

#[test]
fn a_comment_in_json_is_named() {
    let folder = tempfile::tempdir().unwrap();
    for (command, text) in [
        ("attach --config", "{\n// five\n\"Replicas\": []}"),
        ("order", "[\n/* none */]"),
        ("check", "[{\"type\": \"ok\", \"process\": 0}\n// more\n]"),
        ("replay --check", "// a run\n"),
    ] {
        fs::write(folder.path().join("f"), text).unwrap();
        run(folder.path(), &format!("{command} f"))
            .failure()
            .stderr(contains("JSON has no comments; remove the comment at line"));
    }
}

#[test]
fn every_command_can_select_the_first_endpoints_of_a_configuration() {
    let folder = tempfile::tempdir().unwrap();
    let at = folder.path();
    let listed = (1..=12).map(|port| serde_json::json!({"host": "localhost", "port": port}));
    let config = serde_json::json!({"batching": 1, "replicas": listed.collect::<Vec<_>>()});
    fs::write(at.join("c"), config.to_string()).unwrap();
    fs::write(at.join("s"), "").unwrap();
    let commands = ["run s", "replica --id 0", "attach", "bench", "certs d", "grade 1", "propose"];
    let lines = commands.map(|command| format!("{command} --config c"));
    for line in lines.iter().map(String::as_str).chain(["run s --attach c"]) {
        let rest = if line.starts_with("propose") { " get x" } else { "" };
        run(at, &format!("{line}{rest}")).code(2).stderr(contains("with --replicas N"));
        run(at, &format!("{line} --replicas 4{rest}")).code(2).stderr(contains("3, 5, 7 or 9"));
    }
    run(at, "certs d --config c --replicas 5")
        .success()
        .stderr(contains("warning: c: \"batching\" is ignored"));
    assert!(at.join("d/replica-4.pem").exists() && !at.join("d/replica-5.pem").exists());
    for line in
        ["replica --id 5 --config c --replicas 5", "propose --config c --replicas 5 --at 5 get x"]
    {
        run(at, line).code(2).stderr(contains("lists replicas 0 to 4"));
    }
}

#[test]
fn a_pipe_searches_and_exports() {
    let folder = tempfile::tempdir().unwrap();
    let lines = "pause\nput x 1\nput x 2 @R4\nfind path=slow\nexport script found.txt\nexport dot -\n\
                 run-live\nexport script found.txt\n";
    let mut pipe = Command::new(program_path());
    pipe.current_dir(folder.path()).env("XDG_CONFIG_HOME", folder.path());
    pipe.env("XDG_STATE_HOME", folder.path());
    pipe.write_stdin(lines)
        .assert()
        .code(1)
        .stdout(contains("path=slow: found in"))
        .stdout(contains("digraph"))
        .stdout(contains("had the same result on gRPC"))
        .stderr(contains("line 8: the file found.txt already exists"));
    run(folder.path(), "run found.txt").success().stdout(contains("slow path"));
}
