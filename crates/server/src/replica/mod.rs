//! One replica on a tokio runtime, which communicates over gRPC.
//!
//! ```text
//!   clients ──Propose──┐                         ┌──► link ──Dispatch──► R1
//!                      ├─► queue ─► event loop ──┼──► link ──Dispatch──► R2
//!   peers ──Dispatch───┘            with a node  └──► storage, subscribers
//! ```
//!
//! Every input of a replica goes through one queue to one event loop ([`driver`]). Only this loop
//! accesses the [node](epaxos_protocol::node) and its clock, so no locks are necessary. Outgoing
//! messages go through one queue and one writer task per peer. Read [`driver`] first, then
//! [`standalone`].

mod backpressure; // Slows clients down to the speed at which the cluster decides and stores
pub(crate) mod breakpoints; // Stops a running cluster at a breakpoint
pub(crate) mod clock; // The clock of one replica, its only source of time
pub mod driver; // The event loop of one replica
pub mod event_throttle; // Limits the events that a replica reports when its subscriber cannot keep up
pub(crate) mod handle; // Access to a running replica from outside its event loop
pub(crate) mod launch; // Starts replicas: their storage, event loop, gRPC services and links
mod links; // Opens the links of a replica, and knows where they must lead
mod locator; // Looks for members that do not answer at the endpoints in their epoch
mod membership_change; // Checks a request to change the members against the running replicas, and begins the change
mod memory; // The memory that the process may use, and the quota of the store that follows from it
mod metrics; // The metrics of a replica, and their text for Prometheus
pub(crate) mod options; // The options of a cluster, and the reasons why it cannot start
#[cfg(feature = "otlp")]
pub mod otlp; // Sends the metrics and the log of a replica to an OpenTelemetry collector, over OTLP with gRPC
mod peer_health; // What a replica concludes from the heartbeats (pulses) of its peers
mod quota; // The quota of the store
mod send_window; // The send window of a leader: how many bytes of its commands may be undecided, or not yet on its disk
pub(crate) mod sessions; // The replica's end of the sessions of monitors in other processes
pub mod standalone; // One replica in its own process
pub mod stats; // Counters and latencies that every replica records, whether or not a subscriber observes it
pub mod status; // The state of a replica for health checks and metrics
mod storage_stats; // Counters of the storage of a replica
pub mod storage_thread; // A thread that stores the journal of one replica
mod storage_writer; // Writes the files of a replica, for the thread of its storage
mod subscribers; // The subscribers to the events of one replica
pub(crate) mod tasks; // A group of tasks that end together
mod transfer_log; // Logs the progress of the snapshots that a replica fetches

pub use self::sessions::packing::{pack_events, unpack_events};
