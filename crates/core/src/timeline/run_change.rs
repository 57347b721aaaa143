//! One condition of a run that an experiment changes.

use std::fmt;

use crate::script::command::{NetworkChange, ScriptCommand};
use crate::script::faults;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::command::{Command, Condition, Key, Operation, Transaction};
use epaxos_protocol::terms::id::ReplicaId;

/// What is different throughout a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunChange {
    /// This command follows each change that the run has made to its network.
    Network(NetworkChange),
    /// This replica does not crash. None stands for all.
    NoCrash(Option<ReplicaId>),
    /// No link is cut.
    NoPartition,
    /// No message takes longer than the others.
    NoSlowLink,
    /// No rule holds a message.
    NoHold,
    /// The clients of each replica have keys of their own.
    NoConflict,
}

impl RunChange {
    /// Returns the conditions that take the place of those of the original run.
    pub(super) fn conditions(
        &self,
        original: &NetworkConditions,
        replicas: usize,
    ) -> NetworkConditions {
        let mut conditions = original.clone();
        match self {
            // What the command removes may not have been there all the time.
            Self::Network(change) => {
                return faults::changed(change, original, replicas).unwrap_or(conditions);
            }
            Self::NoPartition => conditions.cuts.clear(),
            Self::NoSlowLink => {
                conditions.link_delays.set(None, original.link_delays.all());
                conditions.delays.retain(|(filter, _)| filter.is_any());
            }
            Self::NoHold => conditions.holds.clear(),
            Self::NoCrash(_) | Self::NoConflict => {}
        }
        conditions
    }

    /// Returns the replicas that it names.
    pub fn replicas(&self) -> Vec<ReplicaId> {
        match self {
            Self::Network(change) => ScriptCommand::Network(change.clone()).replicas(ReplicaId(0)),
            Self::NoCrash(Some(replica)) => vec![*replica],
            _ => Vec::new(),
        }
    }

    pub(super) fn spares(&self, replica: ReplicaId) -> bool {
        matches!(self, Self::NoCrash(only) if only.is_none_or(|only| only == replica))
    }

    /// Whether a message arrives that a user has dropped.
    pub(super) fn rescues_dropped(&self) -> bool {
        matches!(self, Self::Network(NetworkChange::Loss(0, None) | NetworkChange::Heal(None)))
    }

    /// Returns the command that takes the place of one that a client has sent to a replica.
    pub(super) fn command(&self, original: &Command, at: ReplicaId) -> Command {
        let mut command = original.clone();
        if *self == Self::NoConflict {
            command.operation = with_own_keys(&original.operation, at);
        }
        command
    }
}

/// Puts the name of a replica behind each key, so that a list still finds it.
fn with_own_keys(operation: &Operation, at: ReplicaId) -> Operation {
    let own = |key: &Key| Key::from(format!("{key}.{at}"));
    match operation {
        Operation::Put(key, value) => Operation::Put(own(key), value.clone()),
        Operation::Get(key) => Operation::Get(own(key)),
        Operation::Delete(key) => Operation::Delete(own(key)),
        Operation::Transaction(transaction) => {
            let conditions = transaction.conditions().iter();
            let conditions = conditions.map(|old| Condition { key: own(&old.key), ..old.clone() });
            let [then, otherwise] = [true, false].map(|succeeded| {
                transaction.branch(succeeded).iter().map(|part| with_own_keys(part, at)).collect()
            });
            let renamed = Transaction::new(conditions.collect(), then, otherwise);
            renamed.expect("other keys keep a transaction valid").into()
        }
        Operation::List(_) | Operation::Sweep(_) => operation.clone(),
    }
}

/// Formats the words after `what-if`.
impl fmt::Display for RunChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network(change) => ScriptCommand::Network(change.clone()).fmt(f),
            Self::NoCrash(None) => f.write_str("no crash"),
            Self::NoCrash(Some(replica)) => write!(f, "no crash {replica}"),
            Self::NoPartition => f.write_str("no partition"),
            Self::NoSlowLink => f.write_str("no slow-link"),
            Self::NoHold => f.write_str("no hold"),
            Self::NoConflict => f.write_str("no conflict"),
        }
    }
}
