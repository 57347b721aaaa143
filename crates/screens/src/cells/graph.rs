//! The picture of the dependency graph: one lane for each leader, from left to right in the order of
//! execution, and an arrow for each edge. Where the lanes would be a tangle, it shows only the selected
//! instance and its neighbours. Under a load, [`key_lanes`] draws the newest instances instead.
//!
//! | Step | Files |
//! |---|---|
//! | order the instances, and find their dependencies | `order`, `relation` |
//! | find what belongs to the selected instance | `surroundings` |
//! | choose the instances that fit, and place their labels | `window`, `label`, `layout` |
//! | find a line for each edge | `edges`, `route`, `geometry` |
//! | or list the neighbours, with the edges of the selected instance | `neighbours` |
//! | connect these steps | `picture` |
//! | fill the cells | `paint` |
//! | on a web page, draw the edges as lines | `vectors` |

pub(crate) mod geometry; // Positions and areas in a picture
pub(crate) mod key_lanes; // The picture of the graph under a load: the newest instances, in a lane for each key
pub(crate) mod order; // The order of the instances from left to right
pub(crate) mod paint; // Paints a picture of the dependency graph into cells
pub(crate) mod picture; // A part of the dependency graph with the places of its nodes and the lines of its edges
pub(crate) mod surroundings; // The instances around the selected one, which a picture shows first
pub(crate) mod vectors; // Paints the edges of a picture as vectors, along the same cells
pub(crate) mod window; // The choice of the instances that a picture shows, and of their spacing

mod edges; // Chooses the edges of a picture
mod label; // The text of a node
mod layout; // The places of the labels: in one lane for each leader, or on a ring
mod neighbours; // The selected instance among its neighbours, one in each row
pub(crate) mod relation; // The dependencies among at most 128 instances, and the edges that imply all others
mod route; // Finds a line for each edge, with few corners and crossings (A)
pub(crate) mod shapes; // The lines of a picture as vectors
#[cfg(test)]
mod tests;
