//! Reports at once that a file of a run can no longer be written, as on a full disk.

use std::io::{self, Write};
use std::sync::{Arc, OnceLock};

use tokio_util::sync::CancellationToken;

/// The first write error among the files of a run. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Alarm {
    cause: Arc<OnceLock<String>>,
    token: CancellationToken,
}

impl Alarm {
    /// Returns an alarm that cancels `token`.
    pub fn cancelling(token: CancellationToken) -> Self {
        Self { cause: Arc::default(), token }
    }

    /// Returns the error, if one has occurred.
    pub fn cause(&self) -> Option<&str> {
        self.cause.get().map(String::as_str)
    }

    /// Returns a writer whose errors raise the alarm.
    pub fn watch<W: Write>(&self, writer: W) -> Watched<W> {
        Watched { writer, alarm: self.clone() }
    }

    fn raise(&self, error: &io::Error) {
        // `write_all` retries after this error.
        if error.kind() != io::ErrorKind::Interrupted {
            self.cause.get_or_init(|| error.to_string());
            self.token.cancel();
        }
    }
}

/// A writer with an alarm.
#[derive(Debug)]
pub struct Watched<W> {
    writer: W,
    alarm: Alarm,
}

impl<W: Write> Write for Watched<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.writer.write(bytes).inspect_err(|error| self.alarm.raise(error))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush().inspect_err(|error| self.alarm.raise(error))
    }
}
