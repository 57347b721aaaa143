//! A cluster whose replicas are processes.

use std::path::PathBuf;
use std::process::Command;

use rustix::process::Signal;
use tempfile::TempDir;

use super::processes::{Process, config, program_path};
use epaxos_testkit::ports::Ports;

/// The ports, the folder and the configuration of a cluster, and those of its replicas that store their state there.
pub struct ProcessCluster {
    pub ports: Ports,
    pub folder: TempDir,
    pub config: PathBuf,
    /// Further options of each replica.
    options: &'static [&'static str],
    pub processes: Vec<Option<Process>>,
}

impl ProcessCluster {
    pub fn start(replicas: usize) -> Self {
        Self::start_with(replicas, &[])
    }

    pub fn start_with(replicas: usize, options: &'static [&'static str]) -> Self {
        let mut cluster = Self { options, ..Self::stopped(replicas) };
        cluster.found();
        cluster
    }

    /// Starts all replicas for the first time, and waits until they have met.
    pub fn found(&mut self) {
        (0..self.processes.len()).for_each(|id| self.start_replica(id));
        for process in self.processes.iter().flatten() {
            process.wait_for_line(" belongs to a cluster now");
        }
    }

    /// Returns a cluster whose replicas have not started.
    pub fn stopped(replicas: usize) -> Self {
        let (ports, folder) = (Ports::reserve(replicas), TempDir::new().expect("a folder"));
        let config = config(folder.path(), "config.json", &ports.endpoints());
        let processes = (0..replicas).map(|_| None).collect();
        Self { ports, folder, config, options: &[], processes }
    }

    pub fn endpoint(&self, id: usize) -> String {
        self.ports.endpoints().remove(id)
    }

    /// Returns a command of the program in the folder of the configuration.
    pub fn command(&self, line: &str) -> assert_cmd::Command {
        let mut command = assert_cmd::Command::new(program_path());
        command.current_dir(self.folder.path()).args(line.split(' '));
        command
    }

    pub fn process(&mut self, id: usize) -> &mut Process {
        self.processes[id].as_mut().expect("the replica runs")
    }

    pub fn signal(&self, id: usize, signal: Signal) {
        self.processes[id].as_ref().expect("the replica runs").signal(signal);
    }

    pub fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    pub fn start_replica(&mut self, id: usize) {
        let process = Process::durable_with(id, &self.config, &self.data(), self.options);
        self.processes[id] = Some(process);
    }

    /// Stops a replica with SIGTERM, and waits for its end.
    pub fn stop(&mut self, id: usize) {
        let mut process = self.processes[id].take().expect("the replica runs");
        process.signal(Signal::TERM);
        process.wait_for_end();
    }

    /// Kills a replica with SIGKILL.
    pub fn kill(&mut self, id: usize) {
        self.processes[id] = None;
    }

    pub fn kill_all(&mut self) {
        (0..self.processes.len()).for_each(|id| self.kill(id));
    }

    pub fn is_up(&self, id: usize) -> bool {
        self.processes[id].is_some()
    }

    /// Runs `epaxos-tui data` on the data folder. Returns its output and whether it succeeded.
    pub fn verify(&self) -> (String, bool) {
        let output = Command::new(program_path()).arg("data").arg(self.data()).output();
        let output = output.expect("the program runs");
        let text = [output.stdout, output.stderr].concat();
        (String::from_utf8(text).expect("text"), output.status.success())
    }
}
