//! Runs replicas and other commands as processes, and records their output.

#![expect(clippy::disallowed_methods, reason = "waits for processes")]

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, LazyLock, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use epaxos_core::sim::SLOW_BUILD;
use rustix::process::{Pid, Signal, kill_process};
use tokio::runtime::Runtime;
use tokio::signal::unix::SignalKind;

use epaxos_testkit::limits;
use epaxos_testkit::waiting::{SHORT_TIMEOUT, TIMEOUT, wait_for, wait_within};

/// The runtime of the clients that call processes.
pub static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime"));

/// Returns the status that a shell reports: 128 and the number of the signal, if one has ended the process.
pub fn in_shell(status: ExitStatus) -> Option<i32> {
    status.code().or(status.signal().map(|signal| 128 + signal))
}

/// Returns the path of the program, and applies the [`limits`] to the test that will wait for it.
pub fn program_path() -> &'static str {
    limits::apply();
    env!("CARGO_BIN_EXE_epaxos-tui")
}

/// Returns a `PATH` in which a shell finds the program by its name. Typed in full, its path would need quotes.
pub fn search_path() -> String {
    let folder = Path::new(program_path()).parent().expect("a folder");
    format!("{}:{}", folder.display(), std::env::var("PATH").unwrap_or_default())
}

/// Returns the standard error of a long `sim` without a violation: advice, unless the build is optimized.
pub fn advice_of_sim() -> String {
    SLOW_BUILD.map(|advice| format!("epaxos-tui: {advice}\n")).unwrap_or_default()
}

/// Writes a configuration with these endpoints and returns its path.
pub fn config(folder: &Path, name: &str, endpoints: &[String]) -> PathBuf {
    let listed: Vec<_> = endpoints
        .iter()
        .map(|endpoint| {
            let (host, port) = endpoint.rsplit_once(':').expect("host:port");
            serde_json::json!({"Host": host, "Port": port})
        })
        .collect();
    let file = folder.join(name);
    fs::write(&file, serde_json::json!({"Replicas": listed}).to_string()).expect("a file");
    file
}

/// A process. Dropping it kills the process.
pub struct Process {
    pub child: Child,
    stdout: Arc<Mutex<String>>,
    stderr: Arc<Mutex<String>>,
    /// The threads that read the output. They end after the process.
    readers: Vec<JoinHandle<()>>,
    /// The maximum time to wait for the process.
    timeout: Duration,
}

/// Collects the lines of a pipe in the background.
fn collect(pipe: impl Read + Send + 'static, text: Arc<Mutex<String>>) -> JoinHandle<()> {
    std::thread::spawn(move || {
        let (mut pipe, mut line) = (BufReader::new(pipe), Vec::new());
        while let Ok(1..) = pipe.read_until(b'\n', &mut line) {
            text.lock().unwrap().push_str(&String::from_utf8_lossy(&line));
            line.clear();
        }
    })
}

/// Sends a signal to a child that no one has waited for.
pub fn send(process: u32, signal: Signal) {
    let pid = Pid::from_raw(process.cast_signed()).expect("a process");
    kill_process(pid, signal).expect("the process exists");
}

/// Ensures that new programs receive SIGHUP, even if these tests ignore it (`nohup`): a signal with
/// a handler returns to its default in a new program.
pub fn stop_ignoring_sighup() {
    let _entered = RUNTIME.enter();
    drop(tokio::signal::unix::signal(SignalKind::hangup()).expect("the signal can have a handler"));
}

impl Process {
    /// Starts the replica `id`. `prefix` is a command that runs the program, or empty.
    pub fn start(prefix: &[&str], id: usize, config: &Path) -> Self {
        Self::start_with(prefix, id, config, &[])
    }

    /// Starts the replica `id`, which stores its state in `data`, and waits until it listens.
    pub fn durable(id: usize, config: &Path, data: &Path) -> Self {
        Self::durable_with(id, config, data, &[])
    }

    /// Like [`Process::durable`], with further options.
    pub fn durable_with(id: usize, config: &Path, data: &Path, options: &[&str]) -> Self {
        let data = ["--data".as_ref(), data.as_os_str()];
        let arguments: Vec<_> = data.into_iter().chain(options.iter().map(AsRef::as_ref)).collect();
        let process = Self::start_with(&[], id, config, &arguments);
        process.wait_for_line(" listens at ");
        process
    }

    /// Starts the replica `id` with further arguments. Without `--data`, it keeps its state in memory.
    pub fn start_with(prefix: &[&str], id: usize, config: &Path, arguments: &[&OsStr]) -> Self {
        let program = env!("CARGO_BIN_EXE_epaxos-tui");
        let words = prefix.iter().copied().chain([program]);
        let words: Vec<_> = words.collect();
        let mut command = Command::new(words[0]);
        command
            .args(&words[1..])
            .args(["replica", "--id", &id.to_string(), "--config"])
            .arg(config)
            .args(arguments)
            .args((!arguments.contains(&"--data".as_ref())).then_some("--in-memory"));
        Self::spawn(&mut command)
    }

    /// Starts any command.
    pub fn spawn(command: &mut Command) -> Self {
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Self::with_streams(command).within(TIMEOUT)
    }

    fn within(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Starts a command that has its streams, and records the outputs that are piped.
    pub fn with_streams(command: &mut Command) -> Self {
        limits::apply();
        stop_ignoring_sighup();
        let mut child = command.spawn().expect("the program starts");
        let (stdout, stderr) = (Arc::default(), Arc::default());
        let mut readers = Vec::new();
        readers.extend(child.stdout.take().map(|pipe| collect(pipe, Arc::clone(&stdout))));
        readers.extend(child.stderr.take().map(|pipe| collect(pipe, Arc::clone(&stderr))));
        Self { child, stdout, stderr, readers, timeout: SHORT_TIMEOUT }
    }

    /// Starts the program with these arguments.
    pub fn program(arguments: &[&str]) -> Self {
        Self::spawn(Command::new(env!("CARGO_BIN_EXE_epaxos-tui")).args(arguments))
            .within(SHORT_TIMEOUT)
    }

    /// Returns what the process has written to standard output.
    pub fn stdout(&self) -> String {
        self.stdout.lock().unwrap().clone()
    }

    /// Waits until the process exits. Returns its status, its standard output and its standard error.
    pub fn end(mut self) -> (ExitStatus, String, String) {
        (self.wait_for_end(), self.stdout(), self.stderr())
    }

    /// Waits until the process has a thread with this name.
    pub fn wait_for_thread(&self, name: &str) {
        let tasks = format!("/proc/{}/task", self.child.id());
        let named = |task: fs::DirEntry| {
            fs::read_to_string(task.path().join("comm")).is_ok_and(|own| own.trim() == name)
        };
        wait_within(self.timeout, &format!("the thread {name} exists"), || {
            fs::read_dir(&tasks).ok()?.flatten().any(named).then_some(())
        });
    }

    /// Starts the replica `id` and waits until it listens.
    pub fn listening(id: usize, config: &Path) -> Self {
        let process = Self::start(&[], id, config);
        process.wait_for_line(" listens at ");
        process
    }

    /// Returns what the process has written to standard error.
    pub fn stderr(&self) -> String {
        self.stderr.lock().unwrap().clone()
    }

    /// Stops the process, and returns the counters that it prints.
    pub fn counters(&mut self) -> serde_json::Value {
        self.signal(Signal::INT);
        wait_for("the counters", || serde_json::from_str(&self.stdout.lock().unwrap()).ok())
    }

    /// Waits until the process has written a line that contains `part`.
    pub fn wait_for_line(&self, part: &str) {
        let deadline = Instant::now() + self.timeout;
        while !self.stderr().contains(part) {
            assert!(Instant::now() < deadline, "no {part:?} in:\n{}", self.stderr());
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits until the process exits on its own. Its output is complete then.
    pub fn wait_for_end(&mut self) -> ExitStatus {
        let deadline = Instant::now() + self.timeout;
        loop {
            if let Some(status) = self.child.try_wait().expect("the status is available") {
                for reader in self.readers.drain(..) {
                    reader.join().expect("a reader does not panic");
                }
                return status;
            }
            assert!(Instant::now() < deadline, "the process still runs:\n{}", self.stderr());
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Whether the process runs.
    pub fn is_running(&mut self) -> bool {
        self.child.try_wait().expect("the status is available").is_none()
    }

    pub fn signal(&self, signal: Signal) {
        send(self.child.id(), signal);
    }

    /// Kills the process and waits for its end.
    pub fn kill(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}
