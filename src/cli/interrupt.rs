//! Signals that ask the process to end.
//!
//! Each subcommand reacts differently: it finishes writing its files, restores the terminal, stops
//! its child processes, or prints the results so far. A signal that arrives before the subcommand
//! listens ends the process immediately, which is the system's default. A subcommand therefore
//! listens before it creates a file or starts a process.
//!
//! Afterwards the process dies of the signal. A shell takes an ordinary exit for a sign that the program has
//! used Ctrl-C for itself, and continues its loop or its script.

use std::fs;
use std::process::{self, Command};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Context;
use futures::future::select_all;
use signal_hook::consts::{SIGINT, SIGQUIT};
use signal_hook::low_level::emulate_default_handler;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

use crate::cli::resources;

/// Records whether a signal has asked the process to end.
#[derive(Clone, Debug, Default)]
pub(crate) struct Interrupt {
    number: Arc<AtomicI32>,
    token: CancellationToken,
}

/// The number of the signal that interrupted the subcommand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("ended by signal {0}")]
pub(crate) struct Interrupted(pub i32);

impl Interrupted {
    /// Returns the exit status for this signal, as shells report it.
    pub(crate) fn status(self) -> u8 {
        u8::try_from(128 + self.0).unwrap_or(u8::MAX)
    }

    /// Returns the Ctrl-C that the process has received, if any.
    pub(crate) fn by_keyboard() -> Option<Self> {
        HAS_CTRL_C.load(Ordering::Acquire).then_some(Self(SIGINT))
    }

    /// Ends the process as the signal would have.
    pub(crate) fn die(self) -> ! {
        // SIGQUIT would dump a core, and no signal of its own ends the first process of a container.
        if self.0 != SIGQUIT && process::id() != 1 {
            emulate_default_handler(self.0).ok();
        }
        process::exit(self.status().into())
    }
}

static HAS_CTRL_C: AtomicBool = AtomicBool::new(false);

impl Interrupt {
    /// Starts to listen for signals.
    pub(crate) fn listen() -> anyhow::Result<Self> {
        Self::listen_and(|| ())
    }

    /// Starts to listen for signals. The first signal asks the subcommand to end. A second signal
    /// after [`SAME_INTERRUPT`] ends the process immediately, after a call of `before_exit`.
    pub(crate) fn listen_and(before_exit: impl FnOnce() + Send + 'static) -> anyhow::Result<Self> {
        // The thread that waits for signals opens no files of its own.
        let runtime = resources::runtime_here(0)?;
        let interrupt = Self::default();
        let Self { number, token } = interrupt.clone();
        let mut signals = {
            let _entered = runtime.enter();
            signals()
        };
        let listen = async move {
            let first = next(&mut signals).await;
            number.store(first, Ordering::Release);
            HAS_CTRL_C.store(first == SIGINT, Ordering::Release);
            token.cancel();
            // A closing terminal or a service manager sends several signals at once.
            let same_interrupt = async {
                loop {
                    next(&mut signals).await;
                }
            };
            tokio::time::timeout(SAME_INTERRUPT, same_interrupt).await.ok();
            Interrupted(next(&mut signals).await)
        };
        let thread = thread::Builder::new().name("signals".to_owned()).spawn(move || {
            let interrupted = runtime.block_on(listen);
            before_exit();
            interrupted.die();
        });
        thread.context("cannot start a thread")?;
        Ok(interrupt)
    }

    /// Returns the signal that has asked the process to end, if any.
    pub(crate) fn interrupted(&self) -> Option<Interrupted> {
        self.token.is_cancelled().then(|| Interrupted(self.number.load(Ordering::Acquire)))
    }

    /// Fails if a signal has asked the process to end.
    pub(crate) fn check(&self) -> Result<(), Interrupted> {
        self.interrupted().map_or(Ok(()), Err)
    }

    /// Waits until a signal asks the process to end.
    pub(crate) async fn wait(&self) -> Interrupted {
        self.token.cancelled().await;
        Interrupted(self.number.load(Ordering::Acquire))
    }

    /// Returns a token that is cancelled when a signal asks the process to end.
    pub(crate) fn token(&self) -> CancellationToken {
        self.token.clone()
    }
}

/// Listens for the signals that ask a process to end. Returns each with its number.
fn signals() -> Vec<(i32, Signal)> {
    let mut kinds = vec![SignalKind::interrupt(), SignalKind::terminate(), SignalKind::quit()];
    if !ignores_hangup() {
        kinds.push(SignalKind::hangup());
    }
    // If listening fails for a signal, that signal keeps its default effect.
    let signals = kinds.into_iter().filter_map(|kind| {
        let signal = signal(kind).ok()?;
        Some((kind.as_raw_value(), signal))
    });
    signals.collect()
}

/// Waits for the next signal, and returns its number.
async fn next(signals: &mut [(i32, Signal)]) -> i32 {
    if signals.is_empty() {
        return std::future::pending().await;
    }
    let each = signals.iter_mut().map(|(number, signal)| {
        Box::pin(async move {
            signal.recv().await;
            *number
        })
    });
    select_all(each).await.0
}

/// Returns whether the process ignores hangups, as with `nohup`.
fn ignores_hangup() -> bool {
    status_ignores_hangup().unwrap_or_else(child_survives_hangup)
}

/// Reads the answer from `/proc`. `None` on a system without it, such as macOS.
fn status_ignores_hangup() -> Option<bool> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"))?;
    let mask = u64::from_str_radix(ignored.trim(), 16).ok()?;
    Some(mask & 1 << (SignalKind::hangup().as_raw_value() - 1) != 0)
}

/// Lets a shell hang up on itself. It inherits an ignored signal, and safe Rust cannot ask the system.
fn child_survives_hangup() -> bool {
    let shell = Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).output();
    shell.is_ok_and(|shell| shell.status.success())
}

/// Signals that follow the first one within this time count as the same interrupt.
const SAME_INTERRUPT: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs itself again in a process that ignores hangups.
    #[test]
    fn a_child_shows_whether_hangups_are_ignored() {
        let survives = child_survives_hangup();
        assert!(status_ignores_hangup().is_none_or(|ignores| ignores == survives));
        if std::env::var_os("IGNORES_HANGUP").is_some() {
            return assert!(survives);
        }
        let line = "trap '' HUP; IGNORES_HANGUP=1 exec \"$0\" a_child_shows_whether_hangups";
        let program = std::env::current_exe().unwrap();
        let output = Command::new("sh").args(["-c", line]).arg(program).output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("ok. 1 passed"), "{printed}");
    }
}
