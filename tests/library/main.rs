//! Tests of the modules that use no network, and of the sources and documents of the project.

mod branch_formats;
mod branches;
mod challenges;
mod changes;
mod checker;
mod counts;
mod cycles;
mod decisions;
mod documents;
mod excerpts;
mod export;
mod exported_test;
mod fuzzing;
mod images;
mod lessons;
mod links;
mod load;
mod mutations;
mod paced;
mod recorded_traces;
mod refusals;
mod released;
mod schedules;
mod search;
mod simulation;
mod single_acceptor;
#[path = "../support/size.rs"]
mod size;
mod slow_links;
mod splitting;
mod steady_load;
mod sweeps;
mod thresholds;
mod tidy;
mod timeline;
mod trace;
mod transactions;
mod truncation;
mod unattended;
mod why;
mod wide_area;

#[path = "../support/mod.rs"]
mod support;
