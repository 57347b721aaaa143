//! Tests of live clusters: replicas in this process that communicate over gRPC.

mod answers;
mod attached;
mod breakpoints;
mod cluster;
mod crashes;
mod driver;
mod event_throttling;
mod faults;
mod last_commits;
mod leader_kills;
mod load;
mod members;
mod members_attached;
mod recording;
mod requests;
mod run_tree;
mod stored;
mod sweeps;
mod vanishing;
mod watches;

#[path = "../support/mod.rs"]
mod support;
