//! Drives the monitor without a terminal.

pub mod picture; // Text versions of a screen for comparisons
pub mod scripted_cluster; // A simulated cluster that tests control with the script language
pub mod user; // A simulated user of the monitor: presses keys, clicks, and reads the screen
pub mod viewer; // A user whose cluster runs by itself, in virtual time
