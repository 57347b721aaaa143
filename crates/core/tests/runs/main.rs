//! Tests that play runs in the simulator: the protocol, the timeline, links and explanations.

mod decisions;
mod default_observer;
mod excerpts;
mod experiments;
mod links;
mod load;
mod missing_commits;
mod paced;
mod refusals;
mod schedules;
mod slow_links;
mod sweeps;
mod timeline;
mod transactions;
mod truncation;
mod waits;
mod why;
