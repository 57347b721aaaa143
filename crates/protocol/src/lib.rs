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

pub mod introduction; // How the protocol maps to this library
pub mod terms; // The basic types: commands, instances, ballots, quorums and messages

pub mod event; // Events: what an observer learns about a step, besides the messages sent
pub mod image; // The state of a replica as plain data, for monitors and recordings
pub mod replica; // The state of one replica, and `Replica::step`, through which every input enters
pub mod round_trips; // The round-trip times from one replica to its peers
pub mod rules; // The rules of the protocol, as a table of pure functions
pub mod state; // The durable state of a replica, its journal, and how much of the log it retains
pub mod store; // Conflicts, the order of execution, and the key-value store

pub mod feasibility; // Whether a change of the members could finish
pub mod membership; // Changes of the members: a layer around the `Replica`, which knows only one epoch

pub mod host; // Runs one step of a replica, and crashes and restarts it
pub mod node; // A replica with its batching, its waiting clients, and the outputs that wait for the disk

pub mod util; // A hash, random numbers, and the thresholds that tests can lower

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
