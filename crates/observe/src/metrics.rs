//! The counters, rates and latencies of a run.

pub mod counters; // Counters per replica and in total
pub mod series; // The one source of all rates and latencies that the monitor shows, as charts, tables or text
