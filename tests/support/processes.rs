//! Runs replicas as separate processes and records their output.

#![expect(clippy::disallowed_methods, reason = "waits for processes")]
#![allow(dead_code, reason = "each test uses a part")]

use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

pub use super::waiting::{TIMEOUT, wait_for};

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
    std::fs::write(&file, serde_json::json!({"Replicas": listed}).to_string()).expect("a file");
    file
}

/// A replica process. Dropping it kills the process.
pub struct Process {
    child: Child,
    stdout: Arc<Mutex<String>>,
    stderr: Arc<Mutex<String>>,
    /// The threads that read the output. They end after the process.
    readers: Vec<JoinHandle<()>>,
}

/// Collects the lines of a pipe in the background. Returns them and the thread.
fn collect(pipe: impl Read + Send + 'static) -> (Arc<Mutex<String>>, JoinHandle<()>) {
    let all = Arc::new(Mutex::new(String::new()));
    let collected = all.clone();
    let reader = std::thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            let mut all = all.lock().unwrap();
            all.push_str(&line);
            all.push('\n');
        }
    });
    (collected, reader)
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

    /// Starts the replica `id` with further arguments.
    pub fn start_with(prefix: &[&str], id: usize, config: &Path, arguments: &[&OsStr]) -> Self {
        let program = env!("CARGO_BIN_EXE_epaxos-tui");
        let words = prefix.iter().copied().chain([program]);
        let words: Vec<_> = words.collect();
        let mut command = Command::new(words[0]);
        command
            .args(&words[1..])
            .args(["replica", "--id", &id.to_string(), "--config"])
            .arg(config)
            .args(arguments);
        Self::spawn(&mut command)
    }

    /// Starts any command.
    pub fn spawn(command: &mut Command) -> Self {
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the program starts");
        let (stdout, stdout_reader) = collect(child.stdout.take().expect("a pipe"));
        let (stderr, stderr_reader) = collect(child.stderr.take().expect("a pipe"));
        Self { child, stdout, stderr, readers: vec![stdout_reader, stderr_reader] }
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
        self.signal("INT");
        wait_for("the counters", || serde_json::from_str(&self.stdout.lock().unwrap()).ok())
    }

    /// Waits until the process has written a line that contains `part`.
    pub fn wait_for_line(&self, part: &str) {
        let deadline = Instant::now() + TIMEOUT;
        while !self.stderr().contains(part) {
            assert!(Instant::now() < deadline, "no {part:?} in:\n{}", self.stderr());
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Waits until the process exits on its own. Its output is complete then.
    pub fn wait_for_end(&mut self) -> ExitStatus {
        let deadline = Instant::now() + TIMEOUT;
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

    /// Sends a signal to the process, by name.
    pub fn signal(&self, name: &str) {
        let (signal, id) = (format!("-{name}"), self.child.id().to_string());
        let sent = Command::new("kill").args([signal, id]).status();
        assert!(sent.expect("kill runs").success());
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
