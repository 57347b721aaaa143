//! `epaxos-tui`: an Egalitarian Paxos cluster that you can watch, pause and step.
//!
//! This package is a program; see `epaxos-tui --help`. Other programs use these libraries:
//!
//! * [`epaxos_protocol`]: the replica, as a state machine without I/O
//! * [`epaxos_core`]: the simulator, scripts and recordings
//! * [`epaxos_screens`]: the monitor, without a terminal
//! * [`epaxos_server`]: a replica as a gRPC server, and the client of a cluster

#![warn(unreachable_pub)]

pub mod cli; // The command line: parses the arguments, runs the command, and reports errors
pub mod tui; // The monitor in a terminal: its event loop, threads and files

pub mod bench; // The load generator of `epaxos-tui bench`, and its reports
pub mod tools; // The logic of the commands without a screen: `run`, `sim`, `check` and `order`, and the metrics file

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
