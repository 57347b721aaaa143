//! The goal of a search.

use std::fmt;
use std::sync::Arc;

use crate::script::typed::is_step_number;
use crate::sim::replicas::Replicas;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::quoting;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Event, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// A goal, which a run reaches at the first entry that meets all its conditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    /// What the entry must match.
    query: Query,
    /// Whether the entry must commit a no-op.
    noop: bool,
    phases: Vec<(InstanceId, InstanceGoal)>,
    /// Whether the run must violate a property.
    pub violation: bool,
    text: String,
}

/// The state that an instance must have reached at one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InstanceGoal {
    /// This phase or a later one.
    Phase(Phase),
    /// Committed as a no-op.
    Noop,
}

impl InstanceGoal {
    fn is_met(self, phase: Phase, payload: Option<&Payload>) -> bool {
        match self {
            Self::Phase(wanted) => phase >= wanted,
            Self::Noop => phase.is_committed() && matches!(payload, Some(Payload::Noop)),
        }
    }
}

impl Goal {
    /// Parses a goal: the terms of filters, `phase(R0.0)=noop` or another phase, `noop`,
    /// `violation`, and a step such as `#12`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut goal = Self {
            query: Query::default(),
            noop: false,
            phases: Vec::new(),
            violation: false,
            text: quoting::words(text).map(|word| word.written).collect::<Vec<_>>().join(" "),
        };
        let mut terms = Vec::new();
        for read in quoting::words(text) {
            let word = &*read.text();
            if read.is_open {
                return Err(quoting::UNCLOSED.to_owned());
            } else if word == "violation" {
                goal.violation = true;
            } else if ["noop", "no-op"].contains(&word) {
                goal.noop = true;
            } else if let Some(rest) = word.strip_prefix("phase(") {
                goal.phases.push(instance_goal(rest).ok_or_else(|| invalid_phase(word))?);
            } else if is_step_number(word) {
                terms.push(format!("since={word}"));
            } else {
                terms.push(word.to_owned());
            }
        }
        goal.query = Query::checked(terms)?;
        if let Some(reason) = goal.query.misspelling() {
            return Err(reason);
        }
        if goal.text.is_empty() {
            return Err("enter a goal, such as path=slow".to_owned());
        }
        Ok(goal)
    }

    /// Whether an entry meets all conditions except `violation`, given the replicas after it.
    /// `view` may be empty.
    pub(crate) fn is_met(&self, entry: &Arc<Entry>, replicas: &Replicas, view: &View) -> bool {
        let holds = |(id, wanted): &(InstanceId, InstanceGoal)| {
            let logs = replicas.hosts().map(|host| &host.durable().instances);
            let mut known =
                logs.filter(|log| id.replica.index() < log.rows()).filter_map(|log| log.get(*id));
            known.any(|instance| wanted.is_met(instance.phase, instance.payload.as_ref()))
        };
        self.phases.iter().all(holds) && self.matches(entry, view)
    }

    /// Whether an entry meets all conditions except `violation`, given the view after it.
    pub fn is_seen(&self, entry: &Arc<Entry>, view: &View) -> bool {
        self.phases_are_met(view) && self.matches(entry, view)
    }

    /// Returns the entry at which a view reached the goal, except `violation`: the last entry that
    /// matches, or the one at which the last instance reached its phase. None if the view has not
    /// reached the goal.
    pub fn already(&self, view: &View) -> Option<EntryId> {
        if !self.phases_are_met(view) {
            return None;
        }
        if self.is_event() {
            let mut entries = view.log.iter().rev().take(ENTRIES_MAX);
            return entries.find(|entry| self.matches(entry, view)).map(|entry| entry.id);
        }
        let became = |(id, wanted): &(InstanceId, InstanceGoal)| {
            let becomes = |change: &StatusChange| {
                change.instance == *id && wanted.is_met(change.to, Some(&change.payload))
            };
            let mut entries = view.log.iter();
            let first = entries.find(|entry| {
                entry.events().any(|event| match event {
                    Event::Status(change) => becomes(change),
                    Event::Executed { instance, .. } => instance == id,
                    _ => false,
                })
            });
            first.map_or_else(|| view.log.len().saturating_sub(1), |entry| entry.id)
        };
        self.phases.iter().map(became).max()
    }

    /// Whether all instances have reached their phases.
    fn phases_are_met(&self, view: &View) -> bool {
        self.phases.iter().all(|(id, wanted)| {
            let mut known = view.replicas.iter().filter_map(|it| it.instances.get(*id));
            known.any(|instance| wanted.is_met(instance.phase, Some(&instance.payload)))
        })
    }

    /// Whether an entry meets the conditions on entries.
    fn matches(&self, entry: &Arc<Entry>, view: &View) -> bool {
        let text = || TraceLine::texts(entry);
        (!self.noop || entry.events().any(commits_noop))
            && (self.query.is_empty()
                || self.query.matches(&EventFields::of_entry(entry, view), text))
    }

    /// Whether it is about a step, which can come again. An instance never returns to an earlier phase.
    pub fn is_event(&self) -> bool {
        self.noop || !self.query.is_empty()
    }

    /// Returns the words to search for in the lines of the trace, because they mean nothing else.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.query.texts()
    }

    /// Says why it is probably a mistake. Only a challenge, which users have stored, may have such a goal.
    pub fn doubt(&self) -> Option<String> {
        self.query.doubt()
    }

    /// Whether `violation` is the only condition.
    pub fn is_violation(&self) -> bool {
        self.violation && !self.noop && self.phases.is_empty() && self.query.is_empty()
    }

    /// Whether a breakpoint can express the goal.
    pub fn is_breakpoint(&self) -> bool {
        self.phases.is_empty() && !self.noop && !self.violation
    }

    /// Returns the breakpoint that expresses the goal, if one can.
    pub fn breakpoint(&self) -> Option<Query> {
        self.is_breakpoint().then(|| self.query.clone())
    }

    /// Returns advice for a word that names nothing in an event. Only a key or a phrase of the trace can
    /// contain it, so a search will probably be in vain.
    pub fn advice(&self) -> Option<String> {
        let names = query::words();
        let is_name = |word: &str| {
            // Replicas, instances and messages have a number.
            word.contains(char::is_numeric)
                || names.iter().any(|name| name.contains(word) || word.starts_with(name.as_str()))
        };
        let word = self.texts().find(|word| !is_name(word))?;
        Some(format!("\"{word}\" names no event; for a conflict, search for path=slow"))
    }

    /// Returns the replicas that the goal needs, also as leaders of instances.
    pub fn replicas(&self) -> impl Iterator<Item = ReplicaId> {
        self.phases.iter().map(|(id, _)| id.replica).chain(self.query.replicas())
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn commits_noop(event: &Event) -> bool {
    let Event::Status(change) = event else { return false };
    let commits = change.to.is_committed() && !change.from.is_committed();
    commits && matches!(change.payload, Payload::Noop)
}

fn instance_goal(rest: &str) -> Option<(InstanceId, InstanceGoal)> {
    let (instance, wanted) = rest.split_once(")=")?;
    let wanted = match wanted.to_lowercase().as_str() {
        "noop" | "no-op" => InstanceGoal::Noop,
        name => {
            let mut phases = Phase::ALL.into_iter();
            InstanceGoal::Phase(phases.find(|phase| phase.name().to_lowercase() == name)?)
        }
    };
    Some((instance.parse().ok()?, wanted))
}

fn invalid_phase(word: &str) -> String {
    let names: Vec<String> = Phase::ALL.iter().map(|phase| phase.name().to_lowercase()).collect();
    format!("{word:?} must have the form phase(R0.0)=PHASE; PHASE is noop, {}", names.join(", "))
}

/// How many entries [`Goal::already`] examines.
const ENTRIES_MAX: usize = 100_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_that_names_no_event_gets_advice() {
        let advice = |text| Goal::parse(text).unwrap().advice();
        for text in ["conflict", "path=fast Banana"] {
            assert!(advice(text).expect(text).ends_with("path=slow"));
        }
        for text in ["path=slow", "crashes", "R0.1", "pre", "noop", "!banana"] {
            assert_eq!(advice(text), None, "{text}");
        }
    }

    #[test]
    fn a_misspelt_word_is_an_error_and_any_other_is_text() {
        for (word, meant) in [
            ("violations", "violation"),
            ("Violaton", "violation"),
            ("nop", "noop"),
            ("PreAcept", "preaccept"),
            ("comitted", "committed"),
            ("recvery", "recovery"),
        ] {
            let refused = Goal::parse(word).expect_err(word);
            assert!(refused.contains(&format!("Did you mean {meant}?")), "{refused}");
        }
        for word in ["color", "crashes", "commits", "R0.1", "wake", "x", "hot", "durable", "pre"] {
            let goal = Goal::parse(word).expect(word);
            assert_eq!(goal.texts().collect::<Vec<_>>(), [word.to_lowercase()]);
        }
        assert_eq!(
            Goal::parse("noop violation path=slow phase(R0.0)=noop").unwrap().texts().count(),
            0
        );
    }
}
