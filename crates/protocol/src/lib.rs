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
//! The [`introduction`] explains the protocol, [`node`] the loop of a program, and [`host`] the rules that it
//! must follow.

// The documentation shows only what a user needs. The other public items serve the packages of this project,
// and those of a release keep working.
//
// The modules in reading order:
//
// 1. The `introduction` explains the protocol.
// 2. The terms: `id`, `command`, `attributes`, `instance`, `quorum`.
// 3. The protocol: `message`, `rules`, `index`, `durable`, and `replica`, which has its own
//    reading order.
// 4. The order of execution: `execution`, `component`. The store: `kv`.
// 5. Around a replica: `host`, `node`, `journal`, `step`, `event`, `time`. Changes of the members:
//    `epoch`, `feasibility`, `membership`.
// 6. Limits and copies of the state: `retention`, `thresholds`, `round_trips`, `snapshot`,
//    `stored_writes`, `image`, `excerpt`, `validity`.
// 7. Data structures and functions: `keys`, `space`, `log_size`, `fnv`, `rng`.

#[cfg_attr(doc, doc(hidden))]
pub mod attributes;
#[cfg_attr(doc, doc(hidden))]
pub mod command;
#[cfg_attr(doc, doc(hidden))]
pub mod component;
#[cfg_attr(doc, doc(hidden))]
pub mod durable;
#[cfg_attr(doc, doc(hidden))]
pub mod epoch;
#[cfg_attr(doc, doc(hidden))]
pub mod event;
#[cfg_attr(doc, doc(hidden))]
pub mod excerpt;
#[cfg_attr(doc, doc(hidden))]
pub mod execution;
#[cfg_attr(doc, doc(hidden))]
pub mod feasibility;
#[cfg_attr(doc, doc(hidden))]
pub mod fnv;
pub mod host;
#[cfg_attr(doc, doc(hidden))]
pub mod id;
#[cfg_attr(doc, doc(hidden))]
pub mod image;
#[cfg_attr(doc, doc(hidden))]
pub mod index;
#[cfg_attr(doc, doc(hidden))]
pub mod instance;
pub mod introduction;
#[cfg_attr(doc, doc(hidden))]
pub mod journal;
#[cfg_attr(doc, doc(hidden))]
pub mod keys;
#[cfg_attr(doc, doc(hidden))]
pub mod kv;
#[cfg_attr(doc, doc(hidden))]
pub mod log_size;
#[cfg_attr(doc, doc(hidden))]
pub mod membership;
#[cfg_attr(doc, doc(hidden))]
pub mod message;
pub mod node;
#[cfg_attr(doc, doc(hidden))]
pub mod quorum;
#[cfg_attr(doc, doc(hidden))]
pub mod replica;
#[cfg_attr(doc, doc(hidden))]
pub mod retention;
#[cfg_attr(doc, doc(hidden))]
pub mod rng;
#[cfg_attr(doc, doc(hidden))]
pub mod round_trips;
#[cfg_attr(doc, doc(hidden))]
pub mod rules;
#[cfg_attr(doc, doc(hidden))]
pub mod snapshot;
#[cfg_attr(doc, doc(hidden))]
pub mod space;
#[cfg_attr(doc, doc(hidden))]
pub mod step;
#[cfg_attr(doc, doc(hidden))]
pub mod stored_writes;
#[cfg_attr(doc, doc(hidden))]
pub mod thresholds;
#[cfg_attr(doc, doc(hidden))]
pub mod time;
#[cfg_attr(doc, doc(hidden))]
pub mod validity;

#[doc(inline)]
pub use self::command::{Command, Key, Listing, Operation, Outcome, RequestId, Transaction, Value};
#[doc(inline)]
pub use self::event::Reply;
#[doc(inline)]
pub use self::host::Restartable;
#[doc(inline)]
pub use self::id::ReplicaId;
#[doc(inline)]
pub use self::journal::JournalEntry;
#[doc(inline)]
pub use self::kv::Store;
#[doc(inline)]
pub use self::message::Envelope;
#[doc(inline)]
pub use self::node::{Action, Grouping, Node, NodeOptions, OpenGate, Request, Requester};
#[doc(inline)]
pub use self::replica::{Options, Replica, StoredState};
#[doc(inline)]
pub use self::time::Time;
