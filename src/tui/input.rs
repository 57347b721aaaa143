//! Reads the input of the terminal, and the signal that its size has changed.
//!
//! crossterm's own event stream treats unknown reports of the terminal as typed text. Therefore
//! this module reads the bytes itself, and [`parser::Parser`] splits them.

pub(crate) mod parser;

use std::collections::VecDeque;
use std::future::pending;
use std::io;
use std::os::fd::AsFd;

use ratatui::crossterm::event::Event;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, retry_on_intr};
use tokio::net::unix::pipe::Receiver;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{Instant, sleep_until};

use crate::tui::input::parser::{Parser, TerminalInput};
use crate::tui::terminal;

/// The stream of inputs from the terminal.
#[derive(Debug)]
pub(crate) struct Inputs {
    /// Tokio reports when the terminal is readable, as for a pipe. Only [`read`] reads it.
    terminal: Receiver,
    resized: Signal,
    parser: Parser,
    ready: VecDeque<TerminalInput>,
    /// The time at which an ambiguous sequence counts as typed text.
    deadline: Option<Instant>,
}

impl Inputs {
    /// Starts to receive input. Call it within a tokio runtime.
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self {
            terminal: Receiver::from_owned_fd_unchecked(io::stdin().as_fd().try_clone_to_owned()?)?,
            resized: signal(SignalKind::window_change())?,
            parser: Parser::default(),
            ready: VecDeque::new(),
            deadline: None,
        })
    }

    /// Waits for the next input. Returns `None` if the terminal has closed. Dropping the future
    /// loses no input.
    pub(crate) async fn next(&mut self) -> io::Result<Option<TerminalInput>> {
        loop {
            if let Some(input) = self.ready.pop_front() {
                return Ok(Some(input));
            }
            let deadline = self.deadline;
            let timeout = async {
                match deadline {
                    Some(deadline) => sleep_until(deadline).await,
                    None => pending().await,
                }
            };
            // Available bytes come before the timeout, in case this process was too slow to read
            // them.
            tokio::select! {
                biased;
                readable = self.terminal.readable() => {
                    readable?;
                    let bytes = match self.terminal.try_io(|| read(&self.terminal)) {
                        Err(error) if error.kind() == io::ErrorKind::WouldBlock => continue,
                        bytes => bytes?,
                    };
                    if bytes.is_empty() {
                        return Ok(None);
                    }
                    self.ready.extend(self.parser.take(&bytes));
                    self.update_deadline();
                }
                Some(()) = self.resized.recv() => {
                    if let Some((width, height)) = terminal::size()? {
                        let resize = Event::Resize(width, height);
                        self.ready.push_back(TerminalInput::Event(resize));
                    }
                }
                () = timeout => {
                    self.ready.extend(self.parser.time_out());
                    self.update_deadline();
                }
            }
        }
    }

    fn update_deadline(&mut self) {
        self.deadline = self.parser.timeout().map(|timeout| Instant::now() + timeout);
    }
}

/// Reads the available bytes without blocking. Returns `WouldBlock` if no byte is available, and an
/// empty vector if the terminal has closed. Polls first instead of using non-blocking mode, because
/// that mode would also affect the other processes that use the terminal.
fn read(terminal: &Receiver) -> io::Result<Vec<u8>> {
    let mut descriptors = [PollFd::new(terminal, PollFlags::IN)];
    let zero = Timespec { tv_sec: 0, tv_nsec: 0 };
    if retry_on_intr(|| poll(&mut descriptors, Some(&zero)))? == 0 {
        return Err(io::ErrorKind::WouldBlock.into());
    }
    let mut bytes = [0; READ_AT_ONCE];
    match retry_on_intr(|| rustix::io::read(terminal, &mut bytes)) {
        Ok(count) => Ok(bytes[..count].to_vec()),
        // The terminal has hung up.
        Err(Errno::IO) => Ok(Vec::new()),
        Err(error) => Err(error.into()),
    }
}

const READ_AT_ONCE: usize = 4_096;
