//! Tests that run the program as a process.

mod admission;
mod attach;
mod backup;
mod bench_lists;
mod challenges;
mod classes;
mod cli;
mod client;
mod completions;
mod defaults;
mod deployment;
mod durability;
mod environment;
mod examples;
mod exits;
mod failover;
mod files;
mod histories;
mod homework;
mod hosts;
mod interface;
mod limits;
mod live;
mod members;
mod network;
mod pipe;
mod quota;
mod recipes;
mod released;
mod screens;
mod security;
mod sharing;
mod status;
mod streams;
mod terminal;
mod transactions;
mod typed;
mod upgrade;
mod violations;
mod watch;
mod wide_area;
mod wins;
mod wrong_data_folder;

#[path = "../support/broken.rs"]
mod broken;
#[path = "../support/mod.rs"]
mod support;
