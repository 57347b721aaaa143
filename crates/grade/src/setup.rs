//! How `grade` gets the replicas for a scenario.

use std::num::NonZero;
use std::path::PathBuf;
use std::time::Duration;

use crate::external_cluster::ExternalClusterOptions;
use crate::processes::StartCommand;
use epaxos_files::config::Endpoint;
use epaxos_server::net::reserved_port::ReservedPort;
use epaxos_server::security::credentials::Credentials;

/// The options for the scenarios of one submission.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The endpoints for a cluster of as many replicas. A cluster of another size gets free ports.
    pub endpoints: Vec<Endpoint>,
    /// The command that starts one replica. `None` means that the replicas already run.
    pub start: Option<StartCommand>,
    /// The credentials of the client, if the replicas use TLS.
    pub credentials: Option<Credentials>,
    /// The folder for the output of the replicas, and for a failed run.
    pub logs: Option<PathBuf>,
    /// The time without messages after which a cluster counts as at rest.
    pub quiet: Duration,
    /// The seed of the suites.
    pub seed: u64,
    /// The number of the only test of a suite that runs.
    pub test: Option<NonZero<usize>>,
    /// How often each test and each lesson must pass.
    pub repeat: NonZero<usize>,
    /// The options of `grade` with which the author can run a test again.
    pub rerun_options: Vec<String>,
    /// Whether a scenario ends at its first failure, and leaves its replicas running.
    pub stops_at_failure: bool,
}

impl Setup {
    /// Returns the options for a cluster, and the ports that must stay reserved until it has ended.
    pub(crate) fn cluster(
        &self,
        replicas: usize,
    ) -> Result<(ExternalClusterOptions, Vec<ReservedPort>), String> {
        let mut endpoints = self.endpoints.clone();
        let mut ports = Vec::new();
        if endpoints.len() != replicas {
            let reserved = std::iter::repeat_with(ReservedPort::new).take(replicas);
            let failed = |error| format!("cannot reserve ports: {error}");
            ports = reserved.collect::<Result<_, _>>().map_err(failed)?;
            endpoints = ports.iter().map(|port| Endpoint::of_socket(port.address())).collect();
        }
        let Self { start, credentials, logs, quiet, .. } = self.clone();
        Ok((ExternalClusterOptions { endpoints, start, credentials, logs, quiet }, ports))
    }
}
