//! The real server and its clients in one thread and in virtual time, with faults that stay.
//!
//! `network`, `process` and `cluster` are the world. `search` plays random runs in it: `plan` and `faults` disturb a
//! cluster, and `verdict` compares it with the `truth`. `verdict` lists the properties.
//!
//! The other tests each play one `scene`.
//!
//! The runs do not use `turmoil`, which can neither freeze a process nor time out a connection. The end-to-end tests
//! cover what they lack: TLS, the monitor and the kernel.

mod backlog;
mod clients;
mod cluster;
mod evidence;
mod failover;
mod faults;
mod founding;
mod hedging;
mod isolation;
mod load;
mod log;
mod membership;
mod minority;
mod monitors;
mod must_serve;
mod network;
mod operator;
mod overload;
mod plan;
mod process;
mod readiness;
mod records;
mod run;
mod scene;
mod search;
mod stalls;
mod verdict;
