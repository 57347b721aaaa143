//! Tests of the storage, and of replicas in this process that communicate over gRPC.

mod answers;
mod attached;
mod breakpoints;
mod cluster;
mod crashes;
mod driver;
mod faults;
mod last_commits;
mod leader_kills;
mod load;
mod lost_monitors;
mod members;
mod requests;
mod storage;
mod storage_accidents;
mod storage_epochs;
mod storage_faults;
mod storage_snapshots;
mod watches;
