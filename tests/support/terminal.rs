//! A program in a pseudo-terminal.

#![expect(clippy::disallowed_methods, reason = "waits for the program")]

use std::io::{Read, Write};
use std::num::NonZero;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};
use rustix::fs::{Mode, OFlags, open};
use rustix::process::Signal;
use rustix::termios::{OptionalActions, SpecialCodeIndex, tcgetattr, tcsetattr};
use tempfile::TempDir;

use super::processes::{send, stop_ignoring_sighup};
use epaxos_testkit::waiting::{SHORT_TIMEOUT, wait_within};

/// A terminal. Dropping it kills its program.
pub struct Terminal {
    /// The terminal and its input, until the window closes.
    window: Option<(Box<dyn MasterPty + Send>, Box<dyn Write + Send>)>,
    is_closed: Arc<AtomicBool>,
    pub screen: Arc<Mutex<vt100::Parser>>,
    /// Everything that the program has written.
    pub written: Arc<Mutex<Vec<u8>>>,
    pub child: Box<dyn Child + Send + Sync>,
    /// Holds the settings and the state, so that tests leave those of the user alone.
    pub home: TempDir,
    /// The maximum time to wait for the screen or the program.
    pub timeout: Duration,
}

impl Terminal {
    pub fn start(mut command: CommandBuilder, columns: u16, rows: u16) -> Self {
        let size = PtySize { rows, cols: columns, pixel_width: 0, pixel_height: 0 };
        let pair = native_pty_system().openpty(size).expect("a terminal");
        let home = TempDir::new().expect("a folder");
        command.env("TERM", "xterm-256color");
        command.env("LANG", "C.UTF-8");
        command.env_remove("LC_ALL");
        command.env_remove("LC_CTYPE");
        command.env("XDG_CONFIG_HOME", home.path());
        command.env("XDG_STATE_HOME", home.path());
        stop_ignoring_sighup();
        let child = pair.slave.spawn_command(command).expect("the program starts");
        let mut output = pair.master.try_clone_reader().expect("the terminal's output");
        let input = pair.master.take_writer().expect("the terminal's input");
        let screen = Arc::new(Mutex::new(vt100::Parser::new(cells(rows), cells(columns), 0)));
        let (written, is_closed) = (Arc::new(Mutex::new(Vec::new())), Arc::<AtomicBool>::default());
        let (parser, writes, has_ended) = (screen.clone(), written.clone(), is_closed.clone());
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            while !has_ended.load(Ordering::Acquire)
                && let Ok(count @ 1..) = output.read(&mut bytes)
            {
                writes.lock().expect("no thread panics with the lock").extend(&bytes[..count]);
                parser.lock().expect("no thread panics with the lock").process(&bytes[..count]);
            }
        });
        let window = Some((pair.master, input));
        Self { window, is_closed, screen, written, child, home, timeout: SHORT_TIMEOUT }
    }

    pub fn master(&self) -> &dyn MasterPty {
        &*self.window.as_ref().expect("the window is open").0
    }

    pub fn keys(&mut self, keys: &str) {
        let input = &mut self.window.as_mut().expect("the window is open").1;
        input.write_all(keys.as_bytes()).expect("the terminal accepts keys");
        input.flush().expect("the terminal accepts keys");
    }

    /// Presses Esc, in a form that cannot combine with the next key, however late the program reads it.
    pub fn escape(&mut self) {
        self.keys("\x1b[27u");
    }

    pub fn resize(&mut self, columns: u16, rows: u16) {
        let size = PtySize { rows, cols: columns, pixel_width: 0, pixel_height: 0 };
        self.screen.lock().expect("a screen").screen_mut().set_size(cells(rows), cells(columns));
        self.master().resize(size).expect("the terminal can be resized");
    }

    pub fn contents(&self) -> String {
        self.screen.lock().expect("a screen").screen().contents()
    }

    /// Waits until the screen meets a condition. Fails with the contents of the screen after a
    /// timeout.
    pub fn wait_until(&self, what: &str, met: impl Fn(&vt100::Screen) -> bool) {
        let start = Instant::now();
        while !met(self.screen.lock().expect("a screen").screen()) {
            assert!(
                start.elapsed() < self.timeout,
                "timeout while waiting for {what}\n{}",
                self.contents()
            );
            thread::sleep(Duration::from_millis(5));
        }
    }

    pub fn wait(&self, text: &str) {
        self.wait_until(text, |screen| screen.contents().contains(text));
    }

    pub fn wait_gone(&self, text: &str) {
        self.wait_until(&format!("no {text}"), |screen| !screen.contents().contains(text));
    }

    /// Waits until the main screen and the cursor are visible, and the mouse is free.
    pub fn wait_for_main_screen(&self) {
        self.wait_until("the main screen", |screen| {
            !screen.alternate_screen()
                && !screen.hide_cursor()
                && screen.mouse_protocol_mode() == vt100::MouseProtocolMode::None
        });
    }

    /// Closes the window.
    pub fn close(&mut self) {
        self.is_closed.store(true, Ordering::Release);
        // The screen changes once more, which ends the thread that reads the output.
        self.keys("x");
        self.unset_end_of_file();
        self.window = None;
    }

    /// A dropped input types Enter and the end-of-file character, if there is one. That would quit the program
    /// before the hangup.
    fn unset_end_of_file(&self) {
        let path = self.master().tty_name().expect("the terminal has a name");
        let device = open(path, OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC, Mode::empty())
            .expect("the terminal opens");
        let mut settings = tcgetattr(&device).expect("the terminal has settings");
        settings.special_codes[SpecialCodeIndex::VEOF] = 0;
        tcsetattr(&device, OptionalActions::Now, &settings).expect("the terminal takes settings");
    }

    pub fn signal(&self, signal: Signal) {
        send(self.child.process_id().expect("the program runs"), signal);
    }

    /// Waits for the end of the program, and returns its exit status as a shell reports it.
    pub fn status(&mut self) -> u32 {
        let child: &mut dyn Child = &mut *self.child;
        let child = child.downcast_mut::<std::process::Child>().expect("a process of the system");
        let status =
            wait_within(self.timeout, "the program ends", || child.try_wait().expect("a status"));
        super::processes::in_shell(status).expect("a status or a signal").cast_unsigned()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.child.kill().ok();
    }
}

pub fn cells(count: u16) -> NonZero<u16> {
    NonZero::new(count).expect("a terminal has cells")
}
