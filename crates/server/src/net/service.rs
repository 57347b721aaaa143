//! What the services of a replica check and report beside their answers: access, limits, deadlines and health.

pub(crate) mod access; // The calls that the owner of a certificate may make
pub(crate) mod answer_size; // Checks whether a client can receive the answers to a batch
pub(crate) mod batching; // A client's wish that its request shares no instance with others
pub mod bounds; // Limits on the memory and time that clients can take from a replica
pub(crate) mod busy; // Tells a client that a replica has no room for a call, so that it asks another one
pub(crate) mod conformance; // Rules of the gRPC protocol that tonic leaves to the server ("gRPC over HTTP2")
pub(crate) mod deadline; // Deadlines of calls, which clients send in the header `grpc-timeout`
pub mod diagnostics; // The state that a replica reports in the Diagnostics service, and the client of that service
pub mod echo; // A server that answers every proposal immediately, without a replica, and a client for it
pub(crate) mod flag; // Flags in the metadata of a call
pub mod health; // The health of a replica, and the gRPC health service that reports it
pub(crate) mod http; // A small HTTP/1 server, for tools that read metrics or check health
pub(crate) mod large_requests; // Claims: the large requests that a replica has received, and not answered yet
pub(crate) mod next_number; // The number under which a client can send a write whose own number was too low
pub(crate) mod not_ready; // Why a replica takes no part
pub(crate) mod own_process; // Loopback ports that serve only this process
pub(crate) mod own_user; // Loopback ports that serve only the user of this process, and root
pub(crate) mod throttle; // Rate-limited logging of events that any client can cause
pub(crate) mod watch_heartbeat; // The heartbeats of a watch
