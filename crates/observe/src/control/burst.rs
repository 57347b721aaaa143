//! The writes of a burst. They are deterministic, and those to the shared key are evenly spread.

use crate::view::View;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;

/// Many writes at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Burst {
    /// The number of writes.
    pub count: u32,
    /// The number of different keys.
    pub keys: u32,
    /// The percentage of the writes that use one shared key.
    pub conflict: u32,
}

impl Burst {
    /// The number of keys, unless the user names one.
    pub const USUAL_KEYS: u32 = 10;
}

/// The remaining writes of a burst, each with its leader.
#[derive(Debug)]
pub struct Writes {
    burst: Burst,
    /// The start of each key.
    prefix: String,
    first_value: u64,
    leaders: Vec<ReplicaId>,
    /// The writes so far to the other keys, and to the shared one. With a common count, those to the shared key might
    /// always go to the same replica.
    positions: [u32; 2],
}

impl Writes {
    /// Begins a burst. Its keys begin with `prefix`, and its values count from `first_value`.
    pub fn new(burst: Burst, prefix: &str, first_value: u64) -> Self {
        Self {
            burst,
            prefix: prefix.to_owned(),
            first_value,
            leaders: Vec::new(),
            positions: [0; 2],
        }
    }

    /// Returns the number of all writes.
    pub fn total(&self) -> usize {
        self.burst.count as usize
    }

    /// Returns the number of the writes so far.
    pub fn sent(&self) -> usize {
        self.positions.iter().sum::<u32>() as usize
    }

    /// Lets the next writes go to the replicas that take them now. A refusal would end the burst halfway.
    pub fn choose_leaders(&mut self, view: &View) -> Result<(), String> {
        let takes_writes = |id: &ReplicaId| {
            let replica = view.replica(*id);
            replica.is_available() && replica.membership.is_member() && replica.lagging.is_none()
        };
        self.leaders = view.ids().filter(takes_writes).collect();
        if self.leaders.is_empty() {
            return Err("no member that could receive the writes is up".to_owned());
        }
        Ok(())
    }
}

impl Iterator for Writes {
    type Item = (ReplicaId, Operation);

    fn next(&mut self) -> Option<Self::Item> {
        if self.sent() == self.total() {
            return None;
        }
        let index = self.sent() as u64;
        let percent = u64::from(self.burst.conflict);
        let is_shared = (index + 1) * percent / 100 > index * percent / 100;
        let position = &mut self.positions[usize::from(is_shared)];
        let name =
            if is_shared { "hot".to_owned() } else { format!("k{}", *position % self.burst.keys) };
        let leader = self.leaders[*position as usize % self.leaders.len()];
        *position += 1;
        let key = format!("{}{name}", self.prefix);
        Some((leader, Operation::put(&key, &(self.first_value + index).to_string())))
    }
}
