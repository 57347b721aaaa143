//! The log of the run in this thread: what the processes say, and what happens to them.

use std::cell::RefCell;
use std::fmt::{self, Write as _};
use std::sync::Once;

use tokio::time::Instant;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, SubscriberExt};

use crate::network::Host;

/// What a run has written.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    pub lines: Vec<String>,
    /// The lines about faults and commands.
    pub story: Vec<String>,
    /// The first panic.
    pub panic: Option<String>,
    /// How often a task has run. Two runs that differ hardly have the same count.
    pub polls: u64,
}

struct Writer {
    log: Log,
    start: Instant,
    /// The host of the running task.
    host: Host,
    /// The time of the last poll, and the number of those before that time.
    moment: (Instant, u64),
}

thread_local!(static WRITER: RefCell<Option<Writer>> = const { RefCell::new(None) });

/// Runs a future in virtual time. Returns its result, and the log.
pub fn record<T>(run: impl Future<Output = T>) -> (T, Log) {
    static SUBSCRIBE: Once = Once::new();
    SUBSCRIBE.call_once(|| {
        let lines = Lines.with_filter(Targets::new().with_target("epaxos_server", Level::INFO));
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(lines))
            .unwrap();
    });
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.unwrap().block_on(async {
        let start = Instant::now();
        WRITER.set(Some(Writer { log: Log::default(), start, host: 0, moment: (start, 0) }));
        (run.await, WRITER.take().unwrap().log)
    })
}

fn write<T>(change: impl FnOnce(&mut Writer) -> T) -> Option<T> {
    WRITER.with_borrow_mut(|writer| writer.as_mut().map(change))
}

impl Writer {
    fn add(&mut self, text: &str) -> String {
        let line = format!("{:7.3} {text}", self.start.elapsed().as_secs_f64());
        self.log.lines.push(line.clone());
        line
    }
}

/// Adds a line of the running task.
pub fn note(text: &str) {
    write(|it| it.add(&format!("    h{}: {text}", it.host)));
}

/// Adds a line to the story.
pub fn tell(text: &str) {
    write(|it| {
        let line = it.add(text);
        it.log.story.push(line);
    });
}

pub fn fail(panic: &str) {
    note(panic);
    write(|it| _ = it.log.panic.get_or_insert(format!("h{}: {panic}", it.host)));
}

/// Returns how often the processes on a host have said something.
pub fn count(host: Host, words: &str) -> usize {
    let name = format!(" h{host}: ");
    let is_said = |line: &&String| line.contains(&name) && line.contains(words);
    write(|it| it.log.lines.iter().filter(is_said).count()).unwrap_or(0)
}

/// Counts the poll of a task. Panics if tasks keep the time from passing.
pub fn begin_poll(host: Host) {
    let at_once = write(|it| {
        if it.moment.0 != Instant::now() {
            it.moment = (Instant::now(), it.log.polls);
        }
        (it.host, it.log.polls) = (host, it.log.polls + 1);
        it.log.polls - it.moment.1
    });
    assert!(at_once < Some(1_000_000), "the tasks spin");
}

struct Lines;

impl<S: Subscriber> Layer<S> for Lines {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut text = String::new();
        event.record(&mut |_: &Field, value: &dyn fmt::Debug| write!(text, "{value:?}").unwrap());
        // The event loop catches the panics of its replica.
        let is_panic = *event.metadata().level() == Level::ERROR && text.contains(" has failed");
        if is_panic && !text.contains("cannot store") { fail(&text) } else { note(&text) }
    }
}
