//! The dependency graph and the execution order.

pub mod expected_logs;
pub mod key_lanes;
pub mod picture;
pub mod random_runs;
pub mod reader;
pub mod selection;
pub mod views;
