//! The panes. Each module contains everything about one pane: its state, its keys and its picture. A
//! pane uses no other pane.

pub(crate) mod charts;
pub mod checks;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod counters;
pub mod debug_log;
pub mod deliverable;
pub(crate) mod detail;
pub(crate) mod event;
pub(crate) mod execution;
pub mod faults;
pub(crate) mod graph;
pub(crate) mod instances;
pub(crate) mod lesson;
pub(crate) mod logs;
pub(crate) mod metrics;
pub(crate) mod replicas;
pub(crate) mod sites;
pub mod space_time;
pub(crate) mod store;
pub(crate) mod time_scale;
pub mod trace;
pub(crate) mod why;
