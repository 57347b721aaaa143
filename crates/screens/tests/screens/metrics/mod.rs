//! The charts and the counters.

pub mod charts;
pub mod dashboard;
pub mod tables;
