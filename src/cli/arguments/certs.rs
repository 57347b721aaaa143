//! The arguments of `epaxos-tui certs`.

use std::path::PathBuf;

use clap::{Args, ValueHint};

use crate::cli::arguments::first_replicas::FirstReplicas;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::security::identity::is_name;

/// The arguments of `certs`.
#[derive(Clone, Debug, Args)]
pub(crate) struct CertsArguments {
    /// Directory for the certificates and keys
    #[arg(value_hint = ValueHint::DirPath)]
    pub folder: PathBuf,
    /// Issue certificates for the replicas in FILE, for a client and for an operator
    #[arg(long, value_name = "FILE", required_unless_present = "client")]
    pub config: Option<PathBuf>,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Issue a certificate for one more client, with the existing CA
    #[arg(long, value_name = "NAME", conflicts_with_all = ["config", "replicas"], value_parser = parse_name)]
    pub client: Option<String>,
    /// Issue only the certificate of this replica of --config, with the existing CA
    #[arg(long, value_name = "ID", conflicts_with = "client")]
    pub id: Option<ReplicaId>,
    /// Let clients also dial the replicas as HOST, a name or an IP address; --renew keeps such names
    #[arg(long, value_name = "HOST", conflicts_with = "client")]
    pub host: Vec<String>,
    /// Replace the certificates by new ones for the same keys, with the existing CA
    #[arg(long)]
    pub renew: bool,
    /// Issue certificates that expire after N days, at most 3650
    #[arg(long, value_name = "N", default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3650))]
    pub days: u32,
}

fn parse_name(text: &str) -> Result<String, String> {
    if !is_name(text) {
        let expected = "expected up to 64 letters, digits, dots, hyphens and underscores";
        return Err(expected.to_owned());
    }
    // The files of these certificates would have the same names.
    if ["ca", "operator"].contains(&text) || text.starts_with("replica-") {
        return Err("this name belongs to another certificate of the cluster".to_owned());
    }
    Ok(text.to_owned())
}

/// The examples in the help text.
pub(crate) const EXAMPLES: &str = "\
Examples:
  epaxos-tui certs certs --config config.json            create a CA and all certificates
  epaxos-tui certs certs --client ann                    issue a certificate for the client ann
  epaxos-tui certs certs --config new.json --id 3        issue a certificate for the new replica R3
  epaxos-tui certs certs --config config.json --renew    renew all certificates in the directory

The authority's key, ca.key, can issue certificates for every identity. Keep it off the hosts of the
replicas.";
