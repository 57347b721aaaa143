//! The monitor without panes and keys. A `monitor` has runs, and the state of each is a `context`. The `actions` change
//! it. An `effect` asks the front end for what lies outside, such as storing `wins`.

pub(crate) mod actions;
pub mod context;
pub mod effect;
pub mod monitor;
pub(crate) mod wins;
