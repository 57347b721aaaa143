//! Tests that explore many states: a model checker runs the replicas, and another one verifies the
//! checker of client histories.

mod exploration;
mod linearizability;
#[allow(dead_code, reason = "these tests use only some mutations")]
#[path = "../../../../tests/support/mutations.rs"]
mod mutations;
#[path = "../../../../tests/support/size.rs"]
mod size;
