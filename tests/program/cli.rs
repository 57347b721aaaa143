//! The program as a process: output, error messages and exit codes.

use std::io::{Read, Seek};
use std::process::Stdio;

use assert_cmd::Command;
use predicates::prelude::PredicateBooleanExt;
use predicates::str::{contains, ends_with};

use crate::broken;
use crate::support::processes::{advice_of_sim, program_path};
use epaxos_testkit::mutations;

fn program() -> Command {
    Command::new(program_path())
}

const CYCLE: &str = r#"[
    {"instance":"R4.0","seq":2,"deps":[0,-1,-1,-1,-1],"command":{"put":["x","2"]}},
    {"instance":"R0.0","seq":2,"deps":[-1,-1,-1,-1,0],"command":{"put":["x","1"]}},
    {"instance":"R1.0","seq":3,"deps":[0,-1,-1,-1,0],"command":{"get":"x"}},
    {"instance":"R2.0","seq":1,"deps":[-1,-1,-1,-1,-1],"command":{"del":"y"}}
]"#;

#[test]
fn order_prints_one_block_per_component() {
    let text = "\
R2.0 seq=1 deps={} del y

R0.0 seq=2 deps={R4.0} put x 1
R4.0 seq=2 deps={R0.0} put x 2

R1.0 seq=3 deps={R0.0 R4.0} get x
";
    program().args(["order", "-"]).write_stdin(CYCLE).assert().success().stdout(text).stderr("");
    program()
        .args(["order", "--json", "-"])
        .write_stdin(CYCLE)
        .assert()
        .success()
        .stdout("[[\"R2.0\"],[\"R0.0\",\"R4.0\"],[\"R1.0\"]]\n");
}

#[test]
fn order_reports_instances_that_cannot_execute() {
    let log = r#"[{"instance":"R0.0","seq":1,"deps":[-1,2,-1],"command":"noop"}]"#;
    program()
        .args(["order", "-"])
        .write_stdin(log)
        .assert()
        .success()
        .stdout("")
        .stderr("R0.0 waits for R1.0, which is not committed\n");
}

#[test]
fn order_rejects_invalid_logs() {
    program()
        .args(["order", "/no/such/log"])
        .assert()
        .code(1)
        .stderr(contains("cannot read /no/such/log: No such file"));
    for (log, reason) in [
        ("{", "- is not a log"),
        (r#"[{"instance":"R0.0","seq":1,"deps":[-2,-1,-1],"command":"noop"}]"#, "R0.0"),
        (r#"[{"instance":"R7.0","seq":1,"deps":[-1,-1,-1],"command":"noop"}]"#, "R7"),
    ] {
        let output = program().args(["order", "-"]).write_stdin(log).assert().code(1).stdout("");
        output.stderr(contains(reason));
    }
}

#[test]
fn an_invalid_command_line_exits_with_code_2() {
    for (arguments, reason) in [
        (vec!["--replicas", "4"], "a cluster has 3, 5, 7 or 9 replicas"),
        (vec!["--replicas", "eleven"], "a cluster has 3, 5, 7 or 9 replicas"),
        (vec!["--reply-on", "never"], "[possible values: execute, commit]"),
        (vec!["--commit-delay", "soon"], "--commit-delay"),
        (vec!["propose", "--at", "1", "--round-robin", "get", "x"], "cannot be used with"),
        (vec!["frobnicate"], "frobnicate"),
        (vec!["run", "-", "--export", "png=x"], "unknown format \"png\"; the formats are shiviz"),
        (
            vec!["run", "-", "--export", "dot"],
            "expected a format and a file, such as mermaid=run.mmd",
        ),
        (vec!["completions", "cmd"], "cmd"),
    ] {
        program().args(&arguments).assert().code(2).stderr(contains(reason));
    }
}

#[test]
fn run_exports_every_format() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut run = program();
    run.args(["run", "-", "--replicas", "3"]).write_stdin("put x 1\nsettle\n");
    let files = ["shiviz", "mermaid", "dot", "svg", "csv"].map(|format| {
        let file = folder.path().join(format);
        run.arg("--export").arg(format!("{format}={}", file.display()));
        file
    });
    run.assert().success();
    let text = |file: &std::path::PathBuf| std::fs::read_to_string(file).expect("it was written");
    let prefixes = ["(?<event>", "sequenceDiagram", "digraph", "<?xml", "counter,R0,R1,R2,total"];
    for (file, prefix) in files.iter().zip(prefixes) {
        assert!(text(file).starts_with(prefix), "{}", text(file));
    }
    let file = files[0].display();
    program()
        .args(["run", "-", "--trace", &file.to_string(), "--export", &format!("dot={file}")])
        .assert()
        .code(2)
        .stderr(contains("--trace and --export dot name the same file"));
    program()
        .args(["run", "-", "--export", "dot=/no/such/folder/graph.dot"])
        .write_stdin("")
        .assert()
        .code(1)
        .stderr(contains("cannot write /no/such/folder/graph.dot: No such file"));
}

#[test]
fn help_groups_the_commands_by_audience() {
    for word in ["--help", "help"] {
        let help = String::from_utf8(program().arg(word).output().unwrap().stdout).unwrap();
        assert_eq!(help.matches("Commands:").count(), 1, "{help}");
        assert!(help.contains("Commands:\n For learners\n  learn "), "{help}");
        assert!(help.contains("\n For operators\n  replica "), "{help}");
    }
    program().arg("-h").assert().success().stdout(contains("For teachers   film grade\n"));
}

#[test]
fn the_plain_monitor_takes_a_lesson_and_exits() {
    let home = tempfile::tempdir().unwrap();
    let ended = program()
        .env("XDG_STATE_HOME", home.path())
        .arg("--plain")
        .write_stdin("learn 2\nexit\nnonsense\n")
        .assert()
        .success();
    let text = String::from_utf8_lossy(&ended.get_output().stdout);
    assert!(text.contains("Type the letter of your answer") && !text.contains("unknown"), "{text}");
}

#[test]
fn the_help_of_film_names_every_film_command() {
    let (_, play) = include_str!("../../src/cli/film.rs").split_once("fn play(").unwrap();
    let arms = play.lines().filter_map(|line| line.trim().strip_prefix('"')?.split_once("\" =>"));
    let names: Vec<_> = arms.map(|(name, _)| name).collect();
    assert!(names.contains(&"record"), "{names:?}");
    for name in names {
        program().args(["film", "--help"]).assert().stdout(contains(format!("\n  {name} ")));
    }
}

#[test]
fn help_contains_examples_and_version_prints_the_version() {
    program().arg("--help").assert().success().stdout(contains("Examples:\n  epaxos-tui  "));
    program().args(["run", "--help"]).assert().success().stdout(contains("epaxos-tui run -"));
    program()
        .args(["propose", "--help"])
        .assert()
        .success()
        .stdout(contains("--round-robin --count 10"));
    let version = format!("epaxos-tui {}\n", env!("PROGRAM_VERSION"));
    assert!(version.contains(env!("CARGO_PKG_VERSION")));
    program().arg("--version").assert().success().stdout(version);
}

#[test]
fn completions_contain_all_commands() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = program().args(["completions", shell]).assert().success();
        script.stdout(contains("propose").and(contains("completions")).and(contains("replica")));
    }
}

#[test]
fn a_script_runs_on_a_live_cluster() {
    let script = "put x 1 @R0\nsettle\nget x @R2\nsettle\n";
    let output =
        program().args(["run", "-", "--replicas", "3"]).write_stdin(script).assert().success();
    output.stdout(contains("put x 1 = ok\n").and(contains("get x = 1\n"))).stderr("");

    let output = program().args(["run", "-", "--json"]).write_stdin(script).assert().success();
    let text = String::from_utf8(output.get_output().stdout.clone()).expect("JSON is text");
    for line in text.lines() {
        let event: serde_json::Value = serde_json::from_str(line).expect(line);
        assert!(event["event"].is_string(), "{line}");
    }
    assert!(text.contains(r#"{"event":"output","line":4,"text":"get x = 1"}"#), "{text}");
}

#[test]
fn an_invalid_script_is_rejected_before_it_runs() {
    let script = "put x 1\nsettel\n";
    let rejected = program().args(["run", "-"]).write_stdin(script).assert().code(1).stdout("");
    rejected.stderr("epaxos-tui: -: line 2: unknown command 'settel'; did you mean settle?\n");
    let failed = program().args(["run", "-"]).write_stdin("deliver R0-9\n").assert().code(1);
    failed.stderr("epaxos-tui: -: line 1: no message R0-9 is on its way\n");
}

#[test]
fn a_port_in_use_causes_one_error_message() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = taken.local_addr().expect("an address").port();
    let files = tempfile::tempdir().expect("a folder");
    let config = files.path().join("config.json");
    let replica = |port| format!(r#"{{"Host":"127.0.0.1","Port":{port}}}"#);
    let replicas = [replica(port), replica(1), replica(2)].join(",");
    std::fs::write(&config, format!(r#"{{"Replicas":[{replicas}]}}"#)).expect("a file");
    let rejected =
        program().arg("run").arg("-").arg("--config").arg(&config).write_stdin("").assert();
    let expected = format!(
        "R0 cannot listen at 127.0.0.1:{port}: the port is in use, perhaps by another cluster\n"
    );
    rejected.code(1).stdout("").stderr(format!("epaxos-tui: {expected}"));
    let rejected = program().args(["replica", "--id", "3", "--config"]).arg(&config).assert();
    rejected.code(2).stderr(contains("unknown replica 3; the configuration lists replicas 0 to 2"));
    let rejected =
        program().args(["run", "-", "--replicas", "5", "--config"]).arg(&config).assert();
    rejected.code(2).stderr(contains("--replicas is 5, but the configuration lists 3"));
}

#[test]
fn the_monitor_needs_a_terminal() {
    program().assert().code(2).stderr(contains("the monitor needs a terminal"));
}

/// The reader may stop early, for example `epaxos-tui completions bash | head -1`.
#[test]
fn a_closed_pipe_is_not_an_error() {
    use std::process::{Command, Stdio};

    let mut child = Command::new(program_path())
        .args(["completions", "zsh"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts");
    drop(child.stdout.take());
    let output = child.wait_with_output().expect("the program ends");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}

#[test]
#[ignore = "long"]
fn long_sim_prints_the_coverage_of_its_runs() {
    let runs = ["sim", "--replicas", "3", "--seeds", "0..200"];
    program()
        .args(runs)
        .assert()
        .success()
        .stdout(contains("schedules                          200\n"))
        .stdout(contains("not covered: V2, V3, W1"))
        .stdout(ends_with("\n200 runs, no violation\n"))
        .stderr(advice_of_sim());
    let json = program().args(runs).arg("--json").assert().success();
    let json: serde_json::Value =
        serde_json::from_slice(&json.get_output().stdout).expect("one object");
    assert_eq!(json["schedules"], 200);
    assert_eq!(json["failure"], serde_json::Value::Null);
    assert_eq!(json["verdict"], "sound");
    assert!(json["rules"]["Q3"].as_u64() > Some(0), "{json}");
}

#[test]
fn sim_prints_a_violation_as_a_script() {
    let run = |json| {
        let mut out = tempfile::tempfile().expect("a file");
        let to = out.try_clone().expect("a second handle");
        let mut process = broken::sim(&mutations::SKIP_VALIDATE, 723, json, to);
        let errors = process.stderr(Stdio::piped()).output().expect("the process runs");
        assert_eq!(errors.status.code(), Some(1));
        let mut text = String::new();
        out.rewind().and_then(|()| out.read_to_string(&mut text)).expect("the output is text");
        (text, String::from_utf8_lossy(&errors.stderr).into_owned())
    };
    let (script, errors) = run(false);
    assert!(script.contains("# visibility: R0.0 and R2.0 both access y"), "{script}");
    assert!(script.contains("# Reproduce: epaxos-tui sim --replicas 5 --seed 723\n"), "{script}");
    assert!(script.ends_with("\n# violation of visibility with seed 723\n"), "{script}");
    assert!(errors.contains("violation of visibility: "), "{errors}");
    assert!(errors.ends_with(" (seed 723)\n"), "{errors}");
    let json: serde_json::Value = serde_json::from_str(&run(true).0).expect("one object");
    assert_eq!(json["verdict"], "violation");

    // With the flags in the script's comments, `run` does the same on a live cluster.
    let flags = script
        .lines()
        .find_map(|line| line.strip_prefix("# Run this script: epaxos-tui run FILE "));
    let flags: Vec<_> = flags.expect("the script contains the flags").split(' ').collect();
    // The part after the faults would take minutes of real time.
    let commands: Vec<_> = script.lines().take_while(|line| *line != "run").collect();
    let run = program()
        .args(["run", "-", "--json"])
        .args(&flags)
        .write_stdin(commands.join("\n"))
        .assert()
        .success();
    let trace = run.get_output().stdout.clone();
    program().args(["check", "-"]).write_stdin(trace).assert().stdout(contains("events, "));
}

#[test]
fn sim_rejects_invalid_seeds() {
    for (seeds, reason) in
        [("5", "expected two numbers"), ("9..3", "the first one smaller"), ("a..b", "two numbers")]
    {
        program().args(["sim", "--seeds", seeds]).assert().code(2).stderr(contains(reason));
    }
    program().args(["sim", "--replicas", "4"]).assert().code(2).stderr(contains("3, 5, 7 or 9"));
}

#[test]
fn check_accepts_a_correct_run() {
    let script = "put x 1\nsettle\nget x @R3\nput x \"a b\" @R1\nput x ';' @R2\nsettle\n\
                  crash R1\nput x 2 @R2\nsettle\nrestart R1\nsettle\n";
    let run = program().args(["run", "-", "--json"]).write_stdin(script).assert().success();
    let trace = run.get_output().stdout.clone();
    program()
        .args(["check", "-"])
        .write_stdin(trace.clone())
        .assert()
        .success()
        .stdout(contains("5 instances decided").and(contains("FAIL").not()))
        .stdout(contains("not checked").not())
        .stderr("");
    // As if the process had been killed while it wrote the last lines.
    let prefix = trace[..trace.len() - 100].to_vec();
    // An editor or a shell may have added a line break after the incomplete line.
    for end in [&b""[..], b"\n", b"\n\n"] {
        program()
            .args(["check", "-"])
            .write_stdin([&prefix, end].concat())
            .assert()
            .code(3)
            .stdout(contains("is cut off\n").and(contains("FAIL").not()).and(contains("ok ").not()))
            .stderr(contains("undecided"));
    }
    // An incomplete line in the middle of the file is an error.
    let damaged = [&prefix, &b"\n"[..], &trace].concat();
    let rejected = program().args(["check", "-"]).write_stdin(damaged).assert().code(1).stdout("");
    rejected.stderr(contains("EOF while parsing"));
    let checked = program().args(["check", "-", "--json"]).write_stdin(trace).assert().success();
    let checked: serde_json::Value =
        serde_json::from_slice(&checked.get_output().stdout).expect("one object");
    assert_eq!(checked["violations"], serde_json::json!([]));
    assert_eq!(checked["properties"].as_array().map(Vec::len), Some(18));
}

/// With `--reply-on commit`, clients may see writes in a different order.
#[test]
fn check_skips_the_order_of_clients_with_reply_on_commit() {
    let run = program()
        .args(["run", "-", "--json", "--reply-on", "commit"])
        .write_stdin("hold kind=Commit instance=R0.0\nput x 1\nsettle\nput x 2 @R1\nsettle\n")
        .assert()
        .success();
    let trace = run.get_output().stdout.clone();
    program()
        .args(["check", "-"])
        .write_stdin(trace)
        .assert()
        .success()
        .stdout(contains("linearizability").not())
        .stdout(contains("not checked: the order that clients see"));
}

#[test]
fn check_rejects_invalid_traces() {
    let line = |n: u32, event: &str| {
        format!("{{\"n\":{n},\"t_us\":0,\"replica\":\"R0\",\"event\":\"{event}\"}}\n")
    };
    for (trace, reason) in [
        ("hello\n".to_owned(), "line 1: expected value"),
        (String::new(), "nothing to check"),
        (line(0, "crash") + &line(2, "crash"), "line 2: found event 2 instead of event 1"),
        (line(0, "join"), "line 1: \"join\": the field \"instance\" is missing"),
        (line(0, "jion"), "line 1: event \"jion\" is unknown (did you mean \"join\"?)"),
        (line(0, "crash").replace("R0", "R12"), "\"R12\" is not a replica"),
    ] {
        program()
            .args(["check", "-"])
            .write_stdin(trace.clone())
            .assert()
            .code(1)
            .stdout("")
            .stderr(contains(reason));
    }
    let missing = program().args(["check", "/no/such/trace"]).assert().code(1);
    missing.stderr(contains("cannot read /no/such/trace: No such file"));
}

#[test]
fn printed_keys_are_a_valid_key_file() {
    let printed = program().arg("--print-keys").assert().success().stderr("");
    let printed = String::from_utf8(printed.get_output().stdout.clone()).expect("text");
    assert!(
        printed
            .contains("normal     n,.,Right    step               # Deliver the oldest message, or else fire the next timer\n")
    );
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("keys.txt");
    std::fs::write(&file, &printed).expect("a file");
    let arguments = ["--keys", file.to_str().expect("a name"), "--print-keys"];
    program().args(arguments).assert().success().stdout(printed);
    std::fs::write(&file, "# mine\nnormal x step\n").expect("a file");
    program()
        .args(arguments)
        .assert()
        .success()
        .stdout(contains("normal     x            step ").and(contains("N            round ")));
}

#[test]
fn invalid_key_files_are_rejected_before_the_monitor_starts() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("keys.txt");
    std::fs::write(&file, "normal x step\nnormal q round\n").expect("a file");
    let name = file.to_str().expect("a name");
    let expected = "keys.txt, line 2: 'q' is already the key of 'quit' in 'normal'";
    program().args(["--keys", name]).assert().code(2).stdout("").stderr(contains(expected));
    program()
        .args(["--keys", "/no/such/keys"])
        .assert()
        .code(1)
        .stderr(contains("cannot read /no/such/keys: No such file"));
}

#[test]
fn a_damaged_recording_is_replayed_up_to_the_damage() {
    let folder = tempfile::tempdir().expect("a folder");
    let (whole, cut) = (folder.path().join("run.jsonl"), folder.path().join("cut.jsonl"));
    program()
        .args(["run", "-", "--replicas", "3", "--record"])
        .arg(&whole)
        .write_stdin("put x 1\nsettle\ncrash R1\nput y 2 @R2\nsettle\nrestart R1\nsettle\n")
        .assert()
        .success();
    let text = std::fs::read_to_string(&whole).expect("the recording");
    // `run` does not overwrite an existing recording.
    program()
        .args(["run", "-", "--replicas", "3", "--record"])
        .arg(&whole)
        .write_stdin("put x 2\nsettle\n")
        .assert()
        .code(2)
        .stderr(contains("run.jsonl already exists; remove the file, or choose another name"));
    assert_eq!(std::fs::read_to_string(&whole).expect("the recording"), text);
    let entries = text.lines().count() - 2;
    program()
        .args(["replay", "--check"])
        .arg(&whole)
        .assert()
        .success()
        .stdout(format!("{entries} steps match the recording\n"));
    let half: String = text.chars().take(text.len() - 30).collect();
    std::fs::write(&cut, half).expect("a file");
    program()
        .args(["replay", "--check"])
        .arg(&cut)
        .assert()
        .code(1)
        .stdout(contains("the line was cut off").and(contains("steps match the recording")))
        .stderr(contains("is damaged"));
    let mut bytes = text.clone().into_bytes();
    let middle = bytes.len() / 2;
    bytes[middle] = 0xff;
    std::fs::write(&cut, &bytes).expect("a file");
    program()
        .args(["replay", "--check"])
        .arg(&cut)
        .assert()
        .code(1)
        .stdout(contains("the line is not text").and(contains("steps match the recording")));
    program()
        .args(["replay", "--check", "-"])
        .write_stdin(text.replacen("recording\":1", "recording\":9", 1))
        .assert()
        .code(1)
        .stderr("epaxos-tui: -: the recording has version 9, and this program reads version 1\n");
    program().args(["replay", "-"]).write_stdin(text).assert().code(2).stderr(contains("--check"));
    program()
        .args(["run", "-", "--record", "same", "--trace", "same"])
        .write_stdin("")
        .assert()
        .code(2)
        .stderr(contains("--trace and --record name the same file"));
}

#[test]
fn an_intact_recording_whose_replay_diverges_is_not_called_damaged() {
    for (options, reason) in [
        (&["--resume-snapshots"][..], "expected for an attached cluster after an early takeover"),
        (&[], "the file was changed, or another version wrote it"),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("run.jsonl");
        let mut run = program();
        run.args(["run", "-"]).args(options).arg("--record").arg(&file);
        run.write_stdin("put x 1\nsettle\n").assert().success();
        let text = std::fs::read_to_string(&file).expect("the recording");
        program()
            .args(["replay", "--check", "-"])
            .write_stdin(text.replace(r#""value":"1""#, r#""value":"2""#))
            .assert()
            .code(1)
            .stdout(contains("#0 has other effects than recorded"))
            .stderr(contains("diverges").and(contains(reason)).and(contains("damaged").not()));
    }
}

#[test]
fn unknown_names_cause_an_error_message() {
    let token = format!("epaxos:{}", "x".repeat(200));
    program()
        .args(["replay", "--check", &token])
        .assert()
        .code(1)
        .stderr("epaxos-tui: the token is damaged: it must be copied whole\n");
    for format in ["recording", "script", "rust"] {
        program()
            .args(["run", "-", "--export", &format!("{format}=file")])
            .write_stdin("")
            .assert()
            .code(2)
            .stderr(contains(format!("export {format} FILE")));
    }
    program()
        .args(["learn", "15"])
        .assert()
        .code(2)
        .stderr(contains("unknown lesson 15; choose 1 to 14"));
}

#[test]
fn lessons_can_be_listed_and_checked_without_a_terminal() {
    // Without a terminal, for example in `learn | head`, the program prints the list instead of a
    // menu.
    for arguments in [&["learn", "--list"][..], &["learn"]] {
        program().args(arguments).assert().success().stderr("").stdout(
            contains("1  fast-path    The fast path (7 steps, 4 questions)")
                .and(contains("8  two-ballots  Why two ballots")),
        );
    }
    program()
        .args(["learn", "--check", "1", "cycle", "crates/core/assets/lessons/8-two-ballots.lesson"])
        .assert()
        .success()
        .stderr("")
        .stdout(contains("1: 7 steps, ").and(contains("8-two-ballots.lesson: 7 steps, ")));
    let folder = tempfile::tempdir().expect("a folder");
    let (wrong, invalid) = (folder.path().join("wrong.lesson"), folder.path().join("no.lesson"));
    std::fs::write(&wrong, "# T\n## S\nText.\n> put x 1\nexpect no status: x=1\n").expect("a file");
    std::fs::write(&invalid, "# T\n## S\nText.\n> putt x 1\n").expect("a file");
    program()
        .args(["learn", "--check"])
        .arg(&wrong)
        .assert()
        .code(1)
        .stdout("")
        .stderr(contains("wrong.lesson: line 5: 5 lines of \"status\" contain \"x=1\""));
    program()
        .args(["learn", "--check", "2"])
        .args([&wrong, &invalid])
        .assert()
        .code(1)
        .stdout(
            contains("2: 6 steps")
                .and(contains("line 5: "))
                .and(contains("no.lesson: line 4: unknown command 'putt'")),
        )
        .stderr("epaxos-tui: 2 of 3 lessons failed\n");
    // Errors in a lesson are reported before the terminal is needed.
    program()
        .arg("learn")
        .arg(&invalid)
        .assert()
        .code(1)
        .stderr(contains("line 4: unknown command"));
    program().args(["learn", "nothing"]).assert().code(1).stderr(contains("cannot read nothing"));
    program().args(["learn", "1"]).assert().code(2).stderr(contains("needs a terminal"));
    program().args(["learn", "1", "--list"]).assert().code(2);
    program().args(["learn", "1", "--check", "2"]).assert().code(2);
}
