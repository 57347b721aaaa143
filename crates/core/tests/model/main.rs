//! Tests that explore many states: a model checker runs the replicas, and another one verifies the
//! checker of client histories.

mod exploration;
mod linearizability;
