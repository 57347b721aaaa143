//! Checks what the terminal supports before the program draws on it.

use std::env;
use std::io::{self, IsTerminal};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::cli::error::UsageError;
use crate::cli::output::notify;
use epaxos_files::has_standard_input;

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

/// The option that asks for the monitor, and how it relates to `--plain`.
#[derive(Clone, Copy)]
pub(super) enum ScreenOption {
    /// It also works with `--plain`.
    AlsoInLines(&'static str),
    /// It has no form in lines.
    OnlyOnScreen(&'static str),
}

/// Fails if the terminal cannot show the monitor. A small terminal is no reason: the monitor waits for a larger one.
pub(super) fn require_screen(option: Option<ScreenOption>) -> Result<(), UsageError> {
    use ScreenOption::{AlsoInLines, OnlyOnScreen};
    if !io::stdin().is_terminal() {
        let example = r"printf 'put x 1\nget x @R3\nmetrics\n' | epaxos-tui --replicas 5";
        return Err(UsageError(match option {
            Some(AlsoInLines(name) | OnlyOnScreen(name)) => {
                format!("with {name}, the monitor needs a terminal")
            }
            None => format!("the monitor needs a terminal, or commands from a pipe:\n  {example}"),
        }));
    }
    let plain = match option {
        Some(OnlyOnScreen(name)) => {
            format!("use --plain in place of {name} to type commands and read lines")
        }
        Some(AlsoInLines(_)) | None => "add --plain to type commands and read lines".to_owned(),
    };
    if !io::stdout().is_terminal() {
        return Err(UsageError(format!(
            "the monitor needs a terminal for its screen, but the output is redirected; {plain}"
        )));
    }
    if let Some(name) = without_cursor() {
        return Err(UsageError(format!(
            "TERM={name} is a terminal type without a movable cursor; {plain}, or set TERM to the type \
             of your terminal, such as xterm-256color"
        )));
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

/// The terminfo names of terminal types that cannot move their cursor.
const PRINTERS: [&str; 4] = ["dumb", "unknown", "lpr", "printer"];

/// How long the program waits for its first input before it says so.
const SILENT_WAIT: Timespec = Timespec { tv_sec: 2, tv_nsec: 0 };
