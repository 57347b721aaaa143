//! `epaxos-tui replica`: runs one replica as a process.

mod printer;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, anyhow};
use serde_json::{Map, Value, json};
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};
#[cfg(feature = "otlp")]
use tracing_subscriber::Layer;

use self::printer::MessagePrinter;
use crate::cli::arguments::host::HostArguments;
use crate::cli::arguments::replica::{OTHER_PLACES, ReplicaArguments};
use crate::cli::background_writer::BackgroundWriter;
use crate::cli::cluster_options::{cluster_options, read_config};
use crate::cli::error::UsageError;
use crate::cli::interrupt::Interrupt;
use crate::cli::{logging, resources};
use crate::tools::metrics;
use epaxos_files::streams;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::metrics::counters::Counters;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_server::admission::{MembershipStatus, RejectionReporter};
use epaxos_server::net::listen::{find_remote, wait_for_name};
use epaxos_server::replica::event_throttle::Subscriber;
#[cfg(feature = "otlp")]
use epaxos_server::replica::otlp::OtlpExporter;
use epaxos_server::replica::standalone::{Standalone, endpoints_in_place_of};
use epaxos_server::security::credentials::AccessPolicy;
use epaxos_server::storage::error::StorageCause;
use epaxos_server::storage::replica_storage::replica_folder;
use epaxos_server::{ClusterOptions, StartError};

/// Runs one replica until a signal ends the process, then prints the counters. Output errors
/// neither stop the replica nor delay its end.
pub(crate) fn run(arguments: &ReplicaArguments) -> anyhow::Result<()> {
    let ReplicaArguments { config, debug, verbose, host, .. } = arguments;
    let config = read_config(config, arguments.first.replicas)?;
    let data = arguments.data_folder()?;
    let (id, endpoints) = place(arguments, data.as_deref(), config.addresses())?;
    let replicas = endpoints.len();
    let mut options = options(arguments, data, &endpoints)?;

    let runtime = resources::runtime(resources::replica_files(replicas))?;
    let interrupt = Interrupt::listen()?;
    #[cfg(feature = "otlp")]
    let exporter = {
        let _runtime = runtime.enter();
        host.exporter(id)?
    };
    #[cfg(feature = "otlp")]
    let layer = exporter.as_ref().map(|exporter| exporter.log_layer().boxed());
    #[cfg(not(feature = "otlp"))]
    let layer = None;
    let log = logging::start(*verbose, layer)?;
    let out =
        BackgroundWriter::start("printer", streams::stdout()).context("cannot start a thread")?;
    let (reports, mut inbox) = mpsc::unbounded_channel();
    let output = log.clone();
    let tell = RejectionReporter::new(move |sentence| output.print(format!("{sentence}\n"), 1));
    options.on_rejection = Some(tell);
    let handle = runtime.handle();
    if host.listen.is_none()
        && !runtime.block_on(wait_for_own_name(id, &endpoints, &log, &interrupt))
    {
        log.finish();
        // A normal shutdown would wait for the name server.
        runtime.shutdown_background();
        return Ok(());
    }
    let counting = Subscriber { reads_states: false, ..reports.into() };
    let replica = Standalone::start(&options, id, Some(counting), handle)
        .map_err(|error| with_way_back(id, error, arguments.data.is_none()))?;
    announce(id, &replica, host, &options, &runtime, &log)?;
    #[cfg(feature = "otlp")]
    if let Some(exporter) = &exporter {
        replica.send_metrics(exporter, runtime.handle());
    }
    let mut counters = Counters::default();
    let mut printer = MessagePrinter::new(out.clone(), *debug, replicas);
    let on_report = |report: Report| record(&report, &mut counters, &mut printer);
    let result = runtime.block_on(serve(id, &replica, &interrupt, &mut inbox, on_report));
    runtime.block_on(replica.shutdown());
    #[cfg(feature = "otlp")]
    exporter.iter().for_each(OtlpExporter::shutdown);
    // Lines that are still queued after this call count as lost.
    out.finish();
    let json = counters_json(id, &counters, &replica, out.lost());
    out.print(format!("{json}\n"), 1);
    if !out.finish() {
        log.print(format!("standard output does not accept data; the counters are {json}\n"), 1);
    }
    log.finish();
    // A normal shutdown would wait for threads that are blocked on a reader.
    streams::stderr().flush().ok();
    runtime.shutdown_background();
    result
}

/// Passes on the reports of the replica until a signal arrives, its peers reject it, or it fails.
async fn serve(
    id: ReplicaId,
    replica: &Standalone,
    interrupt: &Interrupt,
    inbox: &mut mpsc::UnboundedReceiver<Report>,
    mut on_report: impl FnMut(Report),
) -> anyhow::Result<()> {
    let mut interrupted = std::pin::pin!(async {
        interrupt.wait().await;
        replica.leave().await;
    });
    let mut rejected = std::pin::pin!(wait_for_rejection(replica.standing()));
    loop {
        tokio::select! {
            biased;
            () = &mut interrupted => return Ok(()),
            reason = &mut rejected => return Err(anyhow!("{reason}")),
            report = inbox.recv() => match report {
                Some(report) => on_report(report),
                // The replica closed the channel without a request to stop.
                None => return Err(anyhow!("{id} has failed")),
            },
        }
    }
}

/// Adds what to do if the replica does not start because its data is damaged, or has no place.
fn with_way_back(id: ReplicaId, error: StartError, has_default_folder: bool) -> anyhow::Error {
    use StorageCause::{Io, Journal, Lost, Missing, Part};
    match &error {
        StartError::Storage(it)
            if matches!(it.cause, Missing(_) | Part(_) | Lost { .. } | Journal(_)) =>
        {
            anyhow!(
                "{error}. To replace {id}, start it with --join and an empty directory, and run 'epaxos-tui members \
             replace {id}'"
            )
        }
        StartError::Storage(storage) if has_default_folder && matches!(storage.cause, Io(_)) => {
            anyhow!("{error}; {OTHER_PLACES}")
        }
        _ => error.into(),
    }
}

/// Returns the ID of the replica, and the endpoints with which it starts. These are the stored ones if the
/// configured ones lack the replica, or name an address at which it can no longer run.
fn place(
    arguments: &ReplicaArguments,
    data: Option<&Path>,
    configured: Vec<String>,
) -> anyhow::Result<(ReplicaId, Vec<String>)> {
    let ReplicaArguments { id, host, .. } = arguments;
    if let (Some(data), Ok(id)) = (data, id.resolve(REPLICAS_MAX))
        && replica_folder(data, id).exists()
    {
        let (credentials, listens) = (host.tls.credentials()?, host.listen.is_some());
        if let Some(stored) =
            endpoints_in_place_of(&configured, (data, id), credentials.as_ref(), listens)
        {
            return Ok((id, stored));
        }
    }
    Ok((id.resolve(configured.len())?, configured))
}

/// Returns the options of the replica.
fn options(
    arguments: &ReplicaArguments,
    data: Option<PathBuf>,
    endpoints: &[String],
) -> anyhow::Result<ClusterOptions> {
    let ReplicaArguments { paused, host, behaviour, .. } = arguments;
    if behaviour.single_acceptor {
        let reason = "--single-acceptor needs a cluster in one process: a replica without the option \
                      could undo a decision of the others";
        return Err(UsageError(reason.to_owned()).into());
    }
    if !behaviour.threshold.is_empty() {
        let reason = "--threshold needs a cluster in one process: replicas with different \
                      thresholds could disagree on whether a repeated write takes effect";
        return Err(UsageError(reason.to_owned()).into());
    }
    if behaviour.unsafe_forgetting {
        let reason = "--unsafe-forgetting needs a cluster in one process: it can lose the writes of \
                      real clients";
        return Err(UsageError(reason.to_owned()).into());
    }
    let defaults = ClusterOptions::new(endpoints.len());
    Ok(ClusterOptions {
        endpoints: Some(endpoints.to_vec()),
        join: arguments.join,
        data,
        max_store_bytes: arguments.max_store_bytes.map(|size| size.0).or(defaults.max_store_bytes),
        paused: *paused,
        hold_after: behaviour.hold_after(defaults.hold_after),
        resumes_snapshots: defaults.resumes_snapshots,
        listen: host.listen.clone(),
        access: host.access()?,
        ..cluster_options(Some(endpoints.len()), endpoints.len(), behaviour)?
    })
}

/// Logs where the replica stores its state and where it listens, and serves its metrics.
fn announce(
    id: ReplicaId,
    replica: &Standalone,
    host: &HostArguments,
    options: &ClusterOptions,
    runtime: &Runtime,
    log: &BackgroundWriter,
) -> anyhow::Result<()> {
    let storage = match &options.data {
        Some(data) => format!("stores its state in {}", replica_folder(data, id).display()),
        None => "keeps its state in memory, and loses it when it stops".to_owned(),
    };
    log.print(format!("{id} {storage}\n"), 1);
    let endpoints = options.endpoints.as_deref().unwrap_or_default();
    log.print(runtime.block_on(describe_address(id, replica, endpoints)), 1);
    if let Some(address) = &host.metrics_listen {
        let address = replica
            .serve_http(address, runtime.handle())
            .with_context(|| format!("{id} cannot serve metrics at {address}"))?;
        log.print(format!("{id} serves metrics at http://{address}/metrics\n"), 1);
    }
    if options.access == AccessPolicy::Everyone {
        log.print(
            "--insecure: every process that reaches this address can change the data\n".to_owned(),
            1,
        );
    }
    Ok(())
}

/// Says where the replica listens, and warns if its peers cannot reach it there.
async fn describe_address(id: ReplicaId, replica: &Standalone, endpoints: &[String]) -> String {
    let address = replica.address();
    if !replica.has_name_of_loopback() {
        return format!("{id} listens at {address}\n");
    }
    let bound = replica.bound();
    let line = format!("{id} listens at {address}, which is {bound} on this host\n");
    let Some(remote) = find_remote(endpoints).await else { return line };
    format!(
        "{line}{remote} cannot reach {id}: this host resolves the name of {id} to its loopback interface, as \
         /etc/hosts does on Debian. Give the name the host's network address there, or add --listen {}\n",
        bound.port()
    )
}

/// Waits until the name of the replica's endpoint resolves, because the replica listens at that
/// address. Returns `false` if a signal has asked the process to end.
async fn wait_for_own_name(
    id: ReplicaId,
    endpoints: &[String],
    log: &BackgroundWriter,
    interrupt: &Interrupt,
) -> bool {
    let endpoint = &endpoints[id.index()];
    let resolved = wait_for_name(endpoint, |error| {
        let line = format!(
            "{id} cannot listen at {endpoint} yet: {error}; it tries again every second (--listen \
             sets another address)\n"
        );
        log.print(line, 1);
    });
    tokio::select! {
        () = resolved => true,
        _ = interrupt.wait() => false,
    }
}

/// Waits until a majority of the replicas keeps rejecting this one. Returns the reason.
async fn wait_for_rejection(mut standing: watch::Receiver<MembershipStatus>) -> Arc<str> {
    loop {
        if let MembershipStatus::Excluded(reason) = &*standing.borrow_and_update() {
            return reason.clone();
        }
        if standing.changed().await.is_err() {
            // The replica has failed. The closed report channel reports that.
            std::future::pending::<()>().await;
        }
    }
}

/// Updates the counters, and prints sent messages.
fn record(report: &Report, counters: &mut Counters, printer: &mut MessagePrinter) {
    match report {
        Report::Event(ClusterEvent::Step(step)) => {
            counters.count(step, None);
            printer.print(step);
        }
        Report::Event(ClusterEvent::Lost(_)) => counters.lost += 1,
        Report::Event(
            ClusterEvent::Held(..)
            | ClusterEvent::Conditions(_)
            | ClusterEvent::Load(_)
            | ClusterEvent::Armed
            | ClusterEvent::Throttled { .. }
            | ClusterEvent::Reachability { .. }
            | ClusterEvent::ChangedBy { .. },
        )
        | Report::Submitted { .. }
        | Report::Refused(_)
        | Report::Progress { .. }
        | Report::CommandOutput { .. }
        | Report::Answer(_) => {}
    }
}

/// Returns the counters of a replica and of its server.
fn counters_json(id: ReplicaId, counters: &Counters, replica: &Standalone, lost: u64) -> Value {
    let mut json = metrics::replica_to_json(id, counters);
    let usage = replica.usage().named().into_iter();
    let usage: Map<_, _> = usage.map(|(name, count)| (name.to_owned(), json!(count))).collect();
    json["rejected"] = json!(replica.rejected());
    json["bounds"] = usage.into();
    json["lines_lost"] = json!(lost);
    json
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::cli::arguments::{Arguments, CliCommand};

    #[test]
    fn the_library_has_the_defaults_of_the_command() {
        let words = "epaxos-tui replica --id 0 --config config.json".split(' ');
        let Some(CliCommand::Replica(arguments)) = Arguments::parse_from(words).command else {
            panic!("another command");
        };
        let endpoints = ["a:1", "b:2", "c:3"].map(str::to_owned).to_vec();
        let of_command = options(&arguments, arguments.data_folder().unwrap(), &endpoints).unwrap();
        assert_eq!(
            of_command,
            ClusterOptions { endpoints: Some(endpoints), ..ClusterOptions::new(3) }
        );
        assert!(
            of_command.batch && of_command.hold_after.is_some() && of_command.resumes_snapshots
        );
    }
}
