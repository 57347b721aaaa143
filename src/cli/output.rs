//! Standard output, and warnings.

use std::fmt::Display;
use std::io::{self, Write};
use std::path::Path;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::retry_on_intr;

use epaxos_files::streams;
use epaxos_files::streams::Blocking;
use epaxos_protocol::terms::command::shown;
use epaxos_screens::cells::text;

/// A failure to write to standard output.
#[derive(Debug, thiserror::Error)]
#[error("cannot write to standard output: {0}")]
pub(crate) struct OutputError(#[source] pub io::Error);

/// Writes text to standard output, so that it cannot control a terminal. Commands that report pass or fail
/// must do so with their exit status even if this function fails.
pub(crate) fn print(text: &str) -> Result<(), OutputError> {
    print_bytes(shown::lines(text).as_bytes())
}

/// Like [`print()`], for any bytes.
pub(crate) fn print_bytes(bytes: &[u8]) -> Result<(), OutputError> {
    let mut out = Blocking(io::stdout().lock());
    out.write_all(bytes).and_then(|()| out.flush()).map_err(OutputError)
}

/// Completes when the other end of standard output has closed. Otherwise only the next write would show that.
pub(crate) async fn reader_has_left() {
    let waiting = tokio::task::spawn_blocking(|| {
        let out = io::stdout();
        // Linux reports a hang-up without being asked, but macOS then does not watch the file at all.
        let mut asked = [PollFd::new(&out, PollFlags::HUP)];
        retry_on_intr(|| poll(&mut asked, None)).is_ok()
            && asked[0].revents().intersects(PollFlags::ERR | PollFlags::HUP)
    });
    if !waiting.await.unwrap_or(false) {
        std::future::pending::<()>().await;
    }
}

/// Returns a table with aligned columns. Control characters become spaces.
pub(crate) fn table<const N: usize>(
    headings: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let rows = rows.into_iter().map(|row| row.map(|cell| shown::on_one_line(&cell)));
    let lines: Vec<_> = [headings.map(str::to_owned)].into_iter().chain(rows).collect();
    let width =
        |column: usize| lines.iter().map(|line| text::width(&line[column])).max().unwrap_or(0);
    let line = |cells: &[String; N]| {
        let cells = cells.iter().enumerate().map(|(at, cell)| text::left(cell, width(at)));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
    };
    lines.iter().map(line).collect()
}

/// Prints a line about the progress to standard error. It may be lost.
pub(crate) fn notify(line: &str) {
    writeln!(streams::stderr(), "{line}").ok();
}

/// Writes the warnings about a file to standard error.
pub(crate) fn warn_about(file: &Path, warnings: &[impl Display]) {
    for warning in warnings {
        let line = format!("epaxos-tui: warning: {}: {warning}", file.display());
        writeln!(streams::stderr(), "{}", shown::lines(&line)).ok();
    }
}

/// Returns whether the error is a closed pipe at standard output, as with `| head`: not a failure.
pub(crate) fn is_closed_pipe(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<OutputError>());
    causes.any(|OutputError(error)| error.kind() == io::ErrorKind::BrokenPipe)
}
