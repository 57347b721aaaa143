//! Combines the arguments of a command to its meaning, and checks the conditions that involve several of them.

use std::collections::BTreeSet;

use crate::script::command::{Burst, Inspection, MemberChange, NetworkChange, ScriptCommand};
use crate::script::grammar::errors::with_example;
use crate::script::grammar::syntax::Syntax;
use crate::script::load::{ConflictWord, LoadWord};
use crate::script::topology;
use crate::script::words::{
    At, BatchWord, BurstOption, PartitionWord, ReplaceWord, duplication, link, optional_link, rule,
    scope, selector,
};
use epaxos_observe::network::load::LoadSettings;
use epaxos_observe::network::query::Query;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

impl Syntax {
    pub(super) fn meaning(self) -> Result<ScriptCommand, String> {
        use ScriptCommand::{Inspect, Network};
        Ok(match self {
            Self::Batch { parts } => batch(parts)?,
            Self::Burst { count, options } => burst(count, &options),
            Self::Load { rate, conflict } => load(rate, conflict)?,
            Self::Slow { duration } => {
                Network(NetworkChange::Slow(duration.unwrap_or(SlowMotion::USUAL)))
            }
            Self::Pause => ScriptCommand::Pause,
            Self::Run => ScriptCommand::Run,
            Self::Step { count } => ScriptCommand::Step(count),
            Self::Round => ScriptCommand::Round,
            Self::Break { terms } if terms.is_empty() => Inspect(Inspection::Breakpoints),
            Self::Break { terms } => ScriptCommand::Break(query(terms, "break")?),
            Self::Unbreak { terms } => ScriptCommand::Unbreak(query(terms, "unbreak")?),
            Self::Preview { next } => Inspect(Inspection::Preview(next)),
            Self::Deliver { which } => ScriptCommand::Deliver(selector(&which)?),
            Self::Drop { which } => ScriptCommand::Drop(selector(&which)?),
            Self::Dup { first, rest } => duplication(first, &rest)?,
            Self::Hold { which } => ScriptCommand::Hold(rule(&which)?),
            Self::Release { which } => ScriptCommand::Release(rule(&which)?),
            Self::Wake { replica } => ScriptCommand::Wake { replica },
            Self::Clock { replica, time } => ScriptCommand::Clock { replica, time },
            Self::Partition { groups } => Network(partition(&groups)?),
            Self::Cut { from, to } => Network(NetworkChange::Cut(link(from, to)?)),
            Self::Uncut { from, to } => Network(NetworkChange::Uncut(link(from, to)?)),
            Self::Heal { from, to } => Network(NetworkChange::Heal(optional_link(from, to)?)),
            Self::Loss { percent, from, to } => {
                Network(NetworkChange::Loss(percent, optional_link(from, to)?))
            }
            Self::Delay { delay, on } => Network(NetworkChange::Delay(delay, scope(&on)?)),
            Self::Topology { sites } if sites.is_empty() => Inspect(Inspection::Topology),
            Self::Topology { sites } => {
                Network(NetworkChange::Topology(topology::from_words(&sites)?.map(Into::into)))
            }
            Self::Seed { seed } => Network(NetworkChange::Seed(seed)),
            Self::Crash { replica } => ScriptCommand::Crash { replica },
            Self::Restart { replica } => ScriptCommand::Restart { replica },
            Self::Wipe { replica } => ScriptCommand::Wipe { replica },
            Self::Replace { words } => replace(&words)?,
            Self::Resize { size, at } => {
                ScriptCommand::Members { change: MemberChange::Resize(size), at: at.map(|at| at.0) }
            }
            Self::Reconnect { replica, from } => {
                ScriptCommand::Reconnect { replica, from: others(replica, from)? }
            }
            Self::Unreachable { replica, peers } => {
                ScriptCommand::Unreachable { replica, peers: others(replica, peers)? }
            }
            Self::Settle => ScriptCommand::Settle,
            Self::Answered => Inspect(Inspection::Answered),
            Self::Sleep { duration } => ScriptCommand::Sleep(duration),
            Self::Status { instance } => Inspect(Inspection::Status(instance)),
            Self::Order => Inspect(Inspection::Order),
            Self::Why(typed) => Inspect(Inspection::Why(typed.question()?)),
            Self::Help { command } => Inspect(Inspection::Help(command)),
        })
    }
}

fn batch(parts: Vec<BatchWord>) -> Result<ScriptCommand, String> {
    let mut operations = Vec::new();
    let mut receivers = Vec::new();
    for part in parts {
        match part {
            BatchWord::Operation(operation) => operations.push(operation),
            BatchWord::At(At(replica)) => receivers.push(replica),
        }
    }
    match receivers[..] {
        _ if operations.is_empty() => Err("a batch needs at least one operation".to_owned()),
        [] | [_] => Ok(ScriptCommand::Propose { at: receivers.pop(), operations }),
        _ => Err("a batch goes to one replica only".to_owned()),
    }
}

fn burst(count: u32, options: &[BurstOption]) -> ScriptCommand {
    let mut burst = Burst { count, keys: Burst::USUAL_KEYS, conflict: 0 };
    for option in options {
        match *option {
            BurstOption::Keys(keys) => burst.keys = keys,
            BurstOption::Conflict(percent) => burst.conflict = percent,
        }
    }
    ScriptCommand::Burst(burst)
}

fn load(rate: Option<LoadWord>, conflict: Option<ConflictWord>) -> Result<ScriptCommand, String> {
    Ok(match (rate, conflict) {
        (None, _) => ScriptCommand::Inspect(Inspection::Load),
        (Some(LoadWord::Off), None) => ScriptCommand::Load(None),
        (Some(LoadWord::Off), Some(_)) => return Err("load off takes no further argument".into()),
        (Some(LoadWord::Rate(rate)), _) => {
            let conflict = conflict.map_or(0, |word| word.0);
            ScriptCommand::Load(Some(LoadSettings { rate, conflict }))
        }
    })
}

fn query(terms: Vec<String>, command: &str) -> Result<Query, String> {
    Query::checked(terms).map_err(|reason| with_example(&reason, command))
}

fn partition(words: &[PartitionWord]) -> Result<NetworkChange, String> {
    let sides = words.split(|word| word.0.is_none());
    let sides: Vec<Vec<ReplicaId>> =
        sides.map(|side| side.iter().filter_map(|word| word.0).collect()).collect();
    let mut named = BTreeSet::new();
    match sides.iter().flatten().find(|replica| !named.insert(**replica)) {
        Some(twice) => Err(format!("{twice} can be on one side only")),
        None => Ok(NetworkChange::Partition(sides)),
    }
}

fn replace(words: &[ReplaceWord]) -> Result<ScriptCommand, String> {
    let mut replaced = ReplicaSet::NONE;
    let mut at = None;
    for word in words {
        match *word {
            ReplaceWord::Replica(id) => _ = replaced.insert(id),
            ReplaceWord::At(_) if at.is_some() => {
                return Err("a request goes to one replica only".to_owned());
            }
            ReplaceWord::At(id) => at = Some(id),
        }
    }
    if replaced.is_empty() {
        return Err("name the replica to replace, such as: replace R2".to_owned());
    }
    Ok(ScriptCommand::Members { change: MemberChange::Replace(replaced), at })
}

/// Checks that a replica is not among its peers.
fn others(replica: ReplicaId, peers: Vec<ReplicaId>) -> Result<Vec<ReplicaId>, String> {
    peers.iter().try_for_each(|peer| link(replica, *peer).map(drop))?;
    Ok(peers)
}
