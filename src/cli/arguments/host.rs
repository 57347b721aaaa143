//! The options of `epaxos-tui replica` that concern the host on which it runs.

use clap::Args;

use crate::cli::arguments::tls::TlsArguments;
use crate::cli::error::UsageError;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::listen::ListenAddress;
#[cfg(feature = "otlp")]
use epaxos_server::replica::otlp::OtlpExporter;
use epaxos_server::security::credentials::AccessPolicy;

/// The addresses at which a replica accepts connections, and from whom.
#[derive(Debug, Args)]
pub(crate) struct HostArguments {
    /// Listen at ADDRESS, such as 9000 or 10.0.0.7:9000 [default: the endpoint in --config]
    #[arg(long, value_name = "ADDRESS", help_heading = "Host")]
    pub listen: Option<ListenAddress>,
    /// Serve metrics and health checks over HTTP at ADDRESS; a port alone, such as 9090, is one where the replica listens
    #[arg(long, value_name = "ADDRESS", help_heading = "Host")]
    pub metrics_listen: Option<ListenAddress>,
    /// Send metrics and the log to the OpenTelemetry collector at URL, such as http://localhost:4317
    #[cfg(feature = "otlp")]
    #[arg(long, value_name = "URL", help_heading = "Host")]
    pub otlp: Option<String>,
    /// Serve other users and hosts without TLS, on a machine and a network that you trust
    #[arg(long, conflicts_with = "tls-ca", help_heading = "Security")]
    pub insecure: bool,
    /// The credentials of the replica.
    #[command(flatten)]
    pub tls: TlsArguments,
}

impl HostArguments {
    /// Returns the connection of replica `id` to its collector, if the option or the environment names
    /// one. Call this on a runtime.
    #[cfg(feature = "otlp")]
    pub(crate) fn exporter(&self, id: ReplicaId) -> anyhow::Result<Option<OtlpExporter>> {
        const VARIABLE: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
        let is_set = |address: &String| !address.is_empty();
        if let Some(address) = &self.otlp {
            let exporter = is_set(address).then(|| OtlpExporter::new(id, address)).transpose();
            return exporter.map_err(|error| UsageError(error.to_string()).into());
        }
        let Some(address) = std::env::var(VARIABLE).ok().filter(is_set) else { return Ok(None) };
        // The variable may be meant for other programs on this host, so it must not stop the replica.
        let warn =
            |error: &_| crate::cli::output::notify(&format!("{id} ignores {VARIABLE}: {error}"));
        Ok(OtlpExporter::new(id, &address).inspect_err(warn).ok())
    }

    /// Returns who may connect to the replica.
    pub(crate) fn access(&self) -> anyhow::Result<AccessPolicy> {
        Ok(match self.tls.credentials()? {
            Some(credentials) => AccessPolicy::Certificates(credentials),
            None if self.insecure => AccessPolicy::Everyone,
            None => AccessPolicy::Local,
        })
    }
}

/// The number of a replica, or where to find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplicaArgument {
    /// This number.
    Number(u8),
    /// The number at the end of the host name.
    Auto,
}

/// Parses the number of a replica, or `auto`.
pub(crate) fn parse_replica(text: &str) -> Result<ReplicaArgument, String> {
    match text {
        "auto" => Ok(ReplicaArgument::Auto),
        text => match text.parse() {
            Ok(number) => Ok(ReplicaArgument::Number(number)),
            Err(_) => Err("expected a number, such as 2, or auto".to_owned()),
        },
    }
}

impl ReplicaArgument {
    /// Returns the number of the replica. The configuration lists `replicas` replicas.
    pub(crate) fn resolve(self, replicas: usize) -> Result<ReplicaId, UsageError> {
        let host = rustix::system::uname();
        self.resolve_on(&host.nodename().to_string_lossy(), replicas)
    }

    fn resolve_on(self, host: &str, replicas: usize) -> Result<ReplicaId, UsageError> {
        let last = replicas - 1;
        let number = match self {
            Self::Number(number) => usize::from(number),
            Self::Auto => ordinal(host).ok_or_else(|| {
                UsageError(format!(
                    "--id auto needs a host name that ends with a number, such as epaxos-2; this \
                     host is {host:?}, so use a number from 0 to {last}"
                ))
            })?,
        };
        if number < replicas {
            return Ok(ReplicaId::from_index(number));
        }
        let origin = match self {
            Self::Number(_) => String::new(),
            Self::Auto => format!(" (from the host name {host:?})"),
        };
        Err(UsageError(format!(
            "unknown replica {number}{origin}; the configuration lists replicas 0 to {last}"
        )))
    }
}

/// Returns the number at the end of the first part of a host name.
fn ordinal(host: &str) -> Option<usize> {
    let name = host.split('.').next()?;
    let number = &name[name.trim_end_matches(|c: char| c.is_ascii_digit()).len()..];
    number.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn auto_takes_the_number_from_the_host_name() {
        let resolve = |host| ReplicaArgument::Auto.resolve_on(host, 3);
        for host in ["epaxos-2", "epaxos2", "2", "epaxos-02", "epaxos-2.epaxos.default.svc"] {
            assert_eq!(resolve(host).unwrap(), ReplicaId(2), "{host}");
        }
        for host in ["", "epaxos", "epaxos-2a", "epaxos.2"] {
            let error = resolve(host).unwrap_err().to_string();
            assert!(error.contains("such as epaxos-2; this host is"), "{error}");
        }
        let error = resolve("epaxos-3").unwrap_err().to_string();
        let expected = "unknown replica 3 (from the host name \"epaxos-3\"); the configuration lists \
                        replicas 0 to 2";
        assert_eq!(error, expected);
    }
}
