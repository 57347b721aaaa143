//! The panes. Each module contains everything about one pane: its state, its keys and its picture. A
//! pane uses no other pane.

pub mod charts;
pub mod checks;
pub mod clients;
pub(crate) mod cluster;
pub(crate) mod counters;
pub mod detail;
pub mod event;
pub mod execution;
pub mod faults;
pub mod graph;
pub mod instances;
pub mod lesson;
pub mod log;
pub(crate) mod logs;
pub mod messages;
pub mod metrics;
pub mod replicas;
pub mod sites;
pub mod space_time;
pub mod store;
pub mod time_scale;
pub mod trace;
pub mod why;
