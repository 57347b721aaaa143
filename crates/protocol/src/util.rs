//! Functions and numbers that know nothing of the protocol: the hash `fnv`, the generator `rng`, and `thresholds`.

pub mod fnv;
pub mod rng;
pub mod thresholds;
