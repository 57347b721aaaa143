//! What each pane shows.

pub mod checks;
pub mod clients;
pub mod deliverable;
pub mod excerpt;
pub mod external_replicas;
pub mod faults;
pub mod following;
pub mod header;
pub mod members;
pub mod newest_steps;
pub mod overview;
pub mod restarts;
pub mod sites;
pub mod space_time;
pub mod stage;
pub mod story;
pub mod story_and_trace;
pub mod trace_filter;
pub mod trace_times;
pub mod why;
