//! The limits of a test that uses sockets or processes: enough open files, and a bound on every wait.

use std::io::{self, Write};
use std::sync::Once;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;
use std::{process, thread};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Enough for the clusters of all concurrent tests. macOS permits 256 by default, and 10,240 on request.
const OPEN_FILES: u64 = 8192;

/// How long a test may run after it has last started something.
const RUN_TIME: Duration = Duration::from_mins(10);

/// Applies the limits to the calling test. The functions that start a cluster or a process call this.
pub fn apply() {
    static RAISED: Once = Once::new();
    thread_local!(static WATCHDOG: Sender<()> = start_watchdog());

    RAISED.call_once(raise_open_files);
    // The thread of a test has its path as its name. Other threads may live as long as the process.
    if thread::current().name().is_some_and(|name| name.contains("::")) {
        WATCHDOG.with(|watchdog| watchdog.send(()).expect("the watchdog runs"));
    }
}

fn raise_open_files() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = OPEN_FILES.min(maximum.unwrap_or(u64::MAX));
    if current.is_some_and(|current| current < wanted) {
        let raised = Rlimit { current: Some(wanted), maximum };
        setrlimit(Resource::Nofile, raised).expect("the limit of open files can be raised");
    }
}

/// Fails the test program if the sender is neither used nor dropped in time. A blocked thread cannot be failed alone.
fn start_watchdog() -> Sender<()> {
    let (sender, starts) = mpsc::channel();
    let test = thread::current().name().unwrap_or_default().to_owned();
    thread::spawn(move || {
        let end = std::iter::repeat_with(|| starts.recv_timeout(RUN_TIME)).find_map(Result::err);
        if end == Some(RecvTimeoutError::Timeout) {
            // The harness would capture `eprintln!`.
            writeln!(io::stderr(), "the test {test} has not ended within {RUN_TIME:?}").ok();
            process::exit(1);
        }
    });
    sender
}
