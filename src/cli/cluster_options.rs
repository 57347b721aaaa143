//! Converts arguments and the configuration file to the options of a cluster.

use std::path::Path;
use std::sync::Arc;

use crate::cli::arguments::ClusterArguments;
use crate::cli::arguments::replica_options::Behaviour;
use crate::cli::error::UsageError;
use crate::cli::output::warn_about;
use epaxos_core::script::topology;
use epaxos_files::config::Config;
use epaxos_files::output::keep_private;
use epaxos_files::{FileKind, read_text};
use epaxos_observe::network::topology::Topology;
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::util::thresholds::Thresholds;
use epaxos_server::ClusterOptions;
use epaxos_server::security::credentials::AccessPolicy;

/// Reads a configuration file named on the command line. `replicas` is the option `--replicas`.
pub(crate) fn read_config(path: &Path, replicas: Option<usize>) -> Result<Config, UsageError> {
    let config =
        Config::read_first(path, replicas).map_err(|error| UsageError(error.to_string()))?;
    warn_about(path, &config.warnings);
    Ok(config)
}

/// Checks that the configuration lists a replica.
pub(crate) fn check_listed(config: &Config, id: u8) -> Result<(), UsageError> {
    let replicas = config.endpoints.len();
    if usize::from(id) < replicas {
        return Ok(());
    }
    let last = replicas - 1;
    Err(UsageError(format!("unknown replica {id}; the configuration lists replicas 0 to {last}")))
}

/// Returns the options of the cluster in this process. The outputs of a stored cluster are as private as its data.
pub(crate) fn embedded_options(arguments: &ClusterArguments) -> anyhow::Result<ClusterOptions> {
    if arguments.data.is_some() {
        keep_private();
    }
    let config = arguments.config.as_deref().map(|path| read_config(path, arguments.replicas));
    let config = config.transpose()?;
    let replicas = config.as_ref().map(|config| config.endpoints.len()).or(arguments.replicas);
    // Without a configuration, the replicas have no address that others should know.
    let is_open = arguments.insecure && config.is_some();
    Ok(ClusterOptions {
        endpoints: config.as_ref().map(Config::addresses),
        spare_endpoints: config.map(|config| config.spare).unwrap_or_default(),
        paused: arguments.paused,
        separate_commands: !arguments.behaviour.batch,
        data: arguments.data.clone(),
        access: if is_open { AccessPolicy::Everyone } else { AccessPolicy::Local },
        ..cluster_options(replicas, REPLICAS_DEFAULT, &arguments.behaviour)?
    })
}

/// Returns the options of the cluster of a script. Scripts name instances and messages, so by default
/// these must not depend on timing.
pub(crate) fn script_options(arguments: &ClusterArguments) -> anyhow::Result<ClusterOptions> {
    let Behaviour { batch, quorum, .. } = arguments.behaviour;
    Ok(ClusterOptions {
        batch,
        quorum_order: quorum.unwrap_or_default(),
        ..embedded_options(arguments)?
    })
}

/// Returns a built-in topology, or reads one from a file. It has the chosen `sites`, or else all.
pub(crate) fn read_topology(word: &Path, sites: &[String]) -> Result<Arc<Topology>, UsageError> {
    let text = match word.to_str().and_then(topology::text_of) {
        Some(built_in) => built_in.to_owned(),
        None => read_text(word, FileKind::Topology).map_err(|error| {
            UsageError(format!(
                "{error}; the built-in topologies are {}",
                topology::NAMES.join(", ")
            ))
        })?,
    };
    let parsed = topology::parse_sites(&text, sites).map(Arc::new);
    parsed.map_err(|reason| UsageError(format!("{}: {reason}", word.display())))
}

/// Returns the number of replicas that the arguments request or imply, if any.
pub(crate) fn cluster_size(
    requested: Option<usize>,
    topology: Option<&Topology>,
    single_acceptor: bool,
) -> Result<Option<usize>, UsageError> {
    if let (Some(requested), Some(topology)) = (requested, topology) {
        topology.check_size(requested).map_err(UsageError)?;
    }
    match requested.or(topology.map(|topology| topology.sites.len())) {
        size if !single_acceptor => Ok(size),
        None | Some(3) => Ok(Some(3)),
        Some(size) => Err(UsageError(format!("--single-acceptor needs 3 replicas, not {size}"))),
    }
}

/// Returns the options of a cluster without its endpoints. It has `default` replicas, unless the
/// arguments request or imply another number.
pub(crate) fn cluster_options(
    requested: Option<usize>,
    default: usize,
    behaviour: &Behaviour,
) -> Result<ClusterOptions, UsageError> {
    let topology = behaviour
        .topology
        .as_deref()
        .map(|word| read_topology(word, &behaviour.sites))
        .transpose()?;
    let replicas = cluster_size(requested, topology.as_deref(), behaviour.single_acceptor)?;
    let order = if topology.is_some() { QuorumOrder::Nearest } else { QuorumOrder::Ring };
    let lowered = behaviour.threshold.iter().map(|(name, value)| (name.as_str(), *value));
    Ok(ClusterOptions {
        thrifty: !behaviour.no_thrifty,
        quorum_order: behaviour.quorum.unwrap_or(order),
        adaptive_timeouts: topology.is_some(),
        single_acceptor: behaviour.single_acceptor,
        hold_after: behaviour.hold_after(None),
        resumes_snapshots: behaviour.resume_snapshots,
        batch: !behaviour.no_batch,
        topology,
        reply_on: behaviour.reply_on.into(),
        commit_delay: behaviour.commit_delay,
        recover_after: behaviour.recover_after.0,
        ask_after: behaviour.ask_after.0,
        seed: behaviour.seed,
        retention: Retention {
            gossip_every: behaviour.gossip_every,
            gossip_bytes: behaviour.gossip_bytes.0,
            retain: behaviour.retain,
            retain_bytes: behaviour.retain_bytes.0,
            max_lag: behaviour.max_lag,
            max_lag_bytes: behaviour.max_lag_bytes.0,
            fetch_after: behaviour.fetch_after,
        },
        thresholds: Thresholds::from_named(lowered)
            .map_err(|error| UsageError(format!("--threshold: {error}")))?,
        rules: Rules::with_unsafe_forgetting(behaviour.unsafe_forgetting),
        panic_at: behaviour.panic_at.clone(),
        ..ClusterOptions::embedded(replicas.unwrap_or(default))
    })
}

/// The number of replicas without `--replicas` and `--config`.
const REPLICAS_DEFAULT: usize = 5;
