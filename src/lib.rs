//! `epaxos-tui`: an Egalitarian Paxos cluster that you can watch, pause and step.
//!
//! This package connects `epaxos-protocol`, `epaxos-core` and `epaxos-screens` to the world. It also
//! exports the modules of the first two. Its own modules, in reading order:
//!
//! * Live clusters: [`node`] runs them, and [`net`] is their gRPC transport. [`storage`] keeps the state
//!   of a replica in files, [`security`] issues and checks certificates, and [`config`] reads the
//!   addresses of the replicas.
//! * [`tui`] runs the screens in a terminal.
//! * [`grade`] tests other implementations of a replica, [`bench`](mod@bench) measures clusters under
//!   load, and [`tools`] has the logic of the other subcommands.
//! * [`files`] reads and writes the files that a user names, and [`cli`] is the command line.
//!
//! `docs/ARCHITECTURE.md` follows one command through the packages.

pub use epaxos_core::{
    check, control, epaxos, explain, export, kv, lesson, observe, script, sim, timeline,
};

pub mod bench;
pub mod cli;
pub mod config;
pub mod files;
pub mod grade;
pub mod tools;
pub mod tui;

mod retired;

pub use self::retired::{net, node};
pub use epaxos_server::{security, storage};
