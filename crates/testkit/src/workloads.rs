//! Fixed inputs for benchmarks, and for the tests that count allocations or instructions.

pub mod commands;
pub mod in_memory;
pub mod logs;
pub mod long_run;
#[cfg(feature = "server")]
pub mod messages;
