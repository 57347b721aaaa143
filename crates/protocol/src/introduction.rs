//! How the protocol maps to this library.
//!
//! In the manual, `docs/learn/how-epaxos-works.md` explains Egalitarian Paxos, `docs/internals/protocol.md` states
//! its rules, and `docs/internals/safety.md` why they are safe.
//!
//! | Concept | Module |
//! |---|---|
//! | An entry of the log, with its commands, `seq` and `deps` | [`instance`], [`command`], [`attributes`] |
//! | Fast and slow quorums | [`quorum`] |
//! | Finding interfering instances | [`index`] |
//! | The order of execution, and when clients are answered | [`execution`], [`replica::ReplyOn`] |
//! | The rules of a recovery | [`event::Rule`] |
//! | Truncation, and catching up after it | [`retention::Retention`], [`snapshot`] |
//! | Deduplication of retries | [`stored_writes`] |
//!
//! # The state machine
//!
//! [`replica::Replica::step`] takes one input: commands of clients, a message, the passage of time,
//! or news of links that fail or return. It appends the outputs that the host must carry out:
//! messages, answers to clients, and events for observers. The host provides the clock, the network
//! and the clients. With the same options, the same inputs at the same times produce the same
//! outputs. So the live cluster, the simulator and the replay of recorded runs use the same code.
//!
//! ```
//! use epaxos_protocol::terms::command::{Command, Operation, RequestId};
//! use epaxos_protocol::terms::id::ReplicaId;
//! use epaxos_protocol::replica::{Input, Options, Output, Replica};
//! use epaxos_protocol::terms::time::Time;
//! use epaxos_protocol::store::kv::Store;
//!
//! let mut replica = Replica::new(Options::textbook(ReplicaId(0), 5), Store::default());
//! let request = RequestId::named("alice", 1);
//! let command = Command { request, operation: Operation::put("x", "1") };
//! let mut out = Vec::new();
//! replica.step(Time(0), Input::Propose(vec![command]), &mut out);
//!
//! // A thrifty leader of five asks two others.
//! let sent: Vec<_> = out
//!     .iter()
//!     .filter_map(|output| match output {
//!         Output::Send { to, message, .. } => Some(format!("{to} {message}")),
//!         _ => None,
//!     })
//!     .collect();
//! assert_eq!(sent, ["R1 PreAccept R0.0 seq=1 deps={}", "R2 PreAccept R0.0 seq=1 deps={}"]);
//! ```
//!
//! # Limits
//!
//! * **No storage.** [`durable::Durable`] defines what must survive a crash, and [`journal`] lists its
//!   changes. The program around a node writes them to a disk.
//! * **No leases**, and no reads that bypass the log.

#[cfg(doc)]
use crate::state::{durable, journal, retention, snapshot};
#[cfg(doc)]
use crate::store::{execution, index};
#[cfg(doc)]
use crate::terms::{attributes, command, instance, quorum, stored_writes};
#[cfg(doc)]
use crate::{event, replica};
