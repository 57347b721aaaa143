//! The tree of runs: the run itself, alternative runs, and the cluster at any step of either.
//!
//! A run is a list of [`ReplayStep`](epaxos_observe::events::replay_step::ReplayStep)s: the inputs that
//! earlier steps do not determine. To show a past step, the simulator replays the steps before it.
//! This works for live, simulated and recorded runs, and does not affect the cluster that produced
//! the run. A command in the past starts a [`Branch`](tree::Branch), which shares the earlier steps
//! with its parent.

mod branch; // Branches: the steps of a run, and the settings that people changed between them
pub mod branch_format; // Exports a branch as text that reproduces it
mod checkpoints; // Copies of the cluster at some steps, which shorten every replay
pub mod compare; // Compares two runs: where they diverge, and how each instance differs
pub mod compare_clients; // Compares what the clients of two runs have experienced
pub mod compare_row; // One value of two runs
pub mod digest; // One number for each replica that identifies all its steps so far
mod equivalence; // Whether two steps are equivalent: equal, apart from times and the names of requests
mod expected_replay; // What another cluster must do when it repeats a branch
pub mod experiment; // Creates a branch by repeating the proposals of another under a changed condition
pub mod goal; // The goal of a search
mod idle_replay; // A simulated cluster that follows the live run at a short distance
pub mod link; // Links to the web page of the monitor
pub mod opened_run; // Opens a run in any of the forms that users pass on: a recording, a saved run, a token or a link
mod packed; // States and messages in a recording, as text
mod packed_run; // A recording as one word, for a token or a link
pub mod reader; // Reads a recording, up to the first line that is not valid
pub mod recorder; // Writes a recording while the run goes on
mod recording; // The file format of a recording: one JSON object per line
pub mod run_change; // One condition of a run that an experiment changes
pub mod saved_run; // A run with all its branches and bookmarks, for a later process
pub mod search; // Searches the possible schedules of a cluster for one that reaches a goal
mod token_cost; // Refuses a token whose replay would take much memory or time, although it unpacks to little
pub mod tree; // Branches, and the state of the cluster at any step of them
pub mod what_if; // Creates a branch by changing one step of another
