//! What a user sets for a cluster: faults of links, load, speed, and filters for messages.

pub mod conditions; // The network between the replicas, as a user has set it
pub mod fields; // The fields that queries can test, of trace lines, steps, messages and instances
pub mod filter; // Filters for messages, which gates, scripts and lists use
pub mod links; // The links between replicas, and their faults
pub mod load; // The settings of a load: commands that a cluster proposes by itself, at random times
pub mod phrases; // Joins the words of a condition into terms, as people write them
pub mod query; // The language of filters and breakpoints
pub mod slow_motion; // Slow motion: every message takes a time that an eye can follow, and all timers stretch with it
pub mod topology; // Sites and the distances between them, and the commit latencies that follow from these
