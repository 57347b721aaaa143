//! Fixed inputs for benchmarks, and for the tests that count allocations or instructions.

pub mod commands; // The commands of the benchmarks: small writes of anonymous clients
pub mod in_memory; // Replicas in one thread that exchange messages in memory, without clock, network or codec
pub mod logs; // Committed logs of five rows, with simple and with difficult dependencies
pub mod long_run; // A long run as a run tree
#[cfg(feature = "server")]
pub mod messages; // PreAccepts and Commits as one replica of five sends them to another
