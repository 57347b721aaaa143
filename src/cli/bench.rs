//! `epaxos-tui bench`: measures a cluster under load.

mod cases;
mod progress_bar;

use std::io::Write;
use std::path::Path;

use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::bench::report::{BenchmarkReport, held_note, held_share};
use crate::bench::settings::{self, Grid, Row};
use crate::bench::wide_area::{WideAreaReport, measure_virtually};
use crate::bench::workload::Workload;
use crate::bench::{BenchmarkTarget, Round, cleanup, plot};
use crate::cli::arguments::bench::BenchArguments;
use crate::cli::bench::cases::Case;
use crate::cli::bench::progress_bar::Bar;
use crate::cli::cluster_options::read_config;
use crate::cli::files::open_output;
use crate::cli::interrupt::Interrupt;
use crate::cli::monitored_cluster::BenchmarkMonitor;
use crate::cli::output::{notify, print};
use crate::cli::resources::embedded_files;
use crate::cli::{attach, resources, terminal};
use crate::tui::headless::HeadlessReport;
use epaxos_files::output::OutputFile;
use epaxos_files::streams;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::replica::stats::ReplicaStats;

/// Takes the measurements, shows their progress, and prints a report.
pub(crate) fn run(arguments: &BenchArguments) -> anyhow::Result<()> {
    let cases = cases::all(arguments)?;
    if !arguments.virtual_time {
        resources::require(cases.iter().map(|case| files(arguments, case)).max().unwrap_or(0), 0)?;
    }
    let open = |role, file: Option<&Path>| file.map(|file| open_output(role, file)).transpose();
    let output = BenchOutput {
        json: arguments.json,
        plot: open("--plot", arguments.plot.as_deref())?,
        csv: open("--csv", arguments.csv.as_deref())?,
    };
    let interrupt = Interrupt::listen()?;
    match &cases[..] {
        // Virtual time has no transport and no CPU time to report, so only sites need more than a row.
        [case] if !arguments.virtual_time || case.options.topology.is_some() => {
            report_one(arguments, case, &interrupt, output)?;
        }
        cases => report_rows(arguments, cases, &interrupt, output)?,
    }
    Ok(interrupt.check()?)
}

/// Prints all that is known about one setting.
fn report_one(
    arguments: &BenchArguments,
    case: &Case,
    interrupt: &Interrupt,
    output: BenchOutput,
) -> anyhow::Result<()> {
    let report = measure(arguments, case, String::new(), interrupt)?;
    let Some(first) = report.rounds.first().map(|round| &round.cluster) else {
        writeln!(streams::stderr(), "epaxos-tui: interrupted before the first result").ok();
        return Ok(());
    };
    let rows = [case.row(arguments, &report)];
    let Some(sites) = case.sites(&report) else {
        let draw = || plot::load(&report.cluster, &first.sample);
        return output.write(&report.table(), report.to_json(), &rows, draw);
    };
    let how = if arguments.virtual_time { "in virtual time" } else { "on gRPC" };
    output.sites(&sites, &first.by_replica, case, how, &rows)
}

/// Prints a row for each setting, as soon as it is measured.
fn report_rows(
    arguments: &BenchArguments,
    cases: &[Case],
    interrupt: &Interrupt,
    output: BenchOutput,
) -> anyhow::Result<()> {
    let grid = Grid::of(&cases.iter().map(Case::setting).collect::<Vec<_>>());
    let how = if arguments.virtual_time { "In virtual time" } else { "On gRPC" };
    let sites =
        arguments.behaviour.topology.as_ref().map(|topology| format!(" at {}", topology.display()));
    let title = format!("{how}{}: {}", sites.unwrap_or_default(), grid.fixed);
    // A closed pipe must not cost the files. The end reports it.
    let show = |text: String| if arguments.json { Ok(()) } else { print(&text) };
    let mut printed = show(format!("{title}\n\n{}", grid.heading()));
    let mut rows = Vec::new();
    let mut failure = Ok(());
    for (number, case) in (1..).zip(cases) {
        let setting = case.setting();
        let name =
            format!("{number}/{} {} ", cases.len(), settings::describe(&grid.varied, &setting));
        let row = match measure(arguments, case, name, interrupt) {
            // A shorter measurement could not be compared with the others.
            Ok(_) if interrupt.interrupted().is_some() => break,
            Ok(report) => case.row(arguments, &report),
            Err(error) => {
                failure = Err(error);
                break;
            }
        };
        printed = printed.and_then(|()| show(grid.row(&row)));
        rows.push(row);
    }
    if !rows.is_empty() {
        let held = rows.iter().filter_map(|row| row.figures.held_percent).fold(0.0, f64::max);
        let note = if held > 0.0 { HELD } else { "" };
        let json = json!({ "interrupted": interrupt.interrupted().is_some() });
        let rest = format!("{}{note}", grid.site_tables(&rows));
        output.write(&rest, json, &rows, || plot::sweep::draw(&title, &grid, &rows))?;
    }
    failure.and(printed.map_err(Into::into))
}

/// The forms in which the arguments request the result.
struct BenchOutput {
    json: bool,
    plot: Option<OutputFile>,
    csv: Option<OutputFile>,
}

impl BenchOutput {
    /// Writes the results of each site.
    fn sites(
        self,
        report: &WideAreaReport,
        stats: &[ReplicaStats],
        case: &Case,
        how: &str,
        rows: &[Row],
    ) -> anyhow::Result<()> {
        let Workload { conflict, keys, zipf, .. } = case.plan.load.workload;
        let options = &case.options;
        let mut conflicts = format!("{conflict}% conflicts");
        if case.shares_keys {
            conflicts = format!("{keys} common keys with zipf {zipf}");
            if conflict > 0.0 {
                conflicts = format!("{conflicts}, {conflict}% on one more");
            }
        }
        conflicts.push_str(&loss_remark(options));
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
        let mut json = serde_json::to_value(report)?;
        json["keys"] = keys.into();
        json["zipf"] = zipf.into();
        json["held"] = held.into();
        if differs {
            conflicts.push_str(" (published: with --single-acceptor)");
        }
        self.write(&table, json, rows, || plot::sites(report, &conflicts))
    }

    fn write(
        self,
        table: &str,
        mut json: Value,
        rows: &[Row],
        draw: impl FnOnce() -> anyhow::Result<String>,
    ) -> anyhow::Result<()> {
        json["rows"] = serde_json::to_value(rows)?;
        // A closed pipe must not cost the files.
        let printed = if self.json { print(&format!("{json}\n")) } else { print(table) };
        if let Some(file) = self.csv {
            file.write(&settings::csv(rows)?)?;
        }
        if let Some(file) = self.plot {
            file.write(draw()?.as_bytes())?;
        }
        Ok(printed?)
    }
}

/// Takes one measurement. `name` stands beside the progress bar.
fn measure<'a>(
    arguments: &BenchArguments,
    case: &'a Case,
    name: String,
    interrupt: &Interrupt,
) -> anyhow::Result<BenchmarkReport<'a>> {
    if !arguments.virtual_time {
        return measure_on_grpc(arguments, case, &Bar::new(name), interrupt);
    }
    let bar = terminal::progress_bar()?.with_message(name);
    bar.set_length(100);
    let cluster = measure_virtually(&case.options, &case.plan.load, |percent| {
        bar.set_position(percent);
        interrupt.interrupted().is_some()
    })?;
    Ok(BenchmarkReport {
        plan: &case.plan,
        cluster: String::new(),
        rounds: vec![Round { cluster, watched: None, bare: None }],
        screen: None,
        interrupted: interrupt.interrupted().is_some(),
    })
}

fn measure_on_grpc<'a>(
    arguments: &BenchArguments,
    case: &'a Case,
    bar: &Bar,
    interrupt: &Interrupt,
) -> anyhow::Result<BenchmarkReport<'a>> {
    let plan = &case.plan;
    let files = files(arguments, case);
    let runtime = resources::runtime(files)?;
    // The monitored cluster runs on separate threads from the clients. For a fair comparison, the
    // other cluster needs separate threads too.
    let cluster_runtime = arguments.watch.then(|| resources::runtime(files)).transpose()?;
    let (target, cluster) = target(arguments, case, cluster_runtime.as_ref().unwrap_or(&runtime))?;
    let monitor = arguments.watch.then(|| monitor(arguments, case));
    let (mut monitor, monitored) = monitor.transpose()?.unzip();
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
    bar.clear();
    if let Err(error) = removed {
        notify(&format!("epaxos-tui: warning: {error:#}"));
    }
    let drawn = monitor.as_mut().map(BenchmarkMonitor::end).transpose()?;
    Ok(BenchmarkReport {
        plan,
        cluster,
        rounds: rounds?,
        screen: drawn.map(screen_summary),
        interrupted: interrupt.interrupted().is_some(),
    })
}

/// Returns the number of files that a measurement on gRPC opens.
fn files(arguments: &BenchArguments, Case { options, plan, .. }: &Case) -> u64 {
    let clusters = 1 + u64::from(arguments.compare_transport) + u64::from(arguments.watch);
    let cluster_files = embedded_files(options.replicas, options.data.is_some());
    clusters * (cluster_files + 2 * plan.load.clients as u64)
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
    case: &Case,
) -> anyhow::Result<(BenchmarkMonitor, BenchmarkTarget)> {
    match &arguments.config {
        Some(path) => Ok(BenchmarkMonitor::attached(attach::options(
            &read_config(path, case.requested)?,
            &arguments.tls,
            true,
        )?)),
        None => BenchmarkMonitor::embedded(&case.options),
    }
}

/// Returns the cluster to measure and its description. Starts the cluster unless it runs already.
fn target(
    arguments: &BenchArguments,
    case: &Case,
    runtime: &Runtime,
) -> anyhow::Result<(BenchmarkTarget, String)> {
    if let Some((addresses, path)) = case.running.as_ref().zip(arguments.config.as_ref()) {
        let description = format!("{} replicas of {}", addresses.len(), path.display());
        return Ok((BenchmarkTarget::Running(addresses.clone()), description));
    }
    let options = &case.options;
    let delay = options.delay.map(|delay| format!(", {delay} per message"));
    let description = format!(
        "{} replicas in this process, {}, {}, {}, answers on {}{}{}",
        options.replicas,
        if options.thrifty { "thrifty" } else { "not thrifty" },
        batching(options),
        if options.data.is_some() { "on disk" } else { "in memory" },
        arguments.behaviour.reply_on.name(),
        delay.unwrap_or_default(),
        loss_remark(options),
    );
    let cluster = EmbeddedCluster::start(options, None, runtime.handle())?;
    Ok((BenchmarkTarget::Embedded(cluster), description))
}

fn loss_remark(options: &ClusterOptions) -> String {
    options.loss.map(|percent| format!(", {percent}% lost")).unwrap_or_default()
}

fn batching(options: &ClusterOptions) -> &'static str {
    if options.batch { "batched" } else { "not batched" }
}

/// The remark below a table whose published figures count on another rule.
const SINGLE_ACCEPTOR: &str =
    "The published figures need --single-acceptor: without it, a conflict takes two round trips.\n";

/// The remark below rows in which the leaders have held commands back.
const HELD: &str =
    "\nLeaders deferred some commands, and batched them (--hold-after). That saves messages.\n";
