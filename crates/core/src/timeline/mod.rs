//! The tree of runs: the run itself, alternative runs, and the cluster at any step of either.
//!
//! A run is a list of [`ReplayStep`](epaxos_observe::events::replay_step::ReplayStep)s: the inputs that
//! earlier steps do not determine. To show a past step, the simulator replays the steps before it.
//! This works for live, simulated and recorded runs, and does not affect the cluster that produced
//! the run. A command in the past starts a [`Branch`](tree::Branch), which shares the earlier steps
//! with its parent.
//!
//! [`tree`] stores the branches and replays them; `checkpoints` shorten the replay; [`digest`]
//! identifies the effects of the steps by one number; [`what_if`] creates a branch in which one
//! step differs; `recording` is the file format of a run, which [`recorder`] writes and
//! [`reader`] reads; [`search`] looks for a run that reaches a [`goal`]; [`compare`](mod@compare)
//! compares two runs by the `equivalence` of their steps; [`branch_format`] exports a branch as text,
//! and [`link`] as a link; [`opened_run`] reads each form again.

mod branch;
pub mod branch_format;
mod checkpoints;
pub mod compare;
pub mod digest;
mod equivalence;
mod expected_replay;
pub mod goal;
mod idle_replay;
pub mod link;
pub mod opened_run;
mod packed;
mod packed_run;
pub mod reader;
pub mod recorder;
mod recording;
pub mod saved_run;
pub mod search;
mod token_cost;
pub mod tree;
pub mod what_if;
