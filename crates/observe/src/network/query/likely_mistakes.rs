//! Finds the queries that are valid, but would never match as their author has meant.

use crate::network::phrases;
use crate::network::query::{
    COMPARABLE, Names, Query, QueryTerm, Relation, Test, screen_words, words,
};
use epaxos_protocol::terms::command::shown::quoted;

impl Query {
    /// Says why a breakpoint or a goal is probably a mistake.
    pub fn doubt(&self) -> Option<String> {
        let logic = self.alternative().or_else(|| self.contradiction());
        logic
            .map(|reason| format!("{reason}, so set a breakpoint for each alternative"))
            .or_else(|| self.terms.iter().find_map(QueryTerm::doubt))
            .or_else(|| {
                let is_alone = self.is_once() && self.terms.len() == 1;
                is_alone.then(|| "once needs an event, as in break once path=slow".to_owned())
            })
            .or_else(|| self.misspelling())
    }

    /// Names a word that is almost the name of a kind, an event, a path or a phase.
    pub fn misspelling(&self) -> Option<String> {
        self.all_texts().find_map(|word| {
            let meant = nearest_name(word)?;
            Some(format!(
                "\"{word}\" is not known. Did you mean {meant}? (Other words are searched for as text.)"
            ))
        })
    }

    /// Finds an `or` beside other terms.
    pub(super) fn alternative(&self) -> Option<String> {
        let word = self.all_texts().find(|word| ["or", "|", "||"].contains(word))?;
        (self.terms.len() > 1).then(|| format!("\"{word}\" is not understood; {ALL_MUST_MATCH}"))
    }

    fn contradiction(&self) -> Option<String> {
        self.terms.iter().enumerate().find_map(|(index, term)| {
            let earlier = self.terms[..index].iter().find(|earlier| earlier.excludes(term))?;
            Some(format!("no step has both {earlier} and {term}; {ALL_MUST_MATCH}"))
        })
    }

    /// Like [`Self::texts`], with the negated ones.
    fn all_texts(&self) -> impl Iterator<Item = &str> {
        self.terms.iter().filter_map(|term| match &term.test {
            Test::Word(word) => Some(word.as_str()),
            _ => None,
        })
    }
}

impl QueryTerm {
    fn doubt(&self) -> Option<String> {
        match &self.test {
            Test::Word(word) => doubt_about_text(word),
            _ if self.negated => None,
            Test::Component(Relation::Less, 0 | 1) | Test::Component(Relation::Equal, 0) => {
                Some(format!("no step has {self}; a component has at least one instance"))
            }
            Test::Sequence(Relation::Less, 0) => Some(format!("no step has {self}")),
            _ => None,
        }
    }

    /// Whether no step can match both terms.
    fn excludes(&self, other: &Self) -> bool {
        if self.negated || other.negated {
            return self.negated != other.negated && self.test == other.test;
        }
        // A step has at most one message, and one largest component.
        match (&self.test, &other.test) {
            (Test::Kind(one), Test::Kind(other)) => are_disjoint(one, other),
            (Test::Path(one), Test::Path(other)) => are_disjoint(one, other),
            (Test::From(one), Test::From(other)) | (Test::To(one), Test::To(other)) => one != other,
            (Test::From(one), Test::To(other)) | (Test::To(one), Test::From(other)) => one == other,
            (Test::Component(relation, bound), Test::Component(other_relation, other_bound)) => {
                // If any size meets both, one next to a bound does.
                let near = |bound: u64| [bound.saturating_sub(1), bound, bound.saturating_add(1)];
                let mut sizes = near(*bound).into_iter().chain(near(*other_bound));
                !sizes.any(|size| {
                    relation.holds(size, *bound) && other_relation.holds(size, *other_bound)
                })
            }
            _ => false,
        }
    }
}

fn are_disjoint<T: PartialEq>(one: &Names<T>, other: &Names<T>) -> bool {
    !one.matches.iter().any(|name| other.matches.contains(name))
}

/// Says why a word was probably not meant as text.
fn doubt_about_text(word: &str) -> Option<String> {
    if word.starts_with(['<', '>']) {
        Some(format!("{} compares nothing; {COMPARABLE}", quoted(word)))
    } else if phrases::NAMES.contains(&word) && !screen_words::is_known(word) {
        Some(format!("\"{word}\" lacks its sign; write {word}=VALUE"))
    } else if word == "violation" {
        Some("a violation is no event; type until violation".to_owned())
    } else if word == "noop" {
        Some("the trace has no \"noop\"; write no-op".to_owned())
    } else {
        None
    }
}

/// Returns the name of which a word is a misspelling.
fn nearest_name(word: &str) -> Option<String> {
    let known = words();
    // A part of a known word, or an extension of one, is likely text: "R1 crashes".
    if screen_words::is_known(word) || known.iter().any(|known| known.contains(word)) {
        return None;
    }
    let others = known.iter().map(String::as_str).filter(|known| !word.starts_with(known));
    let names = GOAL_WORDS.into_iter().chain(others);
    // The comparison takes long for a long word.
    let length = word.chars().count();
    let names = names.filter(|name| length <= name.len() + MISSPELT_MAX);
    let (distance, name) = names.map(|name| (strsim::levenshtein(word, name), name)).min()?;
    let is_near = (1..=MISSPELT_MAX).contains(&distance) && 2 * distance < length;
    is_near.then(|| name.to_owned())
}

const ALL_MUST_MATCH: &str = "all terms must match";

/// The words that a goal understands, beside the terms.
const GOAL_WORDS: [&str; 3] = ["violation", "noop", "no-op"];

/// How many letters of a misspelt word may differ.
const MISSPELT_MAX: usize = 2;
