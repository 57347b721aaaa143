//! A supervisor process: it ends a command when the program that started it ends, for whatever
//! reason.
//!
//! A killed process cannot kill its children. So this program does not start a replica itself. It
//! starts a supervisor, and the supervisor starts the replica in a new process group. This program
//! keeps a pipe to the standard input of the supervisor. When this program ends, the system closes
//! the pipe, and the supervisor kills the process group.

use std::ffi::{OsStr, OsString};
use std::io::{self, Read};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;

use anyhow::{Context, anyhow};
use rustix::process::{Pid, Signal, kill_process_group};

/// Returns the command line that starts a supervisor for `command`. `program` is the path of this
/// program.
///
/// The caller must keep the standard input of the supervisor open for as long as `command` may run.
/// The supervisor has its own process group: Ctrl-C in the terminal would otherwise end the
/// supervisor, and `command` would continue.
pub(crate) fn supervised(program: &Path, command: &[&OsStr]) -> Command {
    let mut supervisor = Command::new(program);
    supervisor.arg("supervise").arg("--").args(command).stdin(Stdio::piped()).process_group(0);
    supervisor
}

/// Runs this process as the supervisor of a command: it waits until the command ends or standard
/// input closes. Then it exits with the status of the command.
pub fn run(command: &[OsString]) -> anyhow::Result<()> {
    let (program, arguments) = command.split_first().context("the command is missing")?;
    let mut supervised = Command::new(program);
    supervised.args(arguments).stdin(Stdio::null()).process_group(0);
    let name = program.to_string_lossy();
    let mut child = supervised.spawn().with_context(|| format!("cannot start \"{name}\""))?;
    let group = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
    let group = group.context("a process has a positive number")?;
    let held = thread::Builder::new().spawn(move || {
        wait_for_end(io::stdin());
        kill_process_group(group, Signal::KILL).ok();
    });
    if let Err(error) = held {
        end(&mut child, group);
        return Err(anyhow!("cannot start a thread: {error}"));
    }
    let status = child.wait().context("cannot wait for a process")?;
    // Its remaining child processes end with it.
    kill_process_group(group, Signal::KILL).ok();
    std::process::exit(code(status));
}

fn end(child: &mut Child, group: Pid) {
    kill_process_group(group, Signal::KILL).ok();
    child.wait().ok();
}

fn wait_for_end(mut input: impl Read) {
    let mut bytes = [0; 64];
    loop {
        match input.read(&mut bytes) {
            Ok(0) => return,
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return,
        }
    }
}

/// Returns the exit status in the convention of shells.
fn code(status: ExitStatus) -> i32 {
    status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(1)
}
