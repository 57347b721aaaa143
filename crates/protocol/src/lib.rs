//! Egalitarian Paxos as a state machine, without a clock, randomness or I/O.
//!
//! A [`Node`] is one replica of a key-value store. A program passes it messages, [`Request`]s and the
//! time, and carries out the [`Action`]s that it returns: send, answer, store and report. The program
//! brings its own network, disk and clock. `examples/three_replicas.rs` is a complete cluster.
//!
//! ```
//! use epaxos_protocol::*;
//!
//! struct Caller;
//! impl Requester for Caller {}
//!
//! let host = Restartable::new(Options::new(ReplicaId(0), 3));
//! let mut node = Node::new(host, OpenGate::default(), NodeOptions::default());
//! let request = Request { id: None, operation: Operation::put("x", "1"), client: Caller };
//! node.request([request], Grouping::Independent);
//! while node.advance(Time(0)) {}
//!
//! assert!(matches!(node.next_action(), Some(Action::Report(_))));
//! let Some(Action::Send(envelope)) = node.next_action() else { panic!() };
//! assert_eq!(envelope.message.to_string(), "PreAccept R0.0 seq=1 deps={}");
//! ```
//!
//! # Reading order
//!
//! 1. The [`introduction`] explains the protocol.
//! 2. The terms: [`id`], [`command`], [`attributes`], [`instance`], [`quorum`].
//! 3. The protocol: [`message`], [`rules`], [`index`], [`durable`], and [`replica`], which has its own
//!    reading order.
//! 4. The order of execution: [`execution`], [`component`]. The store: [`kv`].
//! 5. Around a replica: [`host`], [`node`], [`journal`], [`step`], [`event`], [`time`]. Changes of the members:
//!    [`epoch`], [`feasibility`], [`membership`].
//! 6. Limits and copies of the state: [`retention`], [`thresholds`], [`round_trips`], [`snapshot`],
//!    [`stored_writes`], [`image`], [`excerpt`], [`validity`].
//! 7. Data structures and functions: [`keys`], [`space`], [`log_size`], [`fnv`], [`rng`]. `retired` has the
//!    deprecated items.

pub mod attributes;
pub mod command;
pub mod component;
pub mod durable;
pub mod epoch;
pub mod event;
pub mod excerpt;
pub mod execution;
pub mod feasibility;
pub mod fnv;
pub mod host;
pub mod id;
pub mod image;
pub mod index;
pub mod instance;
pub mod introduction;
pub mod journal;
pub mod keys;
pub mod kv;
pub mod log_size;
pub mod membership;
pub mod message;
pub mod node;
pub mod quorum;
pub mod replica;
pub mod retention;
mod retired;
pub mod rng;
pub mod round_trips;
pub mod rules;
pub mod snapshot;
pub mod space;
pub mod step;
pub mod stored_writes;
pub mod thresholds;
pub mod time;
pub mod validity;

pub use self::command::{Operation, Outcome, RequestId};
pub use self::feasibility as admission;
pub use self::host::{Host, Restartable};
pub use self::id::ReplicaId;
pub use self::message::Envelope;
pub use self::node::{Action, Grouping, Node, NodeOptions, OpenGate, Request, Requester};
pub use self::replica::{Options, Replica};
pub use self::time::Time;

#[expect(deprecated, reason = "the released path stays")]
pub use self::retired::prefetch;
