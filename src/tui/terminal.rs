//! Takes over the terminal, and restores it on every exit.

use std::env;
use std::io;
use std::io::{Stdout, Write};
use std::sync::{Mutex, Once, PoisonError};
use std::thread;
use std::thread::ThreadId;

use ratatui::crossterm::cursor::{Hide, Show};
use ratatui::crossterm::event::{
    DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture,
    KeyboardEnhancementFlags, PopKeyboardEnhancementFlags, PushKeyboardEnhancementFlags,
};
use ratatui::crossterm::execute;
use ratatui::crossterm::style::force_color_output;
use ratatui::crossterm::terminal::{
    EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode,
    enable_raw_mode,
};
use rustix::termios::{QueueSelector, tcflush};

use crate::tui::canvas::Canvas;
use epaxos_files::streams;
use epaxos_files::streams::Blocking;
use epaxos_screens::app::App;
use epaxos_screens::chrome::render;

/// The terminal under control of the monitor. Dropping it restores the terminal.
#[derive(Debug)]
pub(crate) struct TerminalScreen {
    canvas: Canvas<Blocking<Stdout>>,
    size: (u16, u16),
    mouse: bool,
    /// Whether the content of the terminal is unknown, so that the next frame must draw every cell.
    invalid: bool,
}

/// The thread that has taken over the terminal, if any. [`restore`] resets it, so that the terminal
/// is restored only once.
static OWNER: Mutex<Option<ThreadId>> = Mutex::new(None);

/// Whether the terminal uses kitty's keyboard protocol because of the monitor.
static KEYBOARD_PROTOCOL: Mutex<bool> = Mutex::new(false);

static HOOK: Once = Once::new();

impl TerminalScreen {
    /// Takes over the terminal.
    pub(crate) fn enter(mouse: bool) -> io::Result<Self> {
        HOOK.call_once(restore_on_panic);
        // The choice of the theme already respects NO_COLOR. Without this call, crossterm would
        // remove the colours even of a theme that the user chose explicitly.
        force_color_output(true);
        let size = size()?.unwrap_or_else(default_size);
        let canvas = Canvas::new(streams::stdout(), size)?;
        let mut screen = Self { canvas, size, mouse, invalid: true };
        screen.take_over()?;
        Ok(screen)
    }

    fn take_over(&mut self) -> io::Result<()> {
        *OWNER.lock().unwrap_or_else(PoisonError::into_inner) = Some(thread::current().id());
        enable_raw_mode()?;
        execute!(streams::stdout(), EnterAlternateScreen, EnableBracketedPaste, Hide)?;
        // A terminal that supports kitty's keyboard protocol answers. See `distinguish_keys`.
        self.send("\x1b[?u")?;
        self.capture_mouse(self.mouse)?;
        self.invalidate();
        Ok(())
    }

    /// Restores the terminal until [`TerminalScreen::resume`].
    #[expect(clippy::unused_self, reason = "only the owner of the terminal may write to it")]
    pub(crate) fn release(&mut self) {
        restore();
    }

    /// Takes over the terminal again, when the process continues after a suspension with Ctrl-Z.
    pub(crate) fn resume(&mut self) -> io::Result<()> {
        self.take_over()
    }

    /// Sets whether the terminal sends mouse events to the monitor.
    pub(crate) fn capture_mouse(&mut self, capture: bool) -> io::Result<()> {
        self.mouse = capture;
        if capture {
            execute!(streams::stdout(), EnableMouseCapture)
        } else {
            execute!(streams::stdout(), DisableMouseCapture)
        }
    }

    /// Enables kitty's keyboard protocol in a terminal that supports it. The terminal then sends
    /// the Esc key as a unique sequence, and adds the corresponding key of an English keyboard to
    /// each key of another script. Queries the terminal again, so that the answer tells whether the
    /// protocol is on.
    pub(crate) fn distinguish_keys(&mut self) -> io::Result<()> {
        let flags = KeyboardEnhancementFlags::DISAMBIGUATE_ESCAPE_CODES
            | KeyboardEnhancementFlags::REPORT_ALTERNATE_KEYS;
        // If an earlier request had no effect, another one would not help.
        if std::mem::replace(
            &mut *KEYBOARD_PROTOCOL.lock().unwrap_or_else(PoisonError::into_inner),
            true,
        ) {
            return Ok(());
        }
        execute!(streams::stdout(), PushKeyboardEnhancementFlags(flags))?;
        self.send("\x1b[?u")
    }

    /// Queries the background colour of the terminal.
    pub(crate) fn query_background(&mut self) -> io::Result<()> {
        // rxvt-unicode ends its answer like the query, and handles only BEL as the terminator
        // correctly.
        self.send("\x1b]11;?\x07")
    }

    /// Sends an escape sequence that does not draw.
    #[expect(clippy::unused_self, reason = "only the owner of the terminal may write to it")]
    pub(crate) fn send(&mut self, sequence: &str) -> io::Result<()> {
        let mut stdout = streams::stdout();
        stdout.write_all(sequence.as_bytes())?;
        stdout.flush()
    }

    /// Makes the next frame draw every cell.
    pub(crate) fn invalidate(&mut self) {
        self.invalid = true;
    }

    /// Returns the number of columns and rows.
    pub(crate) fn size(&self) -> (u16, u16) {
        self.size
    }

    /// Sets the size that the terminal reports. The terminal can lose its content even if the size
    /// stays the same.
    pub(crate) fn resize(&mut self, width: u16, height: u16) {
        self.size = (width, height);
        self.invalidate();
    }

    /// Draws one frame. The terminal shows it as a whole. Draws nothing on a restored terminal.
    pub(crate) fn draw(&mut self, app: &App) -> io::Result<()> {
        if OWNER.lock().unwrap_or_else(PoisonError::into_inner).is_none() {
            return Ok(());
        }
        if std::mem::take(&mut self.invalid) {
            self.canvas.resize(self.size)?;
        }
        self.canvas.draw(|frame| render(frame, app))
    }
}

/// Returns the number of columns and rows of the terminal. Returns `None` if the size is unknown:
/// some terminals have no size in the first moments, and those on a serial line never have one.
pub(crate) fn size() -> io::Result<Option<(u16, u16)>> {
    let (width, height) = ratatui::crossterm::terminal::size()?;
    Ok((width > 0 && height > 0).then_some((width, height)))
}

/// Returns the size to use for a terminal of unknown size: `COLUMNS` and `LINES` from the
/// environment, or 80 by 24.
fn default_size() -> (u16, u16) {
    let read = |name| env::var(name).ok()?.parse().ok().filter(|count| *count > 0);
    (read("COLUMNS").unwrap_or(80), read("LINES").unwrap_or(24))
}

impl Drop for TerminalScreen {
    fn drop(&mut self) {
        restore();
    }
}

/// Restores the terminal if the monitor has taken it over. Ignores errors, because the terminal can
/// be closed already.
pub(crate) fn restore() {
    let owner = OWNER.lock().unwrap_or_else(PoisonError::into_inner).take();
    if owner.is_none() {
        return;
    }
    let mut stdout = streams::stdout();
    if std::mem::take(&mut *KEYBOARD_PROTOCOL.lock().unwrap_or_else(PoisonError::into_inner)) {
        let _ignored = execute!(stdout, PopKeyboardEnhancementFlags);
    }
    let _ignored = execute!(
        stdout,
        EndSynchronizedUpdate,
        DisableMouseCapture,
        DisableBracketedPaste,
        LeaveAlternateScreen,
        Show
    );
    // Discards unread mouse events. The shell would read them as typed text.
    let _ignored = tcflush(io::stdin(), QueueSelector::IFlush);
    let _ignored = disable_raw_mode();
    let _ignored = stdout.flush();
}

/// Installs a panic hook. If the thread that draws panics, the hook restores the terminal before it
/// prints the message. The message of any other thread goes to the log, because the monitor
/// continues and owns the screen.
fn restore_on_panic() {
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        let owner = *OWNER.lock().unwrap_or_else(PoisonError::into_inner);
        match owner {
            Some(owner) if owner != thread::current().id() => {
                tracing::error!("{info}");
            }
            _ => {
                restore();
                default_hook(info);
            }
        }
    }));
}
