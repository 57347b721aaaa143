//! Drives the monitor without a terminal.

pub mod picture;
pub mod scripted_cluster;
pub mod user;
pub mod viewer;
