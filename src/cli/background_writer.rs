//! Output that never blocks the program. Text passes through a bounded queue to a writer thread.
//! The writer counts the lines that do not fit into the queue or cannot be written.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use tracing_subscriber::fmt::MakeWriter;

/// A handle to the writer thread. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct BackgroundWriter {
    queue: SyncSender<Item>,
    lost: Arc<AtomicU64>,
}

#[derive(Debug)]
enum Item {
    /// Text, and its number of lines.
    Text(String, u64),
    /// A request to confirm the text before this item: `true` if the last write succeeded.
    Flush(SyncSender<bool>),
}

impl BackgroundWriter {
    /// Starts a thread that writes to `out`.
    pub(crate) fn start(name: &str, out: impl Write + Send + 'static) -> io::Result<Self> {
        let (queue, queued) = sync_channel(QUEUE);
        let lost = Arc::new(AtomicU64::new(0));
        let lost_by_thread = lost.clone();
        let thread = thread::Builder::new().name(name.to_owned());
        thread.spawn(move || write_all(out, &queued, &lost_by_thread))?;
        Ok(Self { queue, lost })
    }

    /// Queues text of `lines` lines. If the queue is full, the lines are lost.
    pub(crate) fn print(&self, text: String, lines: u64) {
        if lines > 0 && self.queue.try_send(Item::Text(text, lines)).is_err() {
            self.lost.fetch_add(lines, Ordering::Relaxed);
        }
    }

    /// Returns the number of lost lines.
    pub(crate) fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }

    /// Waits until the queued text is written, for at most 1 s: the reader may have stopped.
    /// Returns whether the last text was written.
    pub(crate) fn finish(&self) -> bool {
        let (confirm, confirmed) = sync_channel(1);
        for _ in 0..FINISH_POLLS {
            if self.queue.try_send(Item::Flush(confirm.clone())).is_ok() {
                return confirmed.recv_timeout(FINISH_POLLS * FINISH_POLL).unwrap_or(false);
            }
            thread::sleep(FINISH_POLL);
        }
        false
    }
}

fn write_all(mut out: impl Write, queued: &Receiver<Item>, lost: &AtomicU64) {
    let mut written = true;
    while let Ok(item) = queued.recv() {
        match item {
            Item::Text(text, lines) => {
                written = out.write_all(text.as_bytes()).and_then(|()| out.flush()).is_ok();
                if !written {
                    lost.fetch_add(lines, Ordering::Relaxed);
                }
            }
            // The sender of the request may have timed out.
            Item::Flush(confirm) => drop(confirm.try_send(written)),
        }
    }
}

/// A log line. The writer prints it when the line is complete.
#[derive(Debug)]
pub(crate) struct LogLine<'a> {
    writer: &'a BackgroundWriter,
    line: Vec<u8>,
}

impl Write for LogLine<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.line.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for LogLine<'_> {
    fn drop(&mut self) {
        let line = String::from_utf8_lossy(&self.line).into_owned();
        self.writer.print(line, 1);
    }
}

impl<'a> MakeWriter<'a> for BackgroundWriter {
    type Writer = LogLine<'a>;

    fn make_writer(&'a self) -> LogLine<'a> {
        LogLine { writer: self, line: Vec::new() }
    }
}

/// The capacity of the queue, in texts.
const QUEUE: usize = 4096;

/// The time between two attempts of [`BackgroundWriter::finish`] to enter a full queue.
const FINISH_POLL: Duration = Duration::from_millis(10);

/// The maximum number of attempts.
const FINISH_POLLS: u32 = 50;

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::sync::mpsc::Sender;

    use super::*;

    /// Stores the written bytes.
    #[derive(Clone, Default)]
    struct Kept(Arc<Mutex<Vec<u8>>>);

    impl Write for Kept {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Fails like a full disk.
    struct Full;

    impl Write for Full {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(io::ErrorKind::StorageFull.into())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// Blocks like a pipe without a reader, until the sender is dropped.
    struct Stuck(Receiver<()>);

    impl Write for Stuck {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.recv().ok();
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn text_is_written_in_order() {
        let kept = Kept::default();
        let writer = BackgroundWriter::start("test", kept.clone()).unwrap();
        for number in 0..100 {
            writer.print(format!("{number}\n"), 1);
        }
        assert!(writer.finish());
        let text = (0..100).map(|number| format!("{number}\n")).collect::<Vec<_>>().concat();
        assert_eq!(kept.0.lock().unwrap().as_slice(), text.as_bytes());
        assert_eq!(writer.lost(), 0);
    }

    #[test]
    fn lines_that_fail_to_write_are_counted() {
        let writer = BackgroundWriter::start("test", Full).unwrap();
        writer.print("a\nb\n".to_owned(), 2);
        assert!(!writer.finish());
        assert_eq!(writer.lost(), 2);
    }

    #[test]
    fn a_stopped_reader_blocks_neither_print_nor_finish() {
        let (release, stuck): (Sender<()>, _) = std::sync::mpsc::channel();
        let writer = BackgroundWriter::start("test", Stuck(stuck)).unwrap();
        for _ in 0..QUEUE + 1000 {
            writer.print("line\n".to_owned(), 1);
        }
        // The writer thread may hold one line besides those in the queue.
        assert!((999..=1000).contains(&writer.lost()), "{}", writer.lost());
        assert!(!writer.finish());
        drop(release);
    }
}
