//! Searches simulated runs for violations on all cores, for `epaxos-tui sim`.

pub mod merge;

use std::fmt::Write;
use std::ops::Range;
use std::panic;
use std::sync::Arc;
use std::sync::Mutex;
use std::sync::Once;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use indicatif::HumanCount;
use serde_json::{Map, Value, json};
use tokio_util::sync::CancellationToken;

use crate::epaxos::event::Rule;
use crate::epaxos::round_trips::QuorumOrder;
use crate::epaxos::rules::Rules;
use crate::observe::topology::Topology;
use crate::observe::view::View;
use crate::script::file;
use crate::script::session::Session;
use crate::script::topology;
use crate::sim::cluster::SimulatedCluster;
use crate::sim::coverage::Coverage;
use crate::sim::plan::{DiskModel, Plan};
use crate::sim::schedule::{ScriptWriter, flags};
use crate::sim::shrink::shrink;
use crate::sim::simulation::{Finding, SimulationRun, check_random_run, random_run, replay};
use crate::timeline::recorder::Recorder;

/// A search through simulated runs.
#[derive(Clone, Debug)]
pub struct SimulationSearch {
    /// The seeds, one per run.
    pub seeds: Range<u64>,
    /// The number of replicas; `None` lets each seed determine it.
    pub replicas: Option<usize>,
    /// The disks of the replicas.
    pub disks: DiskModel,
    /// The sites of the replicas, which then ask their nearest peers.
    pub topology: Option<Arc<Topology>>,
    /// Whether the replicas have the option of this name. It needs three replicas.
    pub single_acceptor: bool,
    /// The rules of the protocol.
    pub rules: &'static Rules,
    /// Ends the search early when cancelled. The report then covers the runs so far.
    pub ended: CancellationToken,
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct SearchReport {
    /// The number of requested runs.
    pub requested: u64,
    /// The coverage of the completed runs.
    pub coverage: Coverage,
    /// The violation with the lowest seed.
    pub failure: Option<Failure>,
}

/// A run with a violation.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The plan of the run.
    pub plan: Plan,
    /// The number of acts in the original run.
    pub original_acts: usize,
    /// The violation in the original run.
    pub finding: Finding,
    /// The shortened run, with its script.
    pub shrunken: SimulationRun,
}

impl SimulationSearch {
    /// Creates a search through the runs of `seeds`.
    pub fn new(seeds: Range<u64>, replicas: Option<usize>) -> Self {
        let ended = CancellationToken::new();
        Self {
            seeds,
            replicas,
            disks: DiskModel::Immediate,
            topology: None,
            single_acceptor: false,
            rules: &Rules::STANDARD,
            ended,
        }
    }

    /// Returns the plan of the run of a seed.
    pub fn plan(&self, seed: u64) -> Plan {
        let mut plan = Plan::from_seed(seed, self.replicas);
        plan.config.options.rules = self.rules;
        plan.disks = self.disks;
        plan.config.options.single_acceptor = self.single_acceptor;
        plan.topology.clone_from(&self.topology);
        if self.topology.is_some() {
            plan.config.options.quorum_order = QuorumOrder::Nearest;
        }
        plan
    }

    /// Formats a report of this search as one JSON object, which [`merge`] can combine with others.
    pub fn to_json(&self, report: &SearchReport) -> Value {
        let mut json = report.to_json();
        json["seeds"] = json!([[self.seeds.start, self.seeds.end]]);
        json["options"] = json!({
            "replicas": self.replicas,
            "disks": self.disks != DiskModel::Immediate,
            "topology": self.topology.as_deref().map(topology::to_words),
            "single_acceptor": self.single_acceptor,
        });
        json
    }

    /// Records the run of a seed, with or without a violation, for the monitor.
    pub fn recording(&self, seed: u64) -> Result<String, String> {
        let plan = self.plan(seed);
        let run = random_run(&plan);
        let script = replay(&plan, &run.actions, true).script.unwrap_or_default().to_string();
        let script = file::Script::parse(&script).map_err(|error| error.to_string())?;
        let mut cluster = SimulatedCluster::new(plan.config.clone());
        cluster.record_events();
        let (mut recorder, first) = Recorder::new(&plan.config);
        let mut text = format!("{first}\n");
        let (mut session, mut view) = (Session::default(), View::new(plan.config.clone()));
        for (line, command) in &script.commands {
            let result = session.perform(&mut cluster, command);
            result.map_err(|reason| format!("line {line} of the run: {reason}"))?;
            for event in cluster.take_events() {
                recorder.record_event(&event);
                view.apply(event);
                for record in recorder.lines(&view.log) {
                    writeln!(text, "{record}").expect("infallible");
                }
            }
        }
        writeln!(text, "{}", recorder.end()).expect("infallible");
        Ok(text)
    }

    /// Simulates all runs, or stops at the first violation. Calls `progress` regularly with the
    /// number of runs completed since the last call.
    pub fn run(&self, progress: impl Fn(u64) + Sync) -> SearchReport {
        silence_simulation_panics();
        let next = AtomicU64::new(self.seeds.start);
        // The search skips this seed and all later ones.
        let end = AtomicU64::new(self.seeds.end);
        let found: Mutex<(Coverage, Option<(u64, SimulationRun)>)> = Mutex::default();
        let workers = thread::available_parallelism().map_or(1, usize::from);
        let work = || {
            let mut coverage = Coverage::default();
            loop {
                let first = next.fetch_add(CHUNK, Ordering::Relaxed);
                if first >= end.load(Ordering::Relaxed) || self.ended.is_cancelled() {
                    break;
                }
                for seed in first..first.saturating_add(CHUNK) {
                    if seed >= end.load(Ordering::Relaxed) || self.ended.is_cancelled() {
                        break;
                    }
                    let run = check_random_run(&self.plan(seed));
                    coverage.add(&run.coverage);
                    if run.finding.is_some() {
                        end.fetch_min(seed, Ordering::Relaxed);
                        let mut found = found.lock().expect("no worker panics holding it");
                        if found.1.as_ref().is_none_or(|(lowest, _)| seed < *lowest) {
                            found.1 = Some((seed, run));
                        }
                        break;
                    }
                }
                progress(CHUNK);
            }
            found.lock().expect("no worker panics holding it").0.add(&coverage);
        };
        thread::scope(|scope| {
            for _ in 0..workers {
                let named = thread::Builder::new().name(WORKER.to_owned());
                named.spawn_scoped(scope, work).expect("threads can be started");
            }
        });
        let (coverage, failed) = found.into_inner().expect("no worker panics holding it");
        let failure = failed.map(|(seed, run)| self.failure(seed, run));
        let requested = self.seeds.end.saturating_sub(self.seeds.start);
        SearchReport { requested, coverage, failure }
    }

    /// Shortens a run with a violation.
    fn failure(&self, seed: u64, run: SimulationRun) -> Failure {
        let plan = self.plan(seed);
        let finding = run.finding.expect("the search keeps only runs with a violation");
        let shrink = || shrink(&plan, &run.actions, &finding, || !self.ended.is_cancelled());
        let shrunken = thread::scope(|scope| {
            let named = thread::Builder::new().name(WORKER.to_owned());
            let worker = named.spawn_scoped(scope, shrink).expect("threads can be started");
            worker.join().expect("a simulation catches its panics")
        });
        Failure { original_acts: run.actions.len(), finding, shrunken, plan }
    }
}

/// Suppresses panic messages of simulation threads. A replica panics when it finds an inconsistent
/// state. The simulation catches the panic and reports it as a violation. Without this hook, the
/// shortening of a run would print the same panic a thousand times.
fn silence_simulation_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if thread::current().name() != Some(WORKER) {
                before(info);
            }
        }));
    });
}

/// The name of the simulation threads.
const WORKER: &str = "simulation";

/// The number of seeds that a worker takes at a time.
const CHUNK: u64 = 64;

impl Failure {
    /// Returns the shortened run as a script. Comments describe the violation and how to reproduce
    /// it.
    pub fn script(&self) -> String {
        let config = &self.plan.config;
        let acts = self.shrunken.actions.len();
        let finding = self.shrunken.finding.as_ref().unwrap_or(&self.finding);
        let mut head = ScriptWriter::new();
        head.remark(&format!("{}: {}", finding.property, finding.sentence));
        head.remark(&format!("Shortened from {} acts to {acts}.", self.original_acts));
        head.remark(&format!("Reproduce: {}", self.command()));
        head.remark(&format!("Run this script: epaxos-tui run FILE {}", flags(config)));
        if self.plan.disks != DiskModel::Immediate {
            head.remark("The run may depend on lost writes, which a script cannot cause.");
        }
        let body = self.shrunken.script.as_ref().map(ToString::to_string).unwrap_or_default();
        format!("{head}\n{body}")
    }

    /// Returns the command that finds the violation again.
    pub fn command(&self) -> String {
        let Plan { seed, config, disks, .. } = &self.plan;
        let disks = if *disks == DiskModel::Immediate { "" } else { " --disks" };
        let single = if config.options.single_acceptor { " --single-acceptor" } else { "" };
        let sites = self.plan.topology.as_deref().map(|it| topology::name_of(it).unwrap_or("FILE"));
        let sites = sites.map(|name| format!(" --topology {name}")).unwrap_or_default();
        format!(
            "epaxos-tui sim{disks}{single}{sites} --replicas {} --seed {seed}",
            config.replicas()
        )
    }

    /// Formats the failure as JSON.
    fn to_json(&self) -> Value {
        let finding = self.shrunken.finding.as_ref().unwrap_or(&self.finding);
        json!({
            "seed": self.plan.seed,
            "replicas": self.plan.config.replicas(),
            "property": finding.property,
            "sentence": finding.sentence,
            "acts": self.shrunken.actions.len(),
            "drawn": self.original_acts,
            "again": self.command(),
            "script": self.script().lines().collect::<Vec<_>>(),
        })
    }
}

impl SearchReport {
    /// Summarizes the result in one line.
    pub fn verdict(&self) -> String {
        if let Some(Failure { plan, finding, .. }) = &self.failure {
            return format!("violation of {} with seed {}", finding.property, plan.seed);
        }
        let (completed, requested) = (self.coverage.schedules, self.requested);
        let plural = if requested == 1 { "" } else { "s" };
        let (all, done) = (HumanCount(requested), HumanCount(completed));
        let runs = if completed < requested {
            format!("interrupted after {done} of {all} run{plural}")
        } else {
            format!("{all} run{plural}")
        };
        match self.coverage.undecided {
            0 => format!("{runs}, no violation"),
            undecided => format!(
                "{runs}, no violation found, {} undecided: the search for a linear order of the \
                 requests reached its limit",
                HumanCount(undecided)
            ),
        }
    }

    /// Summarizes the result in one word, for programs.
    fn verdict_word(&self) -> &'static str {
        match (&self.failure, self.coverage.undecided) {
            (Some(_), _) => "violation",
            (None, _) if self.coverage.schedules < self.requested => "interrupted",
            (None, 0) => "sound",
            (None, _) => "undecided",
        }
    }

    /// Formats the coverage as text, one counter per line.
    pub fn summary(&self) -> String {
        let mut text = String::new();
        for (name, count) in rows(&self.coverage) {
            writeln!(text, "{name:<24}{count:>14}").expect("infallible");
        }
        let missing: Vec<_> = self.coverage.missing().map(Rule::name).collect();
        if !missing.is_empty() {
            writeln!(text, "not covered: {}", missing.join(", ")).expect("infallible");
        }
        text
    }

    /// Formats the result as one JSON object.
    pub fn to_json(&self) -> Value {
        let coverage = &self.coverage;
        let mut json: Map<_, _> = rows(coverage)
            .into_iter()
            .filter(|(name, _)| !name.starts_with("rule "))
            .map(|(name, count)| (name.replace([' ', '-'], "_").replace(',', ""), json!(count)))
            .collect();
        let rules: Map<_, _> = Rule::ALL
            .into_iter()
            .map(|rule| (rule.name().to_owned(), json!(coverage.rules[rule as usize])))
            .collect();
        json.insert("rules".to_owned(), rules.into());
        json.insert("requested".to_owned(), json!(self.requested));
        json.insert("verdict".to_owned(), json!(self.verdict_word()));
        let failure = self.failure.as_ref().map_or(Value::Null, Failure::to_json);
        json.insert("failure".to_owned(), failure);
        json.into()
    }
}

/// Returns the counters with their names.
fn rows(coverage: &Coverage) -> Vec<(String, u64)> {
    let mut rows = vec![
        ("schedules".to_owned(), coverage.schedules),
        ("steps".to_owned(), coverage.steps),
        ("fast commits".to_owned(), coverage.fasts),
        ("slow commits".to_owned(), coverage.slows),
        ("recoveries".to_owned(), coverage.recoveries),
        ("recovered commits".to_owned(), coverage.recovered),
    ];
    rows.extend(
        Rule::ALL
            .into_iter()
            .map(|rule| (format!("rule {}", rule.name()), coverage.rules[rule as usize])),
    );
    let others = [
        ("no-ops executed", coverage.noops),
        ("proposed again", coverage.led_again),
        ("components over 1", coverage.components),
        ("largest component", coverage.largest_component),
        ("blips", coverage.blips),
        ("messages lost", coverage.dropped),
        ("messages duplicated", coverage.duplicated),
        ("crashes", coverage.crashes),
        ("restarts", coverage.restarts),
        ("timers", coverage.timers),
        ("truncated", coverage.truncations),
        ("truncated despite lag", coverage.partial_truncations),
        ("lagging", coverage.lagging),
        ("caught up", coverage.caught_up),
        ("snapshots installed", coverage.installed),
        ("requests repeated", coverage.repeated),
        ("fetches", coverage.fetches),
        ("histories undecided", coverage.undecided),
        ("longest settling, ms", coverage.longest_settling_us / 1000),
    ];
    rows.extend(others.map(|(name, count)| (name.to_owned(), count)));
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_verdict_tells_violations_undecided_and_interrupted_runs_apart() {
        let report = |schedules, undecided| {
            let coverage = Coverage { schedules, undecided, ..Coverage::default() };
            SearchReport { requested: 10_000, coverage, failure: None }
        };
        let sound = report(10_000, 0);
        assert_eq!(sound.verdict(), "10,000 runs, no violation");
        assert_eq!(sound.verdict_word(), "sound");
        let undecided = report(10_000, 2);
        assert!(undecided.verdict().starts_with("10,000 runs, no violation found, 2 undecided: "));
        assert_eq!(undecided.verdict_word(), "undecided");
        let interrupted = report(1_234, 0);
        let expected = "interrupted after 1,234 of 10,000 runs, no violation";
        assert_eq!(interrupted.verdict(), expected);
        assert_eq!(interrupted.verdict_word(), "interrupted");
    }
}
