//! A hash, random numbers, and the thresholds that tests can lower.

pub mod fnv; // The FNV-1a hash
pub mod rng; // Deterministic random numbers
pub mod thresholds; // The sizes and counts at which a replica changes what it does
