//! The monitor without panes and keys. A `monitor` has runs, and the state of each is a `context`. The `actions` change
//! it. An `effect` asks the front end for what lies outside, such as storing `wins`.

pub(crate) mod availability;
pub mod checks;
pub(crate) mod confirmation;
pub(crate) mod connectivity;
pub mod context;
pub(crate) mod course;
pub(crate) mod demo;
pub(crate) mod derived;
pub mod effect;
pub(crate) mod failed_test;
pub mod faults;
pub(crate) mod feedback;
pub(crate) mod following;
pub(crate) mod jobs;
pub(crate) mod monitor;
pub(crate) mod observed;
pub(crate) mod player;
pub(crate) mod questions;
pub(crate) mod reports;
pub(crate) mod requests;
pub(crate) mod run_end;
pub(crate) mod run_kind;
pub(crate) mod selection;
mod settings;
pub(crate) mod showing;
pub(crate) mod subject;
pub(crate) mod timeline;
pub(crate) mod typed_commands;
pub(crate) mod wins;
