//! Runs a target of `tests/support/fuzzing.rs` with libFuzzer. `.ci/fuzz` builds and starts it.

#![no_main]

#[path = "../tests/support/fuzzing.rs"]
mod fuzzing;

/// The most memory that the reader may take for one input, which has at most 30 kB.
const BYTES_MAX: u64 = 64 << 20;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let allocated = allocation_counter::measure(|| {
        if std::env::var("FUZZ_TARGET").is_ok_and(|target| target == "data-files") {
            fuzzing::data_files(input);
        } else {
            fuzzing::recorded_states(input);
        }
    });
    assert!(allocated.bytes_max < BYTES_MAX, "the input takes {} bytes", allocated.bytes_max);
});
