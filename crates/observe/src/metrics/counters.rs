//! Counters per replica and in total. They have the names of the course project from which the
//! monitor developed, where it had one.

use std::collections::BTreeMap;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde_json::{Map, Value, json};

use crate::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::event::{Cause, Event, Reason, Reply, Rule};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// The counters of one replica, or the sum of several.
#[derive(Clone, Debug)]
pub struct Counters {
    /// Messages sent, by [`MessageKind::index`].
    pub sends: [u64; MessageKind::ALL.len()],
    /// Messages received, by [`MessageKind::index`].
    pub receives: [u64; MessageKind::ALL.len()],
    /// Commands that clients proposed.
    pub proposals: u64,
    /// Requests that were repeated.
    pub repeated: u64,
    /// Instances led here and committed on the fast path.
    pub fasts: u64,
    /// Instances led here and committed on the slow path.
    pub slows: u64,
    /// Proposals that share an instance with an earlier one.
    pub aggregated: u64,
    /// Edges followed in the execution graph.
    pub graph_edges: u64,
    /// Committed instances from which the execution graph was searched.
    pub exec_candidates: u64,
    /// Executions that had to wait for an instance that the replica knew only as a dependency.
    pub blips: u64,
    /// Instances executed.
    pub executed: u64,
    /// Executed no-ops.
    pub noops: u64,
    /// Executed instances that are truncated.
    pub truncated: u64,
    /// Snapshots installed.
    pub snapshots_installed: u64,
    /// Ignored messages, by reason.
    pub ignored: [u64; Reason::ALL.len()],
    /// Recoveries that this replica started.
    pub recoveries: u64,
    /// How often each rule decided a recovery of this replica, in [`Rule`] order.
    pub rules: [u64; Rule::ALL.len()],
    /// Timers that fired and had an effect.
    pub timers: u64,
    /// Messages dropped at this replica's gate.
    pub dropped: u64,
    /// Messages duplicated at this replica's gate.
    pub duplicated: u64,
    /// Messages of this replica that never reached a gate.
    pub lost: u64,
    /// Steps that the monitor skipped. No other counter includes them.
    pub skipped: u64,
    /// The time from proposal to commit at the leader, in microseconds.
    pub commit_latency: Histogram<u64>,
    /// The time from proposal to execution at the leader, in microseconds.
    pub execute_latency: Histogram<u64>,
    /// The number of instances in each executed component.
    pub component_size: Histogram<u64>,
    /// The number of components that one step executes, for steps that execute any.
    pub chain_depth: Histogram<u64>,
    /// The number of executed components with each number of instances, without those that a restart
    /// executes again.
    pub components: BTreeMap<u64, u64>,
    /// The number of instances led here for each set of peers that received the first PreAccepts.
    pub asked: BTreeMap<ReplicaSet, u64>,
}

impl Default for Counters {
    fn default() -> Self {
        let histogram =
            || Histogram::new(SIGNIFICANT_DIGITS).expect("the number of digits is within bounds");
        Self {
            sends: [0; MessageKind::ALL.len()],
            receives: [0; MessageKind::ALL.len()],
            proposals: 0,
            repeated: 0,
            fasts: 0,
            slows: 0,
            aggregated: 0,
            graph_edges: 0,
            exec_candidates: 0,
            blips: 0,
            executed: 0,
            noops: 0,
            truncated: 0,
            snapshots_installed: 0,
            ignored: [0; Reason::ALL.len()],
            recoveries: 0,
            rules: [0; Rule::ALL.len()],
            timers: 0,
            dropped: 0,
            duplicated: 0,
            lost: 0,
            skipped: 0,
            commit_latency: histogram(),
            execute_latency: histogram(),
            component_size: histogram(),
            chain_depth: histogram(),
            components: BTreeMap::new(),
            asked: BTreeMap::new(),
        }
    }
}

impl Counters {
    /// Counts a step of the replica. `paused_at` is the latest time at which its clock stood still.
    pub fn count(&mut self, step: &Step, paused_at: Option<Time>) {
        match &step.input {
            StepInput::Propose(commands) => {
                self.proposals += commands.len() as u64;
                self.count_asked(&step.effects);
            }
            StepInput::Deliver(envelope) => self.receives[envelope.message.kind().index()] += 1,
            StepInput::Drop(_) => self.dropped += 1,
            StepInput::Duplicate(..) => self.duplicated += 1,
            StepInput::Lose(_) => self.lost += 1,
            StepInput::Show(snapshot) => self.skipped += snapshot.skipped,
            StepInput::Wake
            | StepInput::Crash
            | StepInput::Restart
            | StepInput::Reconnect(_)
            | StepInput::Wipe(_)
            | StepInput::Change(_)
            | StepInput::Unreachable(_)
            | StepInput::Panic(_)
            | StepInput::Load(_) => {}
        }
        let mut components = 0;
        for effect in &step.effects {
            match effect {
                Effect::Send(envelope) => self.sends[envelope.message.kind().index()] += 1,
                Effect::Reply(reply) => {
                    let latency = commit_sample(reply, step.now, paused_at);
                    add_latency(&mut self.commit_latency, latency);
                }
                Effect::Event(event) => {
                    let Some(size) = self.count_event(event, step.now, paused_at) else { continue };
                    components += 1;
                    if !matches!(step.input, StepInput::Restart) {
                        *self.components.entry(size).or_default() += 1;
                    }
                }
            }
        }
        if components > 0 {
            add_value(&mut self.chain_depth, components);
        }
    }

    /// Counts the peers that the effects of a proposal ask.
    fn count_asked(&mut self, effects: &[Effect]) {
        let asked = effects.iter().filter_map(|effect| match effect {
            Effect::Send(sent) if sent.message.kind() == MessageKind::PreAccept => Some(sent.to),
            _ => None,
        });
        let asked: ReplicaSet = asked.collect();
        if !asked.is_empty() {
            *self.asked.entry(asked).or_default() += 1;
        }
    }

    /// Counts an event. If it completes the execution of a component, returns the size of that.
    fn count_event(&mut self, event: &Event, now: Time, paused_at: Option<Time>) -> Option<u64> {
        match event {
            Event::Proposed { commands, .. } => self.aggregated += commands.len() as u64 - 1,
            Event::Repeated { .. } => self.repeated += 1,
            Event::Status(change) => match change.cause {
                Cause::FastQuorum { .. } | Cause::SingleAcceptor { .. } => self.fasts += 1,
                Cause::SlowQuorum { .. } => self.slows += 1,
                _ => {}
            },
            Event::Executed { instance, payload, results, component, .. } => {
                self.executed += 1;
                for result in results {
                    let latency = measured(result.latency, now, paused_at);
                    add_latency(&mut self.execute_latency, latency);
                }
                self.noops += u64::from(*payload == Payload::Noop);
                if component.last() == Some(instance) {
                    add_value(&mut self.component_size, component.len() as u64);
                    return Some(component.len() as u64);
                }
            }
            // Each instance counts once, even if it then waits for others.
            Event::Blocked { unseen, again, .. } => self.blips += u64::from(*unseen && !*again),
            Event::Searched { candidates, edges } => {
                self.exec_candidates += candidates;
                self.graph_edges += edges;
            }
            Event::Recovering { .. } => self.recoveries += 1,
            Event::Truncated { up_to, .. } => {
                self.truncated = up_to.slots_beyond(&Dependencies::NONE);
            }
            Event::SnapshotInstalled { .. } => self.snapshots_installed += 1,
            Event::Joined { .. }
            | Event::Lagging { .. }
            | Event::Change(_)
            | Event::Members { .. }
            | Event::CaughtUp
            | Event::Silent { .. }
            | Event::HeldBack { .. }
            | Event::AnswersAgain { .. } => {}
            Event::RuleApplied { rule, .. } => self.rules[*rule as usize] += 1,
            Event::TimerFired(_) => self.timers += 1,
            Event::Ignored { reason, .. } => self.ignored[*reason as usize] += 1,
        }
        None
    }

    /// Adds another replica's counters.
    pub fn add(&mut self, other: &Counters) {
        let add_all = |mine: &mut [u64], theirs: &[u64]| {
            mine.iter_mut().zip(theirs).for_each(|(mine, theirs)| *mine += theirs);
        };
        add_all(&mut self.sends, &other.sends);
        add_all(&mut self.receives, &other.receives);
        add_all(&mut self.ignored, &other.ignored);
        add_all(&mut self.rules, &other.rules);
        for ((name, mine), (same, theirs)) in self.plain_mut().into_iter().zip(other.plain()) {
            debug_assert_eq!(name, same, "both lists have the same order");
            *mine += theirs;
        }
        let merge = |mine: &mut Histogram<u64>, theirs| {
            mine.add(theirs).expect("histograms with the same precision that can grow add up");
        };
        merge(&mut self.commit_latency, &other.commit_latency);
        merge(&mut self.execute_latency, &other.execute_latency);
        merge(&mut self.component_size, &other.component_size);
        merge(&mut self.chain_depth, &other.chain_depth);
        for (size, count) in &other.components {
            *self.components.entry(*size).or_default() += count;
        }
        for (peers, count) in &other.asked {
            *self.asked.entry(*peers).or_default() += count;
        }
    }

    /// Returns the counters that are single numbers, with their names.
    pub fn plain(&self) -> [(&'static str, u64); 18] {
        [
            ("proposals", self.proposals),
            ("repeated", self.repeated),
            ("fasts", self.fasts),
            ("slows", self.slows),
            ("aggregated", self.aggregated),
            ("graph_edges", self.graph_edges),
            ("exec_candidates", self.exec_candidates),
            ("blips", self.blips),
            ("executed", self.executed),
            ("noops", self.noops),
            ("truncated", self.truncated),
            ("snapshots_installed", self.snapshots_installed),
            ("recoveries", self.recoveries),
            ("timers", self.timers),
            ("dropped", self.dropped),
            ("duplicated", self.duplicated),
            ("lost", self.lost),
            ("unseen", self.skipped),
        ]
    }

    fn plain_mut(&mut self) -> [(&'static str, &mut u64); 18] {
        [
            ("proposals", &mut self.proposals),
            ("repeated", &mut self.repeated),
            ("fasts", &mut self.fasts),
            ("slows", &mut self.slows),
            ("aggregated", &mut self.aggregated),
            ("graph_edges", &mut self.graph_edges),
            ("exec_candidates", &mut self.exec_candidates),
            ("blips", &mut self.blips),
            ("executed", &mut self.executed),
            ("noops", &mut self.noops),
            ("truncated", &mut self.truncated),
            ("snapshots_installed", &mut self.snapshots_installed),
            ("recoveries", &mut self.recoveries),
            ("timers", &mut self.timers),
            ("dropped", &mut self.dropped),
            ("duplicated", &mut self.duplicated),
            ("lost", &mut self.lost),
            ("unseen", &mut self.skipped),
        ]
    }

    /// Returns whether messages and answers determine the counter with this name in
    /// [`to_json`](Self::to_json). The others are unknown for replicas of another implementation.
    pub fn is_inferable(name: &str) -> bool {
        let of_messages = ["sends", "receives", "dropped", "duplicated", "lost", "unseen"];
        let of_instances = ["proposals", "aggregated", "fasts", "slows", "recoveries"];
        of_messages.contains(&name) || of_instances.contains(&name)
    }

    /// Returns the number of messages sent.
    pub fn sends_total(&self) -> u64 {
        self.sends.iter().sum()
    }

    /// Returns the counters as JSON with stable names. Latencies are in microseconds.
    pub fn to_json(&self) -> Value {
        let by_kind = |counts: &[u64]| -> Map<String, Value> {
            let total = ("total".to_owned(), json!(counts.iter().sum::<u64>()));
            let kinds = MessageKind::ALL.iter().zip(counts);
            std::iter::once(total)
                .chain(kinds.map(|(kind, count)| (kind.to_string(), json!(count))))
                .collect()
        };
        let ignored: Map<String, Value> = Reason::ALL
            .iter()
            .zip(self.ignored)
            .map(|(reason, count)| (reason.to_string(), json!(count)))
            .collect();
        let mut json = Map::new();
        json.insert("sends".to_owned(), by_kind(&self.sends).into());
        json.insert("receives".to_owned(), by_kind(&self.receives).into());
        for (name, count) in self.plain() {
            json.insert(name.to_owned(), json!(count));
        }
        json.insert("ignored".to_owned(), ignored.into());
        let rules = Rule::ALL.iter().zip(self.rules);
        let rules: Map<String, Value> =
            rules.map(|(rule, count)| (rule.name().to_owned(), json!(count))).collect();
        json.insert("rules".to_owned(), rules.into());
        json.insert("commit_latency_us".to_owned(), summary(&self.commit_latency));
        json.insert("execute_latency_us".to_owned(), summary(&self.execute_latency));
        json.insert("component_size".to_owned(), summary(&self.component_size));
        json.insert("chain_depth".to_owned(), summary(&self.chain_depth));
        json.into()
    }
}

/// Returns the duration of something that ended at `now`, if the clock has measured it. A clock
/// that stands still, as during a pause, measures nothing.
pub(crate) fn measured(
    took: Option<Duration>,
    now: Time,
    paused_at: Option<Time>,
) -> Option<Duration> {
    took.filter(|took| !took.is_zero() && paused_at.is_none_or(|paused| now.since(paused) > *took))
}

/// Returns the commit latency of an answer at `now`, if the clock has run since its proposal. A read is
/// answered some time after its commit.
fn commit_sample(reply: &Reply, now: Time, paused_at: Option<Time>) -> Option<Duration> {
    measured(reply.execute_latency.max(reply.commit_latency), now, paused_at)?;
    reply.commit_latency.filter(|took| !took.is_zero())
}

fn add_latency(histogram: &mut Histogram<u64>, latency: Option<Duration>) {
    if let Some(latency) = latency {
        add_value(histogram, u64::try_from(latency.as_micros()).unwrap_or(u64::MAX));
    }
}

/// Adds a value. `saturating_record` would keep the initial size of the histogram, and reduce
/// larger values to the largest that fits. `record` lets the histogram grow; `VALUE_MAX` bounds its
/// size.
fn add_value(histogram: &mut Histogram<u64>, value: u64) {
    let recorded = histogram.record(value.min(VALUE_MAX));
    recorded.expect("a histogram that can grow accepts any value");
}

/// Returns the percentiles of a histogram as JSON.
fn summary(histogram: &Histogram<u64>) -> Value {
    let at = |quantile| histogram.value_at_quantile(quantile);
    json!({
        "count": histogram.len(),
        "p50": at(0.5),
        "p90": at(0.9),
        "p99": at(0.99),
        "max": histogram.max(),
    })
}

/// The largest value that the histograms distinguish from larger ones: an hour in microseconds.
const VALUE_MAX: u64 = 3_600_000_000;

/// Three digits: latencies are exact to 0.1 %, and a histogram takes some ten kilobytes.
const SIGNIFICANT_DIGITS: u8 = 3;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_paused_clock_measures_no_latency() {
        let measured = |took: u64, paused: Option<u64>| {
            measured(Some(Duration::from_micros(took)), Time(100), paused.map(Time)).is_some()
        };
        assert!(measured(30, None) && !measured(0, None));
        // The measurement began at 70. The pause was before it, then during it, then at its end.
        assert_eq!(
            [69, 70, 80, 100].map(|paused| measured(30, Some(paused))),
            [true, false, false, false]
        );
    }

    #[test]
    fn histograms_distinguish_small_and_large_values() {
        let mut counters = Counters::default();
        for millis in [1, 20, 300] {
            add_latency(&mut counters.commit_latency, Some(Duration::from_millis(millis)));
        }
        add_latency(&mut counters.commit_latency, Some(Duration::MAX));
        let summary = summary(&counters.commit_latency);
        assert_eq!(summary["p50"].as_u64().unwrap() / 100, 200);
        assert!(summary["max"].as_u64().unwrap() >= VALUE_MAX);
    }
}
