//! Runs a target of `tests/support/fuzzing.rs` with libFuzzer. `.ci/fuzz` builds and starts it.

#![no_main]

#[path = "../tests/support/fuzzing.rs"]
mod fuzzing;

/// The most memory that the reader may take for one input, which has at most 30 kB.
const BYTES_MAX: u64 = 64 << 20;

/// The same for a token, which is compressed twice.
const TOKEN_BYTES_MAX: u64 = 256 << 20;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let target = std::env::var("FUZZ_TARGET").expect("FUZZ_TARGET names the target");
    let allocated = allocation_counter::measure(|| match &*target {
        "data-files" => _ = fuzzing::data_files(input),
        "recorded-states" => _ = fuzzing::recorded_states(input),
        "tokens" => _ = fuzzing::tokens(input),
        "backups" => _ = fuzzing::backups(input),
        "histories" => _ = fuzzing::histories(input),
        _ => panic!("{target} is no target"),
    });
    let most = if target == "tokens" { TOKEN_BYTES_MAX } else { BYTES_MAX };
    assert!(allocated.bytes_max < most, "the input takes {} bytes", allocated.bytes_max);
});
