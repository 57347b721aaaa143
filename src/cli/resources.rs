//! Checks the limits of the process before a command starts. Libraries panic if they cannot start a
//! thread or open a file. These checks report the missing resource first.

use std::fs;
use std::num::NonZero;
use std::sync::mpsc::channel;
use std::thread;

use anyhow::{Context, anyhow};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::runtime;
use tokio::runtime::Runtime;

use epaxos_protocol::terms::id::REPLICAS_MAX;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::{ClusterOptions, StartError};

/// A cluster that the limits of the process permit, before its start.
pub(super) struct ClusterRoom {
    pub options: ClusterOptions,
    /// The number of files that were open before the cluster.
    other_files: u64,
}

impl ClusterRoom {
    /// Fails unless the process can run the cluster, and start `threads` more threads.
    pub(crate) fn require(options: &ClusterOptions, threads: usize) -> anyhow::Result<Self> {
        require_growing(options.replicas, options.data.is_some(), threads)?;
        Ok(Self { options: options.clone(), other_files: open_files() })
    }

    /// Starts the cluster. It refuses a `resize` for which the process cannot open enough files.
    pub(crate) fn start(&self) -> Result<LiveCluster, StartError> {
        let other_files = self.other_files;
        let has_data = self.options.data.is_some();
        let check = move |replicas| {
            allow_files(other_files + embedded_files(replicas, has_data))
                .map_err(|error| error.to_string())
        };
        Ok(LiveCluster::start(&self.options, false)?.with_room_check(check))
    }
}

/// Like [`require`], for a cluster in this process. Also allows the files of the largest cluster, as far as
/// the system does: a data folder or a recording may have more members than it began with.
pub(super) fn require_growing(
    replicas: usize,
    has_data: bool,
    threads: usize,
) -> anyhow::Result<()> {
    require(embedded_files(replicas, has_data), threads)?;
    let largest = open_files() + embedded_files(REPLICAS_MAX, has_data);
    let permitted = getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX);
    allow_files(largest.min(permitted)).ok();
    Ok(())
}

/// Creates a runtime with one thread per processor, for a command that opens `files` files.
pub(crate) fn runtime(files: u64) -> anyhow::Result<Runtime> {
    require(files, processors())?;
    runtime::Builder::new_multi_thread().enable_all().build().context("cannot start a runtime")
}

/// Creates a runtime on the caller's thread, for a command that opens `files` files.
pub(crate) fn runtime_here(files: u64) -> anyhow::Result<Runtime> {
    require(files, 0)?;
    runtime::Builder::new_current_thread().enable_all().build().context("cannot start a runtime")
}

/// Creates the runtime of a screen. A second thread runs the timers, so that a screen with a backlog
/// of reports still notices when a frame is due.
pub(crate) fn screen_runtime() -> anyhow::Result<Runtime> {
    let runtime = runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    runtime.context("cannot start a runtime")
}

/// Returns the number of threads that can run in parallel.
pub(crate) fn processors() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Fails unless the process can open `files` more files and start `threads` more threads.
pub(crate) fn require(files: u64, threads: usize) -> anyhow::Result<()> {
    allow_files(files + open_files())?;
    require_threads(threads + OWN_THREADS)
}

/// Returns the number of files that a cluster in this process opens: per replica, one listener, and
/// both ends of its links and of a client connection, and the files of its data folder.
pub(super) fn embedded_files(replicas: usize, has_data: bool) -> u64 {
    let replicas = replicas as u64;
    let stored = if has_data { DATA_FILES * replicas } else { 0 };
    OWN_FILES + 2 * replicas + 2 * replicas * replicas + stored
}

/// Returns the number of files for replicas in other processes: per link, a listener and two
/// connections; per replica, a client connection, a reserved port, three pipes and a log.
pub(super) fn external_files(replicas: usize) -> u64 {
    let replicas = replicas as u64;
    OWN_FILES + 3 * replicas * replicas.saturating_sub(1) + 6 * replicas
}

/// Returns the number of files that one replica of a cluster of `replicas` opens.
pub(crate) fn replica_files(replicas: usize) -> u64 {
    OWN_FILES + DATA_FILES + 2 * replicas as u64
}

/// Returns the number of files that a client of `replicas` opens.
pub(crate) fn client_files(replicas: usize) -> u64 {
    OWN_FILES + replicas as u64
}

/// Raises the limit of open files to `needed`, unless it is higher.
fn allow_files(needed: u64) -> anyhow::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    let Some(current) = limit.current.filter(|current| *current < needed) else { return Ok(()) };
    let raised = Rlimit { current: Some(needed), maximum: limit.maximum };
    if setrlimit(Resource::Nofile, raised).is_ok() {
        return Ok(());
    }
    Err(anyhow!(
        "this process may open {current} files and needs {needed}: too many open files; raise the \
         limit with 'ulimit -n {needed}'"
    ))
}

/// Returns the number of open files, such as those of another cluster or inherited ones.
fn open_files() -> u64 {
    fs::read_dir("/dev/fd").map_or(0, |files| files.count() as u64)
}

/// Starts `needed` threads at the same time, and ends them, to test the limit.
fn require_threads(needed: usize) -> anyhow::Result<()> {
    let mut kept = Vec::new();
    let mut threads = Vec::new();
    let mut failure = None;
    for _ in 0..needed {
        let (keep, end) = channel::<()>();
        match thread::Builder::new().spawn(move || end.recv().is_ok()) {
            Ok(thread) => {
                kept.push(keep);
                threads.push(thread);
            }
            Err(error) => {
                failure = Some(error);
                break;
            }
        }
    }
    let started = threads.len();
    drop(kept);
    for thread in threads {
        drop(thread.join());
    }
    match failure {
        None => Ok(()),
        Some(error) => Err(anyhow!(
            "this process may start {started} threads and needs {needed} ({error}); raise the \
             limit of processes ('ulimit -u') or of memory ('ulimit -v')"
        )),
    }
}

/// The number of files that every command opens: timers and signals of the runtime, input and
/// output.
const OWN_FILES: u64 = 24;

/// The number of files that a replica opens in a data folder: two journals, two checkpoints, and the folder.
const DATA_FILES: u64 = 5;

/// The number of threads besides those of a runtime: for the log, the printer and signals.
const OWN_THREADS: usize = 4;
