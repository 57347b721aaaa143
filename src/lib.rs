//! `epaxos-tui`: an Egalitarian Paxos cluster that you can watch, pause and step.
//!
//! This package is a program; see `epaxos-tui --help`. Other programs use these libraries:
//!
//! * [`epaxos_protocol`]: the replica, as a state machine without I/O
//! * [`epaxos_core`]: the simulator, scripts and checks
//! * [`epaxos_screens`]: the monitor, without a terminal
//! * [`epaxos_server`]: a replica as a gRPC server, and the client of a cluster

#![warn(unreachable_pub)]

// The public modules serve the program and its tests. `docs/internals/architecture.md` follows one command through the packages.

// `cli` is the command line, and `tui` runs the screens in a terminal.
pub mod cli;
pub mod tui;

// `bench` measures clusters under load, and `tools` has the logic of the other subcommands.
pub mod bench;
pub mod tools;

/// What a test from `export rust` imports to read a cluster.
pub mod control {
    /// The interface of any cluster.
    pub mod cluster {
        pub use epaxos_observe::control::cluster::Cluster;
    }
}

/// What a test from `export rust` imports to replay its recording.
pub mod timeline {
    /// The state at the end of a run, as lines.
    pub mod branch_format {
        pub use epaxos_core::timeline::branch_format::known;
    }

    /// Reads a recording.
    pub mod reader {
        pub use epaxos_core::timeline::reader::Recorded;
    }

    /// The branches of a run.
    pub mod tree {
        pub use epaxos_core::timeline::tree::BranchId;
    }
}
