//! Deterministic random numbers: each is a function of a seed and of its purpose, so that a run can
//! be repeated.

/// Returns a uniformly distributed random number. `seed` identifies the run, and `parts` identify
/// the purpose of the number within the run, such as the id of a message. Equal arguments always
/// return the same number. `parts` must not be empty, since the result would be `seed`.
pub fn random_number(seed: u64, parts: impl IntoIterator<Item = u64>) -> u64 {
    parts.into_iter().fold(seed, |state, part| mix(state ^ part))
}

/// One step of SplitMix64 (Steele, Lea, Flood, 2014). Every bit of the result depends on every bit
/// of the argument, and different arguments give different results.
fn mix(state: u64) -> u64 {
    let state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let state = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let state = (state ^ (state >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    state ^ (state >> 31)
}
