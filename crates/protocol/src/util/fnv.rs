//! The FNV-1a hash. It is a published function of the bytes alone, so results can be stored and
//! compared on any machine. It does not protect against collisions made on purpose.

/// The hash of an empty input.
pub const OFFSET: u64 = 0xcbf2_9ce4_8422_2325;

const PRIME: u64 = 0x0000_0100_0000_01b3;

/// Continues a hash. `hash` is that of the previous bytes, or [`OFFSET`] at the start. Returns the hash
/// of the previous bytes followed by `bytes`.
pub fn fnv(hash: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(hash, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_matches_the_published_value() {
        assert_eq!(fnv(OFFSET, b"foobar"), 0x8594_4171_f739_67e8);
    }
}
