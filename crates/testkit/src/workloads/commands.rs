//! The commands of the benchmarks: small writes of anonymous clients.

use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::util::rng::random_number;

/// A reproducible sequence of writes of 16 bytes to random keys.
#[derive(Clone, Debug)]
pub struct Commands {
    keys: u64,
    created: u64,
}

impl Commands {
    /// Creates a sequence that writes `keys` different keys.
    pub fn new(keys: u64) -> Self {
        Self { keys, created: 0 }
    }

    /// Returns the next command as a replica receives it: it shares no memory with other commands.
    pub fn next(&mut self, at: ReplicaId) -> Command {
        let number = self.created;
        self.created += 1;
        let key = format!("key-{}", random_number(0, [number]) % self.keys);
        let operation = Operation::put(&key, "a value of bytes");
        Command { request: RequestId::anonymous(at, number), operation }
    }

    /// Returns the next `length` commands.
    pub fn batch(&mut self, at: ReplicaId, length: usize) -> Vec<Command> {
        (0..length).map(|_| self.next(at)).collect()
    }
}
