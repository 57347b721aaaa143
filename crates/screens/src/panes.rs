//! The panes. Each module has the state, the keys and the picture of one.
//!
//! A pane uses no other pane, and cannot change the run.

pub(crate) mod charts; // The dashboard: what the clients experience now, two charts on one time axis
pub mod checks; // The checked properties of the run, with their results
pub(crate) mod clients; // The requests of the clients: how long each has waited, and for what
pub(crate) mod cluster; // A picture of the cluster: the replicas, their links, and the messages on them
pub(crate) mod counters; // The pane 'Messages': the number of messages of each kind that has occurred
pub mod debug_log; // The log of the program itself
pub mod deliverable; // The pane 'Deliverable': messages and timers that a person can trigger
pub(crate) mod detail; // The selected instance: its state on each replica, and the reason for that state
pub(crate) mod event; // The selected event: its message, the time in flight, the changes on the replica
pub(crate) mod execution; // The execution order: first the executed instances, then the waiting ones, one on each row
pub mod faults; // The faults of links and replicas, and the messages held on each link
pub(crate) mod graph; // The dependency graph in four views
pub(crate) mod instances; // The log as an array: a row for each command leader and a column for each slot
pub(crate) mod lesson; // Shows the list of lessons and challenges, or the page of the one that the user takes
pub(crate) mod logs; // The logs of all replicas, side by side
pub(crate) mod metrics; // The full table of the metrics, for the screen and as text
pub(crate) mod replicas; // The replicas: the phases of their instances, their held messages, timers, clocks and stores
pub(crate) mod sites; // The sites of a topology: their commit latencies beside the closed form, the time to the answer
pub mod space_time; // The space-time diagram: a line for each replica, and a slanted arrow for each message
pub(crate) mod store; // The stores of the replicas, side by side
pub(crate) mod time_scale; // The space-time diagram of the selected instance, to the scale of time
pub mod trace; // The trace: a row for each step, or a line for each single event
pub(crate) mod why; // The answer to a question about the selection
