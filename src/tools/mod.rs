//! The logic of the commands without a screen: `run`, `sim`, `check` and `order`, and the metrics
//! file.

pub mod check; // Checks a recorded trace, for `epaxos-tui check`
pub mod jepsen; // Reads the histories of registers that Jepsen and Maelstrom record: EDN, JSON, or a log
pub mod lesson_site; // Lessons as a static web site: one page for each, and an index
pub mod metrics; // Converts the counters of a cluster to JSON, for `--metrics`
pub mod order; // Computes the execution order of a committed log, for `epaxos-tui order FILE`
pub mod run; // Runs a script without a screen, for `epaxos-tui run`
pub mod simulate; // Searches simulated runs for violations on all cores, for `epaxos-tui sim`
