//! Searches simulated runs for violations on all cores, for `epaxos-tui sim`.

mod kinds;
pub(crate) mod merge;
mod report;

use std::fmt::Write;
use std::ops::Range;
use std::panic;
use std::sync::Arc;
use std::sync::Mutex;
use std::sync::Once;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::tools::simulate::kinds::ViolationKind;
use epaxos_core::script::file;
use epaxos_core::script::session::Session;
use epaxos_core::script::topology;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::coverage::Coverage;
use epaxos_core::sim::plan::{DiskModel, Plan};
use epaxos_core::sim::schedule::{ScriptWriter, flags};
use epaxos_core::sim::shrink::shrink;
use epaxos_core::sim::simulation::{
    Finding, SimulationRun, check_random_run_while, random_run, replay,
};
use epaxos_core::timeline::recorder::Recorder;
use epaxos_observe::network::topology::Topology;
use epaxos_observe::view::View;
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::util::thresholds::Threshold;

/// A search through simulated runs.
#[derive(Clone, Debug)]
pub struct SimulationSearch {
    /// The seeds, one per run.
    pub seeds: Range<u64>,
    /// The number of replicas; `None` lets each seed determine it.
    pub replicas: Option<usize>,
    /// The disks of the replicas in all runs. With [`DiskModel::Immediate`], each seed determines them.
    pub disks: DiskModel,
    /// Whether disks are lost and the members change.
    pub changes: bool,
    /// The sites of the replicas, which then ask their nearest peers.
    pub topology: Option<Arc<Topology>>,
    /// Whether the replicas have the option of this name. It needs three replicas.
    pub single_acceptor: bool,
    /// The rules of the protocol.
    pub rules: &'static Rules,
    /// Whether the search continues after a violation, and counts the kinds of violations.
    pub keeps_going: bool,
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
    /// The kinds of violations. Empty without [`SimulationSearch::keeps_going`].
    pub kinds: Vec<ViolationKind>,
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
    /// Whether the violation also occurs under the conditions of a script.
    pub is_scriptable: bool,
}

impl SimulationSearch {
    /// Creates a search through the runs of `seeds`.
    pub fn new(seeds: Range<u64>, replicas: Option<usize>) -> Self {
        let ended = CancellationToken::new();
        Self {
            seeds,
            replicas,
            disks: DiskModel::Immediate,
            changes: false,
            topology: None,
            single_acceptor: false,
            rules: &Rules::STANDARD,
            keeps_going: false,
            ended,
        }
    }

    /// Returns the plan of the run of a seed.
    pub fn plan(&self, seed: u64) -> Plan {
        let create = if self.changes { Plan::with_changes } else { Plan::from_seed };
        let mut plan = create(seed, self.replicas);
        plan.config.options.rules = self.rules;
        if self.disks != DiskModel::Immediate {
            plan.disks = self.disks;
        }
        plan.config.options.single_acceptor = self.single_acceptor;
        plan.topology.clone_from(&self.topology);
        if self.topology.is_some() {
            plan.config.options.quorum_order = QuorumOrder::Nearest;
        }
        plan
    }

    /// Formats a report of this search as one JSON object, which [`merge`] can combine with others.
    pub(crate) fn to_json(&self, report: &SearchReport) -> Value {
        let mut json = report.to_json();
        json["seeds"] = json!([[self.seeds.start, self.seeds.end]]);
        json["options"] = json!({
            "replicas": self.replicas,
            "disks": self.disks != DiskModel::Immediate,
            "topology": self.topology.as_deref().map(topology::to_words),
            "single_acceptor": self.single_acceptor,
            "unsafe_forgetting": *self.rules == Rules::UNSAFE_FORGETTING,
            "keep_going": self.keeps_going,
        });
        if self.changes {
            json["options"]["changes"] = json!(true);
        }
        json
    }

    /// Names the conditions of a seed's run that its [recording](Self::recording) lacks.
    pub(crate) fn unrecorded_conditions(&self, seed: u64) -> Vec<&'static str> {
        let plan = self.plan(seed);
        let mut conditions = unscriptable_conditions(&plan);
        conditions.extend(plan.has_lasting_faults().then_some("lasting faults"));
        conditions
    }

    /// Records the whole run of a seed, with or without a violation, for the monitor. A replay has no
    /// lost writes and no server mode, so this is the run of the [scriptable](Plan::scriptable) plan.
    pub fn recording(&self, seed: u64) -> Result<String, String> {
        // Lasting faults need server mode, and would leave a gap in the script.
        let mut plan = Plan { lasting: false, ..self.plan(seed).scriptable() };
        // A trace does not contain this threshold, and `check` assumes the default.
        let (thresholds, writes) =
            (&mut plan.config.options.thresholds, Threshold::RememberedWrites);
        thresholds.set(writes, writes.default_value()).expect("the default is in the range");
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
        let kinds = Mutex::new(Vec::new());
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
                    let is_wanted = || !self.ended.is_cancelled();
                    let Some(run) = check_random_run_while(&self.plan(seed), &is_wanted) else {
                        break;
                    };
                    coverage.add(&run.coverage);
                    if let Some(kind) = ViolationKind::of(seed, &run) {
                        if self.keeps_going {
                            kind.add_to(&mut kinds.lock().expect("no worker panics holding it"));
                        } else {
                            end.fetch_min(seed, Ordering::Relaxed);
                        }
                        let mut found = found.lock().expect("no worker panics holding it");
                        if found.1.as_ref().is_none_or(|(lowest, _)| seed < *lowest) {
                            found.1 = Some((seed, run));
                        }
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
        let kinds = kinds.into_inner().expect("no worker panics holding it");
        SearchReport { requested, coverage, failure, kinds }
    }

    /// Shortens a run with a violation.
    fn failure(&self, seed: u64, run: SimulationRun) -> Failure {
        let plan = self.plan(seed);
        let finding = run.finding.expect("the search keeps only runs with a violation");
        let shrink = || {
            let scriptable = plan.clone().scriptable();
            let found = replay(&scriptable, &run.actions, false).finding;
            let found = found.filter(|found| found.property == finding.property);
            let plan = if found.is_some() { &scriptable } else { &plan };
            let wanted = found.as_ref().unwrap_or(&finding);
            (shrink(plan, &run.actions, wanted, || !self.ended.is_cancelled()), found.is_some())
        };
        let (shrunken, is_scriptable) = thread::scope(|scope| {
            let named = thread::Builder::new().name(WORKER.to_owned());
            let worker = named.spawn_scoped(scope, shrink).expect("threads can be started");
            worker.join().expect("a simulation catches its panics")
        });
        Failure { original_acts: run.actions.len(), finding, shrunken, is_scriptable, plan }
    }
}

/// Names the conditions that [`Plan::scriptable`] takes from a plan.
fn unscriptable_conditions(plan: &Plan) -> Vec<&'static str> {
    let conditions = [
        (plan.server_mode, "replicas in server mode"),
        (plan.disks != DiskModel::Immediate, "late writes"),
        (plan.anonymous, "anonymous clients"),
        (plan.sweeps, "sweeps"),
    ];
    conditions.into_iter().filter_map(|(applies, name)| applies.then_some(name)).collect()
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
        if !self.is_scriptable {
            head.remark(&format!(
                "The run has {}, which a script cannot cause.\n\
                 This script lists its acts, but only the seed reproduces the violation.",
                unscriptable_conditions(&self.plan).join(" and ")
            ));
        }
        let body = self.shrunken.script.as_ref().map(ToString::to_string).unwrap_or_default();
        format!("{head}\n{body}")
    }

    /// Returns the command that finds the violation again.
    pub fn command(&self) -> String {
        let Plan { seed, config, disks, .. } = &self.plan;
        let disks = if *disks == DiskModel::Immediate { "" } else { " --disks" };
        let changes = if self.plan.changes > 0 { " --changes" } else { "" };
        let single = if config.options.single_acceptor { " --single-acceptor" } else { "" };
        let is_unsafe = *config.options.rules == Rules::UNSAFE_FORGETTING;
        let rules = if is_unsafe { " --unsafe-forgetting" } else { "" };
        let sites = self.plan.topology.as_deref().map(|it| topology::name_of(it).unwrap_or("FILE"));
        let sites = sites.map(|name| format!(" --topology {name}")).unwrap_or_default();
        format!(
            "epaxos-tui sim{disks}{changes}{single}{rules}{sites} --replicas {} --seed {seed}",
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
