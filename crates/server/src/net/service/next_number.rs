//! The number under which a client can send a write whose own number was too low.
//!
//! The numbers of some clients raise those that the others need. So that a higher one always exists, a replica
//! refuses the very highest numbers, and its limit rises with the clock.

use std::time::SystemTime;

use tonic::metadata::MetadataMap;

/// Metadata key of the answer "unknown": a number that the client can use for the same keys.
const KEY: &str = "epaxos-next-number";

/// The limit in 1970. It rises by one in each microsecond, for 285 years.
const BASE: u64 = u64::MAX - (1 << 53);

/// Returns the highest number that a write may have now.
#[expect(clippy::disallowed_methods, reason = "the limit must rise by itself")]
pub(crate) fn limit() -> u64 {
    let time = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    BASE.saturating_add(time.as_micros().try_into().unwrap_or(u64::MAX))
}

pub(crate) fn is_permitted(number: u64) -> bool {
    number <= BASE || number <= limit()
}

pub(crate) fn metadata(next: Option<u64>) -> MetadataMap {
    let mut metadata = MetadataMap::new();
    if let Some(next) = next {
        metadata.insert(KEY, next.into());
    }
    metadata
}

pub(crate) fn read(metadata: &MetadataMap) -> Option<u64> {
    metadata.get(KEY)?.to_str().ok()?.parse().ok()
}
