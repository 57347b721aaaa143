//! Tests of the modules that use no network, and of the sources and documents of the project.

mod branch_formats;
mod branches;
mod challenges;
mod checker;
mod counts;
mod cycles;
mod documents;
mod documents_generated;
mod export;
mod exported_test;
mod fuzzing;
mod images;
mod lessons;
mod membership;
mod mutation_seeds;
mod mutations;
mod recorded_traces;
mod released;
mod search;
mod server_mode;
mod simulation;
mod single_acceptor;
mod sources;
mod splitting;
mod steady_load;
mod thresholds;
mod trace;
mod wide_area;

#[path = "../support/mod.rs"]
mod support;
