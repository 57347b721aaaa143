//! What a cluster reports, and the log and the trace that follow from it.

pub mod cluster_event; // The events that a live or simulated cluster reports
pub mod encoding; // The encoding of events and of the states of replicas, for other processes and for recordings
pub mod log; // The log: all steps in the order in which the monitor received them, with their causes
pub mod replay_step; // An input without its effects: all that must be recorded to replay a step
pub mod results; // What executed commands have done, and their outcomes in a short form
pub(crate) mod step_fields; // The fields of a step
pub mod trace; // The trace: one line per event, as text or JSON
