//! What the user and the clusters do to the [`Context`](crate::model::context::Context). Each file has one topic, and
//! the files import each other without a cycle.

pub(crate) mod branch_execution;
pub(crate) mod branches;
mod breakpoints;
pub(crate) mod challenge;
pub(crate) mod checking;
pub(crate) mod clocks;
pub(crate) mod comparing;
pub(crate) mod confirmation;
mod confirming;
pub(crate) mod demo;
pub(crate) mod exporting;
pub(crate) mod following;
pub(crate) mod jobs;
pub(crate) mod leaving;
pub(crate) mod lesson_step;
pub(crate) mod lessons;
pub(crate) mod live;
pub(crate) mod past;
pub(crate) mod playback;
pub(crate) mod player;
pub(crate) mod preview;
pub(crate) mod questions;
pub(crate) mod replaying;
pub(crate) mod reports;
pub(crate) mod requests;
pub(crate) mod run_until;
pub(crate) mod schedule_search;
pub(crate) mod subject;
pub(crate) mod submitting;
pub(crate) mod syncing;
pub(crate) mod tasks;
pub(crate) mod timeline;
pub(crate) mod typed;
pub(crate) mod viewpoint;
