//! Compares two runs: where they diverge, and how each instance differs. A step is one input to a
//! replica with its effects. Two steps are equivalent if they differ only in their times, the names of
//! requests, and statistics.

use std::collections::{BTreeMap, BTreeSet};

use crate::timeline::compare_clients::ClientComparison;
use crate::timeline::compare_row::{ComparisonRow, row};
use crate::timeline::equivalence::are_equivalent;
use epaxos_analysis::explain::sentence;
use epaxos_observe::events::cluster_event::Effect;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::Outcome;
use epaxos_protocol::terms::epoch::{Epoch, member_list};
use epaxos_protocol::terms::id::InstanceId;

/// The differences between two runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The first entry that is not equivalent in both runs, or that only one run has. None if the runs are
    /// equivalent.
    pub diverged_at: Option<EntryId>,
    /// What happens there in each run, as a sentence. None if the run is over.
    pub at_divergence: [Option<String>; 2],
    /// What the clients have experienced.
    pub clients: ClientComparison,
    /// The compared values: of the whole run first, then of each instance.
    pub rows: Vec<ComparisonRow>,
    /// The entries from the divergence on, each as one line of text. None if the run is
    /// over.
    pub entries: Vec<[Option<String>; 2]>,
    /// How many more entries follow.
    pub more: u64,
}

/// Compares two runs of clusters with the same configuration, as far as their logs reach back.
pub fn compare(runs: [&View; 2]) -> Comparison {
    let diverged_at = first_difference(runs);
    let at_divergence = diverged_at.map_or([None, None], |at| sentences(runs, at));
    let mut rows = run_rows(runs);
    let known = runs.into_iter().flat_map(|view| &view.replicas);
    let ids: BTreeSet<InstanceId> =
        known.flat_map(|replica| replica.instances.iter().map(|(id, _)| id)).collect();
    let summaries = runs.map(LogSummary::of);
    for id in ids {
        rows.extend(instance_rows(runs, &summaries, id));
    }
    let end = runs.map(|view| view.log.len()).into_iter().max().unwrap_or(0);
    let first = diverged_at.unwrap_or(end);
    let last = end.min(first.saturating_add(ENTRIES_MAX));
    let entries = (first..last).map(|id| runs.map(|view| first_line(view, id))).collect();
    Comparison {
        diverged_at,
        at_divergence,
        clients: ClientComparison::of(runs),
        rows,
        entries,
        more: end - last,
    }
}

/// Describes the step of each run at an entry that differs. If both sentences are equal, adds the
/// first line of the trace that differs.
fn sentences(runs: [&View; 2], at: EntryId) -> [Option<String>; 2] {
    let mut sentences = runs.map(|view| Some(sentence(view, view.log.get(at)?)));
    if sentences[0].is_some() && sentences[0] == sentences[1] {
        let lines = runs.map(|view| {
            let lines = view.log.get(at).map(|entry| TraceLine::of(entry, 0)).unwrap_or_default();
            lines.iter().map(|line| format!("{line:#}")).collect::<Vec<_>>()
        });
        let len = lines[0].len().max(lines[1].len());
        let differs = (0..len).find(|index| lines[0].get(*index) != lines[1].get(*index));
        for (sentence, lines) in sentences.iter_mut().zip(&lines) {
            let line = differs.and_then(|index| lines.get(index));
            let line = line.map_or("It has no further effect.", String::as_str);
            *sentence = sentence.take().map(|text| format!("{text} {line}"));
        }
    }
    sentences
}

/// Returns the first line of the trace of an entry.
fn first_line(view: &View, id: EntryId) -> Option<String> {
    let entry = view.log.get(id)?;
    // A timer that fires without any effect has no line.
    let line = TraceLine::of(entry, 0).first().map(|line| format!("{line:#}"));
    Some(line.unwrap_or_else(|| format!("{} {}", entry.step.replica, entry.step.input.name())))
}

/// Returns the first entry that is not equivalent in both runs.
fn first_difference(runs: [&View; 2]) -> Option<EntryId> {
    let [one, other] = runs.map(|view| &view.log);
    let first = one.truncated().max(other.truncated());
    let last = one.len().max(other.len());
    (first..last).find(|id| {
        let [one, other] = [one, other].map(|log| log.get(*id).map(|entry| &entry.step));
        !one.zip(other).is_some_and(|(one, other)| are_equivalent(one, other))
    })
}

fn run_rows(runs: [&View; 2]) -> Vec<ComparisonRow> {
    let count =
        |label, count: fn(&View) -> u64| row(None, label, runs, |view| count(view).to_string());
    let mut rows = vec![
        count("steps", |view| view.log.len()),
        count("fast path", |view| view.total().fasts),
        count("slow path", |view| view.total().slows),
        count("no-ops", |view| view.total().noops),
        count("messages sent", |view| view.total().sends.iter().sum()),
        count("messages lost", |view| view.total().dropped + view.total().lost),
        count("timers", |view| view.total().timers),
        row(None, "distinct stores", runs, |view| {
            let digests = view
                .replicas
                .iter()
                .filter(|it| it.membership.is_member())
                .map(|it| it.store.digest());
            digests.collect::<BTreeSet<_>>().len().to_string()
        }),
    ];
    if runs.iter().any(|view| view.epoch().is_some()) {
        let of = |label, value: fn(&Epoch) -> String| {
            row(None, label, runs, |view| view.epoch().map_or_else(|| "–".to_owned(), value))
        };
        rows.extend([
            count("epoch", View::epoch_number),
            of("members", |epoch| member_list(&epoch.members)),
            of("cut", |epoch| epoch.cut().to_string()),
        ]);
    }
    rows
}

/// Values of each instance that only the log contains.
struct LogSummary {
    messages: BTreeMap<InstanceId, u64>,
    /// The kinds of request sent for it. Each is one round trip.
    rounds: BTreeMap<InstanceId, BTreeSet<&'static str>>,
    results: BTreeMap<InstanceId, Vec<String>>,
}

impl LogSummary {
    fn of(view: &View) -> Self {
        let (mut messages, mut rounds) = (BTreeMap::new(), BTreeMap::new());
        let mut results = BTreeMap::new();
        for effect in view.log.iter().flat_map(|entry| &entry.step.effects) {
            match effect {
                Effect::Send(envelope) => {
                    let id = envelope.message.instance();
                    if view.epoch_of(id).is_some_and(|epoch| epoch != envelope.epoch) {
                        continue;
                    }
                    *messages.entry(id).or_default() += 1;
                    let name = envelope.message.kind().name();
                    if ["PreAccept", "Accept", "Recover", "Validate"].contains(&name) {
                        rounds.entry(id).or_insert_with(BTreeSet::new).insert(name);
                    }
                }
                Effect::Event(event) => {
                    if let Event::Executed { instance, results: own, .. } = &**event {
                        let outcome = |outcome: &Outcome| outcome.to_string();
                        let own = own.iter().map(|applied| outcome(&applied.outcome)).collect();
                        // A no-op has no results, and its name may return in the next epoch.
                        let known: &mut Vec<_> = results.entry(*instance).or_default();
                        if known.is_empty() {
                            *known = own;
                        }
                    }
                }
                Effect::Reply(_) => {}
            }
        }
        Self { messages, rounds, results }
    }
}

fn instance_rows(
    runs: [&View; 2],
    summaries: &[LogSummary; 2],
    id: InstanceId,
) -> Vec<ComparisonRow> {
    let of = |label, value: &dyn Fn(&InstanceView) -> String| {
        row(Some(id), label, runs, |view| view.best_known(id).map_or_else(|| "–".to_owned(), value))
    };
    let from_log = |label, value: &dyn Fn(&LogSummary) -> Option<String>| ComparisonRow {
        instance: Some(id),
        label,
        values: [0, 1].map(|run| value(&summaries[run]).unwrap_or_else(|| "–".to_owned())),
    };
    vec![
        of("command", &|own| own.payload.to_string()),
        of("phase", &|own| own.phase.to_string()),
        of("path", &|own| own.path.map_or_else(|| "–".to_owned(), |path| path.name().to_owned())),
        of("seq", &|own| own.attributes.seq.to_string()),
        of("dependencies", &|own| own.attributes.deps.to_string()),
        of("execution order", &|own| own.order.map_or_else(|| "–".to_owned(), |it| it.to_string())),
        from_log("messages", &|log| log.messages.get(&id).map(ToString::to_string)),
        from_log("round trips", &|log| log.rounds.get(&id).map(|kinds| kinds.len().to_string())),
        from_log("result", &|log| log.results.get(&id).map(|results| results.join(", "))),
    ]
}

/// How many entries a comparison lists.
const ENTRIES_MAX: u64 = 40;
