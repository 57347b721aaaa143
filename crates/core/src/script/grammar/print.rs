//! Formats a command as the line that parses to it.

use std::fmt;

use crate::script::command::WatchRequest;
use crate::script::command::{
    Burst, Inspection, MemberChange, MessageSelector, NetworkChange, Scope, ScriptCommand,
    StepCount,
};
use crate::script::topology;
use crate::script::words::At;
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::text::time::time_word;
use epaxos_protocol::terms::command::text;
use epaxos_protocol::terms::id::ReplicaId;

impl fmt::Display for ScriptCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = match self {
            Self::Propose { at, operations } => proposal(operations) + &receiver(*at),
            Self::Burst(burst) => writes(*burst),
            Self::Load(Some(load)) => format!("load {load}"),
            Self::Load(None) => "load off".to_owned(),
            Self::Watch(request) => watch(request),
            Self::Pause => "pause".to_owned(),
            Self::Run => "run".to_owned(),
            Self::Step(StepCount::All) => "step all".to_owned(),
            Self::Step(StepCount::Some(count)) => format!("step {count}"),
            Self::Round => "round".to_owned(),
            Self::Break(query) => format!("break {query}"),
            Self::Unbreak(query) => format!("unbreak {query}"),
            Self::Deliver(which) => format!("deliver {which}"),
            Self::Drop(which) => format!("drop {which}"),
            Self::Dup(which) => format!("dup {which}"),
            Self::Hold(rule) => format!("hold {rule}"),
            Self::Release(rule) => format!("release {rule}"),
            Self::Network(change) => network(change),
            Self::Wake { replica } => format!("wake {replica}"),
            Self::Clock { replica, time } => format!("clock {replica} {}", time_word(*time)),
            Self::Crash { replica } => format!("crash {replica}"),
            Self::Restart { replica } => format!("restart {replica}"),
            Self::Wipe { replica } => format!("wipe {replica}"),
            Self::Reconnect { replica, from } => format!("reconnect {replica} {}", series(from)),
            Self::Unreachable { replica, peers } => {
                format!("unreachable {replica} {}", series(peers))
            }
            Self::Members { change: MemberChange::Replace(replaced), at } => {
                format!("replace {}{}", series(replaced.iter()), receiver(*at))
            }
            Self::Members { change: MemberChange::Resize(size), at } => {
                format!("resize {size}{}", receiver(*at))
            }
            Self::Settle => "settle".to_owned(),
            Self::Sleep(duration) => format!("sleep {}", time_word(*duration)),
            Self::Inspect(asked) => inspection(asked),
        };
        // An absent argument leaves a space.
        f.write_str(line.trim_end())
    }
}

impl fmt::Display for MessageSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => id.fmt(f),
            Self::Filter(filter) => filter.fmt(f),
        }
    }
}

fn proposal(operations: &[ProposedOperation]) -> String {
    let line = |ProposedOperation { operation, request }: &ProposedOperation| {
        let words = series(operation.words().iter().map(|word| operand(word)));
        let name = request.as_ref().map(|request| {
            let name = format!("{request:#}");
            let (client, number) = name.rsplit_once('#').unwrap_or_default();
            format!(" as={}#{number}", text(client.as_bytes()))
        });
        words + &name.unwrap_or_default()
    };
    match operations {
        [only] => line(only),
        several => {
            format!("batch {}", series(several.iter().map(|one| text(line(one).as_bytes()))))
        }
    }
}

/// Prints a word of an operation. This sign of a condition would get quotation marks as a value.
fn operand(word: &[u8]) -> String {
    if word == b"!=" { "!=".to_owned() } else { text(word) }
}

fn writes(Burst { count, keys, conflict }: Burst) -> String {
    let keys = (keys != Burst::USUAL_KEYS).then(|| format!("keys={keys}"));
    let conflict = (conflict > 0).then(|| format!("conflict={conflict}"));
    format!("burst {count} {}", series(keys.into_iter().chain(conflict)))
}

fn watch(request: &WatchRequest) -> String {
    match request {
        WatchRequest::Show => "watch".to_owned(),
        WatchRequest::Off => "watch off".to_owned(),
        WatchRequest::Start(prefix, at) => {
            format!("watch {}{}", text(prefix.as_bytes()), receiver(*at))
        }
    }
}

fn network(change: &NetworkChange) -> String {
    let ends = |link: &Option<LinkId>| series(link.iter().flat_map(|link| [link.from, link.to]));
    match change {
        NetworkChange::Partition(sides) => {
            format!("partition {}", sides.iter().map(series).collect::<Vec<_>>().join(" / "))
        }
        NetworkChange::Cut(LinkId { from, to }) => format!("cut {from} {to}"),
        NetworkChange::Uncut(LinkId { from, to }) => format!("uncut {from} {to}"),
        NetworkChange::Heal(link) => format!("heal {}", ends(link)),
        NetworkChange::Loss(percent, link) => format!("loss {percent} {}", ends(link)),
        NetworkChange::Dup(percent, link) => format!("dup {percent} {}", ends(link)),
        NetworkChange::Delay(delay, Scope::Link(link)) => {
            format!("delay {delay} {}", ends(link))
        }
        NetworkChange::Delay(delay, Scope::Messages(filter)) => {
            format!("delay {delay} {filter}")
        }
        NetworkChange::Topology(Some(sites)) => format!("topology {}", topology::to_words(sites)),
        NetworkChange::Topology(None) => "topology none".to_owned(),
        NetworkChange::Slow(motion) => format!("slow {motion}"),
        NetworkChange::Seed(seed) => format!("seed {seed}"),
    }
}

fn inspection(asked: &Inspection) -> String {
    match asked {
        Inspection::Status(instance) => format!("status {}", series(instance)),
        Inspection::Order => "order".to_owned(),
        Inspection::Why(question) => format!("why {question}"),
        Inspection::Preview(next) => format!("preview {next}"),
        Inspection::Answered => "answered".to_owned(),
        Inspection::Load => "load".to_owned(),
        Inspection::Topology => "topology".to_owned(),
        Inspection::Breakpoints => "break".to_owned(),
        Inspection::Help(name) => {
            format!("help {}", series(name.iter().map(|name| text(name.as_bytes()))))
        }
    }
}

fn receiver(at: Option<ReplicaId>) -> String {
    at.map(|replica| format!(" {}", At(replica))).unwrap_or_default()
}

/// Joins items with spaces.
fn series(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(" ")
}
