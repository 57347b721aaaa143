//! Tests whose results depend on real time. They run one at a time, so that none delays another.

mod bench;
mod grade;
mod gradebook;
mod lab;
mod python_replica;
mod retry;
mod suites;

#[path = "../support/broken.rs"]
mod broken;
#[path = "../support/mod.rs"]
mod support;

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Waits until no other test runs. Each test holds the result.
fn alone() -> MutexGuard<'static, ()> {
    static RUNNING: Mutex<()> = Mutex::new(());
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The options that let `grade` take a class on this system.
const NO_SANDBOX_OUTSIDE_LINUX: &[&str] =
    if cfg!(target_os = "linux") { &[] } else { &["--no-sandbox"] };
