//! Committed logs of five rows, with simple and with difficult dependencies.

use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::util::rng::random_number;

/// The number of rows of a log.
pub const ROWS: usize = 5;

/// A decision and the number of the key that it writes.
#[derive(Clone, Debug)]
pub struct Decision {
    pub instance: InstanceId,
    pub attributes: Attributes,
    pub payload: Payload,
    #[allow(dead_code, reason = "only some users need it")]
    pub key: usize,
}

/// The dependencies between the instances of a log. The rows take turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// 100,000 keys; each instance depends on the latest instance of each row that writes the same
    /// key.
    Random,
    /// Like `Random`, but the log starts with five instances that depend on each other.
    Knotted,
    /// One key; each instance depends on all earlier ones.
    Chain,
    /// One key; groups of five instances depend on each other, as if all replicas proposed at the
    /// same time. Each group is a component.
    HotKey,
    /// One key; all instances depend on each other.
    OneComponent,
}

impl Shape {
    /// All shapes.
    #[allow(dead_code, reason = "`examples/instructions.rs` has its own names")]
    pub const ALL: [Shape; 5] =
        [Self::Random, Self::Knotted, Self::Chain, Self::HotKey, Self::OneComponent];

    /// Returns the name of the shape in the output.
    #[allow(dead_code, reason = "`examples/instructions.rs` has its own names")]
    pub fn name(self) -> &'static str {
        match self {
            Self::Random => "random",
            Self::Knotted => "knotted",
            Self::Chain => "chain",
            Self::HotKey => "hot key",
            Self::OneComponent => "one component",
        }
    }

    /// Returns `count` decisions in the order in which they were proposed.
    pub fn log(self, count: usize) -> Vec<Decision> {
        let mut last = vec![Attributes::FIRST; RANDOM_KEYS];
        let decision = |number| {
            let (key, attributes) = match self {
                Self::Knotted if number < ROWS => {
                    (RANDOM_KEYS, Attributes { seq: 1, deps: on_first(ROWS) })
                }
                Self::Random | Self::Knotted => {
                    let random = random_number(0, [number as u64]) % RANDOM_KEYS as u64;
                    let key = usize::try_from(random).expect("the number of keys fits");
                    let attributes = last[key];
                    last[key].seq += 1;
                    last[key].deps.add(nth(number));
                    (key, attributes)
                }
                Self::Chain => (0, Attributes { seq: number as u64 + 1, deps: on_first(number) }),
                Self::HotKey => {
                    let round = number / ROWS;
                    let known = ((round + 1) * ROWS).min(count);
                    (0, Attributes { seq: round as u64 + 1, deps: on_first(known) })
                }
                Self::OneComponent => (0, Attributes { seq: number as u64, deps: on_first(count) }),
            };
            Decision { instance: nth(number), attributes, payload: write(key), key }
        };
        (0..count).map(decision).collect()
    }
}

/// Returns the `number`-th instance.
fn nth(number: usize) -> InstanceId {
    InstanceId::new(ReplicaId::from_index(number % ROWS), (number / ROWS) as u64)
}

/// Returns the dependencies on the first `count` instances.
fn on_first(count: usize) -> Dependencies {
    (count.saturating_sub(ROWS)..count).map(nth).collect()
}

fn write(key: usize) -> Payload {
    let operation = Operation::put(&format!("key-{key}"), "a value of bytes");
    Payload::one(Command { request: RequestId::anonymous(ReplicaId(0), 0), operation })
}

const RANDOM_KEYS: usize = 100_000;
