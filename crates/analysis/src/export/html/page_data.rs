//! What each step of an exported page has changed. The keys are:
//!
//! | key | value, or null after a removal |
//! |---|---|
//! | `i REPLICA INSTANCE` | the phase, the attributes and the commands |
//! | `s REPLICA KEY` | the value in the store |
//! | `w INSTANCE` | questions with their answers |
//! | `g` | the dependency graph of the latest instances, component by component |
//! | `c` | for each of these instances, the causes of its edges |
//! | `f` | for each component, the caption of its frame, or null if it has one member |
//! | `e` | each start of an epoch in the graph: the number of components before it, and its description |
//!
//! Most texts occur many times, so a value has their indices in one list.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::explain::question::Question;
use crate::explain::{explain, sentence};
use crate::export::graph::{DependencyGraph, epoch_start};
use crate::text::{self, one_line};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId, instance_of};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::View;
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Key, Payload, text as readable};
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::Envelope;

/// How much a step works out, besides its texts and its changes of the tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Detail {
    /// The graph, and the answers about each instance that it touches.
    Full,
    /// The graph now and then, and the answers about an instance that it is the first to execute.
    Sparse,
}

/// A step as the script of the page reads it.
#[derive(Serialize)]
struct PageStep {
    id: EntryId,
    at: usize,
    from: Option<usize>,
    cause: Option<EntryId>,
    kind: &'static str,
    about: Option<String>,
    label: String,
    sentence: String,
    trace: Vec<String>,
    set: Map<String, Value>,
}

#[derive(Default)]
pub(super) struct PageData {
    texts: BTreeMap<String, usize>,
    /// All values so far, except those of the instances.
    state: BTreeMap<String, Value>,
    /// The changes of the state since the last step.
    changes: Map<String, Value>,
    /// The instances of each replica as the page has them.
    instances: BTreeMap<(ReplicaId, InstanceId), (Phase, Attributes, Payload)>,
    /// The keys of each replica that are in the state.
    keys: BTreeSet<(ReplicaId, Key)>,
    /// For each known instance, the step that last changed it at the best informed replica.
    changed_at: BTreeMap<InstanceId, EntryId>,
    /// The same, in the order of the steps.
    by_change: BTreeSet<(EntryId, InstanceId)>,
    /// The unexecuted instances whose answers are missing or outdated.
    unanswered: BTreeSet<InstanceId>,
    is_graph_outdated: bool,
}

impl PageData {
    fn text(&mut self, text: &str) -> usize {
        if let Some(index) = self.texts.get(text) {
            return *index;
        }
        let next = self.texts.len();
        *self.texts.entry(one_line(text, TEXT_MAX)).or_insert(next)
    }

    /// Returns the texts in the order of their indices.
    pub(super) fn into_texts(self) -> Vec<String> {
        let mut texts = vec![String::new(); self.texts.len()];
        for (text, index) in self.texts {
            texts[index] = text;
        }
        texts
    }

    fn set(&mut self, key: String, value: Value) {
        if *self.state.get(&key).unwrap_or(&Value::Null) != value {
            self.changes.insert(key.clone(), value.clone());
            self.state.insert(key, value);
        }
    }

    /// Returns a step with the changes since the last one, as JSON.
    pub(super) fn step(&mut self, view: &View, id: u64) -> String {
        let entry = view.log.get(id).expect("the view has the entry");
        let lines = TraceLine::of(entry, 0);
        let mut trace: Vec<_> =
            lines.iter().take(LINES_MAX).map(|line| one_line(&format!("{line:#}"), 200)).collect();
        trace.extend(
            (lines.len() > LINES_MAX).then(|| format!("and {} more", lines.len() - LINES_MAX)),
        );
        let step = PageStep {
            id,
            at: entry.step.replica.index(),
            from: entry.step.input.message().map(|sent| sent.id.sender.index()),
            cause: entry.cause,
            kind: entry.step.input.name(),
            about: instance_of(entry).map(|id| id.to_string()),
            label: text::label(entry),
            sentence: sentence(view, entry),
            trace,
            set: std::mem::take(&mut self.changes),
        };
        serde_json::to_string(&step).expect("plain data always serializes")
    }

    /// Returns the messages that are in flight after any of the shown steps. Each is a list of the
    /// step that sent it, the step that ended it or null, the sender, the receiver, and a label.
    /// Leaves out a message if the monitor has missed its start or its end.
    pub(super) fn messages(&mut self, view: &View, shown: Range<EntryId>) -> Vec<Value> {
        let mut copied: BTreeMap<MessageId, EntryId> = BTreeMap::new();
        let mut all: Vec<(EntryId, Option<EntryId>, &Envelope)> = Vec::new();
        for entry in view.log.iter() {
            if let StepInput::Duplicate(_, copy) = entry.step.input {
                copied.insert(copy, entry.id);
            } else if let Some(message) = entry.step.input.message()
                && let Some(sent) = copied.remove(&message.id).or(entry.cause)
            {
                all.push((sent, Some(entry.id), message));
            }
        }
        all.extend(view.in_flight.iter().map(|flight| (flight.entry, None, &flight.envelope)));
        all.retain(|(sent, end, _)| *sent < shown.end && end.is_none_or(|end| end > shown.start));
        all.sort_by_key(|(sent, _, message)| (*sent, message.id));
        let describe = |(sent, end, message): (EntryId, Option<EntryId>, &Envelope)| {
            let label = self.text(&text::message(message));
            json!([sent, end, message.id.sender.index(), message.to.index(), label])
        };
        all.into_iter().map(describe).collect()
    }

    /// Records what an entry has changed. `view` includes the entry.
    pub(super) fn update(&mut self, view: &View, entry: &Entry, detail: Detail) {
        let at = entry.step.replica;
        let mut replaces = matches!(
            entry.step.input,
            StepInput::Show(_) | StepInput::Load(_) | StepInput::Wipe(_)
        );
        let mut touched = BTreeSet::from_iter(instance_of(entry));
        for event in entry.events() {
            touched.extend(event.instance());
            match event {
                Event::SnapshotInstalled { .. } | Event::Change(ChangeEvent::Started(_)) => {
                    replaces = true;
                }
                Event::Truncated { up_to, .. } => {
                    up_to.iter().for_each(|last| self.update_row(view, at, last));
                }
                Event::Executed { payload, .. } => {
                    let written = payload.accesses().filter(|(_, is_write)| *is_write);
                    written.for_each(|(key, _)| self.update_key(view, at, key));
                }
                _ => {}
            }
        }
        if replaces {
            self.update_replica(view, at);
        }
        for id in &touched {
            self.update_instance(view, at, *id);
        }
        self.is_graph_outdated |= !self.changes.is_empty();
        let is_graph_due = detail == Detail::Full || entry.id.is_multiple_of(GRAPH_EVERY);
        if self.is_graph_outdated && is_graph_due {
            self.update_graph(view);
        }
        for id in touched {
            let is_open = view.best_known(id).is_some_and(|best| best.phase != Phase::Executed);
            if detail == Detail::Sparse && is_open {
                self.unanswered.insert(id);
            } else if self.unanswered.remove(&id) || detail == Detail::Full {
                self.update_answers(view, id);
            }
        }
    }

    /// Answers the questions about the instances that have waited in vain for their execution.
    pub(super) fn answer_the_rest(&mut self, view: &View) {
        for id in std::mem::take(&mut self.unanswered) {
            self.update_answers(view, id);
        }
    }

    /// Compares the whole state of a replica with the recorded one.
    pub(super) fn update_replica(&mut self, view: &View, at: ReplicaId) {
        let replica = view.replica(at);
        let former = self.instances.keys().filter(|(own, _)| *own == at).map(|(_, id)| *id);
        let ids: BTreeSet<_> = former.chain(replica.instances.iter().map(|(id, _)| id)).collect();
        for id in ids {
            self.update_instance(view, at, id);
        }
        let former = self.keys.iter().filter(|(own, _)| *own == at).map(|(_, key)| key);
        let keys = former.chain(replica.store.iter().map(|(key, _)| key)).cloned();
        for key in keys.collect::<BTreeSet<_>>() {
            self.update_key(view, at, &key);
        }
    }

    /// Updates the recorded instances of a row, up to `last`.
    fn update_row(&mut self, view: &View, at: ReplicaId, last: InstanceId) {
        let row = self.instances.range((at, InstanceId::new(last.replica, 0))..=(at, last));
        for id in row.map(|((_, id), _)| *id).collect::<Vec<_>>() {
            self.update_instance(view, at, id);
        }
    }

    fn update_key(&mut self, view: &View, at: ReplicaId, key: &Key) {
        let value = view.replica(at).store.get(key);
        let value = value.map(|value| self.text(&one_line(&readable(value), 40)));
        let value = value.or_else(|| (!view.replica(at).knows_key(key)).then(|| self.text("?")));
        if value.is_some() {
            self.keys.insert((at, key.clone()));
        } else {
            self.keys.remove(&(at, key.clone()));
        }
        self.set(format!("s {} {}", at.index(), readable(key.as_bytes())), json!(value));
    }

    fn update_instance(&mut self, view: &View, at: ReplicaId, id: InstanceId) {
        let known = view.replica(at).instance(id);
        let state = known.map(|known| (known.phase, known.attributes, known.payload.clone()));
        if self.instances.get(&(at, id)) != state.as_ref() {
            let texts = state.as_ref().map(|(phase, attributes, payload)| {
                [phase.name(), &attributes.to_string(), &text::payload(payload, 24)]
                    .map(|text| self.text(text))
            });
            self.changes.insert(format!("i {} {id}", at.index()), json!(texts));
            match state {
                Some(state) => self.instances.insert((at, id), state),
                None => self.instances.remove(&(at, id)),
            };
        }
        if let Some(before) = self.changed_at.remove(&id) {
            self.by_change.remove(&(before, id));
        }
        if let Some(best) = view.best_known(id) {
            self.changed_at.insert(id, best.since);
            self.by_change.insert((best.since, id));
        }
    }

    fn update_answers(&mut self, view: &View, id: InstanceId) {
        let answers = Question::all(view, id, None).into_iter().map(|question| {
            let answer = explain(view, &question);
            let clauses = answer.clauses.iter().map(|clause| &clause.text);
            std::iter::once(&answer.question)
                .chain(clauses)
                .map(|text| self.text(text))
                .collect::<Value>()
        });
        let answers = answers.collect();
        self.set(format!("w {id}"), answers);
    }

    pub(super) fn update_graph(&mut self, view: &View) {
        self.is_graph_outdated = false;
        let latest = self.by_change.iter().rev().take(GRAPH_MAX);
        let latest = latest.filter_map(|(_, id)| Some((*id, view.best_known(*id)?)));
        let graph = DependencyGraph::among(view, latest.collect(), SEARCHED_MAX);
        let edges = graph.reduced();
        // A node is its name, followed by those of its dependencies.
        let mut node = |id: &InstanceId| -> Value {
            std::iter::once(id)
                .chain(edges.get(id).into_iter().flatten())
                .map(|id| self.text(&id.to_string()))
                .collect()
        };
        let components = graph
            .components
            .iter()
            .map(|component| component.members.iter().map(&mut node).collect::<Value>());
        let components = components.collect();
        self.set("g".to_owned(), components);
        let causes =
            graph.components.iter().flat_map(|component| &component.members).map(|id| -> Value {
                let cause = graph.causes(*id);
                edges.get(id).into_iter().flatten().map(|to| self.text(&cause(*to))).collect()
            });
        let causes = causes.collect();
        self.set("c".to_owned(), causes);
        let frames = graph
            .components
            .iter()
            .map(|component| (component.size > 1).then(|| self.text(&component.caption())));
        let frames = frames.collect();
        self.set("f".to_owned(), frames);
        let first =
            graph.components.first().map_or(view.epoch_number(), |component| component.epoch);
        let shown = (first + 1).min(view.epoch_number())..=view.epoch_number();
        let starts = view.epochs().filter(|epoch| shown.contains(&epoch.number)).map(|epoch| {
            let before =
                graph.components.partition_point(|component| component.epoch < epoch.number);
            json!([before, self.text(&epoch_start(epoch))])
        });
        let starts = starts.collect();
        self.set("e".to_owned(), starts);
    }
}

/// The distance between two graphs in steps with little detail.
pub(super) const GRAPH_EVERY: u64 = 50;

/// The number of instances in the graph.
const GRAPH_MAX: usize = 12;

/// The number of unexecuted instances of each replica among which the graph searches for components.
const SEARCHED_MAX: usize = 64;

/// The number of trace lines for one step.
const LINES_MAX: usize = 20;

/// The number of characters in a clause of an answer.
const TEXT_MAX: usize = 600;
