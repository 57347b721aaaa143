//! Every way to end the program: all files are complete, the terminal is restored, the program
//! prints its results so far, and the exit status identifies the cause.

#![expect(clippy::disallowed_methods, reason = "waits for processes")]

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use portable_pty::CommandBuilder;
use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::processes::{self, Process, in_shell, program_path};
use crate::support::terminal::Terminal;
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::{SHORT_TIMEOUT, wait_briefly};

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// The signals that end a process, with the exit statuses that shells report for them.
const SIGNALS: [(Signal, i32); 4] =
    [(Signal::INT, 130), (Signal::TERM, 143), (Signal::HUP, 129), (Signal::QUIT, 131)];

/// All files that a cluster can write.
struct Files {
    folder: TempDir,
}

const EXPORTS: [&str; 5] = ["shiviz", "mermaid", "dot", "svg", "csv"];

impl Files {
    fn new() -> Self {
        Self { folder: TempDir::new().unwrap() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the options for all files.
    fn options(&self) -> Vec<String> {
        let named = ["trace", "metrics", "record"].into_iter();
        let named =
            named.flat_map(|name| [format!("--{name}"), self.path(name).display().to_string()]);
        let exports = EXPORTS.into_iter().flat_map(|format| {
            ["--export".to_owned(), format!("{format}={}", self.path(format).display())]
        });
        named.chain(exports).collect()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// Checks that all files are complete and contain this number of proposals.
    fn check(&self, proposals: u64) {
        let trace = self.read("trace");
        let last: Value = serde_json::from_str(trace.lines().last().expect("a line")).unwrap();
        assert_eq!(last["event"], "end", "{last}");
        assert_eq!(last["events"], trace.lines().count() - 1);
        let metrics: Value = serde_json::from_str(&self.read("metrics")).expect("an object");
        assert_eq!(metrics["total"]["proposals"], proposals, "{metrics}");
        let replayed = Command::new(program_path())
            .args(["replay", "--check"])
            .arg(self.path("record"))
            .output()
            .unwrap();
        assert!(replayed.status.success(), "{replayed:?}");
        let ends = ["}\n", "\n", "}\n", "</svg>\n", "\n"];
        for (format, end) in EXPORTS.into_iter().zip(ends) {
            let text = self.read(format);
            assert!(text.ends_with(end), "{format} is incomplete: {text}");
        }
        let proposed = format!("proposals,{proposals},0,0,{proposals}\n");
        assert!(self.read("csv").contains(&proposed), "{}", self.read("csv"));
        assert_eq!(self.read("dot").contains("put x 1"), proposals > 0);
    }
}

#[test]
fn an_interrupted_script_leaves_complete_files() {
    for (signal, status) in SIGNALS {
        let files = Files::new();
        let script = files.path("script");
        fs::write(&script, "put x 1\nsettle\nsleep 1h\nput x 2\n").unwrap();
        let options = files.options();
        let mut arguments = vec!["run", script.to_str().unwrap(), "--replicas", "3", "--json"];
        arguments.extend(options.iter().map(String::as_str));
        let process = Process::program(&arguments);
        wait_briefly("the first command has an answer", || {
            files.read("trace").contains("\"reply\"").then_some(())
        });
        process.signal(signal);
        // A second signal must not do any harm.
        process.signal(signal);
        let (exit, output, stderr) = process.end();
        assert_eq!(in_shell(exit), Some(status), "{signal:?}: {stderr}");
        // Only this ends the loop of a shell. SIGQUIT would dump a core.
        assert_eq!(exit.signal().is_some(), signal != Signal::QUIT);
        assert_eq!(stderr, "");
        assert!(output.lines().last().unwrap().contains("\"event\":\"end\""), "{output}");
        files.check(1);
    }
}

#[test]
fn an_interrupted_burst_does_not_send_its_rest() {
    let files = Files::new();
    let [script, metrics] =
        ["script", "metrics"].map(|name| files.path(name).display().to_string());
    fs::write(&script, "burst 100000\n").unwrap();
    let process = Process::program(&["run", &script, "--replicas", "3", "--metrics", &metrics]);
    wait_briefly("the burst has begun", || process.stdout().contains("executed").then_some(()));
    process.signal(Signal::TERM);
    let (exit, _, stderr) = process.end();
    assert_eq!(in_shell(exit), Some(143), "{stderr}");
    assert!(!stderr.contains("line 1"), "{stderr}");
    let metrics: Value = serde_json::from_str(&files.read("metrics")).expect("an object");
    assert!(metrics["total"]["proposals"].as_u64().unwrap() < 5_000, "{metrics}");
    let open = stderr.split_whitespace().find_map(|word| word.parse::<u64>().ok());
    assert!(open.is_none_or(|open| open < 1_000), "{stderr}");
}

/// If the signal arrives before the program handles signals, the program has not overwritten any
/// file. If it arrives later, all files are complete.
#[test]
fn a_signal_during_the_start_leaves_no_incomplete_file() {
    let (mut delay, mut handled) = (Duration::ZERO, 0);
    // On a slow machine, the delay grows until the program handles the signal.
    while delay < Duration::from_millis(100) || handled == 0 {
        assert!(delay < Duration::from_secs(20), "the program never handles the signal");
        let files = Files::new();
        let script = files.path("script");
        fs::write(&script, "sleep 1h\n").unwrap();
        fs::write(files.path("trace"), "precious").unwrap();
        let options = files.options();
        let mut arguments = vec!["run", script.to_str().unwrap(), "--replicas", "3"];
        arguments.extend(options.iter().map(String::as_str));
        let process = Process::program(&arguments);
        thread::sleep(delay);
        process.signal(Signal::TERM);
        let (exit, _, stderr) = process.end();
        assert_eq!(in_shell(exit), Some(143), "{stderr}");
        if files.read("trace") == "precious" {
            assert!(!files.path("record").exists() && !files.path("metrics").exists());
        } else {
            files.check(0);
            handled += 1;
        }
        delay += Duration::from_millis(6) + delay / 16;
    }
}

/// Starts the program in a terminal, without a shell.
fn in_terminal(arguments: &[&str]) -> Terminal {
    let mut command = CommandBuilder::new(PROGRAM);
    command.args(arguments);
    Terminal::start(command, 120, 40)
}

/// The events that end the monitor.
#[derive(Clone, Copy, Debug)]
enum End {
    Key,
    Signal(Signal),
    /// The window closes.
    Closed,
}

#[test]
#[ignore = "long"]
fn long_the_monitor_leaves_complete_files_however_it_ends() {
    let signals = SIGNALS.map(|(signal, status)| (End::Signal(signal), status));
    for (end, status) in signals.into_iter().chain([(End::Key, 0), (End::Closed, 129)]) {
        let files = Files::new();
        let options = files.options();
        let mut arguments = vec!["--replicas", "3", "--theme", "dark"];
        arguments.extend(options.iter().map(String::as_str));
        let mut terminal = in_terminal(&arguments);
        terminal.wait("Overview");
        terminal.keys(":put x 1\r");
        terminal.wait("put x 1 = ok");
        // A running command must not delay the end.
        terminal.keys("sleep 1h\r");
        terminal.wait("busy: sleep 1h");
        match end {
            End::Key => {
                terminal.escape();
                terminal.keys("q");
            }
            End::Signal(signal) => {
                terminal.signal(signal);
                terminal.signal(signal);
            }
            End::Closed => terminal.close(),
        }
        eprintln!("{end:?}");
        assert_eq!(terminal.status(), u32::try_from(status).unwrap());
        if !matches!(end, End::Closed) {
            terminal.wait_for_main_screen();
        }
        files.check(1);
    }
}

#[test]
fn lessons_and_recordings_restore_the_terminal() {
    let folder = TempDir::new().unwrap();
    let recording = folder.path().join("run.jsonl");
    let recording = recording.to_str().unwrap();
    let recorded = ["sim", "--replicas", "3", "--seed", "7", "--record", recording];
    assert!(Command::new(program_path()).args(recorded).status().unwrap().success());
    for (arguments, shown) in [(["learn", "1"], "step 1 of 7"), (["replay", recording], "RECORDED")]
    {
        for (signal, status) in SIGNALS {
            let mut terminal = in_terminal(&[arguments[0], arguments[1], "--theme", "dark"]);
            terminal.wait(shown);
            terminal.signal(signal);
            assert_eq!(terminal.status(), u32::try_from(status).unwrap(), "{arguments:?}");
            terminal.wait_for_main_screen();
        }
    }
}

/// Interrupts the program some time after it has this thread. Nothing shows its progress in a pipe, so an attempt
/// without any is repeated with twice the time. Returns the standard output and the standard error.
#[cfg(target_os = "linux")]
fn interrupt_after_progress(
    arguments: &[&str],
    thread_name: &str,
    has_progress: impl Fn(&str) -> bool,
) -> (String, String) {
    let mut delay = Duration::from_millis(500);
    loop {
        let process = Process::program(arguments);
        process.wait_for_thread(thread_name);
        thread::sleep(delay);
        process.signal(Signal::INT);
        let (exit, output, stderr) = process.end();
        assert_eq!(in_shell(exit), Some(130), "{stderr}");
        if has_progress(&output) {
            return (output, stderr);
        }
        assert!(delay < SHORT_TIMEOUT, "no progress within {delay:?}: {output}");
        delay *= 2;
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "long"]
fn long_an_interrupted_simulation_reports_its_progress() {
    for json in [false, true] {
        let mut arguments = vec!["sim", "--replicas", "3", "--seeds", "0..100_000_000"];
        arguments.extend(json.then_some("--json"));
        let has_runs = |output: &str| {
            !output.contains("\"schedules\":0,") && !output.contains("interrupted after 0 of")
        };
        let (output, stderr) = interrupt_after_progress(&arguments, "simulation", has_runs);
        assert_eq!(stderr, processes::advice_of_sim(), "{output}");
        if json {
            let output: Value = serde_json::from_str(&output).expect("an object");
            assert_eq!(
                (&output["verdict"], &output["requested"]),
                (&"interrupted".into(), &100_000_000.into())
            );
            assert!(output["schedules"].as_u64() > Some(0), "{output}");
        } else {
            assert!(output.starts_with("schedules "), "{output}");
            let last = output.lines().last().unwrap();
            assert!(last.starts_with("interrupted after "), "{last}");
            assert!(last.ends_with(" of 100,000,000 runs, no violation"), "{last}");
        }
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "long"]
fn long_an_interrupted_benchmark_prints_its_results_so_far() {
    for json in [false, true] {
        let mut arguments = vec!["bench", "--duration", "1h", "--warm-up", "0s"];
        arguments.extend(json.then_some("--json"));
        let has_answers = |output: &str| match serde_json::from_str::<Value>(output) {
            Ok(report) => report["commit_latency"]["p50"].as_f64() > Some(0.0),
            Err(_) => output.contains("fast "),
        };
        let (output, stderr) = interrupt_after_progress(&arguments, "signals", has_answers);
        assert_eq!(stderr, "", "{output}");
        if json {
            let output: Value = serde_json::from_str(&output).expect("an object");
            assert_eq!(output["interrupted"], true);
            let throughput = output["measured"]["throughput"].as_f64().expect("a number");
            let latency = output["measured"]["latency"]["max"].as_f64().expect("a number") / 1e6;
            // The throughput refers to the elapsed time, not to the planned hour. On a machine of any speed, many
            // concurrent commands then get more than one answer in the time of their slowest one.
            assert!(throughput * latency > 1.0, "{output}");
        } else {
            assert!(output.contains("\ncluster ") && output.contains("fast 100.0 %"), "{output}");
            assert!(output.lines().last().unwrap().starts_with("interrupted after "), "{output}");
        }
    }
    // During the warm-up, the benchmark has no results yet.
    let process = Process::program(&["bench", "--warm-up", "1h"]);
    process.wait_for_thread("signals");
    thread::sleep(Duration::from_secs(1));
    process.signal(Signal::TERM);
    let (exit, output, stderr) = process.end();
    assert_eq!((in_shell(exit), output.as_str()), (Some(143), ""));
    assert_eq!(stderr, "epaxos-tui: interrupted before the first result\n");
}

#[test]
fn a_replica_outlives_its_terminal_only_if_it_ignores_sighup() {
    let folder = TempDir::new().unwrap();
    let ports = Ports::reserve(3);
    let config = processes::config(folder.path(), "config.json", &ports.endpoints());
    for (before, signal) in [("", Signal::HUP), ("trap '' HUP;", Signal::TERM)] {
        let line =
            format!("{before} exec '{PROGRAM}' replica --id 0 --config '{}'", config.display());
        let mut command = Command::new("sh");
        let log = folder.path().join("log");
        let process = {
            command.args(["-c", &line]).stdin(Stdio::null()).stdout(Stdio::piped());
            command.stderr(fs::File::create(&log).unwrap());
            Process::with_streams(&mut command)
        };
        let output = || fs::read_to_string(&log).unwrap();
        wait_briefly("the replica listens", || output().contains(" listens at ").then_some(()));
        process.signal(Signal::HUP);
        if signal == Signal::TERM {
            thread::sleep(Duration::from_millis(300));
            process.signal(signal);
            process.signal(signal);
        }
        let start = Instant::now();
        let (exit, counters, _) = process.end();
        assert_eq!(exit.code(), Some(0), "{signal:?}");
        assert!(start.elapsed() < SHORT_TIMEOUT);
        assert!(counters.contains("\"replica\":\"R0\""), "{counters}");
        assert_eq!(counters.lines().count(), 1);
    }
}
