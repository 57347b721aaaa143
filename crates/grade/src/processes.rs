//! Runs external replicas as processes, started by a command of the user.

#![expect(clippy::disallowed_methods, reason = "waits for processes")]

mod crash;
mod error_output;
mod excerpt;
mod log;
mod shell_command;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde_json::json;

use crate::permissions::Rights;
use crate::processes::error_output::ErrorOutput;
use crate::processes::log::Log;
use crate::processes::shell_command::fill_in;
use crate::supervisor::supervised;
use epaxos_files::config::Endpoint;
use epaxos_files::output::temporary_folder;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The command that starts one replica.
#[derive(Clone, Debug)]
pub struct StartCommand {
    /// The line for the shell, with the placeholders `{id}`, `{config}` and `{folder}`.
    pub line: OsString,
    /// The working folder. `None` means the one of this process.
    pub folder: Option<PathBuf>,
    /// What the replica may use. `None` means all that this process may.
    pub rights: Option<Arc<Rights>>,
}

impl StartCommand {
    /// Returns a command with the rights of this process.
    pub fn new(line: OsString, folder: Option<PathBuf>) -> Self {
        Self { line, folder, rights: None }
    }
}

/// Tells the user why a start takes long.
pub(crate) type Notify<'a> = &'a dyn Fn(&str);

/// The processes of one cluster. Dropping it kills them.
#[derive(Debug)]
pub(crate) struct Processes {
    command: StartCommand,
    /// The endpoint of each replica.
    endpoints: Vec<Endpoint>,
    /// The folder of their configuration files.
    folder: PathBuf,
    /// The file for the output of each. Without them, only the end of the error output is kept.
    logs: Vec<Log>,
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
    /// Writes the configuration of each replica, without starting any.
    pub(crate) fn new(
        command: &StartCommand,
        configurations: &[Vec<Endpoint>],
        logs: Option<&Path>,
    ) -> Result<Self, String> {
        let program = std::env::current_exe();
        let program = program.map_err(|error| format!("cannot find this program: {error}"))?;
        let folder = temporary_folder(&format!("epaxos-grade-{}-", std::process::id()));
        let temporary = std::env::temp_dir();
        let failed = |error| format!("cannot write to {}: {error}", temporary.display());
        // The path is absolute, so the command may change its working directory before it reads the configuration.
        let folder = folder.map_err(failed)?.keep();
        running().folders.insert(folder.clone());
        for (id, endpoints) in configurations.iter().enumerate() {
            let listed = endpoints.iter().map(|endpoint| {
                // The original format has ports as strings, and its readers expect them.
                json!({"Host": endpoint.host, "Port": endpoint.port.to_string()})
            });
            let config = json!({"Replicas": listed.collect::<Vec<_>>()});
            let file = folder.join(format!("{id}.json"));
            fs::write(file, format!("{config:#}\n")).map_err(failed)?;
            fs::create_dir(folder.join(id.to_string())).map_err(failed)?;
        }
        let mut processes = Self {
            command: command.clone(),
            endpoints: configurations.iter().enumerate().map(|(id, all)| all[id].clone()).collect(),
            folder,
            logs: Vec::new(),
            program,
            running: configurations.iter().map(|_| None).collect(),
        };
        if let Some(logs) = logs {
            let failed = |error| format!("cannot write to {}: {error}", logs.display());
            processes.logs = create_logs(logs, configurations.len()).map_err(failed)?;
        }
        Ok(processes)
    }

    /// Starts the replicas that do not run yet, and waits until all listen. The first one starts alone,
    /// because its command may build the program for all.
    pub(crate) fn start_all(&mut self, notify: Notify) -> Result<(), String> {
        let mut all = ReplicaId::all(self.endpoints.len());
        for id in all.clone() {
            if !self.is_up(id) {
                self.spawn(id)?;
                if id == ReplicaId(0) {
                    self.wait_until_listening(id, notify)?;
                }
            }
        }
        all.try_for_each(|id| self.wait_until_listening(id, notify))
    }

    /// Starts some replicas of a program that is built. Returns whether they listen soon.
    pub(crate) fn start_some(&mut self, replicas: ReplicaSet) -> Result<bool, String> {
        replicas.iter().try_for_each(|id| self.spawn(id))?;
        let deadline = Instant::now() + USUAL_START;
        while !replicas.iter().all(|id| is_listening(&self.endpoints[id.index()].to_string())) {
            if Instant::now() > deadline {
                return Ok(false);
            }
            std::thread::sleep(START_POLL);
        }
        Ok(true)
    }

    /// Starts a replica, and waits until it listens at its endpoint.
    pub(crate) fn start(&mut self, id: ReplicaId) -> Result<(), String> {
        self.spawn(id)?;
        // The error of a command has one line.
        self.wait_until_listening(id, &|_| ()).map_err(|error| error.replace("\n   ", ""))
    }

    fn spawn(&mut self, id: ReplicaId) -> Result<(), String> {
        let endpoint = self.endpoints[id.index()].to_string();
        if is_listening(&endpoint) {
            return Err(format!(
                "{id} cannot start, because {endpoint} is already in use; stop the process that \
                 listens there, perhaps a replica of an earlier run"
            ));
        }
        let filled = self.line(id);
        let line = filled.display();
        let failed = |error: std::io::Error| format!("cannot start {id} as \"{line}\": {error}");
        let rights = self.command.rights.as_deref();
        let prefix = rights.map(|rights| rights.command_prefix(&self.program, &self.folder));
        let shell = ["sh".as_ref(), "-c".as_ref(), filled.as_os_str()];
        let words = prefix.iter().flatten().map(OsString::as_os_str).chain(shell);
        let mut command = supervised(&self.program, &words.collect::<Vec<_>>());
        if let Some(rights) = rights {
            command.env_clear().envs(rights.variables.iter().cloned());
        }
        if let Some(folder) = &self.command.folder {
            command.current_dir(folder);
        }
        command.envs(without_http_proxy(&self.endpoints[id.index()].host));
        let log = self.logs.get(id.index());
        let (reader, writer) = std::io::pipe().map_err(failed)?;
        let lab = self.command.folder.as_deref().unwrap_or(Path::new("."));
        let errors = ErrorOutput::follow(reader, log.cloned(), lab).map_err(failed)?;
        let output = log.map(Log::pipe).transpose().map_err(failed)?;
        command.stdout(output.map_or_else(Stdio::null, Stdio::from)).stderr(writer);
        let mut child = command.spawn().map_err(failed)?;
        let pipe = child.stdin.take();
        running().supervisors.extend(pipe.map(|pipe| (child.id(), pipe)));
        self.running[id.index()] = Some(Process { child, errors });
        Ok(())
    }

    /// Returns the shell command that starts a replica.
    fn line(&self, id: ReplicaId) -> OsString {
        let config = self.folder.join(format!("{}.json", id.index()));
        let own = self.folder.join(id.index().to_string());
        let values = [
            ("{id}", OsString::from(id.index().to_string())),
            ("{config}", config.into_os_string()),
            ("{folder}", own.into_os_string()),
        ];
        fill_in(&self.command.line, &values)
    }

    fn wait_until_listening(&mut self, id: ReplicaId, notify: Notify) -> Result<(), String> {
        let endpoint = self.endpoints[id.index()].to_string();
        let Some(process) = &mut self.running[id.index()] else { return Ok(()) };
        let began = Instant::now();
        let mut next_notice = USUAL_START;
        while !is_listening(&endpoint) {
            let waited = began.elapsed();
            if waited > next_notice {
                next_notice += NOTICE_EVERY;
                let last = process.errors.lines().pop().map(|line| format!(": {line}"));
                let seconds = waited.as_secs();
                notify(&format!(
                    "{id} is building or starting ({seconds} s){}",
                    last.unwrap_or_default()
                ));
            }
            let is_silent = process.errors.silence().min(waited) > START_LIMIT;
            let is_late = is_silent && !process.errors.is_building() || waited > BUILD_LIMIT;
            let failure = match process.child.try_wait() {
                Ok(Some(status)) => format!("has ended: {status}"),
                _ if is_late => {
                    format!("did not listen at {endpoint} within {} seconds", waited.as_secs())
                }
                _ => {
                    std::thread::sleep(START_POLL);
                    continue;
                }
            };
            kill(process);
            let errors = process.errors.of_failed_start();
            self.running[id.index()] = None;
            return Err(format!(
                "{id}, started as \"{}\", {failure}{errors}",
                self.command.line.display()
            ));
        }
        Ok(())
    }

    /// Kills a replica immediately.
    pub(crate) fn kill(&mut self, id: ReplicaId) -> Result<(), String> {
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
    pub(crate) fn is_up(&self, id: ReplicaId) -> bool {
        self.running[id.index()].is_some()
    }

    /// Returns the first replica that exited without being killed.
    pub(crate) fn exited(&mut self) -> Option<ReplicaId> {
        let ended = |process: &mut Option<Process>| {
            process.as_mut().is_some_and(|it| matches!(it.child.try_wait(), Ok(Some(_))))
        };
        self.running.iter_mut().position(ended).map(ReplicaId::from_index)
    }

    /// Returns why a replica has exited according to its error output, as the end of a sentence.
    pub(super) fn last_errors(&self, id: ReplicaId) -> String {
        self.running[id.index()].as_ref().map(|it| it.errors.last_words()).unwrap_or_default()
    }

    /// Like [`Self::last_errors`] for a replica that has not come to serve, with the output on lines of its own.
    pub(super) fn start_errors(&self, id: ReplicaId) -> String {
        let process = self.running[id.index()].as_ref();
        process.map(|process| process.errors.of_failed_start()).unwrap_or_default()
    }

    /// Returns the last lines that a replica has written to its error output so far.
    pub(super) fn errors(&self, id: ReplicaId) -> Vec<String> {
        let process = self.running.get(id.index()).and_then(Option::as_ref);
        process.map(|process| process.errors.lines()).unwrap_or_default()
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        self.running.iter_mut().flatten().for_each(kill);
        self.logs.iter().for_each(Log::finish);
        // A leftover folder does no harm.
        fs::remove_dir_all(&self.folder).ok();
        running().folders.remove(&self.folder);
    }
}

fn create_logs(folder: &Path, replicas: usize) -> std::io::Result<Vec<Log>> {
    fs::create_dir_all(folder)?;
    let file = |id| folder.join(format!("replica-{id}.log"));
    let create = |id| File::options().create(true).append(true).open(file(id)).map(Log::new);
    (0..replicas).map(create).collect()
}

/// Returns the variables that make gRPC dial local endpoints directly. The libraries of Python and
/// C++ would send even those to an HTTP proxy, which a build may still need for its downloads.
fn without_http_proxy(host: &str) -> impl Iterator<Item = (&'static str, OsString)> {
    let inherited = ["no_proxy", "NO_PROXY"].into_iter().find_map(std::env::var_os);
    ["no_proxy", "NO_PROXY", "no_grpc_proxy"].into_iter().map(move |name| {
        let mut hosts = std::env::var_os(name).or(inherited.clone()).unwrap_or_default();
        if hosts != "*" {
            let separator = if hosts.is_empty() { "" } else { "," };
            hosts.push(format!("{separator}127.0.0.1,localhost,{host}"));
        }
        (name, hosts)
    })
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

fn is_listening(endpoint: &str) -> bool {
    let addresses = endpoint.to_socket_addrs().into_iter().flatten();
    addresses.into_iter().any(|address| TcpStream::connect_timeout(&address, START_POLL).is_ok())
}

/// The time within which a replica listens, unless it builds or waits for something.
const USUAL_START: Duration = Duration::from_secs(3);

const NOTICE_EVERY: Duration = Duration::from_secs(10);

/// The time limit for a silent replica to listen at its endpoint.
const START_LIMIT: Duration = Duration::from_secs(30);

/// The same for one that keeps writing to its error output, or has announced a build there.
const BUILD_LIMIT: Duration = Duration::from_mins(5);

/// The interval between two connection attempts.
const START_POLL: Duration = Duration::from_millis(20);
