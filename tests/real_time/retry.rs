//! Repeats a test if the host stalled. Only the tests of the benchmark need this: they count messages exactly, and a
//! replica sends more of them after any pause.

#![expect(clippy::disallowed_methods, reason = "measures real time")]

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// Runs a test that depends on real time. If the test fails while the host stalls, the failure
/// proves nothing, and the test runs again, up to four more times. Any other failure counts at
/// once.
pub fn retry_if_host_stalled(test: impl Fn()) {
    for _ in 0..4 {
        let detector = StallDetector::start();
        let result = catch_unwind(AssertUnwindSafe(&test));
        let longest = detector.stop();
        match result {
            Ok(()) => return,
            Err(panic) if longest < STALL => resume_unwind(panic),
            Err(_) => eprintln!("the host stalled for {longest:?}: the test runs again"),
        }
    }
    test();
}

/// A thread that sleeps for short intervals and measures how much longer each one takes. It also works
/// now and then, because a busy host still wakes a sleeping thread on time.
struct StallDetector {
    stopped: Arc<AtomicBool>,
    worker: JoinHandle<Duration>,
}

impl StallDetector {
    fn start() -> Self {
        let stopped = Arc::new(AtomicBool::new(false));
        let is_stopped = stopped.clone();
        let worker = thread::spawn(move || {
            let (mut longest, mut last) = (Duration::ZERO, Instant::now());
            for round in (0_u64..).take_while(|_| !is_stopped.load(Ordering::Relaxed)) {
                if round.is_multiple_of(WORK_EVERY) {
                    work(INTERVAL);
                } else {
                    thread::sleep(INTERVAL);
                }
                longest = longest.max(last.elapsed().saturating_sub(INTERVAL));
                last = Instant::now();
            }
            longest
        });
        Self { stopped, worker }
    }

    /// Stops the thread. Returns the longest delay beyond an interval.
    fn stop(self) -> Duration {
        self.stopped.store(true, Ordering::Relaxed);
        self.worker.join().expect("the thread only measures")
    }
}

/// Uses a processor for this time. A gap between two looks at the clock belongs to other threads.
fn work(mut left: Duration) {
    let mut last = Instant::now();
    while !left.is_zero() {
        let now = Instant::now();
        left = left.saturating_sub((now - last).min(Duration::from_micros(10)));
        last = now;
    }
}

const INTERVAL: Duration = Duration::from_millis(10);

/// The detector works in one of this many intervals.
const WORK_EVERY: u64 = 20;

/// The shortest delay that counts as a stall: half of the shortest time on which a test here
/// depends.
const STALL: Duration = Duration::from_millis(50);
