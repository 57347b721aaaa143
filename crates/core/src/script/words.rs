//! The arguments of commands, except plain text: replicas, descriptions of messages, numbers and
//! times.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::script::command::{MessageSelector, NetworkChange, Scope, ScriptCommand, StepCount};
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_observe::text::former_names::Named;
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ParseIdError, ReplicaId};
use epaxos_protocol::terms::message::MessageKind;

/// The replica that receives a proposal or answers a question, written `@R3` or `at=R3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct At(pub ReplicaId);

impl FromStr for At {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Some(replica) = text.strip_prefix('@').or_else(|| text.strip_prefix("at=")) else {
            return Err("write the replica with @, such as @R3".to_owned());
        };
        replica.parse().map(At).map_err(|error: ParseIdError| error.to_string())
    }
}

impl fmt::Display for At {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "@{}", self.0)
    }
}

/// An argument after an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ProposalWord {
    /// The replica that receives the proposal.
    At(At),
    /// The name of the request, written `as=alice#7`.
    As(RequestId),
}

impl FromStr for ProposalWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Some(name) = text.strip_prefix("as=") else { return text.parse().map(Self::At) };
        let parts = name.rsplit_once('#');
        let named = parts.and_then(|(client, number)| Some((client, number.parse().ok()?)));
        match named.filter(|(client, _)| !client.is_empty() && !client.starts_with('~')) {
            Some((client, number)) => Ok(Self::As(RequestId::named(client, number))),
            None => Err("expected a client and a number, such as as=alice#7".to_owned()),
        }
    }
}

impl FromStr for StepCount {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "all" => Ok(Self::All),
            text => {
                text.parse().map(Self::Some).map_err(|_| "expected a number or 'all'".to_owned())
            }
        }
    }
}

/// An option of `burst`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BurstOption {
    /// The number of keys.
    Keys(u32),
    /// The percentage of the writes that use one shared key.
    Conflict(u32),
}

impl FromStr for BurstOption {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |text: &str, most: u32| match text.trim_end_matches('%').parse() {
            Ok(number) if number <= most => Ok(number),
            _ => Err(format!("\"{text}\" is not a number from 0 to {most}")),
        };
        match text.split_once('=') {
            Some(("keys", keys)) => match number(keys, 1_000_000)? {
                0 => Err("a burst needs at least one key".to_owned()),
                keys => Ok(Self::Keys(keys)),
            },
            Some(("conflict", percent)) => number(percent, 100).map(Self::Conflict),
            _ => Err("expected keys=K or conflict=P".to_owned()),
        }
    }
}

/// A term of a description of messages: the name of one message, or a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageTerm {
    /// This message.
    Id(MessageId),
    /// Messages of this kind.
    Kind(MessageKind),
    /// Messages from this replica.
    From(ReplicaId),
    /// Messages to this replica.
    To(ReplicaId),
    /// Messages about this instance.
    Instance(InstanceId),
}

impl FromStr for MessageTerm {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let message = |error: ParseIdError| error.to_string();
        match text.split_once(['=', ':']) {
            Some(("kind", kind)) => {
                Named::Message.present(kind).parse().map(Self::Kind).map_err(|_| {
                    let names = MessageKind::ALL.map(MessageKind::name).join(", ");
                    format!("unknown message kind \"{kind}\"; the kinds are {names}")
                })
            }
            Some(("from", replica)) => replica.parse().map(Self::From).map_err(message),
            Some(("to", replica)) => replica.parse().map(Self::To).map_err(message),
            Some(("instance", instance)) => instance.parse().map(Self::Instance).map_err(message),
            Some(_) => Err("expected kind=, from=, to= or instance=".to_owned()),
            None => text.parse().map(Self::Id).map_err(message),
        }
    }
}

/// One word of a scope: an end of a link, or a term of a description of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScopeWord {
    /// One end of a link.
    Replica(ReplicaId),
    /// A term of a description.
    Term(MessageTerm),
}

impl FromStr for ScopeWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains(['=', ':']) {
            return text.parse().map(Self::Term);
        }
        match (text.parse(), text.parse()) {
            (Ok(replica), _) => Ok(Self::Replica(replica)),
            (_, Ok(id)) => Ok(Self::Term(MessageTerm::Id(id))),
            (Err(error), Err(_)) => {
                let error: ParseIdError = error;
                Err(format!("{error}, nor a description of messages, such as kind=Commit"))
            }
        }
    }
}

/// Combines the words after a delay or a percentage.
pub(super) fn scope(words: &[ScopeWord]) -> Result<Scope, String> {
    let terms = words.iter().filter_map(|word| match word {
        ScopeWord::Term(term) => Some(*term),
        ScopeWord::Replica(_) => None,
    });
    let terms: Vec<_> = terms.collect();
    match words {
        [] => Ok(Scope::Link(None)),
        [ScopeWord::Replica(from), ScopeWord::Replica(to)] => {
            Ok(Scope::Link(Some(link(*from, *to)?)))
        }
        _ if terms.len() == words.len() => rule(&terms).map(Scope::Messages),
        _ => Err("write a link as its two replicas only, such as R0 R3".to_owned()),
    }
}

pub(super) fn link(from: ReplicaId, to: ReplicaId) -> Result<LinkId, String> {
    if from == to { Err(format!("{from} has no link to itself")) } else { Ok(LinkId { from, to }) }
}

/// Returns the link between two replicas, or `None` without replicas.
pub(super) fn optional_link(
    from: Option<ReplicaId>,
    to: Option<ReplicaId>,
) -> Result<Option<LinkId>, String> {
    from.zip(to).map(|(from, to)| link(from, to)).transpose()
}

/// The first argument of `dup`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DupTarget {
    /// The percentage of future messages to duplicate.
    Percent(u32),
    /// The name of a held message, or a term of a description.
    Term(MessageTerm),
}

impl FromStr for DupTarget {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_suffix('%').unwrap_or(text);
        if !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) {
            return percent(text).map(Self::Percent);
        }
        text.parse().map(Self::Term).map_err(|error: String| {
            format!("{error}, nor a percentage of future messages, such as 5")
        })
    }
}

/// Combines the arguments of `dup`.
pub(super) fn duplication(first: DupTarget, rest: &[ScopeWord]) -> Result<ScriptCommand, String> {
    match first {
        DupTarget::Percent(percent) => match scope(rest)? {
            Scope::Link(link) => Ok(NetworkChange::Dup(percent, link).into()),
            Scope::Messages(_) => {
                Err("a percentage applies to all links or to one link, such as R0 R3".to_owned())
            }
        },
        DupTarget::Term(first) => {
            let further = rest.iter().map(|word| match word {
                ScopeWord::Term(term) => Ok(*term),
                ScopeWord::Replica(id) => {
                    Err(format!("{id} is not a description; write from={id} or to={id}"))
                }
            });
            let terms: Vec<_> = [Ok(first)].into_iter().chain(further).collect::<Result<_, _>>()?;
            selector(&terms).map(ScriptCommand::Dup)
        }
    }
}

/// Parses a percentage, such as `20` or `20%`.
pub(crate) fn percent(text: &str) -> Result<u32, String> {
    match text.strip_suffix('%').unwrap_or(text).parse() {
        Ok(percent @ 0..=100) => Ok(percent),
        _ => Err(format!("\"{text}\" is not a percentage from 0 to 100")),
    }
}

/// Parses a time, such as `200ms`.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    match humantime::parse_duration(text) {
        Ok(duration) if duration <= TIME_MAX => Ok(duration),
        Ok(_) => Err("the maximum is one day".to_owned()),
        Err(_) => Err("expected a time, such as 200ms or 1s".to_owned()),
    }
}

/// Parses a delay: a time, or a range of times, such as `5ms..40ms`.
pub fn delay(text: &str) -> Result<Delay, String> {
    let Some((min, max)) = text.split_once("..") else {
        return duration(text).map(Delay::fixed);
    };
    if min.is_empty() || max.is_empty() {
        return Err("a range needs two times, such as 5ms..40ms".to_owned());
    }
    let (min, max) = (duration(min)?, duration(max)?);
    if min < max {
        return Ok(Delay { min, max });
    }
    Err("the first time of a range must be shorter, such as 5ms..40ms".to_owned())
}

/// The longest time in a command.
const TIME_MAX: Duration = Duration::from_hours(24);

/// An argument of `partition`: a replica on the current side, or else the `/` that starts the next side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PartitionWord(pub Option<ReplicaId>);

impl FromStr for PartitionWord {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, ParseIdError> {
        (text != "/").then(|| text.parse()).transpose().map(Self)
    }
}

/// An argument of `batch`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum BatchWord {
    Operation(ProposedOperation),
    At(At),
}

impl FromStr for BatchWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.starts_with('@') || text.starts_with("at=") {
            return text.parse().map(Self::At);
        }
        // The whole line reports the doubts about its parts.
        let command = ScriptCommand::parse_literally(text).map_err(|error| error.to_string())?;
        match command.as_ref().and_then(ScriptCommand::proposal) {
            Some((proposal, None)) => Ok(Self::Operation(proposal.clone())),
            _ => Err("expected a put, get or del in quotation marks, without a replica".to_owned()),
        }
    }
}

/// An argument of `replace`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplaceWord {
    /// A replica to replace.
    Replica(ReplicaId),
    /// The replica that receives the request.
    At(ReplicaId),
}

impl FromStr for ReplaceWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.starts_with('@') || text.starts_with("at=") {
            return text.parse().map(|At(id)| Self::At(id));
        }
        text.parse().map(Self::Replica).map_err(|error: ParseIdError| error.to_string())
    }
}

/// Combines the terms that select held messages.
pub(super) fn selector(terms: &[MessageTerm]) -> Result<MessageSelector, String> {
    match terms {
        [MessageTerm::Id(id)] => Ok(MessageSelector::Id(*id)),
        terms => filter(terms, "remove the other terms").map(MessageSelector::Filter),
    }
}

/// Combines the terms that describe future messages.
pub(super) fn rule(terms: &[MessageTerm]) -> Result<Filter, String> {
    filter(terms, "describe future messages, such as kind=Commit")
}

/// The `advice` follows the refusal of a single message.
fn filter(terms: &[MessageTerm], advice: &str) -> Result<Filter, String> {
    let mut filter = Filter::default();
    for term in terms {
        let twice = match *term {
            MessageTerm::Id(id) => return Err(format!("{id} names one message; {advice}")),
            MessageTerm::Kind(kind) => filter.kind.replace(kind).is_some(),
            MessageTerm::From(replica) => filter.from.replace(replica).is_some(),
            MessageTerm::To(replica) => filter.to.replace(replica).is_some(),
            MessageTerm::Instance(instance) => filter.instance.replace(instance).is_some(),
        };
        if twice {
            return Err("kind, from, to and instance can each appear only once".to_owned());
        }
    }
    Ok(filter)
}

/// Returns the name of the command that a word means.
pub(super) fn command_name(word: &str) -> String {
    match word.to_ascii_lowercase().as_str() {
        "set" => "put".to_owned(),
        "delete" => "del".to_owned(),
        name => Named::ScriptCommand.present(name).to_owned(),
    }
}
