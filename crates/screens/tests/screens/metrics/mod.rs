//! The charts and the counters.

pub mod charts; // Charts, wide terminals, and clicks on hints
pub mod dashboard; // The dashboard of the screen Metrics
pub mod tables; // The charts and the tables of the metrics show one set of samples, and agree with the trace
