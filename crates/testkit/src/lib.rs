//! What the tests of several packages share.

#![allow(missing_docs, reason = "only tests use the public items")]

pub mod actions; // Random runs with faults
pub mod limits; // The limits of a test that uses sockets or processes: enough open files, and a bound on every wait
pub mod mutations; // Mutations: rule sets with one deliberate bug each, which the tests must detect
pub mod scenario; // Plays a scenario on a cluster and records the trace and the answers
pub mod size; // The one size of all searches: `SEARCH_PERCENT` percent of the full size that each test names
pub mod small_cluster; // A small cluster whose replicas collect their changes, for the tests of the storage
pub mod waiting; // Waits for conditions in real time
pub mod workloads; // Fixed inputs for benchmarks, and for the tests that count allocations or instructions

#[cfg(feature = "screens")]
pub mod monitor; // Drives the monitor without a terminal

#[cfg(feature = "server")]
pub mod faulty_disk; // A simulated disk for the four files of a replica
#[cfg(feature = "server")]
pub mod live; // Starts and controls clusters in the process of the test
#[cfg(feature = "server")]
pub mod ports; // Reserves ports of the loopback interface for tests that must know a port in advance
#[cfg(feature = "server")]
pub mod stored_history; // Stores the changes of a replica on a faulty disk
#[cfg(feature = "server")]
pub mod wire; // The code that a client in any language would generate from `proto/`
