//! Monitors of live clusters, together with the tools of the program or with its processes.

mod broken_links;
mod event_throttling;
mod members_attached;
mod recording;
mod stored;
mod sweeps;
