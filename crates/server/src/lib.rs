//! A replica of Egalitarian Paxos as a gRPC server, and the client of its cluster.
//!
//! A [`Standalone`] is one replica; with [`ClusterOptions::data`] it has a disk. A [`ClusterClient`] calls the
//! members, and moves on when one fails. The commands are those of `epaxos-protocol`.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use epaxos_protocol::{Command, Operation, ReplicaId, RequestId};
//! use epaxos_server::{ClusterClient, ClusterOptions, Standalone};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let endpoints = ["127.0.0.1:9001", "127.0.0.1:9002", "127.0.0.1:9003"].map(String::from).to_vec();
//! let mut options = ClusterOptions::new(3);
//! options.endpoints = Some(endpoints.clone());
//! options.data = Some("data".into());
//! // Other processes start R1 and R2 in the same way.
//! let replica = Standalone::start(&options, ReplicaId(0), None, &tokio::runtime::Handle::current())?;
//!
//! let mut client = ClusterClient::connect(&endpoints, None, Duration::from_secs(5))?;
//! let command = Command { request: RequestId::named("ann", 1), operation: Operation::put("x", "1") };
//! let (at, outcome) = client.propose(None, &command).await?;
//! println!("{at}: {outcome}");
//!
//! replica.leave().await;
//! replica.shutdown().await;
//! # Ok(())
//! # }
//! ```
//!
//! A replica that listens beyond the loopback interface needs an [`AccessPolicy`], usually with [`Credentials`].

// The documentation shows only what a user needs. The other public items serve the packages of this project,
// and those of a release keep working.
//
// The modules in reading order:
//
// * `replica` runs one replica. `net` is its gRPC transport, and `admission` decides which peers it
//   accepts. `storage` keeps its state in files, and `security` issues and checks certificates.
//   It reports a `version`.
// * `client` calls a cluster.
// * `world` gives both their connections, files and random numbers.
// * `live` is the cluster of a monitor: in this process, or in others.

#[cfg_attr(doc, doc(hidden))]
pub mod admission;
#[cfg_attr(doc, doc(hidden))]
pub mod client;
#[cfg_attr(doc, doc(hidden))]
pub mod live;
#[cfg_attr(doc, doc(hidden))]
pub mod net;
#[cfg_attr(doc, doc(hidden))]
pub mod replica;
#[cfg_attr(doc, doc(hidden))]
pub mod security;
#[cfg_attr(doc, doc(hidden))]
pub mod storage;
#[cfg_attr(doc, doc(hidden))]
pub mod version;
#[cfg_attr(doc, doc(hidden))]
pub mod world;

#[doc(inline)]
pub use self::client::{ClientError, ClusterClient, NamedClient};
#[doc(inline)]
pub use self::net::{bounds::Limits, listen::ListenAddress};
#[doc(inline)]
pub use self::replica::options::{ClusterOptions, StartError};
#[doc(inline)]
pub use self::replica::standalone::Standalone;
#[doc(inline)]
pub use self::security::credentials::{AccessPolicy, Credentials, CredentialsError};
