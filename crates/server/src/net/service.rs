//! What the services of a replica check and report beside their answers: access, limits, deadlines and health.

pub(crate) mod access;
pub(crate) mod answer_size;
pub(crate) mod batching;
pub mod bounds;
pub(crate) mod busy;
pub(crate) mod conformance;
pub(crate) mod deadline;
pub mod diagnostics;
pub mod echo;
pub(crate) mod flag;
pub mod health;
pub(crate) mod http;
pub(crate) mod large_requests;
pub(crate) mod next_number;
pub(crate) mod not_ready;
pub(crate) mod own_process;
pub(crate) mod own_user;
pub(crate) mod throttle;
pub(crate) mod watch_heartbeat;
