//! The arguments of commands, except plain text: replicas, descriptions of messages, numbers and
//! times.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::observe::filter::Filter;
use crate::observe::former_names::Named;
use crate::observe::links::{Delay, LinkId};
use crate::observe::query::Query;
use epaxos_protocol::command::RequestId;
use epaxos_protocol::id::{InstanceId, MessageId, ParseIdError, ReplicaId};
use epaxos_protocol::message::MessageKind;

/// The replica that receives a proposal or answers a question, written `@R3` or `at=R3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct At(pub ReplicaId);

impl FromStr for At {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Some(replica) = text.strip_prefix('@').or_else(|| text.strip_prefix("at=")) else {
            return Err("write the replica with @, such as @R3".to_owned());
        };
        replica.parse().map(At).map_err(|error: ParseIdError| error.to_string())
    }
}

/// An argument after an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProposalWord {
    /// The replica that receives the proposal.
    At(At),
    /// The name of the request, written `as=alice#7`.
    As(RequestId),
}

impl ProposalWord {
    /// Returns the replica, if the argument is one.
    pub(crate) fn replica(&self) -> Option<ReplicaId> {
        match self {
            Self::At(at) => Some(at.0),
            Self::As(_) => None,
        }
    }

    /// Returns the request, if the argument is one.
    pub(crate) fn request(&self) -> Option<&RequestId> {
        match self {
            Self::At(_) => None,
            Self::As(request) => Some(request),
        }
    }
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

impl fmt::Display for ProposalWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At(At(replica)) => write!(f, "@{replica}"),
            Self::As(request) => write!(f, "as={request:#}"),
        }
    }
}

/// The number of messages to deliver with `step`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepCount {
    /// This number.
    Some(u32),
    /// All messages that no rule or delay holds, including those sent in the meantime.
    All,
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
pub enum BurstOption {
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

/// A term of a breakpoint, such as `path=slow`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BreakpointTerm(Query);

impl BreakpointTerm {
    /// Combines terms to one query. An event must match all of them.
    pub fn together(terms: &[BreakpointTerm]) -> Query {
        terms.iter().fold(Query::default(), |all, BreakpointTerm(term)| all.and(term.clone()))
    }
}

impl FromStr for BreakpointTerm {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Query::term(text).map(Self)
    }
}

impl fmt::Display for BreakpointTerm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A term of a description of messages: the name of one message, or a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageTerm {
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
pub enum ScopeWord {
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

/// The messages that a fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// Messages on one link, or on all links for `None`.
    Link(Option<LinkId>),
    /// Messages that match a description, on any link.
    Messages(Filter),
}

impl Scope {
    /// Combines the words to a scope.
    pub(crate) fn from_words(words: &[ScopeWord]) -> Result<Self, String> {
        let terms = words.iter().filter_map(|word| match word {
            ScopeWord::Term(term) => Some(*term),
            ScopeWord::Replica(_) => None,
        });
        let terms: Vec<_> = terms.collect();
        match words {
            [] => Ok(Self::Link(None)),
            [ScopeWord::Replica(from), ScopeWord::Replica(to)] => {
                link(Some(*from), Some(*to)).map(Self::Link)
            }
            _ if terms.len() == words.len() => match MessageSelector::from_terms(&terms)? {
                MessageSelector::Filter(filter) => Ok(Self::Messages(filter)),
                MessageSelector::Id(id) => Err(format!(
                    "{id} names one message; describe future messages, such as kind=Commit"
                )),
            },
            _ => Err("write a link as its two replicas only, such as R0 R3".to_owned()),
        }
    }
}

/// Returns the link between two replicas, or `None` without replicas.
pub(crate) fn link(
    from: Option<ReplicaId>,
    to: Option<ReplicaId>,
) -> Result<Option<LinkId>, String> {
    match (from, to) {
        (Some(from), Some(to)) if from == to => Err(format!("{from} has no link to itself")),
        (Some(from), Some(to)) => Ok(Some(LinkId { from, to })),
        _ => Ok(None),
    }
}

/// The first argument of `dup`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DupTarget {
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

/// The messages that `dup` duplicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duplication {
    /// A percentage of future messages, on one link, or on all links for `None`.
    Share(u32, Option<LinkId>),
    /// Held messages.
    Messages(MessageSelector),
}

impl Duplication {
    /// Combines the arguments of `dup`.
    pub fn from_words(first: DupTarget, rest: &[ScopeWord]) -> Result<Self, String> {
        let term = match first {
            DupTarget::Percent(percent) => {
                return match Scope::from_words(rest)? {
                    Scope::Link(link) => Ok(Self::Share(percent, link)),
                    Scope::Messages(_) => {
                        let error =
                            "a percentage applies to all links or to one link, such as R0 R3";
                        Err(error.to_owned())
                    }
                };
            }
            DupTarget::Term(term) => term,
        };
        let mut terms = vec![term];
        for word in rest {
            match word {
                ScopeWord::Term(term) => terms.push(*term),
                ScopeWord::Replica(replica) => {
                    return Err(format!(
                        "{replica} is not a description; write from={replica} or to={replica}"
                    ));
                }
            }
        }
        MessageSelector::from_terms(&terms).map(Self::Messages)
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
pub(crate) fn delay(text: &str) -> Result<Delay, String> {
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

/// Formats a time as a word of a command.
pub fn time_word(time: Duration) -> String {
    humantime::format_duration(time).to_string().replace(' ', "")
}

/// Formats a delay as a word of a command.
pub fn delay_word(delay: Delay) -> String {
    if delay.min == delay.max {
        return time_word(delay.min);
    }
    format!("{}..{}", time_word(delay.min), time_word(delay.max))
}

/// The longest time in a command.
const TIME_MAX: Duration = Duration::from_hours(24);

/// An argument of `partition`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionWord {
    /// A replica on the current side.
    Replica(ReplicaId),
    /// The separator `/`, which starts the next side.
    Separator,
}

impl FromStr for PartitionWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "/" => Ok(Self::Separator),
            text => {
                text.parse().map(Self::Replica).map_err(|error: ParseIdError| error.to_string())
            }
        }
    }
}

impl fmt::Display for PartitionWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replica(replica) => replica.fmt(f),
            Self::Separator => f.write_str("/"),
        }
    }
}

/// The messages that a command selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageSelector {
    /// One message.
    Id(MessageId),
    /// All messages that match a description.
    Filter(Filter),
}

impl MessageSelector {
    /// Combines the terms of a description.
    pub fn from_terms(terms: &[MessageTerm]) -> Result<Self, String> {
        if let [MessageTerm::Id(id)] = terms {
            return Ok(Self::Id(*id));
        }
        let mut filter = Filter::default();
        for term in terms {
            let twice = match *term {
                MessageTerm::Id(id) => {
                    return Err(format!("{id} names one message; remove the other terms"));
                }
                MessageTerm::Kind(kind) => filter.kind.replace(kind).is_some(),
                MessageTerm::From(replica) => filter.from.replace(replica).is_some(),
                MessageTerm::To(replica) => filter.to.replace(replica).is_some(),
                MessageTerm::Instance(instance) => filter.instance.replace(instance).is_some(),
            };
            if twice {
                return Err("kind, from, to and instance can each appear only once".to_owned());
            }
        }
        Ok(Self::Filter(filter))
    }
}

impl fmt::Display for ScopeWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replica(replica) => replica.fmt(f),
            Self::Term(term) => term.fmt(f),
        }
    }
}

impl fmt::Display for DupTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Percent(percent) => percent.fmt(f),
            Self::Term(term) => term.fmt(f),
        }
    }
}

impl fmt::Display for BurstOption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Keys(keys) => write!(f, "keys={keys}"),
            Self::Conflict(percent) => write!(f, "conflict={percent}"),
        }
    }
}

impl fmt::Display for MessageTerm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => id.fmt(f),
            Self::Kind(kind) => write!(f, "kind={kind}"),
            Self::From(replica) => write!(f, "from={replica}"),
            Self::To(replica) => write!(f, "to={replica}"),
            Self::Instance(instance) => write!(f, "instance={instance}"),
        }
    }
}

/// Returns the name of the command that a word means.
pub(super) fn command_name(word: &str) -> String {
    match word.to_ascii_lowercase().as_str() {
        "set" => "put".to_owned(),
        "delete" => "del".to_owned(),
        name => Named::ScriptCommand.present(name).to_owned(),
    }
}
