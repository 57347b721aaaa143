//! The observable state of a cluster, as plain data.
//!
//! A live, simulated or recorded cluster reports its steps as events ([`cluster_event`]). The
//! monitor derives everything that it shows from these events: the log ([`log`]), the trace
//! ([`trace`]), the messages in flight ([`in_flight`]), the counters ([`counters`]), and the state
//! of every replica ([`view`]). Like the protocol core, this module has no side effects: the same
//! events always give the same view.

pub mod breakpoint;
pub mod causality;
pub mod cluster_event;
pub mod component_search;
pub mod count;
pub mod counters;
pub mod edges;
pub mod encoding;
mod epoch_history;
pub mod epochs;
pub mod fields;
pub mod filter;
pub mod former_names;
mod held_back;
pub mod in_flight;
pub mod interference;
pub mod json_error;
pub mod links;
pub mod load;
pub mod log;
pub mod members;
pub(crate) mod message_index;
pub mod nearest;
pub mod network;
mod past_conditions;
mod perspective;
pub mod query;
pub mod quoting;
pub mod replay_step;
mod replica_view;
pub mod results;
pub mod schema;
pub mod series;
mod silence;
pub mod slow_motion;
pub mod topology;
pub mod trace;
pub mod view;
