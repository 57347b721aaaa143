//! The program under adverse conditions: outputs that accept no data, signals, endless files, and
//! low system limits.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use epaxos_protocol::terms::command;
use epaxos_protocol::terms::command::{Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::{CallError, Connection};
use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use crate::broken;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::RUNTIME;
use crate::support::processes::in_shell;
use crate::support::processes::{Process, program_path};
use epaxos_testkit::mutations;
use epaxos_testkit::waiting::wait_briefly;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

impl ProcessCluster {
    fn replica(&self, id: usize, more: &[&str]) -> Command {
        let mut command = Command::new(program_path());
        command.args(["replica", "--id", &id.to_string(), "--config"]).arg(&self.config).args(more);
        // The tests fill outputs with the lines of many instances.
        command.arg("--no-batch");
        command.args((!more.contains(&"--data")).then_some("--in-memory"));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command.env_remove("RUST_LOG");
        command
    }

    /// Waits until a replica listens.
    fn wait_until_listening(&self, id: usize) {
        let listens = || std::net::TcpStream::connect(self.endpoint(id)).ok();
        wait_briefly("the replica listens", listens);
    }

    /// Sends the first replica an invalid request.
    fn send_invalid_request(&self) {
        let request = RequestId::anonymous(ReplicaId(0), 0);
        let invalid = command::Command { request, operation: Operation::put("", "1") };
        let answer = RUNTIME.block_on(async {
            let connection =
                Connection::new(&self.endpoint(0), None).expect("the endpoint is valid");
            connection.propose(&invalid).await
        });
        assert!(matches!(answer, Err(CallError::Rejected(_))), "{answer:?}");
    }

    /// Starts all replicas, the first one with the command `first`, and executes 10,000 commands.
    fn start_and_load(&self, first: &mut Command) -> Vec<Process> {
        let mut replicas = vec![Process::with_streams(first)];
        replicas.extend((1..3).map(|id| Process::with_streams(&mut self.replica(id, &[]))));
        (0..3).for_each(|id| self.wait_until_listening(id));
        let mut bench = Command::new(program_path());
        bench.args(["bench", "--count", "10000", "--warm-up", "0s", "--config"]).arg(&self.config);
        let output = bench.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        replicas
    }
}

/// Returns the counters that a replica has printed.
fn counters(output: &str) -> Value {
    let json = output.lines().filter_map(|line| line.find('{').map(|begin| &line[begin..]));
    let json = json.filter_map(|json| serde_json::from_str::<Value>(json).ok()).next_back();
    json.unwrap_or_else(|| panic!("no counters in {output}"))
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "long"]
fn long_a_replica_with_a_full_disk_continues_and_counts_lost_lines() {
    let cluster = ProcessCluster::stopped(3);
    let mut command = cluster.replica(0, &["-d", "2"]);
    let full = File::options().write(true).open("/dev/full").unwrap();
    let mut replicas = cluster.start_and_load(command.stdout(full).stderr(Stdio::piped()));
    replicas[0].signal(Signal::TERM);
    assert_eq!(replicas[0].wait_for_end().code(), Some(0));
    let stderr = replicas[0].stderr();
    assert!(
        stderr.contains("standard output does not accept data; the counters are {"),
        "{stderr}"
    );
    assert!(counters(&stderr)["lines_lost"].as_u64().unwrap() > 1000, "{stderr}");
}

#[test]
#[ignore = "long"]
fn long_a_replica_continues_after_its_output_is_closed() {
    let cluster = ProcessCluster::stopped(3);
    let mut command = cluster.replica(0, &["-d", "1"]);
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut replicas = cluster.start_and_load(command.stdout(writer).stderr(Stdio::piped()));
    replicas[0].signal(Signal::TERM);
    assert_eq!(replicas[0].wait_for_end().code(), Some(0));
    let stderr = replicas[0].stderr();
    assert!(counters(&stderr)["lines_lost"].as_u64().unwrap() > 1000, "{stderr}");
}

#[test]
#[ignore = "long"]
fn long_a_replica_with_a_blocked_output_ends_after_a_signal() {
    let cluster = ProcessCluster::stopped(3);
    let mut command = cluster.replica(0, &["-d", "2"]);
    let (reader, writer) = std::io::pipe().unwrap();
    let mut replicas = cluster.start_and_load(command.stdout(writer).stderr(Stdio::piped()));
    replicas[0].signal(Signal::TERM);
    assert_eq!(replicas[0].wait_for_end().code(), Some(0));
    let stderr = replicas[0].stderr();
    assert!(counters(&stderr)["lines_lost"].as_u64().unwrap() > 0, "{stderr}");
    drop(reader);
}

#[test]
fn a_replica_prints_its_counters_after_any_signal() {
    for signal in [Signal::HUP, Signal::INT, Signal::TERM, Signal::QUIT] {
        let cluster = ProcessCluster::stopped(3);
        let mut replica = Process::with_streams(cluster.replica(0, &[]).stdout(Stdio::piped()));
        cluster.wait_until_listening(0);
        cluster.send_invalid_request();
        replica.signal(signal);
        let status = if signal == Signal::INT { 130 } else { 0 };
        assert_eq!(in_shell(replica.wait_for_end()), Some(status), "{signal:?}");
        let counters = counters(&replica.stdout());
        assert_eq!(counters["replica"], "R0");
        assert_eq!(counters["rejected"], 1);
        // The connection of the invalid request.
        assert!(counters["bounds"]["connections"].as_u64().unwrap() >= 1, "{counters}");
        assert_eq!(counters["bounds"]["connections_rejected"], 0);
    }
}

/// Runs a single replica until its log contains `what`. Returns the log at its end.
fn run_and_log(more: &[&str], filter: Option<&str>, what: &str) -> String {
    let cluster = ProcessCluster::stopped(3);
    let log = cluster.folder.path().join("log");
    let mut command = cluster.replica(0, more);
    if let Some(filter) = filter {
        command.env("RUST_LOG", filter);
    }
    let mut replica = Process::with_streams(command.stderr(File::create(&log).unwrap()));
    cluster.wait_until_listening(0);
    // R1 starts and is killed.
    let mut other = Process::with_streams(&mut cluster.replica(1, &[]));
    cluster.wait_until_listening(1);
    let contents = || fs::read_to_string(&log).unwrap();
    if filter.is_none() {
        wait_briefly("R0 is connected to R1", || {
            contents().contains("from R0 to R1 is up").then_some(())
        });
    }
    other.signal(Signal::KILL);
    other.wait_for_end();
    cluster.send_invalid_request();
    wait_briefly(what, || contents().contains(what).then_some(()));
    replica.signal(Signal::TERM);
    replica.wait_for_end();
    contents()
}

#[test]
fn the_log_contains_important_events_and_more_on_request() {
    let log = run_and_log(&[], None, "rejected a request: the key is empty");
    for line in ["R0 listens at 127.0.0.1:", "R0 cannot reach R2: ", "the link from R0 to R1 is up"]
    {
        assert!(log.contains(line), "{line}: {log}");
    }
    assert!(log.contains("the link from R0 to R1 is down: "), "{log}");
    assert!(!log.contains("DEBUG") && !log.contains("h2::"), "unexpected details: {log}");
    let log = run_and_log(&["-v"], None, "rejected a request");
    assert!(log.contains("DEBUG epaxos_server::net::server: R0 has stopped serving"), "{log}");
    // The environment variable overrides the option.
    let log = run_and_log(&["-v"], Some("error"), "R0 listens at");
    assert!(!log.contains("rejected a request"), "{log}");
}

#[test]
fn an_invalid_log_filter_is_rejected() {
    let cluster = ProcessCluster::stopped(3);
    let mut command = cluster.replica(0, &[]);
    let output =
        command.env("RUST_LOG", "epaxos_tui=loud").stderr(Stdio::piped()).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(stderr.starts_with("epaxos-tui: RUST_LOG is not a log filter: "), "{stderr}");
}

/// Runs a command with this file as its standard output. Returns its exit code and standard error.
fn run_into_file(arguments: &[&str], input: &str, out: File) -> (Option<i32>, String) {
    let mut command = Command::new(program_path());
    command.args(arguments).stdin(Stdio::piped()).stdout(out).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).ok();
    let output = child.wait_with_output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_full_output_causes_an_error() {
    let script = "put x 1\nsettle\n";
    for arguments in [
        &["run", "-", "--json", "--replicas", "3"][..],
        &["sim", "--replicas", "3", "--seeds", "0..3"],
        &["bench", "--count", "10", "--warm-up", "0s"],
        &["completions", "bash"],
        &["learn", "--list"],
    ] {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let (status, stderr) = run_into_file(arguments, script, full);
        assert_eq!(status, Some(1), "{arguments:?}: {stderr}");
        assert!(stderr.contains("cannot write to standard output: No space left"), "{stderr}");
    }
}

#[test]
#[ignore = "long"]
fn long_the_exit_code_does_not_depend_on_the_reader() {
    let closed = || {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        File::from(std::os::fd::OwnedFd::from(writer))
    };
    // A closed output is not an error if the result is positive.
    assert_eq!(
        run_into_file(&["sim", "--replicas", "3", "--seeds", "0..3"], "", closed()).0,
        Some(0)
    );
    let mut violated = broken::sim(&mutations::SKIP_VALIDATE, 181, false, closed());
    let output = violated.stderr(Stdio::piped()).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{stderr}");
    assert!(stderr.contains("violation of "), "{stderr}");
    let wrong = "# A lesson\n\nreplicas: 3\n\nAbout.\n\n## Step\n\nNothing.\n\n> put x 1 @R0\n\
                 > settle\nexpect said: get x = 7\n";
    let folder = TempDir::new().unwrap();
    let (one, two) = (folder.path().join("one.lesson"), folder.path().join("two.lesson"));
    fs::write(&one, wrong).unwrap();
    fs::write(&two, wrong).unwrap();
    let arguments = ["learn", "--check", one.to_str().unwrap(), two.to_str().unwrap()];
    let (status, stderr) = run_into_file(&arguments, "", closed());
    assert_eq!(status, Some(1), "{stderr}");
    assert!(stderr.contains("2 of 2 lessons failed"), "{stderr}");
}

/// Returns the command lines of all processes that contain a text.
fn processes_with(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir("/proc").unwrap().flatten() {
        let line = fs::read(entry.path().join("cmdline")).unwrap_or_default();
        let line = String::from_utf8_lossy(&line).replace('\0', " ");
        if line.contains(text) {
            found.push(line);
        }
    }
    found
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "long"]
fn long_graded_replicas_end_with_the_grader_however_it_ends() {
    for (signal, code) in [
        (Signal::HUP, Some(129)),
        (Signal::INT, Some(130)),
        (Signal::QUIT, Some(131)),
        (Signal::TERM, Some(143)),
        (Signal::KILL, Some(137)),
    ] {
        let cluster = ProcessCluster::stopped(3);
        // The start command also starts a second process, which must end too.
        let mark = format!("{}", 86_400 + std::process::id());
        let start = format!("sleep {mark} & '{PROGRAM}' replica --id {{id}} --config {{config}}");
        let scenario = cluster.folder.path().join("long.lesson");
        // The scenario is long enough to be interrupted.
        let steps = "\n## Step\n\nNothing.\n\n> put x 1 @R0\n> settle\n> sleep 5s\n".repeat(20);
        fs::write(&scenario, format!("# Long\n\nreplicas: 3\n\nAbout.\n{steps}")).unwrap();
        let mut command = Command::new(program_path());
        command.arg("grade").arg(&scenario).arg("--config").arg(&cluster.config);
        command.args(["--start", &start]).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut grader = Process::with_streams(&mut command);
        let folder = format!("epaxos-grade-{}-", grader.child.id());
        let sleeping = format!("sleep {mark} ");
        let is_sleeping = |line: &String| line.starts_with(&sleeping);
        wait_briefly("all replicas run", || {
            if let Some(status) = grader.child.try_wait().unwrap() {
                panic!("{status}: {}", grader.stderr());
            }
            (processes_with(&sleeping).iter().filter(|line| is_sleeping(line)).count() >= 3)
                .then_some(())
        });
        // If a replica receives a signal during its start, grading may end by itself.
        (0..3).for_each(|id| cluster.wait_until_listening(id));
        grader.signal(signal);
        let exit = in_shell(wait_briefly("the end", || grader.child.try_wait().unwrap()));
        assert_eq!(exit, code, "{signal:?}: {}", grader.stderr());
        wait_briefly("all started processes have ended", || {
            let left = processes_with(&folder).len() + processes_with(&sleeping).len();
            (left == 0).then_some(())
        });
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn a_supervised_process_keeps_its_exit_code_and_ends_with_its_owner() {
    let supervised = |line: &str| {
        let mut command = Command::new(program_path());
        command.args(["supervise", "--", "sh", "-c", line]).stdin(Stdio::piped());
        Process::with_streams(&mut command)
    };
    assert_eq!(supervised("exit 7").wait_for_end().code(), Some(7));
    assert_eq!(supervised("kill -9 $$").wait_for_end().code(), Some(128 + 9));
    let mark = format!("{}", 96_400 + std::process::id());
    let mut held = supervised(&format!("sleep {mark} & sleep {mark}"));
    let sleeping = format!("sleep {mark} ");
    let running =
        || processes_with(&sleeping).iter().filter(|line| line.starts_with("sleep")).count();
    wait_briefly("both processes run", || (running() == 2).then_some(()));
    drop(held.child.stdin.take());
    assert_eq!(held.wait_for_end().code(), Some(128 + 9));
    wait_briefly("both processes have ended", || (running() == 0).then_some(()));
}

/// Returns commands that read a file, with the size limit and the kind of file in the error
/// message.
fn readers(file: &str) -> Vec<(Vec<&str>, &'static str, &'static str)> {
    vec![
        (vec!["run", file], "16 MiB", "script"),
        (vec!["learn", "--check", file], "16 MiB", "lesson"),
        (vec!["--keys", file, "--print-keys"], "1 MiB", "key file"),
        (vec!["run", "-", "--config", file], "1 MiB", "configuration"),
        (vec!["order", file], "256 MiB", "log"),
        (vec!["replay", "--check", file], "256 MiB", "recording"),
    ]
}

#[test]
#[ignore = "long"]
fn long_endless_files_are_rejected_by_every_command() {
    for (arguments, size, kind) in readers("/dev/zero") {
        let output =
            Command::new(program_path()).args(&arguments).stdin(Stdio::null()).output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        let expected =
            format!("cannot read /dev/zero: it exceeds the limit of {size} for a {kind}\n");
        assert!(stderr.ends_with(&expected), "{arguments:?}: {stderr}");
        let status = if kind == "configuration" { 2 } else { 1 };
        assert_eq!(output.status.code(), Some(status), "{arguments:?}");
    }
    let output = Command::new(program_path()).args(["check", "/dev/zero"]).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(stderr.contains("a line exceeds the limit of 16 MiB"), "{stderr}");
}

#[test]
fn an_endless_pipe_is_rejected() {
    let mut yes = Command::new("yes").stdout(Stdio::piped()).spawn().unwrap();
    let pipe = yes.stdout.take().unwrap();
    let output = Command::new(program_path()).args(["run", "-"]).stdin(pipe).output().unwrap();
    yes.kill().ok();
    yes.wait().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    let expected = "cannot read standard input: it exceeds the limit of 16 MiB";
    assert!(stderr.contains(expected), "{stderr}");
}

#[test]
fn a_low_limit_of_open_files_causes_an_error() {
    let cluster = ProcessCluster::stopped(3);
    let config = cluster.config.to_str().unwrap();
    let lesson = Path::new(env!("CARGO_MANIFEST_DIR")).join("assets/grading/1-fast-path.lesson");
    for arguments in [
        &["run", "-", "--replicas", "3"][..],
        &["replica", "--id", "0", "--config", config],
        &["propose", "--config", config, "get", "x"],
        &["bench", "--count", "10"],
        &["bench", "--config", config, "--count", "10"],
        &["grade", lesson.to_str().unwrap(), "--config", "config.json", "--start", "true"],
    ] {
        for files in [5, 7, 12] {
            let line = format!("ulimit -n {files}; exec \"$0\" \"$@\"");
            let mut command = Command::new("sh");
            command.current_dir(env!("CARGO_MANIFEST_DIR"));
            command.args(["-c", &line, PROGRAM]).args(arguments).stdin(Stdio::null());
            let output = command.output().unwrap();
            let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
            assert_eq!(output.status.code(), Some(1), "{arguments:?} with {files}: {stderr}");
            let expected = format!("epaxos-tui: this process may open {files} files and needs ");
            assert!(stderr.starts_with(&expected), "{arguments:?} with {files}: {stderr}");
        }
    }
}
