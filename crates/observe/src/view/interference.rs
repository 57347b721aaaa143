//! Why two instances interfere: the cause of an edge in the dependency graph.

use std::collections::BTreeMap;
use std::fmt;

use epaxos_protocol::terms::command::{Command, Key, Operation, Payload, text};

/// The cause of an edge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Interference<'a> {
    /// Both instances name these keys, and at least one may write each. The list is sorted, and ends after
    /// `KEYS_NAMED` keys and one more.
    Keys(Vec<&'a Key>),
    /// They contest no key, but one has a list.
    List,
    /// They contest no key, but one has a sweep.
    Sweep,
}

/// Formats the keys as `a, b, …`, or a scan as `(list)`. A key with parentheses has quotation marks.
impl fmt::Display for Interference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = match self {
            Self::Keys(keys) => keys,
            Self::List => return f.write_str("(list)"),
            Self::Sweep => return f.write_str("(sweep)"),
        };
        let named = keys.iter().take(KEYS_NAMED).map(|key| text(key.as_bytes()));
        let more = (keys.len() > KEYS_NAMED).then(|| "…".to_owned());
        f.write_str(&named.chain(more).collect::<Vec<_>>().join(", "))
    }
}

/// The keys of a payload, prepared for comparisons with many others.
pub struct AccessedKeys<'a> {
    payload: &'a Payload,
    /// For each key, whether the payload may write it.
    writes: BTreeMap<&'a Key, bool>,
}

impl<'a> AccessedKeys<'a> {
    /// Collects the keys of a payload.
    pub fn of(payload: &'a Payload) -> Self {
        let mut writes = BTreeMap::new();
        for (key, is_write) in payload.accesses() {
            *writes.entry(key).or_insert(false) |= is_write;
        }
        Self { payload, writes }
    }

    /// Returns why the payload interferes with another one, or `None` if it does not.
    pub fn interference(&self, other: &Payload) -> Option<Interference<'a>> {
        let mut keys = Vec::new();
        for (key, is_write) in other.accesses() {
            if let Some((key, may_write)) = self.writes.get_key_value(key)
                && (is_write || *may_write)
                && !keys.contains(key)
            {
                keys.push(*key);
                if keys.len() > KEYS_NAMED {
                    break;
                }
            }
        }
        if !keys.is_empty() {
            keys.sort_unstable();
            return Some(Interference::Keys(keys));
        }
        self.payload.interferes_by_scan(other).then(|| {
            let mut all = self.payload.operations().chain(other.operations());
            if all.any(Operation::is_list) { Interference::List } else { Interference::Sweep }
        })
    }
}

/// Returns the command that gives a batch its name beside another payload: the first one that interferes
/// with it, or else the first of all. `None` for a no-op.
pub fn namesake<'a>(payload: &'a Payload, beside: Option<&Payload>) -> Option<&'a Command> {
    let commands = payload.commands();
    let conflict = beside.filter(|_| commands.len() > 1).and_then(|other| {
        let keys = AccessedKeys::of(other);
        let interferes =
            |command: &&Command| keys.interference(&Payload::one((*command).clone())).is_some();
        commands.iter().take(COMMANDS_SEARCHED).find(interferes)
    });
    conflict.or(commands.first())
}

/// The most commands of a batch that [`namesake`] looks at. A screen asks for every frame.
const COMMANDS_SEARCHED: usize = 256;

/// The most keys that the cause of an edge names.
const KEYS_NAMED: usize = 2;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::command::Sweep;
    use epaxos_protocol::terms::command::{Command, RequestId};
    use epaxos_protocol::terms::id::ReplicaId;

    fn payload(line: &str) -> Payload {
        if line == "sweep" {
            return Payload::one(Command::sweep(ReplicaId(0), 0, Sweep::Ordinary));
        }
        let operation = Operation::from_words(&line.split(' ').collect::<Vec<_>>()).expect(line);
        Payload::one(Command { request: RequestId::named("alice", 0), operation })
    }

    #[test]
    fn the_cause_names_the_contested_keys_or_the_scan() {
        let three = "txn put c 1 and put a 1 and del b";
        for (one, other, cause) in [
            ("put x 1", "get x", Some("x")),
            ("txn if x = 1 then put y 1", "txn get x and get y", Some("y")),
            ("txn if x = 1 then put y 1 else del z", "get z", Some("z")),
            ("txn if x = 1 then put y 1", "get x", None),
            (three, three, Some("a, b, …")),
            ("list a", "put x 1", Some("(list)")),
            ("list a", "list b", Some("(list)")),
            ("list a", "get a", None),
            ("sweep", "sweep", Some("(sweep)")),
            ("put (list) 1", "get (list)", Some("\"(list)\"")),
        ] {
            let (one, other) = (payload(one), payload(other));
            assert_eq!(one.interferes_with(&other), cause.is_some());
            for (one, other) in [(&one, &other), (&other, &one)] {
                let found = AccessedKeys::of(one).interference(other);
                assert_eq!(found.map(|it| it.to_string()).as_deref(), cause, "{one} and {other}");
            }
        }
    }
}
