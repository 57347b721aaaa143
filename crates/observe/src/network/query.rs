//! The language of filters and breakpoints: `key:x leader:R0 kind:Accept path:slow replica:R3
//! since:#40 component>1 answer>1s !word`. All terms must match. A colon and an equals sign mean the same.

mod likely_mistakes;
mod screen_words;

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::causality::EntryId;
use crate::network::fields::EventFields;
use crate::network::phrases;
use crate::text::former_names::Named;
use crate::text::quoting;
use crate::text::schema;
use crate::text::time::time_word;
use epaxos_protocol::terms::command::shown::quoted;
use epaxos_protocol::terms::command::text;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::MessageKind;

/// A query.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    terms: Vec<QueryTerm>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct QueryTerm {
    negated: bool,
    test: Test,
}

/// One condition. Words are in lower case. Its serialized form is its text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
enum Test {
    Kind(Names<MessageKind>),
    Event(Names<&'static str>),
    Path(Names<Path>),
    Phase(Names<Phase>),
    Key(String),
    Replica(ReplicaId),
    From(ReplicaId),
    To(ReplicaId),
    Leader(ReplicaId),
    Instance(InstanceId),
    Since(EntryId),
    Component(Relation, u64),
    Sequence(Relation, u64),
    Answer(Relation, Duration),
    /// Always holds. A breakpoint with it is removed at its first match.
    Once,
    Word(String),
}

/// The values that a word stands for: the one with this name, or else all whose names start with
/// it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Names<T> {
    word: String,
    matches: Vec<T>,
}

/// The relation between two numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Relation {
    Less,
    AtMost,
    Equal,
    AtLeast,
    More,
}

impl Relation {
    fn holds<T: Ord + Copy>(self, value: T, other: T) -> bool {
        match self {
            Self::Less => value < other,
            Self::AtMost => value <= other,
            Self::Equal => value == other,
            Self::AtLeast => value >= other,
            Self::More => value > other,
        }
    }
}

impl fmt::Display for Relation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Less => "<",
            Self::AtMost => "<=",
            Self::Equal => "=",
            Self::AtLeast => ">=",
            Self::More => ">",
        })
    }
}

impl Query {
    /// Parses any text. A word that is not a valid term matches as text.
    pub fn parse(query: &str) -> Self {
        let term = |word: String| {
            let (negated, test) = split_negation(&word)?;
            Some(QueryTerm { negated, test: Test::from(test.to_owned()) })
        };
        Self { terms: terms_of(query).into_iter().filter_map(term).collect() }
    }

    /// Explains why the first invalid term, such as `path=medium` or `or`, matches only as text. Ignores terms
    /// that still lack a value.
    pub fn advice(text: &str) -> Option<String> {
        let terms = terms_of(text);
        let mut finished = terms.iter().filter(|term| !term.ends_with([':', '=', '>', '<']));
        let invalid = finished.find_map(|term| Test::parse(split_negation(term)?.1).err());
        invalid.or_else(|| Self::parse(text).alternative())
    }

    /// Parses the words of a breakpoint or a goal, and refuses an invalid term.
    pub fn checked(words: impl IntoIterator<Item = String>) -> Result<Self, String> {
        let term = |word: &String| {
            let (negated, word) = split_negation(word).ok_or("enter something to search for")?;
            Ok(QueryTerm { negated, test: Test::parse(word)? })
        };
        let terms = phrases::terms(words).iter().map(term).collect::<Result<_, String>>()?;
        Ok(Self { terms })
    }

    /// Returns the words that match as text, because they have no other meaning.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.terms.iter().filter(|term| !term.negated).filter_map(|term| match &term.test {
            Test::Word(word) => Some(word.as_str()),
            _ => None,
        })
    }

    /// Returns the terms with a separator between them.
    pub fn joined(&self, separator: &str) -> String {
        let terms: Vec<String> = self.terms.iter().map(ToString::to_string).collect();
        terms.join(separator)
    }

    /// Whether the query has no terms, so that it matches everything.
    pub fn is_empty(&self) -> bool {
        self.terms.is_empty()
    }

    /// Whether the query has a term about keys.
    pub fn has_key_term(&self) -> bool {
        self.terms.iter().any(|term| matches!(term.test, Test::Key(_)))
    }

    /// Whether the query has a term about the time of an answer.
    pub(crate) fn has_answer_term(&self) -> bool {
        self.terms.iter().any(|term| matches!(term.test, Test::Answer(..)))
    }

    /// Whether it is a breakpoint that stops only once.
    pub fn is_once(&self) -> bool {
        self.terms.iter().any(|term| term.test == Test::Once)
    }

    /// Whether a term asks for the event with this name.
    pub fn names_event(&self, name: &str) -> bool {
        let is_named =
            |test: &Test| matches!(test, Test::Event(names) if names.matches.contains(&name));
        self.terms.iter().any(|term| !term.negated && is_named(&term.test))
    }

    /// Returns the replicas that a match must involve.
    pub fn replicas(&self) -> impl Iterator<Item = ReplicaId> {
        self.terms.iter().filter(|term| !term.negated).filter_map(|term| match &term.test {
            Test::Replica(id) | Test::From(id) | Test::To(id) | Test::Leader(id) => Some(*id),
            Test::Instance(id) => Some(id.replica),
            // The name of a replica, an instance or a message. A number alone is only text.
            Test::Word(word) if word.starts_with('r') => {
                word.split(['.', '-']).next()?.parse().ok()
            }
            _ => None,
        })
    }

    /// Returns an equivalent query without terms about entry numbers, for all entries from number
    /// `len` on. None if no such query exists, or if it would never match.
    pub(crate) fn without_entries(&self, len: EntryId) -> Option<Self> {
        let by_number = |term: &&QueryTerm| matches!(term.test, Test::Since(_));
        let always = |term: &QueryTerm| match term.test {
            Test::Since(entry) => entry <= len && !term.negated,
            _ => true,
        };
        let all = self.terms.iter().filter(by_number).all(always);
        let others = self.terms.iter().filter(|term| !by_number(term)).cloned();
        all.then(|| Self { terms: others.collect() })
    }

    /// Whether the fields match. `text` returns the text for terms that are words.
    pub fn matches(&self, fields: &EventFields, text: impl Fn() -> String) -> bool {
        self.terms.iter().all(|term| term.negated != term.test.holds(fields, &text))
    }
}

fn terms_of(text: &str) -> Vec<String> {
    phrases::terms(quoting::words(text).map(|word| word.text().into_owned()))
}

/// Splits off a leading exclamation mark. None if nothing follows.
fn split_negation(word: &str) -> Option<(bool, &str)> {
    let (negated, word) = match word.strip_prefix('!') {
        Some(rest) => (true, rest),
        None => (false, word),
    };
    (!word.is_empty()).then_some((negated, word))
}

impl Test {
    fn parse(word: &str) -> Result<Self, String> {
        if word.eq_ignore_ascii_case("once") {
            return Ok(Self::Once);
        }
        let at = word.find([':', '=', '>', '<']).filter(|at| *at > 0);
        let Some(at) = at else { return Ok(Self::Word(word.to_lowercase())) };
        let (name, value) = (word[..at].to_lowercase(), &word[at + 1..]);
        let relation = match &word[at..=at] {
            ">" => Relation::More,
            "<" => Relation::Less,
            _ => Relation::Equal,
        };
        if value.is_empty() {
            return Err(format!("{} needs a value", quoted(word)));
        }
        if name == "answer" {
            return Self::parse_answer(relation, value);
        }
        if relation != Relation::Equal && !["component", "seq"].contains(&name.as_str()) {
            return Err(format!("{} is not a number; {COMPARABLE}", quoted(name)));
        }
        let lower = value.to_lowercase();
        let number = |unit: &str| {
            let digits = value.strip_prefix('#').unwrap_or(value);
            digits.parse().map_err(|_| format!("{} is not {unit}", quoted(value)))
        };
        match name.as_str() {
            "kind" => {
                let lower = Named::Message.present(&lower).to_lowercase();
                names(lower, "message kind", &MessageKind::ALL, MessageKind::name).map(Self::Kind)
            }
            "event" => Self::parse_event(Named::Event.present(&lower).to_owned()),
            "path" => names(lower, "path", &Path::ALL, Path::name).map(Self::Path),
            "phase" => names(lower, "phase", &Phase::ALL, Phase::name).map(Self::Phase),
            "key" => Ok(Self::Key(value.to_owned())),
            "replica" => lower.parse().map(Self::Replica).map_err(|error| format!("{error}")),
            "from" => lower.parse().map(Self::From).map_err(|error| format!("{error}")),
            "to" => lower.parse().map(Self::To).map_err(|error| format!("{error}")),
            "leader" => lower.parse().map(Self::Leader).map_err(|error| format!("{error}")),
            "instance" => value.parse().map(Self::Instance).map_err(|error| format!("{error}")),
            "since" => number("a step number").map(Self::Since),
            "component" => {
                number("a number of instances").map(|size| Self::Component(relation, size))
            }
            "seq" => number("a sequence number").map(|seq| Self::Sequence(relation, seq)),
            _ => Err(format!(
                "{} is not a search term; the terms are {}",
                quoted(name),
                phrases::NAMES.join(", ")
            )),
        }
    }

    fn parse_event(word: String) -> Result<Self, String> {
        let of_trace = names(word.clone(), "known event", &events(), |name| name);
        let of_screen =
            screen_words::events(&word).map(|own| Names { word, matches: own.to_vec() });
        of_trace.or_else(|error| of_screen.ok_or(error)).map(Self::Event)
    }

    /// Parses what follows `answer` and its first sign.
    fn parse_answer(relation: Relation, value: &str) -> Result<Self, String> {
        let (relation, time) = match (relation, value.strip_prefix('=')) {
            (Relation::More, Some(time)) => (Relation::AtLeast, time),
            (Relation::Less, Some(time)) => (Relation::AtMost, time),
            (Relation::Equal, _) => return Err("answer needs > or <, as in answer>1s".to_owned()),
            _ => (relation, value),
        };
        let time = humantime::parse_duration(time)
            .map_err(|_| format!("{} is not a time with a unit, as in answer>1s", quoted(time)))?;
        Ok(Self::Answer(relation, time))
    }

    fn holds(&self, fields: &EventFields, text: &impl Fn() -> String) -> bool {
        match self {
            Self::Kind(names) => fields.kinds.iter().any(|own| names.matches.contains(own)),
            Self::Event(names) => fields.events.iter().any(|own| names.matches.contains(own)),
            Self::Path(names) => fields.paths.iter().any(|own| names.matches.contains(own)),
            Self::Phase(names) => fields.phases.iter().any(|own| names.matches.contains(own)),
            Self::Key(key) => fields.accesses_key(key),
            Self::Replica(replica) => fields.replicas.contains(replica),
            Self::From(sender) => fields.link.is_some_and(|link| link.from == *sender),
            Self::To(receiver) => fields.link.is_some_and(|link| link.to == *receiver),
            Self::Leader(leader) => fields.instances.iter().any(|own| own.replica == *leader),
            Self::Instance(instance) => fields.instances.contains(instance),
            Self::Since(entry) => fields.entry.is_some_and(|own| own >= *entry),
            Self::Component(relation, size) => {
                fields.component.is_some_and(|own| relation.holds(own, *size))
            }
            Self::Sequence(relation, seq) => {
                fields.seqs.iter().any(|own| relation.holds(*own, *seq))
            }
            Self::Answer(relation, time) => {
                fields.waits.iter().any(|own| relation.holds(*own, *time))
            }
            Self::Once => true,
            Self::Word(word) => {
                screen_words::describes(word, fields) || text().to_lowercase().contains(word)
            }
        }
    }
}

/// Returns the values with this name or prefix, or an error if there are none.
fn names<T: Copy>(
    word: String,
    kind: &str,
    all: &[T],
    name: impl Fn(T) -> &'static str,
) -> Result<Names<T>, String> {
    let lower = |one: &T| name(*one).to_lowercase();
    let exact = all.iter().find(|one| lower(one) == word);
    let prefixed = || all.iter().filter(|one| lower(one).starts_with(&word)).copied().collect();
    let matches = exact.map_or_else(prefixed, |one| vec![*one]);
    if !matches.is_empty() {
        return Ok(Names { word, matches });
    }
    let known: Vec<_> = all.iter().map(|one| name(*one)).collect();
    Err(format!("{} is not a {kind}; use {}", quoted(word), known.join(", ")))
}

impl fmt::Display for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.joined(" "))
    }
}

impl fmt::Display for QueryTerm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let negated = if self.negated { "!" } else { "" };
        match &self.test {
            Test::Key(key) => write!(f, "{negated}key={}", text(key.as_bytes())),
            Test::Word(word) => write!(f, "{negated}{}", text(word.as_bytes())),
            test => write!(f, "{negated}{test}"),
        }
    }
}

impl From<String> for Test {
    fn from(text: String) -> Self {
        Self::parse(&text).unwrap_or_else(|_| Self::Word(text.to_lowercase()))
    }
}

impl From<Test> for String {
    fn from(test: Test) -> Self {
        test.to_string()
    }
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kind(Names { word, .. }) => write!(f, "kind={word}"),
            Self::Event(Names { word, .. }) => write!(f, "event={word}"),
            Self::Path(Names { word, .. }) => write!(f, "path={word}"),
            Self::Phase(Names { word, .. }) => write!(f, "phase={word}"),
            Self::Key(key) => write!(f, "key={key}"),
            Self::Replica(replica) => write!(f, "replica={replica}"),
            Self::From(sender) => write!(f, "from={sender}"),
            Self::To(receiver) => write!(f, "to={receiver}"),
            Self::Leader(leader) => write!(f, "leader={leader}"),
            Self::Instance(instance) => write!(f, "instance={instance}"),
            Self::Since(entry) => write!(f, "since=#{entry}"),
            Self::Component(relation, size) => write!(f, "component{relation}{size}"),
            Self::Sequence(relation, seq) => write!(f, "seq{relation}{seq}"),
            Self::Answer(relation, time) => write!(f, "answer{relation}{}", time_word(*time)),
            Self::Once => f.write_str("once"),
            Self::Word(word) => f.write_str(word),
        }
    }
}

/// Returns the names of the events of a run, as the trace has them. A trace also contains the
/// output of its script and an end, which are no events of a replica.
fn events() -> Vec<&'static str> {
    let events = schema::EVENTS.iter().map(|schema| schema.event);
    events.filter(|event| !["output", "end"].contains(event)).collect()
}

/// Returns all names that can follow a term, in lower case: kinds, events, paths and phases.
pub fn words() -> Vec<String> {
    let kinds = MessageKind::ALL.iter().map(|kind| kind.name());
    let paths = Path::ALL.iter().map(|path| path.name());
    let phases = Phase::ALL.iter().map(|phase| phase.name());
    let all = kinds.chain(events()).chain(paths).chain(phases);
    all.map(str::to_lowercase).collect()
}

const COMPARABLE: &str = "> and < compare answer, component or seq";

#[cfg(test)]
mod tests {
    use super::*;

    fn term_of(word: &str) -> Result<Query, String> {
        Query::checked([word.to_owned()])
    }
    use proptest::prelude::*;

    #[test]
    fn terms_are_printed_as_written() {
        for term in [
            "kind=accept",
            "!path=slow",
            "phase=committed",
            "key=x",
            "replica=R3",
            "from=R0",
            "!to=R2",
            "leader=R0",
            "instance=R0.1",
            "since=#40",
            "component>1",
            "seq<3",
            "answer>1s",
            "answer>=250ms",
            "event=lost",
            "once",
            "word",
        ] {
            assert_eq!(term_of(term).map(|query| query.to_string()), Ok(term.to_owned()));
        }
        assert_eq!(term_of("Kind:Acc"), term_of("kind=acc"));
        assert_eq!(Query::parse("key:x !leader:R0").to_string(), "key=x !leader=R0");
    }

    #[test]
    fn an_invalid_term_is_an_error_or_a_word() {
        for (term, sentence) in [
            ("path=medium", "\"medium\" is not a path; use fast, slow, recovery"),
            ("colour=red", "\"colour\" is not a search term; "),
            ("key=", "\"key=\" needs a value"),
            ("key>1", "\"key\" is not a number; > and < compare answer, component or seq"),
            ("answer=1s", "answer needs > or <"),
            ("answer>1", "\"1\" is not a time with a unit"),
            ("component>x", "\"x\" is not a number of instances"),
            ("!", "enter something to search for"),
        ] {
            let refused = term_of(term).expect_err(term);
            assert!(refused.starts_with(sentence), "{refused}");
        }
        assert_eq!(Query::parse("path=medium"), Query::parse("PATH=MEDIUM"));
        assert!(Query::parse("  ! ").is_empty());
    }

    proptest! {
        #[test]
        fn any_text_is_a_query(text in "\\PC{0,30}") {
            let query = Query::parse(&text);
            let fields = EventFields::default();
            let _matches = query.matches(&fields, || text.clone());
        }
    }
}
