//! Runs external replicas as processes, started by a command of the user.

#![expect(clippy::disallowed_methods, reason = "waits for processes")]

mod error_output;
mod filling;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde_json::json;

use crate::config::Endpoint;
use crate::grade::processes::error_output::ErrorOutput;
use crate::grade::processes::filling::fill_in;
use crate::grade::proxies::configuration;
use crate::grade::supervisor::supervised;
use epaxos_protocol::id::ReplicaId;

/// The command that starts one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartCommand {
    /// The line for the shell, with the placeholders `{id}`, `{config}` and `{folder}`.
    pub line: OsString,
    /// The working folder. `None` means the one of this process.
    pub folder: Option<PathBuf>,
}

/// The processes of one cluster. Dropping it kills them.
#[derive(Debug)]
pub struct Processes {
    command: StartCommand,
    /// The endpoint of each replica.
    endpoints: Vec<Endpoint>,
    /// The folder of their configuration files.
    folder: PathBuf,
    /// The folder for their output. `None` discards all but the end of the error output.
    logs: Option<PathBuf>,
    /// The program that runs as the supervisor, which is this one.
    program: PathBuf,
    running: Vec<Option<Process>>,
}

/// The supervisor of a replica.
#[derive(Debug)]
struct Process {
    child: Child,
    errors: ErrorOutput,
}

impl Processes {
    /// Writes the configurations without starting any replica. Each configuration lists the proxies
    /// in place of the other replicas.
    pub fn new(
        command: &StartCommand,
        endpoints: &[Endpoint],
        proxies: &[Endpoint],
        logs: Option<&Path>,
    ) -> Result<Self, String> {
        let program = std::env::current_exe();
        let program = program.map_err(|error| format!("cannot find this program: {error}"))?;
        let number = CLUSTERS.fetch_add(1, Ordering::Relaxed);
        let folder = format!("epaxos-grade-{}-{number}", std::process::id());
        let folder = std::env::temp_dir().join(folder);
        let failed = |error| format!("cannot write to {}: {error}", folder.display());
        // The command may change its working directory before it reads the configuration.
        let folder = std::path::absolute(&folder).map_err(failed)?;
        let failed = |error| format!("cannot write to {}: {error}", folder.display());
        running().folders.insert(folder.clone());
        // An earlier process with the same id may have left files.
        fs::remove_dir_all(&folder).ok();
        fs::create_dir_all(&folder).map_err(failed)?;
        if let Some(logs) = logs {
            fs::create_dir_all(logs).map_err(failed)?;
        }
        for id in 0..endpoints.len() {
            let listed = configuration(id, endpoints, proxies).into_iter().map(|endpoint| {
                // The original format has ports as strings, and its readers expect them.
                json!({"Host": endpoint.host, "Port": endpoint.port.to_string()})
            });
            let config = json!({"Replicas": listed.collect::<Vec<_>>()});
            let file = folder.join(format!("{id}.json"));
            fs::write(file, format!("{config:#}\n")).map_err(failed)?;
            fs::create_dir(folder.join(id.to_string())).map_err(failed)?;
        }
        Ok(Self {
            command: command.clone(),
            endpoints: endpoints.to_vec(),
            folder,
            logs: logs.map(Path::to_owned),
            program,
            running: endpoints.iter().map(|_| None).collect(),
        })
    }

    /// Starts a replica, and waits until it listens at its endpoint.
    pub fn start(&mut self, id: ReplicaId) -> Result<(), String> {
        let endpoint = self.endpoints[id.index()].to_string();
        if is_listening(&endpoint) {
            return Err(format!(
                "{id} cannot start, because {endpoint} is already in use; stop the process that \
                 listens there, perhaps a replica of an earlier run"
            ));
        }
        let config = self.folder.join(format!("{}.json", id.index()));
        let own = self.folder.join(id.index().to_string());
        let values = [
            ("{id}", OsString::from(id.index().to_string())),
            ("{config}", config.into_os_string()),
            ("{folder}", own.into_os_string()),
        ];
        let filled = fill_in(&self.command.line, &values);
        let line = filled.display();
        let log = || {
            let file = self.logs.as_ref().map(|it| it.join(format!("replica-{}.log", id.index())));
            file.map(|file| File::options().create(true).append(true).open(file)).transpose()
        };
        let failed = |error: std::io::Error| format!("cannot start {id} as \"{line}\": {error}");
        let mut command = supervised(&self.program, &["sh".as_ref(), "-c".as_ref(), &filled]);
        if let Some(folder) = &self.command.folder {
            command.current_dir(folder);
        }
        let (reader, writer) = std::io::pipe().map_err(failed)?;
        let errors = ErrorOutput::follow(reader, log().map_err(failed)?).map_err(failed)?;
        command.stdout(log().map_err(failed)?.map_or_else(Stdio::null, Stdio::from)).stderr(writer);
        let mut child = command.spawn().map_err(failed)?;
        // The command keeps the pipe of the error output open.
        drop(command);
        let pipe = child.stdin.take();
        running().supervisors.extend(pipe.map(|pipe| (child.id(), pipe)));
        let mut process = Process { child, errors };
        let deadline = Instant::now() + START_LIMIT;
        while !is_listening(&endpoint) {
            let failure = match process.child.try_wait() {
                Ok(Some(status)) => Some(format!("has ended: {status}")),
                _ => (Instant::now() > deadline).then(|| {
                    format!("did not listen at {endpoint} within {} seconds", START_LIMIT.as_secs())
                }),
            };
            if let Some(failure) = failure {
                kill(&mut process);
                let errors = process.errors.last_lines();
                return Err(format!("{id}, started as \"{line}\", {failure}{errors}"));
            }
            std::thread::sleep(START_POLL);
        }
        self.running[id.index()] = Some(process);
        Ok(())
    }

    /// Kills a replica immediately.
    pub fn kill(&mut self, id: ReplicaId) -> Result<(), String> {
        let child = self.running[id.index()].take();
        kill(&mut child.ok_or_else(|| format!("{id} is already down"))?);
        // The system may close the socket a moment later.
        let (endpoint, deadline) =
            (self.endpoints[id.index()].to_string(), Instant::now() + START_LIMIT);
        while is_listening(&endpoint) && Instant::now() < deadline {
            std::thread::sleep(START_POLL);
        }
        Ok(())
    }

    /// Returns whether a replica was started and not killed.
    pub fn is_up(&self, id: ReplicaId) -> bool {
        self.running[id.index()].is_some()
    }

    /// Returns the first replica that exited without being killed.
    pub fn exited(&mut self) -> Option<ReplicaId> {
        let ended = |process: &mut Option<Process>| {
            process.as_mut().is_some_and(|it| matches!(it.child.try_wait(), Ok(Some(_))))
        };
        self.running.iter_mut().position(ended).map(ReplicaId::from_index)
    }

    /// Returns the last lines of the error output of a replica that has exited, as the end of a
    /// sentence.
    pub(super) fn last_errors(&self, id: ReplicaId) -> String {
        self.running[id.index()].as_ref().map(|it| it.errors.last_lines()).unwrap_or_default()
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        self.running.iter_mut().flatten().for_each(kill);
        // A leftover folder does no harm.
        fs::remove_dir_all(&self.folder).ok();
        running().folders.remove(&self.folder);
    }
}

/// Kills a process and all its descendants, and waits for its end.
fn kill(Process { child, errors }: &mut Process) {
    let pipe = running().supervisors.remove(&child.id());
    drop(pipe);
    child.wait().ok();
    errors.finish();
}

/// Kills all replicas of all clusters and removes their configurations, before the program exits.
pub fn kill_all() {
    let Running { supervisors, folders } = std::mem::take(&mut *running());
    drop(supervisors);
    for folder in folders {
        // A leftover folder does no harm.
        fs::remove_dir_all(folder).ok();
    }
}

/// The resources that must not outlive the program.
#[derive(Debug, Default)]
struct Running {
    /// The pipe to the supervisor of each process, by process id. Closing it kills the process.
    supervisors: BTreeMap<u32, ChildStdin>,
    /// The folders of configuration files.
    folders: BTreeSet<PathBuf>,
}

/// Locks the running resources.
fn running() -> MutexGuard<'static, Running> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

static RUNNING: Mutex<Running> =
    Mutex::new(Running { supervisors: BTreeMap::new(), folders: BTreeSet::new() });

/// The number of clusters that this process has created.
static CLUSTERS: AtomicU64 = AtomicU64::new(0);

fn is_listening(endpoint: &str) -> bool {
    let addresses = endpoint.to_socket_addrs().into_iter().flatten();
    addresses.into_iter().any(|address| TcpStream::connect_timeout(&address, START_POLL).is_ok())
}

/// The time limit for a replica to listen at its endpoint.
const START_LIMIT: Duration = Duration::from_secs(30);

/// The interval between two connection attempts.
const START_POLL: Duration = Duration::from_millis(20);
