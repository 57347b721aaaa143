//! `epaxos-tui bench`: measures a cluster under load.

use std::io::Write;
use std::sync::Mutex;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde_json::Value;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

use crate::bench::due::Pace;
use crate::bench::load::{CallMode, Limit, Load};
use crate::bench::report::{BenchmarkReport, held_note, held_share};
use crate::bench::wide_area::{WideAreaReport, measure_virtually};
use crate::bench::workload::Workload;
use crate::bench::{BenchmarkPlan, BenchmarkStage, BenchmarkTarget};
use crate::bench::{cleanup, plot};
use crate::cli::arguments::bench::{BenchArguments, CallKindArgument};
use crate::cli::cluster_options::{cluster_options, read_config};
use crate::cli::error::UsageError;
use crate::cli::files::open_output;
use crate::cli::interrupt::Interrupt;
use crate::cli::monitored_cluster::BenchmarkMonitor;
use crate::cli::output::{notify, print};
use crate::cli::resources::embedded_files;
use crate::cli::{attach, resources, terminal};
use crate::tui::headless::HeadlessReport;
use epaxos_files::output::OutputFile;
use epaxos_files::streams;
use epaxos_protocol::replica::HOLD_AFTER;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::net::formats::limits::VALUE_MAX;
use epaxos_server::replica::stats::ReplicaStats;

/// Runs the measurement, shows its progress, and prints a report.
pub(crate) fn run(arguments: &BenchArguments) -> anyhow::Result<()> {
    let mut options = cluster_options(arguments.replicas, REPLICAS_DEFAULT, &arguments.behaviour)?;
    options.hold_after = arguments.behaviour.hold_after(Some(HOLD_AFTER));
    options.data.clone_from(&arguments.data);
    let mut plan = plan(arguments, options.topology.as_ref().map(|_| options.replicas))?;
    plan.load.credentials = arguments.tls.credentials()?;
    if arguments.config.is_some() || arguments.data.is_some() {
        // This store may have keys of its own.
        plan.load.workload.prefix = format!("bench-{:08x}/", getrandom::u32()?);
    }
    let plot = arguments.plot.as_deref().map(|file| open_output("--plot", file)).transpose()?;
    let output = BenchOutput { json: arguments.json, plot };
    if options.topology.is_none() || !arguments.virtual_time {
        return measure(arguments, &options, &plan, output);
    }
    let interrupt = Interrupt::listen()?;
    let stats = measure_virtually(&options, &plan.load, || interrupt.interrupted().is_some())?;
    // Steps take no virtual time, so no two requests wait together.
    let options = ClusterOptions { batch: false, ..options };
    let clients = arguments.in_flight.unwrap_or(plan.load.clients);
    output.sites(&stats, &options, (&plan.load.workload, clients), "in virtual time")?;
    Ok(interrupt.check()?)
}

/// The forms in which the arguments request the result.
struct BenchOutput {
    json: bool,
    plot: Option<OutputFile>,
}

impl BenchOutput {
    /// Writes the results of each site. `clients` have divided the keys of the workload among them.
    fn sites(
        self,
        stats: &[ReplicaStats],
        options: &ClusterOptions,
        (workload, clients): (&Workload, usize),
        how: &str,
    ) -> anyhow::Result<()> {
        let Workload { conflict, keys, zipf, .. } = *workload;
        let topology = options.topology.as_deref().expect("only a topology has sites");
        let mut report = WideAreaReport::new(topology, conflict, stats);
        let mut conflicts = format!("{conflict}% conflicts");
        if workload.shares_keys(clients) {
            // The published figures are for clients with their own keys.
            report.sites.iter_mut().for_each(|site| site.published_p50_ms = None);
            conflicts = format!("{keys} common keys with zipf {zipf}");
            if conflict > 0.0 {
                conflicts = format!("{conflicts}, {conflict}% on one more");
            }
        }
        let mut total = ReplicaStats::default();
        for site in stats {
            total.add(site);
        }
        let held = held_share(&total);
        // The paper's three replicas commit a conflict in one round trip, and ours only with this option.
        let is_published = report.sites.iter().any(|site| site.published_p50_ms.is_some());
        let differs = is_published && stats.len() == 3 && !options.single_acceptor;
        let caveat = if differs { SINGLE_ACCEPTOR } else { "" };
        let table = format!(
            "{} {how}, {} quorums, {conflicts}, {}\n\n{}{}{caveat}",
            report.topology,
            options.quorum_order,
            batching(options),
            report.table(),
            held_note(held),
        );
        let mut json = serde_json::to_value(&report)?;
        json["keys"] = keys.into();
        json["zipf"] = zipf.into();
        json["held"] = held.into();
        if differs {
            conflicts.push_str(" (published: with --single-acceptor)");
        }
        self.write(&table, &json, || plot::sites(&report, &conflicts))
    }

    fn write(
        self,
        table: &str,
        json: &Value,
        draw: impl FnOnce() -> anyhow::Result<String>,
    ) -> anyhow::Result<()> {
        // A closed pipe must not cost the picture.
        let printed = if self.json { print(&format!("{json}\n")) } else { print(table) };
        if let Some(file) = self.plot {
            file.write(draw()?.as_bytes())?;
        }
        Ok(printed?)
    }
}

/// Measures a cluster on gRPC.
fn measure(
    arguments: &BenchArguments,
    options: &ClusterOptions,
    plan: &BenchmarkPlan,
    output: BenchOutput,
) -> anyhow::Result<()> {
    let clusters = 1 + u64::from(arguments.compare_transport) + u64::from(arguments.watch);
    let cluster_files = embedded_files(options.replicas, options.data.is_some());
    let files = clusters * (cluster_files + 2 * plan.load.clients as u64);
    let runtime = resources::runtime(files)?;
    // The monitored cluster runs on separate threads from the clients. For a fair comparison, the
    // other cluster needs separate threads too.
    let cluster_runtime = arguments.watch.then(|| resources::runtime(files)).transpose()?;
    let (target, cluster) =
        target(arguments, options, cluster_runtime.as_ref().unwrap_or(&runtime))?;
    let monitor = arguments.watch.then(|| monitor(arguments, options));
    let (mut monitor, monitored) = monitor.transpose()?.unzip();
    let interrupt = Interrupt::listen()?;
    let bar = Bar::new();
    let (rounds, removed) = runtime.block_on(async {
        let shown = tokio::spawn(bar.clone().keep_showing(plan.load.limit));
        let ended = tokio::spawn(bar.clone().end_with(interrupt.token()));
        let enter = |stage| {
            if let Some(monitor) = &mut monitor {
                tokio::task::block_in_place(|| monitor.prepare(&stage))?;
            }
            bar.enter(stage);
            if interrupt.interrupted().is_some() {
                bar.end();
            }
            Ok(())
        };
        let rounds = plan.run(&target, monitored.as_ref(), enter).await;
        shown.abort();
        ended.abort();
        let removed = cleanup::remove_keys(&plan.load, &target.endpoints()).await;
        if let BenchmarkTarget::Embedded(cluster) = &target {
            cluster.shutdown().await;
        }
        (rounds, removed)
    });
    bar.0.1.finish_and_clear();
    if let Err(error) = removed {
        notify(&format!("epaxos-tui: warning: {error:#}"));
    }
    let drawn = monitor.as_mut().map(BenchmarkMonitor::end).transpose()?;
    let rounds = rounds?;
    let (screen, interrupted) = (drawn.map(screen_summary), interrupt.interrupted());
    let is_interrupted = interrupted.is_some();
    if rounds.is_empty() {
        writeln!(streams::stderr(), "epaxos-tui: interrupted before the first result").ok();
        return Ok(interrupt.check()?);
    }
    let report =
        BenchmarkReport { plan, cluster, rounds: &rounds, screen, interrupted: is_interrupted };
    let first = &rounds[0].cluster;
    if options.topology.is_some() {
        output.sites(
            &first.by_replica,
            options,
            (&plan.load.workload, plan.load.clients),
            "on gRPC",
        )?;
    } else {
        output.write(&report.table(), &report.to_json(), || {
            plot::load(&report.cluster, &first.sample)
        })?;
    }
    Ok(interrupt.check()?)
}

/// Describes the work of the monitor's screen.
fn screen_summary(HeadlessReport { frames, behind, steps, skipped }: HeadlessReport) -> String {
    format!(
        "the screen drew {frames} frames, received {steps} steps and skipped {skipped}; {behind} \
         reports were unread at the end"
    )
}

/// Returns the monitor for `--watch`, and the cluster that it watches.
fn monitor(
    arguments: &BenchArguments,
    options: &ClusterOptions,
) -> anyhow::Result<(BenchmarkMonitor, BenchmarkTarget)> {
    match &arguments.config {
        Some(path) => Ok(BenchmarkMonitor::attached(attach::options(
            &read_config(path, arguments.replicas)?,
            &arguments.tls,
            true,
        )?)),
        None => BenchmarkMonitor::embedded(options),
    }
}

/// Returns the cluster to measure and its description. Starts the cluster unless it runs already.
fn target(
    arguments: &BenchArguments,
    options: &ClusterOptions,
    runtime: &Runtime,
) -> anyhow::Result<(BenchmarkTarget, String)> {
    if let Some(path) = &arguments.config {
        let addresses = read_config(path, arguments.replicas)?.addresses();
        let description = format!("{} replicas of {}", addresses.len(), path.display());
        return Ok((BenchmarkTarget::Running(addresses), description));
    }
    let description = format!(
        "{} replicas in this process, {}, {}, {}, answers on {}",
        options.replicas,
        if options.thrifty { "thrifty" } else { "not thrifty" },
        batching(options),
        if options.data.is_some() { "on disk" } else { "in memory" },
        arguments.behaviour.reply_on.name(),
    );
    let cluster = EmbeddedCluster::start(options, None, runtime.handle())?;
    Ok((BenchmarkTarget::Embedded(cluster), description))
}

fn batching(options: &ClusterOptions) -> &'static str {
    if options.batch { "batched" } else { "not batched" }
}

/// Returns the plan of the measurement. Rejects impossible combinations of arguments.
/// `sites` is the size of the topology, if any.
fn plan(arguments: &BenchArguments, sites: Option<usize>) -> Result<BenchmarkPlan, UsageError> {
    let usual_clients = sites.map_or(CLIENTS_DEFAULT, |sites| sites * CLIENTS_PER_SITE);
    let (in_flight, seconds) = match sites {
        None => (100, 3),
        Some(_) => (
            arguments.clients.unwrap_or(usual_clients),
            if arguments.virtual_time { 120 } else { 20 },
        ),
    };
    let in_flight = arguments.in_flight.unwrap_or(in_flight);
    let pace = match (arguments.rate, in_flight) {
        (Some(rate), _) => Pace::Rate(rate),
        (None, max) => Pace::InFlight { max: max as u64, think: arguments.think },
    };
    let clients = arguments.clients.unwrap_or(match pace {
        Pace::InFlight { .. } => in_flight.min(usual_clients),
        Pace::Rate(_) => usual_clients,
    });
    if arguments.rate.is_none() && in_flight < clients {
        return Err(UsageError(format!("{clients} clients need --in-flight {clients} or more")));
    }
    if arguments.value_size > VALUE_MAX {
        let size = arguments.value_size;
        let message = format!("--value-size {size} exceeds the maximum of {VALUE_MAX} bytes");
        return Err(UsageError(message));
    }
    if arguments.tls.ca.is_some() && (arguments.config.is_none() || arguments.compare_transport) {
        // The replicas in this process and the bare transport have no certificates.
        let message = "--tls-ca needs --config, and does not work with --compare-transport";
        return Err(UsageError(message.to_owned()));
    }
    let compared = arguments.compare_transport || arguments.watch;
    let rounds = if compared { ROUNDS_COMPARED } else { 1 };
    Ok(BenchmarkPlan {
        load: Load {
            clients,
            call: match arguments.call {
                CallKindArgument::Unary => CallMode::Unary,
                CallKindArgument::Stream => CallMode::Stream,
            },
            pace,
            bare: false,
            credentials: None,
            workload: Workload {
                prefix: String::new(),
                value_size: arguments.value_size,
                keys: arguments.keys,
                conflict: arguments.conflict,
                zipf: arguments.zipf,
                reads: arguments.reads,
                seed: arguments.behaviour.seed,
            },
            warm_up: arguments.warm_up,
            limit: match arguments.count {
                Some(count) => Limit::Count(count),
                None => Limit::Time(arguments.duration.unwrap_or(Duration::from_secs(seconds))),
            },
        },
        compare: arguments.compare_transport,
        rounds: arguments.rounds.unwrap_or(rounds),
    })
}

/// A progress bar for the current stage of the measurement.
#[derive(Clone)]
struct Bar(std::sync::Arc<(Mutex<Option<BenchmarkStage>>, ProgressBar)>);

impl Bar {
    fn new() -> Self {
        let bar = ProgressBar::no_length();
        if !terminal::shows_progress() {
            bar.set_draw_target(ProgressDrawTarget::hidden());
        }
        let style = ProgressStyle::with_template("{bar:30} {msg}");
        bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
        Self(std::sync::Arc::new((Mutex::new(None), bar)))
    }

    fn enter(&self, stage: BenchmarkStage) {
        self.0.1.reset();
        *self.0.0.lock().expect("no panic with the lock") = Some(stage);
    }

    /// Ends the current stage early.
    fn end(&self) {
        if let Some(stage) = &*self.0.0.lock().expect("no panic with the lock") {
            stage.progress.stop();
        }
    }

    /// Ends the current stage early when `ended` is cancelled.
    async fn end_with(self, ended: CancellationToken) {
        ended.cancelled().await;
        self.end();
    }

    /// Updates the bar until the task is aborted.
    async fn keep_showing(self, limit: Limit) {
        let length = match limit {
            Limit::Time(time) => time.as_millis().try_into().unwrap_or(u64::MAX),
            Limit::Count(count) => count,
        };
        self.0.1.set_length(length);
        let mut last = 0;
        loop {
            tokio::time::sleep(TICK).await;
            let Some(stage) = self.0.0.lock().expect("no panic with the lock").clone() else {
                continue;
            };
            let answered = stage.progress.answered();
            match limit {
                Limit::Count(_) => self.0.1.set_position(answered),
                // Answers during the warm-up do not count.
                Limit::Time(_) if answered > 0 => {
                    self.0.1.inc(TICK.as_millis().try_into().unwrap_or(0));
                }
                Limit::Time(_) => {}
            }
            let rate = answered.saturating_sub(last) * TICKS_A_SECOND;
            last = answered;
            self.0.1.set_message(format!("round {}, {}: {rate}/s", stage.round, stage.what));
        }
    }
}

/// The time between updates of the bar.
const TICK: Duration = Duration::from_millis(1000 / TICKS_A_SECOND);
const TICKS_A_SECOND: u64 = 10;

/// The number of replicas without `--replicas`.
const REPLICAS_DEFAULT: usize = 3;

/// The number of clients without `--clients`.
const CLIENTS_DEFAULT: usize = 6;

/// The same for each site of a topology, as in the published measurements.
const CLIENTS_PER_SITE: usize = 10;

/// The number of rounds with `--compare-transport` or `--watch`.
const ROUNDS_COMPARED: usize = 5;

/// The remark below a table whose published figures count on another rule.
const SINGLE_ACCEPTOR: &str =
    "The published figures need --single-acceptor: without it, a conflict takes two round trips.\n";
