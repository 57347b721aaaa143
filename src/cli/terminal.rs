//! Checks what the terminal supports before the program draws on it.

use std::env;
use std::io::{self, IsTerminal};
use std::thread;
use std::time::Duration;

use anyhow::{Context, anyhow};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::cli::error::UsageError;
use crate::cli::output::notify;
use crate::files::has_standard_input;
use crate::tui::terminal;
use epaxos_screens::screens::layout::MIN_SIZE;

/// Returns whether standard input is a pipe or a file, and not empty. Waits for its first bytes.
pub(super) fn has_piped_input() -> bool {
    let input = io::stdin();
    if input.is_terminal() {
        return false;
    }
    if poll(&mut [PollFd::new(&input, PollFlags::IN)], Some(&SILENT_WAIT)) == Ok(0) {
        notify("epaxos-tui: no terminal; waiting for commands such as put x 1 on standard input");
    }
    has_standard_input()
}

/// Fails if the terminal cannot show the monitor. `option` is one that has no form in lines.
pub(super) fn require_screen(option: Option<&str>) -> anyhow::Result<()> {
    if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
        let example = r"printf 'put x 1\nget x @R3\nmetrics\n' | epaxos-tui --replicas 5";
        let message = match option {
            Some(option) => format!("with {option}, the monitor needs a terminal"),
            None => format!("the monitor needs a terminal, or commands from a pipe:\n  {example}"),
        };
        return Err(UsageError(message).into());
    }
    if let Some(name) = without_cursor() {
        return Err(UsageError(format!(
            "TERM={name} is a terminal type without a movable cursor; set TERM to the type of your \
             terminal, such as xterm-256color, or use 'epaxos-tui run', which needs no screen"
        ))
        .into());
    }
    let (width, height) = wait_for_size().context("cannot read the size of the terminal")?;
    let (least_width, least_height) = MIN_SIZE;
    if width < least_width || height < least_height {
        return Err(anyhow!(
            "the terminal has {width}x{height} cells; enlarge it to {least_width}x{least_height}"
        ));
    }
    Ok(())
}

/// Returns whether standard error can show a progress bar.
pub(super) fn shows_progress() -> bool {
    io::stderr().is_terminal() && without_cursor().is_none()
}

/// Returns a bar that is visible only in a terminal. Dropping it removes it.
pub(super) fn progress_bar() -> anyhow::Result<ProgressBar> {
    let bar = if shows_progress() { ProgressBar::new(1) } else { ProgressBar::hidden() };
    let style = ProgressStyle::with_template("{bar:30} {percent:>3}% {msg}")?;
    Ok(bar.with_style(style).with_finish(ProgressFinish::AndClear))
}

/// Returns the terminal type if that type cannot move its cursor.
fn without_cursor() -> Option<String> {
    env::var("TERM").ok().filter(|name| PRINTERS.contains(&name.as_str()))
}

/// Waits up to 1 s for a sufficient terminal size, and returns the last size. A new window or an
/// attached session can receive its size after the program starts. If the terminal reports no size,
/// returns the usual one.
fn wait_for_size() -> io::Result<(u16, u16)> {
    for _ in 0..SIZE_CHECKS {
        let size = terminal::size()?;
        if let Some((width, height)) = size
            && width >= MIN_SIZE.0
            && height >= MIN_SIZE.1
        {
            return Ok((width, height));
        }
        thread::sleep(SIZE_CHECK_INTERVAL);
    }
    Ok(terminal::size()?.unwrap_or_else(terminal::default_size))
}

/// The terminfo names of terminal types that cannot move their cursor.
const PRINTERS: [&str; 4] = ["dumb", "unknown", "lpr", "printer"];

/// How long the program waits for its first input before it says so.
const SILENT_WAIT: Timespec = Timespec { tv_sec: 2, tv_nsec: 0 };

/// The number of size checks.
const SIZE_CHECKS: u32 = 50;

/// The time between two size checks.
const SIZE_CHECK_INTERVAL: Duration = Duration::from_millis(20);
