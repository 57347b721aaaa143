//! A replica of Egalitarian Paxos as a gRPC server, and the client of its cluster.
//!
//! The modules in reading order:
//!
//! * [`replica`] runs one replica. [`net`] is its gRPC transport, and [`admission`] decides which peers it
//!   accepts. [`storage`] keeps its state in files, and [`security`] issues and checks certificates.
//!   It reports a [`version`].
//! * [`client`] calls a cluster.
//! * [`live`] is the cluster of a monitor: in this process, or in others.
//!
//! The targets of the log begin with `epaxos_tui`, the name of the program. They are released names, and do not
//! follow the modules.

pub mod admission;
pub mod client;
pub mod live;
pub mod net;
pub mod replica;
pub mod security;
pub mod storage;
pub mod version;
