//! `epaxos-tui attach`: the monitor of a cluster in other processes.

use crate::cli::arguments::attach::AttachArguments;
use crate::cli::arguments::tls::TlsArguments;
use crate::cli::cluster_options::read_config;
use crate::cli::monitor::MonitorSetup;
use crate::cli::output::notify;
use crate::cli::resources;
use epaxos_files::config::Config;
use epaxos_files::output::keep_private;
use epaxos_grade::StartCommand;
use epaxos_grade::external_cluster::{ExternalCluster, ExternalClusterOptions};
use epaxos_grade::rules::Scope;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::RunKind;
use epaxos_server::live::cluster::{LiveCluster, own_name};
use epaxos_server::live::remote::AttachOptions;

/// Attaches to a cluster, and shows it in the monitor until the user quits.
pub(crate) fn run(arguments: &AttachArguments) -> anyhow::Result<()> {
    let listed = read_config(&arguments.config, arguments.first.replicas)?;
    let options = options(&listed, &arguments.tls, arguments.read_only)?;
    let replicas = options.endpoints.len();
    // Replicas that the monitor starts have only what its user types.
    if arguments.start.is_none() {
        keep_private();
    }
    let Some(mut monitor) = MonitorSetup::prepare(&arguments.screen, &arguments.outputs, replicas)?
    else {
        return Ok(());
    };
    if let Some(line) = arguments.start.clone() {
        resources::require(resources::external_files(replicas), replicas)?;
        let config = ClusterConfig { endpoints: options.endpoints, ..ClusterConfig::new(replicas) };
        let options = ExternalClusterOptions {
            endpoints: listed.endpoints,
            start: Some(StartCommand::new(line, None)),
            credentials: None,
            logs: arguments.logs.clone(),
            quiet: arguments.idle_timeout,
        };
        let cluster = ExternalCluster::start(&options, config, Scope::Monitor, &notify)
            .map_err(anyhow::Error::msg)?;
        return monitor.show_external(cluster);
    }
    resources::require(resources::client_files(2 * replicas), resources::processors())?;
    monitor.screen.kind = if arguments.read_only { RunKind::ReadOnly } else { RunKind::Attached };
    monitor.show(LiveCluster::attach(&options, false)?.with_spare_endpoints(&listed.spare))
}

/// Returns the options for the cluster whose addresses are in a configuration file.
pub(super) fn options(
    config: &Config,
    tls: &TlsArguments,
    read_only: bool,
) -> anyhow::Result<AttachOptions> {
    Ok(AttachOptions {
        credentials: tls.credentials()?,
        endpoints: config.addresses(),
        read_only,
        name: own_name().to_string(),
    })
}
