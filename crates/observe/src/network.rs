//! What a user sets for a cluster: the `conditions` of its links, its load and its speed, and the rules that select
//! messages and steps.

pub mod conditions;
pub mod fields;
pub mod filter;
pub mod links;
pub mod load;
pub mod phrases;
pub mod query;
pub mod slow_motion;
pub mod topology;
