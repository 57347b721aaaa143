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
//! let replica = Restartable::new(Options::new(ReplicaId(0), 3));
//! let mut node = Node::new(replica, OpenGate::default(), NodeOptions::default());
//! let request = Request { id: None, operation: Operation::put("x", "1"), client: Caller };
//! node.request([request], Grouping::Independent);
//! while node.advance(Time(0)) {}
//!
//! assert!(matches!(node.next_action(), Some(Action::Report(_))));
//! let Some(Action::Send(envelope)) = node.next_action() else { panic!() };
//! assert_eq!(envelope.message.to_string(), "PreAccept R0.0 seq=1 deps={}");
//! ```
//!
//! # With a disk
//!
//! A [journaled](Options::journaled) node asks its program to store each change, and holds back what depends
//! on it. The next process rebuilds the replica from these entries.
//!
//! ```
//! use epaxos_protocol::*;
//! # struct Caller;
//! # impl Requester for Caller {}
//!
//! let options = Options { journaled: true, ..Options::new(ReplicaId(0), 3) };
//! let start = |replica| Node::<Caller>::new(replica, OpenGate::default(), NodeOptions::default());
//! let (mut node, mut disk) = (start(Restartable::new(options.clone())), Vec::new());
//! let request = Request { id: None, operation: Operation::put("x", "1"), client: Caller };
//! node.request([request], Grouping::Independent);
//! while node.advance(Time(0)) {}
//! while let Some(action) = node.next_action() {
//!     if let Action::Store(entry) = action {
//!         disk.push(*entry);
//!         node.stored(disk.len() as u64);
//!     }
//! }
//! assert!(!disk.is_empty());
//!
//! let mut state = StoredState::new(options.id, 3);
//! for entry in disk {
//!     state.apply(entry, &options).unwrap();
//! }
//! start(Restartable::stored(options, state)).resume(Time(0)).unwrap();
//! ```
//!
//! The [`introduction`] maps the protocol to the modules. [`node`] explains the loop of a program, and [`host`] the
//! rules that it must follow.
//!
//! The names in this introduction keep working in later releases. The rest may change.

#![warn(unreachable_pub)]

// The `introduction` is a map. The other modules follow in reading order, from its `terms` on.
pub mod introduction;
pub mod terms;

// The protocol: a `replica` handles each message by its `rules`, and tells of it in an `event`. Its timeouts follow from
// `round_trips`. It executes commands in its `store`, and keeps its `state`, of which an `image` is a copy.
pub mod event;
pub mod image;
pub mod replica;
pub mod round_trips;
pub mod rules;
pub mod state;
pub mod store;

// Changes of the `membership`, after a check of their `feasibility`.
pub mod feasibility;
pub mod membership;

// Around a replica: a `host` lets it take steps, and a `node` decides what a host must.
pub mod host;
pub mod node;

// `util` knows nothing of the protocol.
pub mod util;

pub use self::event::Reply;
pub use self::host::Restartable;
pub use self::node::{Action, Grouping, Node, NodeOptions, OpenGate, Request, Requester};
pub use self::replica::{Options, Replica, StoredState};
pub use self::state::journal::JournalEntry;
pub use self::store::kv::Store;
pub use self::terms::command::{
    Command, Key, Listing, Operation, Outcome, RequestId, Transaction, Value,
};
pub use self::terms::id::ReplicaId;
pub use self::terms::message::Envelope;
pub use self::terms::time::Time;
