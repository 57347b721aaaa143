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
//! | or list the neighbours, with the edges of the selected instance | `fan` |
//! | connect these steps | `picture` |
//! | fill the cells | `paint` |
//! | on a web page, draw the edges as lines | `vectors` |

pub(crate) mod geometry;
pub(crate) mod key_lanes;
pub(crate) mod order;
pub(crate) mod paint;
pub(crate) mod picture;
pub(crate) mod surroundings;
pub(crate) mod vectors;
pub(crate) mod window;

mod edges;
mod label;
mod layout;
mod neighbours;
pub(crate) mod relation;
mod route;
pub(crate) mod shapes;
#[cfg(test)]
mod tests;
