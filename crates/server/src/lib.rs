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
//! A replica for other users or hosts needs an [`AccessPolicy`], usually with [`Credentials`].
//!
//! The names in this introduction keep working in later releases. The rest may change.

#![warn(unreachable_pub)]

pub mod admission; // Which peers a replica accepts, by their handshakes
pub mod net; // gRPC between replicas, and from clients to replicas
pub mod replica; // One replica on a tokio runtime, which communicates over gRPC

pub mod security; // Mutual TLS: certificates, and what their owners may do
pub mod storage; // The stored state of a replica
pub mod version; // The version that the replicas of this process report

pub mod client; // Clients of one replica and of a whole cluster, for tools
pub mod world; // Tasks, sockets, files and random numbers, which the simulation replaces

pub mod live; // The cluster of a monitor or a script

pub use self::client::{ClientError, ClusterClient, NamedClient};
pub use self::net::listen::ListenAddress;
pub use self::net::service::bounds::Limits;
pub use self::replica::options::{ClusterOptions, StartError};
pub use self::replica::standalone::Standalone;
pub use self::security::credentials::{AccessPolicy, Credentials, CredentialsError};
