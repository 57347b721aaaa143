//! The one size of all searches: `SEARCH_PERCENT` percent of the full size that each test names.
//!
//! `cargo test` plays a sample, because its build is not optimized. `.ci/run long` plays everything. It finds these
//! tests by their names, which begin with `scaled_`, or with `long_` if `cargo test` skips them.

use std::num::NonZero;

use proptest::test_runner::Config;

const SAMPLE_PERCENT: u64 = 5;

#[allow(clippy::disallowed_methods, reason = "the caller of the tests chooses their size")]
fn percent() -> u64 {
    check_name_of_test();
    let Ok(text) = std::env::var("SEARCH_PERCENT") else { return SAMPLE_PERCENT };
    text.parse().map(NonZero::get).expect("SEARCH_PERCENT is a whole number above 0")
}

/// Under another name, a test would never run at its full size.
fn check_name_of_test() {
    let thread = std::thread::current();
    // The thread of a test has its name, unless only one test runs at a time.
    let Some(test) = thread.name().filter(|name| *name != "main") else { return };
    let is_found = test.contains("scaled_") || test.contains("long_");
    assert!(is_found, "{test} is a search, so its name must begin with scaled_");
}

/// Returns the share of a number of runs or events, rounded up.
pub fn scaled<T: TryFrom<u64> + TryInto<u64>>(full: T) -> T {
    let share = full.try_into().ok().map(|full| (full * percent()).div_ceil(100));
    share.and_then(|share| share.try_into().ok()).expect("the size fits its type")
}

/// Like [`scaled`], for a number that does not grow in a search of more than 100 percent.
pub fn capped<T: TryFrom<u64> + TryInto<u64> + Ord + Copy>(full: T) -> T {
    scaled(full).min(full)
}

/// Returns the seeds of a search for rare events: first the `known` ones that have them, and then others from 0.
pub fn seeds_from(known: &[u64], full: u64) -> impl Iterator<Item = u64> + Clone {
    let others = (0..).filter(|seed| !known.contains(seed));
    let count = usize::try_from(scaled(full)).expect("a number of seeds").max(known.len());
    known.iter().copied().chain(others).take(count)
}

/// Returns evenly spaced cases of a table, beginning with the first.
pub fn sample<T>(all: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    all.into_iter().step_by(100_usize.div_ceil(scaled(100)))
}

/// Returns the settings of a property test with this many cases at full size.
pub fn cases(full: u32) -> Config {
    Config::with_cases(scaled(full))
}
