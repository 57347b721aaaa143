//! A simulated cluster of Egalitarian Paxos replicas, and the analysis of its runs.
//!
//! Nothing in this package uses a clock, a thread, a file, a socket, or the order of a hash map, so
//! the same inputs always produce the same outputs. The package `epaxos-tui` connects it to the
//! world.
//! The protocol is the package `epaxos-protocol`; [`epaxos`] and [`kv`] are other paths to it.
//!
//! The modules in reading order:
//!
//! * The observer: [`observe`] builds the view of a cluster from its events.
//! * The simulated cluster: [`sim`].
//! * Analysis: [`check`] verifies the properties of a run, [`explain`] answers "why" questions, and
//!   [`export`] converts a run for other programs.
//! * Control: [`control`] is the interface of any cluster, and [`script`] the command language for
//!   it. [`timeline`] records and replays runs, and creates branches. [`lesson`] plays lessons.

pub use epaxos_protocol as epaxos;
pub use epaxos_protocol::kv;

pub mod check;
pub mod control;
pub mod explain;
pub mod export;
pub mod lesson;
pub mod observe;
pub mod script;
pub mod sim;
pub mod timeline;
