//! What the tests of the program share. Unlike the testkit, it needs the program itself.
//!
//! # Avoid flaky tests
//!
//! Shared machines sometimes stall for a second. In tests of live clusters:
//!
//! * Prefer virtual time, in a scene of the server simulation. `grade` and `bench` cannot use it, and belong in
//!   `tests/real_time`. Only `bench` tests retry, after a detected stall.
//! * Poll for a condition, for up to a minute. Do not sleep for a fixed time.
//! * Give a client that must get an answer a long `--timeout`, and type Esc with `Terminal::escape`.
//! * Start clusters through this module, which raises the file limit and sets a watchdog.
//! * Check a state that is rebuilt from reports only after a known report. An earlier state may match by chance.
//! * Disable recovery unless you need it (`without_recovery`). A burst on a busy machine outlasts the recovery timer.
//! * Reserve ports with `epaxos_testkit::ports`. Another process can take one that was only probed.
//! * Before you reuse a port, wait until it refuses connections. Another test's child inherits each socket until
//!   `exec`.

#![allow(dead_code, reason = "each binary uses a part")]

pub mod documents;
pub mod process_cluster;
pub mod processes;
pub mod terminal;
