//! A run as one web page that needs no network.
//!
//! The page contains no protocol. This module replays the log, and stores for each step its texts
//! and what it has changed (`page_data`). `assets/web/run.js` adds up the changes and draws them.
//!
//! The work for a step depends on what the step has touched, and not on the length of the run. Nine tenths of it are
//! the graph and the answers, so the middle of a long run has fewer of them.

mod page_data;

use serde_json::{Value, json};

use crate::export::html::page_data::{Detail, GRAPH_EVERY, PageData};
use crate::text;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::{ReplicaView, View};
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::command::shown;

pub use crate::text::escape;

/// Returns a page with runs side by side, each with its name. They have full detail from the step `focus` on, and at
/// their end. `lesson` is null, or the pages of a lesson about the first run.
pub fn page(title: &str, runs: &[(&str, &View)], focus: EntryId, lesson: &Value) -> String {
    let removed = runs.iter().find_map(|(_, view)| RemovedRule::of(view.config.options.rules));
    let warning = removed.map(|removed| format!(" (RULE OFF: {removed})")).unwrap_or_default();
    let mut body = include_str!("../../assets/web/run.html").to_owned();
    body.push_str("<script type=\"application/json\" id=\"data\">");
    push_json(&mut body, &format!("{{\"lesson\":{lesson},\"runs\":["));
    for (index, (name, view)) in runs.iter().enumerate() {
        body.push_str(if index == 0 { "" } else { "," });
        push_run(&mut body, name, view, focus);
    }
    body.push_str("]}</script>\n<script>\n");
    body.push_str(include_str!("../../assets/web/run.js"));
    body.push_str("</script>");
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

/// Appends a part of the data.
fn push_json(body: &mut String, json: &str) {
    // Keys and values come from clients. Without this sign, they cannot end the element.
    body.push_str(&shown::lines(json).replace('<', "\\u003c"));
}

/// Appends a run. Each step becomes text at once: as values, the steps would take ten times the memory.
fn push_run(body: &mut String, name: &str, view: &View, focus: EntryId) {
    let mut data = PageData::default();
    let mut notes = Vec::from_iter(text::skipped(view));
    body.push_str("{\"steps\":[");
    let mut separator = "";
    let mut push_step = |step: String| {
        body.push_str(std::mem::replace(&mut separator, ","));
        push_json(body, &step);
    };
    let shown = if let Some(forgotten) = text::forgotten(view) {
        notes.push(format!("{forgotten}; the tables show the end of the run"));
        view.ids().for_each(|at| data.update_replica(view, at));
        data.update_graph(view);
        let first = view.log.len().saturating_sub(TAIL_STEPS).max(view.log.truncated());
        (first..view.log.len()).for_each(|id| push_step(data.step(view, id)));
        first..view.log.len()
    } else {
        let end = view.log.len().min(STEPS_MAX);
        if end < view.log.len() {
            notes.push(format!("the page has the first {end} of {} steps", view.log.len()));
        }
        if end > FULL_RUN_MAX {
            notes.push(format!(
                "only the last {FULL_STEPS} steps, and {FULL_STEPS} from #{focus} on, have their own graph and \
                 answers; elsewhere the graph changes every {GRAPH_EVERY} steps"
            ));
        }
        replay_steps(&mut data, view, focus, end, push_step);
        0..end
    };
    body.push(']');
    let fields = [
        ("name", json!(name)),
        ("lanes", view.ids().map(|at| text::lane(view, at)).collect()),
        ("notes", notes.into()),
        ("messages", data.messages(view, shown).into()),
        ("texts", data.into_texts().into()),
    ];
    for (name, value) in fields {
        push_json(body, &format!(",\"{name}\":{value}"));
    }
    body.push('}');
}

/// Passes on the steps before `end`, each with what it has changed.
fn replay_steps(
    data: &mut PageData,
    view: &View,
    focus: EntryId,
    end: EntryId,
    mut push_step: impl FnMut(String),
) {
    let mut past = View::new(view.config.clone());
    for entry in view.log.iter().take_while(|entry| entry.id < end) {
        let at = entry.step.replica;
        let executed = past.replicas.get(at.index()).map_or(0, ReplicaView::executed_total);
        replay(&mut past, view, entry);
        // A restart normally restores the store, or executes all instances again.
        if past.replica(at).executed_total() < executed {
            data.update_replica(&past, at);
        }
        let is_full = end <= FULL_RUN_MAX
            || (focus..focus + FULL_STEPS).contains(&entry.id)
            || entry.id + FULL_STEPS >= end;
        data.update(&past, entry, if is_full { Detail::Full } else { Detail::Sparse });
        if entry.id + 1 == end {
            data.answer_the_rest(&past);
        }
        push_step(data.step(&past, entry.id));
    }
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

/// The number of steps on a page.
const STEPS_MAX: u64 = 20_000;

/// The same if the start of the run is no longer known.
const TAIL_STEPS: u64 = 1_000;

/// The longest run that has full detail throughout, in steps.
const FULL_RUN_MAX: u64 = 2_000;

/// The number of steps with full detail at the focus of a longer run, and at its end.
const FULL_STEPS: u64 = 200;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::explain;
    use crate::explain::question::Question;
    use epaxos_core::script::command::ScriptCommand;
    use epaxos_core::script::session::Session;
    use epaxos_core::sim::cluster::SimulatedCluster;
    use epaxos_observe::control::cluster::Cluster;
    use epaxos_observe::events::cluster_event::ClusterConfig;
    use epaxos_observe::events::log::instance_of;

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
