//! Tests that play runs in the simulator: the protocol, the timeline, links and explanations.

mod asking;
mod decisions;
mod excerpts;
mod links;
mod load;
mod paced;
mod perspective;
mod refusals;
mod schedules;
mod slow_links;
mod sweeps;
mod timeline;
mod transactions;
mod truncation;
mod waits;
mod why;
