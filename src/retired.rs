//! The released paths of the items that are now in `epaxos-server`.

/// See [`epaxos_server::net`].
pub mod net {
    pub use epaxos_server::net::*;

    /// See [`epaxos_server::net::handshake`].
    pub mod handshake {
        pub use epaxos_server::admission;
        pub use epaxos_server::net::handshake::*;
    }
}

/// See [`epaxos_server::replica`] and [`epaxos_server::live`].
pub mod node {
    pub use epaxos_server::client;
    pub use epaxos_server::live::{cluster as live, embedded as cluster};
    #[cfg(feature = "otlp")]
    pub use epaxos_server::replica::otlp;
    pub use epaxos_server::replica::{
        breakpoints, clock, driver, event_throttle, metrics, standalone, stats, status,
        storage_thread,
    };

    /// See [`epaxos_server::live::remote`].
    pub mod monitor {
        pub use epaxos_server::live::remote;
    }
}
