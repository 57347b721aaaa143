//! What a cluster reports, and the log and the trace that follow from it.

pub mod cluster_event;
pub mod encoding;
pub mod log;
pub mod replay_step;
pub mod results;
pub(crate) mod step_fields;
pub mod trace;
