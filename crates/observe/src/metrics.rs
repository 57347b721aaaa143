//! The counters, rates and latencies of a run.

pub mod counters;
pub mod series;
