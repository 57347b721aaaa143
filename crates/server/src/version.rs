//! The version that the replicas of this process report.

use std::sync::OnceLock;

static VERSION: OnceLock<&str> = OnceLock::new();

/// Replaces the version of this package by that of the program, which may know its commit. Only the first call
/// counts.
pub fn set(version: &'static str) {
    VERSION.get_or_init(|| version);
}

pub(crate) fn get() -> &'static str {
    VERSION.get().unwrap_or(&env!("CARGO_PKG_VERSION"))
}
