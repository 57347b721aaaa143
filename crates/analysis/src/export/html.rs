//! A run as one web page that needs no network.
//!
//! The page contains no protocol. This module replays the log, and stores for each step its texts
//! and what it has changed. `assets/web/run.js` adds up the changes and draws them. Their keys are:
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
//!
//! The work for a step depends on what the step has touched, and not on the length of the run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde_json::{Map, Value, json};

use crate::explain::question::Question;
use crate::explain::{explain, sentence};
use crate::export::graph::{DependencyGraph, epoch_start};
use crate::export::text::{self, one_line};
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId, instance_of};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::{ReplicaView, View};
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::command::{Key, text as readable};
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;

pub use crate::export::text::escape;

/// Returns a page with runs side by side, each with its name. `lesson` is null, or the pages of a
/// lesson about the first run.
pub fn page(title: &str, runs: &[(&str, &View)], lesson: &Value) -> String {
    let removed = runs.iter().find_map(|(_, view)| RemovedRule::of(view.config.options.rules));
    let warning = removed.map(|removed| format!(" (RULE OFF: {removed})")).unwrap_or_default();
    let runs: Value = runs.iter().map(|(name, view)| run(name, view)).collect();
    // Keys and values come from clients. Without this sign, they cannot end the element.
    let data =
        shown::lines(&format!("{{\"lesson\":{lesson},\"runs\":{runs}}}")).replace('<', "\\u003c");
    let body = format!(
        "{}<script type=\"application/json\" id=\"data\">{data}</script>\n<script>\n{}</script>",
        include_str!("../../assets/web/run.html"),
        include_str!("../../assets/web/run.js"),
    );
    document(&format!("{title}{warning}"), &body)
}

/// Returns a page in the same style with other content.
pub fn document(title: &str, body: &str) -> String {
    let style = include_str!("../../assets/web/style.css");
    format!(
        include_str!("../../assets/web/page.html"),
        title = escape(title),
        style = style,
        body = body
    )
}

/// Returns the text with which each [`document`] begins.
pub fn opening() -> &'static str {
    let template = include_str!("../../assets/web/page.html");
    template.split_once("{title}").map_or(template, |(before, _)| before)
}

fn run(name: &str, view: &View) -> Value {
    let mut data = PageData::default();
    let mut notes = Vec::from_iter(text::skipped(view));
    let mut steps = Vec::new();
    let shown = if let Some(forgotten) = text::forgotten(view) {
        notes.push(format!("{forgotten}; the tables show the end of the run"));
        view.ids().for_each(|at| data.update_replica(view, at));
        data.update_graph(view);
        let last = view.log.iter().rev().take(TAIL_STEPS).rev();
        steps.extend(last.map(|entry| data.step(view, entry.id)));
        view.log.len() - steps.len() as u64..view.log.len()
    } else {
        let mut past = View::new(view.config.clone());
        for entry in view.log.iter().take(STEPS_MAX) {
            let at = entry.step.replica;
            let executed = past.replicas.get(at.index()).map_or(0, ReplicaView::executed_total);
            replay(&mut past, view, entry);
            // A restart normally restores the store, or executes all instances again.
            if past.replica(at).executed_total() < executed {
                data.update_replica(&past, at);
            }
            data.update(&past, entry);
            steps.push(data.step(&past, entry.id));
        }
        if steps.len() < view.log.iter().len() {
            notes.push(format!("the page has the first {STEPS_MAX} of {} steps", view.log.len()));
        }
        0..steps.len() as u64
    };
    let lanes: Vec<_> = view.ids().map(|at| text::lane(view, at)).collect();
    let messages = data.messages(view, shown);
    let texts: BTreeMap<_, _> = data.texts.into_iter().map(|(text, index)| (index, text)).collect();
    let texts: Vec<_> = texts.into_values().collect();
    let mut run = json!({"name": name, "lanes": lanes, "notes": notes, "texts": texts});
    // The macro would copy these.
    (run["steps"], run["messages"]) = (steps.into(), messages.into());
    run
}

/// Applies an entry of `view` to an earlier view, under the network conditions of its time.
fn replay(past: &mut View, view: &View, entry: &Entry) {
    if let Some(conditions) = view.conditions_at(entry.id).filter(|it| **it != past.conditions) {
        past.apply(ClusterEvent::Conditions(conditions.clone()));
    }
    past.apply(match &entry.step.input {
        StepInput::Lose(sent) if past.in_flight.get(sent.id).is_some() => {
            ClusterEvent::Lost(sent.id)
        }
        _ => ClusterEvent::Step(entry.step.clone()),
    });
    past.message_index.get_or_insert_default().add(entry);
    for effect in &entry.step.effects {
        if let Effect::Send(sent) = effect
            && let Some(why) = past.conditions.held_by(sent, None, entry.step.now)
        {
            past.apply(ClusterEvent::Held(sent.clone(), why));
        }
    }
}

#[derive(Default)]
struct PageData {
    texts: BTreeMap<String, usize>,
    state: BTreeMap<String, Value>,
    /// The changes of the state since the last step.
    changes: Map<String, Value>,
    /// The instances of each replica that are in the state.
    instances: BTreeSet<(ReplicaId, InstanceId)>,
    /// The keys of each replica that are in the state.
    keys: BTreeSet<(ReplicaId, Key)>,
    /// For each known instance, the step that last changed it at the best informed replica.
    changed_at: BTreeMap<InstanceId, EntryId>,
    /// The same, in the order of the steps.
    by_change: BTreeSet<(EntryId, InstanceId)>,
}

impl PageData {
    fn text(&mut self, text: &str) -> usize {
        let next = self.texts.len();
        *self.texts.entry(one_line(text, TEXT_MAX)).or_insert(next)
    }

    fn set(&mut self, key: String, value: Value) {
        if *self.state.get(&key).unwrap_or(&Value::Null) != value {
            self.changes.insert(key.clone(), value.clone());
            self.state.insert(key, value);
        }
    }

    fn step(&mut self, view: &View, id: u64) -> Value {
        let entry = view.log.get(id).expect("the view has the entry");
        let lines = TraceLine::of(entry, 0);
        let mut trace: Vec<_> =
            lines.iter().take(LINES_MAX).map(|it| one_line(&format!("{it:#}"), 200)).collect();
        trace.extend(
            (lines.len() > LINES_MAX).then(|| format!("and {} more", lines.len() - LINES_MAX)),
        );
        json!({
            "id": id,
            "at": entry.step.replica.index(),
            "from": entry.step.input.message().map(|sent| sent.id.sender.index()),
            "cause": entry.cause,
            "kind": entry.step.input.name(),
            "about": instance_of(entry).map(|id| id.to_string()),
            "label": text::label(entry),
            "sentence": sentence(view, entry),
            "trace": trace,
            "set": std::mem::take(&mut self.changes),
        })
    }

    /// Returns the messages that are in flight after any of the shown steps. Each is a list of the
    /// step that sent it, the step that ended it or null, the sender, the receiver, and a label.
    /// Leaves out a message if the monitor has missed its start or its end.
    fn messages(&mut self, view: &View, shown: Range<EntryId>) -> Vec<Value> {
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
    fn update(&mut self, view: &View, entry: &Entry) {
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
        if !self.changes.is_empty() {
            self.update_graph(view);
        }
        for id in touched {
            self.update_answers(view, id);
        }
    }

    /// Compares the whole state of a replica with the recorded one.
    fn update_replica(&mut self, view: &View, at: ReplicaId) {
        let replica = view.replica(at);
        let former = self.instances.iter().filter(|(own, _)| *own == at).map(|(_, id)| *id);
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
        for (_, id) in row.copied().collect::<Vec<_>>() {
            self.update_instance(view, at, id);
        }
    }

    fn update_key(&mut self, view: &View, at: ReplicaId, key: &Key) {
        let value = view.replica(at).store.get(key);
        let value = value.map(|value| self.text(&one_line(&readable(value), 40)));
        let value = value.or_else(|| (!view.replica(at).knows_key(key)).then(|| self.text("?")));
        include(&mut self.keys, (at, key.clone()), value.is_some());
        self.set(format!("s {} {}", at.index(), readable(key.as_bytes())), json!(value));
    }

    fn update_instance(&mut self, view: &View, at: ReplicaId, id: InstanceId) {
        let known = view.replica(at).instances.get(id).map(|known| {
            [known.phase.name(), &known.attributes.to_string(), &text::payload(&known.payload, 24)]
                .map(|it| self.text(it))
        });
        include(&mut self.instances, (at, id), known.is_some());
        self.set(format!("i {} {id}", at.index()), json!(known));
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
                .map(|it| self.text(it))
                .collect::<Value>()
        });
        let answers = answers.collect();
        self.set(format!("w {id}"), answers);
    }

    fn update_graph(&mut self, view: &View) {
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
        let components =
            graph.components.iter().map(|it| it.members.iter().map(&mut node).collect::<Value>());
        let components = components.collect();
        self.set("g".to_owned(), components);
        let causes = graph.components.iter().flat_map(|it| &it.members).map(|id| -> Value {
            let cause = graph.causes(*id);
            edges.get(id).into_iter().flatten().map(|to| self.text(&cause(*to))).collect()
        });
        let causes = causes.collect();
        self.set("c".to_owned(), causes);
        let frames =
            graph.components.iter().map(|it| (it.size > 1).then(|| self.text(&it.caption())));
        let frames = frames.collect();
        self.set("f".to_owned(), frames);
        let first = graph.components.first().map_or(view.epoch_number(), |it| it.epoch);
        let shown = (first + 1).min(view.epoch_number())..=view.epoch_number();
        let starts = view.epochs().filter(|it| shown.contains(&it.number)).map(|epoch| {
            let before = graph.components.partition_point(|it| it.epoch < epoch.number);
            json!([before, self.text(&epoch_start(epoch))])
        });
        let starts = starts.collect();
        self.set("e".to_owned(), starts);
    }
}

/// Adds an item to a set, or removes it.
fn include<T: Ord>(set: &mut BTreeSet<T>, item: T, is_member: bool) {
    if is_member {
        set.insert(item);
    } else {
        set.remove(&item);
    }
}

/// The number of steps on a page.
const STEPS_MAX: usize = 20_000;

/// The same if the start of the run is no longer known.
const TAIL_STEPS: usize = 1_000;

/// The number of instances in the graph.
const GRAPH_MAX: usize = 12;

/// The number of unexecuted instances of each replica among which the graph searches for components.
const SEARCHED_MAX: usize = 64;

/// The number of trace lines for one step.
const LINES_MAX: usize = 20;

/// The number of characters in a clause of an answer.
const TEXT_MAX: usize = 600;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_core::script::command::ScriptCommand;
    use epaxos_core::script::session::Session;
    use epaxos_core::sim::cluster::SimulatedCluster;
    use epaxos_observe::control::cluster::Cluster;
    use epaxos_observe::events::cluster_event::ClusterConfig;

    #[test]
    fn the_index_of_messages_changes_no_answer() {
        let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
        let script = "dup 30;loss 20;burst 10 conflict=60;sleep 1s;pause;put x 1 @R3;step 3;\
                      crash R3;restart R3;run;sleep 8s";
        for line in script.split(';') {
            let command = ScriptCommand::parse(line).expect(line).expect(line);
            Session::default().perform(&mut cluster, &command).expect(line);
        }
        let (view, mut past) = (cluster.view(), View::new(ClusterConfig::new(5)));
        for entry in view.log.iter() {
            replay(&mut past, view, entry);
            let Some(id) = instance_of(entry) else { continue };
            let answers = |view: &View| -> Vec<_> {
                Question::all(view, id, None).iter().map(|it| explain(view, it)).collect()
            };
            let (indexed, index) = (answers(&past), past.message_index.take());
            assert_eq!(indexed, answers(&past), "at #{}", entry.id);
            past.message_index = index;
        }
        assert!(view.log.len() > 100);
    }
}
